#include "server/history_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "orrery/kv/client/protection.h"
#include "orrery/runtime/runtime.h"

namespace orrery::server {

using runtime::Context;

namespace {

constexpr Duration kRefreshInterval = std::chrono::minutes(1);
constexpr Duration kClearInterval = std::chrono::seconds(2);  // while a disk is short of room

}  // namespace

Duration LongestHistory(const std::vector<sql::TableHistory>& histories, const kv::RangeDescriptor& range,
                        Duration usual) {
  Duration longest{0};
  std::string covered = range.start;
  for (const sql::TableHistory& history : histories) {
    if (history.storage.end <= range.start || history.storage.start >= range.end) continue;
    longest = std::max(longest, history.length);
    if (history.storage.start <= covered) covered = std::max(covered, history.storage.end);
  }
  return covered >= range.end ? longest : std::max(longest, usual);
}

Status HistoryKeeper::Refresh(const Context& context) {
  const MonoTime now = context.runtime().clock().MonoNow();
  {
    const runtime::MutexLock lock(mutex_);
    if (refreshed_ != MonoTime() && now - refreshed_ < kRefreshInterval) return OkStatus();
  }
  ASSIGN_OR_RETURN(std::vector<sql::TableHistory> histories, sql::ListHistories(context, database_));
  const runtime::MutexLock lock(mutex_);
  histories_ = std::move(histories);
  refreshed_ = now;
  return OkStatus();
}

StatusOr<Timestamp> HistoryKeeper::KeptSince(const Context& context, const kv::RangeDescriptor& range,
                                             Timestamp usual) {
  RETURN_IF_ERROR(Refresh(context));
  ASSIGN_OR_RETURN(const Timestamp needed, kv::ProtectedSince(context, database_));
  const runtime::MutexLock lock(mutex_);
  const Duration history = LongestHistory(histories_, range, usual_);
  return std::min(needed, Timestamp{usual.wall_ns + (usual_ - history).count(), 0});
}

void HistoryKeeper::SetRoom(sql::Room room) {
  const runtime::MutexLock lock(mutex_);
  room_ = room;
  wake_.NotifyAll();
}

void HistoryKeeper::ProtectTransactions(const Context& context, NodeId node, sql::SessionFactory& sessions) {
  constexpr Duration kAgeMax = std::chrono::hours(24);
  const Duration interval = std::clamp<Duration>(usual_ / 8, std::chrono::seconds(1), kRefreshInterval);
  const std::string owner = "transactions of node " + ToString(node);
  const auto has_room = [this] {
    const runtime::MutexLock lock(mutex_);
    return room_ != sql::Room::kShort;
  };
  while (context.runtime().scheduler().SleepFor(context, interval).ok()) {
    const int64_t now = context.runtime().clock().WallNowNs();
    Duration oldest{0};
    for (const sql::ActivityRow& session : sessions.Activity()) {
      const Duration age = std::chrono::microseconds(sql::FromUnixUs(now / 1000) - session.transaction_started);
      if (session.transaction_started != 0 && age < kAgeMax) oldest = std::max(oldest, age);
    }
    // A failure is made up for in time, and a protection that is no longer renewed lapses.
    if (oldest > usual_ / 4 && has_room())
      (void)kv::Protect(context, database_, owner, {now - (oldest + interval).count(), 0}, 8 * interval).ok();
  }
}

// What was dropped can wait for its readers only where there is room.
void HistoryKeeper::Run(const Context& context) {
  while (!context.cancelled()) {
    {
      const runtime::MutexLock lock(mutex_);
      if (!runtime::WaitUntil(context, mutex_, wake_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
             return room_ == sql::Room::kShort;
           }).ok())
        return;
    }
    (void)sql::ClearKeptStorages(context, database_, sql::Room::kShort).ok();  // or the next time
    (void)context.runtime().scheduler().SleepFor(context, kClearInterval).ok();
  }
}

}  // namespace orrery::server
