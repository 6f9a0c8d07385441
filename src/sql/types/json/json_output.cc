#include "sql/types/json/json_output.h"

#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/json_values.h"
#include "orrery/sql/types/numeric.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/containers/record_fields.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/hstore.h"

namespace orrery::sql {
namespace {

enum class JsonForm : uint8_t { kBool, kNumber, kTime, kJson, kJsonb, kArray, kRecord, kHstore, kText };

JsonForm JsonFormOf(Oid type) {
  switch (BaseTypeOf(type)) {
    case oid::kBool: return JsonForm::kBool;
    case oid::kInt2:
    case oid::kInt4:
    case oid::kInt8:
    case oid::kFloat4:
    case oid::kFloat8:
    case oid::kNumeric: return JsonForm::kNumber;
    case oid::kDate:
    case oid::kTimestamp:
    case oid::kTimestamptz: return JsonForm::kTime;
    case oid::kJson: return JsonForm::kJson;
    case oid::kJsonb: return JsonForm::kJsonb;
    case oid::kRecord: return JsonForm::kRecord;
    case kHstore: return JsonForm::kHstore;  // it has a cast to json
    default:
      if (RepresentedAs(type) == oid::kRecord) return JsonForm::kRecord;
      return ElementTypeOf(BaseTypeOf(type)) != oid::kInvalid ? JsonForm::kArray : JsonForm::kText;
  }
}

// ISO 8601, whatever DateStyle says: 2001-02-03T04:05:06+01:00.
std::string JsonTime(const EvalContext& context, Oid type, const Datum& value) {
  FormatContext format = context.format;
  format.date_style = DateStyle::kIso;
  std::string text = FormatText(type, value, format);
  const size_t blank = text.find(' ');
  if (BaseTypeOf(type) == oid::kDate || blank == std::string::npos) return text;
  text[blank] = 'T';
  const size_t end = std::min(text.find(" BC"), text.size());
  const size_t sign = text.find_first_of("+-", blank);
  if (BaseTypeOf(type) == oid::kTimestamptz && sign != std::string::npos && end - sign == 3) text.insert(end, ":00");
  return text;
}

std::string FieldNameOf(const RowField& field, size_t position) {
  return field.name.empty() ? "f" + std::to_string(position + 1) : field.name;
}

// Calls `element` for each, with those of inner dimensions between `begin` and `end`.
template <class Begin, class Element, class End>
Status VisitElements(const Array& array, size_t dimension, size_t& next, const Begin& begin, const Element& element,
                     const End& end) {
  begin();
  const int32_t length = dimension < array.dimensions.size() ? array.dimensions[dimension].length : 0;
  for (int32_t i = 0; i < length; ++i) {
    if (dimension + 1 < array.dimensions.size()) {
      RETURN_IF_ERROR(VisitElements(array, dimension + 1, next, begin, element, end));
    } else {
      RETURN_IF_ERROR(element(array.elements[next++]));
    }
  }
  end();
  return OkStatus();
}

// Puts the commas of nested lists.
class JsonListText {
 public:
  JsonListText(std::string& out, JsonBreaks breaks) : out_(out), breaks_(breaks) {}
  void Begin(char bracket) {
    Next();
    out_ += bracket;
    ++depth_;
    is_first_ = true;
  }
  void End(char bracket) {
    out_ += bracket;
    --depth_;
    is_first_ = false;
  }
  void Next() {
    if (depth_ > 0 && !is_first_) out_ += depth_ == 1 && breaks_ == JsonBreaks::kLines ? ",\n " : ",";
    is_first_ = false;
  }

 private:
  std::string& out_;
  const JsonBreaks breaks_;
  int depth_ = 0;
  bool is_first_ = true;
};

Status AppendJsonArray(const EvalContext& context, const Datum& value, std::string& out, JsonBreaks breaks) {
  const Array array = Array::Unpack(value);
  JsonListText list(out, breaks);
  size_t next = 0;
  return VisitElements(
      array, 0, next, [&] { list.Begin('['); },
      [&](const Datum& element) {
        list.Next();
        return AppendJson(context, array.element, element, out);
      },
      [&] { list.End(']'); });
}

Status AppendJsonRecord(const EvalContext& context, Oid type, const Datum& value, std::string& out, JsonBreaks breaks) {
  const std::vector<RowField> fields = FieldsOf(type, value);
  out += '{';
  for (size_t i = 0; i < fields.size(); ++i) {
    if (i > 0) out += breaks == JsonBreaks::kLines ? ",\n " : ",";
    AppendJsonString(FieldNameOf(fields[i], i), out);
    out += ':';
    RETURN_IF_ERROR(AppendJson(context, fields[i].type, fields[i].value, out));
  }
  out += '}';
  return OkStatus();
}

Status WriteJsonText(std::string_view json, JsonbWriter& out) {
  ASSIGN_OR_RETURN(const JsonText text, JsonText::Parse(json, JsonText::Strings::kUnescaped));
  return WriteJson(text, out);
}

Status WriteJsonbRecord(const EvalContext& context, Oid type, const Datum& value, JsonbWriter& out) {
  const std::vector<RowField> fields = FieldsOf(type, value);
  out.BeginObject();
  for (size_t i = 0; i < fields.size(); ++i) {
    out.Key(FieldNameOf(fields[i], i));
    RETURN_IF_ERROR(WriteJsonb(context, fields[i].type, fields[i].value, out));
  }
  out.End();
  return OkStatus();
}

}  // namespace

bool IsJsonStructure(Oid type) {
  const JsonForm form = JsonFormOf(type);
  return form == JsonForm::kArray || form == JsonForm::kRecord;
}

Status AppendJson(const EvalContext& context, Oid type, const Datum& value, std::string& out, JsonBreaks breaks) {
  if (value.is_null()) {
    out += "null";
    return OkStatus();
  }
  switch (JsonFormOf(type)) {
    case JsonForm::kBool: out += value.as_bool() ? "true" : "false"; return OkStatus();
    case JsonForm::kJson: out += value.as_bytes(); return OkStatus();
    case JsonForm::kJsonb: AppendJsonb(Jsonb::Of(value), out); return OkStatus();
    case JsonForm::kTime: AppendJsonString(JsonTime(context, type, value), out); return OkStatus();
    case JsonForm::kArray: return AppendJsonArray(context, value, out, breaks);
    case JsonForm::kRecord: return AppendJsonRecord(context, type, value, out, breaks);
    case JsonForm::kHstore: out += JsonOfHstore(value); return OkStatus();
    case JsonForm::kNumber: {
      const std::string text = FormatText(type, value, context.format);
      if (IsJsonNumber(text)) out += text;
      else AppendJsonString(text, out);  // NaN
      return OkStatus();
    }
    case JsonForm::kText: AppendJsonString(FormatText(type, value, context.format), out); return OkStatus();
  }
  return InternalError("JSON of an unknown kind of type");
}

// Most values are one of the first: they need no look at their type, and no string on the way.
Status AppendJsonValue(const EvalContext& context, Oid type, const Datum& value, std::string& out) {
  if (!value.is_null() && type == oid::kText) {
    AppendJsonString(value.as_bytes(), out);
    return OkStatus();
  }
  const bool is_integer = type == oid::kInt4 || type == oid::kInt8 || type == oid::kInt2;
  if (value.is_null() || !is_integer) return AppendJson(context, type, value, out);
  AppendText(type, value, context.format, out);
  return OkStatus();
}

Status WriteJsonb(const EvalContext& context, Oid type, const Datum& value, JsonbWriter& out) {
  if (value.is_null()) {
    out.Null();
    return OkStatus();
  }
  switch (JsonFormOf(type)) {
    case JsonForm::kBool: out.Bool(value.as_bool()); return OkStatus();
    case JsonForm::kJsonb: out.Value(Jsonb::Of(value)); return OkStatus();
    case JsonForm::kTime: out.String(JsonTime(context, type, value)); return OkStatus();
    case JsonForm::kRecord: return WriteJsonbRecord(context, type, value, out);
    case JsonForm::kJson: return WriteJsonText(value.as_bytes(), out);
    case JsonForm::kHstore: return WriteJsonText(JsonOfHstore(value), out);
    case JsonForm::kArray: {
      const Array array = Array::Unpack(value);
      size_t next = 0;
      return VisitElements(
          array, 0, next, [&] { out.BeginArray(); },
          [&](const Datum& element) { return WriteJsonb(context, array.element, element, out); }, [&] { out.End(); });
    }
    case JsonForm::kNumber: {
      const std::string text = FormatText(type, value, context.format);
      if (!IsJsonNumber(text)) {
        out.String(text);
        return OkStatus();
      }
      ASSIGN_OR_RETURN(const Numeric number, Numeric::Parse(text));
      out.Number(number.Pack());
      return OkStatus();
    }
    case JsonForm::kText: out.String(FormatText(type, value, context.format)); return OkStatus();
  }
  return InternalError("JSON of an unknown kind of type");
}

StatusOr<std::string> JsonKeyText(const EvalContext& context, Oid type, const Datum& value) {
  switch (JsonFormOf(type)) {
    case JsonForm::kBool: return std::string(value.as_bool() ? "true" : "false");
    case JsonForm::kTime: return JsonTime(context, type, value);
    case JsonForm::kNumber:
    case JsonForm::kText: return FormatText(type, value, context.format);
    default: return InvalidParameter("key value must be scalar, not array, composite, or json");
  }
}

}  // namespace orrery::sql
