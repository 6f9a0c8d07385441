#include "kv/replica/eval/eval.h"

namespace orrery::kv::eval {

StatusOr<storage::MvccStats> Count(Evaluation& e, const Span& span, const storage::MvccStats& estimate) {
  ASSIGN_OR_RETURN(const auto counted,
                   storage::MvccComputeStatsUpTo(e.reader, span.start, span.end, e.view.versions_counted_max));
  if (counted) return *counted;
  // B67: the recount after an estimate would accept a loss of rows. What cannot be read can still be erased.
  if (e.view.is_damaged) {
    if (auto exact = storage::MvccComputeStats(e.reader, span.start, span.end); exact.ok()) return exact;
  }
  e.estimated = true;
  return estimate;
}

}  // namespace orrery::kv::eval
