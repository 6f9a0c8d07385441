#include "sql/session/notification_hub.h"

#include <algorithm>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/session/shared_sessions.h"

namespace orrery::sql {

namespace {

// A record's key has the time at which it was written; its transaction commits by then, or never (T28). So whoever has
// read all that was committed by some time need not look at keys from so long before it.
constexpr Duration kCommitsWithin = 5s;
constexpr Duration kKept = 10min;  // records
constexpr Duration kClearInterval = 1min;
constexpr Duration kLookInterval = 1s;  // if nobody announces: whoever did the commit may be dead
constexpr Duration kReadTimeout = 5s;
constexpr Duration kRetryPause = 200ms;
constexpr Duration kClockPause = 1ms;
constexpr uint64_t kPageRows = 1000;
constexpr uint64_t kNotificationIndex = 2;

std::string KeyAt(Timestamp written) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), kNotificationIndex);
  ordered::AppendUint(key, uint64_t(written.wall_ns));
  return key;
}

std::string EndOfKeys() {
  std::string prefix(kv::kTableDataStart);
  AppendIndexPrefix(prefix, kSessionTableId.value(), kNotificationIndex);
  return ordered::PrefixEnd(prefix);
}

Timestamp Before(Timestamp ts, Duration duration) { return {std::max<int64_t>(0, ts.wall_ns - duration.count()), 0}; }

}  // namespace

Status NotificationHub::Write(const runtime::Context& context, kv::Txn& txn,
                              const std::vector<NotificationRecord>& records) {
  // The keys must follow those of earlier commits, whose gateways may have faster clocks. Their range has seen them.
  kv::Batch batch;
  batch.Get(KeyAt(Timestamp::Max()));
  Timestamp now;
  RETURN_IF_ERROR(ToSqlError(db_.Read(context, batch, &now)));
  now.Forward(db_.Now());
  batch.Clear();
  for (size_t i = 0; i < records.size(); ++i) {
    std::string key = KeyAt(now);
    ordered::AppendUint(key, uint64_t(now.logical));
    ordered::AppendUint(key, uint64_t(uint32_t(records[i].pid)));
    ordered::AppendUint(key, i);
    batch.Insert(key, wire::Encode(records[i]), kv::InsertedKey::kFresh);
  }
  txn.LimitCommit({now.wall_ns + kCommitsWithin.count(), 0});
  return ToSqlError(txn.Run(context, batch));
}

void NotificationHub::Announce(Timestamp committed, const std::set<Channel>& channels) {
  runtime::MutexLock lock(mutex_);
  for (const Channel& channel : channels)
    if (listeners_.contains(channel)) undelivered_[channel].Forward(committed);
  to_tell_.Forward(committed);
  announced_.Forward(committed);
  changed_.NotifyAll();
}

void NotificationHub::OnAnnounced(Timestamp committed) {
  runtime::MutexLock lock(mutex_);
  announced_.Forward(committed);
  if (!listeners_.empty()) changed_.NotifyAll();
}

Timestamp NotificationHub::Undelivered(const Channel& channel) {
  runtime::MutexLock lock(mutex_);
  const auto found = undelivered_.find(channel);
  return found != undelivered_.end() ? found->second : Timestamp();
}

Status NotificationHub::Listen(const runtime::Context& context, const std::shared_ptr<CancelSlot>& session,
                               const Channel& channel) {
  RETURN_IF_ERROR(CatchUp(context, db_.Now()));  // the session is given nothing of before
  runtime::MutexLock lock(mutex_);
  listeners_[channel].insert(session);
  changed_.NotifyAll();
  return OkStatus();
}

void NotificationHub::Unlisten(const std::shared_ptr<CancelSlot>& session, const Channel& channel) {
  runtime::MutexLock lock(mutex_);
  const auto found = listeners_.find(channel);
  if (found == listeners_.end()) return;
  found->second.erase(session);
  if (found->second.empty()) listeners_.erase(found);
}

Status NotificationHub::CatchUp(const runtime::Context& context, Timestamp committed) {
  for (;;) {
    {
      runtime::MutexLock lock(mutex_);
      RETURN_IF_ERROR(WaitUntil(context, mutex_, changed_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return !is_reading_ || read_to_ >= committed;
      }));
      if (read_to_ >= committed) return OkStatus();
      is_reading_ = true;
    }
    const Status read = ReadOnce(context);
    bool is_behind = false;
    {
      runtime::MutexLock lock(mutex_);
      is_reading_ = false;
      is_behind = read_to_ < committed;
      changed_.NotifyAll();
    }
    RETURN_IF_ERROR(read);
    // The range's clock is behind the one that the commit has its time from.
    if (is_behind) RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kClockPause));
  }
}

Status NotificationHub::ReadOnce(const runtime::Context& context) {
  Timestamp start;
  {
    runtime::MutexLock lock(mutex_);
    const Timestamp now = db_.Now();
    if (!listeners_.empty() && read_to_ < Before(now, kKept - kClearInterval)) EndListeners();
    start = Before(listeners_.empty() ? now : read_to_, kCommitsWithin);  // without listeners nobody misses anything
  }
  ASSIGN_OR_RETURN(const Found found, ReadFrom(context, start));
  runtime::MutexLock lock(mutex_);
  HandOut(found, start);
  return OkStatus();
}

StatusOr<NotificationHub::Found> NotificationHub::ReadFrom(const runtime::Context& context, Timestamp start) {
  Found found;
  std::optional<kv::Span> rest = kv::Span{KeyAt(start), EndOfKeys()};
  while (rest) {
    kv::Batch batch;
    batch.max_keys = kPageRows;
    batch.Scan(*rest);
    Timestamp read_at;
    RETURN_IF_ERROR(ToSqlError(db_.Read(context, batch, &read_at)));
    const auto* page = std::get_if<kv::ScanResponse>(&batch.responses[0]);
    if (page == nullptr) return InternalError("a scan was answered with something else");
    if (found.read_to.IsZero()) found.read_to = read_at;  // what comes between two pages is found by the next read
    for (auto row = page->rows.Begin(); row.Next();) {
      NotificationRecord record;
      RETURN_IF_ERROR(wire::Decode(row.value(), record).Annotate("notification"));
      found.records.emplace_back(row.key(), std::move(record));
    }
    rest = page->resume;
  }
  return found;
}

void NotificationHub::HandOut(const Found& found, Timestamp start) {
  handed_out_.erase(handed_out_.begin(), handed_out_.lower_bound(KeyAt(start)));
  std::set<std::shared_ptr<CancelSlot>> told;
  for (const auto& [key, record] : found.records) {
    if (!handed_out_.insert(key).second) continue;
    for (const NotificationRecord::Message& message : record.messages) {
      const auto sessions = listeners_.find(Channel(record.database, message.channel));
      if (sessions == listeners_.end()) continue;
      for (const std::shared_ptr<CancelSlot>& session : sessions->second) {
        session->Deliver({record.pid, message.channel, message.payload});
        told.insert(session);
      }
    }
  }
  read_to_.Forward(found.read_to);
  std::erase_if(undelivered_, [&](const auto& entry) { return entry.second <= found.read_to; });
  for (const std::shared_ptr<CancelSlot>& session : told) session->Wake();
}

// This node has stood still for so long that records may be gone which nobody here has read.
void NotificationHub::EndListeners() {
  for (const auto& [channel, sessions] : listeners_) {
    for (const std::shared_ptr<CancelSlot>& session : sessions) {
      session->End({Code::kUnavailable, "57P02", "terminating connection because notifications may have been lost"});
    }
  }
  listeners_.clear();
}

Status NotificationHub::ClearOld(const runtime::Context& context) {
  return db_.ClearSpan(context, {KeyAt({}), KeyAt(Before(db_.Now(), kKept))});
}

Status NotificationHub::Run(const runtime::Context& context, const std::function<void(Timestamp)>& tell_others) {
  runtime::Clock& clock = context.runtime().clock();
  MonoTime next_clear = clock.MonoNow() + kClearInterval;
  for (;;) {
    Timestamp to_tell;
    Timestamp wanted;
    bool clears = false;
    {
      runtime::MutexLock lock(mutex_);
      const MonoTime now = clock.MonoNow();
      const auto has_work = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return !to_tell_.IsZero() || (!listeners_.empty() && announced_ > read_to_);
      };
      const bool is_quiet = listeners_.empty() && now > clear_until_;
      const runtime::Context limited = is_quiet ? context : context.WithDeadline(now + kLookInterval);
      IgnoreError(WaitUntil(limited, mutex_, changed_, has_work), "a timeout only ends the wait");
      RETURN_IF_ERROR(context.Check());
      to_tell = std::exchange(to_tell_, {});
      if (!to_tell.IsZero()) clear_until_ = clock.MonoNow() + kKept + 2 * kClearInterval;
      if (!listeners_.empty()) wanted = std::max(announced_, db_.Now());
      clears = clear_until_ > clock.MonoNow() && next_clear <= clock.MonoNow();
    }
    if (!to_tell.IsZero() && tell_others) tell_others(to_tell);
    if (!wanted.IsZero() && !CatchUp(context.WithTimeout(kReadTimeout), wanted).ok()) {
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kRetryPause));
    }
    if (!clears) continue;
    next_clear = clock.MonoNow() + kClearInterval;
    IgnoreError(ClearOld(context.WithTimeout(kReadTimeout)), "the next round retries");
  }
}

}  // namespace orrery::sql
