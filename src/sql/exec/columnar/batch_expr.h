// Expressions over column batches. They are first evaluated column by column, which may compute values that SQL would
// not reach. If anything fails, the batch is evaluated again row by row, and only that evaluation reports errors.
#pragma once

#include <span>
#include <vector>

#include "orrery/sql/types/eval_cache.h"
#include "sql/exec/columnar/column_batch.h"
#include "sql/exec/columnar/time_kernels.h"
#include "sql/exec/operator.h"

namespace orrery::sql::columnar {

// Whether, once bound, the expression needs nothing of its session but the formats of dates and numbers.
bool IsDetachable(const Expr& e, const PhysicalPlan& plan);
// Replaces the parts of such an expression that are the same for all rows with their values, or with their errors.
StatusOr<ExprPtr> Bind(const ExprPtr& e, ExecState& state);

// A bound expression, prepared for batches. Immutable.
struct BatchExpr {
  explicit BatchExpr(ExprPtr bound);
  ExprPtr expr;
  std::vector<BatchExpr> inputs;  // the arguments that are not constants
  ExprPtr call;                   // `expr` with slot i in place of inputs[i]
};

// The state of one task's evaluations. The expressions must outlive it.
class BatchEvaluator {
 public:
  // `context` refers to the variable that holds the task's current context.
  BatchEvaluator(const runtime::Context* const& context, const FormatContext& format, size_t text_bytes_max);
  BatchEvaluator(const BatchEvaluator&) = delete;
  BatchEvaluator& operator=(const BatchEvaluator&) = delete;

  // After an error, the results are those of the rows before the failing one.
  Status Select(const BatchExpr& condition, ColumnBatch& batch, Selection& out);
  // If the values are large, `out` covers only the first rows.
  Status Project(std::span<const BatchExpr> exprs, ColumnBatch& batch, ColumnBatch& out);

  EvalContext& eval() { return eval_; }
  Status Check() const { return context_->Check(); }

 private:
  VectorPtr TryEvaluate(const BatchExpr& e, ColumnBatch& batch);
  VectorPtr TryArgument(const BatchExpr& e, size_t arg, ColumnBatch& batch);
  VectorPtr TryKernels(const BatchExpr& e, std::span<const VectorPtr> inputs, size_t size);
  VectorPtr TryChoice(const BatchExpr& e, ColumnBatch& batch);
  VectorPtr TryBranches(const BatchExpr& e, ColumnBatch batch);
  VectorPtr TryCalls(const BatchExpr& e, std::vector<VectorPtr> inputs, size_t size);

  const runtime::Context* const& context_;
  EvalCache cache_;
  EvalContext eval_;
  ExprEnv env_;
  ZoneOffsets offsets_;
};

}  // namespace orrery::sql::columnar
