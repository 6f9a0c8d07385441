// ScriptedHost is the store around the parts in a transcript. Time passes only on command, and its driver never runs.
// A part that uses more of it than is scripted fails the test.
#pragma once

#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "kv/replica/host.h"
#include "orrery/storage/engine/mem_engine.h"

namespace orrery::kv {

template <class Host>
class ScriptedHost : public Host, public runtime::Clock {
 public:
  void Advance(Duration by) { elapsed_ns_ += by.count(); }
  MonoTime MonoNow() const override { return {Duration(1s).count() + elapsed_ns_}; }
  int64_t WallNowNs() const override { return 1'000'000'000'000'000 + elapsed_ns_; }

  NodeId node() const override { return NodeId(1); }
  StoreId store() const override { return StoreId(1); }
  storage::Engine& engine() override { return engine_; }
  HybridClock& clock() override { return clock_; }
  runtime::Clock& mono_clock() override { return *this; }
  CommandSink* changes() override { return nullptr; }
  const ReplicaLimits& limits() const override { return limits_; }
  ReplicaCounters& counters() override { return counters_; }
  bool HasFeature(Feature) const override { return true; }
  storage::SpaceLevel disk_space() const override { return storage::SpaceLevel::kEnough; }
  ReplicaHealth store_health() const override { return ReplicaHealth::kSound; }
  NodeLife LifeOf(NodeId) const override { return {.live = true}; }
  RaftDriver& driver() override { return driver_; }
  RecentWrites& recent_writes() override { return recent_writes_; }
  BatchResponse Call(const runtime::Context&, NodeId, const BatchRequest&) override {
    return {.now = {WallNowNs(), 0}};
  }
  void SetGateways(ClaimsCollector collect) { limits_.collect_claims = std::move(collect); }

  Sender& sender() override { Unexpected(); }
  Fate FateOf(const Sibling&, const std::shared_ptr<Replica>&) override { Unexpected(); }
  void AskAbout(const std::vector<Sibling>&) override { Unexpected(); }
  void OnFitnessChanged(const Replica&, const Status&) override { Unexpected(); }
  void MakeDigest(ReplicaHost::AuditJob) override { Unexpected(); }
  void OnQuietChanged(Replica&, ReplicaHost::Quiet) override { Unexpected(); }
  void OnSplitApplied(const SplitTrigger&, Timestamp, ReplicaHost::AfterSplit, LockHandover, CycleOutput&) override {
    Unexpected();
  }
  StatusOr<ReplicaHost::RightHalf> FindRightHalf(const RangeDescriptor&) const override { Unexpected(); }
  void StageRightHalf(const Command&, const Lease&, const AppliedStateRecord&, ReplicaHost::RightHalf,
                      storage::WriteBatch&) override {
    Unexpected();
  }
  std::shared_ptr<Replica> Find(RangeId) const override { Unexpected(); }
  void OnMergeApplied(const std::shared_ptr<Replica>&, CycleOutput&) override { Unexpected(); }
  void OnDescriptorChanged(const RangeDescriptor&) override { Unexpected(); }
  void OnUnknownCommand(const Status&) override { Unexpected(); }
  void OnLeaseChanged(const RangeDescriptor&, NodeId) override { Unexpected(); }
  void SendRaftSnapshot(std::shared_ptr<Replica>, RaftEnvelope) override { Unexpected(); }
  StatusOr<bool> InstallStagedSnapshot(Replica&, const raft::SnapshotMeta&, CycleOutput&) override { Unexpected(); }

 protected:
  [[noreturn]] static void Unexpected() { throw std::logic_error("a part has used more of its host than is scripted"); }

 private:
  int64_t elapsed_ns_ = 0;
  storage::MemEngine engine_;
  HybridClock clock_{*this, {}};
  ReplicaCounters counters_{};
  ReplicaLimits limits_{.election_timeout = 1s,
                        .heartbeat_interval = 200ms,
                        .commit_news_period = {},
                        .lease_duration = 800ms,
                        .proposal_timeout = 1s,
                        .push_delay = 50ms,
                        .quiesce_after = 2s,
                        .lend_after = {},
                        .proposed_bytes_max = 1000,
                        .raft_log_bytes_max = 1 << 20,
                        .raft_log_entries_min = 100};
  RecentWrites recent_writes_;
  RaftDriver driver_{engine_, *this, {}};
};

}  // namespace orrery::kv
