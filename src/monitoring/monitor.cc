#include "orrery/monitoring/monitor.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "monitoring/trace_export.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/store/transaction_records.h"
#include "orrery/monitoring/health_report.h"
#include "orrery/runtime/serial_work.h"

namespace orrery::monitoring {
namespace {

constexpr Duration kMonitorTick = 10s;
constexpr Duration kWriteProbeTimeout = 3s;
constexpr std::string_view kWritesFailing = "writes_failing";

// A least-squares line through the free space, with each point weighted by its interval.
// Most mutexes are hardly used, and would only fill the history.
std::vector<observability::Sample> SampleSerialWork() {
  std::vector<observability::Sample> samples;
  for (const runtime::SerialWork& work : runtime::ReadSerialWork()) {
    if (work.time >= 10ms) samples.push_back({{{"name", work.name}}, double(work.time.count()) / 1e9});
  }
  return samples;
}

void AddTrends(const std::vector<TimeSeries>& history, double cpus, NodeVitals& vitals) {
  double weight = 0, x = 0, y = 0, xx = 0, xy = 0;
  int64_t first = 0;
  for (const TimeSeries& series : history) {
    if (series.name == "orrery_node_cpu_seconds_total") {
      vitals.cpu_peak = std::max(vitals.cpu_peak, std::ranges::max(series.values) / cpus);
      continue;
    }
    if (first == 0) first = series.times[0];
    vitals.trend_seconds = series.times.back() - first;
    for (size_t i = 0; i < series.times.size(); ++i) {
      const auto w = double(series.resolution);
      const double days = (double(series.times[i] - first) + w / 2) / 86'400;
      weight += w;
      x += w * days;
      y += w * series.values[i];
      xx += w * days * days;
      xy += w * days * series.values[i];
    }
  }
  constexpr int64_t kTrendSecondsMin = 3600;  // a shorter period shows single compactions and loads
  if (vitals.trend_seconds >= kTrendSecondsMin)
    vitals.disk_bytes_per_day = -(weight * xy - x * y) / (weight * xx - x * x);
}

bool IsServing(const MonitorSources& sources) {
  return sources.parts().ready &&
         std::ranges::count(sources.health.Conditions(), observability::Health::Effect::kBlocks,
                            &observability::Health::Condition::effect) == 0;
}

std::vector<sql::ActivityRow> ListOpenTransactions(sql::SessionFactory* sessions) {
  if (sessions == nullptr) return {};
  std::vector<sql::ActivityRow> rows = sessions->Activity();
  std::erase_if(rows, [](const sql::ActivityRow& row) { return row.state == sql::ActivityRow::State::kIdle; });
  for (sql::ActivityRow& row : rows) row.query.clear();
  return rows;
}

}  // namespace

Monitor::Monitor(MonitorSources sources)
    : sources_(std::move(sources)),
      started_(sources_.runtime.clock().MonoNow()),
      history_(sources_.runtime.file_system(), sources_.store_folder + "/metrics"),
      signals_(sources_, statements_),
      webhook_(sources_.log, sources_.post_alert) {
  RegisterMetrics();
  sources_.runtime.transport().Serve(
      runtime::Method::kMonitor,
      [this](const runtime::Context& context, NodeId from, std::string_view bytes) -> StatusOr<std::string> {
        if (!from) return Status(Code::kPermissionDenied, "42501", "only nodes may request statistics");
        MonitorRequest request;
        RETURN_IF_ERROR(wire::Decode(bytes, request));
        return wire::Encode(Respond(context, request));
      });
}

void Monitor::RegisterMetrics() {
  using Samples = std::vector<observability::Sample>;
  constexpr auto kCounter = observability::FamilyKind::kCounter;
  observability::Registry& metrics = sources_.metrics;
  metrics.AddCallbackFamily("orrery_sql_wait_seconds_total", "Time that finished statements waited.", kCounter, [this] {
    Samples samples;
    for (size_t i = 0; i < runtime::kWaitEventCount; ++i) {
      samples.push_back({{{"event", std::string(runtime::kWaitEventNames[i])}},
                         double(statements_.TotalWait(runtime::WaitEvent(i)) / 1.0s)});
    }
    return samples;
  });
  metrics.AddCallbackCounter("orrery_sql_statements_evicted_total", "Entries evicted from pg_stat_statements.",
                             [this] { return statements_.evictions(); });
  metrics.AddCallbackGauge("orrery_node_encrypted", "1 if the store is encrypted.",
                           [this] { return sources_.parts().store_key.empty() ? 0.0 : 1.0; });
  if (!sources_.usage) return;
  metrics.AddCallbackFamily("orrery_node_cpu_seconds_total", "CPU time of the process.", kCounter, [this] {
    return Samples{{{}, sources_.usage().cpu_seconds}};
  });
  metrics.AddCallbackFamily("orrery_node_serial_seconds_total",
                            "Estimated CPU time under the busiest mutex of each name, and in engine writes.", kCounter,
                            SampleSerialWork);
  metrics.AddCallbackGauge("orrery_node_cpus", "CPUs that the process may use.",
                           [this] { return sources_.usage().cpus; });
}

void Monitor::Start(runtime::TaskGroup& group) {
  group.Spawn({.name = "alert webhook"}, [this](const runtime::Context& context) { return webhook_.Run(context); });
  if (sources_.post_traces)
    group.Spawn({.name = "trace export"}, [this](const runtime::Context& context) { return collector_.Run(context); });
  group.Spawn({.name = "monitor"}, [this](const runtime::Context& context) {
    constexpr int kTicksPerSave = 12;
    history_.Load();
    // A failed save is repeated with the next one, and a full disk has its own alert.
    Duration pause = 1s;
    for (int tick = 1; sources_.runtime.scheduler().SleepFor(context, pause).ok(); ++tick) {
      CheckEncryption(context);
      Tick(context);
      RecordStatements();
      if (tick % kTicksPerSave == 0)
        IgnoreError(history_.Save(), "only metrics are lost, and a full disk has its own alert");
      pause = kMonitorTick - Duration(sources_.runtime.clock().WallNowNs()) % kMonitorTick + 100ms;
    }
    RecordStatements();
    if (!readings_.empty() && !sources_.parts().cluster_id.empty())
      IgnoreError(history_.Save(), "only metrics are lost, and a full disk has its own alert");
    return OkStatus();
  });
}

void Monitor::Tick(const runtime::Context& context) {
  runtime::Clock& clock = sources_.runtime.clock();
  const AlertEvaluator::Moment now{Duration(clock.WallNowNs()) / 1s, (clock.MonoNow() - started_) / 1s};
  if (std::ranges::count(sources_.health.Conditions(), kWritesFailing, &observability::Health::Condition::name) > 0)
    Probe(context);
  signals_.Update(context, {values_, SampleRangeLoad(context, now.unix_seconds),
                            [&](const MonitorRequest& request) { return Gather(context, request); }});
  std::vector<observability::Reading> readings = sources_.metrics.Read();
  const MonoTime read_before = std::exchange(read_at_, clock.MonoNow());
  MetricValues values = ValuesBetween(readings_, readings, (read_at_ - read_before) / 1.0s);
  readings_ = readings;
  // Series that come and go would crowd out the others.
  std::erase_if(readings, [](const observability::Reading& reading) {
    return reading.labels.starts_with("queryid=") || reading.labels.starts_with("blocker=");
  });
  history_.Record(Duration(clock.WallNowNs()) / 1s, readings);
  for (const Alert& alert : evaluator_.Evaluate(values, sources_.parts().self.node.value(), now)) Announce(alert);
  std::vector<Alert> alerts = evaluator_.Alerts();
  const runtime::MutexLock lock(mutex_);
  values_ = std::move(values);
  alerts_ = std::move(alerts);
}

// A node that is not ready already says why.
void Monitor::Probe(const runtime::Context& context) {
  const Status status = IsServing(sources_) ? sources_.probe(context.WithTimeout(kWriteProbeTimeout)) : OkStatus();
  if (context.cancelled()) return;
  if (status.ok()) return sources_.health.Clear(kWritesFailing);
  sources_.health.Set(kWritesFailing, observability::Health::Effect::kWarns,
                      status.sqlstate() == "25006"
                          ? std::string(status.message())
                          : "a test write or read through this node has failed, or has taken over 3 s",
                      {{"error", status}});
}

Diagnosis Monitor::Diagnose(const runtime::Context& context, Duration age_max) {
  {
    const runtime::MutexLock lock(mutex_);
    if (diagnosis_ && sources_.runtime.clock().MonoNow() - diagnosis_->time < age_max) return *diagnosis_;
  }
  // A caller's short timeout must not make the nodes appear to fail.
  Diagnosis diagnosis = MeasureHealth(context.Detached(), *this);
  const runtime::MutexLock lock(mutex_);
  diagnosis_ = diagnosis;
  return diagnosis;
}

// A report has the conditions of this moment. Only notifications wait for them to last.
std::vector<Alert> Monitor::CurrentAlerts() {
  std::vector<Alert> alerts;
  for (const observability::Health::Condition& condition : sources_.health.Conditions()) {
    Alert& alert = alerts.emplace_back(
        NewAlert(AlertRuleNamed("condition"), sources_.parts().self.node.value(), condition.name, 1));
    alert.summary += ": " + sources_.public_reason(condition.name, condition.reason);
    alert.is_critical |= condition.effect == observability::Health::Effect::kBlocks;
    alert.raised = Duration(condition.since_wall_ns) / 1s;
  }
  const runtime::MutexLock lock(mutex_);
  std::ranges::copy_if(alerts_, std::back_inserter(alerts),
                       [](const Alert& alert) { return alert.name != "condition" || alert.resolved != 0; });
  return alerts;
}

std::vector<sql::StatementRun> Monitor::TakeNewRuns(sql::StatementStatistics::Log log) {
  std::vector<sql::StatementRun> runs = statements_.Runs(log);
  const auto taken = std::exchange(taken_runs_[size_t(log)], {});
  for (const sql::StatementRun& run : runs) taken_runs_[size_t(log)].emplace(run.pid, run.started);
  std::erase_if(runs, [&](const sql::StatementRun& run) { return taken.contains({run.pid, run.started}); });
  return runs;
}

void Monitor::RecordStatements() {
  if (!sources_.usage || sources_.parts().membership == nullptr) return;  // the history needs a store on a disk
  const std::vector<sql::StatementRun> slow = TakeNewRuns(sql::StatementStatistics::Log::kSlow);
  // A tick comes just after the end of the ten seconds that it covers.
  IgnoreError(periods_.Record(Duration(sources_.runtime.clock().WallNowNs()) / 1s - 1, slow, signals_.lock_waits()),
              "the next tick stores the period again, and a full or failing disk has its own alert");
  if (!sources_.post_traces) return;
  std::vector<sql::StatementRun> runs = TakeNewRuns(sql::StatementStatistics::Log::kTraced);
  runs.insert(runs.end(), slow.begin(), slow.end());
  if (!runs.empty()) collector_.Enqueue(EncodeTraces(sources_.parts(), statements_, runs));
}

// The first live node samples for all, and only while there are clients, so that an idle cluster stays quiesced.
std::vector<kv::RangeSummary> Monitor::SampleRangeLoad(const runtime::Context& context, int64_t now) {
  constexpr size_t kRangesMax = 64, kKeyBytesMax = 128, kRecentSamples = 180, kSamplesMax = 330;
  constexpr int64_t kOlderSpacing = 600;
  const StatusParts parts = sources_.parts();
  if (!parts.ready) return {};
  std::vector<kv::NodeState> nodes = parts.membership->Nodes();
  std::erase_if(nodes, [](const kv::NodeState& node) { return !node.live; });
  const bool is_busy = TotalOf(values_, "orrery_sql_statement_seconds_count") > 1 ||
                       std::ranges::any_of(nodes, [](const kv::NodeState& node) { return node.load.client_count > 0; });
  if (!is_busy || nodes.empty() || nodes[0].descriptor.node != parts.self.node) return {};
  auto listed = sources_.ranges(context.WithTimeout(2s), {});
  if (!listed.ok()) return {};
  std::vector<kv::RangeSummary> ranges = std::move(listed->ranges);
  std::erase_if(ranges, [](const kv::RangeSummary& range) { return range.requests_per_second == 0; });
  std::ranges::sort(ranges, std::greater(), &kv::RangeSummary::requests_per_second);
  RangeLoadSample sample{now, std::vector<kv::RangeSummary>(std::min(ranges.size(), kRangesMax))};
  for (size_t i = 0; i < sample.ranges.size(); ++i) {
    kv::RangeSummary& kept = sample.ranges[i];
    kept.descriptor.range = ranges[i].descriptor.range;
    kept.descriptor.start = ranges[i].descriptor.start.substr(0, kKeyBytesMax);
    kept.descriptor.end = ranges[i].descriptor.end.substr(0, kKeyBytesMax);
    kept.leaseholder = ranges[i].leaseholder;
    kept.requests_per_second = ranges[i].requests_per_second;
    kept.writes_per_second = ranges[i].writes_per_second;
  }
  const runtime::MutexLock lock(mutex_);
  load_.push_back(std::move(sample));
  if (load_.size() > kRecentSamples) {
    const auto aging = load_.end() - kRecentSamples;
    if (aging->time - aging[-1].time < kOlderSpacing) load_.erase(aging);
  }
  if (load_.size() > kSamplesMax) load_.pop_front();
  return ranges;
}

// A store becomes encrypted only at a start, so a cluster without restarts sends no messages for this.
void Monitor::CheckEncryption(const runtime::Context& context) {
  const StatusParts parts = sources_.parts();
  if (!parts.ready || !parts.store_key.empty()) return;
  std::vector<int64_t> starts;
  for (const kv::NodeState& node : parts.membership->Nodes()) {
    if (node.live && kv::UnderstoodBy(node.descriptor) >= uint32_t(kv::Feature::kMonitoring))
      starts.push_back(node.descriptor.started_at_ns);
  }
  if (starts == compared_starts_) return;
  const std::vector<MonitorResponse> responses = Gather(context, {});
  if (responses.size() >= starts.size()) compared_starts_ = std::move(starts);
  // It stays even if the encrypted nodes leave, because they may have been replaced by mistake too.
  if (std::ranges::any_of(responses, [](const MonitorResponse& other) { return !other.vitals.store_key.empty(); })) {
    sources_.health.Set("unencrypted", observability::Health::Effect::kWarns,
                        "other nodes encrypt their stores, but this one has no key");
  }
}

void Monitor::Announce(const Alert& alert) {
  sources_.log.Event(alert.resolved == 0 ? "alert raised" : "alert resolved",
                     {{"alert", alert.name}, {"cause", alert.summary}});
  webhook_.Enqueue(AlertNotification(sources_, alert));
}

NodeVitals Monitor::Vitals() {
  constexpr int64_t kTrendSeconds = 604'800;
  const StatusParts parts = sources_.parts();
  const NodeUsage usage = sources_.usage ? sources_.usage() : NodeUsage();
  NodeVitals vitals;
  vitals.ready = IsServing(sources_);
  vitals.memory_bytes = usage.memory_bytes;
  vitals.disk_free_bytes = usage.disk_free_bytes;
  vitals.store_key = parts.store_key;
  vitals.connections = parts.sql_connections;
  if (parts.membership != nullptr) {
    vitals.ranges = parts.store->GetMetrics().range_count;
    vitals.unavailable_ranges = parts.store->CountTrouble().unavailable;
    if (parts.membership->Retired().empty()) vitals.expected_stores = sources_.join_count;
    vitals.leases = parts.store->GetMetrics().lease_count;
    for (const kv::NodeState& node : parts.membership->Nodes()) {
      if (node.live) vitals.live_peers.push_back(node.descriptor.node);
    }
  }
  const int64_t since = Duration(sources_.runtime.clock().WallNowNs()) / 1s - kTrendSeconds;
  AddTrends(history_.Query({{"orrery_node_cpu_seconds_total", "orrery_node_disk_free_bytes"}, since}), usage.cpus,
            vitals);
  const runtime::MutexLock lock(mutex_);
  vitals.cpu = TotalOf(values_, "orrery_node_cpu_seconds_total") / usage.cpus;
  vitals.store_bytes =
      uint64_t(TotalOf(values_, "orrery_storage_level_bytes") + TotalOf(values_, "orrery_storage_memtable_bytes"));
  return vitals;
}

void Monitor::AddScans(MonitorResponse& response) const {
  response.scans = statements_.Scans();
  response.has_all_scans = statements_.has_all_scans();
  const sql::StatisticsBook* const book = sources_.sql().statistics;
  std::set<uint64_t> tables;
  for (const sql::ScanCount& scan : response.scans) {
    const DescriptorId table(scan.table);
    if (book != nullptr && tables.insert(scan.table).second)
      response.changes.push_back({scan.table, book->ChangesOf(table).sum(), book->ChangesSinceAnalyze(table)});
  }
}

MonitorResponse Monitor::Respond(const runtime::Context& context, const MonitorRequest& request) {
  const StatusParts parts = sources_.parts();
  MonitorResponse response;
  response.node = parts.self.node;
  response.uptime_seconds = (sources_.runtime.clock().MonoNow() - started_) / 1s;
  switch (request.topic) {
    case Topic::kHealth:
      if (request.probes) Probe(context);
      response.vitals = Vitals();
      response.alerts = CurrentAlerts();
      break;
    case Topic::kPeriods:
      if (auto periods = periods_.Read(request.hours); periods.ok()) response.periods = std::move(*periods);
      else response.error = periods.status().message();
      break;
    case Topic::kOpenTransactions: response.sessions = ListOpenTransactions(sources_.sql().sessions); break;
    case Topic::kStatements:
    case Topic::kStatementsWithPlans:
      statements_.ForEach([&](const sql::StatementRecord& record) {
        if (request.statements.query != 0 && request.statements.query != record.key.query) return;
        if (request.statements.database != 0 && request.statements.database != record.key.database) return;
        sql::StatementRecord& copy = response.statements.emplace_back(record);
        if (request.topic == Topic::kStatementsWithPlans) return;
        copy.example = {};
        for (sql::PlanRecord& plan : copy.plans) plan.steps.clear();
      });
      break;
    case Topic::kSlowStatements: response.runs = statements_.Runs(sql::StatementStatistics::Log::kSlow); break;
    case Topic::kTraces: response.runs = statements_.Runs(sql::StatementStatistics::Log::kTraced); break;
    case Topic::kScans: AddScans(response); break;
    case Topic::kMetrics:
      for (const observability::Reading& reading : sources_.metrics.Read()) {
        const auto add = [&](const char* suffix, double value) {
          response.series.push_back({reading.name + suffix, reading.labels, 0, {}, {value}});
        };
        if (!reading.histogram) add("", reading.value);
        if (reading.histogram) add("_count", double(reading.histogram->count));
        if (reading.histogram) add("_sum", double(reading.histogram->sum) * reading.value);
      }
      break;
    case Topic::kHistory: response.series = history_.Query(request.history); break;
    case Topic::kTransactions:
      if (parts.store != nullptr) response.transactions = kv::ListTransactionRecords(sources_.engine, *parts.store);
      break;
    case Topic::kResetTables:
      statements_.ResetScans({request.tables.begin(), request.tables.end()});
      if (sql::StatisticsBook* const book = sources_.sql().statistics)
        for (const uint64_t table : request.tables) book->ResetChanges(DescriptorId(table));
      break;
    case Topic::kResetStatements: statements_.Reset(request.statements); break;
    default: break;
  }
  const runtime::MutexLock lock(mutex_);
  if (request.topic == Topic::kRangeLoad) response.load.assign(load_.begin(), load_.end());
  if (request.topic == Topic::kAdvice) response.advice.assign(advice_.begin(), advice_.end());
  return response;
}

std::vector<MonitorResponse> Monitor::Gather(const runtime::Context& context, const MonitorRequest& request) {
  const StatusParts parts = sources_.parts();
  if (parts.membership == nullptr) return {Respond(context, request)};
  const std::vector<kv::NodeState> nodes = parts.membership->Nodes();
  std::vector<MonitorResponse> responses(nodes.size());
  const bool is_health = request.topic == Topic::kHealth;
  const Duration timeout = request.probes ? kWriteProbeTimeout + 1s : Duration(is_health ? 1s : 5s);
  runtime::TaskGroup group(context.WithTimeout(timeout), "monitors");
  for (size_t i = 0; i < nodes.size(); ++i) {
    const kv::NodeDescriptor& node = nodes[i].descriptor;
    // A node that waits for its clock is not live, but can say why.
    if ((!nodes[i].live && !is_health) || kv::UnderstoodBy(node) < uint32_t(kv::Feature::kMonitoring)) continue;
    group.Spawn({.name = "monitor request", .stack_bytes = size_t{1} << 20},
                [&, i, id = node.node](const runtime::Context& task) {
                  if (id == parts.self.node) responses[i] = Respond(task, request);
                  else if (!CallMessage(task.runtime().transport(), nodes[i].live ? task : task.WithTimeout(1s), id,
                                        runtime::Method::kMonitor, request, responses[i])
                                .ok())
                    responses[i] = {};
                  return OkStatus();
                });
  }
  IgnoreError(group.Join(), "a node that fails has no response");
  std::erase_if(responses, [](const MonitorResponse& response) { return !response.node; });
  return responses;
}

std::vector<sql::StatementRecord> Monitor::GatherStatements(const runtime::Context& context,
                                                            const MonitorRequest& request) {
  std::vector<sql::StatementRecord> merged;
  std::map<sql::StatementKey, size_t> positions;
  for (MonitorResponse& response : Gather(context, request)) {
    for (sql::StatementRecord& record : response.statements) {
      const auto [position, is_new] = positions.try_emplace(record.key, merged.size());
      record.wait_ms.resize(runtime::kWaitEventCount);
      if (is_new) merged.push_back(std::move(record));
      else sql::MergeRecord(std::move(record), merged[position->second]);
    }
  }
  std::ranges::sort(merged, std::greater(), &sql::StatementRecord::total_ms);
  return merged;
}

void Monitor::Remember(const std::vector<Advice>& advice) {
  constexpr size_t kAdviceMax = 1000;
  const runtime::MutexLock lock(mutex_);
  for (size_t i = std::min(advice.size(), kAdviceMax / 2); i-- > 0;) {
    const Advice& item = advice[i];
    std::erase_if(advice_, [&](const Advice& old) {
      return old.database == item.database && old.role == item.role && old.statement == item.statement;
    });
    if (advice_.size() == kAdviceMax) advice_.pop_front();
    if (!item.statement.empty()) advice_.push_back(item);
  }
}

}  // namespace orrery::monitoring
