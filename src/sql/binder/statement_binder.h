// StatementBinder binds one statement. It owns the BindContext and the binders for expressions, queries and data
// changes, and dispatches to them. Each of these refers only to those before it; where the grammar recurses, they call
// the SubqueryBinder and DataChangeBinder interfaces, which this class connects.
//
// Use each object for one call, in the task that created it. The options, context and query string must outlive it.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/subquery_binder.h"
#include "sql/binder/query/data_change_binder.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class StatementBinder final : private SubqueryBinder, private DataChangeBinder {
 public:
  StatementBinder(const BinderOptions& options, const runtime::Context& context, std::string_view query,
                  std::span<const Oid> parameter_types, int parameter_count);

  // These implement the methods of Binder.
  StatusOr<BoundStatement> Statement(const ParsedStatement& statement);
  StatusOr<std::optional<BoundDdl>> NextStep(const ParsedStatement& statement, SchemaSteps& steps);
  StatusOr<ExprPtr> AssignedExpression(const ParsedExpr& expr, Type target);
  StatusOr<BoundStatement> JobInsert(const TableJob& job);

  // For binding a stored definition, which is not a statement.
  BindContext& context() { return context_; }
  ExpressionBinder& expressions() { return expressions_; }
  DmlBinder& dml() { return dml_; }
  QueryBinder& queries() { return queries_; }

 private:
  StatusOr<Output> Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns) override;
  StatusOr<BoundNode> BindChange(const ParsedNode& node) override { return Change(node, ChangePlace::kInWith); }
  StatusOr<BoundNode> Change(const ParsedNode& node, ChangePlace place);

  StatusOr<BoundNode> Node(const ParsedStatement& statement);
  StatusOr<BoundNode> Explain(const ParsedExplain& explain);
  StatusOr<ExplainOptions> ExplainOptionsOf(const std::vector<ParsedOption>& options) const;

  BindContext context_;
  ExpressionBinder expressions_;
  QueryBinder queries_;
  DmlBinder dml_;
};

}  // namespace orrery::sql
