// Binds JSON_TABLE and XMLTABLE.
#pragma once

#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

bool IsTableForm(const ParsedExpr& call);
// A function finds the rows, and a projection computes the columns from them. Precondition: IsTableForm.
StatusOr<Output> BindTableForm(BindContext& context, ExpressionBinder& expressions, const ParsedExpr& call,
                               const Scope& scope);

}  // namespace orrery::sql
