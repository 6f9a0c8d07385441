#include "server/node.h"

#include <algorithm>
#include <set>

#include "orrery/base/hash.h"
#include "orrery/cold/cold_objects.h"
#include "orrery/monitoring/shortage_news.h"
#include "orrery/runtime/transport.h"
#include "server/console/console.h"
#include "server/health/quorum_watch.h"
#include "server/inheritance.h"
#include "server/restless.h"
#include "server/time_zone_files.h"
#include "server/told_address.h"

namespace orrery::server {
namespace {

constexpr Duration kClockTick = 1s;
constexpr Duration kFormerStoresInterval = 10s;

constexpr Duration kLookPause = 100ms;

runtime::TaskOptions Named(std::string_view name) { return {.name = name}; }

// Of a request that needs other nodes: whether it is worth another try.
bool MayPass(const Status& status) {
  return status.code() == Code::kUnavailable || status.code() == Code::kAmbiguous || status.code() == Code::kDeadlineExceeded;
}

}  // namespace

std::unique_ptr<Node> Node::Create(runtime::Runtime& runtime, storage::Engine& engine, observability::Logger& log,
                                   NodeOptions options, NodeHooks hooks) {
  return std::make_unique<NodeImpl>(runtime, engine, log, std::move(options), std::move(hooks));
}

NodeImpl::NodeImpl(runtime::Runtime& runtime, storage::Engine& engine, observability::Logger& log, NodeOptions options,
                   NodeHooks hooks)
    : runtime_(runtime), engine_(engine), log_(log), options_(std::move(options)), hooks_(std::move(hooks)),
      events_(runtime, log, metrics_, options_.store_folder), health_(runtime.clock(), log, metrics_),
      damage_news_(log, health_), silence_news_(log),
      http_({.plaintext_too = !options_.certificates || options_.certificates->plaintext_too()}),
      recovered_sequence_(engine.LastSequence()), version_(options_.understands),
      sql_memory_(options_.sql_memory_bytes, hooks_.return_freed_memory) {}

Status NodeImpl::Unready() const { return UnavailableError("this node is not part of a cluster yet, or is starting"); }

void NodeImpl::RequestStop() {
  runtime::MutexLock lock(mutex_);
  stop_requested_ = true;
  stop_cv_.NotifyAll();
}

void NodeImpl::Fail(const Status& status) {
  log_.Error(kGivesUpEvent, {{"error", status}});
  runtime::MutexLock lock(mutex_);
  if (failure_.ok()) failure_ = status;
  stop_cv_.NotifyAll();
}

// It hands its leases over as in a drain: timestamps have not followed the clock.
void NodeImpl::Fence(const Status& fault) {
  health_.Set("clock", observability::Health::Effect::kBlocks, fault.message());
  runtime::MutexLock lock(mutex_);
  if (failure_.ok()) {
    failure_ = fault;
    waits_for_clock_ = true;
  }
  stop_cv_.NotifyAll();
}

void NodeImpl::TellDiskSpace(const storage::DiskSpace& space) {
  constexpr std::string_view kCondition = "full_disk";
  history_->SetRoom(space.level == storage::SpaceLevel::kEnough ? sql::Room::kEnough : sql::Room::kShort);
  if (space.level == storage::SpaceLevel::kEnough) return health_.Clear(kCondition);
  const bool exhausted = space.level == storage::SpaceLevel::kExhausted;
  const std::string refused = exhausted ? "all writes are refused, deletions too; reads go on"
                                        : "new data is refused, reads and deletions go on";
  health_.Set(kCondition, observability::Health::Effect::kWarns,
              "the disk is full: " + refused + ". " + std::string(space.status.message()));
  if (exhausted) log_.Error("the disk is full: " + refused, {{"error", space.status}});
}

// Twice a second, as it gossips: said once.
void NodeImpl::TellTooOld(const kv::NodeDescriptor& node) {
  {
    runtime::MutexLock lock(mutex_);
    if (std::exchange(too_old_[node.node], node.started_at_ns) == node.started_at_ns) return;
  }
  log_.Error("a node is of an older release than the cluster's version allows, and is not listened to",
             {{"other", node.node},
              {"rpc", node.rpc_address},
              {"understands", kv::UnderstoodBy(node)},
              {"version", version_.active()}});
}

kv::NodeLoad NodeImpl::Load() {
  kv::NodeLoad load;
  load.draining = phase_ == Phase::kDraining;
  load.max_clock_offset_ms = uint64_t(options_.store.max_clock_offset / 1ms);
  // Once it is ready, `resp_` stays as it is.
  if (options_.resp_cluster && ready_ && resp_)
    load.resp_address = ToldClientAddress(options_.advertise_address, resp_->address());
  if (ready_) load.client_count = sql_->active_clients().Count(runtime_.clock().MonoNow());
  if (!store_) return load;
  load.rules_changed = rule_keeper_->changed();
  const auto metrics = store_->GetMetrics();
  load.range_count = metrics.range_count;
  load.lease_count = metrics.lease_count;
  return load;
}

// ---- starting ----------------------------------------------------------------------------------------------

Status NodeImpl::Run(const runtime::Context& context) {
  started_ = runtime_.clock().MonoNow();
  const auto scope = context.WithCancel();
  runtime::TaskGroup group(scope.context, "node");
  Status status = [&]() -> Status {
    RETURN_IF_ERROR(StartListening(group));
    RETURN_IF_ERROR(FindIdentity(scope.context));
    RETURN_IF_ERROR(AgreeOnTime(scope.context));
    RETURN_IF_ERROR(Introduce(scope.context));
    RETURN_IF_ERROR(BuildKv(scope.context));
    RETURN_IF_ERROR(GiveUpIfDamaged(StartKv(scope.context, group)));
    RETURN_IF_ERROR(UntilItCanBeRead(scope.context, [&](const runtime::Context& c) {
      return SuspendInheritance(c, engine_, client_->database(), identity_->identity()->cluster_id);
    }));
    RETURN_IF_ERROR(StartSql(scope.context, group));
    return Serve(scope.context, group);
  }();
  const bool drains = status.ok() && !context.cancelled() && !IsOutdated();
  if (drains) StayForRepairs(scope.context);
  StopAll(drains ? kv::StopMode::kDrain : kv::StopMode::kImmediate);
  AwaitNewPlace(scope.context);
  http_.Stop();
  scope.Cancel();
  const Status joined = group.Join();
  runtime_.transport().Stop();
  runtime::MutexLock lock(mutex_);
  if (!failure_.ok() && !(stop_requested_ && waits_for_clock_)) return failure_;
  if (stop_requested_ || context.cancelled()) return OkStatus();
  return status.ok() ? joined : status;
}

void NodeImpl::TellAddresses(kv::NodeDescriptor& self) const {
  self.rpc_address = ToldRpcAddress(options_.advertise_address, options_.rpc_address);
  if (options_.role != kv::NodeRole::kStorage)
    self.sql_address = ToldClientAddress(options_.advertise_address, options_.sql_address);
  self.http_address = ToldClientAddress(options_.advertise_address, options_.http_address);
}

Status NodeImpl::StartListening(runtime::TaskGroup& group) {
  events_.Start(group);
  if (options_.certificates) WatchCertificates(group);
  if (const auto since = events_.CutShortSince()) {
    log_.Warning("the node had not been stopped: it was killed, or its machine went down",
                 {{"served_seconds_ago", (runtime_.clock().WallNowNs() - *since) / 1'000'000'000}});
  }
  TellAddresses(self_);
  self_.locality = options_.locality;
  self_.role = options_.role;
  self_.version = options_.version;
  self_.understands = options_.understands;
  self_.started_at_ns = runtime_.clock().WallNowNs();
  identity_ = std::make_unique<IdentityKeeper>(
      runtime_, engine_, log_,
      IdentityOptions{.self = self_, .join = options_.join, .cluster = options_.cluster, .folder = options_.store_folder,
                      .auto_init = options_.auto_init});
  incarnations_ = std::make_unique<IncarnationKeeper>(
      runtime_, engine_, version_, options_.store.planted,
      IncarnationHooks{.serves = [this] { return ready_.load(); },
                       .runs_at = [this](NodeId node) { return RunsAt(node); },
                       .synced = [this] { return witness_ ? witness_->synced() : 0; },
                       .on_refused = [this](NodeId node, const std::string& reason) {
                         log_.Error("a node's store is refused", {{"other", node}, {"cause", reason}});
                       }});
  const Status readable = GiveUpIfDamaged(ReadRecords());
  if (!readable.ok() && !IsOutdated()) return readable;
  status_ = std::make_unique<StatusService>(StatusSources{.runtime = runtime_, .health = health_, .version = version_,
                                                          .started = started_, .parts = [this] { return Parts(); },
                                                          .sql_memory = sql_memory_});
  RegisterHandlers();
  RegisterRangeHandlers();
  StartMonitor(group);
  // The identity, if there is one, must be known to the transport before the first peer is met.
  if (const auto id = identity_->identity()) runtime_.transport().SetIdentity(id->node, id->cluster_id);
  ASSIGN_OR_RETURN(const std::string listening, runtime_.transport().Start(group.context(), options_.rpc_address));
  self_.rpc_address = ToldRpcAddress(options_.advertise_address, listening);
  RegisterHttp();
  if (options_.http_address.empty()) return readable;
  RETURN_IF_ERROR(http_.Start(group, options_.http_address));
  self_.http_address = ToldClientAddress(options_.advertise_address, http_.address());
  return readable;
}

Status NodeImpl::ReadRecords() {
  RETURN_IF_ERROR(identity_->Load());
  RETURN_IF_ERROR(options_.unreadable_store);
  RETURN_IF_ERROR(incarnations_->Load());
  ASSIGN_OR_RETURN(const auto bound, storage::ReadBound(engine_, storage::kHlcUpperBoundName));
  clock_bound_ = bound.value_or(Timestamp());
  if (identity_->identity()) return OpenWitness();
  // An engine whose log is damaged from its beginning opens as an empty one.
  ASSIGN_OR_RETURN(const bool had_records, runtime_.file_system().Exists(WitnessPath()));
  if (!had_records) return OkStatus();
  return DataLossError("the store in " + options_.store_folder + " has lost its own records, of which " + WitnessPath() +
                       " tells");
}

void NodeImpl::WatchCertificates(runtime::TaskGroup& group) {
  certificate_news_ = std::make_unique<CertificateNews>(options_.certificates, runtime_.clock(), health_, log_, metrics_);
  certificate_desk_ = std::make_unique<CertificateDesk>(runtime_, log_, options_.certificate_folder);
  certificate_desk_->Serve(runtime_.transport());
  group.Spawn(Named("certificates"), [this](const runtime::Context& context) {
    while (runtime_.scheduler().SleepFor(context, CertificateNews::kInterval).ok()) certificate_news_->Look();
    return OkStatus();
  });
}

// A stop while starting, or the news that the node cannot go on: waits of `step` end with its context. Once the node
// stops, only an operator's word ends them.
void NodeImpl::UnlessStopped(const runtime::Context& context, const std::function<void(const runtime::Context&)>& step) {
  const auto waiting = context.WithCancel();
  auto watcher = runtime_.scheduler().Spawn(waiting.context, Named("stop watcher"), [&](const runtime::Context& c) {
    runtime::MutexLock lock(mutex_);
    const Status waited = runtime::WaitUntil(c, mutex_, stop_cv_, [&] {
      return stop_requested_ || (!failure_.ok() && phase_ != Phase::kDraining);
    });
    if (waited.ok()) waiting.Cancel();
  });
  step(waiting.context);
  waiting.Cancel();
  watcher->Join();
}

Status NodeImpl::FindIdentity(const runtime::Context& context) {
  if (!identity_->identity()) {
    new_cluster_ = true;
    if (options_.init_alone && !identity_->HasLostStore()) {
      RETURN_IF_ERROR(identity_->InitAlone(context));
    } else {
      phase_ = Phase::kWaiting;
      log_.Info("waiting for a cluster", {{"join", options_.join.size()}});
      if (hooks_.on_waiting) hooks_.on_waiting();
    }
  } else {
    RETURN_IF_ERROR(identity_->CheckCluster(context));
  }
  StatusOr<storage::StoreIdentity> id = UnavailableError("");
  UnlessStopped(context, [&](const runtime::Context& waiting) { id = identity_->Await(waiting); });
  if (!id.ok()) return id.status();
  phase_ = Phase::kStarting;
  self_.node = id->node;
  self_.store = id->store;
  log_.SetNode(id->node);
  runtime_.transport().SetIdentity(id->node, id->cluster_id);
  return witness_ ? OkStatus() : OpenWitness();
}

Status NodeImpl::OpenWitness() {
  ASSIGN_OR_RETURN(witness_, storage::DurabilityWitness::Open(runtime_.file_system(), WitnessPath(),
                                                              identity_->identity()->store));
  return OkStatus();
}

// The store may hold what only later releases understand.
Status NodeImpl::CheckVersion() {
  ASSIGN_OR_RETURN(const uint32_t remembered, storage::ReadClusterVersion(engine_));
  if (remembered > version_.understood()) {
    return kv::TooOldFor(remembered, version_.understood()).Annotate("the store in " + options_.store_folder);
  }
  version_.Raise(remembered);
  if (options_.role == kv::NodeRole::kSql && !version_.IsActive(kv::Feature::kZones)) return SqlNodeNeedsUpgrade();
  return OkStatus();
}

// Before anything is written by a wrong clock.
Status NodeImpl::AgreeOnTime(const runtime::Context& context) {
  std::set<std::string> addresses(options_.join.begin(), options_.join.end());
  for (const auto& node : identity_->known_nodes()) addresses.insert(node.rpc_address);
  addresses.erase(self_.rpc_address);
  ClockGate gate(runtime_, health_, options_.store.max_clock_offset);
  StatusOr<ClusterTime> time = ClusterTime();
  UnlessStopped(context, [&](const runtime::Context& waiting) {
    time = gate.Pass(waiting, self_.node, {addresses.begin(), addresses.end()});
  });
  if (!time.ok()) return time.status();
  agreed_time_ns_ = time->ns;
  kept_bound_ = clock_bound_;
  // This node once began by a clock that was far ahead, and stored its bound (T1). The others serve and have heard of no
  // such timestamp; what the own store has of them, if any, moves the clock as it is loaded.
  if (time->is_served && clock_bound_.wall_ns - time->ns > kTimeFarAhead.count()) {
    log_.Event("the clock's bound is of a time when the clock was ahead, and is not kept",
               {{"ahead_ms", (clock_bound_.wall_ns - time->ns) / 1'000'000}});
    kept_bound_ = {time->ns, 0};
  }
  self_.started_at_ns = runtime_.clock().WallNowNs();
  return OkStatus();
}

namespace {

kv::KvClientOptions ClientOptions(const NodeOptions& options, const kv::Membership& membership) {
  kv::KvClientOptions client;
  client.routing.node = membership.self();
  client.routing.closeness = [&membership](NodeId node) { return membership.Closeness(membership.self(), node); };
  if (!kv::Locality(options.locality).Region().empty())
    client.routing.is_distant = [&membership](NodeId node) { return membership.IsDistant(node); };
  client.routing.planted = options.store.planted;
  client.routing.joint_entries = options.store.joint_entries;
  client.table_ranges = options.table_ranges;
  client.parallel_commits = options.parallel_commits;
  return client;
}

}  // namespace

void NodeImpl::BuildClock() {
  kv::HybridClockOptions clock_options{.max_offset = options_.store.max_clock_offset};
  clock_options.persisted_bound = kept_bound_;
  if (options_.store.planted == kv::PlantedBug::kObeysWallClock) clock_options.obeys = kv::PhysicalClock::Obeys::kWallClock;
  clock_options.persist = [this](Timestamp ts) {
    storage::WriteBatch batch;
    storage::PutBound(batch, storage::kHlcUpperBoundName, ts);
    const Status written = engine_.Write(batch, storage::SyncMode::kSync);
    // A full disk keeps the node from promising more time ahead: it must not issue timestamps then (T1).
    if (!written.ok()) Fail(written.Annotate("persisting the clock's bound"));
  };
  clock_ = std::make_unique<kv::HybridClock>(runtime_.clock(), clock_options);
}

Status NodeImpl::BuildKv(const runtime::Context&) {
  RETURN_IF_ERROR(CheckVersion());
  BuildClock();
  kv::MembershipOptions membership{.self = self_, .seeds = options_.join, .known = identity_->known_nodes()};
  membership.max_clock_offset = options_.store.max_clock_offset;
  membership.version = &version_;
  membership.clock = clock_.get();
  membership_ = std::make_unique<kv::Membership>(
      runtime_, membership,
      kv::MembershipHooks{.load = [this] { return kv_built_ ? Load() : kv::NodeLoad(); },
                          .on_nodes_changed = [this](const auto& nodes) { identity_->RememberNodes(nodes); },
                          .on_clock_fault = [this](const Status& fault) { Fence(fault); },
                          .on_version = [this](uint32_t version) { version_keeper_->Learn(version); },
                          .on_too_old = [this](const auto& node) { TellTooOld(node); },
                          .on_gone = [this] { Fail(HasLeftCluster()); }});
  placement_ = std::make_unique<kv::MembershipPlacement>(*membership_, runtime_.clock(),
                                                         kv::PlacementOptions{.dead_timeout = options_.repair_delay});

  kv::KvClientOptions client = ClientOptions(options_, *membership_);
  client.is_overloaded = &is_overloaded_;
  client.cold = cold_ = std::make_shared<cold::ColdObjects>(options_.cold_cache_bytes, metrics_);
  client_ =
      kv::KvClient::Create(client, {.runtime = runtime_,
                                    .clock = *clock_,
                                    .first_range = [this] { return membership_->FirstRange(); },
                                    .silence = [this](NodeId node) { return membership_->SilenceOf(node); },
                                    .version = &version_,
                                    .quorum_silence = [this](const auto& r) { return membership_->QuorumSilence(r); },
                                    .peers = [this] { return membership_->Peers(); }});
  history_ = std::make_unique<HistoryKeeper>(client_->database(), options_.store.gc_ttl);
  repair_rate_ = std::make_unique<RepairRate>(client_->database(), options_.store.cpus);
  BuildStore();
  BuildBalancer();
  BuildVersionKeeper();
  return OkStatus();
}

void NodeImpl::BuildStore() {
  kv::StoreOptions store = options_.store;
  store.node = self_.node;
  store.store = self_.store;
  store.seed = runtime_.random().Next();
  store.incarnation_mark = incarnations_->mark();
  store_ = kv::Store::Create(
      store, {.engine = engine_,
              .clock = *clock_,
              .sender = client_->sender(),
              .placement = placement_.get(),
              .liveness = membership_.get(),
              .changes = &changed_keys_,
              .version = &version_,
              .on_first_range = [this](const auto& d) { membership_->SetFirstRange(d); },
              .on_disk_space = [this](const auto& space) { TellDiskSpace(space); },
              .on_unknown_command = [this](const Status& status) { Fail(GiveUpIfDamaged(status)); },
              .on_lease = [this](const auto& d, NodeId n) { client_->sender().TellLease(d, n); },
              .is_current = [this](NodeId n, uint64_t mark) { return incarnations_->IsCurrent(n, mark); },
              .on_damage = [this](const auto& all) { damage_news_.Tell(all); },
              .on_slow_disk = [this](Duration sync) { damage_news_.TellSlowDisk(sync); },
              .on_damaged_file = [this] { damage_news_.TellDamagedFile(); },
              .on_difference = [this](const auto& d) { damage_news_.TellDifference(d); },
              .kept_since = [this](const runtime::Context& c, const auto& range,
                                   Timestamp usual) { return history_->KeptSince(c, range, usual); },
              .on_recall = [this](RangeId r) { client_->sender().GiveBack(r, runtime_.clock().MonoNow()); },
              .on_repair = [this](RangeId r, const auto& action) { LogRepair(r, action); },
              .collect_claims = [this](const auto& c, const auto& ask) { return client_->CollectClaims(c, ask); },
              .on_gc_failure =
                  [this](RangeId range, const Status& cause) {
                    log_.Warning("garbage collection failed", {{"range", range.value()}, {"cause", cause}});
                  },
              .on_overload = [this](bool is_overloaded) { is_overloaded_ = is_overloaded; },
              .repair_rate = [this] { return repair_rate_->BytesPerSecond(); }});
  client_->SetLocal(*store_);
}

void NodeImpl::BuildVersionKeeper() {
  version_keeper_ = std::make_unique<kv::VersionKeeper>(
      runtime_, version_, *membership_, client_->database(),
      kv::VersionHooks{
          .remember = [this](uint32_t version) { return storage::RememberClusterVersion(engine_, version); },
          .on_too_old = [this](const Status& status) { Fail(status); },
          .on_raised =
              [this](uint32_t version) {
                log_.Event("cluster version raised", {{"version", version}});
              }});
  if (options_.holds_upgrade) version_keeper_->HoldAtStart();
}

// B49: timestamps below what the former incarnation issued must not be issued again.
Status NodeImpl::WaitForBound(const runtime::Context& context) {
  clock_->FollowPeer(agreed_time_ns_);
  Duration wait = clock_->WaitBeforeServing();
  if (wait > Duration(0)) log_.Info("waiting for the clock to pass the former incarnation's bound", {{"ms", wait / 1ms}});
  for (; wait > Duration(0); wait = clock_->WaitBeforeServing()) {  // the clock may be set meanwhile
    RETURN_IF_ERROR(runtime_.scheduler().SleepFor(context, std::min(wait, kLookPause)));
  }
  return OkStatus();
}

void NodeImpl::KeepTime(const runtime::Context& context) {
  constexpr std::string_view kCondition = "timestamps_ahead";
  constexpr int kTicksToTell = 5;  // a clock that is behind, and it alone, is found out before
  for (int ticks = 0; runtime_.scheduler().SleepFor(context, kClockTick).ok();) {
    clock_->Maintain();
    const Duration ahead = clock_->AheadOfWall();
    if (ahead <= kTimeFarAhead) {
      health_.Clear(kCondition);
      ticks = 0;
      continue;
    }
    if (++ticks < kTicksToTell) continue;
    const auto hours = std::chrono::duration_cast<std::chrono::hours>(ahead * kv::kSlowerBy);
    health_.Set(kCondition, observability::Health::Effect::kWarns,
                "timestamps are " + std::to_string(ahead / 1s) + " s ahead of the clock, because the nodes' clocks were ahead; they "
                "run a tenth slower until it has caught up, in " + std::to_string(hours.count() + 1) + " h. Nothing has to be done");
  }
}

Status NodeImpl::StartKv(const runtime::Context& context, runtime::TaskGroup& group) {
  RETURN_IF_ERROR(WaitForBound(context));
  client_->Start(context);
  if (const Status started = store_->Start(context); !started.ok()) {
    client_->Stop();
    return started;
  }
  kv_built_ = true;
  membership_->Start(group);
  version_keeper_->Start(context);
  balancer_->Start(context);
  StartZones(group);
  if (options_.restless_seed != 0) {
    group.Spawn(Named("restless ranges"), [this](const runtime::Context& c) {
      RunRestlessly(c, *store_, engine_, options_.restless_seed);
      return OkStatus();
    });
  }
  group.Spawn(Named("clock"), [this](const runtime::Context& c) {
    KeepTime(c);
    return OkStatus();
  });
  group.Spawn(Named("news for operators"), [this](const runtime::Context& c) {
    QuorumWatch quorums(*membership_, *store_, health_);
    monitoring::ShortageNews shortages(sql_memory_, health_);
    while (runtime_.scheduler().SleepFor(c, QuorumWatch::kInterval).ok()) {
      quorums.Look();
      silence_news_.Look(membership_->Nodes());
      shortages.Look(runtime_.clock().MonoNow(), {.count = ready_ ? sql_->connection_count() : 0,
                                                     .count_max = options_.sql_connections_max,
                                                     .refusals = crowd_refusals_.load(std::memory_order_relaxed)});
    }
    return OkStatus();
  });
  group.Spawn(Named("introductions"), [this](const runtime::Context& c) {
    const PeersWord word = incarnations_->KeepIntroducing(c, *membership_);
    if (word.verdict != Verdict::kGoesOn) Fail(Exclude(word));
    return OkStatus();
  });
  group.Spawn(Named("history"), [this](const runtime::Context& c) {
    history_->Run(c);
    return OkStatus();
  });
  group.Spawn(Named("repair rate"), [this](const runtime::Context& c) {
    repair_rate_->Run(c);
    return OkStatus();
  });
  group.Spawn(Named("former stores"), [this](const runtime::Context& c) {
    while (runtime_.scheduler().SleepFor(c, kFormerStoresInterval).ok()) TellFormerStores();
    return OkStatus();
  });
  group.Spawn(Named("durability witness"), [this](const runtime::Context& c) {
    storage::KeepWitness(c, engine_, *witness_, [this] { return store_->GetMetrics().raft_groups_synced; },
                         [this](const Status& s) { log_.Warning("the durability witness is not written", {{"error", s}}); });
    return OkStatus();
  });
  group.Spawn(Named("bootstrap plan"), [this](const runtime::Context& c) {
    (void)identity_->FinishPlan(c);  // cancelled: goes on at the next start
    return OkStatus();
  });
  return OkStatus();
}

// `step` reads system tables, whose replicas on other nodes may be down for long: whoever waits for them is told by
// QuorumWatch. Where those that are up are damaged, this node may have the one that is not: it stays.
Status NodeImpl::UntilItCanBeRead(const runtime::Context& context,
                                  const std::function<Status(const runtime::Context&)>& step) {
  Status status;
  bool is_told = false;
  UnlessStopped(context, [&](const runtime::Context& waiting) {
    do {
      status = step(waiting);
      const bool is_damaged = status.code() == Code::kDataLoss && membership_->Nodes().size() > 1;
      if (!is_damaged && !MayPass(status)) return;
      if (is_damaged && !std::exchange(is_told, true))
        log_.Warning("waiting for a replica that can be read", {{"cause", status}});
    } while (runtime_.scheduler().SleepFor(waiting, kLookPause).ok());
  });
  return status;
}

Status NodeImpl::StartSql(const runtime::Context& context, runtime::TaskGroup& group) {
  retirement_ = std::make_unique<NodeRetirement>(*membership_, *placement_, client_->database(), log_);
  functions_ = sql::BuildFunctionCatalog();
  time_zones_ = std::make_unique<sql::TimeZoneDatabase>(
      [this](std::string_view name) { return runtime_.file_system().ReadFile(TimeZoneFile(name)); });
  // A schema change waits this long for the tables that a lost node had in use.
  catalog_ = sql::NewCatalog(context, client_->database(),
                             {.node = self_.node,
                              .lease_duration = 20s,
                              .version = &version_,
                              .planted = options_.store.planted,
                              .default_dialect = options_.default_dialect},
                             MakeViews());
  RETURN_IF_ERROR(UntilItCanBeRead(context, [&](const runtime::Context& c) { return catalog_->Start(c); }));
  RETURN_IF_ERROR(UntilItCanBeRead(context, [&](const runtime::Context& c) { return retirement_->Load(c); }));
  group.Spawn(Named("decommission"), [this](const runtime::Context& c) {
    retirement_->Run(c);
    return OkStatus();
  });
  sql::SqlServices services{.database = client_->database(), .catalog = *catalog_, .functions = *functions_,
                            .time_zones = time_zones_.get(), .node = self_.node, .version = &version_, .metrics = &metrics_,
                            .memory = &sql_memory_};
  services.sql_address = self_.sql_address;
  services.teams = teams_;
  services.cancel_elsewhere = [this](const runtime::Context& c, NodeId node, int32_t pid, int32_t secret) {
    (void)runtime_.transport().Call(c.WithTimeout(1s), node, runtime::Method::kSqlCancel,
                                    wire::Encode(CancelMessage{pid, secret}));
  };
  services.signal_elsewhere = [this](const runtime::Context& c, NodeId node, const sql::SessionSignal& signal) {
    return SignalSession(c, node, signal);
  };
  services.activity_elsewhere = [this](const runtime::Context& c) { return ActivityElsewhere(c); };
  services.tell_notified = [this](Timestamp committed) {
    for (const kv::NodeState& node : membership_->Nodes()) {
      if (node.live && node.descriptor.node != self_.node)
        runtime_.transport().Send(node.descriptor.node, runtime::Method::kNotified, wire::Encode(committed));
    }
  };
  services.list_locks = [this](const runtime::Context& c) { return ListLocks(c); };
  ShareZones(services);
  services.range_sizes = [this](const runtime::Context& c) { return ListRangeSizes(c); };
  services.statement_elsewhere = [this](const runtime::Context& c, NodeId node, int32_t pid) {
    RunningStatementResponse answer;
    (void)runtime::CallMessage(runtime_.transport(), c.WithTimeout(1s), node, runtime::Method::kRunningStatement,
                               RunningStatementRequest{pid}, answer);
    return answer.text;
  };
  services.sessions_elsewhere = [this](const runtime::Context& c, uint64_t database) {
    return CountSessionsElsewhere(c, database);
  };
  services.on_deadlock = [this](const Status& deadlock, std::string_view statement) {
    log_.Info("deadlock detected", {{"detail", deadlock.fields().detail}, {"statement", statement}});
  };
  services.node_count = [this] { return membership_->Nodes().size(); };
  services.query_engine = BuildQueryEngine(group);
  services.offers_tls = options_.certificates != nullptr;
  services.statistics = (statistics_ = sql::NewStatisticsBook(client_->database())).get();
  StartBackups(context, services);
  ConnectServices(group, services);
  RETURN_IF_ERROR(OpenAudit());
  services.audit = audit_.get();
  StartSessions(group, services);
  RETURN_IF_ERROR(BuildGate(context, group));
  sql_ = std::make_unique<SqlServer>(*client_sessions_, *gate_, options_.sql_streams_max);
  if (options_.role != kv::NodeRole::kStorage) RETURN_IF_ERROR(sql_->Start(group, options_.sql_address));
  StartApi();
  RETURN_IF_ERROR(StartResp(group));
  RegisterMetrics();
  return OkStatus();
}

void NodeImpl::StartSessions(runtime::TaskGroup& group, const sql::SqlServices& services) {
  if (!options_.descriptor_shortage.empty()) {
    health_.Set("open_files", observability::Health::Effect::kWarns, options_.descriptor_shortage);
  }
  sessions_ = sql::NewSessionManager(services, {.sessions_max = options_.sql_connections_max,
                                                .sessions_max_reason = options_.descriptor_shortage,
                                                .planted = options_.store.planted,
                                                .statistics_tick = options_.statistics_tick});
  jobs_->Start();
  group.Spawn(Named("long transactions"), [this](const runtime::Context& c) {
    history_->ProtectTransactions(c, self_.node, *sessions_, *client_);
    return OkStatus();
  });
  group.Spawn(Named("sql sessions"), [this](const runtime::Context& c) {
    (void)sessions_->Run(c).ok();  // it ends with the node
    return OkStatus();
  });
}

Status NodeImpl::Serve(const runtime::Context& context, runtime::TaskGroup&) {
  const auto id = identity_->identity();
  if (console_) console_->Open(context, *caller_login_);
  phase_ = Phase::kReady;
  ready_ = true;
  const NodeReadyInfo info{
      .node = self_.node,
      .cluster_id = id->cluster_id,
      .new_cluster = new_cluster_,
      .sql_address =
          options_.role == kv::NodeRole::kStorage ? "" : ToldClientAddress(options_.advertise_address, sql_->address()),
      .rpc_address = self_.rpc_address,
      .http_address = self_.http_address,
      .resp_address = resp_ ? ToldClientAddress(options_.advertise_address, resp_->address()) : ""};
  log_.Event(kReadyEvent, {{"cluster", id->cluster_id}, {"sql", info.sql_address}, {"rpc", info.rpc_address}});
  if (hooks_.on_ready) hooks_.on_ready(info);
  return WaitForStop(context);
}

Status NodeImpl::WaitForStop(const runtime::Context& context) {
  runtime::MutexLock lock(mutex_);
  return runtime::WaitUntil(context, mutex_, stop_cv_, [&] { return stop_requested_ || !failure_.ok(); });
}

// ---- stopping ----------------------------------------------------------------------------------------------

// Ranges that lost a replica get another one. Until then some have no majority without this node, and their clients would
// have to wait for its return.
void NodeImpl::StayForRepairs(const runtime::Context& context) {
  {
    runtime::MutexLock lock(mutex_);
    if (!failure_.ok() && !waits_for_clock_) return;  // it must not go on, not even for that
  }
  phase_ = Phase::kDraining;
  const MonoTime until = runtime_.clock().MonoNow() + options_.drain_wait;
  for (size_t before = 0;;) {
    const auto nodes = kv::PlacementNodes(membership_->Nodes(), kv::PlacementOptions().dead_timeout);
    const auto ranges = store_->ListRanges();
    const auto needed = size_t(std::count_if(ranges.begin(), ranges.end(), [&](const auto& range) {
      return kv::IsNeededForRepair(nodes, self_.node, range.descriptor);
    }));
    if (needed == 0) return;
    if (runtime_.clock().MonoNow() > until) {
      return log_.Warning("stopping although ranges that are being repaired have no majority without this node", {{"ranges", needed}});
    }
    if (before == 0) log_.Event("the node stays until ranges are repaired that need it for their majority", {{"ranges", needed}});
    before = needed;
    if (!runtime_.scheduler().SleepFor(context, kLookPause).ok()) return;
  }
}

// From the outside in: clients first, then what they use.
void NodeImpl::StopAll(kv::StopMode mode) {
  phase_ = Phase::kDraining;
  ready_ = false;
  if (mode == kv::StopMode::kDrain) log_.Event(kDrainingEvent);
  if (api_) options_.rpc->Close(runtime::Context(runtime_));
  if (console_) console_->Close();
  if (sql_) sql_->Stop();
  if (backups_) backups_->Stop();
  if (resp_) resp_->Stop();
  if (catalog_) catalog_->Stop();
  if (kv_built_) {
    balancer_->Stop();
    version_keeper_->Stop();
    store_->Stop(mode);
    client_->Stop();
    kv_built_ = false;
    if (mode == kv::StopMode::kDrain) clock_->PersistFinalBound();
  }
}

}  // namespace orrery::server
