#include "sql/types/containers/range.h"

#include <algorithm>

#include "orrery/base/assert.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/binary_reader.h"
#include "sql/types/errors.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

// The first byte of a range's binary form.
constexpr uint8_t kEmpty = 0x01, kLowerInclusive = 0x02, kUpperInclusive = 0x04;
constexpr uint8_t kNoLower = 0x08, kNoUpper = 0x10;

// For two bounds of which one at least is infinite.
std::strong_ordering CompareInfinite(const RangeBound& a, const RangeBound& b) {
  const auto place = [](const RangeBound& bound) { return !bound.infinite() ? 0 : bound.is_lower ? -1 : 1; };
  return place(a) <=> place(b);
}

// A discrete bound as the type writes it: inclusive below, exclusive above.
Status MakeCanonical(const RangeType& type, RangeBound& bound) {
  if (bound.infinite() || bound.inclusive == bound.is_lower) return OkStatus();
  const int64_t value = bound.value.as_int();
  if (type.element == oid::kDate) {
    // Dates that end time have no next one.
    if (value == INT32_MAX || value == INT32_MIN) return OkStatus();
    constexpr int64_t kLastDate = 2'145'031'948;  // 5874897-12-31, counted from 2000-01-01
    if (value + 1 > kLastDate) return Status(Code::kOutOfRange, "22008", "date out of range");
  } else if (value == (type.element == oid::kInt4 ? INT32_MAX : INT64_MAX)) {
    return OutOfRange(type.element == oid::kInt4 ? "integer" : "bigint");
  }
  bound.value = Datum::Int(value + 1);
  bound.inclusive = bound.is_lower;
  return OkStatus();
}

void AppendBound(const RangeType& type, const RangeBound& bound, std::string& out) {
  if (bound.infinite()) return;
  std::string value;
  AppendBinary(type.element, bound.value, value);
  PutBig(uint32_t(value.size()), out);
  out += value;
}

RangeBound TakeBound(const RangeType& type, BinaryReader& in, bool is_lower, bool infinite, bool inclusive) {
  RangeBound bound{.inclusive = inclusive && !infinite, .is_lower = is_lower};
  if (infinite) return bound;
  const auto size = in.Take<uint32_t>();
  auto value = ReceiveBinary({type.element, -1}, in.TakeBytes(size));
  if (value.ok()) bound.value = std::move(*value);
  return bound;
}

}  // namespace

std::strong_ordering CompareBoundValues(const RangeType& type, const RangeBound& a, const RangeBound& b) {
  if (a.infinite() || b.infinite()) return CompareInfinite(a, b);
  return CompareDatums(type.element, a.value, b.value);
}

std::strong_ordering CompareBounds(const RangeType& type, const RangeBound& a, const RangeBound& b) {
  const auto by_value = CompareBoundValues(type, a, b);
  if (by_value != 0 || a.infinite()) return by_value;
  // An exclusive lower bound is just above its value, an exclusive upper one just below.
  const auto place = [](const RangeBound& bound) { return bound.inclusive ? 0 : bound.is_lower ? 1 : -1; };
  return place(a) <=> place(b);
}

bool AreAdjacent(const RangeType& type, const RangeBound& upper, const RangeBound& lower) {
  if (upper.infinite() || lower.infinite()) return false;
  return CompareBoundValues(type, upper, lower) == 0 && upper.inclusive != lower.inclusive;
}

StatusOr<RangeList> MakeRange(const RangeType& type, RangeBound lower, RangeBound upper) {
  lower.is_lower = true;
  upper.is_lower = false;
  const auto is_empty = [&] {
    return CompareBoundValues(type, lower, upper) == 0 && !lower.infinite() && !(lower.inclusive && upper.inclusive);
  };
  if (CompareBoundValues(type, lower, upper) > 0) {
    return Status(Code::kInvalidArgument, "22000", "range lower bound must be less than or equal to range upper bound");
  }
  if (is_empty()) return RangeList();
  if (lower.infinite()) lower.inclusive = false;
  if (upper.infinite()) upper.inclusive = false;
  if (type.is_discrete) {
    RETURN_IF_ERROR(MakeCanonical(type, lower));
    RETURN_IF_ERROR(MakeCanonical(type, upper));
    if (is_empty()) return RangeList();
  }
  return RangeList{{std::move(lower), std::move(upper)}};
}

RangeList Normalized(const RangeType& type, RangeList ranges) {
  std::ranges::sort(ranges, [&](const Range& a, const Range& b) {
    const auto by_lower = CompareBounds(type, a.lower, b.lower);
    return by_lower != 0 ? by_lower < 0 : CompareBounds(type, a.upper, b.upper) < 0;
  });
  RangeList out;
  for (Range& next : ranges) {
    const bool joins = !out.empty() && (CompareBounds(type, out.back().upper, next.lower) >= 0 ||
                                        AreAdjacent(type, out.back().upper, next.lower));
    if (!joins) out.push_back(std::move(next));
    else if (CompareBounds(type, next.upper, out.back().upper) > 0) out.back().upper = std::move(next.upper);
  }
  return out;
}

namespace {

RangeList TakeRange(const RangeType& type, BinaryReader& in) {
  const auto flags = in.Take<uint8_t>();
  if ((flags & kEmpty) != 0 || !in.fault().ok()) return {};
  Range range;
  range.lower = TakeBound(type, in, true, (flags & kNoLower) != 0, (flags & kLowerInclusive) != 0);
  range.upper = TakeBound(type, in, false, (flags & kNoUpper) != 0, (flags & kUpperInclusive) != 0);
  return {std::move(range)};
}

void AppendRange(const RangeType& type, const RangeList& range, std::string& out) {
  if (range.empty()) {
    out.push_back(char(kEmpty));
    return;
  }
  const auto& [lower, upper] = range.front();
  out.push_back(char((lower.infinite()  ? kNoLower
                      : lower.inclusive ? kLowerInclusive
                                        : 0) |
                     (upper.infinite()  ? kNoUpper
                      : upper.inclusive ? kUpperInclusive
                                        : 0)));
  AppendBound(type, lower, out);
  AppendBound(type, upper, out);
}

}  // namespace

RangeValue UnpackRange(std::string_view packed) {
  BinaryReader in(packed);
  const auto oid = in.Take<uint32_t>();
  RangeValue out{.type = FindRange(oid)};
  if (out.type != nullptr) {
    out.ranges = TakeRange(*out.type, in);
    return out;
  }
  out.type = FindMultirange(oid);
  out.is_multirange = true;
  ORRERY_ASSERT(out.type != nullptr, "UnpackRange: the bytes of a range or a multirange");
  for (auto count = in.Take<uint32_t>(); count > 0 && in.fault().ok(); --count) {
    const auto size = in.Take<uint32_t>();
    BinaryReader one(in.TakeBytes(size));
    for (Range& range : TakeRange(*out.type, one)) out.ranges.push_back(std::move(range));
  }
  return out;
}

Datum PackRange(const RangeType& type, const RangeList& range) {
  std::string out;
  PutBig(type.range, out);
  AppendRange(type, range, out);
  return Datum::Bytes(out);
}

Datum PackMultirange(const RangeType& type, const RangeList& ranges) {
  std::string out;
  PutBig(type.multirange, out);
  PutBig(uint32_t(ranges.size()), out);
  for (const Range& range : ranges) {
    std::string one;
    AppendRange(type, {range}, one);
    PutBig(uint32_t(one.size()), out);
    out += one;
  }
  return Datum::Bytes(out);
}

Datum Pack(const RangeValue& value) {
  return value.is_multirange ? PackMultirange(*value.type, value.ranges) : PackRange(*value.type, value.ranges);
}

bool IsWellFormedRange(Oid type, std::string_view packed) {
  BinaryReader in(packed);
  if (in.Take<uint32_t>() != type || !IsRangeOrMultirange(type)) return false;
  return Pack(UnpackRange(packed)).as_bytes() == packed;  // whatever is wrong comes out otherwise
}

std::strong_ordering CompareRanges(const Datum& a, const Datum& b) {
  const RangeValue x = UnpackRange(a.as_bytes());
  const RangeValue y = UnpackRange(b.as_bytes());
  for (size_t i = 0; i < x.ranges.size() && i < y.ranges.size(); ++i) {
    if (const auto order = CompareBounds(*x.type, x.ranges[i].lower, y.ranges[i].lower); order != 0) return order;
    if (const auto order = CompareBounds(*x.type, x.ranges[i].upper, y.ranges[i].upper); order != 0) return order;
  }
  return x.ranges.size() <=> y.ranges.size();
}

uint64_t HashRange(const Datum& value, uint64_t seed) {
  const RangeValue of = UnpackRange(value.as_bytes());
  uint64_t hash = HashDatum(oid::kInt8, Datum::Int(int64_t(of.ranges.size())), seed);
  for (const Range& range : of.ranges)
    for (const RangeBound* const bound : {&range.lower, &range.upper})
      hash = HashDatum(of.type->element, bound->value, HashDatum(oid::kBool, Datum::Bool(bound->inclusive), hash));
  return hash;
}

}  // namespace orrery::sql
