#include "server/health/recovery_news.h"

#include <algorithm>

namespace orrery::server {
namespace {

constexpr Duration kPartitionAfter = 3s;
constexpr uint64_t kCaughtUpEntries = 64;

}  // namespace

void RecoveryNews::OnRestart(MonoTime started) {
  if (membership_.Nodes().size() == 1) return;
  log_.Event("node recovery: store verified and log replayed", {{"ranges", store_.GetMetrics().range_count}});
  catch_up_ = CatchUp{.since = started};
}

void RecoveryNews::LookAtPeers() {
  for (const kv::NodeState& node : membership_.Nodes()) {
    if (node.silent_for == Duration::max() || node.descriptor.role == kv::NodeRole::kSql) continue;
    const Peer now{node.live                         ? "live"
                   : node.silent_for > repair_delay_ ? "dead"
                                                     : "suspect",
                   node.descriptor.started_at_ns};
    const Peer before = std::exchange(peers_[node.descriptor.node], now);
    if (now.state == before.state) continue;
    const char* cause = node.load.draining != 0 ? "it was stopped" : "its heartbeats are missing";
    if (now.state == "dead") cause = "it was silent for --repair-delay, so its replicas are replaced";
    if (node.live) cause = now.incarnation == before.incarnation ? "it is reachable again" : "it has restarted";
    log_.Event("node state changed", {{"other", node.descriptor.node},
                                      {"from", before.state},
                                      {"to", now.state},
                                      {"cause", cause},
                                      {"silent_ms", node.silent_for / 1ms},
                                      {"locality", node.descriptor.locality}});
  }
}

void RecoveryNews::LookAtReplicas(MonoTime now, const CatchUp& catch_up) {
  const std::vector<kv::RangeStatus> ranges = store_.ListRanges();
  const auto is_behind = [](const kv::RangeStatus& range) {
    const raft::GroupStatus& raft = range.raft;
    const bool is_current =
        raft.leader && range.lease.term == raft.term && raft.applied.value() + kCaughtUpEntries >= raft.commit.value();
    return !raft.quiet && !is_current;
  };
  const kv::StoreMetrics after = store_.GetMetrics();
  if (after.damaged_count > 0 || std::ranges::any_of(ranges, is_behind)) return;
  log_.Event(catch_up.partition ? "partition healed" : "node recovery: replicas caught up",
             {{"ranges", ranges.size()},
              {"entries", after.commands_applied - catch_up.before.commands_applied},
              {"snapshots", after.snapshots_installed - catch_up.before.snapshots_installed},
              {"catch_up_ms", (now - catch_up.since) / 1ms},
              {"cut_off_ms", catch_up.partition.value_or(Duration(0)) / 1ms}});
  catch_up_.reset();
}

void RecoveryNews::Look(MonoTime now) {
  LookAtPeers();
  const auto first = membership_.FirstRange();
  const Duration silence = first ? membership_.QuorumSilence(*first) : Duration(0);
  if (silence > kPartitionAfter) {
    if (!outage_) outage_ = CatchUp{.since = now - silence, .before = store_.GetMetrics()};
  } else if (const auto outage = std::exchange(outage_, std::nullopt)) {
    if (!catch_up_) catch_up_ = CatchUp{now, now - outage->since, outage->before};
  } else if (catch_up_ && silence < 1s) {
    LookAtReplicas(now, *catch_up_);
  }
}

}  // namespace orrery::server
