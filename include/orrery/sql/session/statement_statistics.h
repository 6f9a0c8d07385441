// StatementStatistics holds a node's statistics of statements and scans, and its slow and traced statements. Memory is
// bounded: the statements that took the least time recently are evicted. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/statement_records.h"

namespace orrery::sql {

struct StatementOutcome {
  StatementKey key;
  TimestampUs started = 0;
  Duration duration{0};
  bool failed = false;
  uint64_t calls = 1;
  uint64_t rows = 0;
  uint64_t retries = 0;
  uint64_t requests = 0;
  std::array<Duration, runtime::kWaitEventCount> waits{};
  uint64_t plan = 0;  // 0: none
  bool is_measured = false;
};

// What is expensive to produce and therefore requested only for a new statement, a new plan or a measured run.
struct StatementDetails {
  std::string text;
  std::vector<PlanStep> steps;
  StatementExample example;
  std::vector<uint64_t> tables;
};

class StatementStatistics {
 public:
  static constexpr size_t kStatementsMax = 5120;
  static constexpr size_t kBytesMax = size_t{24} << 20;
  static constexpr size_t kPlansMax = 6;  // of one statement
  enum class Log : uint8_t { kSlow, kTraced };

  void Record(const StatementOutcome& outcome, absl::FunctionRef<StatementDetails()> describe);
  // Whether to count the rows of each plan node: true for a plan's second run, and then once a minute.
  bool WantsMeasurement(uint64_t query_and_plan, MonoTime now);
  void CountScans(std::span<const ScanCount> scans);
  void ResetScans(const std::set<uint64_t>& tables);
  void Append(Log log, StatementRun run);
  // Zero fields of the filter match everything. Scans are kept.
  void Reset(const StatementKey& filter);

  // In no particular order. `visit` must not wait.
  void ForEach(absl::FunctionRef<void(const StatementRecord&)> visit) const;
  std::vector<ScanCount> Scans() const;
  // False once the scans of some index were not counted for lack of space.
  bool has_all_scans() const { return has_all_scans_; }
  std::vector<StatementRun> Runs(Log log) const;
  Duration TotalWait(runtime::WaitEvent event) const;
  uint64_t evictions() const { return evictions_; }

 private:
  static constexpr size_t kShardCount = 16;
  struct Entry {
    StatementRecord record;
    double weight = 0;  // time, which decays with each eviction
    size_t bytes = 0;
  };
  struct Shard {
    mutable runtime::Mutex mutex{"statement_statistics"};
    absl::node_hash_map<StatementKey, Entry> entries;
    size_t bytes = 0;
    absl::flat_hash_map<std::pair<uint64_t, uint64_t>, uint64_t> scans, scans_before_reset;
    std::array<Duration, runtime::kWaitEventCount> waits{};
  };

  static void AddLocked(const StatementOutcome& outcome, Shard& shard, Entry& entry);
  void EvictLocked(Shard& shard);

  std::array<Shard, kShardCount> shards_;
  std::array<std::atomic<int64_t>, 4096> next_measurements_{};
  std::atomic<uint64_t> evictions_{0};
  std::atomic<bool> has_all_scans_{true};
  mutable runtime::Mutex logs_mutex_{"statement_runs"};
  std::array<std::deque<StatementRun>, 2> logs_ ABSL_GUARDED_BY(logs_mutex_);
};

}  // namespace orrery::sql
