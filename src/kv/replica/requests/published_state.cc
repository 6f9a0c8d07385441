#include "kv/replica/requests/published_state.h"

#include <utility>

#include "orrery/base/assert.h"
#include "orrery/kv/api/key_span.h"

namespace orrery::kv {

Rest PublishedState::rest() const {
  const Lock lock(*this);
  Rest rest = lock->rest;
  rest.quiet = lock->raft_status.quiet;
  rest.leads = lock->raft_status.role == raft::Role::kLeader;
  const auto* leader = lock->descriptor ? lock->descriptor->FindReplica(lock->raft_status.leader) : nullptr;
  if (leader) rest.leader = leader->node;
  rest.since_start = rest.quiet && rest.since_start;
  rest.without_leader = rest.since_start && !rest.leader;
  return rest;
}

Status PublishedState::CheckRouting(const Lock& lock, const BatchRequest& batch) const {
  if (lock->retired || !lock->descriptor) return ToStatus(KvError{RangeNotFoundError{range_}, std::nullopt});
  const bool is_frozen = lock->applied.freeze && planted_ != PlantedBug::kServesWhileFrozen;  // R4
  for (const auto& request : batch.requests) {
    if (is_frozen || !Contains(*lock->descriptor, request, batch.header)) {
      return ToStatus(KvError{RangeKeyMismatchError{{*lock->descriptor}}, std::nullopt});
    }
  }
  return OkStatus();
}

Status PublishedState::NotLeaseholder() const {
  NotLeaseholderError error;
  error.range = range_;
  const Lock lock(*this);
  const ReplicaId leader = lock->raft_status.leader;
  if (lock->descriptor && leader && leader != id_) {
    if (const auto* holder = lock->descriptor->FindReplica(leader)) error.lease_holder = *holder;
  }
  return ToStatus(KvError{error, std::nullopt});
}

void PublishedState::NoteMembershipConfirmed() {
  const Lock lock(*this);
  published_.rest.in_doubt = false;
}

void PublishedState::Publish(const Lock& lock, std::shared_ptr<const RangeDescriptor> descriptor, const Lease& lease,
                             const AppliedStateRecord& applied) {
  ORRERY_ASSERT(descriptor || !lock->descriptor, "an initialised replica stays initialised");
  published_.descriptor = std::move(descriptor);
  published_.lease = lease;
  published_.applied = applied;
  initialised_.store(published_.descriptor != nullptr, std::memory_order_release);
}

void PublishedState::PublishSplit(const Lock& lock, std::shared_ptr<const RangeDescriptor> left) {
  ORRERY_ASSERT(lock->descriptor && left->start == lock->descriptor->start, "a split keeps the start of its range");
  published_.descriptor = std::move(left);
}

void PublishedState::PublishRaft(const Lock&, raft::GroupStatus status, uint64_t log_bytes) {
  published_.raft_status = std::move(status);
  published_.log_bytes = log_bytes;
}

}  // namespace orrery::kv
