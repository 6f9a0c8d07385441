// ClockSurvey advances this node's clock past every commit that any node has acknowledged, so that a snapshot taken
// afterwards needs no uncertainty interval (T42; docs/design/transactions.md, "Certain snapshots"). Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <set>
#include <string>
#include <vector>

#include "orrery/kv/client/kv_client.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class ClockSurvey {
 public:
  // The clock, version and sender outlive it.
  ClockSurvey(KvClientDeps deps, const DistSenderOptions& options, DistSender& sender)
      : deps_(std::move(deps)), self_(options.node), planted_(options.planted), sender_(sender) {}

  bool is_available() const {
    return deps_.peers && (!deps_.version || deps_.version->IsActive(Feature::kCertainSnapshots));
  }
  // Whether this is the cluster's only node, whose clock is always past all commits.
  bool IsAlone();
  // T49: kRegion omits the nodes of other regions, unless one of their clocks is ahead by more than its distance.
  enum class Scope : uint8_t { kCluster, kRegion };
  // Takes one or two round trips, or the maximum clock offset if a node has just failed. Concurrent calls share a
  // round. Fails only if the context ends. Precondition: is_available(). Returns the timestamp for a snapshot: it is
  // above those commits, and the clocks of the nodes that answer have passed it.
  StatusOr<Timestamp> Advance(const runtime::Context& context, Scope scope);
  // The handler of runtime::Method::kClockSurvey.
  StatusOr<std::string> Serve(std::string_view request);

 private:
  struct Reading;
  // The rounds of each scope are separate, so that a region's round never waits for a distant node.
  struct Rounds {
    bool is_running = false;
    uint64_t begun = 0;
    uint64_t succeeded = 0;
    Timestamp snapshot;  // of the round that has succeeded
  };
  // Nodes that were found to have a majority of no range. It belongs to the running round of its scope.
  struct Powerless {
    std::set<NodeId> nodes;
    MonoTime until;
  };

  StatusOr<Timestamp> RunRound(const runtime::Context& context, Scope scope);
  StatusOr<std::vector<Reading>> Exchange(const runtime::Context& context, const std::vector<NodeId>& nodes,
                                          Timestamp now);
  bool IsSilent(const PeerSilence& peer) const {
    return peer.silence > std::max(2 * deps_.clock.max_offset(), kSilenceMax);
  }
  bool CannotCommit(const runtime::Context& context, const std::set<NodeId>& silent, Powerless& known);

  const KvClientDeps deps_;
  const NodeId self_;
  const PlantedBug planted_;
  DistSender& sender_;
  std::atomic<bool> is_alone_{false};
  std::atomic<int64_t> is_alone_until_ns_{0};

  runtime::Mutex mutex_{"clock_survey"};
  runtime::CondVar ended_;
  std::array<Rounds, 2> rounds_ ABSL_GUARDED_BY(mutex_);  // by scope
  std::array<Powerless, 2> powerless_;
};

}  // namespace orrery::kv
