// SessionEffects decides whether the built-in functions of a plan can observe the order of its rows, as currval() does
// after nextval(). Such a plan must compute one row at a time. Not thread-safe.
#pragma once

#include <span>
#include <string_view>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql::optimizer {

class SessionEffects {
 public:
  // Records a call, and returns whether it changes the state of the session. `function` may be null.
  bool Add(const Function* function) {
    if (function == nullptr || function->volatility != Volatility::kVolatile) return false;
    const std::string_view name = function->name;
    const bool draws = name == "nextval";
    const bool assigns =
        name == "set_config" || name == "setval" || name == "setseed" || name.starts_with("pg_advisory_unlock");
    draws_ = draws_ || draws;
    assigns_ = assigns_ || assigns;
    reads_sequence_ = reads_sequence_ || name == "currval" || name == "lastval" || name == "pg_sequence_last_value";
    return draws || assigns || name.starts_with("pg_advisory_lock");
  }

  // Records the calls in these expressions, which may be null, but not those in their subqueries.
  void AddAll(std::span<const ExprPtr> exprs) {
    for (const ExprPtr& expr : exprs) {
      if (!expr) continue;
      Add(expr->function);
      AddAll(expr->args);
    }
  }

  // Almost any expression can read a setting. Calls of nextval() alone keep their batches, which share requests.
  bool AreObservable() const { return assigns_ || (draws_ && reads_sequence_); }

 private:
  bool draws_ = false;
  bool assigns_ = false;
  bool reads_sequence_ = false;
};

}  // namespace orrery::sql::optimizer
