#include "orrery/sql/exec/loaded_blocks.h"

#include <string_view>

#include "orrery/kv/api/index_of_key.h"

namespace orrery::sql {

std::vector<KvBlock> CutByIndex(const Table& table, KvBlock block) {
  std::vector<KvBlock> pieces;
  constexpr size_t kPieceBytesMax = size_t{8} << 20;  // exceeded only with large values
  auto first = block.Begin();
  const bool has_chunks = first.Next() && !first.key().starts_with(table.key_prefix());  // they sort first
  if (table.indexes.size() == 1 && !table.target && !has_chunks) {
    pieces.push_back(std::move(block));
    return pieces;
  }
  std::string_view prefix;
  for (auto pair = block.Begin(); pair.Next();) {
    if (pieces.empty() || !pair.key().starts_with(prefix) || pieces.back().bytes() >= kPieceBytesMax) {
      prefix = kv::IndexOfKey(pair.key());
      pieces.emplace_back();
    }
    pieces.back().Append(pair.key(), pair.value());
  }
  return pieces;
}

}  // namespace orrery::sql
