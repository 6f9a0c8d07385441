// What HRANDFIELD and ZRANDMEMBER share: "key [count [WITHVALUES]]". Functions of one request.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "cache/commands.h"

namespace orrery::cache {

struct RandomChoice {
  std::optional<int64_t> count;  // negative: elements may repeat
  bool shows_values = false;
};
StatusOr<RandomChoice> ReadRandomChoice(const Call& call, std::string_view values_option);

// Chooses among `size` elements. `write` appends the name of one, and its value if that is shown.
void AnswerRandomElements(Call& call, const RandomChoice& choice, size_t size,
                          const std::function<void(size_t)>& write);

}  // namespace orrery::cache
