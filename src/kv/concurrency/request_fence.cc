#include "orrery/kv/concurrency/request_fence.h"

#include <algorithm>
#include <utility>

#include "orrery/base/knobs.h"

namespace orrery::kv {

void RequestFence::Set(std::string_view txn_id, uint32_t sequence, Timestamp now) {
  uint32_t& fenced = pages_[0].sequences[txn_id];
  fenced = std::max(fenced, sequence);
  pages_[0].last_set.Forward(now);
  // Pages turn by time and not by size, or a busy range would keep rejecting the requests of a distant node.
  if (Duration(now.wall_ns - pages_[1].last_set.wall_ns) > KnobTime("locks.fence_lifetime")) DropOlderPage();
}

void RequestFence::BeginLease(Timestamp start) {
  ForgetUpTo(Timestamp::Max());
  horizon_.Forward(start);
}

void RequestFence::ForgetUpTo(Timestamp ts) {
  for (size_t i = 0; i < pages_.size() && pages_[1].last_set <= ts; ++i) DropOlderPage();
}

void RequestFence::EndWait(Ticket ticket, Timestamp now) {
  if (ticket->is_refused) Set(ticket->txn->id, ticket->txn->sequence, now);
  waiters_.erase(ticket);
}

void RequestFence::DropOlderPage() {
  for (Waiter& waiter : waiters_) waiter.is_refused |= Refuses(*waiter.txn);
  horizon_.Forward(pages_[1].last_set);
  pages_[1] = std::exchange(pages_[0], {});
}

bool RequestFence::Covers(std::string_view txn_id, uint32_t sequence) const {
  return std::ranges::any_of(pages_, [&](const Page& page) {
    if (page.sequences.empty()) return false;
    const auto found = page.sequences.find(txn_id);
    return found != page.sequences.end() && sequence <= found->second;
  });
}

size_t RequestFence::bytes() const {
  return 2 * (pages_[0].sequences.size() + pages_[1].sequences.size()) * sizeof(ByTxn<uint32_t>::value_type);
}

}  // namespace orrery::kv
