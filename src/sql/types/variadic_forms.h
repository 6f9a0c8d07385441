// Calls such as concat(VARIADIC array): the elements of the array are the function's last arguments.
#pragma once

#include <optional>
#include <string_view>

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// The form of `function`, whose evaluator is `symbol`, that takes an array for its parameter VARIADIC "any". Nothing
// for a function without such a parameter.
std::optional<Function> MakeVariadicForm(const Function& function, std::string_view symbol);

}  // namespace orrery::sql
