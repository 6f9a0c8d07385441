#include "orrery/sql/types/text_io.h"

#include <bit>
#include <cstring>
#include <limits>
#include <utility>

#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/infinite_interval.h"
#include "orrery/sql/types/jsonb.h"
#include "orrery/sql/types/number_literals.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/text_search.h"
#include "orrery/sql/types/user_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/types/binary_reader.h"
#include "sql/types/coerce.h"
#include "sql/types/containers/range.h"
#include "sql/types/containers/range_forms.h"
#include "sql/types/datetime/datetime.h"
#include "sql/types/errors.h"
#include "sql/types/json/json_path.h"
#include "sql/types/numeric/numeric_packed.h"
#include "sql/types/scalar_io.h"
#include "sql/types/text/utf8.h"
#include "sql/types/type_forms.h"
#include "sql/types/user_type_io.h"

namespace orrery::sql {
namespace {

constexpr size_t kNameBytesMax = 63;
constexpr uint8_t kJsonVersion = 1;  // of the binary forms of jsonb and jsonpath

template <class T>
StatusOr<Datum> ParseInt(std::string_view text, std::string_view type_name, Dialect dialect) {
  constexpr int64_t kMin = std::numeric_limits<T>::min(), kMax = std::numeric_limits<T>::max();
  const StatusOr<int64_t> value = ParseInteger(text, kMin, kMax, type_name);
  if (value.ok()) return Datum::Int(*value);
  if (dialect == Dialect::k15) return value.status();
  if (OverflowsEarly(text, uint64_t(kMax) + 1)) return ValueOutOfRange(type_name, text);
  const std::string plain = InputAsPlainDecimal(text).value_or("");
  const StatusOr<int64_t> converted = ParseInteger(plain, kMin, kMax, type_name);
  if (converted.ok()) return Datum::Int(*converted);
  if (converted.status().sqlstate() == "22003" && plain.find_first_not_of("0123456789", 1) == std::string::npos)
    return ValueOutOfRange(type_name, text);
  return BadSyntax(type_name, text);
}

StatusOr<Datum> ParseNumericInput(std::string_view text, Dialect dialect) {
  const StatusOr<Numeric> value = Numeric::Parse(text);
  if (value.ok()) return value->ToDatum();
  const std::optional<std::string> plain = dialect == Dialect::k17 ? InputAsPlainDecimal(text) : std::nullopt;
  if (!plain) return value.status();
  const StatusOr<Numeric> converted = Numeric::Parse(*plain);
  if (converted.ok()) return converted->ToDatum();
  return converted.status().sqlstate() == "22003" ? converted.status() : value.status();
}

template <class T>
StatusOr<Datum> IntDatum(StatusOr<T> value) {
  if (!value.ok()) return value.status();
  return Datum::Int(*value);
}
StatusOr<Datum> BytesDatum(StatusOr<std::string> value) {
  if (!value.ok()) return value.status();
  return Datum::Bytes(*value);
}

std::string_view CutName(std::string_view text) {
  if (text.size() <= kNameBytesMax) return text;
  size_t end = kNameBytesMax;
  while (end > 0 && (uint8_t(text[end]) & 0xC0) == 0x80) --end;
  return text.substr(0, end);
}

StatusOr<Datum> ParseReg(Oid type, std::string_view text, const FormatContext& context) {
  if (text == "-") return Datum::Int(0);
  if (!text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos) {
    return IntDatum(ParseOid(text));
  }
  if (type == oid::kRegtype) {
    if (const TypeInfo* const info = FindTypeBySqlName(text)) return Datum::Int(info->oid);
  }
  if (context.session == nullptr) return SessionInfo().RegLookup(type, text).status();
  ASSIGN_OR_RETURN(const Oid found, context.session->RegLookup(type, text));
  return Datum::Int(found);
}

void AppendReg(Oid type, int64_t value, const FormatContext& context, std::string& out) {
  if (value == 0) {
    out += "-";
    return;
  }
  if (context.session != nullptr) {
    if (const auto name = context.session->RegName(type, Oid(value))) {
      out += *name;
      return;
    }
  }
  const bool is_hidden = context.session != nullptr && value >= kFirstUserOid;  // the session has no name for it
  const TypeInfo* const info = type == oid::kRegtype && !is_hidden ? FindType(Oid(value)) : nullptr;
  out += info == nullptr ? std::to_string(value) : std::string(info->sql_name);
}

// Only the session knows the names of text search objects that are not built in.
void AppendByForms(Oid type, const TypeForms& forms, const Datum& value, const FormatContext& context,
                   std::string& out) {
  if (IsSearchObjectType(type) && value.as_int() >= kUnaccentDictionary) AppendReg(type, value.as_int(), context, out);
  else forms.append_text(value, out);
}

StatusOr<Datum> ParseValue(Type type, std::string_view text, const FormatContext& context) {
  switch (type.oid) {
    case oid::kBool: {
      ASSIGN_OR_RETURN(const bool value, ParseBool(text));
      return Datum::Bool(value);
    }
    case oid::kInt2: return ParseInt<int16_t>(text, "smallint", context.dialect);
    case oid::kInt4: return ParseInt<int32_t>(text, "integer", context.dialect);
    case oid::kInt8: return ParseInt<int64_t>(text, "bigint", context.dialect);
    case oid::kOid: return IntDatum(ParseOid(text));
    case oid::kFloat4:
    case oid::kFloat8: {
      ASSIGN_OR_RETURN(const double value, ParseFloat(text, type.oid));
      return Datum::Float(value);
    }
    case oid::kNumeric: return ParseNumericInput(text, context.dialect);
    case oid::kText:
    case oid::kVarchar:
    case oid::kBpchar:
    case oid::kUnknown:
    case oid::kCstring: return Datum::Bytes(text);
    case oid::kName: return Datum::Bytes(CutName(text));
    case oid::kChar: return Datum::Int(ParseCharByte(text));
    case oid::kBytea: return BytesDatum(ParseBytea(text));
    case oid::kUuid: return BytesDatum(ParseUuid(text));
    case oid::kDate: return IntDatum(ParseDate(text, context));
    case oid::kTime: return IntDatum(ParseTime(text, context));
    case oid::kTimestamp: return IntDatum(ParseTimestamp(text, context));
    case oid::kTimestamptz: return IntDatum(ParseTimestamptz(text, context));
    case oid::kInterval: {
      ASSIGN_OR_RETURN(const Interval value, ParseInterval(text, type.typmod, context));
      if (InfinityOf(value) != 0 && context.session != nullptr && !context.session->has_version_26())
        return AwaitsUpgrade("an infinite interval");
      return Datum::OfInterval(value);
    }
    case oid::kVoid: return Datum::Bytes("");
    case oid::kInt2vector: return ParseVector(oid::kInt2, text, context);
    case oid::kOidvector: return ParseVector(oid::kOid, text, context);
    case oid::kRecord: return UnsupportedError("input of anonymous composite types");
    case oid::kJson:
      RETURN_IF_ERROR(JsonText::Parse(text, JsonText::Strings::kAsWritten).status());
      return Datum::Bytes(text);
    case oid::kJsonb: return ParseJsonb(text);
    case oid::kJsonpath: {
      ASSIGN_OR_RETURN(const auto path, ParseJsonPath(text));
      if (context.session != nullptr && !context.session->has_version_26() && HasLaterPathMethod(text))
        return AwaitsUpgrade("this method of jsonpath");
      return Datum::Bytes(path->ToString());
    }
    default:
      if (IsRangeOrMultirange(type.oid)) return ParseRangeValue(type.oid, text, context);
      if (const TypeInfo* const made = type.oid < kFirstUserOid ? nullptr : FindType(type.oid);
          made != nullptr && made->kind != 'b') {
        return ParseUserType(type.oid, text, context);
      }
      if (const TypeForms* const forms = FindForms(type.oid)) return forms->parse(text, context);
      if (IsOidType(type.oid)) return ParseReg(type.oid, text, context);
      if (const Oid element = ElementTypeOf(type.oid); element != oid::kInvalid) {
        return ParseArray({element, -1}, text, context);
      }
      return UnsupportedError("input of type " + std::string(TypeName(type.oid)));
  }
}

constexpr uint16_t kWireNegative = 0x4000, kWireNan = 0xC000;
constexpr uint16_t kWireInfinity = 0xD000, kWireMinusInfinity = 0xF000;

void AppendNumericBinary(const Numeric& n, std::string& out) {
  uint16_t sign = n.sign() == Numeric::Sign::kNegative ? kWireNegative : 0;
  if (n.is_nan()) sign = kWireNan;
  if (n.sign() == Numeric::Sign::kPositiveInfinity) sign = kWireInfinity;
  if (n.sign() == Numeric::Sign::kNegativeInfinity) sign = kWireMinusInfinity;
  PutBig<uint16_t>(uint16_t(n.digits().size()), out);
  PutBig<int16_t>(int16_t(n.weight()), out);
  PutBig<uint16_t>(sign, out);
  constexpr uint16_t kInfinityScale = 32;  // meaningless, but PostgreSQL sends it
  const bool is_infinite = sign == kWireInfinity || sign == kWireMinusInfinity;
  PutBig<uint16_t>(is_infinite ? kInfinityScale : uint16_t(n.display_scale()), out);
  for (const int16_t digit : n.digits()) PutBig<int16_t>(digit, out);
}

StatusOr<Datum> ReceiveNumeric(BinaryReader& in) {
  const auto invalid = [](std::string_view part) {
    return Status(Code::kInvalidArgument, "22P03", "invalid " + std::string(part) + " in external \"numeric\" value");
  };
  const int count = in.Take<uint16_t>();
  const int weight = in.Take<int16_t>();
  const uint16_t sign = in.Take<uint16_t>();
  RETURN_IF_ERROR(in.fault());
  const bool is_finite = sign == 0 || sign == kWireNegative;
  if (!is_finite && sign != kWireNan && sign != kWireInfinity && sign != kWireMinusInfinity) return invalid("sign");
  const uint16_t scale = in.Take<uint16_t>();
  RETURN_IF_ERROR(in.fault());
  if (scale > Numeric::kScaleMax) return invalid("scale");
  std::vector<int16_t> digits;
  for (int i = 0; i < count; ++i) {
    digits.push_back(in.Take<int16_t>());
    RETURN_IF_ERROR(in.fault());
    if (digits.back() < 0 || digits.back() > 9999) return invalid("digit");
  }
  if (sign == kWireNan) return Numeric::Nan().ToDatum();
  if (sign == kWireInfinity) return Numeric::Infinity().ToDatum();
  if (sign == kWireMinusInfinity) {
    return Numeric::Infinity(Numeric::Sign::kNegativeInfinity).ToDatum();
  }
  return Numeric::FromDigits(sign == kWireNegative, weight, scale, std::move(digits)).ToDatum();
}

template <class T>
StatusOr<Datum> ReceiveInt(BinaryReader& in) {
  const T value = in.Take<T>();
  RETURN_IF_ERROR(in.fault());
  return Datum::Int(int64_t(value));
}

StatusOr<Datum> ReceiveText(Oid type, std::string_view bytes) {
  RETURN_IF_ERROR(CheckText(bytes));
  return Datum::Bytes(type == oid::kName ? CutName(bytes) : bytes);
}

StatusOr<Datum> ReceiveTimestamp(BinaryReader& in) {
  ASSIGN_OR_RETURN(const Datum value, ReceiveInt<int64_t>(in));
  if (IsFiniteTimestamp(value.as_int()) && !IsTimestampInRange(value.as_int())) {
    return TimestampOutOfRange();
  }
  return value;
}

StatusOr<Datum> ReceiveFloat(Oid type, BinaryReader& in) {
  const double value = type == oid::kFloat4 ? double(std::bit_cast<float>(in.Take<uint32_t>()))
                                            : std::bit_cast<double>(in.Take<uint64_t>());
  RETURN_IF_ERROR(in.fault());
  return Datum::Float(value);
}

// A version and the text.
StatusOr<Datum> ReceiveVersioned(Oid type, BinaryReader& in, const FormatContext& context) {
  const auto version = in.Take<uint8_t>();
  RETURN_IF_ERROR(in.fault());
  if (version != kJsonVersion) {
    return Status(Code::kInternal, "XX000", "unsupported " + std::string(TypeName(type)) + " version number " +
                                                std::to_string(version));
  }
  const std::string_view text = in.TakeAll();
  RETURN_IF_ERROR(CheckText(text));
  return ParseValue({type}, text, context);
}

StatusOr<Datum> ReceiveInterval(BinaryReader& in) {
  Interval value;
  value.micros = in.Take<int64_t>();
  value.days = in.Take<int32_t>();
  value.months = in.Take<int32_t>();
  RETURN_IF_ERROR(in.fault());
  return Datum::OfInterval(value);
}

StatusOr<Datum> ReceiveDate(BinaryReader& in) {
  ASSIGN_OR_RETURN(const Datum value, ReceiveInt<int32_t>(in));
  const int64_t date = value.as_int();
  if (IsFiniteDate(date) && (date < kDateMin || date >= kDateEnd)) return DateOutOfRange();
  return value;
}

StatusOr<Datum> ReceiveTime(BinaryReader& in) {
  ASSIGN_OR_RETURN(const Datum value, ReceiveInt<int64_t>(in));
  if (value.as_int() < 0 || value.as_int() > kMicrosPerDay) {
    return Status(Code::kOutOfRange, "22008", "time out of range");
  }
  return value;
}

StatusOr<Datum> ReceiveUuid(BinaryReader& in) {
  std::string bytes;
  PutBig(in.Take<uint64_t>(), bytes);
  PutBig(in.Take<uint64_t>(), bytes);
  RETURN_IF_ERROR(in.fault());
  return Datum::Bytes(bytes);
}

StatusOr<Datum> ReceiveValue(Type type, BinaryReader& in) {
  switch (type.oid) {
    case oid::kBool: {
      const bool value = in.Take<uint8_t>() != 0;
      RETURN_IF_ERROR(in.fault());
      return Datum::Bool(value);
    }
    case oid::kInt2: return ReceiveInt<int16_t>(in);
    case oid::kInt4: return ReceiveInt<int32_t>(in);
    case oid::kInt8: return ReceiveInt<int64_t>(in);
    case oid::kChar: return ReceiveInt<uint8_t>(in);
    case oid::kFloat4:
    case oid::kFloat8: return ReceiveFloat(type.oid, in);
    case oid::kNumeric: return ReceiveNumeric(in);
    case oid::kBytea: return Datum::Bytes(in.TakeAll());
    case oid::kUuid: return ReceiveUuid(in);
    case oid::kDate: return ReceiveDate(in);
    case oid::kTime: return ReceiveTime(in);
    case oid::kTimestamp:
    case oid::kTimestamptz: return ReceiveTimestamp(in);
    case oid::kInterval: return ReceiveInterval(in);
    case oid::kJson: {
      const std::string_view text = in.TakeAll();
      RETURN_IF_ERROR(CheckText(text));
      return ParseValue(type, text, {});
    }
    case oid::kJsonb:
    case oid::kJsonpath: return ReceiveVersioned(type.oid, in, {});
    default:
      if (IsRangeOrMultirange(type.oid)) return ReceiveRangeValue(type.oid, in);
      if (const TypeInfo* const made = type.oid < kFirstUserOid ? nullptr : FindType(type.oid);
          made != nullptr && made->kind != 'b') {
        return ReceiveUserType(type.oid, in.TakeAll());
      }
      if (IsStringType(type.oid)) return ReceiveText(type.oid, in.TakeAll());
      if (type.oid == oid::kVoid) return Datum::Bytes("");
      if (const TypeForms* const forms = FindForms(type.oid)) return forms->receive(in);
      if (IsOidType(type.oid)) return ReceiveInt<uint32_t>(in);
      if (const Oid element = ElementTypeOf(type.oid); element != oid::kInvalid) {
        return ReceiveArray({element, -1}, in.TakeAll());
      }
      return UnsupportedError("binary input of type " + std::string(TypeName(type.oid)));
  }
}

}  // namespace

StatusOr<Datum> ParseText(Type type, std::string_view text, const FormatContext& context) {
  ASSIGN_OR_RETURN(Datum value, ParseValue(type, text, context));
  RETURN_IF_ERROR(ApplyTypmod(type, CastContext::kAssignment, &value));
  return value;
}

void AppendText(Oid type, const Datum& value, const FormatContext& context, std::string& out) {
  switch (type) {
    case oid::kBool:
      out += value.as_bool() ? "t" : "f";
      return;
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kOid:
      out += std::to_string(value.as_int());
      return;
    case oid::kFloat4:
      AppendFloat4(float(value.as_float()), context.extra_float_digits, out);
      return;
    case oid::kFloat8:
      AppendFloat8(value.as_float(), context.extra_float_digits, out);
      return;
    case oid::kNumeric:
      out += Numeric::FromDatum(value).ToString();
      return;
    case oid::kChar:
      AppendCharByte(uint8_t(value.as_int()), out);
      return;
    case oid::kBytea:
      if (context.bytea_output == ByteaOutput::kEscape) return AppendByteaEscape(value.as_bytes(), out);
      out += "\\x";
      AppendByteaHex(value.as_bytes(), out);
      return;
    case oid::kUuid:
      AppendUuid(value.as_bytes(), out);
      return;
    case oid::kDate:
      AppendDate(value.as_int(), context, out);
      return;
    case oid::kTime:
      AppendTime(value.as_int(), out);
      return;
    case oid::kTimestamp:
      AppendTimestamp(value.as_int(), context, out);
      return;
    case oid::kTimestamptz:
      AppendTimestamptz(value.as_int(), context, out);
      return;
    case oid::kInterval:
      AppendInterval(value.as_interval(), context.interval_style, out);
      return;
    case oid::kText:
    case oid::kVarchar:
    case oid::kBpchar:
    case oid::kName:
      out += value.as_bytes();
      return;
    case oid::kInt2vector:
    case oid::kOidvector: return AppendVectorText(value, out);
    case oid::kRecord: return AppendRecordText(type, value, context, out);
    case oid::kJsonb: return AppendJsonb(Jsonb::Of(value), out);
    case oid::kAclitem: return AppendAclItem(value, context, out);
    default:
      if (type >= kFirstUserOid && AppendUserText(type, value, context, out)) return;
      if (RepresentedAs(type) == oid::kRecord) return AppendRecordText(type, value, context, out);
      if (IsRangeOrMultirange(BaseTypeOf(type))) return AppendRangeText(value, context, out);
      if (const TypeForms* const forms = FindForms(type)) return AppendByForms(type, *forms, value, context, out);
      if (type == oid::kAnyarray || ElementTypeOf(type) != oid::kInvalid) return AppendArrayText(value, context, out);
      if (value.kind() == Datum::Kind::kBytes) {
        out += value.as_bytes();
      } else {
        AppendReg(type, value.as_int(), context, out);
      }
  }
}

std::string FormatText(Oid type, const Datum& value, const FormatContext& context) {
  std::string out;
  AppendText(type, value, context, out);
  return out;
}

StatusOr<Datum> ReceiveBinary(Type type, std::string_view bytes) {
  BinaryReader in(bytes);
  StatusOr<Datum> received = ReceiveValue(type, in);
  RETURN_IF_ERROR(in.fault());  // the reader has supplied zeros for missing bytes
  ASSIGN_OR_RETURN(Datum value, std::move(received));
  RETURN_IF_ERROR(ApplyTypmod(type, CastContext::kAssignment, &value));
  if (!in.empty()) return BadBinary();
  return value;
}

void AppendBinary(Oid type, const Datum& value, std::string& out) {
  switch (value.kind()) {
    case Datum::Kind::kBool:
      out.push_back(value.as_bool() ? 1 : 0);
      return;
    case Datum::Kind::kFloat:
      if (BaseTypeOf(type) == oid::kFloat4) {
        PutBig(std::bit_cast<uint32_t>(float(value.as_float())), out);
      } else {
        PutBig(std::bit_cast<uint64_t>(value.as_float()), out);
      }
      return;
    case Datum::Kind::kInterval: {
      const Interval i = value.as_interval();
      PutBig(i.micros, out);
      PutBig(i.days, out);
      PutBig(i.months, out);
      return;
    }
    case Datum::Kind::kNumeric:
      AppendNumericBinary(Numeric::FromDatum(value), out);
      return;
    case Datum::Kind::kBytes:
      if (type == oid::kJsonb || type == oid::kJsonpath) out += char(kJsonVersion);
      if (type == oid::kJsonb) AppendJsonb(Jsonb::Of(value), out);
      else if (const TypeForms* const forms = FindForms(type)) forms->append_binary(value, out);
      else if (DiffersOnWire(type)) AppendWire(type, value, out);
      else out += value.as_bytes();
      return;
    case Datum::Kind::kInt:
      if (type >= kFirstUserOid && FindEnum(type) != nullptr) return AppendWire(type, value, out);
      switch (BaseTypeOf(type)) {
        case oid::kInt2:
          PutBig(int16_t(value.as_int()), out);
          return;
        case oid::kInt8:
        case oid::kTime:
        case oid::kTimestamp:
        case oid::kTimestamptz:
          PutBig(value.as_int(), out);
          return;
        case oid::kChar:
          out.push_back(char(value.as_int()));
          return;
        default:
          if (const TypeForms* const forms = FindForms(type)) return forms->append_binary(value, out);
          PutBig(uint32_t(value.as_int()), out);
          return;
      }
    case Datum::Kind::kNull:
      return;
  }
}

}  // namespace orrery::sql
