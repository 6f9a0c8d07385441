// The keys that a request names. Pure function.
#pragma once

#include <span>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "cache/commands.h"

namespace orrery::cache {

using RequestKeys = absl::InlinedVector<std::string_view, 4>;

// The request has the command's arity. A wrong count of keys, which the command refuses, gives none.
RequestKeys KeysOf(const Command& command, std::span<const std::string_view> words);

}  // namespace orrery::cache
