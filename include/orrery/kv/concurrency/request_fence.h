// RequestFence recognises requests that their transaction has left behind (T47): those that arrive after it has ended,
// or after it has given back the locks of their statement. Pure; the replica's mutex guards it.
//
// Invariant: a request that was sent before a fence was set for it is never admitted afterwards. A fence is forgotten
// only by raising the horizon to the time when it was set, and a request from before the horizon has to be sent again.
// Only a sender that still waits does that. Fences therefore need not pass through splits, lease changes or restarts.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <string_view>

#include "orrery/base/time.h"
#include "orrery/kv/concurrency/txn_key.h"

namespace orrery::kv {

class RequestFence {
 public:
  static constexpr uint32_t kAllSequences = UINT32_MAX;

  // Refuses the transaction's requests up to this sequence number from now on.
  void Set(std::string_view txn_id, uint32_t sequence, Timestamp now);
  // Forgets all fences. Those of earlier leaseholders were set before `start`.
  void BeginLease(Timestamp start);
  // Frees memory. Fences that were set after `ts` stay.
  void ForgetUpTo(Timestamp ts);

  // A request that waits for a lock is judged by the horizon at its arrival, so its fence must outlast the wait.
  struct Waiter {
    const storage::TxnMeta* txn = nullptr;
    bool is_refused = false;
  };
  using Ticket = std::list<Waiter>::iterator;
  Ticket BeginWait(const storage::TxnMeta& txn) { return waiters_.insert(waiters_.end(), {&txn}); }
  // Sets the request's fence again if it has been forgotten meanwhile.
  void EndWait(Ticket ticket, Timestamp now);

  bool Refuses(const storage::TxnMeta& txn) const { return Covers(txn.id, txn.sequence); }
  bool HasEnded(std::string_view txn_id) const { return Covers(txn_id, kAllSequences); }
  Timestamp horizon() const { return horizon_; }
  size_t bytes() const;

 private:
  struct Page {
    ByTxn<uint32_t> sequences;
    Timestamp last_set;
  };
  bool Covers(std::string_view txn_id, uint32_t sequence) const;
  void DropOlderPage();

  std::array<Page, 2> pages_;  // the first is being filled
  Timestamp horizon_;
  std::list<Waiter> waiters_;
};

}  // namespace orrery::kv
