#include "kv/replica/eval/eval.h"
#include "orrery/base/knobs.h"

namespace orrery::kv::eval {

StatusOr<LocksLeft> ResolveHere(Evaluation& e, const TxnMeta& txn, TxnStatus status,
                                const std::vector<SequenceRange>& ignored, const std::vector<Span>& spans) {
  bool left = false;
  uint64_t budget = Knob("eval.resolved_by_end_max");
  e.resolved_ts.Forward(txn.write_ts);
  for (const Span& span : spans) {
    const auto here = Clip(span, *e.view.range);
    if (!here || !(*here == span)) left = true;
    if (budget == 0) left = true;
    if (!here || budget == 0) continue;
    storage::LockUpdate update{here->start, here->end, txn.id, txn.epoch, status, txn.write_ts, ignored};
    ASSIGN_OR_RETURN(const auto result, storage::MvccResolveLocks(e.overlay, update, budget, &e.stats));
    budget -= std::min(budget, result.resolved_count);
    Span done = *here;
    if (result.resume) {
      left = true;
      if (result.resume->first == here->start) continue;
      done.end = result.resume->first;
    }
    e.local.resolved.push_back({txn, status, std::move(done), ignored});
  }
  return left ? LocksLeft::kSome : LocksLeft::kNone;
}

}  // namespace orrery::kv::eval
