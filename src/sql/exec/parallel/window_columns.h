// The common window functions over columns that are in memory. The row operator computes all others.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "sql/exec/columnar/step.h"
#include "sql/exec/parallel/row_order.h"

namespace orrery::sql::columnar {

// Adds the call to a step and its argument to `exprs`. False if it needs the row operator.
bool AddWindowColumn(const WindowCall& call, Step& step, std::vector<ExprPtr>& exprs);

// Whether the call can be computed from values of this form.
bool SupportsValues(const WindowColumn& call, const Vector& argument);
// Appends the value that stands for a missing row to the call's argument.
void AppendMissingRow(const WindowColumn& call, Vector& argument);

// The results for the positions [begin, end) of the order, which are whole partitions. Null if a sum is too large.
StatusOr<VectorPtr> ComputeWindowColumn(const WindowColumn& call, const VectorPtr& argument, const RowOrder& order,
                                        size_t begin, size_t end, EvalContext& eval);

}  // namespace orrery::sql::columnar
