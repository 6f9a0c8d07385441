// PeerSpace records which replicas of a range have full disks, and decides what the leader does about them (N10).
//
// A full disk takes no new data, and its remaining space serves Raft's records, commits, resolved locks and deletions.
// An exhausted disk takes no deletions either.
//
// Invariants:
// * A full follower is denied entries only while the other voters form a majority.
// * If a majority needs a full disk, new data is refused before it is proposed, when its outcome is still certain.
// * A leader with a full disk hands its lease only to an active voter that has space.
//
// Pure, and not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "kv/replica/proposal.h"
#include "orrery/raft/raw_node.h"

namespace orrery::kv {

class PeerSpace {
 public:
  using Level = storage::SpaceLevel;
  struct Verdict {
    ProposalSpace space;
    ReplicaId successor;  // none: the lease stays
  };

  // Takes RaftEnvelope::disk_space, and returns whether that is a change.
  bool Note(ReplicaId peer, uint8_t reported) {
    if (reported == 0) return full_.erase(peer) != 0;
    const Level level = reported == 1 ? Level::kFull : Level::kExhausted;
    return std::exchange(full_[peer], level) != level;
  }
  bool any_is_full() const { return !full_.empty(); }
  bool IsFull(ReplicaId peer) const { return full_.contains(peer); }
  // To Raft, denied entries are lost messages.
  bool DeniesEntries(ReplicaId peer) const { return majority_has_space_ && IsFull(peer); }

  // Takes the place of Judge for a follower, and when no disk is full.
  Verdict Reset() {
    majority_has_space_ = true;
    return {};
  }
  Verdict Judge(ReplicaId leader, Level own, const raft::GroupStatus& status) {
    size_t voters = 0;
    size_t with_space = 0;
    size_t not_exhausted = 0;
    ReplicaId successor;
    for (const auto& peer : status.peers) {
      if (peer.learner) continue;
      ++voters;
      if (peer.id != leader && !peer.recently_active) continue;
      const Level level = peer.id == leader ? own : LevelOf(peer.id);
      not_exhausted += level != Level::kExhausted;
      if (level != Level::kEnough) continue;
      ++with_space;
      if (peer.id != leader) successor = peer.id;
    }
    majority_has_space_ = with_space * 2 > voters;
    const Level majority = not_exhausted * 2 <= voters ? Level::kExhausted
                           : majority_has_space_       ? Level::kEnough
                                                       : Level::kFull;
    const bool leads_in_vain = majority_has_space_ && own != Level::kEnough;
    return {{std::max(own, majority), own >= majority}, leads_in_vain ? successor : ReplicaId()};
  }

 private:
  Level LevelOf(ReplicaId peer) const { return IsFull(peer) ? full_.at(peer) : Level::kEnough; }

  std::map<ReplicaId, Level> full_;
  bool majority_has_space_ = true;  // of the voters that the leader receives messages from
};

}  // namespace orrery::kv
