#include "cache/values/random_place.h"

namespace orrery::cache {

std::string RandomBetween(runtime::Random& random, std::string_view first, std::string_view last) {
  constexpr size_t kMore = 6;
  constexpr char kLeast = ' ';
  constexpr char kMost = '~';
  size_t same = 0;
  while (same < first.size() && same < last.size() && first[same] == last[same]) ++same;
  std::string text(first.substr(0, same));
  const char from = same < first.size() ? first[same] : kLeast;
  const char to = same < last.size() ? last[same] : kMost;
  if (from < kLeast || to < from) return text;  // no ASCII
  text += char(from + char(random.Below(uint64_t(to - from) + 1)));
  for (size_t i = 0; i < kMore; ++i) text += char(kLeast + char(random.Below(uint64_t(kMost - kLeast) + 1)));
  return text;
}

}  // namespace orrery::cache
