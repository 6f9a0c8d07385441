#include "sql/types/functions/information_functions.h"

#include <cctype>
#include <string>
#include <vector>

#include "orrery/sql/types/record.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/type_precision.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {
namespace {

// Unlike the views, these functions do not look through a domain.
Type BuiltInTypeOf(Args a) {
  return {a[0].as_int() < kFirstUserOid ? Oid(a[0].as_int()) : oid::kInvalid, int32_t(a[1].as_int())};
}

template <Datum Precision::*kField>
Status PartOfPrecision(EvalContext& /*context*/, Args a, Datum* out) {
  *out = PrecisionOf(BuiltInTypeOf(a)).*kField;
  return OkStatus();
}

Status IntervalTypeFunction(EvalContext& /*context*/, Args a, Datum* out) {
  *out = IntervalFieldsOf(BuiltInTypeOf(a));
  return OkStatus();
}

// The arguments are rows of pg_attribute and pg_type. For a domain the field comes from the second.
template <Oid kResult, size_t kOfAttribute, size_t kOfType>
Status FieldBelowDomain(EvalContext& /*context*/, Args a, Datum* out) {
  constexpr size_t kTyptype = 6;
  const std::vector<RowField> attribute = FieldsOf(a[0]), type = FieldsOf(a[1]);
  const auto has = [](const std::vector<RowField>& row, size_t field, Oid wanted) {
    return field < row.size() && row[field].type == wanted;
  };
  if (!has(attribute, kOfAttribute, kResult) || !has(type, kOfType, kResult) || !has(type, kTyptype, oid::kChar))
    return {Code::kInvalidArgument, "42804", "the arguments must be rows of pg_attribute and pg_type"};
  const Datum& kind = type[kTyptype].value;
  *out = !kind.is_null() && kind.as_int() == 'd' ? type[kOfType].value : attribute[kOfAttribute].value;
  return OkStatus();
}

}  // namespace

Precision PrecisionOf(Type type) {
  constexpr int64_t kBytesACharacter = 4;  // UTF-8
  if (const UserType* const made = FindUserType(type.oid); made != nullptr && made->info.kind == 'd') {
    const bool says = made->info.oid == type.oid && made->base.oid == made->below;  // not one over another domain
    return says ? PrecisionOf(made->base) : Precision();
  }
  Precision p;
  const auto number = [&](int64_t digits, int64_t radix) {
    p.digits = Datum::Int(digits);
    p.radix = Datum::Int(radix);
  };
  switch (type.oid) {
    case oid::kInt2: number(16, 2); break;
    case oid::kInt4: number(32, 2); break;
    case oid::kInt8: number(64, 2); break;
    case oid::kFloat4: number(24, 2); return p;
    case oid::kFloat8: number(53, 2); return p;
    case oid::kNumeric:
      p.radix = Datum::Int(10);
      if (type.typmod < 4) return p;
      number(PrecisionOfTypmod(type.typmod), 10);
      p.scale = Datum::Int(ScaleOfTypmod(type.typmod));
      return p;
    case oid::kDate: p.datetime = Datum::Int(0); return p;
    case oid::kBit:
    case oid::kVarbit:
      if (type.typmod > 0) p.characters = Datum::Int(type.typmod);
      return p;
    case oid::kTime:
    case oid::kTimetz:
    case oid::kTimestamp:
    case oid::kTimestamptz: p.datetime = Datum::Int(type.typmod < 0 ? 6 : type.typmod); return p;
    case oid::kInterval: {
      const int32_t digits = type.typmod & 0xffff;
      p.datetime = Datum::Int(digits == 0xffff ? 6 : digits);
      return p;
    }
    case oid::kText: p.octets = Datum::Int(1 << 30); return p;
    case oid::kBpchar:
    case oid::kVarchar: {
      const int32_t length = LengthOfTypmod(type.typmod);
      p.octets = Datum::Int(1 << 30);
      if (length < 0) return p;
      p.characters = Datum::Int(length);
      p.octets = Datum::Int(length * kBytesACharacter);
      return p;
    }
    default: return p;
  }
  p.scale = Datum::Int(0);
  return p;
}

Datum IntervalFieldsOf(Type type) {
  if (const UserType* const domain = FindUserType(type.oid); domain && domain->info.oid == type.oid)
    type = domain->base;
  constexpr std::string_view kPrefix = "interval ";
  std::string name = type.oid == oid::kInterval ? FormatType(type) : "";
  if (!name.starts_with(kPrefix)) return {};
  for (char& c : name) c = char(std::toupper(c));
  return Datum::Bytes(name.substr(kPrefix.size()));
}

std::span<const FunctionRow> InformationFunctionRows() {
  static constexpr FunctionRow kRows[] = {
      {12950, "_pg_truetypid", "_pg_truetypid", "2249 2249", 26, 'f', 'i', true, false, 0},
      {12951, "_pg_truetypmod", "_pg_truetypmod", "2249 2249", 23, 'f', 'i', true, false, 0},
      {12952, "_pg_char_max_length", "_pg_char_max_length", "26 23", 23, 'f', 'i', true, false, 0},
      {12953, "_pg_char_octet_length", "_pg_char_octet_length", "26 23", 23, 'f', 'i', true, false, 0},
      {12954, "_pg_numeric_precision", "_pg_numeric_precision", "26 23", 23, 'f', 'i', true, false, 0},
      {12955, "_pg_numeric_precision_radix", "_pg_numeric_precision_radix", "26 23", 23, 'f', 'i', true, false, 0},
      {12956, "_pg_numeric_scale", "_pg_numeric_scale", "26 23", 23, 'f', 'i', true, false, 0},
      {12957, "_pg_datetime_precision", "_pg_datetime_precision", "26 23", 23, 'f', 'i', true, false, 0},
      {12958, "_pg_interval_type", "_pg_interval_type", "26 23", 25, 'f', 'i', true, false, 0},
  };
  return kRows;
}

void RegisterInformationFunctions(EvaluatorTable& table) {
  constexpr size_t kAtttypid = 2, kAtttypmod = 8, kTypbasetype = 25, kTyptypmod = 26;
  table.Add("_pg_truetypid", &FieldBelowDomain<oid::kOid, kAtttypid, kTypbasetype>);
  table.Add("_pg_truetypmod", &FieldBelowDomain<oid::kInt4, kAtttypmod, kTyptypmod>);
  table.Add("_pg_char_max_length", &PartOfPrecision<&Precision::characters>);
  table.Add("_pg_char_octet_length", &PartOfPrecision<&Precision::octets>);
  table.Add("_pg_numeric_precision", &PartOfPrecision<&Precision::digits>);
  table.Add("_pg_numeric_precision_radix", &PartOfPrecision<&Precision::radix>);
  table.Add("_pg_numeric_scale", &PartOfPrecision<&Precision::scale>);
  table.Add("_pg_datetime_precision", &PartOfPrecision<&Precision::datetime>);
  table.Add("_pg_interval_type", &IntervalTypeFunction);
}

}  // namespace orrery::sql
