// SequenceCalls lets the rows of a batch share one request for their sequence values. While it exists, the session
// expects the calls of nextval() that the expressions are certain to make. Not thread-safe.
//
// Nothing is expected if an expression could wait for another session or observe a sequence, so that no result shows
// that the values were drawn early.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

class SequenceCalls {
 public:
  // Each of the lists is about to be evaluated `times` times.
  SequenceCalls(const EvalContext& context, std::span<const std::vector<ExprPtr>> lists, uint64_t times) {
    if (lists.size() * times > 1) Announce(context, lists, times);
  }
  ~SequenceCalls();
  SequenceCalls(const SequenceCalls&) = delete;
  SequenceCalls& operator=(const SequenceCalls&) = delete;

 private:
  void Announce(const EvalContext& context, std::span<const std::vector<ExprPtr>> lists, uint64_t times);

  SequenceSource* source_ = nullptr;  // null: nothing is expected
};

}  // namespace orrery::sql
