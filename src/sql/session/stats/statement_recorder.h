// StatementRecorder collects what happens during a client's statement and passes it to the node's StatementStatistics.
// It belongs to one session. Not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "orrery/runtime/activity.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/session/client_session.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

struct SessionState;
struct StatementDetails;
struct StatementOutcome;
class StatementStatistics;

class StatementRecorder {
 public:
  StatementRecorder(SessionState& state, const SessionStart& start);

  // Of a portal that is fetched in portions, only the first is recorded.
  void Begin(const CompiledStatementPtr& compiled, MonoTime start);
  // EXECUTE counts as the statement that it runs.
  void Substitute(const CompiledStatementPtr& prepared);
  // For every plan that runs, nested ones included. Returns whether to pass its statistics to NoteMeasurement.
  bool NotePlan(const CompiledStatement& compiled, const ExecutablePlanPtr& plan);
  void NoteMeasurement(std::vector<Execution::NodeStatistics> nodes) { measured_ = std::move(nodes); }
  void NoteRows(uint64_t rows) { rows_ = rows; }
  void NotePartition(const PhysicalNode& input);
  void NoteRetry();
  void End(Duration duration, const Status& status, uint64_t calls = 1);

 private:
  StatementDetails Describe() const;
  void LogRun(const StatementOutcome& outcome, const Status& status, bool is_slow);
  void FlushScans();

  SessionState& state_;
  StatementStatistics* const statistics_;  // null: nothing is recorded
  bool is_console_ = false;

  CompiledStatementPtr compiled_;  // null between statements
  MonoTime start_;
  ExecutablePlanPtr plan_;
  uint64_t plan_id_ = 0;
  std::vector<Execution::NodeStatistics> measured_;
  std::vector<ScanCount> scans_;
  uint64_t rows_ = 0;
  uint64_t retries_ = 0;
  // The activity's totals after the previous statement. Waits during planning thus count for the planned statement.
  uint64_t requests_before_ = 0;
  std::array<Duration, runtime::kWaitEventCount> waits_before_{};
};

}  // namespace orrery::sql
