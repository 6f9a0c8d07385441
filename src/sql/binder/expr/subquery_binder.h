// SubqueryBinder binds the queries inside expressions, so that ExpressionBinder does not depend on QueryBinder. Callers
// do not own it, and call it only from the task that binds the statement.
#pragma once

#include "orrery/base/status_or.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "sql/binder/scopes.h"

namespace orrery::sql {

class SubqueryBinder {
 public:
  virtual ~SubqueryBinder() = default;

  // `parent` is the scope of the expression that contains the query.
  virtual StatusOr<Output> Select(const ParsedSelect& select, const Scope* parent, Unknowns unknowns) = 0;
};

}  // namespace orrery::sql
