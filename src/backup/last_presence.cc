#include "backup/last_presence.h"

#include "orrery/kv/api/export.h"

namespace orrery::backup {

StatusOr<Timestamp> LastPresenceOf(const runtime::Context& context, Repository& repository,
                                   std::span<const Manifest> chain, std::string_view key, Timestamp to) {
  Timestamp before_deletion;
  for (size_t i = chain.size(); i-- > 0;) {
    for (const DataObject& object : chain[i].objects) {
      if (!object.span.Contains(key)) continue;
      ASSIGN_OR_RETURN(const KvBlock block, repository.Read(context, object));
      for (auto pair = block.Begin(); pair.Next();) {  // the newest version first
        if (pair.key() != key) continue;
        kv::ExportedVersion version;
        if (!kv::DecodeExportedVersion(pair.value(), version)) return DataLossError("malformed version in a backup");
        if (version.ts > to) continue;
        if (version.value) return before_deletion;
        // Times are given in microseconds, and only the archive covers those between two backups.
        if (chain[i].kind == Kind::kSegment) before_deletion = {(version.ts.wall_ns - 1) / 1000 * 1000, 0};
        else if (i > 0) before_deletion = chain[i - 1].to;
      }
    }
  }
  return Timestamp();
}

}  // namespace orrery::backup
