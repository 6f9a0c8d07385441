#include "sql/catalog/ddl/enum_numbers.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <numeric>
#include <utility>

namespace orrery::sql {
namespace {

// The distance of a label added at either end from its neighbour.
constexpr int64_t kLabelGap = int64_t{1} << 40;

// How the gap in front of labels[place] came about: for each label that narrowed it, oldest first, whether the gap is
// after that label. OIDs tell the age.
std::vector<bool> HistoryOfGap(std::span<const EnumLabel> labels, size_t place) {
  std::map<uint32_t, bool> bounds;
  uint32_t oldest = UINT32_MAX;
  for (size_t i = place; i-- > 0; oldest = std::min(oldest, labels[i].oid))
    if (labels[i].oid < oldest) bounds.emplace(labels[i].oid, true);
  oldest = UINT32_MAX;
  for (size_t i = place; i < labels.size(); oldest = std::min(oldest, labels[i++].oid))
    if (labels[i].oid < oldest) bounds.emplace(labels[i].oid, false);
  std::vector<bool> history;
  for (const auto& [oid, is_after] : bounds) history.push_back(is_after);
  return history;
}

}  // namespace

// Halving a gap of 2^n leaves room for n labels. But labels are mostly added in a pattern: always on the same side of
// the last one, or on alternating sides. The longer a pattern has lasted, the more of the gap is left on the side where
// it continues, so that the gap shrinks with the number of labels rather than exponentially.
std::optional<int64_t> NumberForLabel(std::span<const EnumLabel> labels, size_t place) {
  if (labels.empty()) return kLabelGap;
  if (place == 0 || place == labels.size()) {
    int64_t number = 0;
    const bool overflows = place == 0 ? __builtin_sub_overflow(labels.front().order, kLabelGap, &number)
                                      : __builtin_add_overflow(labels.back().order, kLabelGap, &number);
    return overflows ? std::nullopt : std::optional(number);
  }
  const int64_t before = labels[place - 1].order;
  const int64_t after = labels[place].order;
  if (after - before < 2) return std::nullopt;
  const std::vector<bool> history = HistoryOfGap(labels, place);
  int64_t run = 0;
  for (size_t i = history.size(); i > 2 && history[i - 1] == history[i - 3]; --i) ++run;
  const int64_t step = std::max<int64_t>((after - before) / std::max<int64_t>(run, 2), 1);
  const bool continues_after = history.size() < 2 || history[history.size() - 2];
  return continues_after ? before + step : after - step;
}

// Adds the labels again in the order of their OIDs. Like PostgreSQL, renumbers them when a float4 has no room.
std::vector<float> SortOrdersOf(std::span<const EnumLabel> labels) {
  std::vector<size_t> by_age(labels.size());
  std::iota(by_age.begin(), by_age.end(), 0);
  std::ranges::stable_sort(by_age, {}, [&](size_t i) { return labels[i].oid; });
  std::map<size_t, float> orders;
  for (const size_t position : by_age) {
    const auto next = orders.upper_bound(position);
    const auto middle = [&] { return (std::prev(next)->second + next->second) / 2; };
    float order = 1;
    if (next == orders.end()) {
      if (!orders.empty()) order = std::prev(next)->second + 1;
    } else if (next == orders.begin()) {
      order = next->second - 1;
    } else {
      if (middle() == std::prev(next)->second || middle() == next->second) {
        float number = 0;
        for (auto& [other, renumbered] : orders) renumbered = ++number;
      }
      order = middle();
    }
    orders.emplace(position, order);
  }
  std::vector<float> out;
  for (const auto& [position, order] : orders) out.push_back(order);
  return out;
}

}  // namespace orrery::sql
