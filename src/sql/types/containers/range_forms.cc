// What type_forms.h asks of ranges and multiranges: one table a type, since readers are not told the type.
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

template <Oid kRange>
const RangeType& Of() {
  static const RangeType& type = *FindRange(kRange);
  return type;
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

bool ReadRangeKey(const RangeType& type, std::string_view& in, ordered::Direction d, RangeList& out) {
  while (true) {
    uint64_t more = 0;
    if (!ordered::ReadUint(in, more, d) || more > 1) return false;
    if (more == 0) return true;
    Range& range = out.emplace_back();
    if (!ReadBoundKey(type, in, d, range.lower) || !ReadBoundKey(type, in, d, range.upper)) return false;
  }
}

template <Oid kRange>
constexpr TypeForms kRangeForms = {
    .parse = [](std::string_view text, const FormatContext& context) -> StatusOr<Datum> {
      ASSIGN_OR_RETURN(const RangeList range, ParseRangeText(Of<kRange>(), text, context));
      return PackRange(Of<kRange>(), range);
    },
    .append_text = &AppendPlainText,
    .receive = [](BinaryReader& in) -> StatusOr<Datum> {
      ASSIGN_OR_RETURN(const RangeList range, ReceiveRange(Of<kRange>(), in));
      return PackRange(Of<kRange>(), range);
    },
    .append_binary = &AppendWithoutType,
    .is_valid = [](const Datum& value) { return IsWellFormedRange(kRange, value.as_bytes()); },
    .compare = &CompareRanges,
    .append_key = &AppendRangeKey,
    .read_key = [](std::string_view& in, ordered::Direction d, Datum& out) {
      RangeList range;
      if (!ReadRangeKey(Of<kRange>(), in, d, range) || range.size() > 1) return false;
      out = PackRange(Of<kRange>(), range);
      return true;
    },
};

template <Oid kRange>
constexpr TypeForms kMultirangeForms = {
    .parse = [](std::string_view text, const FormatContext& context) -> StatusOr<Datum> {
      ASSIGN_OR_RETURN(const RangeList ranges, ParseMultirangeText(Of<kRange>(), text, context));
      return PackMultirange(Of<kRange>(), ranges);
    },
    .append_text = &AppendPlainText,
    .receive = [](BinaryReader& in) -> StatusOr<Datum> {
      ASSIGN_OR_RETURN(const RangeList ranges, ReceiveMultirange(Of<kRange>(), in));
      return PackMultirange(Of<kRange>(), ranges);
    },
    .append_binary = &AppendWithoutType,
    .is_valid = [](const Datum& value) { return IsWellFormedRange(Of<kRange>().multirange, value.as_bytes()); },
    .compare = &CompareRanges,
    .append_key = &AppendRangeKey,
    .read_key = [](std::string_view& in, ordered::Direction d, Datum& out) {
      RangeList ranges;
      if (!ReadRangeKey(Of<kRange>(), in, d, ranges)) return false;
      out = PackMultirange(Of<kRange>(), ranges);
      return true;
    },
};

struct FormsOf {
  Oid type;
  const TypeForms* forms;
};
constexpr std::array<FormsOf, 12> kForms = {{
    {3904, &kRangeForms<3904>}, {3906, &kRangeForms<3906>}, {3908, &kRangeForms<3908>},
    {3910, &kRangeForms<3910>}, {3912, &kRangeForms<3912>}, {3926, &kRangeForms<3926>},
    {4451, &kMultirangeForms<3904>}, {4532, &kMultirangeForms<3906>}, {4533, &kMultirangeForms<3908>},
    {4534, &kMultirangeForms<3910>}, {4535, &kMultirangeForms<3912>}, {4536, &kMultirangeForms<3926>},
}};

}  // namespace

const TypeForms* FindRangeForms(Oid type) {
  if (type < kForms.front().type || type > kForms.back().type) return nullptr;
  for (const FormsOf& of : kForms)
    if (of.type == type) return of.forms;
  return nullptr;
}

}  // namespace orrery::sql
