// Calls of user-defined functions, aggregates and procedures.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/expr_nodes.h"
#include "sql/binder/expr/form_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/routines/routine_resolver.h"
#include "sql/binder/routines/sql_functions.h"

namespace orrery::sql {

namespace {

Status CheckArgumentNames(const BindContext& context, const ParsedExpr& call) {
  std::set<std::string> seen;
  for (size_t i = 0; i < call.args.size(); ++i) {
    const std::string name = i < call.arg_names.size() ? call.arg_names[i] : "";
    if (name.empty() && !seen.empty())
      return context.Error("42601", "positional argument cannot follow named argument", call.args[i]->position);
    if (!name.empty() && !seen.insert(name).second)
      return context.Error("42601", "argument name \"" + name + "\" used more than once", call.args[i]->position);
  }
  return OkStatus();
}

// `routine` is null if nothing was found.
Status CheckKindOfCall(const BindContext& context, const ParsedExpr& call, const CallShape& shape,
                       const RoutineDescriptor* routine) {
  const std::string text = CallText(call.names, shape);
  if (routine == nullptr) {
    const std::string kind = shape.with_outputs ? "procedure" : "function";
    return context.Error("42883", kind + " " + text + " does not exist", call.position)
        .WithHint("No " + kind +
                  " matches the given name and argument types. You might need to add explicit type casts.");
  }
  if ((routine->kind == RoutineKind::kProcedure) != shape.with_outputs) {
    return context
        .Error("42809", text + (shape.with_outputs ? " is not a procedure" : " is a procedure"), call.position)
        .WithHint(shape.with_outputs ? "To call a function, use SELECT." : "To call a procedure, use CALL.");
  }
  if (call.over && routine->kind != RoutineKind::kAggregate)
    return context.Error("42809",
                         "OVER specified, but " + routine->name + " is not a window function nor an aggregate function",
                         call.position);
  return OkStatus();
}

// One expression for each input parameter.
StatusOr<std::vector<ExprPtr>> InputsOf(ExpressionBinder& binder, const RoutineChoice& choice,
                                        const std::vector<ExprPtr>& args) {
  std::vector<ExprPtr> out;
  for (size_t at = 0; at < choice.routine->parameters.size(); ++at) {
    const RoutineParameter& parameter = choice.routine->parameters[at];
    if (!parameter.is_input()) continue;
    std::vector<ExprPtr> given;
    for (size_t i = 0; i < args.size(); ++i) {
      if (choice.parameters[i] != at) continue;
      ASSIGN_OR_RETURN(given.emplace_back(),
                       binder.coercer().Coerce(args[i], {choice.types[i]}, CastContext::kImplicit));
    }
    if (given.empty()) {
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(parameter.default_sql));
      ASSIGN_OR_RETURN(out.emplace_back(), binder.BindAs(*parsed, Scope(), {parameter.type}, CastContext::kAssignment));
    } else if (choice.packs_array && parameter.mode == ParameterMode::kVariadic) {
      const auto array = New(Expr::Kind::kFunction, {ArrayTypeOf(choice.types.back())}, given[0]->position);
      if (array->type.oid == oid::kInvalid)
        return Status(Code::kNotFound, "42704",
                      "could not find array type for data type " + FormatType({choice.types.back()}));
      array->function = &ArrayConstructor();
      array->args = std::move(given);
      out.push_back(binder.coercer().Fold(array));
    } else {
      out.push_back(given[0]);
    }
  }
  return out;
}

// The row of a typed table is also a value of the table's type. Converts those that a visible routine takes as such.
StatusOr<ExprPtr> AsTypeOfTable(BindContext& context, const std::vector<RoutinePtr>& visible, const ExprPtr& row) {
  const Oid own = RowTypeOfWholeRow(*row);
  if (own == 0) return row;
  const auto is_taken = [&](Oid type) {
    return std::ranges::any_of(visible,
                               [&](const RoutinePtr& one) { return std::ranges::count(one->InputTypes(), type) > 0; });
  };
  for (const TableUse& use : context.uses()) {
    const Oid type = use.table->descriptor.of_type;
    if (use.table->id() != RelationOfRowType(own) || !is_taken(type) || is_taken(own)) continue;
    ASSIGN_OR_RETURN(CastPath path,
                     FindCast(context.options().functions, oid::kRecord, {type}, CastContext::kImplicit));
    return CastExpr(row, std::move(path));
  }
  return row;
}

// A table that was restored beside its original passes its rows to the functions of the original's row type.
StatusOr<ExprPtr> AsRowOfOriginal(BindContext& context, const RoutineDescriptor& routine, size_t position,
                                  const ExprPtr& row) {
  const std::vector<Oid> inputs = routine.InputTypes();
  const Oid own = RowTypeOfWholeRow(*row);
  if (own == 0 || position >= inputs.size() || inputs[position] == own) return row;
  RETURN_IF_ERROR(CatalogResolver(context).UseRowType(inputs[position]));
  if (!IsCompositeType(inputs[position])) return row;
  ASSIGN_OR_RETURN(CastPath path,
                   FindCast(context.options().functions, oid::kRecord, {inputs[position]}, CastContext::kImplicit));
  return CastExpr(row, std::move(path));
}

// Binds the stored form of a user-defined cast as a cast, so that the same cast in a query matches an index. Returns
// null if the call names no cast function.
StatusOr<ExprPtr> BindCastCall(BindContext& context, ExpressionBinder& binder, const ParsedExpr& call,
                               const Scope& scope) {
  const RoutineResolver resolver(context);
  ASSIGN_OR_RETURN(const std::vector<RoutinePtr> found, resolver.Visible(call.names));
  if (found.size() != 1 || found[0]->kind != RoutineKind::kFunction || found[0]->returns_set) return ExprPtr();
  const std::vector<Oid> inputs = found[0]->InputTypes();
  if (inputs.size() != 1 || IsPolymorphicType(inputs[0])) return ExprPtr();
  ASSIGN_OR_RETURN(const RoutineCall* const instance, resolver.Instantiate(found[0], inputs));
  ASSIGN_OR_RETURN(const ExprPtr written, binder.Bind(*call.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr value, binder.WithRowType(written));
  CastPath path{.method = CastPath::Method::kFunction,
                .source = inputs[0],
                .target = {instance->scalar.result},
                .context = CastContext::kExplicit,
                .function = &instance->scalar};
  if (ElementTypeOf(value->type.oid) != oid::kInvalid && ElementTypeOf(path.source) == oid::kInvalid) {
    path = {.method = CastPath::Method::kArray,
            .source = ArrayTypeOf(path.source),
            .target = {ArrayTypeOf(path.target.oid)},
            .context = CastContext::kExplicit,
            .element = std::make_shared<const CastPath>(path)};
    if (path.source == oid::kInvalid || path.target.oid == oid::kInvalid) return ExprPtr();
    context.NoteCall(instance->scalar);
  }
  ASSIGN_OR_RETURN(value, binder.coercer().Coerce(value, {path.source}, CastContext::kImplicit));
  return binder.coercer().Fold(CastExpr(std::move(value), std::move(path)));
}

void NoteProcedure(const ParsedExpr& call, const RoutineChoice& choice, RoutineUses& uses) {
  for (size_t at = 0; at < choice.routine->parameters.size(); ++at) {
    const auto given = size_t(std::ranges::find(choice.parameters, at) - choice.parameters.begin());
    if (choice.routine->parameters[at].is_output())
      uses.output_arguments.push_back(given < call.args.size() ? call.args[given].get() : nullptr);
  }
}

}  // namespace

StatusOr<ExprPtr> ExpressionBinder::WithRowType(const ExprPtr& expr) {
  if (RowTypeOfWholeRow(*expr) == 0) return expr;
  ASSIGN_OR_RETURN(const Oid type, catalog_.RowTypeOfRelation(RelationOfRowType(RowTypeOfWholeRow(*expr))));
  if (type == 0) return expr;
  // The row in a stored query lacks the columns that were added later.
  const auto row = std::make_shared<Expr>(*expr);
  row->args.resize(ColumnsOfComposite(type).size() + (row->function == &WholeRow() ? 1 : 0),
                   MakeConstant({oid::kText}, Datum()));
  row->value = Datum();
  ASSIGN_OR_RETURN(CastPath path, FindCast(context_.options().functions, oid::kRecord, {type}, CastContext::kImplicit));
  return CastExpr(row, std::move(path));
}

// A whole row gets its type where the result depends on it.
StatusOr<ExprPtr> ExpressionBinder::Argument(const ParsedExpr& call, const ParsedExpr& arg, const Scope& scope) {
  ASSIGN_OR_RETURN(ExprPtr bound, Bind(arg, scope));
  const std::string& name = call.names.back();
  const bool needs_type = call.over ? FunctionResolver::IsWindowFunction(name)
                                    : name == "array_agg" || name == "pg_typeof" || name == "hstore" ||
                                          name.find("populate_record") != std::string::npos;
  return needs_type ? WithRowType(bound) : bound;
}

StatusOr<ExpressionBinder::BoundCall> ExpressionBinder::ResolveCall(const ParsedExpr& expr, const Scope& scope,
                                                                    RoutineKind kind) {
  const RoutineResolver resolver(context_);
  ASSIGN_OR_RETURN(std::vector<RoutinePtr> visible, resolver.Visible(expr.names));
  std::erase_if(visible, [](const RoutinePtr& routine) { return !routine->is_callable(); });
  CallShape shape{{}, expr.arg_names, expr.variadic, kind == RoutineKind::kProcedure};
  if (visible.empty() && !shape.with_outputs) return BoundCall();
  RETURN_IF_ERROR(CheckArgumentNames(context_, expr));
  std::optional<Scope> inner;
  if (!expr.over && std::ranges::count(visible, RoutineKind::kAggregate, &RoutineDescriptor::kind) > 0)
    inner.emplace(scope).in_aggregate = true;
  std::vector<ExprPtr> written, args;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(written.emplace_back(), Bind(*arg, inner ? *inner : scope));
    // JDBC sends a parameter of type void for each result.
    if (written.back()->kind == Expr::Kind::kParameter && written.back()->type.oid == oid::kVoid) {
      if (!shape.with_outputs) continue;
      written.back() = MakeConstant({oid::kUnknown}, Datum());
    }
    const bool is_fixed = expr.is_stored && visible.size() == 1 && expr.arg_names.empty();
    ASSIGN_OR_RETURN(const ExprPtr typed, is_fixed ? AsRowOfOriginal(context_, *visible[0], args.size(), written.back())
                                                   : AsTypeOfTable(context_, visible, written.back()));
    ASSIGN_OR_RETURN(args.emplace_back(), WithRowType(typed));
    shape.types.push_back(args.back()->type.oid);
  }
  const auto choice = resolver.Choose(expr.names, visible, shape);
  if (!choice.ok()) return context_.At(choice.status(), expr.position);
  if (!choice->routine && !shape.with_outputs &&
      (shape.names.empty() || !functions_.Overloads(expr.names.back()).empty())) {
    for (size_t i = 0; i < written.size(); ++i) arguments_[expr.args[i].get()] = written[i];
    return BoundCall();
  }
  RETURN_IF_ERROR(CheckKindOfCall(context_, expr, shape, choice->routine.get()));
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {choice->types[i]}, CastContext::kImplicit));
  }
  QueryNotes* const notes = std::exchange(context_.mode().notes, nullptr);  // defaults are not part of a stored query
  auto inputs = InputsOf(*this, *choice, args);
  context_.mode().notes = notes;
  BoundCall out;
  ASSIGN_OR_RETURN(out.args, std::move(inputs));
  std::vector<Oid> types;
  for (const ExprPtr& arg : out.args) types.push_back(arg->type.oid);
  ASSIGN_OR_RETURN(out.call, resolver.Instantiate(choice->routine, types,
                                                  collations_.MergedCollation(out.args) & ~kExplicitCollation));
  for (size_t i = 0; i < types.size(); ++i) {
    ASSIGN_OR_RETURN(out.args[i],
                     coercer_.Coerce(out.args[i], {out.call->scalar.arguments[i]}, CastContext::kAssignment));
  }
  if (notes != nullptr) notes->Called(expr, &out.call->scalar);
  if (shape.with_outputs && context_.options().routine_uses != nullptr)
    NoteProcedure(expr, *choice, *context_.options().routine_uses);
  if (context_.mode().keeps && expr.names.size() == 1) {
    ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
    if (const auto* const schema = access->FindSchema(choice->routine->schema))
      context_.NoteSchema(expr.position, schema->name);
  }
  return out;
}

ExprPtr ExpressionBinder::RowsOfCall(const ParsedExpr& expr, BoundCall bound) {
  const auto out = New(Expr::Kind::kSet, {bound.call->rows.result}, expr.position);
  out->index = uint32_t(SetFunction::kRows);
  out->name = expr.names.back();
  out->function = &bound.call->rows;
  if (IsCollatable(out->type.oid)) out->type.collation = bound.call->collation;
  out->args = std::move(bound.args);
  context_.NoteCall(*out->function);
  return out;
}

StatusOr<ExprPtr> ExpressionBinder::Call(const ParsedExpr& expr, const Scope& scope) {
  if (expr.within_group) return Function(expr, scope);
  ASSIGN_OR_RETURN(const std::optional<SpecialForm> form, FormOfCall(context_, expr));
  if (form) return FormExpr(expr, *form, scope);
  if (expr.names.back() == kCastCall && expr.args.size() == 1) {
    if (auto cast = BindCastCall(context_, *this, expr, scope); !cast.ok() || *cast) return cast;
  }
  if (expr.over)
    return expr.names.size() > 1 && expr.names[0] != "pg_catalog" ? WindowExpr(expr, scope) : Function(expr, scope);
  ASSIGN_OR_RETURN(BoundCall bound, ResolveCall(expr, scope));
  if (bound.call == nullptr) {
    StatusOr<ExprPtr> built_in = Function(expr, scope);
    for (const ParsedExprPtr& arg : expr.args) arguments_.erase(arg.get());
    return built_in;
  }
  const sql::Function& function = bound.call->scalar;
  if (function.kind == FunctionKind::kAggregate) {
    context_.NoteCall(function);
    return Aggregate(expr, {&function, function.arguments, function.result}, std::move(bound.args), scope);
  }
  RETURN_IF_ERROR(functions_.NoAggregateSyntax(expr));
  if (bound.call->routine->returns_set) return PlaceSet(expr, scope, RowsOfCall(expr, std::move(bound)));
  if (ExprPtr body = InlineCall(context_, *this, *bound.call, bound.args)) return body;
  const auto out = New(Expr::Kind::kFunction, {function.result}, expr.position);
  out->function = &function;
  out->args = std::move(bound.args);
  // A stored call leaves out trailing defaults, which may change.
  if (expr.arg_names.empty() && expr.args.size() < out->args.size() && !context_.mode().folds)
    out->args.resize(expr.args.size());
  return coercer_.Fold(out);
}

}  // namespace orrery::sql
