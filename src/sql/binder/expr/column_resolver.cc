#include "sql/binder/expr/column_resolver.h"

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/storage_parameters.h"
#include "sql/binder/expr/expr_nodes.h"

namespace orrery::sql {

StatusOr<ExprPtr> ColumnResolver::Column(const ParsedExpr& expr, const Scope& scope) {
  if (expr.star) return StoredWholeRow(expr, scope);
  for (const ScopeColumn& column : scope.system_columns) {
    const bool is_of_table = expr.names.size() == 1 ? scope.tables.size() < 2 : expr.names.rbegin()[1] == column.table;
    if (!is_of_table || column.name != expr.names.back()) continue;
    context_.NeedVersion26();
    return ColumnExpr(column, expr.position);
  }
  return expr.names.size() > 1 ? QualifiedColumn(expr, scope) : PlainColumn(expr, scope);
}

ExprPtr ColumnResolver::ColumnExpr(const ScopeColumn& column, int position) {
  context_.required().Need(column.mention, privilege::kSelect, column.number);
  auto out = std::make_shared<Expr>(*column.Reference());
  out->position = position;
  return out;
}

StatusOr<ExprPtr> ColumnResolver::PlainColumn(const ParsedExpr& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  for (const Scope* level = &scope; level; level = level->parent) {
    const ScopeColumn* found = nullptr;
    for (const ScopeColumn& column : level->columns) {
      if (column.name != name || column.merged || column.access == Reach::kHidden) continue;
      if (found && found->id != column.id)
        return context_.Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      found = &column;
    }
    if (found && found->access == Reach::kBadLateral) return BadLateral(found->table, expr.position);
    if (found) return ColumnExpr(*found, expr.position);
    const ScopeTable* stored = nullptr;  // its system column hides the columns of outer queries
    for (const ScopeTable& candidate : level->tables) {
      if (candidate.access == Reach::kHidden || !candidate.table || !IsSystemColumn(name)) continue;
      if (stored) return context_.Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      stored = &candidate;
    }
    if (stored) return SystemColumn(*stored, *level, name, expr.position);
  }
  for (const Scope* level = &scope; level; level = level->parent) {
    for (const ScopeTable& candidate : level->tables)
      if (candidate.access != Reach::kHidden && candidate.alias == name)
        return WholeRowOf(candidate, *level, expr.position);
  }
  return MissingColumn("", name, scope, expr.position);
}

StatusOr<ExprPtr> ColumnResolver::QualifiedColumn(const ParsedExpr& expr, const Scope& scope) {
  const std::string& name = expr.names.back();
  const std::string& table = expr.names[expr.names.size() - 2];
  const std::string schema = expr.names.size() > 2 ? expr.names[expr.names.size() - 3] : "";
  for (const Scope* level = &scope; level; level = level->parent) {
    const ScopeTable* found_table = nullptr;
    for (const ScopeTable& candidate : level->tables)
      if (candidate.access != Reach::kHidden && candidate.alias == table &&
          (schema.empty() || candidate.schema == schema))
        found_table = &candidate;
    if (!found_table) continue;
    if (found_table->access == Reach::kBadLateral) return BadLateral(table, expr.position);
    const ScopeColumn* found = nullptr;
    for (const ScopeColumn& column : level->columns) {
      if (column.name != name || column.table != table || column.access == Reach::kHidden) continue;
      if (found && found->id != column.id)
        return context_.Error("42702", "column reference \"" + name + "\" is ambiguous", expr.position);
      found = &column;
    }
    if (found) return ColumnExpr(*found, expr.position);
    if (found_table->table && IsSystemColumn(name)) return SystemColumn(*found_table, *level, name, expr.position);
    if (context_.DefinesRule() && IsSystemColumn(name) && (table == "old" || table == "new"))
      return context_.At(UnsupportedError("a system column of OLD or NEW in a rule"), expr.position);
    return MissingColumn(table, name, scope, expr.position);
  }
  return MissingTable(table, scope, expr.position);
}

// Returns the error for a table name that is not visible here, with a hint if the table is known.
Status ColumnResolver::MissingTable(std::string_view table, const Scope& scope, int position) const {
  const Status invalid = context_.Error(
      "42P01", "invalid reference to FROM-clause entry for table \"" + std::string(table) + "\"", position);
  for (const Scope* level = &scope; level; level = level->parent)
    for (const ScopeTable& candidate : level->tables) {
      if (candidate.alias == table) {
        const std::string reason = "There is an entry for table \"" + std::string(table) +
                                   "\", but it cannot be referenced from this part of the query.";
        if (context_.options().format.dialect == Dialect::k15) return invalid.WithHint(reason);
        return invalid.WithDetail(reason).WithHint(
            candidate.needs_lateral ? "To reference that table, you must mark this subquery with LATERAL." : "");
      }
      if (candidate.table_name == table && candidate.access == Reach::kOpen)
        return invalid.WithHint("Perhaps you meant to reference the table alias \"" + candidate.alias + "\".");
    }
  return context_.Error("42P01", "missing FROM-clause entry for table \"" + std::string(table) + "\"", position);
}

Status ColumnResolver::BadLateral(std::string_view table, int position) const {
  return context_
      .Error("42P10", "invalid reference to FROM-clause entry for table \"" + std::string(table) + "\"", position)
      .WithDetail("The combining JOIN type must be INNER or LEFT for a LATERAL reference.");
}

// All columns of a table of this level (of all tables for "") as a row.
ExprPtr ColumnResolver::RowOf(std::string_view table, const Scope& level, int position) {
  auto out = New(Expr::Kind::kFunction, {oid::kRecord}, position);
  out->function = &RecordConstructor();
  std::vector<std::string> names;
  for (const ScopeColumn& column : level.columns) {
    if (column.access != Reach::kOpen || (table.empty() ? column.merged : column.table != table)) continue;
    context_.required().Need(column.mention, privilege::kSelect, column.number);
    out->args.push_back(BeginningAt(column.Reference(), position));
    names.push_back(column.name);
  }
  out->value = PackFieldNames(names);
  return out;
}

// Returns an expression that is NULL where an outer join found no row of the table. `columns` are all its columns.
ExprPtr ColumnResolver::PresenceOf(const ScopeTable& table, const std::vector<ExprPtr>& columns, int position) {
  if (table.present.id != 0) {
    return MakeColumn(table.present.id, table.present.type, table.present.name, table.alias);
  }
  std::vector<ExprPtr> nulls;  // any column that is not NULL will do
  for (const ExprPtr& column : columns) {
    auto test = New(Expr::Kind::kIsNull, {oid::kBool}, position);
    test->args.push_back(column);
    nulls.push_back(std::move(test));
  }
  auto some = New(Expr::Kind::kNullIf, {oid::kBool}, position);
  some->function = context_.options().functions.ExactOperator("=", oid::kBool, oid::kBool)->function;
  const ExprPtr none = nulls.empty() ? MakeConstant({oid::kBool}, Datum::Bool(false)) : MakeAnd(std::move(nulls));
  some->args = {none, MakeConstant({oid::kBool}, Datum::Bool(true)), none};
  return some;
}

// A reference to a whole row: NULL where an outer join found none, which is not a row of NULLs. A join has no separate
// row: its name refers to the columns.
ExprPtr ColumnResolver::WholeRowOf(const ScopeTable& table, const Scope& level, int position) {
  const ExprPtr row = RowOf(table.alias, level, position);
  if (table.is_value && row->args.size() == 1) return row->args[0];
  auto out = std::make_shared<Expr>(*row);
  if (!table.is_join) out->name = table.alias + ".*";
  const auto first = std::ranges::find(level.columns, table.alias, &ScopeColumn::table);
  if (!table.schema.empty() && first != level.columns.end() && first->table_oid != 0 &&
      !(table.table && table.table->is_sequence()))
    out->index = RowTypeOf(DescriptorId(first->table_oid));
  if (!table.nullable) return out;
  out->function = &WholeRow();
  out->args.insert(out->args.begin(), PresenceOf(table, row->args, position));
  return out;
}

StatusOr<ExprPtr> ColumnResolver::StoredWholeRow(const ParsedExpr& expr, const Scope& scope) {
  const std::string& alias = expr.names.back();
  for (const Scope* level = &scope; level; level = level->parent) {
    for (const ScopeTable& table : level->tables) {
      if (table.alias != alias || table.access != Reach::kOpen) continue;
      Scope fields;
      for (const ScopeColumn& column : level->columns) {
        const size_t next = 2 * fields.columns.size();
        if (column.table != alias || column.access != Reach::kOpen) continue;
        if (next < expr.arg_names.size() && column.name == expr.arg_names[next])
          fields.columns.emplace_back(column).name = expr.arg_names[next + 1];
      }
      return WholeRowOf(table, fields, expr.position);
    }
  }
  return MissingTable(alias, scope, expr.position);
}

}  // namespace orrery::sql
