#include "orrery/sql/catalog/buckets.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "orrery/base/hash.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {

uint32_t BucketsOf(std::span<const std::string> options) {
  constexpr std::string_view kOption = "buckets=";
  for (const std::string& option : options) {
    if (option.starts_with(kOption)) return uint32_t(std::nearbyint(std::strtod(&option[kOption.size()], nullptr)));
  }
  return 0;
}

bool HasBuckets(const TableDescriptor& table) {
  return table.primary_key_buckets > 0 ||
         std::ranges::any_of(table.indexes, [](const IndexDescriptor& index) { return BucketsOf(index.options) > 0; });
}

void AppendKeyPart(const Table::KeyPart& part, const Datum& value, std::string& key) {
  const size_t bucket = key.size();
  if (part.buckets > 0) key.push_back('\0');
  if (value.is_null() && part.nulls_moved) ordered::AppendMovedNull(key, part.direction);
  else AppendKeyColumn(key, part.type, value, part.direction);
  if (part.buckets > 0) key[bucket] = char(Hash64(std::string_view(key).substr(bucket + 1)) % part.buckets);
}

}  // namespace orrery::sql
