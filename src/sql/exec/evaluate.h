// What operators add to the scalar evaluator: the state of a data change, and conditions over a batch.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/exec/row_batch.h"
#include "sql/exec/vectors/centroid_source.h"

namespace orrery::sql {

class ChangeJournal;
class RowHooks;

class ForeignKeyChanges;  // foreign_keys.h
class ChangedRows;        // changed_rows.h

struct ExprEnv : ScalarEnv {
  ForeignKeyChanges* foreign_keys = nullptr;  // ExecEnv's
  KeyMoves* key_moves = nullptr;              // ExecEnv's
  RowHooks* hooks = nullptr;                  // ExecEnv's
  ChangeJournal* journal = nullptr;           // ExecEnv's
  const ChangedRows* changed_rows = nullptr;  // by other parts of the statement; null: there are none
  CentroidSource centroids = {};              // for the entries of vector indexes
};

// Whether an error that was found ahead can wait until a row reaches its expression: it is not one of the transaction,
// the cluster or the node's resources.
bool IsErrorOfExpression(const Status& error);

// Marks the slots that the expression reads; `reads` has one flag a slot, those behind it are of no interest.
void NoteSlots(const Expr& expr, std::vector<bool>& reads);

// Keeps the rows of `batch` for which `condition` is true. Comparisons of integer slots with constants and
// parameters run over the batch without the general path.
Status FilterBatch(const Expr& condition, ExprEnv& env, RowBatch& batch);

// A bigint expression without slots: LIMIT and the like. NULL gives nullopt.
StatusOr<std::optional<int64_t>> EvaluateCount(const Expr& expr, ExprEnv& env);

}  // namespace orrery::sql
