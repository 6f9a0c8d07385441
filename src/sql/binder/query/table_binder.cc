#include "sql/binder/query/table_binder.h"

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/row_versions.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {
namespace {

template <class ColumnAt>
void SetIdentityColumns(ScopeTable& named, const ColumnAt& column_at) {
  if (named.table->key().empty()) return;
  const std::vector<uint32_t> identity = IdentityOf(*named.table);
  named.present = column_at(identity[0]);
  named.key.clear();
  for (size_t i = named.table->family ? 1 : 0; i < identity.size(); ++i) named.key.push_back(column_at(identity[i]));
  if (const int ordinal = named.table->OrdinalOfId(kRowVersionColumn); ordinal >= 0)
    named.version = column_at(uint32_t(ordinal)).id;
}

}  // namespace

StatusOr<RelationPtr> TableBinder::ScanOf(const TablePtr& table, const std::string& alias, uint32_t mention,
                                          Scope& scope) {
  if (table->is_view() && table->descriptor.triggers.empty() && table->descriptor.rules.empty())
    return InternalError("a view has no rows of its own");
  auto scan = std::make_shared<Relation>();
  scan->kind = Relation::Kind::kScan;
  scan->table = table;
  if (context_.options().statistics && !table->virtual_table)
    scan->statistics = context_.options().statistics->Estimate(context_.runtime_context(), table->id());
  scan->alias = alias;
  for (uint32_t i = 0; i < table->columns().size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    const ColumnId id = context_.NewColumn();
    scan->columns.push_back({id, column.name, column.full_type()});
    scan->ordinals.push_back(i);
    if (column.hidden) continue;
    scope.columns.push_back({.table = alias,
                             .name = column.name,
                             .id = id,
                             .type = column.full_type(),
                             .table_oid = uint32_t(table->id().value()),
                             .number = uint16_t(column.id),
                             .mention = mention});
  }
  std::vector<ColumnId> row;
  for (const RelationColumn& column : scan->columns) row.push_back(column.id);
  const Requirements::Uncalled uncalled(context_.required());
  ASSIGN_OR_RETURN(scan->index_exprs, IndexExpressions(*table, row));
  if (table->family) RETURN_IF_ERROR(AddMembers(*scan, row));
  for (const StatisticsObject& object : table->descriptor.statistics) {
    for (const std::string& sql : object.expressions) {
      ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
      // A column's type may have changed since, which must not fail the query.
      const auto expr = expressions_.Bind(*parsed, StoredScope(*table, row, "statistics expressions"));
      if (expr.ok()) scan->analyzed_exprs.emplace_back(sql, *expr);
    }
  }
  const bool is_named = !scope.tables.empty() && scope.tables.back().table == table;
  if (is_named) SetIdentityColumns(scope.tables.back(), [&](uint32_t ordinal) { return scan->columns[ordinal]; });
  return scan;
}

StatusOr<std::vector<IndexExprs>> TableBinder::IndexExpressions(const Table& table, std::span<const ColumnId> row) {
  std::vector<IndexExprs> out;
  for (uint32_t i = 0; i < table.indexes.size(); ++i) {
    const Table::Index& index = table.indexes[i];
    if (index.is_plain()) continue;
    IndexExprs& exprs = out.emplace_back();
    exprs.index = i;
    for (const IndexPart& part : index.descriptor.parts) {
      ExprPtr& expr = exprs.parts.emplace_back();
      if (part.column_id != 0) continue;
      ASSIGN_OR_RETURN(expr, BindStored(part.expression_sql, table, row, "index expressions"));
    }
    if (index.descriptor.predicate_sql.empty()) continue;
    ASSIGN_OR_RETURN(const ExprPtr expr, BindStored(index.descriptor.predicate_sql, table, row, "index predicates"));
    ASSIGN_OR_RETURN(exprs.predicate, coercer_.CoerceBool(expr, "WHERE"));
  }
  return out;
}

Scope TableBinder::RowScope(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row) {
  Scope scope;
  scope.tables.push_back({alias, table->schema_name, table->name(), table});
  SetIdentityColumns(scope.tables.back(), [&](uint32_t ordinal) {
    const ColumnDescriptor& column = table->columns()[ordinal];
    return RelationColumn{row[ordinal], column.name, column.full_type()};
  });
  for (size_t i = 0; i < row.size(); ++i) {
    const ColumnDescriptor& column = table->columns()[i];
    if (column.hidden) continue;
    scope.columns.push_back({.table = alias,
                             .name = column.name,
                             .id = row[i],
                             .type = column.full_type(),
                             .table_oid = uint32_t(table->id().value()),
                             .number = uint16_t(column.id),
                             .mention = context_.required().target()});
  }
  return scope;
}

Scope TableBinder::StoredScope(const Table& table, std::span<const ColumnId> row, std::string_view clause) {
  Scope scope;
  scope.clause = clause;
  scope.system_columns = {
      {.name = "tableoid", .value = MakeConstant({oid::kOid}, Datum::Int(int64_t(table.id().value())))}};
  for (size_t i = 0; i < row.size(); ++i) {
    const ColumnDescriptor& column = table.columns()[i];
    if (column.hidden) continue;  // a user's column may have the same name
    scope.columns.push_back({.table = "", .name = column.name, .id = row[i], .type = column.full_type()});
  }
  return scope;
}

StatusOr<ExprPtr> TableBinder::BindStored(const std::string& sql, const Table& table, std::span<const ColumnId> row,
                                          std::string_view clause) {
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
  Scope scope = StoredScope(table, row, clause);
  if (!WholeRowIn(sql).empty()) {
    scope.tables.push_back({table.name(), table.schema_name, table.name(), nullptr});
    for (ScopeColumn& column : scope.columns) {
      column.table = table.name();
      column.table_oid = Oid(table.id().value());
    }
  }
  return expressions_.Bind(*parsed, scope);
}

}  // namespace orrery::sql
