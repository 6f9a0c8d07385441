#include "simulator/nemesis.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "simulator/range_faults.h"
#include "simulator/workloads/growth.h"

namespace orrery::cli {

using runtime::Context;
using runtime::SimLinkOptions;

FaultPlan PlanFaults(uint64_t seed) {
  Rng rng(seed, "faults");
  FaultPlan plan;
  bool* kinds[] = {&plan.crash_one, &plan.crash_many,      &plan.partitions,    &plan.one_way,
                   &plan.weather,   &plan.slow_links,      &plan.clocks,        &plan.splits,
                   &plan.splits,    &plan.lease_transfers, &plan.clocks_broken, &plan.stops,
                   &plan.pauses};
  for (uint64_t left = 2 + rng.Below(3); left > 0; --left) *kinds[rng.Below(std::size(kinds))] = true;
  plan.clock_leaps = Rng(seed, "clock leaps").Percent(8);
  plan.merges = plan.splits && Rng(seed, "merges").Percent(50);
  plan.moves = Rng(seed, "moves").Percent(10);
  plan.late_calls = Rng(seed, "late calls").Percent(35);
  plan.starvation = Rng(seed, "starvation").Percent(15);
  return plan;
}

FaultPlan PlanFaultsOfOperation(uint64_t seed) {
  FaultPlan plan = PlanFaults(seed);
  Rng rng(seed, "faults of operation");
  // Each of them takes one replica's data. Two at a time could take a majority's.
  bool* kinds[] = {&plan.old_copy, &plan.twin, &plan.bad_blocks};
  *kinds[rng.Below(std::size(kinds))] = true;
  plan.clock_leaps |= rng.Percent(40);
  return plan;
}

namespace {

struct FaultName {
  std::string_view name;
  bool FaultPlan::*member;
};
constexpr std::string_view kLyingDisk = "lying-disk";
constexpr std::string_view kOldCopy = "old-copy";
constexpr std::string_view kOtherNode = "other-node";
constexpr std::string_view kOneLink = "link";
constexpr std::string_view kSuspend = "suspend";
constexpr std::string_view kTwin = "twin";
constexpr std::string_view kBadBlocks = "bad-blocks";
constexpr FaultName kFaultNames[] = {
    {"crash", &FaultPlan::crash_one},
    {"crash-many", &FaultPlan::crash_many},
    {"partition", &FaultPlan::partitions},
    {"one-way", &FaultPlan::one_way},
    {"weather", &FaultPlan::weather},
    {"slow-link", &FaultPlan::slow_links},
    {"late", &FaultPlan::late_calls},
    {kOneLink, &FaultPlan::one_link},
    {"starve", &FaultPlan::starvation},
    {"clock", &FaultPlan::clocks},
    {"clock-broken", &FaultPlan::clocks_broken},
    {"clock-leap", &FaultPlan::clock_leaps},
    {"zone", &FaultPlan::zones},
    {"split", &FaultPlan::splits},
    {"lease-transfer", &FaultPlan::lease_transfers},
    {"merge", &FaultPlan::merges},
    {"move", &FaultPlan::moves},
    {"stop", &FaultPlan::stops},
    {"pause", &FaultPlan::pauses},
    {kSuspend, &FaultPlan::suspensions},
    {"replicas", &FaultPlan::replica_changes},
    {kLyingDisk, &FaultPlan::lying_disk},
    {kOldCopy, &FaultPlan::old_copy},
    {kTwin, &FaultPlan::twin},
    {kOtherNode, &FaultPlan::other_node},
    {kBadBlocks, &FaultPlan::bad_blocks},
};

}  // namespace

std::string FaultPlan::ToString() const {
  std::string text;
  for (const auto& [name, member] : kFaultNames) {
    if (this->*member) text += (text.empty() ? "" : "+") + std::string(name);
  }
  return text.empty() ? "none" : text;
}

std::string FaultNames() {
  std::string text;
  for (const auto& [name, member] : kFaultNames) text += (text.empty() ? "" : ",") + std::string(name);
  return text;
}

std::optional<FaultPlan> ParseFaults(std::string_view text) {
  FaultPlan plan;
  if (text == "none") return plan;
  if (text == "all") {
    for (const auto& [name, member] : kFaultNames) {
      plan.*member = name != kLyingDisk && name != kOldCopy && name != kTwin && name != kBadBlocks &&
                     name != kOtherNode && name != kOneLink && name != kSuspend;
    }
    return plan;
  }
  while (!text.empty()) {
    const std::string_view name = text.substr(0, text.find(','));
    text.remove_prefix(std::min(text.size(), name.size() + 1));
    const auto* fault = std::find_if(std::begin(kFaultNames), std::end(kFaultNames),
                                     [&](const FaultName& known) { return known.name == name; });
    if (fault == std::end(kFaultNames)) return std::nullopt;
    plan.*(fault->member) = true;
  }
  return plan;
}

namespace {

constexpr Duration kGrowthLook = 3ms;

// One nemesis at work: what it breaks it mends itself.
class Nemesis {
 public:
  Nemesis(const Context& context, SimCluster& cluster, const FaultPlan& plan)
      : context_(context),
        cluster_(cluster),
        sim_(cluster.sim()),
        plan_(plan),
        rng_(cluster.options().seed, "nemesis") {
    using Fault = void (Nemesis::*)();
    const auto add = [&](bool on, Fault fault) {
      if (on) faults_.push_back(fault);
    };
    add(plan.crash_one, &Nemesis::CrashOne);
    add(plan.crash_many, &Nemesis::CrashMany);
    const bool wires = cluster.options().nodes > 1;
    add(wires && plan.partitions, &Nemesis::Partition);
    add(wires && plan.zones, &Nemesis::LoseZone);
    add(wires && plan.one_way, &Nemesis::OneWay);
    add(wires && plan.slow_links, &Nemesis::SlowLink);
    add(plan.clocks || plan.clocks_broken, &Nemesis::Clock);
    add(plan.clock_leaps, &Nemesis::LeapOfClocks);
    add(wires && plan.one_link, &Nemesis::CutOneLink);
    add(plan.starvation, &Nemesis::Starve);
    add(plan.stops, &Nemesis::Stop);
    add(plan.pauses, &Nemesis::Pause);
    add(plan.suspensions, &Nemesis::Suspend);
    add(plan.bad_blocks, &Nemesis::DamageBlock);
    add(wires && plan.other_node, &Nemesis::LoseOtherNode);
  }

  Status Run(MonoTime end) {
    SimLinkOptions link = plan_.weather ? ChooseWeather() : SimLinkOptions();
    if (plan_.late_calls) {
      link.late = uint32_t(5 + rng_.Below(rng_.Percent(30) ? 200 : 50));
      cluster_.report().Count("networks with late calls");
    }
    sim_.SetDefaultLink(link);
    if (plan_.old_copy) ComeBackOld();
    if (plan_.twin) RunTwice();
    while (sim_.now() < end) {
      const Duration pause = rng_.Between(50ms, 1500ms);
      if (cluster_.options().grows && (plan_.crash_one || plan_.crash_many) && rng_.Percent(70)) {
        CrashWhereARangeGrows(std::min(pause, end - sim_.now()));
      } else {
        RETURN_IF_ERROR(Sleep(pause));
      }
      if (sim_.now() >= end) break;
      cluster_.RestartStopped();
      if (!faults_.empty()) (this->*faults_[rng_.Below(faults_.size())])();
    }
    return OkStatus();
  }

 private:
  Status Sleep(Duration duration) { return context_.runtime().scheduler().SleepFor(context_, duration); }
  NodeId AnyNode() { return NodeId(1 + rng_.Below(cluster_.size())); }
  // Precondition: it is not the only one.
  NodeId Other(NodeId node) {
    return NodeId(1 + (node.value() - 1 + 1 + rng_.Below(cluster_.size() - 1)) % cluster_.size());
  }
  bool Alone() const { return cluster_.size() == 1; }
  // The one that hurts most, or any.
  NodeId Victim() {
    if (rng_.Percent(50)) {
      if (const NodeId holder = cluster_.LeaseholderOf(
              rng_.Percent(30) ? kv::kMetaPrefix : TestTable(0)))
        return holder;
    }
    return AnyNode();
  }
  void Bring(NodeId node) {
    if (!cluster_.IsUp(node)) cluster_.Start(node);
  }

  void CrashOne() {
    const NodeId victim = Victim();
    if (cluster_.IsUp(victim)) cluster_.report().Count("crashes of one node");
    cluster_.Crash(victim);
    (void)Sleep(rng_.Between(1ms, rng_.Percent(70) ? 500ms : 3s)).ok();
    Bring(victim);
    // Now and then again, while it is still finding its feet.
    if (!rng_.Percent(25)) return;
    (void)Sleep(rng_.Between(1ms, 300ms)).ok();
    cluster_.Crash(victim);
    Bring(victim);
  }
  // Waits for a range on its way from one voter to three, and crashes who leads it, or one of the others, there.
  void CrashWhereARangeGrows(Duration wait) {
    const MonoTime end = sim_.now() + wait;
    const GrowthStage stage = rng_.Percent(60) ? GrowthStage::kLearner : GrowthStage::kTwoVoters;
    NodeId leader;
    while (!(leader = LeaderAtStage(cluster_, stage))) {
      if (sim_.now() >= end || !Sleep(kGrowthLook).ok()) return;
    }
    if (rng_.Percent(60)) (void)Sleep(rng_.Between(1us, 25ms)).ok();
    const NodeId victim = rng_.Percent(70) ? leader : AnyNode();
    if (!cluster_.IsUp(victim)) return;
    cluster_.report().Count(stage == GrowthStage::kLearner ? "crashes beside a learner" : "crashes of one of two voters");
    cluster_.Crash(victim);
    (void)Sleep(rng_.Between(1ms, 500ms)).ok();
    Bring(victim);
  }
  void CrashMany() {
    const uint64_t count = rng_.Percent(50) ? cluster_.size() : cluster_.size() / 2 + 1;
    const uint64_t first = rng_.Below(cluster_.size());
    cluster_.report().Count("crashes of a majority or all");
    runtime::TaskGroup group(context_, "crashes");
    for (uint64_t i = 0; i < count; ++i) {
      const NodeId victim(1 + (first + i) % cluster_.size());
      // At one instant, or within some milliseconds.
      const Duration delay = rng_.Percent(50) ? Duration(0) : rng_.Between(0ms, 20ms);
      const Duration down = rng_.Between(1ms, 2s);
      group.Spawn({.name = "crash"}, [this, victim, delay, down](const Context& c) {
        if (delay > Duration(0)) (void)c.runtime().scheduler().SleepFor(c, delay).ok();
        cluster_.Crash(victim);
        (void)c.runtime().scheduler().SleepFor(c, down).ok();
        Bring(victim);
        return OkStatus();
      });
    }
    (void)group.Join().ok();
  }
  // As if somebody had restored the disk of one node while another one was down, and a third one, who alone has the latest
  // writes, came up last.
  void ComeBackOld() {
    const NodeId victim = AnyNode();
    if (cluster_.size() < 3 || !cluster_.TakeCopy(victim)) return;
    // Peers hear each second how far a disk has come. A copy that is younger than that may go unnoticed (A11).
    (void)Sleep(rng_.Between(3s, 4s)).ok();
    const NodeId behind = Other(victim);
    cluster_.Crash(behind);
    (void)Sleep(rng_.Between(1s, 3s)).ok();
    for (const NodeId node : cluster_.nodes()) cluster_.Crash(node);
    cluster_.PutCopyBack(victim);
    Bring(victim);
    // With nobody to ask it takes part, and hears of itself later.
    if (rng_.Percent(40)) (void)Sleep(rng_.Between(6s, 8s)).ok();
    Bring(behind);
    (void)Sleep(rng_.Percent(50) ? rng_.Between(0ms, 500ms) : rng_.Between(6s, 8s)).ok();
    for (const NodeId node : cluster_.nodes()) Bring(node);
  }
  // As if somebody had started a copy of a machine beside the original.
  void RunTwice() {
    const NodeId victim = AnyNode();
    if (cluster_.size() < 3 || !cluster_.IsUp(victim) || !cluster_.TakeCopy(victim)) return;
    (void)Sleep(rng_.Between(3s, 4s)).ok();  // as for an old copy
    cluster_.StartTwin(victim);
    (void)Sleep(rng_.Between(6s, 12s)).ok();
    cluster_.EndTwin();
  }
  void Stop() {
    const NodeId victim = Victim();
    if (!cluster_.IsUp(victim)) return;
    cluster_.report().Count("graceful stops");
    sim_.StopNode(victim);
    (void)Sleep(rng_.Between(1ms, 1s)).ok();
    Bring(victim);
  }
  void LoseOtherNode() {
    const NodeId victim = Other(kBystander);
    const Duration outage = rng_.Between(1ms, rng_.Percent(70) ? 3s : 12s);
    cluster_.report().Count("losses of another node");
    switch (rng_.Below(4)) {
      case 0: cluster_.Crash(victim); break;
      case 1: sim_.StopNode(victim); break;
      case 2: sim_.PauseNode(victim, outage); break;
      default: sim_.Isolate(victim);
    }
    MendAfter(outage);
    Bring(victim);
    (void)Sleep(3s).ok();  // until it is part of the majority again
  }

  // Others may take over meanwhile; when it goes on it still believes what it believed.
  void Pause() {
    const NodeId victim = Victim();
    if (!cluster_.IsUp(victim)) return;
    cluster_.report().Count("pauses");
    const Duration pause = rng_.Percent(40) ? rng_.Between(5ms, 600ms) : rng_.Between(600ms, plan_.pause_max);
    sim_.PauseNode(victim, pause);
    if (rng_.Percent(70)) (void)Sleep(pause).ok();
  }
  // The wall clock is corrected on waking, or a little later by the time server.
  void Suspend() {
    const NodeId victim = Victim();
    if (!cluster_.IsUp(victim)) return;
    cluster_.report().Count("suspensions");
    const Duration pause = rng_.Between(5ms, plan_.pause_max);
    sim_.SuspendNode(victim, pause);
    sim_.SetWallClock(victim, -pause, 0);
    IgnoreError(Sleep(pause + (rng_.Percent(50) ? rng_.Between(1ms, 2s) : Duration(0))), "the run is over");
    sim_.SetWallClock(victim, Duration(0), 0);
  }
  // One at a time: as long as somebody has damage, met or not, all others are sound.
  void DamageBlock() {
    const NodeId victim = Victim();
    for (const NodeId node : cluster_.nodes()) {
      uint64_t damaged = 1;
      cluster_.Observe(node, [&](NodeLife& life) {
        damaged = life.engine->DamagedCount() + life.store->GetMetrics().damaged_count;
      });
      if (damaged > 0) return;
    }
    const uint64_t seed = rng_.Next();
    const std::string_view lower = rng_.Percent(80) ? kv::kTableDataStart : kv::kMinKey;
    cluster_.Observe(victim, [&](NodeLife& life) {
      if (life.engine->DamageEntry(storage::ColumnFamily::kMvcc, lower, kv::kMaxKey, seed))
        cluster_.report().Count("bad blocks");
    });
  }
  void Partition() {
    if (Alone()) return;
    cluster_.report().Count("partitions");
    const NodeId victim = Victim();
    switch (rng_.Below(3)) {
      case 0:
        sim_.Isolate(victim);
        break;
      case 1:
        sim_.Partition(victim, Other(victim));
        break;    // a bridge: the third sees both
      default: {  // halves
        const uint64_t half = cluster_.size() / 2;
        for (uint64_t a = 0; a < cluster_.size(); ++a) {
          for (uint64_t b = a + 1; b < cluster_.size(); ++b) {
            const bool a_left = (a + victim.value()) % cluster_.size() < half;
            const bool b_left = (b + victim.value()) % cluster_.size() < half;
            if (a_left != b_left) sim_.Partition(NodeId(a + 1), NodeId(b + 1));
          }
        }
      }
    }
    MendAfter(rng_.Between(100ms, 4s));
  }
  void LoseZone() {
    const std::string zone = ZoneOf(Victim());
    const bool crashes = rng_.Percent(40);
    cluster_.report().Count(crashes ? "zones crashed" : "zones cut off");
    for (const NodeId node : cluster_.nodes()) {
      if (ZoneOf(node) != zone) continue;
      if (crashes) cluster_.Crash(node);
      for (const NodeId other : cluster_.nodes()) {
        if (!crashes && ZoneOf(other) != zone) sim_.Partition(node, other);
      }
    }
    MendAfter(rng_.Between(500ms, 5s));
    for (const NodeId node : cluster_.nodes()) Bring(node);
  }

  void CutOneLink() {
    if (Alone()) return;
    cluster_.report().Count("single links cut");
    const NodeId victim = Victim();
    rng_.Percent(70) ? sim_.Partition(victim, Other(victim)) : sim_.CutLink(victim, Other(victim));
    MendAfter(rng_.Between(2s, 16s));
    (void)Sleep(2s).ok();  // until the link is in use again
  }
  void Starve() {
    const NodeId victim = Victim();
    if (!cluster_.IsUp(victim)) return;
    cluster_.report().Count("starved nodes");
    const Duration duration = rng_.Between(200ms, 3s);
    sim_.StarveNode(victim, duration, rng_.Between(1ms, rng_.Percent(70) ? 10ms : 60ms));
    if (rng_.Percent(50)) (void)Sleep(duration).ok();
  }
  void OneWay() {
    if (Alone()) return;
    cluster_.report().Count("one-way cuts");
    const NodeId victim = Victim();
    sim_.CutLink(victim, Other(victim));
    if (rng_.Percent(30)) {
      for (const NodeId node : cluster_.nodes()) {
        if (node != victim) sim_.CutLink(victim, node);  // it hears all and is heard by nobody
      }
    }
    MendAfter(rng_.Between(100ms, 4s));
  }
  void SlowLink() {
    if (Alone()) return;
    cluster_.report().Count("slow links");
    SimLinkOptions slow;
    slow.delay_min = rng_.Between(5ms, 100ms);
    slow.delay_max = slow.delay_min + rng_.Between(1ms, 400ms);
    const NodeId victim = Victim();
    const NodeId other = Other(victim);
    sim_.SetLink(victim, other, slow);
    if (rng_.Percent(60)) sim_.SetLink(other, victim, slow);
    MendAfter(rng_.Between(200ms, 4s));
  }
  void Clock() {
    const int64_t bound = cluster_.options().store.max_clock_offset.count();
    const NodeId victim = AnyNode();
    // Any two clocks stay within the bound, and within what Membership still calls fit.
    int64_t reach = bound * 35 / 100;
    if (plan_.clocks_broken && rng_.Percent(50)) reach = bound * 3;
    const Duration offset(int64_t(rng_.Below(uint64_t(2 * reach))) - reach);
    const int64_t drift = plan_.clocks_broken ? int64_t(rng_.Below(100'000)) - 50'000 : 0;
    cluster_.report().Count("clock jumps");
    sim_.SetWallClock(victim, offset, drift);
    // Strobe: several jumps in a row.
    for (int i = 0; plan_.clocks && rng_.Percent(50) && i < 10; ++i) {
      if (!Sleep(rng_.Between(5ms, 150ms)).ok()) return;
      sim_.SetWallClock(victim, Duration(int64_t(rng_.Below(uint64_t(bound * 70 / 100))) - bound * 35 / 100),
                        0);
    }
  }
  // As a time server or a hypervisor that errs does it. Nodes that start meanwhile know nothing else.
  void LeapOfClocks() {
    cluster_.report().Count("leaps of all clocks");
    const Duration leap = rng_.Percent(50) ? rng_.Between(1s, 60s) : rng_.Between(60s, 24h);
    for (const NodeId node : cluster_.nodes()) sim_.SetWallClock(node, leap, 0);
    (void)Sleep(rng_.Between(50ms, 2s)).ok();
    if (rng_.Percent(70)) rng_.Percent(50) ? CrashMany() : CrashOne();
    (void)Sleep(rng_.Between(50ms, 2s)).ok();
    for (const NodeId node : cluster_.nodes()) sim_.SetWallClock(node, Duration(0), 0);
  }
  void MendAfter(Duration duration) {
    (void)Sleep(duration).ok();
    sim_.HealAll();
  }
  SimLinkOptions ChooseWeather() {
    SimLinkOptions link;
    if (rng_.Percent(70)) link.loss = uint32_t(10 + rng_.Below(rng_.Percent(30) ? 290 : 90));
    if (rng_.Percent(60)) link.duplication = uint32_t(10 + rng_.Below(190));
    if (rng_.Percent(70)) link.reorder = uint32_t(10 + rng_.Below(290));
    if (rng_.Percent(40)) link.delay_max = rng_.Between(2ms, 60ms);
    if (link.loss + link.duplication + link.reorder > 0) cluster_.report().Count("unreliable networks");
    return link;
  }

  const Context& context_;
  SimCluster& cluster_;
  runtime::Simulator& sim_;
  const FaultPlan& plan_;
  Rng rng_;
  std::vector<void (Nemesis::*)()> faults_;
};

}  // namespace

Status RunNemesis(const Context& context, SimCluster& cluster, const FaultPlan& plan, MonoTime end) {
  return Nemesis(context, cluster, plan).Run(end);
}

void HealAll(SimCluster& cluster) {
  cluster.sim().SetDefaultLink({});
  cluster.sim().HealAll();
  for (const NodeId node : cluster.nodes()) cluster.sim().SetWallClock(node, Duration(0), 0);
  for (const NodeId node : cluster.nodes()) {
    if (!cluster.IsUp(node)) cluster.Start(node);
  }
  cluster.RestartStopped();
}

void AdministerOnce(ClientEnv& env, SimCluster& cluster, const Workload& workload, const FaultPlan& plan) {
  const Context context = env.context.WithTimeout(20s);
  if (plan.merges && env.rng.Percent(35)) return MergeRangeOnce(context, env, cluster);
  if (plan.moves && env.rng.Percent(25)) return MoveRangeOnce(context, env, cluster);
  if (plan.replica_changes && (env.rng.Percent(30) || !(plan.splits || plan.lease_transfers))) {
    return ChangeReplicasOnce(env, cluster, context);
  }
  if (plan.splits && env.rng.Percent(plan.lease_transfers ? 30 : 100)) {
    SplitRangeOnce(context, env, cluster, workload.SplitKey(env.rng));
  } else if (plan.lease_transfers) {
    // A lease is given away by its holder: a request for it has no key to be routed by.
    std::vector<kv::RangeDescriptor> held;
    for (const auto& range : env.life->store->ListRanges()) {
      if ((range.lease_valid_here || range.lease_rests_here) && range.descriptor.replicas.size() > 1) held.push_back(range.descriptor);
    }
    if (held.empty()) return;
    const auto& range = held[env.rng.Below(held.size())];
    kv::BatchRequest batch;
    batch.requests.push_back(
        kv::AdminTransferLeaseRequest{range.replicas[env.rng.Below(range.replicas.size())].node});
    batch.header.range = range.range;
    batch.header.generation = range.generation;
    const auto response = env.life->store->Send(context, batch);
    cluster.report().Count(response.error ? "lease transfers refused" : "lease transfers asked for and done");
  }
}

}  // namespace orrery::cli
