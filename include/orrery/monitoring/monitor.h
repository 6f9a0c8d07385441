// Monitor holds what a node knows about its own operation: statement statistics, metric history and alerts. Nothing of
// it is replicated, so it works without a quorum; a reader gathers it from all nodes. Thread-safe.
#pragma once

#include <array>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/monitoring/alert_webhook.h"
#include "orrery/monitoring/health_report.h"
#include "orrery/monitoring/monitor_messages.h"
#include "orrery/monitoring/monitor_sources.h"
#include "orrery/monitoring/signals.h"
#include "orrery/monitoring/statement_history.h"
#include "orrery/sql/session/statement_statistics.h"

namespace orrery::monitoring {

class Monitor {
 public:
  using Topic = MonitorRequest::Topic;

  // Registers its metrics and its handler with the transport.
  explicit Monitor(MonitorSources sources);
  void Start(runtime::TaskGroup& group);

  // Asks all nodes in parallel. Omits those that do not respond in time or run an older release.
  std::vector<MonitorResponse> Gather(const runtime::Context& context, const MonitorRequest& request);
  // The same for statements, with the records of all nodes merged.
  std::vector<sql::StatementRecord> GatherStatements(const runtime::Context& context, const MonitorRequest& request);
  // Measures the cluster, unless the latest result is younger than `age_max`.
  Diagnosis Diagnose(const runtime::Context& context, Duration age_max);
  // For orrery.advice_results. Only the latest advice is kept.
  void Remember(const std::vector<Advice>& advice);

  const MonitorSources& sources() const { return sources_; }
  sql::StatementStatistics& statements() { return statements_; }

 private:
  void RegisterMetrics();
  void Tick(const runtime::Context& context);
  std::vector<kv::RangeSummary> SampleRangeLoad(const runtime::Context& context, int64_t now);
  void Announce(const Alert& alert);
  void CheckEncryption(const runtime::Context& context);
  void Probe(const runtime::Context& context);
  void RecordStatements();
  std::vector<sql::StatementRun> TakeNewRuns(sql::StatementStatistics::Log log);
  std::vector<Alert> CurrentAlerts();
  MonitorResponse Respond(const runtime::Context& context, const MonitorRequest& request);
  NodeVitals Vitals();
  void AddScans(MonitorResponse& response) const;

  const MonitorSources sources_;
  const MonoTime started_;
  sql::StatementStatistics statements_;
  MetricHistory history_;
  Signals signals_;
  AlertWebhook webhook_;
  AlertWebhook collector_{sources_.log, sources_.post_traces, "the trace collector failed", 6};
  StatementHistory periods_{sources_.engine, statements_};

  // Of the task that ticks.
  AlertEvaluator evaluator_;
  std::vector<int64_t> compared_starts_;  // of the live nodes, when their encryption was last compared
  std::vector<observability::Reading> readings_;
  MonoTime read_at_;
  std::array<std::set<std::pair<int32_t, sql::TimestampUs>>, 2> taken_runs_;  // by log: their process and start

  runtime::Mutex mutex_{"monitor"};
  MetricValues values_;  // that task may read it without the mutex
  std::vector<Alert> alerts_ ABSL_GUARDED_BY(mutex_);
  std::optional<Diagnosis> diagnosis_ ABSL_GUARDED_BY(mutex_);
  std::deque<RangeLoadSample> load_ ABSL_GUARDED_BY(mutex_);
  std::deque<Advice> advice_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::monitoring
