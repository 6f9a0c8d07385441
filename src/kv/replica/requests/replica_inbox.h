// ReplicaInbox is the only way from a task to the Ready loop of a replica: it queues what the next cycle must handle.
//
// Invariants:
// * A cycle takes everything at once, so errands run before the messages and proposals that were posted after them.
// * A Raft snapshot is handed only to an exclusive cycle. Everything else waits with it, which preserves the order.
//
// Thread-safe. Its mutex is never held while another is acquired.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>
#include <variant>
#include <vector>

#include "kv/replica/driver/driven_range.h"
#include "kv/replica/proposal.h"
#include "kv/replica/rest.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

// A read waits until a quorum has promised this wall time (B29).
struct PromiseWanted {
  int64_t wall_ns = 0;
};
using CycleAction = std::function<void(CycleOutput&)>;
using Errand = std::variant<PromiseWanted, WakeReason, CycleAction>;

struct Inbox {
  std::vector<RaftEnvelope> messages;
  std::vector<std::shared_ptr<Proposal>> proposals;
  std::vector<Errand> errands;
  bool tick = false;
  bool has_snapshot = false;  // among the messages
};

class ReplicaInbox {
 public:
  // kLater leaves it to the caller to wake the driver, so that several ranges can share a cycle.
  enum class Urgency : uint8_t { kLater, kNow };

  // `schedule` enqueues the replica with the driver.
  explicit ReplicaInbox(std::function<void(Urgency)> schedule) : schedule_(std::move(schedule)) {}

  void Schedule(Urgency urgency) const { schedule_(urgency); }

  // These do not schedule a cycle.
  void Post(Errand errand) {
    const runtime::MutexLock lock(mutex_);
    inbox_.errands.push_back(std::move(errand));
  }
  void PostMessage(RaftEnvelope envelope) {
    const runtime::MutexLock lock(mutex_);
    inbox_.has_snapshot = inbox_.has_snapshot || envelope.message.type == raft::MessageType::kSnap;
    inbox_.messages.push_back(std::move(envelope));
  }
  void PostProposal(std::shared_ptr<Proposal> proposal) {
    const runtime::MutexLock lock(mutex_);
    inbox_.proposals.push_back(std::move(proposal));
  }
  void PostTick() {
    const runtime::MutexLock lock(mutex_);
    inbox_.tick = true;
  }

  // For a replica that takes the place of this one.
  std::vector<RaftEnvelope> TakeMessages() {
    const runtime::MutexLock lock(mutex_);
    return std::exchange(inbox_.messages, {});
  }
  Inbox TakeFor(const CycleOutput& cycle) {
    const runtime::MutexLock lock(mutex_);
    return cycle.is_exclusive || !inbox_.has_snapshot ? std::exchange(inbox_, {}) : Inbox();
  }
  // The kind of cycle that the queued items need.
  DrivenRange::Next Needs() const {
    const runtime::MutexLock lock(mutex_);
    if (inbox_.has_snapshot) return DrivenRange::Next::kExclusive;
    const bool is_empty = inbox_.messages.empty() && inbox_.proposals.empty() && inbox_.errands.empty() && !inbox_.tick;
    return is_empty ? DrivenRange::Next::kNone : DrivenRange::Next::kShared;
  }

 private:
  const std::function<void(Urgency)> schedule_;
  mutable runtime::Mutex mutex_{"replica.inbox"};
  Inbox inbox_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
