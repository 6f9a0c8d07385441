// Binds statements about statistics objects, which have one step.
#pragma once

#include <optional>

#include "orrery/sql/binder/binder.h"

namespace orrery::sql {

class BindContext;
class ExpressionBinder;

StatusOr<std::optional<BoundDdl>> BindStatisticsStep(BindContext& context, ExpressionBinder& expressions,
                                                     const StatisticsStatementPtr& statement, SchemaSteps& steps);

}  // namespace orrery::sql
