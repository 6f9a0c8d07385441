// StatementHistory stores two weeks of a node's statement statistics and lock waits, in a ring of store-local records.
// Unlike a file, those are encrypted with the store. One task may call Record; Read is thread-safe.
#pragma once

#include <map>
#include <vector>

#include "orrery/monitoring/statement_periods.h"
#include "orrery/sql/session/statement_statistics.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::monitoring {

class StatementHistory {
 public:
  static constexpr int64_t kPeriodSeconds = 300, kHourSeconds = 3600, kRetainedSeconds = 336 * kHourSeconds;
  static constexpr size_t kPeriodBytesMax = 16 << 10;  // 63 MiB in all

  // The references must outlive it.
  StatementHistory(storage::Engine& engine, const sql::StatementStatistics& statistics)
      : engine_(engine), statistics_(statistics) {}

  // Adds what has happened since the previous call to the period of `now`, in Unix seconds.
  Status Record(int64_t now, const std::vector<sql::StatementRun>& slow, const std::vector<PeriodLockWait>& waits);
  // The periods of these hours in which anything has happened.
  StatusOr<std::vector<StatementPeriod>> Read(const std::vector<int64_t>& hours) const;

 private:
  StatusOr<StatementPeriod> ReadPeriod(int64_t start) const;
  void BeginPeriod(int64_t start);
  bool AddGrowth();
  StatementPeriod Summarize() const;

  storage::Engine& engine_;
  const sql::StatementStatistics& statistics_;
  int64_t start_ = 0;
  std::map<sql::StatementKey, PeriodStatement> totals_;  // at the previous call, without texts
  std::map<sql::StatementKey, PeriodStatement> current_;
  std::vector<PeriodLockWait> waits_;
};

}  // namespace orrery::monitoring
