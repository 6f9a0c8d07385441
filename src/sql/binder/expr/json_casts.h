// The functions that build JSON convert a user-defined scalar type by its cast to json, if it has one.
#pragma once

#include <vector>

#include "sql/binder/bind_context.h"

namespace orrery::sql {

// Adds those casts to the arguments of a call, also inside arrays and rows. Other functions are left alone.
void AddJsonCasts(const BindContext& context, const Function& function, std::vector<ExprPtr>& args);
// The same for one value.
ExprPtr WithJsonCasts(const FunctionCatalog& functions, const ExprPtr& value);

}  // namespace orrery::sql
