#include "orrery/kv/api/descriptor.h"

#include <algorithm>

namespace orrery::kv {

const ReplicaDescriptor* RangeDescriptor::FindNode(NodeId node) const {
  for (const auto& r : replicas) {
    if (r.node == node) return &r;
  }
  return nullptr;
}

const ReplicaDescriptor* RangeDescriptor::FindReplica(ReplicaId replica) const {
  for (const auto& r : replicas) {
    if (r.replica == replica) return &r;
  }
  return nullptr;
}

size_t RangeDescriptor::VoterCount() const {
  return size_t(std::ranges::count_if(replicas, &ReplicaDescriptor::votes));
}

bool RangeDescriptor::IsSettled() const { return std::ranges::all_of(replicas, &ReplicaDescriptor::is_settled); }

}  // namespace orrery::kv
