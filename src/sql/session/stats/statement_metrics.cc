#include "sql/session/stats/statement_metrics.h"

#include <string>

#include "orrery/base/containment.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/lost_lock.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kDigits = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr std::string_view kKindNames[kStatementKindCount] = {"select", "insert", "update",      "delete",
                                                              "copy",   "schema", "transaction", "other"};

enum class RetryCause : uint8_t {
  kWriteConflict,
  kReadConflict,
  kClock,
  kLockLost,
  kLeaseExpired,
  kOther,
  kUnknownOutcome
};
constexpr const char* kRetryCauseNames[] = {"write_conflict", "read_conflict", "clock_uncertainty", "lock_lost",
                                            "lease_expired",  "other",         "unknown_outcome"};

RetryCause CauseOfRetry(const Status& error) {
  if (error.sqlstate() == "40003") return RetryCause::kUnknownOutcome;
  const auto* retry = kv::GetError<kv::TxnRetryError>(error);
  if (retry == nullptr) return RetryCause::kOther;
  if (kv::HasLostLocks(*retry)) return RetryCause::kLockLost;
  switch (retry->reason) {
    case kv::RetryReason::kWriteTooOld: return RetryCause::kWriteConflict;
    case kv::RetryReason::kSerializable: return RetryCause::kReadConflict;
    case kv::RetryReason::kUncertainty: return RetryCause::kClock;
    case kv::RetryReason::kDeadlineExceeded: return RetryCause::kLeaseExpired;
    default: return RetryCause::kOther;
  }
}

observability::Counter& EndCounter(observability::Registry& registry, const char* end) {
  return registry.GetCounter("orrery_sql_transactions_total", "Transactions, by how they ended.", {{"end", end}});
}

}  // namespace

StatementMetrics::StatementMetrics(observability::Registry& registry)
    : committed_(EndCounter(registry, "committed")),
      rolled_back_(EndCounter(registry, "rolled_back")),
      restarts_(registry.GetCounter("orrery_sql_restarts_total",
                                    "Statements and transactions retried automatically after a conflict.")) {
  for (size_t i = 0; i < kStatementKindCount; ++i) {
    latencies_[i] =
        &registry.GetHistogram("orrery_sql_statement_seconds", "Duration of successful statements.",
                               observability::HistogramUnit::kNanoseconds, {{"kind", std::string(kKindNames[i])}});
  }
  for (const char* cause : kRetryCauseNames) {
    retry_errors_.push_back(&registry.GetCounter("orrery_sql_retry_errors_total",
                                                 "Errors 40001 and 40003 that clients received, by cause.",
                                                 {{"cause", cause}}));
  }
  for (const char* outcome : {"continued", "failed"}) {
    replays_.push_back(&registry.GetCounter("orrery_sql_replays_total", "Conflicts that caused a replay, by outcome.",
                                            {{"outcome", outcome}}));
  }
  registry.AddCallbackFamily("orrery_sql_internal_errors_total", "Failed assertions that ended a statement or session.",
                             observability::FamilyKind::kCounter, [] {
                               return std::vector<observability::Sample>{{{}, double(ContainedFailureCount())}};
                             });
  registry.AddCallbackFamily("orrery_sql_errors_total", "Errors returned to clients, by SQLSTATE class.",
                             observability::FamilyKind::kCounter, [this] { return Errors(); });
}

void StatementMetrics::Failed(const Status& error) {
  const std::string_view sqlstate = error.sqlstate();
  if (sqlstate == "40001" || sqlstate == "40003") retry_errors_[size_t(CauseOfRetry(error))]->Add();
  const size_t first = kDigits.find(sqlstate.substr(0, 1));
  const size_t second = kDigits.find(sqlstate.substr(sqlstate.empty() ? 0 : 1, 1));
  if (sqlstate.size() < 2 || first >= kClassDigits || second >= kClassDigits) return;
  errors_[first * kClassDigits + second].fetch_add(1, std::memory_order_relaxed);
}

std::vector<observability::Sample> StatementMetrics::Errors() const {
  std::vector<observability::Sample> samples;
  for (size_t i = 0; i < errors_.size(); ++i) {
    const uint64_t count = errors_[i].load(std::memory_order_relaxed);
    if (count == 0) continue;
    samples.push_back({{{"class", {kDigits[i / kClassDigits], kDigits[i % kClassDigits]}}}, double(count)});
  }
  return samples;
}

}  // namespace orrery::sql
