// SessionActivity: what pg_stat_activity shows of one session. The session writes it, any other reads it.
// Self-synchronised.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/runtime/activity.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class SessionActivity {
 public:
  static constexpr size_t kQueryBytesMax = 1023;  // shown of a statement, as by PostgreSQL

  // Once, before others can find it.
  void Open(const SessionStart& start, int32_t pid, TimestampUs now, DescriptorId database);
  void SetRole(uint32_t role);
  void SetApplicationName(std::string_view name);
  // A statement begins; `transaction_start` is its transaction's.
  void Run(std::string_view query, TimestampUs now, TimestampUs transaction_start);
  // Instead of Run and Rest while track_activities is off.
  void Disable();
  // The client has its answer and may send the next.
  void Rest(TransactionStatus status, TimestampUs now);
  // Marks a replication connection. It is shown as running `stream` unless that is empty.
  void ShowSender(std::string_view stream);
  void SetIndexProgress(const std::optional<IndexProgressRow>& progress);
  void SetQueryId(uint64_t id) { query_id_.store(id, std::memory_order_relaxed); }
  ActivityRow Row() const;
  // The session reads no version that was replaced before this time. 0: it has no snapshot.
  TimestampUs snapshot_time() const { return snapshot_time_.load(std::memory_order_relaxed); }
  void SetSnapshotTime(TimestampUs time) { snapshot_time_.store(time, std::memory_order_relaxed); }

  runtime::Activity& waits() { return *waits_; }
  // Makes the context report its waits here.
  void Observe(runtime::Context& context) const { context.set_activity(waits_); }

 private:
  const std::shared_ptr<runtime::Activity> waits_ = std::make_shared<runtime::Activity>();
  std::atomic<uint64_t> query_id_{0};
  std::atomic<TimestampUs> snapshot_time_{0};
  mutable runtime::Mutex mutex_{"session_activity"};
  ActivityRow row_ ABSL_GUARDED_BY(mutex_);
  std::optional<std::string> stream_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql
