// AccessCache: the node's copy of roles and rights, and until when it may use that without asking.
//
// A node that uses its copy says so in a record (AccessHoldRecord), which it renews every few seconds while statements
// come; each time it sees whether the copy is still the newest. Whoever has committed a change tells all those nodes
// before the client hears of the commit. One that is silent is waited for until its time has run out. So readers wait
// for nobody, and a change waits for no transaction: docs/design/sql.md, "Roles and rights". Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

// How long a copy is good without another look: what a change waits for a node that has died.
inline constexpr Duration kAccessHoldDuration = 6s;

// Reads what is stored, by `run`, which executes a batch. `known`, unless null, is returned if it is that.
using RunBatch = std::function<Status(kv::Batch&)>;
StatusOr<AccessPtr> ReadAccess(const AccessPtr& known, kv::LockStrength lock, const RunBatch& run);

class AccessCache {
 public:
  // All must outlive it.
  AccessCache(runtime::Runtime& runtime, kv::Database& db, NodeId node) : runtime_(runtime), db_(db), node_(node) {}

  // Whether that is the copy, and its time has not run out: no mutex.
  bool IsCurrent(const Access& access) const {
    return current_.load(std::memory_order_acquire) == &access && Now() < until_ns_.load(std::memory_order_relaxed);
  }
  // The copy, or else what is stored.
  StatusOr<AccessPtr> Find(const runtime::Context& context);
  // Until when whoever changes what other nodes keep tells this one, too: its record is there. Past: nobody may.
  MonoTime told_until() const { return {until_ns_.load(std::memory_order_acquire)}; }
  // True once when it is time for Renew, which takes or prolongs the right to use the copy.
  bool ShouldRenew() {
    constexpr int64_t kMargin = kAccessHoldDuration.count() / 2;
    return until_ns_.load(std::memory_order_relaxed) - Now() < kMargin && !renewing_.exchange(true);
  }
  Status Renew(const runtime::Context& context);
  // Somebody has changed what is stored.
  void Forget();
  // After such a commit: returns when no node uses an older copy.
  void Announce(const runtime::Context& context);
  // The same for another thing that nodes keep as long as they are told of changes: every other one has been asked to
  // let go of `changed`, which ReleaseRequest names, or its time has run out.
  void TellHolders(const runtime::Context& context, DescriptorId changed);

 private:
  int64_t Now() const { return runtime_.clock().MonoNow().ns; }
  struct Holder {
    NodeId node;
    MonoTime until;  // its right to use its copy has run out by then
  };
  StatusOr<std::vector<Holder>> OtherHolders(const runtime::Context& context);

  runtime::Runtime& runtime_;
  kv::Database& db_;
  const NodeId node_;
  std::atomic<const Access*> current_{nullptr};  // `known_` while it may be used without a look, or null
  std::atomic<int64_t> until_ns_{0};
  std::atomic<bool> renewing_{false};
  runtime::Mutex mutex_{"access_cache"};
  AccessPtr known_ ABSL_GUARDED_BY(mutex_);         // what was read last
  uint64_t forgotten_ ABSL_GUARDED_BY(mutex_) = 0;  // how often: tells a renewal that what it read may be old
};

}  // namespace orrery::sql
