// AccessCache: the node's copy of roles and rights, and until when it may use that without asking.
//
// A node that uses its copy says so in a record (AccessHoldRecord), which it renews every few seconds while statements
// come; each time it sees whether the copy is still the newest. Whoever has committed a change tells all those nodes
// before the client hears of the commit. One that is silent is waited for until its time has run out. So readers wait
// for nobody, and a change waits for no transaction: docs/design/sql.md, "Roles and rights". Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/access/catalog_store.h"

namespace orrery::sql {

// How long a copy is good without another look: what a change waits for a node that has died.
inline constexpr Duration kAccessHoldDuration = 6s;

// The view for a reader that needs only the cluster's catalog: this database is empty and does not change.
inline constexpr DescriptorId kClusterOnly = kTemplate0Id;

class AccessCache {
 public:
  // All must outlive it.
  AccessCache(runtime::Runtime& runtime, kv::Database& db, NodeId node) : runtime_(runtime), db_(db), node_(node) {}

  // Whether that is the copy, and its time has not run out: no mutex.
  bool IsCurrent(const Access& access) const {
    return Now() < until_ns_.load(std::memory_order_acquire) && access.cache_mark().load(std::memory_order_acquire);
  }
  bool is_standby() const { return is_standby_; }
  // The current view for the database, or for kAllDatabases.
  StatusOr<AccessPtr> Find(const runtime::Context& context, DescriptorId database);
  // The catalogs of that view.
  StatusOr<CatalogSet> FindCatalogs(const runtime::Context& context, DescriptorId database);
  // Like FindCatalogs, including changes that have been committed but not yet announced.
  StatusOr<CatalogSet> Refresh(const runtime::Context& context, DescriptorId database);
  // Until when whoever changes what other nodes keep tells this one, too: its record is there. Past: nobody may.
  MonoTime told_until() const { return {until_ns_.load(std::memory_order_acquire)}; }
  // True once when it is time for Renew, which takes or prolongs the right to use the copy.
  bool ShouldRenew() {
    constexpr int64_t kMargin = kAccessHoldDuration.count() / 2;
    return until_ns_.load(std::memory_order_relaxed) - Now() < kMargin && !renewing_.exchange(true);
  }
  Status Renew(const runtime::Context& context);
  // The catalog of this database has changed; with kAllDatabases, any catalog.
  void Forget(DescriptorId database);
  // After such a commit: returns when no node uses an older copy.
  void Announce(const runtime::Context& context, DescriptorId database);
  // The same for another thing that nodes keep as long as they are told of changes: every other one has been asked to
  // let go of `changed`, which ReleaseRequest names, or its time has run out.
  void TellHolders(const runtime::Context& context, DescriptorId changed, DescriptorId database = {});

 private:
  int64_t Now() const { return runtime_.clock().MonoNow().ns; }
  struct Holder {
    NodeId node;
    MonoTime until;  // its right to use its copy has run out by then
  };
  StatusOr<std::vector<Holder>> OtherHolders(const runtime::Context& context);
  struct View {
    AccessPtr access;       // of `known_`; null: not built yet
    uint64_t changed = 0;   // `notices_` after the last one that concerned it
    uint64_t verified = 0;  // `notices_` before its last read
  };
  bool IsVerifiedLocked(DescriptorId scope) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  CatalogSet KnownLocked(DescriptorId database) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void InstallLocked(const CatalogSet& found) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::atomic<bool> is_standby_{false};
  runtime::Runtime& runtime_;
  kv::Database& db_;
  const NodeId node_;
  std::atomic<int64_t> until_ns_{0};
  std::atomic<bool> renewing_{false};
  runtime::Mutex mutex_{"access_cache"};
  CatalogSet known_ ABSL_GUARDED_BY(mutex_);  // versions only rise
  std::map<DescriptorId, View> views_ ABSL_GUARDED_BY(mutex_);
  uint64_t notices_ ABSL_GUARDED_BY(mutex_) = 1;      // counts the calls of Forget
  uint64_t all_changed_ ABSL_GUARDED_BY(mutex_) = 1;  // the last of them with kAllDatabases
};

}  // namespace orrery::sql
