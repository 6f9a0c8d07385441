#include "orrery/sql/types/special_form.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <type_traits>

#include "absl/strings/ascii.h"
#include "sql/types/forms/form_evaluators.h"

namespace orrery::sql {
namespace {

constexpr auto kFormNames = std::to_array<std::string_view>(
    {"json_object",    "json_array",   "json_objectagg", "json_arrayagg", "json",       "json_scalar",
     "json_serialize", "json_exists",  "json_query",     "json_value",    "json_table", "nested",
     "ordinality",     "merge_action", "xmlconcat",      "xmlelement",    "xmlforest",  "xmlpi",
     "xmlroot",        "xmlserialize", "xmltable",       "xmlcolumn"});
static_assert(kFormNames.size() == size_t(FormKind::kXmlColumn) + 1);

// Equal forms must have equal bytes, because expressions are compared by them.
template <class Field>
requires std::has_unique_object_representations_v<Field>
void AppendFormField(const Field& field, std::string& out) {
  out.append(reinterpret_cast<const char*>(&field), sizeof(field));
}

void AppendFormString(std::string_view text, std::string& out) {
  AppendFormField(uint32_t(text.size()), out);
  out += text;
}

template <class Field>
void TakeFormField(std::string_view& bytes, Field& field) {
  ORRERY_ASSERT(bytes.size() >= sizeof(field), "an encoded form is complete");
  std::memcpy(&field, bytes.data(), sizeof(field));
  bytes.remove_prefix(sizeof(field));
}

std::string_view TakeFormString(std::string_view& bytes) {
  uint32_t size = 0;
  TakeFormField(bytes, size);
  const std::string_view text = bytes.substr(0, size);
  bytes.remove_prefix(text.size());
  return text;
}

Function MakeFormFunction(FormKind kind, Volatility volatility) {
  Function function;
  function.name = NameOf(kind);
  function.volatility = volatility;
  function.strict = false;
  function.variadic_any = true;
  if (kind == FormKind::kJsonObjectAgg || kind == FormKind::kJsonArrayAgg) {
    function.kind = FunctionKind::kAggregate;
    function.result = oid::kJson;
    function.aggregate = &JsonFormAggregate();
  } else if (kind == FormKind::kJsonTable || kind == FormKind::kXmlTable) {
    function.result = oid::kRecord;
    function.rows = kind == FormKind::kJsonTable ? &EmitJsonTable : &EmitXmlTable;
  } else if (kind <= FormKind::kJsonSerialize) {
    function.evaluate = &EvaluateJsonConstructor;
  } else {
    function.evaluate = kind <= FormKind::kJsonValue ? &EvaluateJsonQuery : &EvaluateXmlConstructor;
  }
  return function;
}

// Each kind has an immutable and a stable function.
const auto& FormFunctions() {
  static const auto kFunctions = [] {
    std::array<Function, 2 * kFormNames.size()> functions;
    for (size_t i = 0; i < functions.size(); ++i)
      functions[i] = MakeFormFunction(FormKind(i / 2), i % 2 == 0 ? Volatility::kImmutable : Volatility::kStable);
    return functions;
  }();
  return kFunctions;
}

}  // namespace

std::optional<size_t> SpecialForm::Find(FormRole role) const {
  const auto* const found = std::ranges::find(arguments, role, &FormArgument::role);
  return found == arguments.end() ? std::nullopt : std::optional(size_t(found - arguments.begin()));
}

std::string SpecialForm::Encode() const {
  std::string out;
  AppendFormField(options, out);
  AppendFormString(name, out);
  AppendFormString(path, out);
  AppendFormField(result, out);
  for (const FormArgument& argument : arguments) {
    AppendFormField(argument.role, out);
    AppendFormField(argument.format, out);
    AppendFormField(argument.is_named_by_column, out);
    AppendFormString(argument.name, out);
    AppendFormField(argument.type, out);
    AppendFormField(argument.parent, out);
  }
  return out;
}

SpecialForm SpecialForm::Decode(std::string_view bytes) {
  SpecialForm form;
  TakeFormField(bytes, form.options);
  form.name = TakeFormString(bytes);
  form.path = TakeFormString(bytes);
  TakeFormField(bytes, form.result);
  while (!bytes.empty()) {
    FormArgument& argument = form.arguments.emplace_back();
    TakeFormField(bytes, argument.role);
    TakeFormField(bytes, argument.format);
    TakeFormField(bytes, argument.is_named_by_column);
    argument.name = TakeFormString(bytes);
    TakeFormField(bytes, argument.type);
    TakeFormField(bytes, argument.parent);
  }
  return form;
}

std::string_view NameOf(FormKind kind) { return kFormNames.at(size_t(kind)); }

std::string KeywordOf(FormKind kind) { return absl::AsciiStrToUpper(std::string(NameOf(kind))); }

Status InvalidFallback(const SpecialForm& form, FormRole role) {
  const std::string clause = role == FormRole::kOnEmpty ? "ON EMPTY" : "ON ERROR";
  const bool is_column = form.options.is_column;
  std::string allowed = "ERROR, NULL, or DEFAULT expression";
  std::string columns = "scalar columns";
  if (form.kind() == FormKind::kJsonTable) allowed = "EMPTY [ ARRAY ] or ERROR";
  if (form.kind() == FormKind::kJsonExists) {
    allowed = "ERROR, TRUE, FALSE, or UNKNOWN";
    columns = "EXISTS columns";
  } else if (form.kind() == FormKind::kJsonQuery) {
    allowed = "ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression";
    columns = "formatted columns";
  }
  return Status(Code::kInvalidArgument, "42601",
                "invalid " + clause + " behavior" + (is_column ? " for column \"" + std::string(form.name) + "\"" : ""))
      .WithDetail("Only " + allowed + " is allowed in " +
                  (form.kind() == FormKind::kJsonTable
                       ? "the top-level ON ERROR clause."
                       : clause + " for " + (is_column ? columns : KeywordOf(form.kind()) + "()") + "."));
}

std::optional<SpecialForm> FormOfPlainCall(std::string_view name, size_t argument_count) {
  if (!name.starts_with("json_") && name != "merge_action") return std::nullopt;
  const auto kind = FormKind(std::ranges::find(kFormNames, name) - kFormNames.begin());
  size_t wanted = 0;
  switch (kind) {
    case FormKind::kJsonObject:
    case FormKind::kMergeAction: break;
    case FormKind::kJsonArray: wanted = argument_count; break;
    case FormKind::kJsonArrayAgg:
    case FormKind::kJsonScalar:
    case FormKind::kJsonSerialize: wanted = 1; break;
    case FormKind::kJsonExists:
    case FormKind::kJsonQuery:
    case FormKind::kJsonValue: wanted = 2; break;
    default: return std::nullopt;
  }
  if (argument_count != wanted) return std::nullopt;
  SpecialForm form{{.kind = kind, .absent_on_null = kind == FormKind::kJsonArray || kind == FormKind::kJsonArrayAgg}};
  form.arguments.resize(argument_count);
  if (kind >= FormKind::kJsonExists && kind <= FormKind::kJsonValue) form.arguments[1].role = FormRole::kPath;
  return form;
}

const Function& FunctionOfForm(FormKind kind, Volatility volatility) {
  return FormFunctions().at(2 * size_t(kind) + (volatility == Volatility::kImmutable ? 0 : 1));
}

bool IsFormFunction(const Function* function) {
  return function != nullptr && function->oid == 0 &&
         std::ranges::any_of(FormFunctions(), [&](const Function& one) { return &one == function; });
}

}  // namespace orrery::sql
