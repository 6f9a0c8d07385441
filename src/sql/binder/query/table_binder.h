// TableBinder builds the scan of a table and the scopes in which expressions see one of its rows. A `row` argument has
// the id of each of the table's columns, by ordinal.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class TableBinder {
 public:
  TableBinder(BindContext& context, ExpressionBinder& expressions)
      : context_(context), coercer_(expressions.coercer()), expressions_(expressions) {}

  // Also adds the columns to `scope`. `mention` identifies the table reference in Requirements.
  StatusOr<RelationPtr> ScanOf(const TablePtr& table, const std::string& alias, uint32_t mention, Scope& scope);
  StatusOr<std::vector<IndexExprs>> IndexExpressions(const Table& table, std::span<const ColumnId> row);
  // The key of `partitioned`, over a row of that table or of a descendant.
  StatusOr<std::vector<ExprPtr>> PartitionKey(const Table& partitioned, const Table& table,
                                              std::span<const ColumnId> row);

  // The scope of a row of the statement's target table.
  Scope RowScope(const TablePtr& table, const std::string& alias, std::span<const ColumnId> row);
  // The scope for expressions stored in the catalog, which use unqualified column names.
  static Scope StoredScope(const Table& table, std::span<const ColumnId> row, std::string_view clause);
  // Binds a check, or an expression or predicate of an index. These may refer to the whole row.
  StatusOr<ExprPtr> BindStored(const std::string& sql, const Table& table, std::span<const ColumnId> row,
                               std::string_view clause);

 private:
  Status AddMembers(Relation& scan, std::span<const ColumnId> row);

  BindContext& context_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
};

}  // namespace orrery::sql
