#include "orrery/backup/manifest.h"

#include "orrery/base/hash.h"

namespace orrery::backup {

uint64_t RowChecksum(std::string_view key_in_table, std::string_view value) {
  std::string row(key_in_table);
  row.push_back('\0');
  row.append(value);
  return Hash64(row);
}

std::string ExtentName(const Manifest& manifest) {
  if (IsOfWholeCluster(manifest)) return "cluster";
  return manifest.table.empty() ? manifest.database : manifest.database + "." + manifest.schema + "." + manifest.table;
}

}  // namespace orrery::backup
