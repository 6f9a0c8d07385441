#include "orrery/monitoring/statement_history.h"

#include <algorithm>
#include <string>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/storage/store_records.h"

namespace orrery::monitoring {
namespace {

constexpr sql::StatementKey kOtherStatements{.role = sql::kRoleOid};

std::string PeriodRecord(int64_t start) {
  return "statements/" + std::to_string(start % StatementHistory::kRetainedSeconds / StatementHistory::kPeriodSeconds);
}

std::string StoredText(const std::string& text) {
  size_t length = std::min<size_t>(text.size(), 400);
  while (length > 0 && (uint8_t(text[length]) & 0xC0) == 0x80) --length;
  return length == text.size() ? text : text.substr(0, length) + "…";
}

void AddPeriodStatement(const PeriodStatement& more, PeriodStatement& sum) {
  sum.calls += more.calls;
  sum.errors += more.errors;
  sum.retries += more.retries;
  sum.total_ms += more.total_ms;
  sum.max_ms = std::max(sum.max_ms, more.max_ms);
  sum.lock_wait_ms += more.lock_wait_ms;
}

PeriodStatement GrowthOf(PeriodStatement now, const PeriodStatement& before) {
  // The entry was reset or evicted in between.
  if (now.calls < before.calls || now.errors < before.errors || now.retries < before.retries ||
      now.total_ms < before.total_ms || now.lock_wait_ms < before.lock_wait_ms)
    return now;
  now.calls -= before.calls;
  now.errors -= before.errors;
  now.retries -= before.retries;
  now.total_ms -= before.total_ms;
  now.lock_wait_ms -= before.lock_wait_ms;
  if (now.max_ms <= before.max_ms) now.max_ms = now.total_ms / double(std::max<uint64_t>(now.calls, 1));
  return now;
}

}  // namespace

StatusOr<StatementPeriod> StatementHistory::ReadPeriod(int64_t start) const {
  ASSIGN_OR_RETURN(const auto bytes, storage::ReadLocalRecord(engine_, PeriodRecord(start)));
  StatementPeriod period;
  RETURN_IF_ERROR(wire::Decode(bytes.value_or(""), period));
  if (period.start != start) return StatementPeriod{start};
  return period;
}

StatusOr<std::vector<StatementPeriod>> StatementHistory::Read(const std::vector<int64_t>& hours) const {
  std::vector<StatementPeriod> periods;
  for (const int64_t hour : hours) {
    for (int64_t offset = 0; offset < kHourSeconds; offset += kPeriodSeconds) {
      ASSIGN_OR_RETURN(StatementPeriod period, ReadPeriod(hour + offset));
      if (!period.statements.empty() || !period.waits.empty()) periods.push_back(std::move(period));
    }
  }
  return periods;
}

// The previous incarnation may have begun the period. A corrupt record is overwritten.
void StatementHistory::BeginPeriod(int64_t start) {
  start_ = start;
  current_.clear();
  waits_.clear();
  const StatusOr<StatementPeriod> stored = ReadPeriod(start);
  if (!stored.ok()) return;
  for (const PeriodStatement& statement : stored->statements) current_[statement.key] = statement;
  waits_ = stored->waits;
}

bool StatementHistory::AddGrowth() {
  bool has_grown = false;
  std::map<sql::StatementKey, PeriodStatement> totals;
  statistics_.ForEach([&](const sql::StatementRecord& record) {
    const PeriodStatement total{record.key,     "",
                                record.calls,   record.errors,
                                record.retries, record.total_ms,
                                record.max_ms,  record.wait_ms[size_t(runtime::WaitEvent::kLock)]};
    totals[record.key] = total;
    const PeriodStatement growth = GrowthOf(total, totals_[record.key]);
    if (growth.calls + growth.errors == 0) return;
    has_grown = true;
    const auto [entry, is_new] = current_.try_emplace(record.key, PeriodStatement{record.key});
    if (is_new) entry->second.text = StoredText(record.text);
    AddPeriodStatement(growth, entry->second);
  });
  totals_ = std::move(totals);
  return has_grown;
}

StatementPeriod StatementHistory::Summarize() const {
  constexpr size_t kFramingBytes = 4, kOthersBytes = 128;
  std::vector<const PeriodStatement*> ranked;
  for (const auto& [key, statement] : current_) ranked.push_back(&statement);
  // The total leaves out the statements that failed, for example by a timeout.
  std::ranges::stable_sort(ranked, std::greater(), [](const PeriodStatement* one) {
    return std::max({one->total_ms, one->max_ms, one->lock_wait_ms});
  });
  StatementPeriod period{start_, {}, waits_};
  PeriodStatement others{kOtherStatements, "(other statements)"};
  size_t bytes = wire::Encode(period).size() + kOthersBytes;
  for (const PeriodStatement* const statement : ranked) {
    if (bytes <= kPeriodBytesMax) bytes += wire::Encode(*statement).size() + kFramingBytes;
    if (bytes <= kPeriodBytesMax && statement->key != kOtherStatements) period.statements.push_back(*statement);
    else AddPeriodStatement(*statement, others);
  }
  if (others.calls + others.errors > 0) period.statements.push_back(others);
  return period;
}

Status StatementHistory::Record(int64_t now, const std::vector<sql::StatementRun>& slow,
                                const std::vector<PeriodLockWait>& waits) {
  constexpr size_t kWaitsMax = 20;
  if (const int64_t start = now - now % kPeriodSeconds; start != start_) BeginPeriod(start);
  if (!AddGrowth() && slow.empty() && waits.empty()) return OkStatus();
  for (const sql::StatementRun& run : slow) {
    if (current_.contains(run.key)) AddPeriodStatement({.max_ms = double(run.duration_ns) / 1e6}, current_[run.key]);
  }
  for (const PeriodLockWait& wait : waits) {
    std::erase_if(waits_, [&](const auto& known) {
      return known.pid == wait.pid && known.started == wait.started && known.blocker == wait.blocker;
    });
    waits_.push_back(wait);
  }
  std::ranges::stable_sort(waits_, std::greater(), &PeriodLockWait::waited_ms);
  waits_.resize(std::min(waits_.size(), kWaitsMax));
  const StatementPeriod period = Summarize();
  if (current_.size() > sql::StatementStatistics::kStatementsMax) {
    current_.clear();
    for (const PeriodStatement& statement : period.statements) current_[statement.key] = statement;
  }
  RETURN_IF_ERROR(engine_.CheckSpace().status);
  storage::WriteBatch batch;
  storage::PutLocalRecord(batch, PeriodRecord(start_), wire::Encode(period));
  return engine_.Write(batch, storage::SyncMode::kSync);
}

}  // namespace orrery::monitoring
