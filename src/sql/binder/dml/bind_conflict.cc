// ON CONFLICT: which unique indexes its target means.
#include <algorithm>

#include "orrery/sql/binder/implication.h"
#include "orrery/sql/types/collation.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/index_binder.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {
namespace {

Status IsNoArbiter() {
  return {Code::kFailedPrecondition, "55000",
          "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters"};
}

bool Holds(const std::vector<ExprPtr>& exprs, const Expr& wanted) {
  return std::any_of(exprs.begin(), exprs.end(), [&](const ExprPtr& e) { return SameExpr(*e, wanted); });
}

const IndexExprs* ExprsOf(const BoundRowRules& rules, uint32_t index) {
  const auto found =
      std::find_if(rules.indexes.begin(), rules.indexes.end(), [&](const IndexExprs& e) { return e.index == index; });
  return found == rules.indexes.end() ? nullptr : &*found;
}

// COLLATE or an operator class, which the index must have for a column or an expression.
struct PartDemand {
  uint32_t ordinal = Table::KeyPart::kExpression;
  ExprPtr expr;
  uint32_t collation = 0;  // 0: any
  std::string_view operator_class;
};

// The classes of one family compare alike, and each type has a default family and at most one for patterns.
bool Satisfies(const Table& table, const Table::Index& index, const IndexExprs* exprs, const PartDemand& demand) {
  constexpr std::string_view kOfPatterns = "_pattern_ops";
  for (size_t i = 0; i < index.parts.size(); ++i) {
    if (index.parts[i].ordinal != demand.ordinal || (demand.expr && !SameExpr(*exprs->parts[i], *demand.expr)))
      continue;
    const IndexPart& part = index.descriptor.parts[i];
    const uint32_t own = demand.expr ? part.own_collation : table.columns()[demand.ordinal].collation;
    const uint32_t collation = part.collation != 0 ? part.collation : own != 0 ? own : kDefaultCollation;
    const bool has_class = demand.operator_class.empty() ||
                           demand.operator_class.ends_with(kOfPatterns) == part.operator_class.ends_with(kOfPatterns);
    if (has_class && (demand.collation == 0 || demand.collation == collation)) return true;
  }
  return false;
}

struct ConflictTarget {
  std::vector<PartDemand> demands;
  std::vector<uint32_t> columns;  // ordinals
  std::vector<ExprPtr> expressions;
  std::vector<ExprPtr> conjuncts;  // of its WHERE
};

// The index is over just these columns and expressions, in any order, and has all rows that the condition is about.
bool Matches(const Table& table, const Table::Index& index, const IndexExprs* exprs, const ConflictTarget& target) {
  if (!index.descriptor.unique && !index.descriptor.is_deferrable()) return false;
  for (const uint32_t ordinal : target.columns) {
    if (index.PositionOf(ordinal) < 0) return false;
  }
  std::vector<ExprPtr> computed;
  for (size_t i = 0; i < index.parts.size(); ++i) {
    if (index.parts[i].ordinal == Table::KeyPart::kExpression) {
      computed.push_back(exprs->parts[i]);
      if (!Holds(target.expressions, *computed.back())) return false;
    } else if (std::find(target.columns.begin(), target.columns.end(), index.parts[i].ordinal) ==
               target.columns.end()) {
      return false;
    }
  }
  for (const ExprPtr& wanted : target.expressions) {
    if (!Holds(computed, *wanted)) return false;
  }
  for (const PartDemand& demand : target.demands) {
    if (!Satisfies(table, index, exprs, demand)) return false;
  }
  return exprs == nullptr || !exprs->predicate || Implies(target.conjuncts, exprs->predicate);
}

}  // namespace

StatusOr<std::vector<uint32_t>> DmlBinder::Arbiters(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                                    const std::string& alias) {
  const Table& table = *insert.table;
  std::vector<uint32_t> out;
  if (!conflict.constraint.empty())
    return ArbiterOfConstraint(conflict, target_.through() ? *target_.through()->view() : table);
  ConflictTarget target;
  ASSIGN_OR_RETURN(Scope scope, target_.TargetRow(insert.table, alias, insert.new_row));
  for (const std::string& name : conflict.columns) {
    const auto column = std::ranges::find(scope.columns, name, &ScopeColumn::name);
    if (column == scope.columns.end())
      return context_.Error("42703", "column \"" + name + "\" does not exist", conflict.position);
    ExprPtr value = columns_.ColumnExpr(*column, -1);
    if (column->value) target.expressions.push_back(std::move(value));  // a view computes it
    else target.columns.push_back(uint32_t(std::ranges::find(insert.new_row, column->id) - insert.new_row.begin()));
  }
  scope.clause = "ON CONFLICT";
  for (size_t i = 0; i < conflict.expressions.size(); ++i) {
    const ParsedExpr& parsed = *conflict.expressions[i];
    ASSIGN_OR_RETURN(ExprPtr expr, expressions_.Bind(parsed, scope));
    PartDemand& demand = target.demands.emplace_back();
    demand.operator_class = conflict.operator_classes[i];
    if (!demand.operator_class.empty()) RETURN_IF_ERROR(CheckBtreeOperatorClass(demand.operator_class));
    const bool is_collated = parsed.kind == ParsedExpr::Kind::kCollate && expr->kind == Expr::Kind::kCast;
    if (is_collated) {
      demand.collation = expr->type.collation & ~kExplicitCollation;
      expr = ExprPtr(expr->args[0]);
    }
    if (is_collated || !demand.operator_class.empty()) context_.NeedVersion26();
    // As in an index, a column in parentheses is that column.
    const auto column =
        expr->kind == Expr::Kind::kColumn ? std::ranges::find(insert.new_row, expr->column) : insert.new_row.end();
    if (column != insert.new_row.end()) demand.ordinal = target.columns.emplace_back(column - insert.new_row.begin());
    else demand.expr = target.expressions.emplace_back(std::move(expr));
  }
  if (conflict.target_where) {
    ASSIGN_OR_RETURN(const ExprPtr where, expressions_.Bind(*conflict.target_where, scope));
    ASSIGN_OR_RETURN(const ExprPtr condition, coercer_.CoerceBool(where, "WHERE"));
    SplitConjuncts(condition, target.conjuncts);
  }
  for (uint32_t i = table.has_primary_key() ? 0 : 1; i < table.indexes.size(); ++i) {
    if (table.indexes[i].descriptor.is_pending() || table.indexes[i].descriptor.marks.incomplete) continue;
    const bool wanted = conflict.has_target
                            ? Matches(table, table.indexes[i], ExprsOf(insert.rules, i), target)
                            : table.indexes[i].descriptor.unique || table.indexes[i].descriptor.is_exclusion() ||
                                  table.indexes[i].descriptor.is_deferrable();
    if (wanted && (table.indexes[i].descriptor.is_deferrable() || table.indexes[i].descriptor.exclusion_deferrable))
      return IsNoArbiter();
    if (wanted) out.push_back(i);
  }
  // A dump creates a routine before the keys that its body relies on.
  if (out.empty() && conflict.has_target && !context_.mode().keeps)
    return context_.Error("42P10", "there is no unique or exclusion constraint matching the ON CONFLICT specification");
  return out;
}

StatusOr<std::vector<uint32_t>> DmlBinder::ArbiterOfConstraint(const ParsedOnConflict& conflict, const Table& table) {
  for (uint32_t i = 0; i < table.indexes.size(); ++i) {
    const IndexDescriptor& index = table.indexes[i].descriptor;
    if (index.constraint == IndexConstraint::kNone || index.name != conflict.constraint) continue;
    if (index.is_exclusion() && conflict.action == ParsedOnConflict::Action::kUpdate)
      return context_.Error("42809", "ON CONFLICT DO UPDATE not supported with exclusion constraints");
    if (index.is_deferrable() || index.exclusion_deferrable) return IsNoArbiter();
    for (const IndexPart& part : index.parts)
      context_.required().Need(context_.required().target(), privilege::kSelect, part.column_id);
    return std::vector<uint32_t>{i};
  }
  const TableDescriptor& d = table.descriptor;
  const auto is_named = [&](const auto& constraint) { return constraint.name == conflict.constraint; };
  if (std::any_of(d.checks.begin(), d.checks.end(), is_named) ||
      std::any_of(d.foreign_keys.begin(), d.foreign_keys.end(), is_named))
    return context_.Error("42809", "constraint in ON CONFLICT clause has no associated index");
  return context_.Error("42704",
                        "constraint \"" + conflict.constraint + "\" for table \"" + table.name() + "\" does not exist",
                        conflict.position);
}

}  // namespace orrery::sql
