#include "orrery/monitoring/signals.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "orrery/kv/api/index_of_key.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/advisory_keys.h"

namespace orrery::monitoring {
namespace {

// Limits the series whose labels are statements or processes.
constexpr size_t kSubjectsMax = 5;
constexpr size_t kLockKeyBytesMax = 48;  // enough to find the table

// R17: every node stores the history of its own sessions' waits.
std::string StoredPartOf(std::string_view key) {
  return std::string(kv::ResidenceOfData(key) ? kv::IndexOfKey(key) : key.substr(0, kLockKeyBytesMax));
}

constexpr std::pair<const char*, const char*> kSignalHelp[] = {
    {"orrery_kv_hot_key_requests_per_second", "Requests for a key that dominates the cluster's load."},
    {"orrery_kv_intents", "Write intents in the ranges that this node leads."},
    {"orrery_node_clock_offset_ratio", "Offset from the median clock, relative to the maximum."},
    {"orrery_node_deviation_ratio", "Ratio of a signal to its usual level if that is unusual, otherwise 1."},
    {"orrery_node_disk_free_ratio", "Free share of the store's disk."},
    {"orrery_node_disk_full_seconds", "Time until the disk is full at the rate of the last minute."},
    {"orrery_node_peer_cut_off", "1 while the other node is silent but known to be running."},
    {"orrery_node_peer_down", "1 while the other node is silent and not known to be running."},
    {"orrery_node_round_trip_seconds", "Latest round-trip time to the other node."},
    {"orrery_raft_lag_entries", "Committed entries that the other node's slowest replica lacks."},
    {"orrery_sql_blocked_statements", "Statements that wait for a lock of the process."},
    {"orrery_sql_statement_slowdown_ratio", "Ratio of an unusually slow statement's time to its usual one."},
    {"orrery_sql_waiting_statements", "Statements that were waiting at the last sample, by the type of wait event."},
    {"orrery_storage_block_cache_bytes", "Memory used by the block cache."},
    {"orrery_storage_block_cache_hits_total", "Blocks found in the block cache."},
    {"orrery_storage_block_cache_misses_total", "Blocks read from files."},
    {"orrery_storage_compaction_debt_bytes", "Estimated bytes that compaction has yet to rewrite."},
    {"orrery_storage_level_bytes", "Size of the files in a level of the LSM tree."},
    {"orrery_storage_level_files", "Files in a level of the LSM tree."},
    {"orrery_storage_memtable_bytes", "Memory used by memtables."},
    {"orrery_storage_recent_sync_seconds", "Mean duration of recent synced writes."},
    {"orrery_storage_stall_seconds_total", "Time for which writes waited for compaction."},
};

// A node that does not gossip may still be heard by others, or accept clients.
bool IsKnownToRun(const runtime::Context& context, const kv::NodeDescriptor& node,
                  const std::vector<MonitorResponse>& others) {
  const auto hears_it = [&](const MonitorResponse& other) {
    return std::ranges::count(other.vitals.live_peers, node.node) > 0;
  };
  return std::ranges::any_of(others, hears_it) ||
         context.runtime().network().Connect(context.WithTimeout(1s), node.sql_address).ok();
}

void NameBlockers(const std::vector<MonitorResponse>& responses, std::vector<PeriodLockWait>& waits) {
  for (const MonitorResponse& response : responses) {
    for (PeriodLockWait& wait : waits) {
      const auto blocker = std::ranges::find(response.sessions, wait.blocker, &sql::ActivityRow::pid);
      if (blocker == response.sessions.end()) continue;
      wait.blocker_role = blocker->role;
      wait.blocker_application = blocker->application_name;
      wait.blocker_address = blocker->client_address;
    }
  }
}

}  // namespace

const kv::RangeSummary* FindHotKey(const std::vector<kv::RangeSummary>& ranges) {
  constexpr double kShareMin = 0.3, kRateMin = 100, kAlwaysHotRate = 5000;
  const auto rate_of = [](const kv::RangeSummary& range) { return range.requests_per_second * range.hot_key_share; };
  double total = 0;
  for (const kv::RangeSummary& range : ranges) total += range.requests_per_second;
  const auto hottest = std::ranges::max_element(ranges, {}, rate_of);
  if (hottest == ranges.end() || hottest->hot_key_share < kShareMin) return nullptr;
  return rate_of(*hottest) > std::clamp(kShareMin * total, kRateMin, kAlwaysHotRate) ? &*hottest : nullptr;
}

Signals::Signals(const MonitorSources& sources, const sql::StatementStatistics& statements)
    : sources_(sources), statements_(statements) {
  using observability::FamilyKind;
  for (const auto& signal : kSignalHelp) {
    const std::string name = signal.first;
    const FamilyKind kind = name.ends_with("_total") ? FamilyKind::kCounter : FamilyKind::kGauge;
    sources.metrics.AddCallbackFamily(name, signal.second, kind, [this, name] {
      const runtime::MutexLock lock(mutex_);
      return shown_[name];
    });
  }
}

void Signals::Set(const std::string& metric, double value, observability::Labels labels) {
  next_[metric].push_back({std::move(labels), value});
}

void Signals::Update(const runtime::Context& context, const Inputs& inputs) {
  lock_waits_.clear();
  UpdateDisk();
  UpdateStatements();
  UpdateDeviations(inputs.previous);
  if (const StatusParts parts = sources_.parts(); parts.membership != nullptr) {
    UpdatePeers(context.WithTimeout(4s), parts, inputs);
    UpdateReplicas(parts, inputs.previous);
  }
  if (sql::SessionFactory* const sessions = sources_.sql().sessions)
    UpdateBlockers(context.WithTimeout(3s), *sessions, inputs);
  const kv::RangeSummary* const hot = FindHotKey(inputs.load);
  Set("orrery_kv_hot_key_requests_per_second", hot != nullptr ? hot->requests_per_second * hot->hot_key_share : 0);
  const runtime::MutexLock lock(mutex_);
  shown_ = std::exchange(next_, {});
}

void Signals::UpdatePeers(const runtime::Context& context, const StatusParts& parts, const Inputs& inputs) {
  std::vector<Duration> offsets = {Duration(0)};
  std::vector<MonitorResponse> others;
  std::vector<NodeId> cut_off;
  const std::vector<kv::NodeState> nodes = parts.membership->Nodes();
  for (const kv::NodeState& node : nodes) {
    const NodeId id = node.descriptor.node;
    if (id == parts.self.node) continue;
    if (node.live && node.clock_offset) {
      offsets.push_back(*node.clock_offset);
      Set("orrery_node_round_trip_seconds", node.round_trip / 1.0s, {{"peer", ToString(id)}});
    }
    if (!sources_.is_silent(id)) continue;
    if (others.empty()) others = inputs.gather({});
    if (IsKnownToRun(context, node.descriptor, others)) cut_off.push_back(id);
    else Set("orrery_node_peer_down", 1, {{"peer", ToString(id)}});
  }
  if (2 * cut_off.size() > nodes.size()) cut_off = {parts.self.node};  // this node is the one in the minority
  for (const NodeId id : cut_off) Set("orrery_node_peer_cut_off", 1, {{"peer", ToString(id)}});
  std::ranges::sort(offsets);
  Set("orrery_node_clock_offset_ratio",
      std::abs(offsets[offsets.size() / 2] / 1.0s) / (sources_.clock_offset_max / 1.0s));
}

void Signals::UpdateDisk() {
  if (sources_.lsm) {
    const storage::LsmStatistics before = std::exchange(lsm_, sources_.lsm());
    if (lsm_.syncs > before.syncs)
      sync_seconds_ = double(lsm_.sync_us - before.sync_us) / double(lsm_.syncs - before.syncs) / 1e6;
    Set("orrery_storage_recent_sync_seconds", sync_seconds_);
    for (size_t level = 0; level < lsm_.level_bytes.size(); ++level) {
      Set("orrery_storage_level_bytes", double(lsm_.level_bytes[level]), {{"level", std::to_string(level)}});
      Set("orrery_storage_level_files", double(lsm_.level_files[level]), {{"level", std::to_string(level)}});
    }
    Set("orrery_storage_block_cache_bytes", double(lsm_.block_cache_bytes));
    Set("orrery_storage_block_cache_hits_total", double(lsm_.block_cache_hits));
    Set("orrery_storage_block_cache_misses_total", double(lsm_.block_cache_misses));
    Set("orrery_storage_compaction_debt_bytes", double(lsm_.compaction_debt_bytes));
    Set("orrery_storage_memtable_bytes", double(lsm_.memtable_bytes));
    Set("orrery_storage_stall_seconds_total", double(lsm_.stall_us) / 1e6);
  }
  const NodeUsage usage = sources_.usage ? sources_.usage() : NodeUsage();
  if (usage.disk_used_bytes == 0) return;
  const auto free = double(usage.disk_free_bytes);
  Set("orrery_node_disk_free_ratio", free / (free + double(usage.disk_used_bytes)));
  disk_free_.emplace_back(sources_.runtime.clock().MonoNow(), free);
  if (disk_free_.size() < 7) return;
  // The lowest rate of three periods, because a compaction takes much space at once and returns it.
  const auto rate_from = [&](size_t i) {
    return (disk_free_[i].second - disk_free_[i + 2].second) / ((disk_free_[i + 2].first - disk_free_[i].first) / 1.0s);
  };
  const double rate = std::min({rate_from(0), rate_from(2), rate_from(4)});
  if (rate > 0) Set("orrery_node_disk_full_seconds", free / rate);
  disk_free_.pop_front();
}

void Signals::UpdateReplicas(const StatusParts& parts, const MetricValues& previous) {
  // An idle node with many ranges must not visit them all.
  const bool lags = std::ranges::any_of(lag_, [](const auto& item) { return item.second > 0; });
  if (lags || intents_ > 0 || TotalOf(previous, "orrery_kv_commands_applied_total") > 1) {
    lag_.clear();
    intents_ = 0;
    for (const kv::RangeStatus& range : parts.store->ListRanges()) {
      if (range.lease_valid_here || range.lease_rests_here) intents_ += double(range.stats.intent_count);
      for (const raft::PeerStatus& peer : range.raft.peers) {
        const kv::ReplicaDescriptor* const replica = range.descriptor.FindReplica(peer.id);
        if (replica == nullptr || replica->node == parts.self.node || !peer.match || !peer.recently_active) continue;
        double& lag = lag_[replica->node];
        lag = std::max(lag, double(range.raft.commit.value()) - double(peer.match.value()));
      }
    }
  }
  Set("orrery_kv_intents", intents_);
  for (const auto& [node, lag] : lag_) Set("orrery_raft_lag_entries", lag, {{"peer", ToString(node)}});
}

void Signals::UpdateBlockers(const runtime::Context& context, sql::SessionFactory& sessions, const Inputs& inputs) {
  const std::map<uint32_t, std::string> before = std::exchange(blockers_, {});
  const sql::TimestampUs now = sql::FromUnixUs(sources_.runtime.clock().WallNowNs() / 1000), recent = now - 500ms / 1us;
  const auto has_waited = [&](const sql::ActivityRow& row) {
    return row.query_started < recent && (row.wait_type == "Lock" || row.wait_event == "RemoteRequest");
  };
  const std::vector<sql::ActivityRow> activity = sessions.Activity();
  for (const char* const type : {"Lock", "LWLock", "IPC"}) {
    const auto waits = [&](const auto& row) {
      return row.state == sql::ActivityRow::State::kActive && row.wait_type == type;
    };
    Set("orrery_sql_waiting_statements", double(std::ranges::count_if(activity, waits)), {{"type", type}});
  }
  if (std::ranges::none_of(activity, has_waited)) return;
  const std::vector<kv::LockReport> locks = sources_.locks(context);
  std::set<uint32_t> waiters;
  std::multimap<std::string_view, const kv::LockReport*> waits;
  for (const kv::LockReport& lock : locks) {
    if (lock.granted != 0 || sql::ReadAdvisoryLockKey(lock.key)) continue;  // applications wait for those on purpose
    waiters.insert(kv::OwnerOf(lock.txn.id));
    waits.emplace(lock.key, &lock);
  }
  std::map<uint32_t, double> blocked;
  for (const kv::LockReport& lock : locks) {
    const uint32_t pid = kv::OwnerOf(lock.txn.id);
    if (lock.granted == 0 || pid == 0 || waiters.contains(pid)) continue;
    for (auto [wait, end] = waits.equal_range(lock.key); wait != end; ++wait) {
      const kv::LockReport& wanted = *wait->second;
      if (wanted.strength != kv::LockStrength::kNone && !storage::Conflicts(lock.strength, wanted.strength)) continue;
      blockers_[pid] = lock.txn.id;
      // A client of a hot row may be found blocking again and again, but each time with another transaction.
      if (!before.contains(pid) || before.at(pid) == lock.txn.id) ++blocked[pid];
      const auto own = std::ranges::find(activity, int32_t(kv::OwnerOf(wanted.txn.id)), &sql::ActivityRow::pid);
      if (own == activity.end() || !has_waited(*own)) continue;
      lock_waits_.push_back({{own->query_id, own->database.value(), own->role},
                             own->query_started,
                             own->pid,
                             double(now - own->query_started) / 1000,
                             StoredPartOf(lock.key),
                             int32_t(pid)});
    }
  }
  if (!lock_waits_.empty()) NameBlockers(inputs.gather({MonitorRequest::Topic::kOpenTransactions}), lock_waits_);
  while (blocked.size() > kSubjectsMax) blocked.erase(std::prev(blocked.end()));
  for (const auto& [pid, count] : blocked)
    Set("orrery_sql_blocked_statements", count, {{"blocker", std::to_string(pid)}});
}

void Signals::UpdateStatements() {
  constexpr uint64_t kFrequentCalls = 5;  // in a tick
  constexpr double kSlowMs = 10;
  constexpr int kIdleTicksMax = 2;
  std::map<uint64_t, WatchedStatement> totals;
  statements_.ForEach([&](const sql::StatementRecord& record) {
    if (record.calls < kFrequentCalls || record.plans.empty()) return;
    WatchedStatement& total = totals[record.key.query];
    total.calls += record.calls;
    // Locks and disks have alerts of their own.
    total.busy_ms += record.total_ms - record.wait_ms[size_t(runtime::WaitEvent::kLock)] -
                     record.wait_ms[size_t(runtime::WaitEvent::kReplication)];
  });
  size_t shown = 0;
  for (auto& [query, now] : totals) {
    const WatchedStatement& before = watched_[query];
    now.baseline = before.baseline;
    const bool has_run = now.calls >= before.calls + (now.baseline.is_warm() ? 1 : kFrequentCalls);
    if (has_run && now.busy_ms > before.busy_ms)
      now.ratio = now.baseline.Observe((now.busy_ms - before.busy_ms) / double(now.calls - before.calls), kSlowMs);
    // A call may now take longer than a tick, but a single slow call must not raise an alert.
    now.idle_ticks = has_run ? 0 : std::min(before.idle_ticks + 1, kIdleTicksMax);
    if (!has_run && now.idle_ticks < kIdleTicksMax) now.ratio = before.ratio;
    if (now.ratio > 1 && ++shown <= kSubjectsMax)
      Set("orrery_sql_statement_slowdown_ratio", now.ratio, {{"queryid", std::to_string(int64_t(query))}});
  }
  watched_ = std::move(totals);
}

void Signals::UpdateDeviations(const MetricValues& previous) {
  constexpr double kSlowSeconds = 0.1, kErrorsPerSecond = 5;
  const double errors = TotalOf(previous, "orrery_sql_errors_total");
  if (errors + TotalOf(previous, "orrery_sql_statement_seconds_count") < 5) return;
  Set("orrery_node_deviation_ratio",
      latency_.Observe(TotalOf(previous, "orrery_sql_statement_seconds_p99"), kSlowSeconds), {{"signal", "latency"}});
  Set("orrery_node_deviation_ratio", errors_.Observe(errors, kErrorsPerSecond), {{"signal", "error rate"}});
}

}  // namespace orrery::monitoring
