// Set-returning functions. Bound they are kSet expressions; once it is known before or after which step of its query
// each is computed, kProjectSet nodes take their place.
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/expr/domain_rules.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

std::shared_ptr<Expr> SetExpr(SetFunction kind, Type type, std::vector<ExprPtr> args, const ParsedExpr& call) {
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kSet;
  out->type = type;
  out->index = uint32_t(kind);
  out->name = call.names.back();
  out->position = call.position;
  out->args = std::move(args);
  return out;
}

// Those whose own arguments hold none.
void CollectInnermost(const ExprPtr& expr, std::vector<ExprPtr>& out) {
  if (!expr) return;
  if (expr->kind != Expr::Kind::kSet ||
      std::any_of(expr->args.begin(), expr->args.end(), [](const ExprPtr& arg) { return HasSet(*arg); })) {
    for (const ExprPtr& arg : expr->args) CollectInnermost(arg, out);
    return;
  }
  const bool known = std::any_of(out.begin(), out.end(), [&](const ExprPtr& other) {
    return other == expr || (VolatilityOf(*expr) != Volatility::kVolatile && SameExpr(*other, *expr));
  });
  if (!known) out.push_back(expr);
}

}  // namespace

bool HasSet(const Expr& expr) {
  if (expr.kind == Expr::Kind::kSet) return true;
  return std::any_of(expr.args.begin(), expr.args.end(), [](const ExprPtr& arg) { return arg && HasSet(*arg); });
}

ExprPtr ReplaceSets(const ExprPtr& expr, const Expansions& known) {
  if (!expr || known.empty()) return expr;
  if (expr->kind == Expr::Kind::kSet) {
    for (const auto& [set, column] : known)
      if (set == expr) return column;
    for (const auto& [set, column] : known)
      if (SameExpr(*set, *expr)) return column;
  }
  return MapChildren(expr, [&](const ExprPtr& child) { return ReplaceSets(child, known); });
}

bool ExpressionBinder::ReturnsSet(std::string_view name) const {
  static constexpr std::string_view kNames[] = {
      "generate_series",       "unnest",         "generate_subscripts", "string_to_table",
      "regexp_split_to_table", "regexp_matches", "_pg_expandarray"};
  if (std::ranges::find(kNames, name) != std::end(kNames)) return true;
  const auto overloads = options_.functions.Overloads(name);
  return std::any_of(overloads.begin(), overloads.end(), [](const sql::Function* f) { return f->rows != nullptr; });
}

StatusOr<ExprPtr> ExpressionBinder::SetReturning(const P& expr, const Scope& scope) {
  RETURN_IF_ERROR(NoAggregateSyntax(expr));
  ASSIGN_OR_RETURN(std::vector<ExprPtr> args, Arguments(expr, scope));
  ASSIGN_OR_RETURN(ExprPtr out, SetFunctionOf(expr, std::move(args)));
  if (out->function && out->function->rows && out->type.oid == oid::kRecord && out->function->outputs.empty())
    return Error("0A000", "could not determine row type for result of " + expr.names.back())
        .WithHint("Provide a non-null record argument, or call the function in the FROM clause using a column "
                  "definition list.");
  constexpr std::string_view kHint = "You might be able to move the set-returning function into a LATERAL FROM item.";
  if (scope.in_aggregate || scope.in_window)
    return Error("0A000",
                 std::string(scope.in_aggregate ? "aggregate" : "window") +
                     " function calls cannot contain set-returning function calls",
                 expr.position)
        .WithHint(kHint);
  if (scope.clause == "functions in FROM")
    return Error("0A000", "set-returning functions must appear at top level of FROM", expr.position);
  if ((scope.allowed & Scope::kSets) == 0)
    return Error("0A000",
                 "set-returning functions are not allowed in " + std::string(scope.clause.starts_with("window ")
                                                                                 ? "window definitions"
                                                                             : scope.clause.empty() ? "this context"
                                                                                                    : scope.clause),
                 expr.position);
  ++sets_;
  last_set_position_ = expr.position;
  return out->function && BuildsUncheckedValues(*out->function) ? Ruled(std::move(out)) : ExprOr(std::move(out));
}

// CASE and COALESCE may leave a function out: how many rows there would be then is undefined.
Status ExpressionBinder::NoSets(int sets_before, std::string_view construct) const {
  if (sets_ == sets_before) return OkStatus();
  return Error("0A000", "set-returning functions are not allowed in " + std::string(construct), last_set_position_)
      .WithHint("You might be able to move the set-returning function into a LATERAL FROM item.");
}

StatusOr<ExprPtr> ExpressionBinder::SetFunctionOf(const P& expr, std::vector<ExprPtr> args) {
  const std::string& name = expr.names.back();
  if (name == "generate_series") return Series(expr, std::move(args));
  if (name == "generate_subscripts") return Subscripts(expr, args);
  if (name == "_pg_expandarray") return ExpandedArray(expr, args);
  const auto overloads = options_.functions.Overloads(name);
  if (std::any_of(overloads.begin(), overloads.end(), [](const sql::Function* f) { return f->rows != nullptr; }))
    return RowsOf(name, expr, std::move(args));
  ExprPtr array;
  if (name == "unnest") {
    if (args.size() != 1) return NoSuchFunction(expr, args);
    array = args[0];
    if (const Oid ranges = RangeArrayOf(BaseTypeOf(array->type.oid)); ranges != oid::kInvalid) {
      auto all = std::make_shared<Expr>();
      all->kind = Expr::Kind::kFunction;
      all->type = {ranges, -1};
      all->function = &MultirangeToArray();
      all->args = {std::move(array)};
      all->position = expr.position;
      array = std::move(all);
    }
  } else {
    const std::string_view maker = name == "string_to_table"         ? "string_to_array"
                                   : name == "regexp_split_to_table" ? "regexp_split_to_array"
                                                                     : "regexp_matches";
    ASSIGN_OR_RETURN(array, CallFunction(maker, args, expr.position));
  }
  if (array->type.oid == oid::kUnknown)
    return Error("42725", "function unnest(unknown) is not unique", expr.position)
        .WithHint("Could not choose a best candidate function. You might need to add explicit type casts.");
  // The rows of regexp_matches are arrays themselves.
  const bool rows_are_arrays = name == "regexp_matches";
  const Type type{rows_are_arrays ? array->type.oid : ElementTypeOf(array->type.oid)};
  if (type.oid == oid::kInvalid) return NoSuchFunction(expr, args);
  return SetExpr(SetFunction::kElements, type, {std::move(array)}, expr);
}

// A call of a function that has `rows`. Several outputs make one row, unless FROM takes them apart.
StatusOr<ExprPtr> ExpressionBinder::RowsOf(std::string_view name, const P& expr, std::vector<ExprPtr> args) {
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  auto resolved = ResolveFunction(options_.functions, name, types);
  if (!resolved.ok()) return At(resolved.status(), expr.position);
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], Coerce(args[i], {resolved->argument_types[i]}, CastContext::kImplicit));
  }
  auto out = SetExpr(SetFunction::kRows, {resolved->result}, std::move(args), expr);
  out->function = resolved->function;
  required_.Call(*out->function);
  return ExprPtr(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::Series(const P& expr, std::vector<ExprPtr> args) {
  if (args.size() != 2 && args.size() != 3) return NoSuchFunction(expr, args);
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  auto common = CommonType(options_.functions, std::span(types).first(2), "generate_series");
  if (!common.ok()) return NoSuchFunction(expr, args);
  Oid type = *common;
  Oid step = type;
  if (type == oid::kDate) type = oid::kTimestamptz;
  if (type == oid::kTimestamp || type == oid::kTimestamptz) {
    step = oid::kInterval;
    if (args.size() == 2) return NoSuchFunction(expr, args);
  } else if (args.size() == 3) {
    common = CommonType(options_.functions, types, "generate_series");
    if (!common.ok()) return NoSuchFunction(expr, args);
    type = step = *common;
  }
  const bool open =
      std::all_of(types.begin(), types.end(), [](Oid t) { return t == oid::kUnknown || t == oid::kInt2; });
  if (open) {
    std::string list;
    for (const Oid t : types) list += (list.empty() ? "" : ", ") + std::string(TypeName(t));
    return Error("42725", "function generate_series(" + list + ") is not unique", expr.position)
        .WithHint("Could not choose a best candidate function. You might need to add explicit type casts.");
  }
  if (step != oid::kInterval && type != oid::kInt4 && type != oid::kInt8 && type != oid::kNumeric)
    return NoSuchFunction(expr, args);
  for (size_t i = 0; i < args.size(); ++i) {
    if (!CanCast(options_.functions, types[i], i == 2 ? step : type, CastContext::kImplicit) &&
        types[i] != oid::kUnknown)
      return NoSuchFunction(expr, args);
    ASSIGN_OR_RETURN(args[i], Coerce(args[i], {i == 2 ? step : type}, CastContext::kImplicit));
  }
  auto out = SetExpr(SetFunction::kSeries, {type}, std::move(args), expr);
  if (step == oid::kInterval) {
    const sql::Operator* plus = options_.functions.ExactOperator("+", type, oid::kInterval);
    if (!plus) return At(UnsupportedError("generate_series of " + std::string(TypeName(type))), expr.position);
    out->function = plus->function;
  }
  return ExprPtr(std::move(out));
}

// information_schema._pg_expandarray, by which drivers read keys: the elements x of an array and their numbers n. The
// modifier of such a row's type is the type of x; Field knows it by that.
StatusOr<ExprPtr> ExpressionBinder::ExpandedArray(const P& expr, const std::vector<ExprPtr>& args) {
  const Oid element = args.size() == 1 ? ElementTypeOf(args[0]->type.oid) : oid::kInvalid;
  if (element == oid::kInvalid) return NoSuchFunction(expr, args);
  ASSIGN_OR_RETURN(ExprPtr count, CallFunction("cardinality", args, expr.position));
  const ExprPtr one = MakeConstant({oid::kInt4}, Datum::Int(1));
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kFunction;
  out->type = {oid::kRecord, int32_t(element)};
  out->position = expr.position;
  out->function = &RecordConstructor();
  out->args = {SetExpr(SetFunction::kElements, {element}, args, expr),
               SetExpr(SetFunction::kSeries, {oid::kInt4}, {one, std::move(count)}, expr)};
  return ExprPtr(std::move(out));
}

// generate_subscripts(array, dimension [, reverse]): a series between the bounds of the array.
StatusOr<ExprPtr> ExpressionBinder::Subscripts(const P& expr, const std::vector<ExprPtr>& args) {
  if (args.size() != 2 && args.size() != 3) return NoSuchFunction(expr, args);
  const std::vector<ExprPtr> array(args.begin(), args.begin() + 2);
  std::vector<ExprPtr> ends;
  for (const char* bound : {"array_lower", "array_upper"}) {
    ASSIGN_OR_RETURN(ExprPtr end, CallFunction(bound, array, expr.position));
    ends.push_back(std::move(end));
  }
  if (args.size() == 3) {
    ASSIGN_OR_RETURN(const ExprPtr reverse, Coerce(args[2], {oid::kBool}, CastContext::kImplicit));
    const ExprPtr forward = MakeNot(reverse);
    const auto choose = [&](const ExprPtr& down, const ExprPtr& up) {
      auto out = std::make_shared<Expr>();
      out->kind = Expr::Kind::kCase;
      out->type = {oid::kInt4};
      out->args = {reverse, down, forward, up, MakeConstant({oid::kInt4}, Datum())};
      return out;
    };
    const auto step = [](int64_t value) { return MakeConstant({oid::kInt4}, Datum::Int(value)); };
    ends = {choose(ends[1], ends[0]), choose(ends[0], ends[1]), choose(step(-1), step(1))};
  }
  return ExprPtr(SetExpr(SetFunction::kSeries, {oid::kInt4}, std::move(ends), expr));
}

// Puts kProjectSet nodes over `relation` and their columns into `exprs`: one node for each depth of nesting, since
// functions of one depth advance together. `known` are those that lower nodes have computed already.
void StatementBinder::ExpandSets(RelationPtr& relation, std::span<ExprPtr* const> exprs, Expansions& known) {
  for (ExprPtr* const expr : exprs) *expr = ReplaceSets(*expr, known);
  while (true) {
    std::vector<ExprPtr> sets;
    for (ExprPtr* const expr : exprs) CollectInnermost(*expr, sets);
    if (sets.empty()) return;
    auto node = std::make_shared<Relation>();
    node->kind = Relation::Kind::kProjectSet;
    node->columns = relation->columns;
    Expansions here;
    for (const ExprPtr& set : sets) {
      SetCall& call = node->sets.emplace_back();
      call.kind = SetFunction(set->index);
      call.function_name = set->name;
      call.function = set->function;
      call.args = set->args;
      call.outputs = {{.id = NewColumn(), .name = set->name, .type = set->type}};
      node->columns.push_back(call.outputs[0]);
      here.emplace_back(set, MakeColumn(call.outputs[0].id, set->type, set->name));
    }
    node->inputs = {std::move(relation)};
    relation = std::move(node);
    for (ExprPtr* const expr : exprs) *expr = ReplaceSets(*expr, here);
    known.insert(known.end(), here.begin(), here.end());
  }
}

// The only row of INSERT's VALUES is like a select list: set-returning functions make several rows of it.
RelationPtr StatementBinder::ExpandRow(RelationPtr values) {
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  project->columns = std::exchange(values->columns, {});
  project->exprs = std::exchange(values->rows[0], {});
  std::vector<ExprPtr*> exprs;
  for (ExprPtr& expr : project->exprs) exprs.push_back(&expr);
  Expansions known;
  ExpandSets(values, exprs, known);
  project->inputs = {std::move(values)};
  return project;
}

}  // namespace orrery::sql
