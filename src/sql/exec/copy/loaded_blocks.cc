#include "orrery/sql/exec/loaded_blocks.h"

#include <string_view>

namespace orrery::sql {

std::vector<KvBlock> CutByIndex(const Table& table, KvBlock block) {
  std::vector<KvBlock> pieces;
  if (table.indexes.size() == 1) {
    pieces.push_back(std::move(block));
    return pieces;
  }
  std::string_view prefix;
  for (auto pair = block.Begin(); pair.Next();) {
    if (pieces.empty() || !pair.key().starts_with(prefix)) {
      const Table::Index* index = table.IndexOfKey(pair.key());
      prefix = index != nullptr ? std::string_view(index->key_prefix) : std::string_view();
      pieces.emplace_back();
    }
    pieces.back().Append(pair.key(), pair.value());
  }
  return pieces;
}

}  // namespace orrery::sql
