// Members of sets, as their commands read and write them. Functions of one request.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cache/values/collections.h"

namespace orrery::cache {

using Members = std::set<std::string, std::less<>>;

// Of a set, which may be missing; WRONGTYPE otherwise.
StatusOr<Members> ReadMembers(Call& call, const Target& target);
// How many were not there.
StatusOr<int64_t> AddMembers(Call& call, const Target& target, std::span<const std::string_view> members);
// One that is there, any of them; nothing: there is none.
StatusOr<std::optional<std::string>> ChooseMember(Call& call, const Target& target);

}  // namespace orrery::cache
