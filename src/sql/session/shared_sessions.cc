#include "sql/session/shared_sessions.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/extensions.h"
#include "sql/session/session_roles.h"

namespace orrery::sql {

void CancelSlot::Cancel() {
  runtime::MutexLock lock(mutex_);
  State running = State::kRunning;
  if (state_.compare_exchange_strong(running, State::kCancelled)) scope_.Cancel();
}

const runtime::Context& CancelSlot::Start() {
  if (scope_.context.activity() == nullptr) activity_.Observe(scope_.context);
  state_.store(State::kRunning);
  if (ends_) Cancel();
  return scope_.context;
}

bool CancelSlot::Finish() {
  if (state_.exchange(State::kIdle) != State::kCancelled) return false;
  runtime::MutexLock lock(mutex_);  // Cancel has finished with the old scope
  scope_ = base_.WithCancel();
  return true;
}

void CancelSlot::End(const Status& reason) {
  {
    runtime::MutexLock lock(mutex_);
    if (end_reason_.ok()) end_reason_ = reason;
  }
  ends_ = true;
  Cancel();
  lifetime_.Cancel();
  Wake();
}

Status CancelSlot::end_reason() const {
  if (!ends_) return OkStatus();
  runtime::MutexLock lock(mutex_);
  return end_reason_;
}

void CancelSlot::SetWaker(std::function<void()> wake) {
  runtime::MutexLock lock(mutex_);
  wake_ = std::move(wake);
}

void CancelSlot::Wake() {
  runtime::MutexLock lock(mutex_);
  if (wake_) wake_();
}

void CancelSlot::Deliver(Notification notification) {
  constexpr size_t kBytesMax = size_t{64} << 20;
  bool is_too_much = false;
  {
    runtime::MutexLock lock(mutex_);
    notification_bytes_ += sizeof notification + notification.channel.size() + notification.payload.size();
    is_too_much = notification_bytes_ > kBytesMax;
    if (is_too_much) notifications_.clear();
    else notifications_.push_back(std::move(notification));
    has_notifications_ = !notifications_.empty();
  }
  if (is_too_much) {
    End(Status(Code::kResourceExhausted, "53200", "terminating connection because too many notifications wait for it")
            .WithDetail("A client gets its notifications between transactions."));
  }
}

std::vector<Notification> CancelSlot::TakeNotifications() {
  if (!has_notifications_) return {};
  runtime::MutexLock lock(mutex_);
  has_notifications_ = false;
  notification_bytes_ = 0;
  return std::exchange(notifications_, {});
}

int64_t SharedSessions::NextRowId(runtime::Clock& clock) {
  int64_t now = clock.WallNowNs() / 10'000;
  int64_t last = last_row_id.load(std::memory_order_relaxed);
  int64_t next = 0;
  do {
    next = std::max(now, last + 1);
  } while (!last_row_id.compare_exchange_weak(last, next));
  return int64_t(uint64_t(next) << kRowIdNodeBits | (services.node.value() & ((1u << kRowIdNodeBits) - 1)));
}

std::vector<ActivityRow> SharedSessions::Activity() {
  std::vector<std::shared_ptr<CancelSlot>> all;
  {
    runtime::MutexLock lock(mutex);
    for (const auto& [pid, slot] : slots) all.push_back(slot);
  }
  std::vector<ActivityRow> rows;
  for (const auto& slot : all) rows.push_back(slot->activity().Row());
  return rows;
}

std::vector<TimestampUs> SharedSessions::SnapshotTimes() {
  const runtime::MutexLock lock(mutex);
  std::vector<TimestampUs> times;
  for (const auto& [pid, slot] : slots) {
    if (const TimestampUs time = slot->activity().snapshot_time(); time != 0) times.push_back(time);
  }
  return times;
}

std::shared_ptr<CancelSlot> SharedSessions::Find(int32_t pid) {
  runtime::MutexLock lock(mutex);
  const auto found = slots.find(pid);
  return found == slots.end() ? nullptr : found->second;
}

std::string SharedSessions::StatementOf(int32_t pid) {
  const std::shared_ptr<CancelSlot> slot = Find(pid);
  return slot ? slot->activity().Row().query : std::string();
}

uint64_t SharedSessions::SessionsIn(uint64_t database) {
  runtime::MutexLock lock(mutex);
  return uint64_t(std::count_if(slots.begin(), slots.end(),
                                [&](const auto& entry) { return entry.second->database().value() == database; }));
}

const FunctionCatalog& SharedSessions::Functions(uint32_t extensions) {
  if (extensions == 0) return services.functions;
  {
    runtime::MutexLock lock(mutex);
    const auto found = extended_functions.find(extensions);
    if (found != extended_functions.end()) return *found->second;
  }
  std::shared_ptr<const FunctionCatalog> made = BuildFunctionCatalog({}, extensions);
  runtime::MutexLock lock(mutex);
  return *extended_functions.emplace(extensions, std::move(made)).first->second;
}

StatusOr<bool> SharedSessions::Signal(const runtime::Context& context, const SessionSignal& signal) {
  if (signal.transaction != 0) return outcomes.IsRunningHere(signal.transaction);
  const std::shared_ptr<CancelSlot> slot = Find(signal.pid);
  if (!slot) return false;
  if (signal.kind == SessionSignal::Kind::kLook) return true;
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccessIn(context, kDatabaseId));
  RETURN_IF_ERROR(CheckMaySignal(*access, signal, slot->role()));
  if (signal.kind == SessionSignal::Kind::kCancel) {
    slot->Cancel();
  } else {
    slot->End({Code::kUnavailable, "57P01", "terminating connection due to administrator command"});
  }
  return true;
}

}  // namespace orrery::sql
