#include "cache/command_keys.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "cache/protocol/request_reader.h"

namespace orrery::cache {

RequestKeys KeysOf(const Command& command, std::span<const std::string_view> words) {
  RequestKeys keys;
  const int64_t size = std::ssize(words);
  const int64_t last = command.last_key < 0 ? size + command.last_key : command.last_key;
  for (int64_t i = command.first_key; i > 0 && i <= last && i < size; i += command.key_step)
    keys.push_back(words[size_t(i)]);
  if (command.Has(Command::kCountAt1) || command.Has(Command::kCountAt2)) {
    const auto rest = words.subspan(command.Has(Command::kCountAt1) ? 1 : 2);
    const int64_t count = ParseInteger(rest[0]).value_or(0);
    if (count > 0 && count < std::ssize(rest)) keys.insert(keys.end(), rest.begin() + 1, rest.begin() + 1 + count);
  }
  if (!command.name.starts_with("xread")) return keys;
  for (int64_t i = 1; i < size; ++i) {
    const std::string option = Lowercase(words[size_t(i)]);
    if (option == "streams") return {words.begin() + i + 1, words.begin() + i + 1 + (size - i - 1) / 2};
    if (option == "group") i += 2;
  }
  return keys;
}

}  // namespace orrery::cache
