// Evaluation of physical expressions (Expr at its physical stage), over one row or over a batch. Results may
// borrow from the row, the parameters or the expression's constants, never from temporaries.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/exec/key_moves.h"
#include "orrery/sql/types/eval_context.h"
#include "sql/exec/row_batch.h"

namespace orrery::sql {

class RowHooks;

// Answers kSubquery expressions; implemented by the execution.
class SubplanRunner {
 public:
  virtual ~SubplanRunner() = default;
  virtual Status Evaluate(const Expr& subquery, std::span<const Datum> row, Datum* out) = 0;
};

class ValueLists;         // value_lists.h
class ForeignKeyChanges;  // foreign_keys.h
class ChangedRows;        // changed_rows.h

struct ExprEnv {
  EvalContext& eval;
  std::span<const Datum> parameters;
  std::span<const Datum> variables;
  SubplanRunner* subplans = nullptr;   // null: there are none
  std::shared_ptr<ValueLists> lists;   // made by the first expression that has one
  ForeignKeyChanges* foreign_keys = nullptr;  // ExecEnv's
  KeyMoves* key_moves = nullptr;              // ExecEnv's
  RowHooks* hooks = nullptr;                  // ExecEnv's
  const ChangedRows* changed_rows = nullptr;  // by other parts of the statement; null: there are none
};

// While it lives, a function or aggregate that asks for the types of its arguments finds them in the context.
class ArgumentTypes {
 public:
  ArgumentTypes(EvalContext& context, const Function& function, const std::vector<ExprPtr>& args) : context_(context) {
    if (!function.needs_argument_types) [[likely]] return;
    for (const ExprPtr& arg : args) types_.push_back(arg->type.oid);
    context.argument_types = types_;
  }
  ~ArgumentTypes() {
    if (!types_.empty()) context_.argument_types = {};
  }
  ArgumentTypes(const ArgumentTypes&) = delete;
  ArgumentTypes& operator=(const ArgumentTypes&) = delete;

 private:
  EvalContext& context_;
  std::vector<Oid> types_;
};

// `type` is that of the first of the two arguments, which may carry a collation.
inline Status CallEquality(const Function& equal, Oid type, EvalContext& context, std::span<const Datum> args,
                           Datum* out) {
  if (!equal.needs_argument_types) [[likely]]
    return equal.evaluate(context, args, out);
  const Oid types[] = {type, type};
  context.argument_types = types;
  Status status = equal.evaluate(context, args, out);
  context.argument_types = {};
  return status;
}

Status Evaluate(const Expr& expr, ExprEnv& env, std::span<const Datum> row, Datum* out);

// Marks the slots that the expression reads; `reads` has one flag a slot, those behind it are of no interest.
void NoteSlots(const Expr& expr, std::vector<bool>& reads);

// A condition: only true passes.
StatusOr<bool> IsTrue(const Expr& condition, ExprEnv& env, std::span<const Datum> row);

// Keeps the rows of `batch` for which `condition` is true. Comparisons of integer slots with constants and
// parameters run over the batch without the general path.
Status FilterBatch(const Expr& condition, ExprEnv& env, RowBatch& batch);

// A bigint expression without slots: LIMIT and the like. NULL gives nullopt.
StatusOr<std::optional<int64_t>> EvaluateCount(const Expr& expr, ExprEnv& env);

}  // namespace orrery::sql
