// What the parts of the archive share.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "backup/exporter.h"
#include "orrery/backup/archive.h"

namespace orrery::backup {

// In a transaction, which an error of `change` ends without effect. It may be called several times.
Status ChangeArchiveStatus(const runtime::Context& context, kv::Database& database,
                           const std::function<Status(ArchiveStatus& status)>& change);

struct SegmentWork {
  std::string_view parent;
  Timestamp from;
  Timestamp quiet_until;  // nothing was written from `from` to here; below `from`: that is not known
  Timestamp to;
  bool is_due = true;                   // also when nothing was written
  Duration protected_for = kOutageMax;  // what follows `from`, counted from now
};
// One segment, published: all versions of everything in (from, to]. None: nothing was written, and it is not due.
// FailedPrecondition: some are gone.
StatusOr<std::optional<Manifest>> ArchiveSegment(const runtime::Context& context, const ServiceDeps& deps,
                                                 Repository& repository, const SegmentWork& work);

}  // namespace orrery::backup
