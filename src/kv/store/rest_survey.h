// RestSurvey ends the writes of quiesced ranges up to a timestamp without waking them: the leader ends its own, and a
// majority of the voters binds later leaders. Its questions also reach a quiesced replica that has missed its removal.
// Thread-safe.
//
// Invariant: a replica confirms only while it is quiesced in the leader's term, and after its promise is durable.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include "kv/store/store_part.h"

namespace orrery::kv {

class ReplicaGcQueue;

struct LedAtRest {
  ReplicaPtr replica;
  std::shared_ptr<const RangeDescriptor> range;
  Closing closing;
};

class RestSurvey : public StorePart {
 public:
  RestSurvey(PartHost& store, ReplicaGcQueue& replica_gc) : StorePart(store), replica_gc_(replica_gc) {}

  // Calls `end` for each candidate inside a cycle, and returns when the store's promises are durable.
  using EndOne = std::function<std::optional<Closing>(Replica&, CycleOutput&)>;
  std::vector<LedAtRest> EndWrites(const runtime::Context& context, std::vector<ReplicaPtr> candidates, EndOne end);
  // Removes the ranges of which no majority has confirmed `to` when the context ends.
  void KeepConfirmed(const runtime::Context& context, Timestamp to, std::vector<LedAtRest>& ranges);
  void Hear(NodeId from, const RaftMessageBatch& batch);

  // Makes the node's replica check whether it still belongs to its range (R12). It gets no more Raft messages.
  void AnnounceRemoval(const runtime::Context& context, RangeId range, NodeId node);
  // Sends the announcements that have no response yet. Called periodically.
  void SendRemovals();

 private:
  using Answers = std::map<NodeId, std::set<RangeId>>;  // which ranges are awake there; silent nodes are missing
  struct Removal {
    RangeId range;
    NodeId node;
    MonoTime since;
  };

  std::atomic<bool> may_have_removals_{false};  // written under the mutex
  runtime::Mutex mutex_{"rest_survey"};
  runtime::CondVar answered_;
  std::map<uint64_t, Answers> under_way_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Removal> removals_ ABSL_GUARDED_BY(mutex_);  // by survey
  ReplicaGcQueue& replica_gc_;
};

}  // namespace orrery::kv
