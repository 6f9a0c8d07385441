// What sessions get from others: notifications, pg_cancel_backend() and pg_terminate_backend() of whichever node.
#include <algorithm>
#include <iterator>
#include <utility>

#include "sql/session/portals/session_parts.h"

namespace orrery::sql {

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

StatusOr<bool> SharedSessions::Signal(const runtime::Context& context, const SessionSignal& signal) {
  const std::shared_ptr<CancelSlot> slot = Find(signal.pid);
  if (!slot) return false;
  if (signal.kind == SessionSignal::Kind::kLook) return true;
  ASSIGN_OR_RETURN(const AccessPtr access, services.catalog.FindAccess(context));
  RETURN_IF_ERROR(CheckMaySignal(*access, signal, slot->role()));
  if (signal.kind == SessionSignal::Kind::kCancel) {
    slot->Cancel();
  } else {
    slot->End({Code::kUnavailable, "57P01", "terminating connection due to administrator command"});
  }
  return true;
}

std::vector<ActivityRow> Session::AllActivity() {
  std::vector<ActivityRow> rows = shared_.Activity();
  if (!shared_.services.activity_elsewhere) return rows;
  std::vector<ActivityRow> others = shared_.services.activity_elsewhere(context_);
  std::ranges::move(others, std::back_inserter(rows));
  return rows;
}

StatusOr<bool> Session::Signal(int32_t pid, SessionSignal::Kind kind) {
  const SessionSignal signal{.pid = pid, .kind = kind, .role = roles_.acting()};
  const SqlServices& services = shared_.services;
  if (pid <= 0) return false;
  if (NodeOfPid(pid) == services.node) return shared_.Signal(context_, signal);
  if (!services.signal_elsewhere) return false;
  return services.signal_elsewhere(context_, NodeOfPid(pid), signal);
}

StatusOr<bool> Session::CancelOther(int32_t pid) {
  ASSIGN_OR_RETURN(const bool found, Signal(pid, SessionSignal::Kind::kCancel));
  if (!found) NoteWarning("01000", "PID " + std::to_string(pid) + " is not a PostgreSQL backend process");
  return found;
}

StatusOr<bool> Session::TerminateOther(int32_t pid, Duration timeout) {
  constexpr Duration kLookPause = 20ms;
  ASSIGN_OR_RETURN(const bool found, Signal(pid, SessionSignal::Kind::kEnd));
  if (!found) NoteWarning("01000", "PID " + std::to_string(pid) + " is not a PostgreSQL backend process");
  if (!found || timeout == Duration::zero()) return found;
  const MonoTime until = runtime_.clock().MonoNow() + timeout;
  for (;;) {
    ASSIGN_OR_RETURN(const bool is_there, Signal(pid, SessionSignal::Kind::kLook));
    if (!is_there) return true;
    const Duration left = until - runtime_.clock().MonoNow();
    if (left <= Duration::zero()) break;
    RETURN_IF_ERROR(Sleep(std::min(left, kLookPause)));
  }
  NoteWarning("01000", "backend with PID " + std::to_string(pid) + " did not terminate within " +
                           std::to_string(timeout / 1ms) + " milliseconds");
  return false;
}

}  // namespace orrery::sql
