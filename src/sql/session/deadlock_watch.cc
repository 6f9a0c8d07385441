#include "sql/session/deadlock_watch.h"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "orrery/kv/api/deadlock_victim.h"
#include "orrery/kv/api/txn_owner.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/catalog/prepared_transactions.h"
#include "orrery/sql/catalog/table_locks.h"

namespace orrery::sql {

namespace {

constexpr Duration kPatience = 1s;  // PostgreSQL's deadlock_timeout
constexpr Duration kLookPauseMax = 8s;
// Nodes tell of their locks one after the other: a circle has to be there twice.
constexpr Duration kSecondLook = 100ms;

struct KeyReports {
  std::vector<const kv::LockReport*> holders;
  std::vector<const kv::LockReport*> waiters;  // in the order of their queue
};

// How much of a key's reports a search has followed for one strength.
struct Followed {
  bool holders = false;
  size_t waiters = 0;
};

uint32_t PidOf(const kv::LockReport& report) { return kv::OwnerOf(report.txn.id); }

// Whether earlier waiters are served first. A holder of the key passes them, and the sessions that wait for a table's
// users form no queue.
bool StandsInQueue(const KeyReports& key, const kv::LockReport& wait) {
  const std::optional<TableLockKey> table = TableLockKey::Decode(wait.key);
  if (table && table->kind == TableLockKey::Kind::kUsers) return false;
  return std::ranges::none_of(key.holders, [&](const kv::LockReport* holder) { return holder->txn.id == wait.txn.id; });
}

// The other sessions that the waiter at that position waits for, without those of the reports that were followed.
std::vector<uint32_t> BlockersOf(const KeyReports& key, size_t position, Followed& followed) {
  const kv::LockReport& wait = *key.waiters[position];
  std::vector<uint32_t> blockers;
  const auto follow = [&](const kv::LockReport* other) {
    if (PidOf(*other) != PidOf(wait) && storage::Conflicts(other->strength, wait.strength))
      blockers.push_back(PidOf(*other));
  };
  if (!std::exchange(followed.holders, true)) std::ranges::for_each(key.holders, follow);
  if (followed.waiters >= position || !StandsInQueue(key, wait)) return blockers;
  for (; followed.waiters < position; ++followed.waiters) follow(key.waiters[followed.waiters]);
  return blockers;
}

class Search {
 public:
  explicit Search(const std::vector<kv::LockReport>& locks) {
    // A prepared transaction still carries the pid of its session, but can end while that session waits.
    std::set<std::string_view> prepared;
    for (const kv::LockReport& lock : locks)
      if (lock.granted != 0 && PreparedTransactions::IsLockKey(lock.key)) prepared.insert(lock.txn.id);
    for (const kv::LockReport& lock : locks) {
      if (PidOf(lock) == 0 || (lock.granted != 0 && prepared.contains(lock.txn.id))) continue;
      KeyReports& key = keys_[lock.key];
      if (lock.granted == 0) waits_[PidOf(lock)].emplace_back(&key, key.waiters.size());
      (lock.granted != 0 ? key.holders : key.waiters).push_back(&lock);
    }
  }

  // The waits that lead from the session back to itself, in order; empty: none do.
  std::vector<const kv::LockReport*> CircleOf(uint32_t pid) {
    std::deque<uint32_t> next{pid};
    while (!next.empty() && !reached_.contains(pid)) {
      const uint32_t at = next.front();
      next.pop_front();
      for (const auto& [key, position] : waits_[at]) {
        const kv::LockReport* const wait = key->waiters[position];
        // A session skips its own reports. Those of the first one close the circle, so the others must still see them.
        Followed of_first;
        Followed& followed = at == pid ? of_first : followed_[{key, wait->strength}];
        for (const uint32_t other : BlockersOf(*key, position, followed)) {
          if (reached_.emplace(other, wait).second) next.push_back(other);
        }
      }
    }
    std::vector<const kv::LockReport*> circle;
    if (!reached_.contains(pid)) return circle;
    uint32_t at = pid;
    do {
      circle.push_back(reached_.at(at));
      at = PidOf(*circle.back());
    } while (at != pid);
    std::reverse(circle.begin(), circle.end());
    return circle;
  }

 private:
  std::map<std::string_view, KeyReports> keys_;
  std::map<uint32_t, std::vector<std::pair<const KeyReports*, size_t>>> waits_;  // by pid: positions in the queues
  std::map<std::pair<const KeyReports*, kv::LockStrength>, Followed> followed_;  // which keeps the search linear
  std::map<uint32_t, const kv::LockReport*> reached_;                            // by pid: whose wait led there
};

std::string WaitedFor(const kv::LockReport& wait) {
  if (const auto table = TableLockKey::Decode(wait.key)) return "a lock on relation " + ToString(table->table);
  const auto lock = ReadAdvisoryLockKey(wait.key);
  if (!lock) return "ShareLock on transaction " + std::to_string(wait.txn.min_ts.wall_ns);
  const bool shared = wait.strength == kv::LockStrength::kShared;
  return std::string(shared ? "ShareLock" : "ExclusiveLock") + " on advisory lock [" +
         std::to_string(lock->database.value()) + "," + std::to_string(lock->key.class_id) + "," +
         std::to_string(lock->key.object_id) + "," + std::to_string(lock->key.form) + "]";
}

// Whether the session that waits looks for deadlocks itself. One that waits for a sequence reports that separately.
bool IsWatched(const std::vector<kv::LockReport>& locks, const kv::LockReport& wait) {
  if (ReadAdvisoryLockKey(wait.key) || TableLockKey::Decode(wait.key)) return true;
  return std::ranges::any_of(locks, [&](const kv::LockReport& lock) {
    if (lock.granted != 0 || PidOf(lock) != PidOf(wait) || lock.strength == kv::LockStrength::kNone) return false;
    const std::optional<TableLockKey> key = TableLockKey::Decode(lock.key);
    return key && key->kind == TableLockKey::Kind::kWanted;
  });
}

// A job that has locked one table and waits for another is the best victim, because it will try again.
bool IsJobWithOtherTable(const std::vector<kv::LockReport>& locks, const kv::LockReport& wait) {
  const std::optional<TableLockKey> wanted = TableLockKey::Decode(wait.key);
  if (!wanted || wanted->kind != TableLockKey::Kind::kUsers) return false;
  bool is_job = false;
  bool has_other_table = false;
  for (const kv::LockReport& lock : locks) {
    if (lock.granted == 0 || PidOf(lock) != PidOf(wait)) continue;
    const std::optional<TableLockKey> held = TableLockKey::Decode(lock.key);
    if (!held) continue;
    is_job = is_job || held->kind == TableLockKey::Kind::kJob;
    has_other_table = has_other_table || (held->kind == TableLockKey::Kind::kHeld && held->table != wanted->table);
  }
  return is_job && has_other_table;
}

// Whether `a` is chosen as the victim rather than `b`. The order is total, so that one session gives way even if each
// finds another circle. KV may find a circle of advisory locks at the same time, so these are in its order (T21).
bool IsChosenBefore(const std::vector<kv::LockReport>& locks, const kv::LockReport& a, const kv::LockReport& b) {
  const auto class_of = [&](const kv::LockReport& wait) {
    return std::pair(IsJobWithOtherTable(locks, wait), ReadAdvisoryLockKey(wait.key).has_value());
  };
  const auto own_class = class_of(a);
  if (const auto other_class = class_of(b); own_class != other_class) return own_class > other_class;
  return own_class.second ? kv::GivesWay(a.txn, b.txn) : PidOf(a) > PidOf(b);
}

}  // namespace

std::vector<int32_t> FindBlockers(const std::vector<kv::LockReport>& locks, int32_t pid) {
  std::set<int32_t> out;
  for (const kv::LockReport& wait : locks) {
    if (wait.granted != 0 || int32_t(PidOf(wait)) != pid) continue;
    KeyReports key;
    size_t position = 0;
    for (const kv::LockReport& other : locks) {
      if (&other == &wait) position = key.waiters.size();
      if (other.key == wait.key) (other.granted != 0 ? key.holders : key.waiters).push_back(&other);
    }
    Followed followed;
    for (const uint32_t blocker : BlockersOf(key, position, followed))
      if (blocker != 0) out.insert(int32_t(blocker));
  }
  return {out.begin(), out.end()};
}

std::optional<SessionDeadlock> FindOwnDeadlock(const std::vector<kv::LockReport>& locks, uint32_t pid) {
  const std::vector<const kv::LockReport*> circle = Search(locks).CircleOf(pid);
  if (circle.empty()) return std::nullopt;
  SessionDeadlock found;
  for (size_t i = 0; i < circle.size(); ++i) {
    const kv::LockReport& wait = *circle[i];
    const uint32_t waiter = PidOf(wait);
    if (IsWatched(locks, wait) && IsChosenBefore(locks, wait, *circle[0])) return std::nullopt;
    if (i > 0) found.detail += "\n";
    found.detail += "Process " + std::to_string(waiter) + " waits for " + WaitedFor(wait) + "; blocked by process " +
                    std::to_string(PidOf(*circle[(i + 1) % circle.size()])) + ".";
    found.owners.push_back(waiter);
  }
  return found;
}

DeadlockWatch::Wait::Wait(DeadlockWatch& watch, const runtime::Context& context, uint32_t pid)
    : watch_(watch),
      pid_(pid),
      scope_(context.WithCancel()),
      since_(context.runtime().clock().MonoNow()),
      next_look_(since_ + kPatience) {
  runtime::MutexLock lock(watch_.mutex_);
  watch_.waits_.insert(this);
  if (watch_.waits_.size() == 1) watch_.begun_.NotifyOne();
}

DeadlockWatch::Wait::~Wait() {
  runtime::MutexLock lock(watch_.mutex_);
  watch_.waits_.erase(this);
}

std::optional<SessionDeadlock> DeadlockWatch::Wait::deadlock() const {
  runtime::MutexLock lock(watch_.mutex_);
  return deadlock_;
}

std::vector<uint32_t> DeadlockWatch::TakeDue(MonoTime now) {
  std::vector<uint32_t> due;
  runtime::MutexLock lock(mutex_);
  for (Wait* wait : waits_) {
    if (wait->next_look_ > now) continue;
    wait->next_look_ = now + std::min(kLookPauseMax, now - wait->since_);
    due.push_back(wait->pid_);
  }
  return due;
}

void DeadlockWatch::Tell(uint32_t pid, SessionDeadlock deadlock) {
  runtime::MutexLock lock(mutex_);
  for (Wait* wait : waits_) {
    if (wait->pid_ != pid || wait->deadlock_) continue;
    wait->deadlock_ = std::move(deadlock);
    return wait->scope_.Cancel();
  }
}

Status DeadlockWatch::Run(const runtime::Context& context, const ListLocks& list_locks) {
  runtime::Runtime& runtime = context.runtime();
  for (;;) {
    {
      runtime::MutexLock lock(mutex_);
      RETURN_IF_ERROR(
          WaitUntil(context, mutex_, begun_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !waits_.empty(); }));
    }
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, kPatience));
    std::vector<uint32_t> due = TakeDue(runtime.clock().MonoNow());
    if (due.empty()) continue;
    const auto forget_free = [&] {
      const std::vector<kv::LockReport> locks = list_locks(context);
      std::erase_if(due, [&](uint32_t pid) { return !FindOwnDeadlock(locks, pid); });
    };
    forget_free();
    if (due.empty()) continue;
    RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, kSecondLook));
    const std::vector<kv::LockReport> locks = list_locks(context);
    for (const uint32_t pid : due) {
      if (auto deadlock = FindOwnDeadlock(locks, pid)) Tell(pid, std::move(*deadlock));
    }
  }
}

}  // namespace orrery::sql
