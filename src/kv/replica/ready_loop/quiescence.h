// Quiescence decides when a range quiesces, and which replica campaigns when it wakes (docs/design/replica.md, "Quiet
// ranges"). Raft implements the protocol. This class adds what Raft cannot know: requests, and the liveness of nodes.
//
// Invariants:
// * A leader quiesces only after it has had no request, proposal or change for `quiesce_after`.
// * The store is told of each change between quiesced and awake exactly once.
// * A range does not stay quiesced across a request, or a change in the liveness of the nodes that it relies on.
// * Wrong liveness information costs an election or a delay, and never correctness.
//
// Not thread-safe: it belongs to the cycle that drives the range.
#pragma once

#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "kv/replica/fitness.h"
#include "kv/replica/host.h"
#include "kv/replica/ready_loop/raft_group.h"
#include "kv/replica/requests/published_state.h"
#include "kv/replica/requests/request_activity.h"
#include "kv/replica/requests/request_sequencer.h"
#include "kv/replica/rest.h"

namespace orrery::kv {

class Quiescence {
 public:
  // What keeps a leader awake, apart from requests.
  struct Duties {
    bool has_work = false;  // proposals, or a lease transfer
    bool has_full_peer = false;
  };

  Quiescence(ReplicaHost& host, RaftGroup& group, const Fitness& fitness, PublishedState& state, LeaseState& lease,
             RequestActivity& activity, RequestSequencer& sequencer)
      : host_(host),
        group_(group),
        fitness_(fitness),
        state_(state),
        lease_(lease),
        activity_(activity),
        sequencer_(sequencer) {}

  // As the store knows it.
  bool is_quiet() const { return was_quiet_; }

  // Decides whether the replica starts quiesced, and adds that to the configuration of its Raft node.
  void Start(LoadAs as, raft::Config& config);
  // Precondition: the Raft node has been woken.
  void OnWake(WakeReason reason, MonoTime now);
  bool AdmitWhileQuiet(RaftEnvelope& envelope, MonoTime now);
  void ResumeLead(MonoTime now);
  void NoteWork(MonoTime now) { last_work_ = now; }
  void MaybeQuiesce(Duties duties, MonoTime now);
  // Ends a cycle. Returns true if the range has woken and needs another cycle immediately.
  bool NoteQuiet(MonoTime now, absl::FunctionRef<void(ReplicaHost::Quiet)> tell_store);

 private:
  bool LivesAreUnchanged() const;
  bool LeaderLives() const;
  bool MayStartQuiet() const;
  bool IsFirstToCampaign() const;
  void CampaignAsFollower(MonoTime now);

  ReplicaHost& host_;
  RaftGroup& group_;
  const Fitness& fitness_;
  PublishedState& state_;
  LeaseState& lease_;
  RequestActivity& activity_;
  RequestSequencer& sequencer_;

  MonoTime last_work_;
  bool was_quiet_ = false;
  bool led_before_start_ = false;  // and no replica has led since, so this one campaigns when it is woken
  // The liveness when the range quiesced. A follower records the leader's node, and the leader all other members.
  std::vector<std::pair<NodeId, NodeLife>> lives_;
};

}  // namespace orrery::kv
