#include "sql/binder/query/table_forms.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/stack_limit.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/special_form.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/expr/form_binder.h"

namespace orrery::sql {
namespace {

class TableFormBinder {
 public:
  TableFormBinder(BindContext& context, ExpressionBinder& expressions, const ParsedExpr& call, const Scope& scope)
      : context_(context),
        expressions_(expressions),
        forms_(context, expressions),
        scope_(scope),
        written_(SpecialForm::Decode(call.text)),
        rows_{call, {written_.options}} {}

  StatusOr<Output> Bind() {
    const ParsedExpr& call = rows_.written;
    for (size_t i = 0; i < call.args.size(); ++i) {
      FormArgument argument = written_.arguments[i];
      if (argument.role == FormRole::kColumn) continue;
      ASSIGN_OR_RETURN(ExprPtr value, forms_.Operand(*call.args[i], written_.kind(), argument, scope_));
      if (argument.role == FormRole::kVariable)
        variables_.emplace_back(argument,
                                RelationColumn{context_.NewColumn(), std::string(argument.name), value->type});
      AddOperand(argument, std::move(value));
    }
    RETURN_IF_ERROR(written_.kind() == FormKind::kJsonTable ? JsonPath(call, 0) : XmlColumns());
    for (const auto& [argument, column] : variables_) found_.push_back(column);
    const auto rows = std::make_shared<Relation>();
    rows->kind = Relation::Kind::kProjectSet;
    rows->columns = found_;
    rows->sets.push_back({SetFunction::kRows, std::string(NameOf(written_.kind())),
                          &FunctionOfForm(written_.kind(), Volatility::kStable), forms_.ArgumentsOfCall(rows_),
                          found_});
    out_.root->kind = Relation::Kind::kProject;
    out_.root->inputs = {rows};
    return std::move(out_);
  }

 private:
  static constexpr size_t kColumnsMax = 1664;  // as in PostgreSQL; it also limits the paths

  static ExprPtr Reference(const RelationColumn& column) { return MakeColumn(column.id, column.type, column.name); }

  void AddOperand(const FormArgument& argument, ExprPtr value) {
    rows_.form.arguments.push_back(argument);
    rows_.args.push_back(std::move(value));
  }

  ExprPtr AddFound(std::string_view name, Type type) {
    return Reference(found_.emplace_back(RelationColumn{context_.NewColumn(), std::string(name), type}));
  }

  Status AddResult(std::string_view name, ExprPtr value) {
    if (out_.result.size() >= kColumnsMax)
      return context_.Error("54011", "functions in FROM can return at most " + std::to_string(kColumnsMax) + " columns",
                            rows_.written.position);
    Type type{value->type.oid, value->type.typmod};
    ASSIGN_OR_RETURN(type.collation, expressions_.catalog().CollationOf(type));
    out_.root->columns.push_back({context_.NewColumn(), std::string(name), type});
    out_.root->exprs.push_back(std::move(value));
    out_.result.push_back({std::string(name), type});
    return OkStatus();
  }

  // A column that can fail is computed even if the query does not read it.
  static ExprPtr Always(ExprPtr value) {
    const auto call = New(Expr::Kind::kFunction, value->type, -1);
    call->function = &AlwaysEvaluated();
    call->args = {std::move(value)};
    return call;
  }

  // The constant owns the normalized text, to which `form.path` then refers.
  StatusOr<ExprPtr> PathOf(SpecialForm& form, int position) {
    const auto path = expressions_.coercer().Coerce(MakeConstant({oid::kUnknown}, Datum::Bytes(form.path)),
                                                    {oid::kJsonpath}, CastContext::kExplicit);
    if (!path.ok()) return context_.At(path.status(), position);
    form.path = (*path)->value.as_bytes();
    return path;
  }

  Status JsonPath(const ParsedExpr& call, uint32_t parent) {
    RETURN_IF_ERROR(CheckStackDepth());
    SpecialForm form = SpecialForm::Decode(call.text);
    ASSIGN_OR_RETURN(const ExprPtr path, PathOf(form, call.position));
    forms_.NoteForStorage(call, form, {});
    AddOperand({.role = FormRole::kPath, .parent = parent}, path);
    const auto number = uint32_t(found_.size() / 2);
    const ExprPtr item = AddFound(form.name, {oid::kJsonb});
    const ExprPtr ordinal = AddFound("ordinality", {oid::kInt4});
    for (size_t i = 0; i < call.args.size(); ++i) {
      if (form.arguments[i].role != FormRole::kColumn) continue;
      const ParsedExpr& column = *call.args[i];
      const SpecialForm of_column = SpecialForm::Decode(column.text);
      if (of_column.kind() == FormKind::kJsonNested) RETURN_IF_ERROR(JsonPath(column, number));
      else if (of_column.kind() == FormKind::kOrdinality) RETURN_IF_ERROR(AddResult(of_column.name, ordinal));
      else RETURN_IF_ERROR(JsonColumn({column, of_column}, item));
    }
    return OkStatus();
  }

  // A column is JSON_VALUE, JSON_QUERY or JSON_EXISTS of the current item.
  Status JsonColumn(FormBinder::Operands column, const ExprPtr& item) {
    SpecialForm& form = column.form;
    RETURN_IF_ERROR(forms_.ResolveResult(column));
    const Oid type = form.result.oid;
    const bool is_structured = type == oid::kJson || type == oid::kJsonb || ElementTypeOf(type) != oid::kInvalid ||
                               RepresentedAs(type) == oid::kRecord;
    if (form.kind() == FormKind::kJsonValue && is_structured) form.options.kind = FormKind::kJsonQuery;
    bool can_fail = column.type.oid != type;
    for (const FormRole role : {FormRole::kOnEmpty, FormRole::kOnError}) {
      const JsonFallback fallback = role == FormRole::kOnEmpty ? form.options.on_empty : form.options.on_error;
      can_fail = can_fail || fallback == JsonFallback::kError;
      const bool is_empty_json = fallback == JsonFallback::kEmptyArray || fallback == JsonFallback::kEmptyObject;
      if (form.kind() == FormKind::kJsonValue && is_empty_json)
        return context_.At(InvalidFallback(form, role), column.written.position);
    }
    ASSIGN_OR_RETURN(const ExprPtr path, PathOf(form, column.written.position));
    forms_.NoteForStorage(column.written, form, column.type);
    const auto fallbacks = std::exchange(form.arguments, {{}, {.role = FormRole::kPath}});
    form.options.is_column = false;
    column.args = {item, path};
    for (const auto& [argument, variable] : variables_) {
      form.arguments.push_back(argument);
      column.args.push_back(Reference(variable));
    }
    for (size_t i = 0; i < fallbacks.size(); ++i) {
      form.arguments.push_back(fallbacks[i]);
      ASSIGN_OR_RETURN(column.args.emplace_back(), forms_.Fallback(*column.written.args[i], column.type, scope_));
    }
    ASSIGN_OR_RETURN(ExprPtr value, forms_.JsonQuery(column));
    if (column.type.oid != type) value = UnlessMissing(item, std::move(value));
    return AddResult(form.name, can_fail ? Always(std::move(value)) : value);
  }

  // The columns of a nested path without an item are NULL, whatever their domains demand.
  static ExprPtr UnlessMissing(const ExprPtr& item, ExprPtr value) {
    const auto is_missing = New(Expr::Kind::kIsNull, {oid::kBool}, -1);
    is_missing->args = {item};
    const auto choice = New(Expr::Kind::kCase, value->type, -1);
    choice->args = {is_missing, MakeConstant(value->type, Datum()), std::move(value)};
    return choice;
  }

  Status XmlColumns() {
    const ParsedExpr& call = rows_.written;
    forms_.NoteForStorage(call, written_, {});
    const ExprPtr ordinal = AddFound("ordinality", {oid::kInt4});
    for (size_t i = 0; i < call.args.size(); ++i) {
      if (written_.arguments[i].role != FormRole::kColumn) continue;
      const SpecialForm form = SpecialForm::Decode(call.args[i]->text);
      RETURN_IF_ERROR(form.kind() == FormKind::kOrdinality ? AddResult(form.name, ordinal)
                                                           : XmlColumn({*call.args[i], form}));
    }
    return OkStatus();
  }

  Status XmlColumn(FormBinder::Operands column) {
    SpecialForm& form = column.form;
    RETURN_IF_ERROR(forms_.ResolveResult(column));
    forms_.NoteForStorage(column.written, form, column.type);
    FormArgument argument{.role = FormRole::kPath, .name = form.name, .type = form.result};
    ExprPtr path = MakeConstant({oid::kText}, Datum::Bytes(form.name));
    if (const auto index = form.Find(FormRole::kPath)) {
      ASSIGN_OR_RETURN(path, forms_.Operand(*column.written.args[*index], FormKind::kXmlTable, argument, scope_));
    }
    AddOperand(argument, std::move(path));
    ExprPtr value = AddFound(form.name, form.result);
    if (const auto index = form.Find(FormRole::kOnEmpty)) {
      ASSIGN_OR_RETURN(ExprPtr fallback, expressions_.Bind(*column.written.args[*index], scope_));
      const Type type = context_.mode().folds ? form.result : Type{form.result.oid};
      ASSIGN_OR_RETURN(fallback, forms_.ConvertedTo(fallback, type, FormKind::kXmlTable));
      const auto either = New(Expr::Kind::kCoalesce, form.result, -1);
      either->args = {std::move(value), std::move(fallback)};
      value = either;
    }
    if (form.options.not_null) {
      form.options.is_column = false;
      form.arguments = {{}};
      column.args = {std::move(value)};
      value = Always(forms_.Call(column));
    }
    ASSIGN_OR_RETURN(value, expressions_.coercer().Coerce(value, column.type, CastContext::kAssignment));
    ASSIGN_OR_RETURN(value, expressions_.coercer().Ruled(value));
    return AddResult(form.name, std::move(value));
  }

  BindContext& context_;
  ExpressionBinder& expressions_;
  FormBinder forms_;
  const Scope& scope_;
  const SpecialForm written_;
  FormBinder::Operands rows_;          // of the function that finds the rows
  std::vector<RelationColumn> found_;  // its columns
  std::vector<std::pair<FormArgument, RelationColumn>> variables_;
  Output out_{std::make_shared<Relation>(), {}};
};

}  // namespace

bool IsTableForm(const ParsedExpr& call) {
  return call.kind == ParsedExpr::Kind::kFunction && !call.text.empty() && SpecialForm::Decode(call.text).is_table();
}

StatusOr<Output> BindTableForm(BindContext& context, ExpressionBinder& expressions, const ParsedExpr& call,
                               const Scope& scope) {
  return TableFormBinder(context, expressions, call, scope).Bind();
}

}  // namespace orrery::sql
