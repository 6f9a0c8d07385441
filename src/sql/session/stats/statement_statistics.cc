#include "orrery/sql/session/statement_statistics.h"

#include <algorithm>

namespace orrery::sql {
namespace {

PlanRecord* FindPlanRecord(StatementRecord& record, uint64_t id) {
  const auto found = std::ranges::find(record.plans, id, &PlanRecord::id);
  return found == record.plans.end() ? nullptr : &*found;
}

size_t RecordBytes(const StatementRecord& record) {
  constexpr size_t kFixedBytes = 1536;  // including the latency buckets
  size_t bytes = kFixedBytes + record.text.capacity() + record.example.text.capacity() +
                 sizeof(uint32_t) * record.example.parameter_types.capacity();
  for (const std::string& schema : record.example.search_path) bytes += sizeof(std::string) + schema.size();
  for (const PlanRecord& plan : record.plans) {
    for (const PlanStep& step : plan.steps) bytes += sizeof step + step.name.size();
  }
  return bytes;
}

void StoreDetails(const StatementOutcome& outcome, StatementDetails details, StatementRecord& record) {
  record.key = outcome.key;
  record.wait_ms.resize(runtime::kWaitEventCount);
  if (record.text.empty()) record.text = std::move(details.text);
  if (outcome.plan == 0) return;
  record.example = std::move(details.example);
  record.tables = std::move(details.tables);
  PlanRecord* plan = FindPlanRecord(record, outcome.plan);
  if (plan == nullptr) {
    if (record.plans.size() == StatementStatistics::kPlansMax)
      record.plans.erase(std::ranges::min_element(record.plans, {}, &PlanRecord::last_run));
    plan = &record.plans.emplace_back(PlanRecord{.id = outcome.plan, .first_run = outcome.started, .steps = {}});
  }
  plan->steps = std::move(details.steps);
  plan->measured = outcome.is_measured ? outcome.started : 0;
}

}  // namespace

void StatementStatistics::Record(const StatementOutcome& outcome, absl::FunctionRef<StatementDetails()> describe) {
  Shard& shard = shards_[((outcome.key.query >> 32) + outcome.key.role + outcome.key.database) % kShardCount];
  if (!outcome.is_measured) {
    const runtime::MutexLock lock(shard.mutex);
    const auto found = shard.entries.find(outcome.key);
    if (found != shard.entries.end() && (outcome.plan == 0 || FindPlanRecord(found->second.record, outcome.plan)))
      return AddLocked(outcome, shard, found->second);
  }
  StatementDetails details = describe();
  const runtime::MutexLock lock(shard.mutex);
  while (shard.entries.size() >= kStatementsMax / kShardCount || shard.bytes > kBytesMax / kShardCount)
    EvictLocked(shard);
  Entry& entry = shard.entries[outcome.key];
  StoreDetails(outcome, std::move(details), entry.record);
  shard.bytes -= std::exchange(entry.bytes, RecordBytes(entry.record));
  shard.bytes += entry.bytes;
  AddLocked(outcome, shard, entry);
}

void StatementStatistics::AddLocked(const StatementOutcome& outcome, Shard& shard, Entry& entry) {
  StatementRecord& record = entry.record;
  const double ms = double(outcome.duration.count()) / 1e6;
  entry.weight += ms;
  record.retries += outcome.retries;
  record.requests += outcome.requests;
  for (size_t i = 0; i < runtime::kWaitEventCount; ++i) {
    if (outcome.waits[i] <= Duration(0)) continue;
    record.wait_ms[i] += double(outcome.waits[i].count()) / 1e6;
    shard.waits[i] += outcome.waits[i];
  }
  PlanRecord* const plan = FindPlanRecord(record, outcome.plan);
  if (plan != nullptr) plan->last_run = outcome.started;
  if (outcome.failed) {
    ++record.errors;
    return;
  }
  for (uint64_t call = 0; call < outcome.calls; ++call) AddCall(outcome.duration / outcome.calls, record);
  record.rows += outcome.rows;
  record.last_run = outcome.started;
  if (plan == nullptr) return;
  plan->calls += outcome.calls;
  plan->total_ms += ms;
}

void StatementStatistics::EvictLocked(Shard& shard) {
  constexpr double kDecay = 0.95;
  std::vector<std::pair<double, StatementKey>> order;
  for (auto& [key, entry] : shard.entries) order.emplace_back(entry.weight *= kDecay, key);
  std::ranges::sort(order);
  order.resize(order.size() / 8 + 1);
  for (const auto& victim : order) shard.bytes -= shard.entries.extract(victim.second).mapped().bytes;
  evictions_ += order.size();
}

bool StatementStatistics::WantsMeasurement(uint64_t query_and_plan, MonoTime now) {
  std::atomic<int64_t>& next = next_measurements_[(query_and_plan >> 32) % next_measurements_.size()];
  const int64_t due = next.load(std::memory_order_relaxed);
  if (now.ns < due) return false;
  next.store(due == 0 ? 1 : (now + 60s).ns, std::memory_order_relaxed);
  return due != 0;
}

void StatementStatistics::CountScans(std::span<const ScanCount> scans) {
  constexpr size_t kIndexesMax = 200'000;
  for (const ScanCount& scan : scans) {
    Shard& shard = shards_[scan.table % kShardCount];
    const std::pair key(scan.table, scan.index);
    const runtime::MutexLock lock(shard.mutex);
    if (shard.scans.size() < kIndexesMax / kShardCount || shard.scans.contains(key)) shard.scans[key] += scan.count;
    else has_all_scans_ = false;
  }
}

void StatementStatistics::Append(Log log, StatementRun run) {
  constexpr std::array<size_t, 2> kRunsMax = {200, 50};
  const runtime::MutexLock lock(logs_mutex_);
  std::deque<StatementRun>& runs = logs_[size_t(log)];
  if (runs.size() == kRunsMax[size_t(log)]) runs.pop_front();
  runs.push_back(std::move(run));
}

void StatementStatistics::ResetScans(const std::set<uint64_t>& tables) {
  for (Shard& shard : shards_) {
    const runtime::MutexLock lock(shard.mutex);
    for (const auto& [key, count] : shard.scans)
      if (tables.contains(key.first)) shard.scans_before_reset[key] = count;
  }
}

void StatementStatistics::Reset(const StatementKey& filter) {
  const auto matches = [](uint64_t wanted, uint64_t value) { return wanted == 0 || wanted == value; };
  for (Shard& shard : shards_) {
    const runtime::MutexLock lock(shard.mutex);
    absl::erase_if(shard.entries, [&](const auto& item) {
      const StatementKey& key = item.first;
      const bool is_reset =
          matches(filter.role, key.role) && matches(filter.database, key.database) && matches(filter.query, key.query);
      if (is_reset) shard.bytes -= item.second.bytes;
      return is_reset;
    });
  }
}

void StatementStatistics::ForEach(absl::FunctionRef<void(const StatementRecord&)> visit) const {
  for (const Shard& shard : shards_) {
    const runtime::MutexLock lock(shard.mutex);
    for (const auto& item : shard.entries) visit(item.second.record);
  }
}

std::vector<ScanCount> StatementStatistics::Scans() const {
  std::vector<ScanCount> scans;
  for (const Shard& shard : shards_) {
    const runtime::MutexLock lock(shard.mutex);
    for (const auto& [key, count] : shard.scans) {
      const auto hidden = shard.scans_before_reset.find(key);
      scans.push_back({key.first, key.second, count, hidden == shard.scans_before_reset.end() ? 0 : hidden->second});
    }
  }
  return scans;
}

std::vector<StatementRun> StatementStatistics::Runs(Log log) const {
  const runtime::MutexLock lock(logs_mutex_);
  return {logs_[size_t(log)].begin(), logs_[size_t(log)].end()};
}

Duration StatementStatistics::TotalWait(runtime::WaitEvent event) const {
  Duration total{0};
  for (const Shard& shard : shards_) {
    const runtime::MutexLock lock(shard.mutex);
    total += shard.waits[size_t(event)];
  }
  return total;
}

}  // namespace orrery::sql
