#include "orrery/sql/types/key_search.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/types/containers/range.h"

namespace orrery::sql {
namespace {

// The ranges of level n are shorter than 8^n. These numbers are part of the stored format.
constexpr int kBitsOfLevel = 3;
constexpr int kLevelMax = 22;
constexpr int kLevelOfEmpty = 255;

const RangeType* RangeTypeBehind(Oid type) {
  const RangeType* const range = FindRange(BaseTypeOf(type));
  return range != nullptr ? range : FindMultirange(BaseTypeOf(type));
}

// A larger bound never has a smaller coordinate.
uint64_t CoordinateOf(const RangeBound& bound) {
  constexpr uint64_t kMiddle = uint64_t{1} << 63;
  if (bound.infinite()) return bound.is_lower ? 0 : UINT64_MAX;
  const Datum& value = bound.value;
  if (value.kind() == Datum::Kind::kInt) return uint64_t(value.as_int()) ^ kMiddle;
  const double number = value.kind() == Datum::Kind::kFloat ? value.as_float() : Numeric::FromDatum(value).ToDouble();
  if (std::isnan(number)) return UINT64_MAX;
  const auto magnitude = std::bit_cast<uint64_t>(std::fabs(number));
  return number < 0 ? kMiddle - magnitude : kMiddle + magnitude;
}

Datum PackLengthKey(int level, uint64_t lower) {
  std::string bytes(1, char(level));
  for (int shift = 56; shift >= 0; shift -= 8) bytes += char(lower >> shift);
  return Datum::Bytes(bytes);
}

std::string SearchKeyOf(Oid type, const Datum& value) {
  std::string key;
  AppendKeyColumn(key, type, value);
  return key;
}

KeyInterval AllKeysButNull() {
  std::string key;
  ordered::AppendNotNull(key, ordered::Direction::kAscending);
  return {key, key};
}

// A range that reaches the operand begins no further before it than the longest range of its level.
std::vector<KeyInterval> SearchByLength(KeySearch search, const RangeList& operand) {
  std::vector<KeyInterval> out;
  const auto add = [&](int level, uint64_t from, uint64_t to) {
    out.push_back(
        {SearchKeyOf(oid::kBytea, PackLengthKey(level, from)), SearchKeyOf(oid::kBytea, PackLengthKey(level, to))});
  };
  const bool is_inside = search == KeySearch::kWithinRange || search == KeySearch::kEqualsRange;
  if (is_inside) add(kLevelOfEmpty, 0, 0);
  if (operand.empty()) return out;
  const uint64_t lower = CoordinateOf(operand.front().lower);
  const bool may_begin_later = search == KeySearch::kOverlapsRange || search == KeySearch::kWithinRange;
  const uint64_t last = may_begin_later ? CoordinateOf(operand.back().upper) : lower;
  for (int level = 0; level <= kLevelMax; ++level) {
    const uint64_t longest = level == kLevelMax ? UINT64_MAX : (uint64_t{1} << (level * kBitsOfLevel)) - 1;
    add(level, is_inside ? lower : lower - std::min(lower, longest), last);
  }
  return out;
}

std::string KeyOfPath(std::string_view path) { return SearchKeyOf(kLtree, Datum::Borrowed(path)); }

// The slash follows the dot, and no character of a label precedes it.
KeyInterval DescendantsOfPath(std::string_view path) {
  return path.empty() ? AllKeysButNull() : KeyInterval{KeyOfPath(path), KeyOfPath(std::string(path) + '/')};
}

std::vector<KeyInterval> AncestorsOfPath(std::string_view path) {
  constexpr size_t kLookupsMax = 64;  // deeper ancestors share an interval
  std::vector<KeyInterval> out;
  size_t end = 0;
  for (; end < path.size() && out.size() < kLookupsMax; end = path.find('.', end + 1))
    out.push_back({KeyOfPath(path.substr(0, end)), KeyOfPath(path.substr(0, end))});
  out.push_back({KeyOfPath(path.substr(0, end)), KeyOfPath(path)});
  return out;
}

// The leading items of an lquery that match only themselves.
std::string_view FixedLabelsOf(std::string_view query) {
  const size_t special = query.find_first_of("*@%|!{");
  if (special == std::string_view::npos) return query;
  const size_t dot = query.rfind('.', special);
  return query.substr(0, dot == std::string_view::npos ? 0 : dot);
}

}  // namespace

KeySearch KeySearchOf(Oid indexed, std::string_view op, Oid operand) {
  using enum KeySearch;
  const auto among = [&](std::initializer_list<KeySearch> searches) {
    const auto* const found = std::ranges::find(searches, op, OperatorOfSearch);
    return found == searches.end() ? kNone : *found;
  };
  if (indexed == kLtree && operand == kLtree) return among({kAncestor, kDescendant});
  if (indexed == kLtree && operand == kLquery) return among({kMatchesLquery});
  const RangeType* const range = RangeTypeBehind(indexed);
  if (range == nullptr) return kNone;
  if (operand == range->element) return among({kContainsElement});
  if (operand != range->range && operand != range->multirange) return kNone;
  return among({kOverlapsRange, kContainsRange, kWithinRange, kEqualsRange});
}

std::string_view OperatorOfSearch(KeySearch search) {
  using enum KeySearch;
  switch (search) {
    case kOverlapsRange: return "&&";
    case kContainsRange:
    case kContainsElement:
    case kAncestor: return "@>";
    case kWithinRange:
    case kDescendant: return "<@";
    case kEqualsRange: return "=";
    case kMatchesLquery: return "~";
    case kNone: break;
  }
  return "";
}

bool HasLengthKey(Oid type) {
  constexpr Oid kMeasured[] = {oid::kInt2,    oid::kInt4, oid::kInt8, oid::kFloat4,    oid::kFloat8,
                               oid::kNumeric, oid::kDate, oid::kTime, oid::kTimestamp, oid::kTimestamptz};
  const RangeType* const range = RangeTypeBehind(type);
  return range != nullptr && std::ranges::count(kMeasured, range->element) > 0;
}

Datum LengthKey(const Datum& range) {
  if (range.is_null()) return {};
  const RangeList ranges = UnpackRange(range.as_bytes()).ranges;
  if (ranges.empty()) return PackLengthKey(kLevelOfEmpty, 0);
  const uint64_t lower = CoordinateOf(ranges.front().lower);
  const int bits = int(std::bit_width(CoordinateOf(ranges.back().upper) - lower));
  return PackLengthKey((bits + kBitsOfLevel - 1) / kBitsOfLevel, lower);
}

std::vector<KeyInterval> SearchedKeys(KeySearch search, const Datum& operand) {
  if (search == KeySearch::kAncestor) return AncestorsOfPath(operand.as_bytes());
  if (search == KeySearch::kDescendant) return {DescendantsOfPath(operand.as_bytes())};
  if (search == KeySearch::kMatchesLquery) return {DescendantsOfPath(FixedLabelsOf(operand.as_bytes()))};
  if (search == KeySearch::kContainsElement)
    return SearchByLength(search, RangeList{Range{{operand, true, true}, {operand, true, false}}});
  const RangeList ranges = UnpackRange(operand.as_bytes()).ranges;
  if (ranges.empty() && search == KeySearch::kContainsRange) return {AllKeysButNull()};
  return SearchByLength(search, ranges);
}

}  // namespace orrery::sql
