// DeadlockWatch: finds sessions that wait for each other in a circle with an advisory or table lock in it. KV finds
// circles of transactions; a session that has advisory locks is two of them. Thread-safe.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "orrery/kv/api/lock_report.h"
#include "orrery/runtime/runtime.h"

namespace orrery::sql {

struct SessionDeadlock {
  std::string detail;            // PostgreSQL's: who waits for whom
  std::vector<uint32_t> owners;  // their pids; each waits for the next
};

// The circle whose victim is the session of that pid, if there is one. The victim is a job that locks a table other
// than its own; else the one that KV would choose among the waiters for advisory locks; else the largest pid that waits
// for a table. Pure.
std::optional<SessionDeadlock> FindOwnDeadlock(const std::vector<kv::LockReport>& locks, uint32_t pid);

// The sessions that the one of that pid waits for: who has what it wants, or stands before it. By pid. Pure.
std::vector<int32_t> FindBlockers(const std::vector<kv::LockReport>& locks, int32_t pid);

class DeadlockWatch {
 public:
  using ListLocks = std::function<std::vector<kv::LockReport>(const runtime::Context&)>;

  // A session waits for an advisory lock, for as long as this lives.
  class Wait {
   public:
    Wait(DeadlockWatch& watch, const runtime::Context& context, uint32_t pid);
    ~Wait();
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;
    // To wait with: cancelled when the session has to give way.
    const runtime::Context& context() const { return scope_.context; }
    std::optional<SessionDeadlock> deadlock() const;

   private:
    friend class DeadlockWatch;
    DeadlockWatch& watch_;
    const uint32_t pid_;
    const runtime::Context::Cancellable scope_;
    const MonoTime since_;
    MonoTime next_look_;                       // guarded by the watch's mutex
    std::optional<SessionDeadlock> deadlock_;  // likewise
  };

  // Until the context ends: looks at the cluster's locks while somebody waits for long.
  Status Run(const runtime::Context& context, const ListLocks& list_locks);

 private:
  std::vector<uint32_t> TakeDue(MonoTime now);
  void Tell(uint32_t pid, SessionDeadlock deadlock);

  mutable runtime::Mutex mutex_{"deadlock_watch"};
  runtime::CondVar begun_;
  std::set<Wait*> waits_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::sql
