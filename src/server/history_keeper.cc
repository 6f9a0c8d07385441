#include "server/history_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/protection.h"
#include "orrery/runtime/runtime.h"

namespace orrery::server {

using runtime::Context;

namespace {

constexpr Duration kRefreshPerTable = 10ms;
constexpr Duration kClearInterval = std::chrono::seconds(2);  // while a disk is short of room

}  // namespace

StatusOr<Retention::Tables> HistoryKeeper::ReadTables(const Context& context) {
  const MonoTime now = context.runtime().clock().MonoNow();
  {
    const runtime::MutexLock lock(mutex_);
    if (tables_ && now < tables_until_) return tables_;
  }
  ASSIGN_OR_RETURN(std::vector<sql::TableHistory> histories, sql::ListHistories(context, database_));
  const runtime::MutexLock lock(mutex_);
  tables_until_ = now + std::max<Duration>(std::min(usual_, kHistoryMin) / 2, kRefreshPerTable * std::ssize(histories));
  return tables_ = std::make_shared<const std::vector<sql::TableHistory>>(std::move(histories));
}

StatusOr<Timestamp> HistoryKeeper::KeptSince(const Context& context, const kv::RangeDescriptor& range,
                                             Timestamp usual) {
  const MonoTime now = context.runtime().clock().MonoNow();
  {
    const runtime::MutexLock lock(mutex_);
    if (retention_ && now < retention_until_) return retention_->KeptSince({range.start, range.end});
  }
  ASSIGN_OR_RETURN(Retention::Tables tables, ReadTables(context));
  ASSIGN_OR_RETURN(const std::vector<kv::Protection> protections, kv::ListProtections(context, database_));
  const runtime::MutexLock lock(mutex_);
  retention_until_ = context.runtime().clock().MonoNow() + std::min(usual_, kHistoryMin) / 16;
  retention_.emplace(std::move(tables), protections, Timestamp{usual.wall_ns + usual_.count(), 0}, usual_);
  return retention_->KeptSince({range.start, range.end});
}

void HistoryKeeper::SetRoom(sql::Room room) {
  const runtime::MutexLock lock(mutex_);
  room_ = room;
  wake_.NotifyAll();
}

void HistoryKeeper::ProtectTransactions(const Context& context, NodeId node, sql::SessionFactory& sessions,
                                        const kv::KvClient& client) {
  constexpr Duration kAgeMax = std::chrono::hours(24);
  const Duration interval = std::min(usual_, kHistoryMin) / 6;
  bool is_protected = false;
  Duration oldest_before{0};
  const std::string owner = "transactions of node " + ToString(node);
  const auto has_room = [this] {
    const runtime::MutexLock lock(mutex_);
    return room_ != sql::Room::kShort;
  };
  while (context.runtime().scheduler().SleepFor(context, interval).ok()) {
    const int64_t now = context.runtime().clock().WallNowNs();
    Duration oldest{0};
    for (const sql::TimestampUs time : sessions.SnapshotTimes()) {
      const Duration age = std::chrono::microseconds(sql::FromUnixUs(now / 1000) - time);
      if (age < kAgeMax) oldest = std::max(oldest, age);
    }
    if (const auto snapshot = client.OldestSnapshotAfter({now - kAgeMax.count(), 0}))
      oldest = std::max(oldest, Duration(now - snapshot->wall_ns));
    // A protection lasts one round longer, in which a node that has imported the snapshot takes it over.
    oldest = std::max(std::exchange(oldest_before, oldest) + interval, oldest);
    // A failure is made up for in time, and a protection that is no longer renewed lapses.
    if (oldest > 2 * interval && has_room()) {
      const Timestamp since{now - (oldest + interval).count(), 0};
      IgnoreError(kv::Protect(context, database_, owner, since, std::clamp<Duration>(oldest, 1min, 10min)),
                  "the next round renews it in time");
      is_protected = true;
    } else if (is_protected) {
      is_protected = !kv::EndProtection(context, database_, owner).ok();
    }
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
    IgnoreError(sql::ClearKeptStorages(context, database_, sql::Room::kShort), "the next round retries");
    IgnoreError(context.runtime().scheduler().SleepFor(context, kClearInterval), "the loop checks for cancellation");
  }
}

}  // namespace orrery::server
