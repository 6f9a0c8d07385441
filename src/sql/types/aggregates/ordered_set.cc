#include "orrery/sql/types/ordered_set.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include "orrery/sql/types/array.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/value_order.h"

namespace orrery::sql {

std::optional<OrderedSet> OrderedSetOf(const Function& function) {
  if (function.kind != FunctionKind::kAggregate) return std::nullopt;
  switch (function.oid) {  // pg_proc.dat: arrays of fractions have functions of their own
    case 3974:
    case 3976:
    case 3980:
    case 3982: return OrderedSet::kPercentileCont;
    case 3972:
    case 3978: return OrderedSet::kPercentileDisc;
    case 3984: return OrderedSet::kMode;
    case 3986: return OrderedSet::kRank;
    case 3988: return OrderedSet::kPercentRank;
    case 3990: return OrderedSet::kCumeDist;
    case 3992: return OrderedSet::kDenseRank;
    default: return std::nullopt;
  }
}

std::strong_ordering CompareInSet(std::span<const OrderedSetKey> keys, std::span<const Datum> a,
                                  std::span<const Datum> b) {
  for (size_t i = 0; i < keys.size(); ++i) {
    const auto order = CompareForSort(keys[i].type, a[i], b[i], keys[i].direction, keys[i].nulls);
    if (order != 0) return order;
  }
  return std::strong_ordering::equal;
}

namespace {

using Keys = std::span<const OrderedSetKey>;
using Rows = std::span<const OrderedSetRow>;

Status CheckFraction(double fraction) {
  if (fraction >= 0 && fraction <= 1) return OkStatus();
  char number[32];
  std::snprintf(number, sizeof number, "%g", fraction);
  return {Code::kOutOfRange, "22003", "percentile value " + std::string(number) + " is not between 0 and 1"};
}

// Between two values of float8 or interval.
Status Interpolate(const Datum& low, const Datum& high, double part, Datum* out) {
  if (low.kind() == Datum::Kind::kFloat) {
    *out = Datum::Float(low.as_float() + part * (high.as_float() - low.as_float()));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const Interval minus, NegateInterval(low.as_interval()));
  ASSIGN_OR_RETURN(const Interval distance, AddIntervals(high.as_interval(), minus));
  ASSIGN_OR_RETURN(const Interval scaled, ScaleInterval(distance, part));
  ASSIGN_OR_RETURN(const Interval sum, AddIntervals(scaled, low.as_interval()));
  *out = Datum::OfInterval(sum);
  return OkStatus();
}

// `rows` is not empty.
Status Percentile(OrderedSet set, Rows rows, double fraction, Datum* out) {
  if (set == OrderedSet::kPercentileDisc) {
    const double row = std::ceil(fraction * double(rows.size()));
    *out = rows[size_t(std::max(row, 1.0)) - 1][0];
    return OkStatus();
  }
  const double place = fraction * double(rows.size() - 1);
  const auto first = size_t(std::floor(place));
  const auto second = size_t(std::ceil(place));
  if (first != second) return Interpolate(rows[first][0], rows[second][0], place - double(first), out);
  *out = rows[first][0];
  return OkStatus();
}

// One fraction, or an array of them that becomes one of values.
Status Percentiles(OrderedSet set, Rows rows, const Datum& fractions, Oid result, Datum* out) {
  if (fractions.is_null()) return OkStatus();
  if (fractions.kind() == Datum::Kind::kFloat) {
    RETURN_IF_ERROR(CheckFraction(fractions.as_float()));
    return rows.empty() ? OkStatus() : Percentile(set, rows, fractions.as_float(), out);
  }
  if (rows.empty()) return OkStatus();
  Array array = Array::Unpack(fractions);
  for (const Datum& fraction : array.elements) {
    if (!fraction.is_null()) RETURN_IF_ERROR(CheckFraction(fraction.as_float()));
  }
  array.element = ElementTypeOf(result);
  for (Datum& element : array.elements) {
    if (element.is_null()) continue;
    const double fraction = element.as_float();
    RETURN_IF_ERROR(Percentile(set, rows, fraction, &element));
  }
  *out = array.Pack();
  return OkStatus();
}

// Of several most frequent values the first.
Datum Mode(Keys keys, Rows rows) {
  size_t best = 0;
  size_t best_count = 0;
  for (size_t begin = 0, end = 0; begin < rows.size(); begin = end) {
    while (end < rows.size() && CompareInSet(keys, rows[begin], rows[end]) == 0) ++end;
    if (end - begin > best_count) best = begin, best_count = end - begin;
  }
  return best_count == 0 ? Datum() : rows[best][0];
}

Datum Hypothetical(OrderedSet set, Keys keys, Rows rows, std::span<const Datum> direct) {
  size_t before = 0;
  size_t different = 0;
  for (; before < rows.size() && CompareInSet(keys, rows[before], direct) < 0; ++before) {
    if (before == 0 || CompareInSet(keys, rows[before - 1], rows[before]) != 0) ++different;
  }
  size_t up_to = before;
  while (up_to < rows.size() && CompareInSet(keys, rows[up_to], direct) == 0) ++up_to;
  switch (set) {
    case OrderedSet::kRank: return Datum::Int(int64_t(before) + 1);
    case OrderedSet::kDenseRank: return Datum::Int(int64_t(different) + 1);
    case OrderedSet::kPercentRank: return Datum::Float(rows.empty() ? 0 : double(before) / double(rows.size()));
    default: return Datum::Float(double(up_to + 1) / double(rows.size() + 1));
  }
}

}  // namespace

Status EvaluateOrderedSet(OrderedSet set, Keys keys, Rows rows, std::span<const Datum> direct, Oid result, Datum* out) {
  *out = Datum();
  if (IsHypothetical(set)) {
    *out = Hypothetical(set, keys, rows, direct);
    return OkStatus();
  }
  // NULLs stand at one end.
  const auto is_value = [](const OrderedSetRow& row) { return !row[0].is_null(); };
  const auto first = std::find_if(rows.begin(), rows.end(), is_value);
  const auto last = std::find_if_not(first, rows.end(), is_value);
  const Rows values(first, last);
  if (set != OrderedSet::kMode) return Percentiles(set, values, direct[0], result, out);
  *out = Mode(keys, values);
  return OkStatus();
}

}  // namespace orrery::sql
