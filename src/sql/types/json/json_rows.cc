// Functions that make rows of JSON: json_each, json_array_elements, json_object_keys, json_to_record and their kin.
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/soft_errors.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/json/json_values.h"

namespace orrery::sql {
namespace {

enum class RowValues : uint8_t { kJson, kText };

// Calls `use` with the value of the first argument, whichever of the two types that has.
template <bool kBinary, class Use>
Status WithJson(const Datum& value, const Use& use) {
  if constexpr (kBinary) {
    return use(JsonAny(Jsonb::Of(value)));
  } else {
    ASSIGN_OR_RETURN(const JsonText text, JsonText::Parse(value.as_bytes(), JsonText::Strings::kUnescaped));
    return use(JsonAny(text, text.root()));
  }
}

Datum InForm(const JsonAny& value, RowValues form) {
  if (form == RowValues::kJson) return value.ToDatum();
  return value.is_null() ? Datum() : Datum::Bytes(value.Text());
}

template <bool kBinary, RowValues kForm>
Status Each(EvalContext&, Args args, const EmitRow& emit) {
  return WithJson<kBinary>(args[0], [&](const JsonAny& json) -> Status {
    if (!json.is_object()) {
      if (kBinary) {
        return InvalidParameter(kForm == RowValues::kJson ? "cannot call jsonb_each on a non-object"
                                                          : "cannot call jsonb_each_text on a non-object");
      }
      return InvalidParameter(json.is_array() ? "cannot deconstruct an array as an object"
                                              : "cannot deconstruct a scalar");
    }
    for (const JsonAny::Pair& pair : json.Pairs()) {
      const Datum row[] = {Datum::Bytes(pair.key), InForm(pair.value, kForm)};
      RETURN_IF_ERROR(emit(row));
    }
    return OkStatus();
  });
}

template <bool kBinary, RowValues kForm>
Status ArrayElements(EvalContext&, Args args, const EmitRow& emit) {
  return WithJson<kBinary>(args[0], [&](const JsonAny& json) -> Status {
    if (!json.is_array()) {
      if (kBinary) {
        return InvalidParameter(json.is_object() ? "cannot extract elements from an object"
                                                 : "cannot extract elements from a scalar");
      }
      const std::string name = kForm == RowValues::kJson ? "json_array_elements" : "json_array_elements_text";
      return InvalidParameter("cannot call " + name + (json.is_object() ? " on a non-array" : " on a scalar"));
    }
    for (const JsonAny& element : json.Elements()) {
      const Datum row[] = {InForm(element, kForm)};
      RETURN_IF_ERROR(emit(row));
    }
    return OkStatus();
  });
}

template <bool kBinary>
Status ObjectKeys(EvalContext&, Args args, const EmitRow& emit) {
  return WithJson<kBinary>(args[0], [&](const JsonAny& json) -> Status {
    if (!json.is_object()) {
      return InvalidParameter("cannot call " + std::string(kBinary ? "jsonb" : "json") + "_object_keys on " +
                              (json.is_array() ? "an array" : "a scalar"));
    }
    for (const JsonAny::Pair& pair : json.Pairs()) {
      const Datum row[] = {Datum::Bytes(pair.key)};
      RETURN_IF_ERROR(emit(row));
    }
    return OkStatus();
  });
}

// The fields of an object, in the columns' order.
Status EmitFields(EvalContext& context, const JsonAny& object, const std::vector<RowColumn>& columns,
                  const EmitRow& emit) {
  std::vector<Datum> row;
  for (const RowColumn& column : columns) {
    const auto value = object.Find(column.name);
    Datum& cell = row.emplace_back();
    if (!value) continue;
    ASSIGN_OR_RETURN(cell, FromJson(context, column.type, *value, column.name));
  }
  return emit(row);
}

// The last argument is what the query says of the columns (PackColumns).
// PostgreSQL names its helper.
Status NoRecordOf(const JsonAny& json) {
  return InvalidParameter(std::string("cannot call populate_composite on ") +
                          (json.is_array() ? "an array" : "a scalar"));
}

template <bool kBinary>
Status ToRecord(EvalContext& context, Args args, const EmitRow& emit) {
  const std::vector<RowColumn> columns = UnpackColumns(args.back());
  if (args[0].is_null()) return emit(std::vector<Datum>(columns.size()));
  return WithJson<kBinary>(args[0], [&](const JsonAny& json) -> Status {
    if (json.is_object()) return EmitFields(context, json, columns, emit);
    return NoRecordOf(json);
  });
}

template <bool kBinary>
Status ToRecordset(EvalContext& context, Args args, const EmitRow& emit) {
  const std::vector<RowColumn> columns = UnpackColumns(args.back());
  if (args[0].is_null()) return OkStatus();
  const std::string name = kBinary ? "jsonb_to_recordset" : "json_to_recordset";
  return WithJson<kBinary>(args[0], [&](const JsonAny& json) -> Status {
    if (!json.is_array()) {
      if (kBinary) return InvalidParameter("cannot call " + name + " on a non-array");
      return InvalidParameter("cannot call " + name + (json.is_object() ? " on an object" : " on a scalar"));
    }
    for (const JsonAny& element : json.Elements()) {
      if (!element.is_object()) return InvalidParameter("argument of " + name + " must be an array of objects");
      RETURN_IF_ERROR(EmitFields(context, element, columns, emit));
    }
    return OkStatus();
  });
}

// json_populate_record and json_populate_recordset: rows of the type that the first argument has.
StatusOr<const UserType*> PopulatedType(const EvalContext& context, std::string_view name) {
  const Oid type = BaseTypeOf(context.argument_types[0]);
  const UserType* const made = FindUserType(type);
  if (made != nullptr && made->info.kind == 'c' && made->info.oid == type) return made;
  if (type == oid::kRecord) return UnsupportedError(std::string(name) + " with a row of no composite type");
  return Status(Code::kInvalidArgument, "42804", "first argument of " + std::string(name) + " must be a row type");
}

template <bool kBinary>
Status PopulateRecord(EvalContext& context, Args args, Datum* out) {
  const std::string name = kBinary ? "jsonb_populate_record" : "json_populate_record";
  ASSIGN_OR_RETURN(const UserType* const type, PopulatedType(context, name));
  *out = args[0];
  if (args[1].is_null()) return OkStatus();
  return WithJson<kBinary>(args[1], [&](const JsonAny& json) -> Status {
    if (!json.is_object()) return NoRecordOf(json);
    ASSIGN_OR_RETURN(*out, RecordFromJson(context, *type, args[0], json));
    return OkStatus();
  });
}

Status PopulatesRecord(EvalContext& context, Args args, Datum* out) {
  RETURN_IF_ERROR(PopulatedType(context, "jsonb_populate_record").status());
  Datum row;
  const Status status = PopulateRecord<true>(context, args, &row);
  *out = args[0].is_null() && args[1].is_null() ? Datum() : Datum::Bool(status.ok());
  return IsSoftError(status) ? OkStatus() : status;
}

template <bool kBinary>
Status PopulateRecordset(EvalContext& context, Args args, const EmitRow& emit) {
  const std::string name = kBinary ? "jsonb_populate_recordset" : "json_populate_recordset";
  ASSIGN_OR_RETURN(const UserType* const type, PopulatedType(context, name));
  if (args[1].is_null()) return OkStatus();
  return WithJson<kBinary>(args[1], [&](const JsonAny& json) -> Status {
    if (!json.is_array()) {
      if (kBinary) return InvalidParameter("cannot call " + name + " on a non-array");
      return InvalidParameter("cannot call " + name + (json.is_object() ? " on an object" : " on a scalar"));
    }
    for (const JsonAny& element : json.Elements()) {
      if (!element.is_object()) return InvalidParameter("argument of " + name + " must be an array of objects");
      ASSIGN_OR_RETURN(const Datum row, RecordFromJson(context, *type, args[0], element));
      RETURN_IF_ERROR(emit({&row, 1}));
    }
    return OkStatus();
  });
}

}  // namespace

void RegisterJsonRows(EvaluatorTable& table) {
  table.AddRows("json_each", &Each<false, RowValues::kJson>);
  table.AddRows("json_each_text", &Each<false, RowValues::kText>);
  table.AddRows("jsonb_each", &Each<true, RowValues::kJson>);
  table.AddRows("jsonb_each_text", &Each<true, RowValues::kText>);
  table.AddRows("json_array_elements", &ArrayElements<false, RowValues::kJson>);
  table.AddRows("json_array_elements_text", &ArrayElements<false, RowValues::kText>);
  table.AddRows("jsonb_array_elements", &ArrayElements<true, RowValues::kJson>);
  table.AddRows("jsonb_array_elements_text", &ArrayElements<true, RowValues::kText>);
  table.AddRows("json_object_keys", &ObjectKeys<false>);
  table.AddRows("jsonb_object_keys", &ObjectKeys<true>);
  table.AddTyped("json_populate_record", &PopulateRecord<false>);
  table.AddTyped("jsonb_populate_record", &PopulateRecord<true>);
  table.AddTyped("populates_record", &PopulatesRecord);
  table.AddRows("json_populate_recordset", &PopulateRecordset<false>);
  table.AddRows("jsonb_populate_recordset", &PopulateRecordset<true>);
  table.AddRows("json_to_record", &ToRecord<false>);
  table.AddRows("jsonb_to_record", &ToRecord<true>);
  table.AddRows("json_to_recordset", &ToRecordset<false>);
  table.AddRows("jsonb_to_recordset", &ToRecordset<true>);
}

}  // namespace orrery::sql
