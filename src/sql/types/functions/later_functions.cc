// Functions that PostgreSQL added in releases 16 to 18.
#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "absl/strings/str_replace.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/eval_cache.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/row_codec.h"
#include "orrery/sql/types/soft_errors.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/binary_reader.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/numeric/random_numbers.h"
#include "sql/types/value_order.h"

namespace orrery::sql {
namespace {

StatusOr<Type> TypeWithModifier(EvalContext& context, std::string_view name) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  ASSIGN_OR_RETURN(const Oid type, context.format.session->RegLookup(oid::kRegtype, name));
  // These three can have a modifier without parentheses.
  const Oid scalar = ElementTypeOf(type) != oid::kInvalid ? ElementTypeOf(type) : type;
  const bool may_imply = scalar == oid::kBpchar || scalar == oid::kBit || scalar == oid::kInterval;
  if (!may_imply && name.find('(') == std::string_view::npos) return Type{type};
  std::vector<Type> columns;
  RETURN_IF_ERROR(caller->RunQuery("SELECT NULL::" + std::string(name), columns, nullptr));
  return Type{type, columns[0].oid == type ? columns[0].typmod : -1};
}

// Sets `fault` if the text is not a value of the type. Other errors, such as a cancellation, are returned.
Status TryInput(EvalContext& context, Args a, Status& fault) {
  ASSIGN_OR_RETURN(const Type type, TypeWithModifier(context, a[1].as_bytes()));
  if (const TypeInfo* const info = FindType(type.oid); info == nullptr || info->kind == 'p')
    return UnsupportedError("input of type " + std::string(a[1].as_bytes()));
  fault = context.routines->ParseInput(type, a[0]).status();
  return IsSoftError(fault) ? OkStatus() : fault;
}

Status InputIsValid(EvalContext& context, Args a, Datum* out) {
  Status fault;
  RETURN_IF_ERROR(TryInput(context, a, fault));
  *out = Datum::Bool(fault.ok());
  return OkStatus();
}

Status InputErrorInfo(EvalContext& context, Args a, const EmitRow& emit) {
  Status fault;
  if (!a[0].is_null() && !a[1].is_null()) RETURN_IF_ERROR(TryInput(context, a, fault));
  if (fault.ok()) return emit(std::array<Datum, 4>());
  const auto cell = [](std::string_view text) { return text.empty() ? Datum() : Datum::Bytes(text); };
  return emit(std::array{cell(fault.message()), cell(fault.fields().detail), cell(fault.fields().hint),
                         cell(fault.sqlstate())});
}

Status ModifierOfTypeName(EvalContext& context, Args a, Datum* out) {
  const StatusOr<Type> type = TypeWithModifier(context, a[0].as_bytes());
  *out = type.ok() ? Datum::Int(type->typmod) : Datum();
  return type.ok() || type.status().sqlstate() == "42704" || type.status().sqlstate() == "3F000" ? OkStatus()
                                                                                                 : type.status();
}

// RFC 9562: 48 bits of Unix milliseconds, the version, 12 bits of a millisecond, the variant, and random bits.
Status TimeOrderedUuid(EvalContext& context, Args a, Datum* out) {
  constexpr int64_t kTicksPerMs = 4096;
  const auto ticks_of = [](int64_t micros) { return micros / 1000 * kTicksPerMs + micros % 1000 * kTicksPerMs / 1000; };
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  const TimestampUs now = source->WallNow();
  ASSIGN_OR_RETURN(const TimestampUs shifted,
                   a.empty() ? now : AddIntervalInZone(now, a[0].as_interval(), *context.format.time_zone));
  if (shifted < FromUnixUs(0) || shifted >= FromUnixUs(int64_t{1000} << 48)) return TimestampOutOfRange();
  int64_t tick = ticks_of(now + kPostgresEpochUnixUs);
  if (context.cache != nullptr) tick = context.cache->NextUuidTick(tick);
  tick += ticks_of(shifted - now);
  std::string bytes;
  PutBig(uint64_t(tick / kTicksPerMs) << 16 | 0x7000 | uint64_t(tick % kTicksPerMs), bytes);
  PutBig(source->NextSecret() >> 2 | uint64_t{1} << 63, bytes);
  return SetText(bytes, out);
}

// -1 for another variant than that of RFC 9562.
int VersionOfUuid(std::string_view uuid) { return uint8_t(uuid[8]) >> 6 == 2 ? uint8_t(uuid[6]) >> 4 : -1; }

Status TimestampOfUuid(EvalContext&, Args a, Datum* out) {
  constexpr int64_t kGregorianToUnixUs = 12'219'292'800'000'000;  // version 1 counts 100 ns from 1582-10-15
  uint64_t high = 0;
  for (const char byte : a[0].as_bytes().substr(0, 8)) high = high << 8 | uint8_t(byte);
  const int version = VersionOfUuid(a[0].as_bytes());
  if (version == 7) return SetInt(FromUnixUs(int64_t(high >> 16) * 1000), out);
  const uint64_t ticks = (high & 0xFFF) << 48 | (high >> 16 & 0xFFFF) << 32 | high >> 32;
  *out = version == 1 ? Datum::Int(FromUnixUs(int64_t(ticks / 10) - kGregorianToUnixUs)) : Datum();
  return OkStatus();
}

// The elements of each subscript of the first dimension.
std::vector<Args> OuterSlices(const Array& array) {
  std::vector<Args> slices;
  const size_t width = array.elements.empty() ? 0 : array.elements.size() / size_t(array.dimensions[0].length);
  for (size_t at = 0; at < array.elements.size(); at += width)
    slices.push_back(Args(array.elements).subspan(at, width));
  return slices;
}

Status SetOuterSlices(const Array& array, std::span<const Args> slices, Datum* out) {
  Array result{array.element};
  if (!slices.empty()) {
    result.dimensions = array.dimensions;
    result.dimensions[0].length = int32_t(slices.size());
  }
  for (const Args slice : slices) result.elements.insert(result.elements.end(), slice.begin(), slice.end());
  *out = result.Pack();
  return OkStatus();
}

Status ReversedArray(EvalContext&, Args a, Datum* out) {
  const Array array = Array::Unpack(a[0]);
  std::vector<Args> slices = OuterSlices(array);
  std::ranges::reverse(slices);
  return SetOuterSlices(array, slices, out);
}

Status SortedArray(EvalContext& context, Args a, Datum* out) {
  const Array array = Array::Unpack(a[0]);
  std::vector<Args> slices = OuterSlices(array);
  const bool has_rows = RepresentedAs(array.element) == oid::kRecord;
  if (slices.size() > 1 && !has_rows && !IsIndexedType(array.element))
    return {Code::kInvalidArgument, "42883",
            "could not identify a comparison function for type " + std::string(TypeName(array.element))};
  const Oid type = CollatedType(array.element, CollationOfType(context.argument_types[0]));
  const bool descending = a.size() > 1 && a[1].as_bool();
  const bool nulls_first = a.size() > 2 && array.dimensions.size() == 1 ? a[2].as_bool() : descending;
  const auto is_before = [&](const Datum& x, const Datum& y) {
    if (x.is_null() || y.is_null()) return x.is_null() != y.is_null() && x.is_null() == nulls_first;
    return descending ? CompareDatums(type, x, y) > 0 : CompareDatums(type, x, y) < 0;
  };
  std::ranges::stable_sort(slices,
                           [&](Args x, Args y) { return std::ranges::lexicographical_compare(x, y, is_before); });
  return SetOuterSlices(array, slices, out);
}

// Without a size, it shuffles the whole array.
Status SampledArray(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  Array array = Array::Unpack(a[0]);
  std::vector<Args> slices = OuterSlices(array);
  const size_t count = a.size() > 1 ? size_t(a[1].as_int()) : slices.size();
  if (count > slices.size())
    return InvalidParameter("sample size must be between 0 and " + std::to_string(slices.size()));
  for (size_t i = 0; i < count; ++i) std::swap(slices[i], slices[i + DrawUpTo(*source, slices.size() - 1 - i)]);
  if (a.size() > 1 && count > 0) array.dimensions[0].lower = 1;
  return SetOuterSlices(array, std::span(slices).first(count), out);
}

Status ReversedRandomBounds() { return InvalidParameter("lower bound must be less than or equal to upper bound"); }

Status RandomIntegerBetween(EvalContext& context, Args a, Datum* out) {
  if (a[0].as_int() > a[1].as_int()) return ReversedRandomBounds();
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  const auto low = uint64_t(a[0].as_int());
  return SetInt(int64_t(low + DrawUpTo(*source, uint64_t(a[1].as_int()) - low)), out);
}

// Draws the digits of an offset until it is within the width, which at least half of the attempts are.
Status RandomNumericBetween(EvalContext& context, Args a, Datum* out) {
  const Numeric low = Numeric::FromDatum(a[0]), high = Numeric::FromDatum(a[1]);
  if (low.is_special() || high.is_special()) return InvalidParameter("bounds must be finite numbers");
  if (low > high) return ReversedRandomBounds();
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  ASSIGN_OR_RETURN(const Numeric width, Numeric::Subtract(high, low));
  const std::string limit = width.ToString();
  const size_t first = limit.find_first_not_of("0.");
  std::string digits = limit;
  do {
    for (size_t i = first; i < digits.size(); ++i)
      if (digits[i] != '.') digits[i] = char('0' + DrawUpTo(*source, i == first ? uint64_t(limit[i] - '0') : 9));
  } while (digits > limit);
  ASSIGN_OR_RETURN(const Numeric offset, Numeric::Parse(digits));
  ASSIGN_OR_RETURN(const Numeric sum, Numeric::Add(low, offset));
  *out = sum.ToDatum();
  return OkStatus();
}

Status RandomFromNormal(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(VolatileSource* const source, VolatileSourceOf(context));
  *out = Datum::Float((a.empty() ? 0 : a[0].as_float()) + (a.size() < 2 ? 1 : a[1].as_float()) * DrawNormal(*source));
  return OkStatus();
}

// 22003 at a pole, and if the result is too large.
Status SetSpecialFunction(double argument, double result, Datum* out) {
  if ((std::isfinite(argument) && !std::isfinite(result)) || (std::isnan(result) && !std::isnan(argument)))
    return {Code::kOutOfRange, "22003", "value out of range: overflow"};
  *out = Datum::Float(result);
  return OkStatus();
}

template <bool kSubtracts>
Status ShiftInZone(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const auto zone, a.size() > 2 ? FindZone(context, a[2].as_bytes()) : context.format.time_zone);
  ASSIGN_OR_RETURN(const Interval shift, kSubtracts ? NegateInterval(a[1].as_interval()) : a[1].as_interval());
  return SetInt(AddIntervalInZone(a[0].as_int(), shift, *zone), out);
}

template <class Unsigned, int kBase>
Status DigitsInBase(EvalContext&, Args a, Datum* out) {
  char digits[64];
  return SetText({digits, std::to_chars(digits, std::end(digits), Unsigned(a[0].as_int()), kBase).ptr}, out);
}

template <uint32_t kReflectedPolynomial>
Status CyclicChecksum(EvalContext&, Args a, Datum* out) {
  static constexpr auto kRemainders = [] {
    std::array<uint32_t, 256> table{};
    for (uint32_t byte = 0; byte < table.size(); ++byte) {
      table[byte] = byte;
      for (int bit = 0; bit < 8; ++bit) table[byte] = table[byte] >> 1 ^ (table[byte] & 1) * kReflectedPolynomial;
    }
    return table;
  }();
  uint32_t sum = UINT32_MAX;
  for (const char byte : a[0].as_bytes()) sum = sum >> 8 ^ kRemainders[uint8_t(sum) ^ uint8_t(byte)];
  return SetInt(int64_t(~sum), out);
}

void RegisterLaterMathematics(EvaluatorTable& table) {
  table.Add("random_integer", &RandomIntegerBetween);
  table.Add("random_numeric", &RandomNumericBetween);
  table.Add("random_normal", &RandomFromNormal);
  table.Add("erf", [](EvalContext&, Args a, Datum* out) {
    return SetSpecialFunction(a[0].as_float(), std::erf(a[0].as_float()), out);
  });
  table.Add("erfc", [](EvalContext&, Args a, Datum* out) {
    return SetSpecialFunction(a[0].as_float(), std::erfc(a[0].as_float()), out);
  });
  table.Add("gamma", [](EvalContext&, Args a, Datum* out) {
    const double result = std::tgamma(a[0].as_float());
    if (result == 0) return Status(Code::kOutOfRange, "22003", "value out of range: underflow");
    return SetSpecialFunction(a[0].as_float(), result, out);
  });
  table.Add("lgamma", [](EvalContext&, Args a, Datum* out) {
    int sign = 0;
    return SetSpecialFunction(a[0].as_float(), lgamma_r(a[0].as_float(), &sign), out);
  });
  table.Add("to_bin32", &DigitsInBase<uint32_t, 2>);
  table.Add("to_bin64", &DigitsInBase<uint64_t, 2>);
  table.Add("to_oct32", &DigitsInBase<uint32_t, 8>);
  table.Add("to_oct64", &DigitsInBase<uint64_t, 8>);
  table.Add("crc32", &CyclicChecksum<0xEDB88320>);
  table.Add("crc32c", &CyclicChecksum<0x82F63B78>);
}

}  // namespace

// IsLaterFunction knows them by their OIDs.
std::span<const FunctionRow> LaterFunctionRows() {
  static constexpr FunctionRow kRows[] = {
      {15400, "any_value", "any_value", "2283", 2283, 'a', 'i', false, false, 0, 22},
      {15401, "pg_input_is_valid", "pg_input_is_valid", "25 25", 16, 'f', 's', true, false, 0, 22},
      {15402, "to_regtypemod", "to_regtypemod", "25", 23, 'f', 's', true, false, 0, 22},
      {15403, "pg_basetype", "pg_basetype", "2206", 2206, 'f', 's', true, false, 0, 22},
      {15404, "uuidv4", "gen_random_uuid", "", 2950, 'f', 'v', true, false, 0, 22},
      {15405, "uuidv7", "uuidv7", "", 2950, 'f', 'v', true, false, 0, 22},
      {15406, "uuidv7", "uuidv7", "1186", 2950, 'f', 'v', true, false, 0, 22},
      {15407, "uuid_extract_version", "uuid_extract_version", "2950", 21, 'f', 'i', true, false, 0, 22},
      {15408, "uuid_extract_timestamp", "uuid_extract_timestamp", "2950", 1184, 'f', 'i', true, false, 0, 22},
      {15409, "array_reverse", "array_reverse", "2277", 2277, 'f', 'i', true, false, 0, 22},
      {15410, "array_sort", "array_sort", "2277", 2277, 'f', 'i', true, false, 0, 22},
      {15411, "array_sort", "array_sort", "2277 16", 2277, 'f', 'i', true, false, 0, 22},
      {15412, "array_sort", "array_sort", "2277 16 16", 2277, 'f', 'i', true, false, 0, 22},
      {15413, "array_shuffle", "array_sample", "2277", 2277, 'f', 'v', true, false, 0, 22},
      {15414, "array_sample", "array_sample", "2277 23", 2277, 'f', 'v', true, false, 0, 22},
      {15415, "random", "random_integer", "23 23", 23, 'f', 'v', true, false, 0, 22},
      {15416, "random", "random_integer", "20 20", 20, 'f', 'v', true, false, 0, 22},
      {15417, "random", "random_numeric", "1700 1700", 1700, 'f', 'v', true, false, 0, 22},
      {15418, "random_normal", "random_normal", "701 701", 701, 'f', 'v', true, false, 2, 22},
      {15419, "erf", "erf", "701", 701, 'f', 'i', true, false, 0, 22},
      {15420, "erfc", "erfc", "701", 701, 'f', 'i', true, false, 0, 22},
      {15421, "gamma", "gamma", "701", 701, 'f', 'i', true, false, 0, 22},
      {15422, "lgamma", "lgamma", "701", 701, 'f', 'i', true, false, 0, 22},
      {15423, "date_add", "date_add", "1184 1186", 1184, 'f', 's', true, false, 0, 22},
      {15424, "date_add", "date_add", "1184 1186 25", 1184, 'f', 'i', true, false, 0, 22},
      {15425, "date_subtract", "date_subtract", "1184 1186", 1184, 'f', 's', true, false, 0, 22},
      {15426, "date_subtract", "date_subtract", "1184 1186 25", 1184, 'f', 'i', true, false, 0, 22},
      {15427, "to_bin", "to_bin32", "23", 25, 'f', 'i', true, false, 0, 22},
      {15428, "to_bin", "to_bin64", "20", 25, 'f', 'i', true, false, 0, 22},
      {15429, "to_oct", "to_oct32", "23", 25, 'f', 'i', true, false, 0, 22},
      {15430, "to_oct", "to_oct64", "20", 25, 'f', 'i', true, false, 0, 22},
      {15431, "crc32", "crc32", "17", 20, 'f', 'i', true, false, 0, 22},
      {15432, "crc32c", "crc32c", "17", 20, 'f', 'i', true, false, 0, 22},
      {15433, "xmltext", "xmltext", "25", 142, 'f', 'i', true, false, 0, 22},
      {15434, "timezone", "timestamptz_timestamp", "1184", 1114, 'f', 's', true, false, 0, 26},
      {15435, "timezone", "timestamp_timestamptz", "1114", 1184, 'f', 's', true, false, 0, 26},
      {15436, "timezone", "timetz_at_local", "1266", 1266, 'f', 's', true, false, 0, 26},
      {15472, "json_agg_strict", "", "2283", 114, 'a', 's', false, false, 0, 26},
      {15473, "json_object_agg_strict", "", "2276 2276", 114, 'a', 's', false, false, 0, 26},
      {15474, "json_object_agg_unique", "", "2276 2276", 114, 'a', 's', false, false, 0, 26},
      {15475, "json_object_agg_unique_strict", "", "2276 2276", 114, 'a', 's', false, false, 0, 26},
      {15476, "jsonb_agg_strict", "", "2283", 3802, 'a', 's', false, false, 0, 26},
      {15477, "jsonb_object_agg_strict", "", "2276 2276", 3802, 'a', 's', false, false, 0, 26},
      {15478, "jsonb_object_agg_unique", "", "2276 2276", 3802, 'a', 's', false, false, 0, 26},
      {15479, "jsonb_object_agg_unique_strict", "", "2276 2276", 3802, 'a', 's', false, false, 0, 26},
  };
  return kRows;
}

void RegisterLaterFunctions(EvaluatorTable& table) {
  RegisterLaterMathematics(table);
  table.Add("pg_input_is_valid", &InputIsValid);
  table.AddRows("pg_input_error_info", &InputErrorInfo);
  table.Add("to_regtypemod", &ModifierOfTypeName);
  table.Add("pg_basetype", [](EvalContext&, Args a, Datum* out) {
    const auto type = Oid(a[0].as_int());
    *out = FindType(type) != nullptr ? Datum::Int(BaseTypeOf(type)) : Datum();
    return OkStatus();
  });
  table.Add("uuidv7", &TimeOrderedUuid);
  table.Add("uuid_extract_timestamp", &TimestampOfUuid);
  table.Add("uuid_extract_version", [](EvalContext&, Args a, Datum* out) {
    const int version = VersionOfUuid(a[0].as_bytes());
    *out = version < 0 ? Datum() : Datum::Int(version);
    return OkStatus();
  });
  table.Add("array_reverse", &ReversedArray);
  table.AddTyped("array_sort", &SortedArray);
  table.Add("array_sample", &SampledArray);
  table.Add("date_add", &ShiftInZone<false>);
  table.Add("date_subtract", &ShiftInZone<true>);
  table.Add("xmltext", [](EvalContext& context, Args a, Datum* out) -> Status {
    const std::string text =
        absl::StrReplaceAll(std::string(a[0].as_bytes()),
                            {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}, {"\r", "&#13;"}});
    ASSIGN_OR_RETURN(*out, ParseText({kXmlType}, text, context.format));
    return OkStatus();
  });
}

}  // namespace orrery::sql
