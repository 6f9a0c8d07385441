// Ordered-set aggregates: percentile_cont(0.5) WITHIN GROUP (ORDER BY x), rank(7) WITHIN GROUP (ORDER BY x).
#include <algorithm>

#include "orrery/sql/types/field_collations.h"
#include "orrery/sql/types/ordered_set.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

// The function is found by the types of the direct arguments and of the order.
StatusOr<ExprPtr> ExpressionBinder::WithinGroup(const ParsedExpr& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  AggregateCall call;
  std::vector<Oid> types;
  Scope inner = scope;
  inner.in_aggregate = true;
  for (const ParsedExprPtr& arg : expr.args) {
    ASSIGN_OR_RETURN(ExprPtr bound, Bind(*arg, inner));
    types.push_back(bound->type.oid);
    call.args.push_back(std::move(bound));
  }
  for (const ParsedSortItem& item : expr.order_by) {
    ASSIGN_OR_RETURN(ExprPtr key, Bind(*item.expr, inner));
    types.push_back(key->type.oid);
    call.order_by.push_back({std::move(key), DirectionOf(item), NullsOf(item)});
  }
  const auto overloads = functions_.Overloads(name);
  const auto is_aggregate = [](const sql::Function* f) { return f->kind == FunctionKind::kAggregate; };
  const bool ordered_set = std::any_of(overloads.begin(), overloads.end(),
                                       [](const sql::Function* f) { return OrderedSetOf(*f).has_value(); });
  if (!ordered_set && std::any_of(overloads.begin(), overloads.end(), is_aggregate))
    return context_.Error("42809", name + " is not an ordered-set aggregate, so it cannot have WITHIN GROUP",
                          expr.position);
  const auto resolved = functions_.ChooseFunction(name, types);
  if (!resolved.ok()) return context_.At(resolved.status(), expr.position);
  const auto set = OrderedSetOf(*resolved->function);
  if (!set)
    return context_.Error("42809", "WITHIN GROUP specified, but " + name + " is not an aggregate function",
                          expr.position);
  if (expr.over)
    return context_.Error("0A000", "OVER is not supported for ordered-set aggregate " + name, expr.position);
  call.function = resolved->function;
  const size_t direct = call.args.size();
  std::vector<ExprPtr> all = call.args;
  for (const SortKey& key : call.order_by) all.push_back(key.expr);
  if (IsHypothetical(*set) && direct != call.order_by.size())
    return functions_.NoSuchFunction(expr, all).WithHint(
        "To use the hypothetical-set aggregate " + name + ", the number of hypothetical direct arguments (here " +
        std::to_string(direct) + ") must match the number of ordering columns (here " +
        std::to_string(call.order_by.size()) + ").");
  for (size_t i = 0; i < types.size(); ++i) {
    types[i] = resolved->argument_types[i];
    if (IsHypothetical(*set)) {  // the row compares with the others
      const ExprPtr pair[] = {call.order_by[i % direct].expr, call.args[i % direct]};
      ASSIGN_OR_RETURN(types[i], coercer_.CommonTypeOf(pair, "WITHIN GROUP"));
    }
  }
  Type type{resolved->result};
  if (IsCollatable(type.oid)) type.collation = collations_.MergedCollation(all) & ~kExplicitCollation;
  for (size_t i = 0; i < types.size(); ++i) {
    ExprPtr& value = i < direct ? call.args[i] : call.order_by[i - direct].expr;
    ASSIGN_OR_RETURN(value, coercer_.Coerce(value, {types[i]}, CastContext::kImplicit));
    if (i >= direct) {
      ASSIGN_OR_RETURN(value, collations_.Ordered(std::move(value)));
    }
  }
  const bool returns_key = !IsHypothetical(*set) && call.order_by[0].expr->function == &DefaultFieldCollation();
  ASSIGN_OR_RETURN(ExprPtr result, AddAggregate(expr, std::move(call), type, scope));
  return returns_key ? WithFieldCollation(result, 0) : result;
}

}  // namespace orrery::sql
