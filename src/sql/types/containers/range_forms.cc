// What type_forms.h asks of ranges and multiranges.
#include "sql/types/containers/range_forms.h"

#include <array>

#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/containers/range_text.h"

namespace orrery::sql {
namespace {

// Places of bounds in keys: an exclusive upper one lies below its value, an exclusive lower one above it.
enum Place : uint64_t { kBelow, kAt, kAbove };

void AppendBoundKey(const RangeType& type, const RangeBound& bound, ordered::Direction d, std::string& out) {
  ordered::AppendUint(out, !bound.infinite() ? kAt : bound.is_lower ? kBelow : kAbove, d);
  if (bound.infinite()) return;
  AppendKeyColumn(out, type.element, bound.value, d);
  ordered::AppendUint(out, bound.inclusive ? kAt : bound.is_lower ? kAbove : kBelow, d);
}

bool ReadBoundKey(const RangeType& type, std::string_view& in, ordered::Direction d, RangeBound& bound) {
  uint64_t place = 0;
  if (!ordered::ReadUint(in, place, d) || place > kAbove) return false;
  if (place != kAt) return true;
  if (!ReadKeyColumn(in, type.element, d, bound.value).ok() || !ordered::ReadUint(in, place, d)) return false;
  bound.inclusive = place == kAt;
  return place <= kAbove && !bound.value.is_null();
}

// As a client sends one: in any order, with bounds as they come.
StatusOr<RangeList> ReceiveRange(const RangeType& type, BinaryReader& in) {
  const auto flags = in.Take<uint8_t>();
  RETURN_IF_ERROR(in.fault());
  constexpr uint8_t kEmpty = 0x01, kLowerInclusive = 0x02, kUpperInclusive = 0x04, kNoLower = 0x08, kNoUpper = 0x10;
  if ((flags & kEmpty) != 0) return RangeList();
  const auto take = [&](uint8_t none, uint8_t inclusive) -> StatusOr<RangeBound> {
    RangeBound bound{.inclusive = (flags & inclusive) != 0};
    if ((flags & none) != 0) return bound;
    const auto size = in.Take<uint32_t>();
    const std::string_view bytes = in.TakeBytes(size);
    RETURN_IF_ERROR(in.fault());
    ASSIGN_OR_RETURN(bound.value, ReceiveBinary({type.element, -1}, bytes));
    return bound;
  };
  ASSIGN_OR_RETURN(RangeBound lower, take(kNoLower, kLowerInclusive));
  ASSIGN_OR_RETURN(RangeBound upper, take(kNoUpper, kUpperInclusive));
  return MakeRange(type, std::move(lower), std::move(upper));
}

StatusOr<RangeList> ReceiveMultirange(const RangeType& type, BinaryReader& in) {
  RangeList out;
  for (auto count = in.Take<uint32_t>(); count > 0 && in.fault().ok(); --count) {
    const auto size = in.Take<uint32_t>();
    BinaryReader one(in.TakeBytes(size));
    RETURN_IF_ERROR(in.fault());
    ASSIGN_OR_RETURN(const RangeList range, ReceiveRange(type, one));
    out.insert(out.end(), range.begin(), range.end());
  }
  RETURN_IF_ERROR(in.fault());
  return Normalized(type, std::move(out));
}

RangeValue EmptyRangeOf(Oid type) {
  const RangeType* const range = FindRange(type);
  return {range != nullptr ? range : FindMultirange(type), range == nullptr};
}

constexpr size_t kTypeBytes = 4;  // of the OID, which does not travel
void AppendWithoutType(const Datum& value, std::string& out) { out += value.as_bytes().substr(kTypeBytes); }
void AppendPlainText(const Datum& value, std::string& out) { AppendRangeText(value, {}, out); }

// A 1 before each range and a 0 behind the last: shorter lists come first.
void AppendRangeKey(const Datum& value, ordered::Direction d, std::string& out) {
  const RangeValue of = UnpackRange(value.as_bytes());
  for (const Range& range : of.ranges) {
    ordered::AppendUint(out, 1, d);
    AppendBoundKey(*of.type, range.lower, d, out);
    AppendBoundKey(*of.type, range.upper, d, out);
  }
  ordered::AppendUint(out, 0, d);
}

bool ReadRangesOfKey(const RangeType& type, std::string_view& in, ordered::Direction d, RangeList& out) {
  while (true) {
    uint64_t more = 0;
    if (!ordered::ReadUint(in, more, d) || more > 1) return false;
    if (more == 0) return true;
    Range& range = out.emplace_back();
    if (!ReadBoundKey(type, in, d, range.lower) || !ReadBoundKey(type, in, d, range.upper)) return false;
  }
}

constexpr TypeForms kRangeForms = {
    .append_text = &AppendPlainText,
    .append_binary = &AppendWithoutType,
    .compare = &CompareRanges,
    .append_key = &AppendRangeKey,
};

}  // namespace

const TypeForms* FindRangeForms(Oid type) { return IsRangeOrMultirange(type) ? &kRangeForms : nullptr; }

StatusOr<Datum> ParseRangeValue(Oid type, std::string_view text, const FormatContext& context) {
  RangeValue value = EmptyRangeOf(type);
  ASSIGN_OR_RETURN(value.ranges, value.is_multirange ? ParseMultirangeText(*value.type, text, context)
                                                     : ParseRangeText(*value.type, text, context));
  return Pack(value);
}

StatusOr<Datum> ReceiveRangeValue(Oid type, BinaryReader& in) {
  RangeValue value = EmptyRangeOf(type);
  ASSIGN_OR_RETURN(value.ranges,
                   value.is_multirange ? ReceiveMultirange(*value.type, in) : ReceiveRange(*value.type, in));
  return Pack(value);
}

bool ReadRangeKey(Oid type, std::string_view& in, ordered::Direction direction, Datum& out) {
  RangeValue value = EmptyRangeOf(type);
  if (!ReadRangesOfKey(*value.type, in, direction, value.ranges) || (!value.is_multirange && value.ranges.size() > 1))
    return false;
  out = Pack(value);
  return true;
}

}  // namespace orrery::sql
