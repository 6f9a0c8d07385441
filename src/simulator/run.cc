#include "simulator/run.h"

#include <iterator>

#include "orrery/checker/judge.h"
#include "simulator/checkers/audit.h"
#include "simulator/workloads/growth.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {

using runtime::Context;

namespace {

constexpr Duration kLivenessLimit = 60s;
constexpr Duration kWatchInterval = 40ms;
constexpr uint64_t kLooksPerMemory = 25;
constexpr Duration kHandOverTimeMax = 5s;
// A run in which less than this happened proves nothing (H4).
constexpr uint64_t kOperationsMin = 30;
constexpr int kSpreadSplits = 16;
constexpr int kSpreadLeases = 8;  // of each node

// The phases of one run.
class Run {
 public:
  Run(const RunOptions& options, RunResult& result)
      : options_(options),
        result_(result),
        cluster_(ClusterOptions(options, result.faults), result.report),
        pace_(options.pace.value_or(Rng(options.seed, "pace").Percent(30) ? 8ms : 60ms)) {
    workload_ = MakeWorkload();
  }

  void Execute() {
    const Status status = cluster_.sim().Run([this](const Context& context) { return Phases(context); });
    if (!status.ok()) result_.report.Violate("the run comes to its end", std::string(status.message()));
    result_.trace_hash = cluster_.sim().trace_hash();
    result_.step_count = cluster_.sim().step_count();
    result_.virtual_time = Duration(cluster_.sim().now().ns);
    if (options_.record_trace) result_.trace = cluster_.sim().trace();
  }

 private:
  std::unique_ptr<Workload> MakeWorkload() {
    switch (options_.workload) {
      case WorkloadKind::kBank: return NewBankWorkload(cluster_);
      case WorkloadKind::kLoad: return NewLoadWorkload(cluster_);
      case WorkloadKind::kSchema: return NewSchemaWorkload(cluster_);
      case WorkloadKind::kBackup: return NewBackupWorkload(cluster_);
      case WorkloadKind::kArchive: return NewArchiveWorkload(cluster_);
      case WorkloadKind::kLedger: return NewLedgerWorkload(cluster_);
      case WorkloadKind::kFeed: return NewFeedWorkload(cluster_);
      case WorkloadKind::kPublication: return NewPublicationWorkload(cluster_);
      case WorkloadKind::kCold: return NewColdWorkload(cluster_);
      case WorkloadKind::kRedisJobs: return NewRedisJobsWorkload(cluster_);
      case WorkloadKind::kMigration: return NewMigrationWorkload(cluster_);
      case WorkloadKind::kSpans: return NewSpansWorkload(cluster_);
      case WorkloadKind::kResidency: return NewResidencyWorkload(cluster_);
      case WorkloadKind::kReports:
      case WorkloadKind::kCounters:
      case WorkloadKind::kMixed:
      case WorkloadKind::kRegions:
      case WorkloadKind::kCache:
      case WorkloadKind::kSql:
      case WorkloadKind::kRegister: break;
    }
    const bool broken = result_.faults.clocks_broken || result_.faults.clock_leaps || result_.faults.suspensions;
    const ClockPromise clocks = broken ? ClockPromise::kBroken : ClockPromise::kWithinBound;
    if (options_.workload == WorkloadKind::kCache) return NewCacheWorkload(cluster_, clocks);
    if (options_.workload == WorkloadKind::kSql) return NewSqlWorkload(cluster_, options_.sql, clocks);
    if (options_.workload == WorkloadKind::kReports) return NewReportsWorkload(cluster_, clocks);
    const Faults faults = result_.faults.ToString() == FaultPlan().ToString() ? Faults::kNone : Faults::kSome;
    if (options_.workload == WorkloadKind::kRegions) return NewRegionsWorkload(cluster_, clocks, faults);
    if (options_.workload == WorkloadKind::kMixed) return NewMixedWorkload(cluster_, clocks, NodesInMajority());
    if (options_.workload == WorkloadKind::kCounters)
      return NewCountersWorkload(cluster_, clocks, result_.faults.other_node ? kBystander : NodeId(), faults);
    return NewRegisterWorkload(cluster_, clocks);
  }

  // The nodes that no fault of the plan stops or separates from the majority.
  std::set<NodeId> NodesInMajority() const {
    FaultPlan rest = result_.faults;
    rest.splits = rest.merges = rest.moves = rest.lease_transfers = rest.clocks = false;
    rest.late_calls = rest.one_link = rest.other_node = false;
    if (options_.grow || rest.ToString() != FaultPlan().ToString()) return {};
    const std::vector<NodeId> nodes = result_.faults.other_node ? std::vector{kBystander} : cluster_.nodes();
    return {nodes.begin(), nodes.end()};
  }

  // Old versions go while clients, feeds and backups read. Small budgets make replicas forget, and snapshots use files.
  static void ChooseCollection(const RunOptions& options, kv::StoreOptions& store) {
    if (Rng sizes(options.seed, "budgets"); sizes.Percent(50)) {
      store.snapshot_chunk_bytes = 2'000 + sizes.Below(20'000);
      if (sizes.Percent(50)) store.range_memory_bytes = sizes.Below(100'000);
    }
    Rng garbage(options.seed, "garbage");
    const WorkloadKind kind = options.workload;
    const bool collects = kind == WorkloadKind::kBank || kind == WorkloadKind::kBackup || kind == WorkloadKind::kFeed ||
                          kind == WorkloadKind::kCounters || kind == WorkloadKind::kPublication;
    if (!collects || !garbage.Percent(25)) return;
    store.gc_interval = garbage.Between(100ms, 2s);
    store.gc_ttl = kind == WorkloadKind::kBank ? garbage.Between(200ms, 4s) : garbage.Between(2s, 6s);
  }

  static SimClusterOptions ClusterOptions(const RunOptions& options, const FaultPlan& faults) {
    Rng rng(options.seed, "cluster");
    SimClusterOptions cluster;
    cluster.seed = options.seed;
    cluster.nodes = options.nodes;
    cluster.grows = options.grow;
    cluster.stack = options.stack;
    cluster.store.planted = options.planted;
    if (faults.merges) cluster.store.cool_down = Rng(options.seed, "cool down").Between(500ms, 10s);
    cluster.serves_redis = options.workload == WorkloadKind::kCache || options.workload == WorkloadKind::kRedisJobs ||
                           options.sql.needs_redis;
    cluster.print_logs = options.print_logs;
    // Delay makes offsets look larger than they are, so that clocks well within the bound may seem beyond it.
    cluster.disks_lie = faults.lying_disk;
    cluster.has_twins = faults.twin;
    const bool uses_regions =
        options.workload == WorkloadKind::kRegions || options.workload == WorkloadKind::kResidency;
    cluster.has_zones = (faults.zones || uses_regions) && options.stack == NodeStack::kServer;
    if (faults.bad_blocks) {
      cluster.version_cache_bytes = 4 << 10;  // nearly all is read from the store
      cluster.store.audit_interval = Rng(options.seed, "audits").Between(200ms, 5s);
    }
    cluster.clocks_may_fail = faults.clocks || faults.clocks_broken || faults.clock_leaps || faults.suspensions;
    cluster.leases_may_overlap = faults.suspensions;
    cluster.clients_per_node = 1 + rng.Below(4);
    // Without relays, Raft itself meets the partitions in which some node reaches both sides.
    cluster.simulator.relays =
        options.planted != kv::PlantedBug::kNeverRelays && (faults.one_link || Rng(options.seed, "relays").Percent(60));
    cluster.simulator.backend = options.backend;
    cluster.simulator.record_trace = options.record_trace;
    cluster.simulator.time_max = std::chrono::minutes(10);
    cluster.simulator.step_count_max = 50'000'000;
    cluster.simulator.preemption_permille = uint32_t(rng.Percent(50) ? 5 : 30);
    // Small limits make rare paths common: splits by size, truncated logs and so RaftSnapshots.
    if (rng.Percent(40) || options.workload == WorkloadKind::kSpans)  // jobs are shared by the size of ranges
      cluster.store.range_bytes_max = 8'000 + rng.Below(60'000);
    if (rng.Percent(50)) cluster.store.raft_log_entries_min = 4 + rng.Below(12);
    if (rng.Percent(40)) cluster.store.raft_log_bytes_max = 2'000 + rng.Below(30'000);
    // Mostly so short that ranges go quiet between two requests, now and then as in production, rarely never.
    const uint64_t quiesce = rng.Below(10);
    if (quiesce < 7) cluster.store.quiesce_after = Duration(10ms) + Duration(int64_t(rng.Below(500'000'000)));
    if (quiesce == 9) cluster.store.quiesce_after = Duration(0);
    if (Rng spare(options.seed, "spare wait"); spare.Percent(60)) cluster.store.spare_wait = spare.Between(0ms, 30ms);
    // Reads are lent mostly at once, or soon, after a write, and rarely as in production (which no run waits for).
    Rng lending(options.seed, "lending");
    cluster.store.lend_after = lending.Percent(80) ? lending.Between(0ms, 100ms) : 1s;
    cluster.store.joint_entries = !options.spread && Rng(options.seed, "joint entries").Percent(80);
    if (options.spread) cluster.parallel_commits = true;
    constexpr uint64_t kCpus[] = {2, 6, 32};  // for one, two and eleven workers of the Raft driver
    cluster.store.cpus = kCpus[Rng(options.seed, "cpus").Below(std::size(kCpus))];
    if (options.cpus > 0) cluster.store.cpus = options.cpus;
    // Every load is a small one here: mostly all are ingested, else only the larger ones, or none.
    constexpr uint64_t kLoadBytesMin[] = {1, 1, 1'000, 2'500, 0};
    cluster.store.load_bytes_min = kLoadBytesMin[Rng(options.seed, "ingest").Below(std::size(kLoadBytesMin))];
    // Mostly more than ever waits, else little: proposals wait for those before them.
    constexpr uint64_t kProposedBytesMax[] = {16 << 20, 16 << 20, 20'000, 2'000, 200};
    cluster.store.proposed_bytes_max = kProposedBytesMax[Rng(options.seed, "proposed").Below(std::size(kProposedBytesMax))];
    // Splits and deletions count little, or nothing, themselves: the rest is recounted while clients write.
    constexpr uint64_t kVersionsCountedMax[] = {10'000, 20, 3, 0};
    cluster.store.versions_counted_max = kVersionsCountedMax[Rng(options.seed, "counted").Below(std::size(kVersionsCountedMax))];
    if (Rng rng(options.seed, "clean up"); rng.Percent(50)) cluster.store.clean_up_interval = rng.Between(100ms, 5s);
    ChooseCollection(options, cluster.store);
    // The queue adds one replica a look: in some runs one after the other, in others nearly all at once.
    if (Rng growth(options.seed, "growth pace"); options.grow && growth.Percent(70)) {
      cluster.store.queue_interval = growth.Between(50ms, 600ms);
    }
    return cluster;
  }

  Status Phases(const Context& context) {
    // Buggify would also strike the nodes whose clients must get no errors.
    if (result_.faults.other_node || (options_.workload == WorkloadKind::kMixed && !NodesInMajority().empty()))
      cluster_.sim().probes().StopBuggify();
    cluster_.SetClientBody([this](ClientEnv& env) { Client(env); });
    for (const NodeId node : cluster_.nodes()) cluster_.Start(node);
    const Status ready = SetUp(context);
    if (!ready.ok()) {
      result_.report.Violate(kUpRule, ready.ToString());
      return OkStatus();
    }
    if (options_.spread) Spread();
    loaded_ = true;
    Break(context);
    cluster_.sim().probes().StopBuggify();
    HealAll(cluster_);
    Recover(context);
    stop_ = true;
    WaitForClients(context);
    FinishWork(context);
    CheckLiveness(context, cluster_, kLivenessLimit);
    if (options_.grow || result_.faults.old_copy || result_.faults.twin ||
        (cluster_.options().has_zones && options_.nodes >= kGrownNodesMin))
      CheckGrown(context, cluster_, kLivenessLimit);
    VersionModel model;
    Audit(context, cluster_, model);
    if (result_.faults.bad_blocks) {
      CheckDamageMended(context, cluster_, kLivenessLimit, /*hidden=*/result_.faults.ToString() == "bad-blocks");
      CheckGrown(context, cluster_, kLivenessLimit);  // the new replicas are voters by then
    }
    workload_->Check(cluster_, model);
    CheckEnoughHappened();
    for (const auto& [name, hits] : cluster_.sim().probes().Hits()) result_.report.Count("probe " + name, hits);
    return OkStatus();
  }

  // Waits for the cluster to be able to work, as the one that starts it would.
  Status SetUp(const Context& context) {
    Status status;
    const MonoTime end = cluster_.sim().now() + 30s;
    do {
      (void)context.runtime().scheduler().SleepFor(context, 200ms).ok();
      status = cluster_.RunOn(NodeId(1), "setup", [&](ClientEnv& env) { return workload_->Setup(env); });
      if (options_.sql.create && checker::IsUnexpectedError(status.sqlstate())) return result_.schema_error = status;
    } while (!status.ok() && cluster_.sim().now() < end);
    return status;
  }

  // Splits and moves of leases as an administrator makes them during the faults: here many, and before these.
  void Spread() {
    const auto administer = [&](NodeId node, int times, const FaultPlan& kind) {
      const Status done = cluster_.RunOn(node, "spread", [&](ClientEnv& env) {
        for (int i = 0; i < times; ++i) AdministerOnce(env, cluster_, *workload_, kind);
        return OkStatus();
      });
      if (!done.ok()) result_.report.Violate(kUpRule, done.ToString());
    };
    FaultPlan splits;
    splits.splits = true;
    administer(NodeId(1), kSpreadSplits, splits);
    FaultPlan leases;
    leases.lease_transfers = true;
    for (const NodeId node : cluster_.nodes()) administer(node, kSpreadLeases, leases);
  }

  void Break(const Context& context) {
    const MonoTime end = cluster_.sim().now() + options_.fault_time;
    bool watching = true;
    runtime::TaskGroup group(context, "faults");
    group.Spawn({.name = "watcher"}, [&](const Context& c) {
      Watcher watcher(cluster_);
      uint64_t look = 0;
      while (watching) {
        if (look++ % kLooksPerMemory == 0) cluster_.RememberDisks();
        watcher.LookOnce();
        (void)c.runtime().scheduler().SleepFor(c, kWatchInterval).ok();
      }
      return OkStatus();
    });
    group.Spawn({.name = "growth"}, [&](const Context& c) { return RunGrowth(c, cluster_, options_.fault_time); });
    (void)RunNemesis(context, cluster_, result_.faults, end).ok();
    const Duration left = end - cluster_.sim().now();
    if (left > Duration(0)) (void)context.runtime().scheduler().SleepFor(context, left).ok();
    watching = false;
    (void)group.Join().ok();
  }

  // Load goes on for a while: recovery happens under it. And until the run has something to prove.
  void Recover(const Context& context) {
    // A node that gives itself up for its clock serves on while it hands its leases over, and is gone only then.
    const bool may_stop = result_.faults.clocks || result_.faults.clocks_broken || result_.faults.suspensions;
    const MonoTime earliest = cluster_.sim().now() + (may_stop ? kHandOverTimeMax : 1s);
    const MonoTime latest = cluster_.sim().now() + kLivenessLimit;
    while (cluster_.sim().now() < earliest || (OperationsDone() < kOperationsMin && cluster_.sim().now() < latest)) {
      (void)context.runtime().scheduler().SleepFor(context, 100ms).ok();
      cluster_.RestartStopped();
    }
  }

  uint64_t OperationsDone() const {
    return result_.report.CountOf("transfers committed") + result_.report.CountOf("operations committed");
  }

  void Client(ClientEnv& env) {
    ++clients_;
    const bool administrator = env.id % cluster_.options().clients_per_node == 0;
    auto& scheduler = env.context.runtime().scheduler();
    while (!stop_ && !env.context.cancelled() && !env.life->fenced) {
      (void)scheduler.SleepFor(env.context, env.rng.Between(1ms, pace_)).ok();
      if (!loaded_ || stop_ || env.context.cancelled()) continue;
      if (administrator && env.rng.Percent(15)) AdministerOnce(env, cluster_, *workload_, result_.faults);
      workload_->Step(env);
    }
    --clients_;
  }

  void WaitForClients(const Context& context) {
    const MonoTime end = cluster_.sim().now() + kLivenessLimit;
    while (clients_ > 0 && cluster_.sim().now() < end) {
      cluster_.RestartStopped();
      (void)context.runtime().scheduler().SleepFor(context, 50ms).ok();
    }
    if (clients_ > 0) result_.report.Violate("I24 no request is stuck after healing", std::to_string(clients_) + " clients still wait");
  }

  void FinishWork(const Context& context) {
    const MonoTime end = cluster_.sim().now() + kLivenessLimit;
    bool is_finished = false;
    while (!is_finished && cluster_.sim().now() < end) {
      cluster_.RestartStopped();
      for (const NodeId node : cluster_.nodes()) {
        const Status asked = cluster_.RunOn(node, "finish", [&](ClientEnv& env) {
          is_finished = workload_->Finish(env);
          return OkStatus();
        });
        if (asked.ok()) break;
      }
      if (!is_finished) (void)context.runtime().scheduler().SleepFor(context, 50ms).ok();
    }
    if (!is_finished) result_.report.Violate("I24 no request is stuck after healing", "clients' work cannot be ended");
  }

  void CheckEnoughHappened() {
    const uint64_t done = OperationsDone();
    if (done < kOperationsMin) {
      result_.report.Violate("H4 a run is not empty", "only " + std::to_string(done) + " operations succeeded");
    }
  }

  static constexpr const char* kUpRule = "a cluster without faults takes writes within 30 s";
  const RunOptions& options_;
  RunResult& result_;
  SimCluster cluster_;
  std::unique_ptr<Workload> workload_;
  const Duration pace_;  // between two operations of a client, at most
  bool loaded_ = false;
  bool stop_ = false;
  uint64_t clients_ = 0;
};

}  // namespace

RunResult RunOnce(const RunOptions& options) {
  RunResult result;
  result.faults = options.faults.value_or(PlanFaults(options.seed));
  if (options.workload == WorkloadKind::kLedger) result.faults.pause_max = 2 * kv::kAbandonedAfter;  // T35
  if (options.workload == WorkloadKind::kMigration || options.workload == WorkloadKind::kFeed ||
      options.workload == WorkloadKind::kPublication || options.workload == WorkloadKind::kCold ||
      options.workload == WorkloadKind::kSpans)
    result.faults.pause_max = 25s;  // outlasts the lease of a job (T39)
  if (options.grow && !options.faults) result.faults.replica_changes = Rng(options.seed, "replica changes").Percent(50);
  Run(options, result).Execute();
  return result;
}

}  // namespace orrery::cli
