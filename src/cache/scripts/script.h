// Script: the text of a Lua script, with what its first line declares. Immutable.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"

namespace orrery::cache {

struct Script {
  enum class Writes : uint8_t { kUndeclared, kYes, kNo };  // "#!lua", and "#!lua flags=no-writes"
  std::string source;
  std::string sha;
  size_t code_offset = 0;  // of the end of the "#!" line
  Writes writes = Writes::kUndeclared;
};
using ScriptPtr = std::shared_ptr<const Script>;

inline constexpr size_t kShaDigits = 40;
std::string Sha1Hex(std::string_view bytes);
// Refuses a script that is too long or has a wrong "#!" line. Does not compile it.
StatusOr<ScriptPtr> ParseScript(std::string_view source);

}  // namespace orrery::cache
