// The scalar evaluator, which constant folding, domain checks, routines and operators share. An expression must refer
// to columns by slot. Results may borrow from the row, the parameters or the expression's constants, never from
// temporaries. A ScalarEnv belongs to one task.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// Answers kSubquery expressions; implemented by the execution.
class SubplanRunner {
 public:
  virtual ~SubplanRunner() = default;
  virtual Status Evaluate(const Expr& subquery, std::span<const Datum> row, Datum* out) = 0;
  // Whether it runs at most once in this execution.
  virtual bool RunsOnce(const Expr& /*subquery*/) const { return false; }
};

class ValueLists;  // value_lists.h

struct ScalarEnv {
  EvalContext& eval;
  std::span<const Datum> parameters = {};
  std::span<const Datum> variables = {};
  SubplanRunner* subplans = nullptr;       // null: there are none
  std::shared_ptr<ValueLists> lists = {};  // created by the first expression that has one
  bool is_single_use = false;              // hashing a list would cost more than searching it
  bool checks_domains = true;
};

// While it lives, a function or aggregate that asks for the types of its arguments finds them in the context.
class ArgumentTypes {
 public:
  ArgumentTypes(EvalContext& context, const Function& function, const std::vector<ExprPtr>& args) : context_(context) {
    if (!function.needs_argument_types) [[likely]]
      return;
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

Status Evaluate(const Expr& expr, ScalarEnv& env, std::span<const Datum> row, Datum* out);

// A condition: only true passes.
StatusOr<bool> IsTrue(const Expr& condition, ScalarEnv& env, std::span<const Datum> row);

// Precondition: it has neither columns nor subqueries.
Status EvaluateExpression(const Expr& expr, EvalContext& context, std::span<const Datum> parameters, Datum* out);

}  // namespace orrery::sql
