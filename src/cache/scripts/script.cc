#include "cache/scripts/script.h"

#include <openssl/sha.h>

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "cache/commands.h"
#include "orrery/base/hash.h"

namespace orrery::cache {

namespace {

std::string_view TakeUntil(std::string_view& rest, std::string_view separators) {
  const std::string_view piece = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(separators, piece.size())));
  return piece;
}

StatusOr<Script::Writes> ParseShebang(std::string_view line) {
  // The others concern states that a node does not have, such as being a stale replica.
  constexpr std::string_view kFlags[] = {"no-writes", "allow-oom", "allow-stale", "no-cluster",
                                         "allow-cross-slot-keys"};
  constexpr std::string_view kBlanks = " \t\r";
  if (const auto engine = TakeUntil(line, kBlanks); engine != "#!lua")
    return Refusal("ERR Unexpected engine in script shebang: " + std::string(engine));
  Script::Writes writes = Script::Writes::kYes;
  while (!line.empty()) {
    std::string_view option = TakeUntil(line, kBlanks);
    if (!option.starts_with("flags=")) return Refusal("ERR Unknown lua shebang option: " + std::string(option));
    for (TakeUntil(option, "="); !option.empty();) {
      const std::string_view flag = TakeUntil(option, ",");
      if (std::ranges::count(kFlags, flag) == 0)
        return Refusal("ERR Unexpected flag in script shebang: " + std::string(flag));
      if (flag == kFlags[0]) writes = Script::Writes::kNo;
    }
  }
  return writes;
}

}  // namespace

std::string Sha1Hex(std::string_view bytes) {
  unsigned char digest[SHA_DIGEST_LENGTH];
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest);
  return HexEncode({reinterpret_cast<const char*>(digest), sizeof digest});
}

StatusOr<ScriptPtr> ParseScript(std::string_view source) {
  constexpr size_t kSourceBytesMax = size_t{1} << 20;
  if (source.size() > kSourceBytesMax) return Refusal("ERR a script must not be longer than 1 MiB");
  Script script{.source = std::string(source), .sha = Sha1Hex(source)};
  if (source.starts_with("#!")) {
    script.code_offset = source.find('\n');
    if (script.code_offset == std::string_view::npos) return Refusal("ERR Invalid script shebang");
    ASSIGN_OR_RETURN(script.writes, ParseShebang(source.substr(0, script.code_offset)));
  }
  return std::make_shared<const Script>(std::move(script));
}

}  // namespace orrery::cache
