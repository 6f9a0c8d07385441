// What a batch asks of a range for backups, and what it is answered (docs/design/backup.md).
#pragma once

#include <cstdint>
#include <optional>

#include "orrery/base/kv_block.h"
#include "orrery/base/timestamp.h"
#include "orrery/kv/api/command_traits.h"

namespace orrery::kv {

// Which versions of a key an export gives.
enum class ExportedVersions : uint8_t {
  kNewest = 0,  // the last one in the interval: what a backup needs
  kAll = 1,     // each: what a restore to any moment in between needs
};
// What was committed in the span after `from`, up to the batch's timestamp. It is a read at that timestamp: nothing can
// be committed at or below it any more, so the answer is complete for good (docs/design/backup.md). Stands alone in its
// batch, which has no transaction and says its timestamp. FailedPrecondition if `from` lies below the range's GC
// threshold and is not zero: deletions would be missing.
struct ExportRequest {
  static constexpr CommandTraits kTraits{18,           "Export",      CommandKind::kSpanRead,
                                         Reads::kKeys, Proposes::kNo, Idempotent::kYes};
  Span span;
  Timestamp from;  // zero: since ever, and without deletions
  ExportedVersions versions = ExportedVersions::kNewest;
  KeySpan Keys() const { return ViewOf(span); }
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, from);
    v(3, versions);
  }
};

struct ExportResponse {
  KvBlock versions;            // user key → ExportedVersion (export.h); by key, the newest version of a key first
  std::optional<Span> resume;  // what was not read for a limit: begins with a key of which nothing was given
  template <class V>
  void Visit(V& v) {
    v(1, versions);
    v(2, resume);
  }
};

}  // namespace orrery::kv
