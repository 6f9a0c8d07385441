// Set-returning functions. Bound they are kSet expressions; once it is known before or after which step of its query
// each is computed, kProjectSet nodes take their place.
#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/overloads.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/server_additions.h"
#include "orrery/sql/types/text_search.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"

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

}  // namespace

bool HasSet(const Expr& expr) {
  if (expr.kind == Expr::Kind::kSet) return true;
  return std::any_of(expr.args.begin(), expr.args.end(), [](const ExprPtr& arg) { return arg && HasSet(*arg); });
}

bool FunctionResolver::ReturnsSet(std::string_view name) const {
  static constexpr std::string_view kNames[] = {
      "generate_series",       "unnest",         "generate_subscripts", "string_to_table",
      "regexp_split_to_table", "regexp_matches", "_pg_expandarray"};
  if (std::ranges::find(kNames, name) != std::end(kNames)) return true;
  const auto overloads = Overloads(name);
  return std::any_of(overloads.begin(), overloads.end(), [](const sql::Function* f) { return f->rows != nullptr; });
}

StatusOr<ExprPtr> FunctionResolver::SetFunctionOf(const ParsedExpr& expr, std::vector<ExprPtr> args) {
  const std::string& name = expr.names.back();
  if (name == "generate_series" && args.size() == 4) return RowsOf(kSeriesInZone, expr, std::move(args));
  if (name == "generate_series") return Series(expr, std::move(args));
  if (name == "pg_get_publication_tables" && expr.variadic) return RowsOf(kTablesOfPublications, expr, std::move(args));
  if (name == "generate_subscripts") return Subscripts(expr, args);
  if (name == "_pg_expandarray") return ExpandedArray(expr, args);
  const auto overloads = Overloads(name);
  if (std::any_of(overloads.begin(), overloads.end(), [](const sql::Function* f) { return f->rows != nullptr; }))
    return RowsOf(name, expr, std::move(args));
  ExprPtr array;
  if (name == "unnest") {
    if (args.size() != 1) return NoSuchFunction(expr, args);
    if (BaseTypeOf(args[0]->type.oid) == kTsVector) return RowsOf("tsvector_unnest", expr, std::move(args));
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
    return context_.Error("42725", "function unnest(unknown) is not unique", expr.position)
        .WithHint("Could not choose a best candidate function. You might need to add explicit type casts.");
  // The rows of regexp_matches are arrays themselves.
  const bool rows_are_arrays = name == "regexp_matches";
  const Type type{rows_are_arrays ? array->type.oid : ElementTypeOf(array->type.oid), -1, array->type.collation};
  if (type.oid == oid::kInvalid) return NoSuchFunction(expr, args);
  return SetExpr(SetFunction::kElements, type, {std::move(array)}, expr);
}

// A call of a function that has `rows`. Several outputs make one row, unless FROM takes them apart.
StatusOr<ExprPtr> FunctionResolver::RowsOf(std::string_view name, const ParsedExpr& expr, std::vector<ExprPtr> args) {
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  auto resolved = ChooseFunction(name, types);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {resolved->argument_types[i]}, CastContext::kImplicit));
  }
  if (context_.mode().notes != nullptr) context_.mode().notes->Called(expr, resolved->function);
  auto out = SetExpr(SetFunction::kRows, {resolved->result}, std::move(args), expr);
  out->function = resolved->function;
  context_.NoteCall(*out->function);
  return ExprPtr(std::move(out));
}

StatusOr<ExprPtr> FunctionResolver::Series(const ParsedExpr& expr, std::vector<ExprPtr> args) {
  if (args.size() != 2 && args.size() != 3) return NoSuchFunction(expr, args);
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  std::vector<std::vector<Oid>> signatures;
  for (const Oid number : {oid::kInt4, oid::kInt8, oid::kNumeric}) signatures.emplace_back(args.size(), number);
  for (const Oid time : {oid::kTimestamp, oid::kTimestamptz})
    if (args.size() == 3) signatures.push_back({time, time, oid::kInterval});
  const std::vector<size_t> best = BestSignatures(context_.options().functions, signatures, types);
  if (best.empty()) return NoSuchFunction(expr, args);
  if (best.size() > 1) {
    std::string list;
    for (const Oid t : types) list += (list.empty() ? "" : ", ") + std::string(TypeName(t));
    return context_.Error("42725", "function generate_series(" + list + ") is not unique", expr.position)
        .WithHint("Could not choose a best candidate function. You might need to add explicit type casts.");
  }
  const std::vector<Oid>& chosen = signatures[best[0]];
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {chosen[i]}, CastContext::kImplicit));
  }
  const Oid type = chosen[0];
  auto out = SetExpr(SetFunction::kSeries, {type}, std::move(args), expr);
  if (chosen.back() == oid::kInterval) {
    const sql::Operator* plus = context_.options().functions.ExactOperator("+", type, oid::kInterval);
    if (!plus) return context_.At(UnsupportedError("generate_series of " + std::string(TypeName(type))), expr.position);
    out->function = plus->function;
  }
  return ExprPtr(std::move(out));
}

// information_schema._pg_expandarray, by which drivers read keys: the elements x of an array and their numbers n. The
// modifier of such a row's type is the type of x; Field knows it by that.
StatusOr<ExprPtr> FunctionResolver::ExpandedArray(const ParsedExpr& expr, const std::vector<ExprPtr>& args) {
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
StatusOr<ExprPtr> FunctionResolver::Subscripts(const ParsedExpr& expr, const std::vector<ExprPtr>& args) {
  if (args.size() != 2 && args.size() != 3) return NoSuchFunction(expr, args);
  const std::vector<ExprPtr> array(args.begin(), args.begin() + 2);
  std::vector<ExprPtr> ends;
  for (const char* bound : {"array_lower", "array_upper"}) {
    ASSIGN_OR_RETURN(ExprPtr end, CallFunction(bound, array, expr.position));
    ends.push_back(std::move(end));
  }
  if (args.size() == 3) {
    ASSIGN_OR_RETURN(const ExprPtr reverse, coercer_.Coerce(args[2], {oid::kBool}, CastContext::kImplicit));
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

}  // namespace orrery::sql
