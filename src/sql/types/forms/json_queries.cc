// JSON_EXISTS, JSON_QUERY and JSON_VALUE, and the rows of JSON_TABLE.
#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/soft_errors.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/forms/form_evaluators.h"
#include "sql/types/json/json_output.h"
#include "sql/types/json/json_path_eval.h"
#include "sql/types/json/json_values.h"

namespace orrery::sql {
namespace {

using PathItem = JsonPathRun::Item;

// The document and the variables of a form as items of a path. It borrows from the arguments.
class JsonOperands {
 public:
  explicit JsonOperands(const EvalContext& context) : context_(context) {}

  Status Read(const SpecialForm& form, Args args) {
    FormArgument document = form.arguments[0];
    document.format = FormFormat::kJson;
    ASSIGN_OR_RETURN(document_, AsJsonb(document, args[0]));
    for (size_t i = 0; i < form.arguments.size(); ++i) {
      const FormArgument& argument = form.arguments[i];
      if (argument.role != FormRole::kVariable) continue;
      ASSIGN_OR_RETURN(const PathItem item, AsItem(argument, args[i]));
      variables_.emplace_back(argument.name, item);
    }
    return OkStatus();
  }

  const Jsonb& document() const { return document_; }
  std::span<const JsonPathRun::NamedItem> variables() const { return variables_; }

 private:
  StatusOr<PathItem> AsItem(const FormArgument& argument, const Datum& value) {
    if (value.is_null()) return PathItem{Jsonb()};
    if (std::optional<PathTime> time = PathTimeOfValue(BaseTypeOf(argument.type.oid), value, context_.format))
      return PathItem{Jsonb(), times_.emplace_back(std::make_unique<PathTime>(*time)).get()};
    ASSIGN_OR_RETURN(const Jsonb json, AsJsonb(argument, value));
    return PathItem{json};
  }

  StatusOr<Jsonb> AsJsonb(const FormArgument& argument, const Datum& value) {
    const Oid type = BaseTypeOf(argument.type.oid);
    if (type == oid::kJsonb) return Jsonb::Of(value);
    Datum& converted = *values_.emplace_back(std::make_unique<Datum>());
    if (argument.format != FormFormat::kNone && (type == oid::kBytea || FindType(type)->category == 'S')) {
      ASSIGN_OR_RETURN(const std::string_view text, JsonTextOfString(argument, value));
      ASSIGN_OR_RETURN(converted, ParseJsonb(text));
    } else {
      JsonbWriter writer;
      RETURN_IF_ERROR(WriteJsonb(context_, argument.type.oid, value, writer));
      ASSIGN_OR_RETURN(converted, writer.Finish());
    }
    return Jsonb::Of(converted);
  }

  const EvalContext& context_;
  Jsonb document_;
  std::vector<JsonPathRun::NamedItem> variables_;
  std::vector<std::unique_ptr<Datum>> values_;
  std::vector<std::unique_ptr<PathTime>> times_;
};

JsonPathRun::Faults FaultsOf(const SpecialForm& form) {
  return form.options.on_error == JsonFallback::kError ? JsonPathRun::Faults::kRaised : JsonPathRun::Faults::kSilent;
}

// One evaluation of JSON_EXISTS, JSON_QUERY or JSON_VALUE.
class JsonQueryCall {
 public:
  JsonQueryCall(EvalContext& context, const SpecialForm& form) : context_(context), form_(form) {}

  StatusOr<JsonOutcome> Run(const JsonPath& path, const JsonOperands& operands, Datum& out) {
    JsonPathRun run(context_, path, operands.document(), Jsonb(), FaultsOf(form_), JsonPathRun::Zones::kUsed);
    run.set_named_items(operands.variables());
    JsonPathRun::Items items;
    const bool is_test = form_.kind() == FormKind::kJsonExists;
    ASSIGN_OR_RETURN(const JsonPathRun::Found found, run.Query(is_test ? nullptr : &items));
    if (found == JsonPathRun::Found::kError) return JsonOutcome::kError;
    if (!is_test && items.empty()) {
      if (form_.options.on_empty != JsonFallback::kError) return JsonOutcome::kEmpty;
      return Status(Code::kInvalidArgument, "22035",
                    "no SQL/JSON item found for specified path" + (IsOfColumn() ? " of " + Column() : ""));
    }
    StatusOr<Datum> value = is_test                                ? OfTruth(found == JsonPathRun::Found::kSome)
                            : form_.kind() == FormKind::kJsonValue ? ScalarOf(run, items)
                                                                   : JsonOf(run, items);
    if (!value.ok() && form_.options.on_error != JsonFallback::kError && IsSoftError(value.status()))
      return JsonOutcome::kError;
    ASSIGN_OR_RETURN(out, std::move(value));
    return JsonOutcome::kFound;
  }

 private:
  bool IsOfColumn() const { return !form_.name.empty(); }
  std::string Column() const { return "column \"" + std::string(form_.name) + "\""; }
  std::string Subject() const {
    return "JSON path expression " + (IsOfColumn() ? "for " + Column() : "in " + KeywordOf(form_.kind()));
  }
  StatusOr<Datum> Parse(std::string_view text) const { return ParseText(form_.result, text, context_.format); }

  StatusOr<Datum> OfTruth(bool truth) const {
    if (form_.result.oid == oid::kBool) return Datum::Bool(truth);
    if (form_.result.oid == oid::kInt4) return Datum::Int(truth ? 1 : 0);
    return Parse(truth ? "true" : "false");
  }

  StatusOr<Datum> ScalarOf(const JsonPathRun& run, const JsonPathRun::Items& items) const {
    const PathItem& item = items[0];
    if (items.size() > 1 || !item.json.is_scalar()) {
      return Status(Code::kInvalidArgument, items.size() > 1 ? "22034" : "2203F",
                    Subject() + " must return single scalar item");
    }
    if (item.time == nullptr && item.json.is_null()) return Datum();
    if (form_.result.oid == oid::kJson || form_.result.oid == oid::kJsonb) {
      const Datum json = run.ToDatum(item);
      return Parse(JsonbToText(Jsonb::Of(json)));
    }
    if (item.time != nullptr) return Parse(PathTimeAsSqlText(*item.time, context_.format));
    if (item.json.kind() == JsonKind::kString) return Parse(item.json.string());
    if (item.json.kind() == JsonKind::kNumber) return Parse(JsonbToText(item.json));
    return Parse(item.json.kind() == JsonKind::kTrue ? "t" : "f");
  }

  StatusOr<Datum> JsonOf(const JsonPathRun& run, const JsonPathRun::Items& items) const {
    const JsonWrapping wrapping = form_.options.wrapping;
    const bool wraps =
        wrapping == JsonWrapping::kAlways || (wrapping == JsonWrapping::kConditional && items.size() > 1);
    if (!wraps && items.size() > 1) {
      return Status(Code::kInvalidArgument, "22034",
                    Subject() + " must return single item when no wrapper is requested")
          .WithHint("Use the WITH WRAPPER clause to wrap SQL/JSON items into an array.");
    }
    JsonbWriter writer;
    if (wraps) writer.BeginArray();
    for (const PathItem& item : items) run.Write(item, writer);
    if (wraps) writer.End();
    ASSIGN_OR_RETURN(Datum value, writer.Finish());
    const Jsonb json = Jsonb::Of(value);
    if (form_.options.quoting == JsonQuoting::kOmit)
      return json.kind() == JsonKind::kString ? Parse(json.string()) : Parse(JsonbToText(json));
    if (form_.result.oid == oid::kJsonb) return value;
    return Populate(json);
  }

  // An array or a composite type is filled from the parts of the item. Other types read its text.
  StatusOr<Datum> Populate(const Jsonb& json) const {
    const bool is_array = FindType(form_.result.oid)->category == 'A';
    if (!is_array && RepresentedAs(form_.result.oid) != oid::kRecord) return Parse(JsonbToText(json));
    if (is_array && !json.is_array()) return Status(Code::kInvalidArgument, "22P02", "expected JSON array");
    if (!is_array && !json.is_object()) {
      return Status(Code::kInvalidArgument, "22023",
                    std::string("cannot call populate_composite on ") + (json.is_array() ? "an array" : "a scalar"));
    }
    return FromJson(context_, form_.result, JsonAny(json), "");
  }

  EvalContext& context_;
  const SpecialForm& form_;
};

// Joins each item of a path with the rows of the paths that are nested in it. Those follow each other, and an item
// without any gives one row.
class JsonTableRows {
 public:
  JsonTableRows(EvalContext& context, const SpecialForm& form, const JsonOperands& operands, const EmitRow& emit)
      : context_(context), form_(form), operands_(operands), emit_(emit) {}

  Status Emit(Args args) {
    for (size_t i = 0; i < form_.arguments.size(); ++i) {
      if (form_.arguments[i].role != FormRole::kPath) continue;
      if (!paths_.empty()) paths_.at(form_.arguments[i].parent).nested.push_back(paths_.size());
      ASSIGN_OR_RETURN(paths_.emplace_back().path, CachedJsonPath(context_, args[i].as_bytes()));
    }
    row_.resize(2 * paths_.size());
    for (size_t i = 0; i < form_.arguments.size(); ++i)
      if (form_.arguments[i].role == FormRole::kVariable) row_.push_back(args[i]);
    return Scan(0, operands_.document()).status();
  }

 private:
  struct Level {
    std::shared_ptr<const JsonPath> path;
    std::vector<size_t> nested;
  };

  // PostgreSQL runs all sibling paths before it descends into the first, which decides what error is reported.
  Status TryNestedPaths(size_t level, const Jsonb& item) {
    if (form_.options.on_error != JsonFallback::kError || paths_[level].nested.size() < 2) return OkStatus();
    for (const size_t nested : paths_[level].nested) {
      JsonPathRun run(context_, *paths_[nested].path, item, Jsonb(), FaultsOf(form_), JsonPathRun::Zones::kUsed);
      run.set_named_items(operands_.variables());
      JsonPathRun::Items items;
      RETURN_IF_ERROR(run.Query(&items).status());
    }
    return OkStatus();
  }

  // Returns whether the path has found an item.
  StatusOr<bool> Scan(size_t level, const Jsonb& parent) {
    RETURN_IF_ERROR(CheckStackDepth());
    JsonPathRun run(context_, *paths_[level].path, parent, Jsonb(), FaultsOf(form_), JsonPathRun::Zones::kUsed);
    run.set_named_items(operands_.variables());
    JsonPathRun::Items items;
    ASSIGN_OR_RETURN(const JsonPathRun::Found found, run.Query(&items));
    if (found == JsonPathRun::Found::kError) return false;
    Datum& item = row_[2 * level];
    Datum& ordinal = row_[2 * level + 1];
    for (size_t i = 0; i < items.size(); ++i) {
      item = run.ToDatum(items[i]);
      ordinal = Datum::Int(int64_t(i) + 1);
      RETURN_IF_ERROR(TryNestedPaths(level, Jsonb::Of(item)));
      bool has_rows = false;
      for (const size_t nested : paths_[level].nested) {
        ASSIGN_OR_RETURN(const bool has_own_rows, Scan(nested, Jsonb::Of(item)));
        has_rows = has_rows || has_own_rows;
      }
      if (!has_rows) RETURN_IF_ERROR(emit_(row_));
    }
    item = ordinal = Datum();
    return !items.empty();
  }

  EvalContext& context_;
  const SpecialForm& form_;
  const JsonOperands& operands_;
  const EmitRow& emit_;
  std::vector<Level> paths_;
  std::vector<Datum> row_;
};

}  // namespace

Status EvaluateJsonQuery(EvalContext& context, Args args, Datum* out) {
  const SpecialForm form = FormOfArguments(args);
  JsonOutcome outcome = JsonOutcome::kFound;
  Datum value;
  if (!args[0].is_null() && !args[1].is_null()) {
    JsonOperands operands(context);
    RETURN_IF_ERROR(operands.Read(form, args));
    ASSIGN_OR_RETURN(const std::shared_ptr<const JsonPath> path, CachedJsonPath(context, args[1].as_bytes()));
    ASSIGN_OR_RETURN(outcome, JsonQueryCall(context, form).Run(*path, operands, value));
  }
  if (form.options.reports_outcome) {
    const RowField fields[] = {{oid::kInt4, Datum::Int(int64_t(outcome))}, {form.result.oid, value}};
    *out = PackFields(fields);
  } else if (outcome == JsonOutcome::kFound) {
    *out = value.Owned();
  } else {
    const std::optional<size_t> fallback =
        form.Find(outcome == JsonOutcome::kEmpty ? FormRole::kOnEmpty : FormRole::kOnError);
    *out = fallback ? args[*fallback] : Datum();
  }
  return OkStatus();
}

Status EmitJsonTable(EvalContext& context, Args args, const EmitRow& emit) {
  if (args[0].is_null()) return OkStatus();
  const SpecialForm form = FormOfArguments(args);
  JsonOperands operands(context);
  RETURN_IF_ERROR(operands.Read(form, args));
  return JsonTableRows(context, form, operands, emit).Emit(args);
}

}  // namespace orrery::sql
