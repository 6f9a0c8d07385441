#include "orrery/base/knobs.h"

#include <algorithm>
#include <charconv>

#include "orrery/base/hash.h"

namespace orrery {
namespace {

constexpr auto UsualKnobValues() {
  decltype(knobs::values) usual{};
  std::ranges::transform(knobs::kTable, usual.begin(), &knobs::Row::usual);
  return usual;
}

static_assert(std::ranges::all_of(knobs::kTable,
                                  [](const knobs::Row& row) { return row.low <= row.usual && row.usual <= row.high; }));

}  // namespace

constinit decltype(knobs::values) knobs::values = UsualKnobValues();

// Each knob is drawn separately, so that a new row leaves the choices of the others unchanged.
std::string ChooseKnobs(uint64_t seed) {
  constexpr std::array<uint64_t, 4> kPercentMoved = {0, 15, 40, 80};
  const uint64_t percent = kPercentMoved[Hash64("knobs", seed) % kPercentMoved.size()];
  std::string setting;
  for (const knobs::Row& row : knobs::kTable) {
    const uint64_t dice = Hash64(row.name, seed);
    if (dice % 100 >= percent) continue;
    // Tests are small, so the low extreme is the one that they would otherwise miss.
    setting.append(setting.empty() ? "" : ",").append(row.name).append(dice / 100 % 4 == 0 ? "=high" : "=low");
  }
  return setting;
}

Status SetKnobs(std::string_view setting) {
  uint64_t seed = 0;
  const auto number = std::from_chars(setting.begin(), setting.end(), seed);
  const std::string chosen =
      number.ec == std::errc() && number.ptr == setting.end() ? ChooseKnobs(seed) : std::string(setting);
  auto values = UsualKnobValues();
  for (std::string_view rest = chosen; !rest.empty();) {
    const std::string_view item = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), item.size() + 1));
    const auto* const row = std::ranges::find(knobs::kTable, item.substr(0, item.rfind('=')), &knobs::Row::name);
    if (row == std::end(knobs::kTable) || !(item.ends_with("=low") || item.ends_with("=high")))
      return InvalidArgumentError("\"" + std::string(item) + "\" is not the name of a knob followed by =low or =high");
    values.at(size_t(row - knobs::kTable)) = item.ends_with("=low") ? row->low : row->high;
  }
  knobs::values = values;
  return OkStatus();
}

}  // namespace orrery
