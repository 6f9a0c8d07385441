// Resolves the function of a window call: a built-in window function or an aggregate.
#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/json_casts.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {

namespace {

struct Named {
  std::string_view name;
  WindowFunction kind;
  size_t arguments_min;
  size_t arguments_max;
};

constexpr Named kWindowFunctions[] = {
    {"row_number", WindowFunction::kRowNumber, 0, 0},
    {"rank", WindowFunction::kRank, 0, 0},
    {"dense_rank", WindowFunction::kDenseRank, 0, 0},
    {"percent_rank", WindowFunction::kPercentRank, 0, 0},
    {"cume_dist", WindowFunction::kCumeDist, 0, 0},
    {"ntile", WindowFunction::kNtile, 1, 1},
    {"lag", WindowFunction::kLag, 1, 3},
    {"lead", WindowFunction::kLead, 1, 3},
    {"first_value", WindowFunction::kFirstValue, 1, 1},
    {"last_value", WindowFunction::kLastValue, 1, 1},
    {"nth_value", WindowFunction::kNthValue, 2, 2},
};

}  // namespace

bool FunctionResolver::IsWindowFunction(std::string_view name) {
  return std::any_of(std::begin(kWindowFunctions), std::end(kWindowFunctions),
                     [&](const Named& n) { return n.name == name; });
}

// Sets kind, arguments and type of the call.
Status FunctionResolver::WindowFunctionOf(const ParsedExpr& expr, std::vector<ExprPtr>& args, WindowCall& call) {
  const std::string& name = expr.names.back();
  const auto* named = std::find_if(std::begin(kWindowFunctions), std::end(kWindowFunctions),
                                   [&](const Named& n) { return n.name == name; });
  if (named != std::end(kWindowFunctions) && args.size() >= named->arguments_min &&
      args.size() <= named->arguments_max) {
    call.kind = named->kind;
    Type type{oid::kInt8};
    if (call.kind == WindowFunction::kPercentRank || call.kind == WindowFunction::kCumeDist) type = {oid::kFloat8};
    if (call.kind == WindowFunction::kNtile) type = {oid::kInt4};
    for (size_t i = 0; i < args.size(); ++i) {
      const bool value = call.kind != WindowFunction::kNtile && i != 1;
      if (!value) {
        ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {oid::kInt4}, CastContext::kImplicit));
      } else if (i == 0) {
        if (args.size() == 3) continue;  // the default may give the value its type
        ASSIGN_OR_RETURN(args[0], coercer_.KnownType(args[0]));
      } else {
        const std::vector<ExprPtr> both = {args[0], args[2]};
        ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(both, name));
        ASSIGN_OR_RETURN(args[0], coercer_.Coerce(args[0], {common}, CastContext::kImplicit));
        ASSIGN_OR_RETURN(args[2], coercer_.Coerce(args[2], {common}, CastContext::kImplicit));
      }
      if (value) type = {args[0]->type.oid, -1, collations_.MergedCollation(args)};
    }
    if (expr.filter)
      return context_.Error("0A000", "FILTER is not implemented for non-aggregate window functions", expr.position);
    call.args = std::move(args);
    call.output = {.id = context_.NewColumn(), .name = name, .type = type};
    return OkStatus();
  }
  std::vector<Oid> types;
  for (const ExprPtr& arg : args) types.push_back(arg->type.oid);
  auto resolved = ChooseFunction(name, types);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  call.function = resolved->function;
  context_.NoteCall(*call.function);
  if (call.function->kind == FunctionKind::kAggregate && args.empty() && !expr.star)
    return context_.Error("42809", name + "(*) must be used to call a parameterless aggregate function", expr.position);
  if (call.function->kind != FunctionKind::kAggregate)
    return context_.Error(
        "42809", "OVER specified, but " + name + " is not a window function nor an aggregate function", expr.position);
  if (!call.function->aggregate) return context_.At(UnsupportedError("aggregate " + name), expr.position);
  for (size_t i = 0; i < args.size(); ++i) {
    ASSIGN_OR_RETURN(args[i], coercer_.Coerce(args[i], {resolved->argument_types[i]}, CastContext::kImplicit));
  }
  if (context_.mode().folds) AddJsonCasts(context_, *call.function, args);
  Type type{resolved->result};
  call.function = collations_.CollatedAggregate(call.function, args, type);
  call.args = std::move(args);
  call.output = {.id = context_.NewColumn(), .name = name, .type = type};
  return OkStatus();
}

}  // namespace orrery::sql
