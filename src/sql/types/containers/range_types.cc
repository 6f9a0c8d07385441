#include "orrery/sql/types/range_types.h"

#include <algorithm>
#include <array>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/user_types.h"
#include "sql/types/containers/range.h"

namespace orrery::sql {
namespace {

constexpr std::array<RangeType, 6> kRanges = {{
    {3904, 4451, oid::kInt4, true, 1978, 3914, 3922},
    {3906, 4532, oid::kNumeric, false, 3125, 0, 3924},
    {3908, 4533, oid::kTimestamp, false, 3128, 0, 3929},
    {3910, 4534, oid::kTimestamptz, false, 3127, 0, 3930},
    {3912, 4535, oid::kDate, true, 3122, 3915, 3925},
    {3926, 4536, oid::kInt8, true, 3124, 3928, 3923},
}};

const RangeType* FindBy(Oid type, Oid RangeType::*column) {
  if (const UserType* const made = FindUserType(type)) return made->range.*column == type ? &made->range : nullptr;
  const auto found = std::ranges::find(kRanges, type, column);
  return found == kRanges.end() ? nullptr : &*found;
}

Function MakeToArray() {
  Function f;
  f.name = "multirange_to_array";
  f.arguments = {kAnymultirange};
  f.result = oid::kAnyarray;
  f.evaluate = [](EvalContext&, std::span<const Datum> args, Datum* out) -> Status {
    const RangeValue value = UnpackRange(args[0].as_bytes());
    std::vector<Datum> ranges;
    for (const Range& range : value.ranges) ranges.push_back(PackRange(*value.type, {range}));
    *out = Array::OfList(value.type->range, std::move(ranges)).Pack();
    return OkStatus();
  };
  return f;
}

}  // namespace

std::span<const RangeType> RangeTypes() { return kRanges; }
const RangeType* FindRange(Oid range) { return FindBy(range, &RangeType::range); }
const RangeType* FindMultirange(Oid multirange) { return FindBy(multirange, &RangeType::multirange); }

Oid RangeArrayOf(Oid multirange) {
  const RangeType* const type = FindMultirange(multirange);
  return type == nullptr ? oid::kInvalid : ArrayTypeOf(type->range);
}

const Function& MultirangeToArray() {
  static const Function kFunction = MakeToArray();
  return kFunction;
}

}  // namespace orrery::sql
