#include "orrery/sql/catalog/changeable_views.h"

#include <algorithm>
#include <charconv>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/special_form.h"

namespace orrery::sql {

namespace {

// Whether the expression has a call that `wanted` is true of, outside of subqueries.
bool HasCall(const ParsedExpr& expr, const std::function<bool(const ParsedExpr&)>& wanted) {
  if (expr.kind == ParsedExpr::Kind::kFunction && wanted(expr)) return true;
  return std::any_of(expr.args.begin(), expr.args.end(),
                     [&](const ParsedExprPtr& arg) { return arg && HasCall(*arg, wanted); });
}

}  // namespace

std::string_view HindranceTo(const ParsedSelect& query, const FunctionCatalog& functions,
                             const std::function<bool(const ParsedExpr& call)>& returns_set) {
  const auto returns = [&](const std::function<bool(const ParsedExpr&)>& wanted) {
    return std::any_of(query.targets.begin(), query.targets.end(),
                       [&](const ParsedTarget& target) { return HasCall(*target.expr, wanted); });
  };
  const auto is_aggregate = [&](const ParsedExpr& call) {
    if (!call.text.empty()) return !call.over && SpecialForm::Decode(call.text).is_aggregate();
    const auto overloads = functions.Overloads(call.names.back());
    return !call.over && std::any_of(overloads.begin(), overloads.end(),
                                     [](const Function* f) { return f->kind == FunctionKind::kAggregate; });
  };
  if (query.distinct) return "Views containing DISTINCT are not automatically updatable.";
  if (!query.group_by.empty() || !query.grouping_sets.empty())
    return "Views containing GROUP BY are not automatically updatable.";
  if (query.having) return "Views containing HAVING are not automatically updatable.";
  if (query.set_operation != SetOperation::kNone)
    return "Views containing UNION, INTERSECT, or EXCEPT are not automatically updatable.";
  if (!query.ctes.empty()) return "Views containing WITH are not automatically updatable.";
  if (query.limit || query.offset) return "Views containing LIMIT or OFFSET are not automatically updatable.";
  if (returns(is_aggregate)) return "Views that return aggregate functions are not automatically updatable.";
  if (returns([](const ParsedExpr& call) { return call.over != nullptr; }))
    return "Views that return window functions are not automatically updatable.";
  if (returns(returns_set)) return "Views that return set-returning functions are not automatically updatable.";
  if (query.from.size() != 1 || query.from[0]->kind != ParsedFrom::Kind::kTable || query.from[0]->table.schema.empty())
    return "Views that do not select from a single table or view are not automatically updatable.";
  return query.from[0]->sample_method.empty() ? "" : "Views containing TABLESAMPLE are not automatically updatable.";
}

int ChangesOf(const Table& relation, const FunctionCatalog& functions,
              const std::function<const Table*(DescriptorId)>& find) {
  constexpr int kAll = 1 << 2 | 1 << 3 | 1 << 4;  // 1 << CmdType
  constexpr int kLevelsMax = 100;
  int by_rules = 0;
  const Table* at = &relation;
  for (int level = 0; at && at->is_view() && level < kLevelsMax; ++level) {
    for (const RuleDescriptor& rule : at->descriptor.rules) {
      if (rule.replaces_statement())
        by_rules |= rule.event == TriggerEvent::kUpdate   ? 1 << 2
                    : rule.event == TriggerEvent::kInsert ? 1 << 3
                                                          : 1 << 4;
    }
    const auto query = ParseQuery(at->descriptor.view.query_sql);
    if (!query.ok() || !HindranceTo(**query, functions, [](const ParsedExpr&) { return false; }).empty())
      return by_rules;
    const std::string& name = (*query)->from[0]->table.name;
    uint64_t id = 0;
    std::from_chars(name.data(), name.data() + name.size(), id);
    at = find(DescriptorId(id));
  }
  const bool is_table = at && !at->virtual_table && at->descriptor.kind == RelationKind::kTable;
  return is_table ? kAll : by_rules;
}

}  // namespace orrery::sql
