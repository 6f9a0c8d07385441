#include "sql/optimizer/properties.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <utility>

#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/collation.h"
#include "sql/optimizer/keys.h"

namespace orrery::sql::optimizer {
namespace {

void AddFixedColumns(const Conjuncts& conjuncts, const Relation& relation, ColumnSet& out) {
  const ColumnSet columns = Outputs(relation);
  for (const ExprPtr& e : conjuncts)
    if (const ExprPtr fixed = FixedColumn(*e, columns)) out.insert(Plain(fixed)->column);
}

bool HasUniqueIndexOn(const Relation& scan, const ColumnSet& columns) {
  if (scan.table->virtual_table || (scan.members && !scan.table->descriptor.is_partitioned())) return false;
  for (uint32_t i = 0; i < scan.table->indexes.size(); ++i) {
    const Table::Index& index = scan.table->indexes[i];
    bool is_covered =
        index.descriptor.unique && !index.descriptor.marks.incomplete && index.is_plain() && IsUsable(scan, {}, i);
    for (size_t part = 0; part < index.parts.size() && is_covered; ++part) {
      const ExprPtr column = PartExpr(scan, i, part);
      is_covered = column && columns.contains(column->column);
    }
    if (is_covered) return true;
  }
  return false;
}

bool KeepsLeftValues(const Relation& join) { return join.join != JoinType::kRight && join.join != JoinType::kFull; }

// Its rows are some of those of its first input.
bool SelectsRows(const Relation& r) {
  return r.kind == Relation::Kind::kFilter || r.kind == Relation::Kind::kSort || r.kind == Relation::Kind::kLimit ||
         r.kind == Relation::Kind::kDistinct || r.kind == Relation::Kind::kWindow || r.kind == Relation::Kind::kWith;
}

}  // namespace

bool IsEquivalence(const Expr& condition) {
  if (!IsOperator(condition, "=") || !condition.op->merges || LacksCollation(condition)) return false;
  if (IsNondeterministic(condition.args[0]->type.oid)) return false;
  const Operator& op = *condition.op;
  if (MayBeUnlike(condition.args[0]->type.oid) || MayBeUnlike(condition.args[1]->type.oid)) return false;
  return op.left == op.right || (IsIntegral(op.left) && IsIntegral(op.right));
}

ExprPtr FixedColumn(const Expr& condition, const ColumnSet& columns) {
  if (!IsEquivalence(condition)) return nullptr;
  for (size_t side = 0; side < 2; ++side) {
    const Expr& column = *Plain(condition.args[side]);
    const ExprPtr& value = condition.args[1 - side];
    if (column.kind == Expr::Kind::kColumn && columns.contains(column.column) && IsMovable(value) &&
        !Intersects(Reads(value), columns))
      return condition.args[side];
  }
  return nullptr;
}

bool IsUniqueOn(const Relation& r, ColumnSet columns) {
  const auto has = [&](ColumnId id) { return columns.contains(id); };
  switch (r.kind) {
    case Relation::Kind::kScan: return HasUniqueIndexOn(r, columns);
    case Relation::Kind::kValues: return r.rows.size() <= 1;
    case Relation::Kind::kFilter: AddFixedColumns(ConjunctsOf(r.condition), *r.inputs[0], columns); break;
    case Relation::Kind::kProject:
      for (size_t i = 0; i < r.columns.size(); ++i) {
        const Expr& value = *Plain(r.exprs[i]);
        if (has(r.columns[i].id) && value.kind == Expr::Kind::kColumn) columns.insert(value.column);
      }
      return IsUniqueOn(*r.inputs[0], std::move(columns));
    case Relation::Kind::kAggregate:
      return r.grouping_sets.empty() &&
             std::ranges::all_of(std::span(r.columns).first(r.exprs.size()), has, &RelationColumn::id);
    case Relation::Kind::kDistinct:
      if (std::ranges::all_of(r.on, has)) return true;
      break;
    case Relation::Kind::kLimit:
      if (r.limit && r.sort_keys.empty() && SameExpr(*r.limit, *MakeCount(1))) return true;
      break;
    case Relation::Kind::kSetOp: return !r.set_all && std::ranges::all_of(r.columns, has, &RelationColumn::id);
    case Relation::Kind::kJoin:
      return KeepsLeftValues(r) &&
             (ReturnsLeftOnly(r.join) || MatchesAtMostOnce(*r.inputs[1], ConjunctsOf(r.condition))) &&
             IsUniqueOn(*r.inputs[0], std::move(columns));
    default: break;
  }
  return SelectsRows(r) && IsUniqueOn(*r.inputs[0], std::move(columns));
}

bool MatchesAtMostOnce(const Relation& relation, const Conjuncts& conjuncts) {
  ColumnSet fixed;
  AddFixedColumns(conjuncts, relation, fixed);
  return IsUniqueOn(relation, std::move(fixed));
}

bool IsNeverNull(const Relation& r, const ExprPtr& value) {
  const ExprPtr& plain = Plain(value);
  if (plain->kind != Expr::Kind::kColumn) return IsConstant(*plain) && !plain->value.is_null();
  const auto i = size_t(std::ranges::find(r.columns, plain->column, &RelationColumn::id) - r.columns.begin());
  if (i == r.columns.size()) return false;
  switch (r.kind) {
    case Relation::Kind::kScan: return !r.table->virtual_table && r.table->columns()[r.ordinals[i]].not_null;
    case Relation::Kind::kProject: return IsNeverNull(*r.inputs[0], r.exprs[i]);
    case Relation::Kind::kJoin:
      return (KeepsLeftValues(r) && IsNeverNull(*r.inputs[0], plain)) ||
             (r.join == JoinType::kInner && IsNeverNull(*r.inputs[1], plain));
    default: return SelectsRows(r) && IsNeverNull(*r.inputs[0], plain);
  }
}

bool IsSortedByQuery(const Relation& r) {
  if (r.kind == Relation::Kind::kSort) return true;
  const bool keeps_order = SelectsRows(r) || r.kind == Relation::Kind::kProject || r.kind == Relation::Kind::kLock ||
                           r.kind == Relation::Kind::kProjectSet;
  return keeps_order && !r.inputs.empty() && IsSortedByQuery(*r.inputs[0]);
}

Conjuncts PassedConditions(const Relation& r) {
  const bool joins = r.kind == Relation::Kind::kJoin && KeepsLeftValues(r);
  const bool projects = r.kind == Relation::Kind::kProject || r.kind == Relation::Kind::kProjectSet;
  if (r.inputs.empty() || !(joins || projects || SelectsRows(r))) return {};
  Conjuncts passed = PassedConditions(*r.inputs[0]);
  if (r.kind == Relation::Kind::kFilter) SplitConjuncts(r.condition, passed);
  if (joins && r.join == JoinType::kInner) return Concatenated(std::move(passed), PassedConditions(*r.inputs[1]));
  return passed;
}

}  // namespace orrery::sql::optimizer
