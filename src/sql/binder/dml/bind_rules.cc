// What a table asks of its rows: CHECK constraints, generated columns, index expressions, foreign keys.
#include <algorithm>

#include "sql/binder/statement_binder.h"

namespace orrery::sql {

// A row's columns by their bare names, as the catalog's expressions have them.
Scope StatementBinder::StoredScope(const Table& table, std::span<const ColumnId> row, std::string_view clause) {
  Scope scope;
  scope.clause = clause;
  for (size_t i = 0; i < row.size(); ++i) {
    const ColumnDescriptor& column = table.columns()[i];
    if (column.hidden) continue;  // a user's column may have the same name
    scope.columns.push_back({.table = "", .name = column.name, .id = row[i], .type = column.full_type()});
  }
  return scope;
}

StatusOr<std::vector<BoundCheck>> StatementBinder::Checks(const Table& table, std::span<const ColumnId> row) {
  std::vector<BoundCheck> out;
  const Scope scope = StoredScope(table, row, "check constraints");
  for (const CheckDescriptor& check : table.descriptor.checks) {
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(check.sql));
    ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, scope));
    ASSIGN_OR_RETURN(ExprPtr condition, CoerceBool(expr, "CHECK"));
    out.push_back({std::move(condition), check.name});
  }
  // PostgreSQL tests them by their names: a row that breaks several is told the first.
  std::sort(out.begin(), out.end(), [](const BoundCheck& a, const BoundCheck& b) { return a.name < b.name; });
  return out;
}

StatusOr<std::vector<IndexExprs>> StatementBinder::IndexExpressions(const Table& table,
                                                                    std::span<const ColumnId> row) {
  std::vector<IndexExprs> out;
  for (uint32_t i = 0; i < table.indexes.size(); ++i) {
    const Table::Index& index = table.indexes[i];
    if (index.is_plain()) continue;
    IndexExprs& exprs = out.emplace_back();
    exprs.index = i;
    for (const IndexPart& part : index.descriptor.parts) {
      ExprPtr& expr = exprs.parts.emplace_back();
      if (part.column_id != 0) continue;
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(part.expression_sql));
      ASSIGN_OR_RETURN(expr, Bind(*parsed, StoredScope(table, row, "index expressions")));
    }
    if (index.descriptor.predicate_sql.empty()) continue;
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(index.descriptor.predicate_sql));
    ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, StoredScope(table, row, "index predicates")));
    ASSIGN_OR_RETURN(exprs.predicate, CoerceBool(expr, "WHERE"));
  }
  return out;
}

StatusOr<TablePtr> StatementBinder::UseTable(DescriptorId id) {
  for (const TableUse& use : uses_)
    if (use.table->id() == id) return use.table;
  ASSIGN_OR_RETURN(const TableUse use, options_.catalog.FindTableById(context_, id));
  if (!use.table) return InternalError("table " + ToString(id) + " of a foreign key is missing");
  uses_.push_back(use);
  return use.table;
}

// The tables at the other ends; as many as there are, since a plan is made for versions of them.
Status StatementBinder::ForeignKeys(const TablePtr& table, BoundRowRules& out) {
  const auto& own = table->descriptor.foreign_keys;
  for (uint32_t i = 0; i < own.size(); ++i) {
    ASSIGN_OR_RETURN(TablePtr parent, own[i].parent == table->id() ? table : UseTable(own[i].parent));
    out.references.push_back({table, std::move(parent), i});
  }
  for (const ReferenceDescriptor& reference : table->descriptor.referenced_by) {
    ASSIGN_OR_RETURN(const TablePtr child, reference.child == table->id() ? table : UseTable(reference.child));
    const auto& keys = child->descriptor.foreign_keys;
    for (uint32_t i = 0; i < keys.size(); ++i)
      if (keys[i].id == reference.foreign_key) out.referenced_by.push_back({child, table, i});
  }
  return OkStatus();
}

StatusOr<BoundRowRules> StatementBinder::RowRules(const TablePtr& table, std::span<const ColumnId> row,
                                                  RowChange change) {
  BoundRowRules out;
  std::optional<Requirements::Uncalled> uncalled;
  if (change == RowChange::kDelete) uncalled.emplace(required_);  // PostgreSQL leaves the entries to VACUUM
  ASSIGN_OR_RETURN(out.indexes, IndexExpressions(*table, row));
  if (change != RowChange::kMove) RETURN_IF_ERROR(ForeignKeys(table, out));
  if (change == RowChange::kDelete) return out;
  for (uint32_t i = 1; i < table->indexes.size() && change != RowChange::kMove; ++i) {
    const Table::Index& index = table->indexes[i];
    // With the primary key in it there are no duplicates.
    const bool has_key = std::all_of(table->key().begin(), table->key().end(),
                                     [&](const Table::KeyPart& part) { return index.PositionOf(part.ordinal) >= 0; });
    if (index.descriptor.is_deferrable() && !has_key) out.unique_keys.push_back({table, table, i});
  }
  ASSIGN_OR_RETURN(out.checks, Checks(*table, row));
  for (uint32_t i = 0; i < table->columns().size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (column.generated != Generated::kStored || !column.default_sql) continue;
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(*column.default_sql));
    ASSIGN_OR_RETURN(const ExprPtr expr, Bind(*parsed, StoredScope(*table, row, "column generation expressions")));
    BoundAssignment& assignment = out.generated.emplace_back();
    assignment.ordinal = i;
    ASSIGN_OR_RETURN(assignment.expr, Assign(expr, column, -1));
  }
  return out;
}

}  // namespace orrery::sql
