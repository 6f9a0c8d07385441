// Functions as they are where a collation has a say: by PostgreSQL's C function names, as EvaluatorTable.
#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "orrery/sql/types/aggregates.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

struct CollatedEvaluator {
  CollatedFunction::Use use = CollatedFunction::Use::kEquality;
  Evaluator evaluate = nullptr;  // null: the function's own, which looks at the type of its first argument
};

// Null for a function that no collation means anything to.
const CollatedEvaluator* FindCollatedEvaluator(std::string_view symbol);

// min and max by the order of the first argument's type, which the context tells; null for other names (aggregates.cc).
const Aggregate* MakeCollatedExtreme(std::string_view name, std::vector<std::unique_ptr<const Aggregate>>& keep);

}  // namespace orrery::sql
