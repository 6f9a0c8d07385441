// What the sessions of a node share: where one finds another to cancel it or to see what it does, plans, row ids.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "orrery/runtime/runtime.h"
#include "orrery/sql/session/session_manager.h"
#include "sql/session/deadlock_watch.h"
#include "sql/session/notification_hub.h"
#include "sql/session/runner/append_stripes.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/stats/activity.h"
#include "sql/session/stats/statement_metrics.h"
#include "sql/session/teams/teams.h"
#include "sql/session/transaction/outcome_log.h"

namespace orrery::sql {

// Where other sessions find one: to cancel or end it, and to see what it does. Self-synchronised.
class CancelSlot {
 public:
  CancelSlot(const runtime::Context& base, int32_t pid, int32_t secret, RoleId role, DescriptorId database)
      : base_(base), pid_(pid), secret_(secret), role_(role), database_(database), scope_(base.WithCancel()) {}
  int32_t pid() const { return pid_; }
  int32_t secret() const { return secret_; }
  RoleId role() const { return role_; }  // who has come in
  DescriptorId database() const { return database_; }
  // Cancels the statement that runs, if one does.
  void Cancel();
  // The context for a statement; Finish after it tells whether it was cancelled.
  const runtime::Context& Start();
  bool Finish();
  // Whether it is the server that cancels, as it stops.
  bool stopping() const { return base_.cancelled(); }
  // Ends the session: what runs is cancelled, a silent client is told at once. The first reason stays.
  void End(const Status& reason);
  Status end_reason() const;  // OK: it goes on
  // Cancelled when the session is ended, and not when a statement is.
  const runtime::Context& lifetime() const { return lifetime_.context; }
  // How the client's connection is woken while the client is silent. Null: not any more.
  void SetWaker(std::function<void()> wake);
  void Wake();
  // For the client, when it is ready. One that takes none for too long is ended.
  void Deliver(Notification notification);
  std::vector<Notification> TakeNotifications();
  SessionActivity& activity() { return activity_; }

 private:
  enum class State : uint8_t { kIdle, kRunning, kCancelled };
  const runtime::Context base_;
  const runtime::Context::Cancellable lifetime_ = base_.WithCancel();
  const int32_t pid_;
  const int32_t secret_;
  const RoleId role_;
  const DescriptorId database_;
  mutable runtime::Mutex mutex_{"cancel_slot"};
  runtime::Context::Cancellable scope_;
  std::atomic<State> state_{State::kIdle};
  std::atomic<bool> ends_{false};
  Status end_reason_ ABSL_GUARDED_BY(mutex_);
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> has_notifications_{false};
  std::vector<Notification> notifications_ ABSL_GUARDED_BY(mutex_);
  size_t notification_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  SessionActivity activity_;
};

// What the sessions of a node share.
struct SharedSessions {
  SharedSessions(const SqlServices& s, const SessionLimits& l)
      : services(s),
        limits(l),
        plans(l.cached_plans_max, s.memory != nullptr ? s.memory->limit_bytes() / 8 : SIZE_MAX),
        metrics(s.metrics != nullptr ? *s.metrics : unseen),
        notifications(s.database),
        started(s.database.Now()) {}
  SqlServices services;
  const SessionLimits limits;
  const std::shared_ptr<Teams> teams = services.teams ? services.teams : std::make_shared<Teams>(1);
  PlanCache plans;
  observability::Registry unseen;  // where nobody looks
  StatementMetrics metrics;
  DeadlockWatch deadlocks;
  NotificationHub notifications;
  OutcomeLog outcomes{services, limits.planted};
  const Timestamp started;  // when the node did
  std::atomic<int64_t> last_row_id{0};
  AppendStripes stripes{services.database, services.node_count};
  runtime::Mutex mutex{"sessions"};
  std::map<int32_t, std::shared_ptr<CancelSlot>> slots ABSL_GUARDED_BY(mutex);
  int32_t next_counter ABSL_GUARDED_BY(mutex) = 0;

  // With those of these extensions (types/extensions.h). Made when they are first asked for, and kept.
  const FunctionCatalog& Functions(uint32_t extensions);
  std::map<uint32_t, std::shared_ptr<const FunctionCatalog>> extended_functions ABSL_GUARDED_BY(mutex);

  int64_t NextRowId(runtime::Clock& clock);
  std::vector<ActivityRow> Activity();
  std::vector<TimestampUs> SnapshotTimes();
  uint64_t SessionsIn(uint64_t database);
  std::shared_ptr<CancelSlot> Find(int32_t pid);  // null: there is none on this node
  // What the session of that pid runs, or ran last, on this node; empty: there is none.
  std::string StatementOf(int32_t pid);
  StatusOr<bool> Signal(const runtime::Context& context, const SessionSignal& signal);  // SessionFactory's
};

}  // namespace orrery::sql
