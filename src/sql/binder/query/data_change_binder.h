// DataChangeBinder binds the data-modifying statements in WITH, so that QueryBinder does not depend on DmlBinder.
// Callers do not own it, and call it only from the task that binds the statement.
#pragma once

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/bound_statement.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

class DataChangeBinder {
 public:
  virtual ~DataChangeBinder() = default;

  // `node` is an INSERT, UPDATE or DELETE.
  virtual StatusOr<BoundNode> BindChange(const ParsedNode& node) = 0;
};

}  // namespace orrery::sql
