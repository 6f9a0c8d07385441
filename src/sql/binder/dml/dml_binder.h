// DmlBinder binds INSERT, UPDATE, DELETE, MERGE and COPY.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/assignment_binder.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

struct MergeStatement;

class DmlBinder {
 public:
  DmlBinder(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        functions_(expressions.functions()),
        columns_(expressions.columns()),
        expressions_(expressions),
        tables_(queries.tables()),
        policies_(queries.policies()),
        queries_(queries),
        rows_(context, expressions, queries.tables()),
        target_(context, expressions, queries.tables(), rows_),
        assignments_(context, expressions, queries, rows_, target_) {}
  DmlBinder(const DmlBinder&) = delete;
  DmlBinder& operator=(const DmlBinder&) = delete;

  // `node` is one of these statements, or ParsedUnsupported, whose error is returned.
  StatusOr<BoundNode> Node(const ParsedNode& node, ChangePlace place);
  // Binds an INSERT, UPDATE or DELETE as written. Precondition: the caller applies the rules (RuleState::applied).
  StatusOr<BoundNode> WithoutRules(const ParsedNode& node);

  const TargetResolver& target() const { return target_; }
  RowBinder& rows() { return rows_; }

 private:
  // The rows of the table that UPDATE or DELETE changes, or of a view with an INSTEAD OF trigger.
  StatusOr<RelationPtr> TargetRows(const TablePtr& table, const std::string& alias, RowLock lock, Scope& scope);
  // bind_change.cc
  struct ChangedTarget {
    const TablePtr& table;
    RelationPtr rows;
    std::span<const ColumnId> old_row;
  };
  // Joins the target of an UPDATE or DELETE with FROM, whose names are added to `scope`, and applies WHERE.
  StatusOr<RelationPtr> RowsToChange(const ChangedTarget& target, const std::vector<ParsedFromPtr>& from,
                                     const ParsedExprPtr& where, Scope& scope);
  StatusOr<BoundNode> Insert(const ParsedInsert& insert);
  StatusOr<BoundNode> Update(const ParsedUpdate& update);
  StatusOr<BoundNode> Delete(const ParsedDelete& statement);
  const Scope* RuleScopeOfValues() const;  // null unless the INSERT is the command of a rule
  Status CheckGivenValues(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns) const;
  Status NeedOfInsert(const ParsedInsert& insert, const Table& table, size_t values);
  StatusOr<std::vector<ExprPtr>> InsertDefaults(const ParsedInsert& insert, const Table& table);
  StatusOr<RelationPtr> InsertValues(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns);
  StatusOr<RelationPtr> InsertSelect(const ParsedInsert& insert, const Table& table, std::span<const uint32_t> columns);
  StatusOr<BoundOnConflict> OnConflict(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                       const std::string& alias);

  // bind_merge.cc
  StatusOr<BoundNode> Merge(const MergeStatement& merge);

  // bind_copy.cc
  StatusOr<BoundNode> Copy(const ParsedCopy& copy);
  Status CopyTable(const ParsedCopy& copy, const TablePtr& table, BoundCopy& out, BoundStatement& inner);
  StatusOr<BoundInsert> CopyInsert(const ParsedCopy& copy, const TablePtr& table, RelationPtr rows,
                                   std::span<const uint32_t> columns);

  // bind_conflict.cc
  StatusOr<std::vector<uint32_t>> Arbiters(const ParsedOnConflict& conflict, const BoundInsert& insert,
                                           const std::string& alias);
  StatusOr<std::vector<uint32_t>> ArbiterOfConstraint(const ParsedOnConflict& conflict, const Table& table);

  // bind_cursor.cc
  StatusOr<ExprPtr> ConditionOfChange(const ParsedExpr& where, const Scope& scope, const Table& table,
                                      std::span<const ColumnId> row);

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  FunctionResolver& functions_;
  ColumnResolver& columns_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
  PolicyBinder& policies_;
  QueryBinder& queries_;
  RowBinder rows_;
  TargetResolver target_;
  AssignmentBinder assignments_;
};

}  // namespace orrery::sql
