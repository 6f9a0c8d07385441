#include "kv/replica/command_effects.h"

#include <lz4.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "orrery/base/wire.h"

namespace orrery::kv {

std::optional<std::string> CompressEffects(std::string_view effects) {
  if (effects.size() > LZ4_MAX_INPUT_SIZE) return std::nullopt;
  const size_t capacity = effects.size() / 8 * 7;
  const auto block = std::make_unique_for_overwrite<char[]>(capacity);
  constexpr int kAcceleration = 4;  // saves a quarter of the time for a few percent of the size
  const int size = LZ4_compress_fast(effects.data(), block.get(), int(effects.size()), int(capacity), kAcceleration);
  if (size <= 0) return std::nullopt;
  std::string out;
  wire::AppendVarint(out, effects.size());
  wire::AppendVarint(out, size_t(size));
  out.append(block.get(), size_t(size));
  out.resize(std::max(out.size(), effects.size() / kEffectsExpansionMax + 1));
  return out;
}

StatusOr<storage::WriteBatch> TakeEffects(Command& command) {
  std::string stored = std::exchange(command.effects, {});
  if (!command.is_compressed) return storage::WriteBatch::FromBytes(std::move(stored));
  std::string_view rest = stored;
  uint64_t expanded = 0;
  uint64_t size = 0;
  if (wire::ReadVarint(rest, expanded) && wire::ReadVarint(rest, size) && size <= std::min(rest.size(), expanded) &&
      expanded <= std::min<uint64_t>(stored.size() * kEffectsExpansionMax, LZ4_MAX_INPUT_SIZE)) {
    std::string effects(expanded, '\0');
    if (LZ4_decompress_safe(rest.data(), effects.data(), int(size), int(expanded)) == int(expanded))
      return storage::WriteBatch::FromBytes(std::move(effects));
  }
  return DataLossError("malformed compressed effects");
}

}  // namespace orrery::kv
