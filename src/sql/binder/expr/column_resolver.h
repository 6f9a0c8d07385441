// ColumnResolver resolves references to columns, system columns and whole rows in a Scope, and records the privileges
// that they require. It also tracks the fields of columns of type `record`.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class ColumnResolver {
 public:
  ColumnResolver(BindContext& context, FunctionResolver& functions) : context_(context), functions_(functions) {}

  // Resolves a qualified or unqualified name, from the innermost scope outwards.
  StatusOr<ExprPtr> Column(const ParsedExpr& expr, const Scope& scope);
  ExprPtr ColumnExpr(const ScopeColumn& column, int position);
  ExprPtr RowOf(std::string_view table, const Scope& level, int position);
  ExprPtr WholeRowOf(const ScopeTable& table, const Scope& level, int position);

  // Errors for a table that cannot be referenced from here.
  Status MissingTable(std::string_view table, const Scope& scope, int position) const;
  Status BadLateral(std::string_view table, int position) const;

  // The fields of a record, or none if they are unknown.
  std::vector<RowColumn> ColumnsOfRow(const Expr& row) const;
  void NoteRowColumns(const Relation& query, std::span<const RelationColumn> columns);

  // Whether ScopeTable::writer of any table was referenced since the last call.
  bool TakeReadsWriter() { return std::exchange(reads_writer_, false); }

 private:
  // column_resolver.cc
  StatusOr<ExprPtr> PlainColumn(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> QualifiedColumn(const ParsedExpr& expr, const Scope& scope);
  StatusOr<ExprPtr> StoredWholeRow(const ParsedExpr& expr, const Scope& scope);
  ExprPtr PresenceOf(const ScopeTable& table, const std::vector<ExprPtr>& columns, int position);

  // bind_system_column.cc
  StatusOr<ExprPtr> SystemColumn(const ScopeTable& of, const Scope& level, const std::string& name, int position);

  // bind_hints.cc
  Status MissingColumn(std::string_view table, const std::string& name, const Scope& scope, int position) const;

  // bind_row_fields.cc
  std::vector<RowColumn> ColumnsOfRowIn(const Relation& query, ColumnId column) const;

  BindContext& context_;
  FunctionResolver& functions_;
  std::map<ColumnId, std::vector<RowColumn>> row_columns_;
  bool reads_writer_ = false;
};

}  // namespace orrery::sql
