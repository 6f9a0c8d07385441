// GrantBinder resolves the objects of GRANT and REVOKE, and binds the conditions of CREATE and ALTER POLICY.
//
// It lives for one statement and is used by one task. The arguments of its constructor must outlive it.
#pragma once

#include <string>
#include <string_view>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

struct GrantedObject;
struct GrantedRoutine;
struct GrantPrivileges;

class GrantBinder {
 public:
  GrantBinder(BindContext& context, ExpressionBinder& expressions, TableBinder& tables)
      : context_(context),
        catalog_(expressions.catalog()),
        coercer_(expressions.coercer()),
        expressions_(expressions),
        tables_(tables) {}

  StatusOr<BoundNode> Grants(const GrantStatementPtr& statement);

 private:
  Status FindGranted(GrantPrivileges& grant);
  StatusOr<GrantedObject> FindGranted(const GrantedRoutine& routine, std::string_view word);
  StatusOr<std::string> PolicySql(const ParsedExprPtr& condition, const std::string& written, const TablePtr& table);

  BindContext& context_;
  CatalogResolver& catalog_;
  TypeCoercer& coercer_;
  ExpressionBinder& expressions_;
  TableBinder& tables_;
};

}  // namespace orrery::sql
