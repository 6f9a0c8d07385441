// AssignmentBinder binds the SET lists of UPDATE, ON CONFLICT DO UPDATE and MERGE.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <span>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class AssignmentBinder {
 public:
  // The subqueries of assignments to several columns. Each is computed once.
  struct AssignedRows {
    std::vector<RelationColumn> columns;
    std::vector<ExprPtr> exprs;
  };

  AssignmentBinder(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries, RowBinder& rows,
                   TargetResolver& target)
      : context_(context),
        coercer_(expressions.coercer()),
        expressions_(expressions),
        queries_(queries),
        rows_(rows),
        target_(target) {}

  StatusOr<std::vector<BoundAssignment>> Assignments(const std::vector<ParsedAssignment>& set, const Table& table,
                                                     const Scope& scope, AssignedRows& rows);
  // Replaces references to `rows` by the subqueries themselves.
  static ExprPtr WithRows(const ExprPtr& expr, const AssignedRows& rows);

 private:
  Status BindAll(std::span<const ParsedAssignment> set, const Scope& scope);
  StatusOr<ExprPtr> AssignedRow(const ParsedAssignment& first, const Scope& scope, std::vector<Type>& fields);

  BindContext& context_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  QueryBinder& queries_;
  RowBinder& rows_;
  TargetResolver& target_;
};

}  // namespace orrery::sql
