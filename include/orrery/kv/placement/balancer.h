// Balancer runs the allocator: it collects the stores' reports, and executes and logs the moves. Every node has one,
// and the live node with the lowest id does the work. It has no durable state, and two that run at once during a
// partition only waste moves. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "orrery/kv/api/range_admin.h"
#include "orrery/kv/api/range_control.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/placement/allocator.h"
#include "orrery/kv/placement/placement.h"

namespace orrery::kv {

struct BalancerOptions {
  Duration interval = 1s;
  Duration cool_down = std::chrono::minutes(5);  // without load, before a range counts as cold
  int64_t range_bytes_max = int64_t{256} << 20;
};

struct BalancerDeps {
  const Membership& membership;
  const ClusterVersion* version = nullptr;  // null: all nodes understand what this one does
  std::function<StatusOr<RangeCommandResult>(const runtime::Context&, const RangeCommand&)> local_store;
  std::function<StatusOr<std::vector<RangeDescriptor>>(const runtime::Context&, const Span&)> list_ranges;
  std::function<void(const RangeMove&, const Status&)> on_move = {};  // when it has ended
  const MembershipPlacement* placement = nullptr;                     // null: there are no rules
};

class Balancer {
 public:
  // Collaborators outlive it.
  static std::unique_ptr<Balancer> Create(const BalancerOptions& options, BalancerDeps deps);
  virtual ~Balancer() = default;

  // Once each. Stop must precede that of the store, and does nothing without Start.
  virtual void Start(const runtime::Context& context) = 0;
  virtual void Stop() = 0;

  // All kinds but kSplit. Returns when the work is done. The allocator leaves a moved range alone for `cool_down`.
  virtual StatusOr<RangeAdminResponse> Administer(const runtime::Context& context,
                                                  const RangeAdminRequest& request) = 0;
};

}  // namespace orrery::kv
