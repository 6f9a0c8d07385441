// SpareAppends: entries on their way to the follower that a majority does not need. What a follower costs goes by
// batches (a message, a write, a flush, an answer) and hardly by entries: so of two followers one hears of each entry
// at once, and the other of many together, some milliseconds later. While entries keep coming and the first one
// acknowledges them, that may be four times as late. If the first one falls silent, both hear of all at once.
//
// Thread safety: all methods, by many tasks.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <vector>

#include "kv/replica/raft_messages.h"
#include "orrery/base/time.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class SpareAppends {
 public:
  // Never blocks.
  using Transmit = std::function<void(NodeId to, RaftMessageBatch batch)>;
  // `wait`: how long entries are held back that a commit may be waiting for; 0: none are held at all.
  SpareAppends(Duration wait, Transmit transmit) : wait_(wait), transmit_(std::move(transmit)) {}

  // Sends the batch, but for what may wait. Messages of one range to one node stay in their order.
  void Send(NodeId to, RaftMessageBatch batch, MonoTime now);
  // The node is at work: it has sent these, or something else.
  void Hear(NodeId from, std::span<const RaftEnvelope> messages, MonoTime now);
  // Body of the task that sends what has waited.
  void Run(const runtime::Context& context);

 private:
  // How the needed follower gets on with what is held of a range.
  struct Progress {
    NodeId needed;
    size_t appends = 0;
    RaftIndex last;
    RaftIndex awaited;                              // an entry that it has not acknowledged,
    MonoTime awaited_since = MonoTime::Infinite();  // if there is one
  };
  struct Held {
    std::vector<RaftEnvelope> messages;
    std::map<RangeId, Progress> ranges;
    size_t bytes = 0;
    MonoTime since;
    MonoTime latest;
  };

  // Batches for one node, in order. The task that finds no other transmitting sends them all, outside the mutex.
  struct Outbox {
    std::vector<RaftMessageBatch> batches;
    bool is_transmitting = false;
  };

  void PostLocked(NodeId to, RaftMessageBatch batch) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Releases the mutex while it transmits.
  void DrainLocked(NodeId to) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool MayWait(const RaftEnvelope& envelope, MonoTime now) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Hold(Held& held, RaftEnvelope envelope, MonoTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // When they have to go, if nothing more happens.
  MonoTime DueAt(const Held& held) const;

  const Duration wait_;
  const Transmit transmit_;
  runtime::Mutex mutex_{"spare_appends"};
  runtime::CondVar held_cv_;
  std::map<NodeId, Held> held_ ABSL_GUARDED_BY(mutex_);        // none without messages
  std::map<NodeId, Outbox> outboxes_ ABSL_GUARDED_BY(mutex_);  // never erased
  std::map<NodeId, MonoTime> heard_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::kv
