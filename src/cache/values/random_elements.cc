#include "cache/values/random_elements.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <numeric>
#include <string_view>
#include <vector>

#include "cache/connection.h"

namespace orrery::cache {

StatusOr<RandomChoice> ReadRandomChoice(const Call& call, std::string_view values_option) {
  if (call.words.size() == 2) return RandomChoice();
  ASSIGN_OR_RETURN(const int64_t count, IntegerIn(call.word(2)));
  const bool shows_values = call.Is(3, values_option);
  if (call.words.size() > (shows_values ? 4 : 3)) return SyntaxError();
  if (count < -INT64_MAX / 2 || (shows_values && count > INT64_MAX / 2)) return Refusal("ERR value is out of range");
  return RandomChoice{count, shows_values};
}

void AnswerRandomElements(Call& call, const RandomChoice& choice, size_t size,
                          const std::function<void(size_t)>& write) {
  runtime::Random& random = call.connection.state().services.runtime.random();
  if (!choice.count) return size == 0 ? call.reply.Null() : write(random.Below(size));
  const bool repeats = *choice.count < 0 && size > 0;
  const size_t count = repeats ? size_t(-*choice.count) : std::min(size, size_t(*choice.count));
  const bool has_pairs = choice.shows_values && call.reply.protocol() == Protocol::kResp3;
  call.reply.Array(choice.shows_values && !has_pairs ? 2 * count : count);
  std::vector<size_t> left(size);
  std::iota(left.begin(), left.end(), 0);
  for (size_t i = 0; i < count && !call.reply.is_refused(); ++i) {
    if (i % 1024 == 1023) call.reply.Refuse(CheckCommandTime(call.context));
    std::swap(left[random.Below(left.size())], left.back());
    if (has_pairs) call.reply.Array(2);
    write(left.back());
    if (!repeats) left.pop_back();
  }
}

}  // namespace orrery::cache
