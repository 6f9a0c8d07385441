// SharedArguments evaluates the arguments of aggregate calls once for all the grouping sets that a row belongs to.
// Subtotals of a volatile expression would otherwise not add up. State of one operator; not thread-safe.
#pragma once

#include <span>
#include <vector>

#include "sql/exec/operator.h"

namespace orrery::sql {

class SharedArguments {
 public:
  explicit SharedArguments(const PhysicalAggregate& node);

  // The node's calls, which read the rows that Extend returns.
  const std::vector<PhysicalAggregateCall>& calls() const { return values_.empty() ? node_.aggregates : calls_; }
  size_t width() const { return node_.inputs[0]->output.size() + values_.size(); }
  // Returns the input row followed by the shared values. The result is valid until the next call.
  StatusOr<std::span<const Datum>> Extend(ExecState& state, std::span<const Datum> row);

 private:
  struct Value {
    ExprPtr expr;
    ExprPtr filter;  // may be null; a row that fails it must not evaluate `expr`
  };
  // Replaces `expr` by the slot of a new value, unless it is a slot or a constant.
  void Share(ExprPtr& expr, const ExprPtr& filter);

  const PhysicalAggregate& node_;
  std::vector<PhysicalAggregateCall> calls_;
  std::vector<Value> values_;
  std::vector<Datum> row_;
};

}  // namespace orrery::sql
