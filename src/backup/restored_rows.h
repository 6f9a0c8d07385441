// The pieces of a restore's span work (docs/design/span_work.md), as any node runs them. The result of a piece is a
// FinishedPortion that has only sums.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backup/storage_totals.h"
#include "orrery/backup/repository.h"
#include "orrery/jobs/span_work.h"
#include "orrery/sql/catalog/restore.h"

namespace orrery::backup {

// jobs::SpanWork::kind.
inline constexpr std::string_view kLoadWork = "restore";
inline constexpr std::string_view kCountWork = "restore check";

struct RowTarget {
  DescriptorId storage;  // in the backup
  std::string from_prefix;
  std::string to_prefix;
  std::vector<std::string> indexes;  // StorageTotals::OfIndex::prefix
  // Not encoded, so only the coordinator loads such a table, and in one piece.
  std::shared_ptr<sql::RowTranslator> translator;
  StorageTotals* translated = nullptr;  // counts what the translator emits
  template <class V>
  void Visit(V& v) {
    v(1, storage);
    v(2, from_prefix);
    v(3, to_prefix);
    v(4, indexes);
  }
};

// The payload of a piece (docs/formats/admin_messages.md). kCountWork uses only the targets.
struct RestoreSpec {
  std::vector<RowTarget> targets;  // in the order of the keys that the piece reads
  Place place;
  std::vector<Manifest> chain;  // with only the objects that overlap the piece
  Timestamp to;
  bool dry_run = false;
  bool is_resumed = false;  // some of the rows may be there already
  int64_t checkpoint_ns = 0;
  template <class V>
  void Visit(V& v) {
    v(1, targets);
    v(2, place);
    v(3, chain);
    v(4, to);
    v(5, dry_run);
    v(6, is_resumed);
    v(7, checkpoint_ns);
  }
};

// Copies the rows of the attempt's spans, which are the backup's keys, to their targets. Reports the objects' bytes.
StatusOr<std::string> LoadRows(const runtime::Context& context, Repository& repository, const RestoreSpec& spec,
                               jobs::SpanAttempt& attempt);
// Counts the restored rows in the attempt's spans, each of which is within one target.
StatusOr<std::string> CountRestoredRows(const runtime::Context& context, kv::Database& database,
                                        const RestoreSpec& spec, jobs::SpanAttempt& attempt);

}  // namespace orrery::backup
