#include "orrery/sql/exec/loaded_blocks.h"

#include <utility>

#include "orrery/kv/client/block_writer.h"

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
  kv::BlockWriter writer;
  writer.AddAll(std::exchange(block, {}));
  for (size_t next = 0; next < writer.count();) pieces.push_back(writer.BlockAt(next, {.bytes_max = kPieceBytesMax}));
  return pieces;
}

}  // namespace orrery::sql
