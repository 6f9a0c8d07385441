// ViewDdlBinder binds the statements that define a relation by a query: those about views and materialized views, and
// CREATE TABLE AS.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

struct AlterView;
struct CreateTableAs;
struct CreateView;
struct CreateViewCommand;
struct RefreshView;

class ViewDdlBinder {
 public:
  ViewDdlBinder(BindContext& context, ExpressionBinder& expressions, QueryBinder& queries, RowBinder& rows)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        functions_(expressions.functions()),
        tables_(queries.tables()),
        queries_(queries),
        rows_(rows) {}

  // Binds the next step of a ViewStatement, as Binder::BindNextStep does.
  StatusOr<std::optional<BoundDdl>> ViewStep(const ParsedStatement& statement, SchemaSteps& steps);

 private:
  // bind_view_statements.cc
  StatusOr<BoundDdl> View(const CreateView& create, const ParsedStatement& statement);
  StatusOr<BoundDdl> MaterializedView(const CreateTableAs& create, const ParsedStatement& statement);
  Status Keep(const ParsedStatement& statement, CreateViewCommand& command);
  StatusOr<std::vector<std::string>> ViewOptions(const std::vector<ParsedOption>& options) const;
  StatusOr<BoundDdl> Alter(const AlterView& alter) const;
  StatusOr<BoundDdl> NoRowsOf(const TablePtr& view);
  StatusOr<std::optional<BoundDdl>> Refresh(const RefreshView& refresh, SchemaSteps& steps, int step);

  // bind_table_as.cc
  StatusOr<BoundDdl> TableAs(const CreateTableAs& create);
  StatusOr<BoundDdl> RowsOf(Output output, const TablePtr& table);
  Status AddResultColumns(const std::vector<ResultColumn>& result, const std::vector<std::string>& names,
                          TableDescriptor& table) const;

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  FunctionResolver& functions_;
  TableBinder& tables_;
  QueryBinder& queries_;
  RowBinder& rows_;
};

}  // namespace orrery::sql
