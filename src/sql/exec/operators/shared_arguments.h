// SharedArguments evaluates the volatile arguments of aggregate calls once for each row, although several grouping sets
// or a sort key use them. Subtotals would otherwise not add up, and values would be sorted by other values. State of
// one operator; not thread-safe.
#pragma once

#include <span>
#include <vector>

#include "sql/exec/operator.h"

namespace orrery::sql {

class SharedArguments {
 public:
  SharedArguments(const PhysicalAggregate& node, const PhysicalPlan& plan);

  bool empty() const { return values_.empty(); }
  // The node's calls, which read the rows that Extend returns.
  const std::vector<PhysicalAggregateCall>& calls() const { return empty() ? node_.aggregates : calls_; }
  size_t width() const { return node_.inputs[0]->output.size() + values_.size(); }
  // Returns the input row followed by the shared values. The result is valid until the next call.
  StatusOr<std::span<const Datum>> Extend(ExecState& state, std::span<const Datum> row);

 private:
  struct Value {
    ExprPtr expr;
    ExprPtr filter;  // may be null; a row that fails it must not evaluate `expr`
    ExprPtr slot;
  };
  bool IsVolatile(const ExprPtr& expr) const;
  // Returns what replaces `expr`. It takes the slot of the same expression among `known`, if there is one.
  ExprPtr Share(const ExprPtr& expr, const ExprPtr& filter, std::span<const Value> known = {});

  const PhysicalAggregate& node_;
  const PhysicalPlan& plan_;
  std::vector<PhysicalAggregateCall> calls_;
  std::vector<Value> values_;
  std::vector<Datum> row_;
};

}  // namespace orrery::sql
