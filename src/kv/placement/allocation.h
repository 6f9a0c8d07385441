// Allocation is one run of the allocator: the cluster's state, and the moves that its passes have chosen so far.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "orrery/kv/placement/allocator.h"

namespace orrery::kv {

inline bool HasVoter(const Voters& voters, NodeId node) { return std::ranges::count(voters, node) > 0; }
inline bool IsSamePlacement(const Voters& a, const Voters& b) {
  return a[0] == b[0] && std::ranges::is_permutation(a, b);
}

class Allocation {
 public:
  explicit Allocation(const ClusterState& state)
      : state_(state), copies_left_(state.copies_max), transfers_left_(state.transfers_max) {
    for (const auto& [id, node] : state.nodes) localities_.emplace(id, node.domain);
  }

  const ClusterState& state() const { return state_; }
  bool IsFree(const AllocatorRange& range) const { return !range.held && !taken_.contains(range.range); }
  bool Accepts(NodeId node) const;
  size_t CountDomains(const Voters& voters) const;
  // Whether the range's replicas may change. A range with an unhealthy or departing voter is left to repair.
  bool MayCopy(const AllocatorRange& range) const;
  // Whether `to` meets the range's rule at least as well as its current placement.
  bool KeepsRule(const AllocatorRange& range, const Voters& to) const;
  bool MayPlace(const AllocatorRange& range, const Voters& to) const;

  // Whether the ranges that are moving have much of the load. Copies for mere balance would soon be outdated then.
  bool IsInFlux() const;

  void Add(RangeMove move);
  std::vector<RangeMove> TakeMoves() { return std::move(moves_); }

 private:
  const ClusterState& state_;
  std::map<NodeId, Locality> localities_;
  int64_t copies_left_;
  int64_t transfers_left_;
  std::set<RangeId> taken_;
  std::vector<RangeMove> moves_;
};

// The pass over ranges with load (load_balance.cc).
void BalanceLoad(Allocation& allocation);

}  // namespace orrery::kv
