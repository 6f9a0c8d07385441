// StatementMetrics: what clients do and get, for operators: how long statements take, how transactions end, which
// errors clients are told. Thread-safe; recording is a few relaxed atomic additions.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/time.h"
#include "orrery/observability/metrics.h"
#include "orrery/sql/parser/statement_traits.h"

namespace orrery::sql {

enum class ReplayOutcome : uint8_t { kContinued, kFailed };

class StatementMetrics {
 public:
  explicit StatementMetrics(observability::Registry& registry);
  StatementMetrics(const StatementMetrics&) = delete;
  StatementMetrics& operator=(const StatementMetrics&) = delete;

  // It was answered without an error.
  void Answered(StatementKind kind, Duration took) { latencies_[size_t(kind)]->Record(uint64_t(took.count())); }
  // What a client is told.
  void Failed(const Status& error);
  void Replayed(ReplayOutcome outcome) { replays_[size_t(outcome)]->Add(); }
  void Ended(bool committed) { (committed ? committed_ : rolled_back_).Add(); }
  void Restarted() { restarts_.Add(); }

 private:
  static constexpr size_t kClassDigits = 36;  // 0 to 9, A to Z
  std::vector<observability::Sample> Errors() const;

  std::array<observability::Histogram*, kStatementKindCount> latencies_{};
  std::array<std::atomic<uint64_t>, kClassDigits * kClassDigits> errors_{};  // by the first two characters of SQLSTATE
  std::vector<observability::Counter*> retry_errors_;                        // by cause
  std::vector<observability::Counter*> replays_;
  observability::Counter& committed_;
  observability::Counter& rolled_back_;
  observability::Counter& restarts_;
};

}  // namespace orrery::sql
