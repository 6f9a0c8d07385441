// Binds the row filters of publications.
#pragma once

#include <optional>

#include "orrery/sql/binder/binder.h"

namespace orrery::sql {

class BindContext;
class ExpressionBinder;

StatusOr<std::optional<BoundDdl>> BindReplicationStep(BindContext& context, ExpressionBinder& expressions,
                                                      const ReplicationStatement& statement, SchemaSteps& steps);

}  // namespace orrery::sql
