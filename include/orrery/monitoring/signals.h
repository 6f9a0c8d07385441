// Signals are the metrics that take history or other nodes to compute. Update, which one task calls at each of the
// monitor's ticks, refreshes them; the registry shows the latest values.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "orrery/monitoring/baseline.h"
#include "orrery/monitoring/monitor_messages.h"
#include "orrery/monitoring/monitor_sources.h"
#include "orrery/sql/session/statement_statistics.h"

namespace orrery::monitoring {

// The range whose most frequent key dominates the cluster's load, or null.
const kv::RangeSummary* FindHotKey(const std::vector<kv::RangeSummary>& ranges);

class Signals {
 public:
  Signals(const MonitorSources& sources, const sql::StatementStatistics& statements);

  struct Inputs {
    const MetricValues& previous;               // of the last tick
    const std::vector<kv::RangeSummary>& load;  // empty on all nodes but one
    std::function<std::vector<MonitorResponse>(const MonitorRequest&)> gather;
  };
  void Update(const runtime::Context& context, const Inputs& inputs);
  // Of this node's sessions, at the latest update.
  const std::vector<PeriodLockWait>& lock_waits() const { return lock_waits_; }

 private:
  struct WatchedStatement {
    uint64_t calls = 0;
    double busy_ms = 0;
    double ratio = 1;
    int idle_ticks = 0;
    Baseline baseline;
  };

  void Set(const std::string& metric, double value, observability::Labels labels = {});
  void UpdatePeers(const runtime::Context& context, const StatusParts& parts, const Inputs& inputs);
  void UpdateDisk();
  void UpdateReplicas(const StatusParts& parts, const MetricValues& previous);
  void UpdateBlockers(const runtime::Context& context, sql::SessionFactory& sessions, const Inputs& inputs);
  void UpdateStatements();
  void UpdateDeviations(const MetricValues& previous);

  const MonitorSources& sources_;
  const sql::StatementStatistics& statements_;
  std::map<std::string, std::vector<observability::Sample>> next_;
  std::deque<std::pair<MonoTime, double>> disk_free_;
  storage::LsmStatistics lsm_;
  double sync_seconds_ = 0;
  std::map<NodeId, double> lag_;
  double intents_ = 0;
  std::map<uint64_t, WatchedStatement> watched_;
  Baseline latency_, errors_;
  std::map<uint32_t, std::string> blockers_;  // the transaction of each blocking process
  std::vector<PeriodLockWait> lock_waits_;
  runtime::Mutex mutex_{"signals"};
  std::map<std::string, std::vector<observability::Sample>> shown_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::monitoring
