// The effects of a load are compressed in the Raft log and between nodes (docs/formats/raft_log.md). Pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "kv/replica/records.h"

namespace orrery::kv {

inline constexpr Feature kCompressedEffects = Feature::kSpanWork;
// Raft's limits on bytes also bound what a replica applies at a time, so effects that compress better are padded.
inline constexpr size_t kEffectsExpansionMax = 16;

// None if it would save less than an eighth.
std::optional<std::string> CompressEffects(std::string_view effects);

// Moves the effects out of the command, in either form. DataLoss if they are malformed.
StatusOr<storage::WriteBatch> TakeEffects(Command& command);

}  // namespace orrery::kv
