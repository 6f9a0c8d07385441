#include "sql/catalog/access/access_cache.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

namespace {
// A node that did not answer is asked again after this long.
constexpr Duration kAskAgainPause = 50ms;
// Two nodes' clocks differ by no more (hybrid_clock.h).
constexpr Duration kClockMargin = 500ms;

// An ordinary read would wait for an open SERIALIZABLE migration, and every statement on the node with it.
Status ReadBelowIntents(const runtime::Context& context, kv::Database& db, kv::Batch& read) {
  Status status;
  do {
    RETURN_IF_ERROR(context.Check());
    const auto txn = db.Begin({.name = "read catalog", .priority = 1});
    status = txn->Run(context, read);
    if (status.ok()) status = txn->Commit(context);
  } while (kv::GetError<kv::TxnRetryError>(status) != nullptr);
  return status;
}

void Unmark(const AccessPtr& access) {
  if (access) access->cache_mark().store(false, std::memory_order_release);
}

void ForgetTypesOf(const DatabaseCatalog& dropped) {
  for (const TypeDescriptor& type : dropped.types) {
    const UserType* const known = FindUserType(Oid(type.id.value()));
    if (known != nullptr && known->version <= type.version) ForgetUserType(known->info.oid);  // else it has an heir
  }
}

}  // namespace

bool AccessCache::IsVerifiedLocked(DescriptorId scope) {
  const View& view = views_[scope];
  return std::max(view.verified, views_[kAllDatabases].verified) >= std::max(view.changed, all_changed_) &&
         (scope == kAllDatabases || known_.databases.contains(scope));
}

CatalogSet AccessCache::KnownLocked(DescriptorId database) const {
  if (known_.ScopeOf(database) == kAllDatabases) return known_;
  CatalogSet out{known_.cluster, {}};
  if (const auto own = known_.databases.find(database); own != known_.databases.end()) out.databases.insert(*own);
  return out;
}

void AccessCache::InstallLocked(const CatalogSet& found) {
  const bool is_newer = !known_.cluster || known_.cluster->descriptor.version < found.cluster->descriptor.version;
  if (is_newer) known_.cluster = found.cluster;
  is_standby_ = known_.cluster->descriptor.is_standby;
  const std::vector<DatabaseDescriptor>& databases = known_.cluster->databases;
  const auto is_dropped = [&](const auto& entry) {
    return entry.first != kAllDatabases &&
           !std::ranges::binary_search(databases, entry.first, {}, &DatabaseDescriptor::id);
  };
  if (is_newer) {
    for (auto& [id, view] : views_) Unmark(std::exchange(view.access, nullptr));
    for (const auto& entry : known_.databases) {
      if (!is_dropped(entry)) continue;
      ForgetTypesOf(*entry.second);
      views_.erase(entry.first);
    }
    std::erase_if(known_.databases, is_dropped);
  }
  for (const auto& entry : found.databases) {
    if (is_dropped(entry)) continue;
    DatabaseCatalogPtr& known = known_.databases[entry.first];
    if (known && known->descriptor.version >= entry.second->descriptor.version) continue;
    known = entry.second;
    for (const DescriptorId scope : {entry.first, kAllDatabases}) Unmark(std::exchange(views_[scope].access, nullptr));
  }
}

StatusOr<CatalogSet> AccessCache::Refresh(const runtime::Context& context, DescriptorId database) {
  CatalogSet known;
  uint64_t notices = 0;
  {
    runtime::MutexLock lock(mutex_);
    known = KnownLocked(database);
    notices = notices_;
  }
  ASSIGN_OR_RETURN(known, ReadCatalogs(std::move(known), database,
                                       [&](kv::Batch& read) { return ReadBelowIntents(context, db_, read); }));
  runtime::MutexLock lock(mutex_);
  InstallLocked(known);
  View& view = views_[known.ScopeOf(database)];
  view.verified = std::max(view.verified, notices);
  return KnownLocked(database);
}

StatusOr<CatalogSet> AccessCache::FindCatalogs(const runtime::Context& context, DescriptorId database) {
  {
    runtime::MutexLock lock(mutex_);
    if (Now() < told_until().ns && IsVerifiedLocked(known_.ScopeOf(database))) return KnownLocked(database);
  }
  return Refresh(context, database);
}

StatusOr<AccessPtr> AccessCache::Find(const runtime::Context& context, DescriptorId database) {
  {
    runtime::MutexLock lock(mutex_);
    const AccessPtr& cached = views_[known_.ScopeOf(database)].access;
    if (cached && IsCurrent(*cached)) return cached;
  }
  ASSIGN_OR_RETURN(const CatalogSet catalogs, FindCatalogs(context, database));
  const DescriptorId scope = catalogs.ScopeOf(database);
  const auto share = [&](AccessPtr built) {
    runtime::MutexLock lock(mutex_);
    AccessPtr& cached = views_[scope].access;
    if (!cached && built && catalogs == KnownLocked(database)) cached = built;
    if (!cached) return built;
    cached->cache_mark().store(IsVerifiedLocked(scope), std::memory_order_release);
    return cached;
  };
  const AccessPtr cached = share(nullptr);
  return cached ? cached : share(catalogs.View(scope));  // a union takes too long to build under the mutex
}

// The read follows the write, so a change is either read here or its writer finds the record.
Status AccessCache::Renew(const runtime::Context& context) {
  MonoTime begun;
  Status status = db_.RunTxn(context, "hold roles and rights", [&](kv::Txn& txn) -> Status {
    begun = runtime_.clock().MonoNow();
    const Timestamp expiration{db_.Now().wall_ns + kAccessHoldDuration.count(), 0};
    kv::Batch write;
    write.Put(AccessHoldKey(node_), wire::Encode(AccessHoldRecord{.node = node_, .expiration = expiration}));
    return txn.Run(context, write);
  });
  if (status.ok()) status = Refresh(context, kAllDatabases).status();
  if (status.ok()) until_ns_.store((begun + kAccessHoldDuration).ns, std::memory_order_release);
  renewing_.store(false);
  return status;
}

void AccessCache::Forget(DescriptorId database) {
  runtime::MutexLock lock(mutex_);
  ++notices_;
  for (const DescriptorId scope : {database, kAllDatabases}) {
    views_[scope].changed = notices_;
    Unmark(views_[scope].access);
  }
  if (database != kAllDatabases) return;
  all_changed_ = notices_;
  for (const auto& [id, view] : views_) Unmark(view.access);
}

StatusOr<std::vector<AccessCache::Holder>> AccessCache::OtherHolders(const runtime::Context& context) {
  kv::Batch read;
  read.Scan(AllAccessHolds());
  RETURN_IF_ERROR(db_.Read(context, read));
  std::vector<Holder> out;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    AccessHoldRecord hold;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), hold));
    const Duration left = Duration(hold.expiration.wall_ns - db_.Now().wall_ns) + kClockMargin;
    if (hold.node != node_ && left > Duration::zero()) out.push_back({hold.node, runtime_.clock().MonoNow() + left});
  }
  return out;
}

void AccessCache::Announce(const runtime::Context& context, DescriptorId database) {
  Forget(database);
  TellHolders(context, kAccessTableId, database);
}

void AccessCache::TellHolders(const runtime::Context& context, DescriptorId changed, DescriptorId database) {
  const ReleaseRequest request{.table = changed, .database = database};
  // Whatever happens: by then the time of every copy from before the commit has run out.
  const runtime::Context limited = context.WithDeadline(runtime_.clock().MonoNow() + kAccessHoldDuration);
  const auto pause = [&](const runtime::Context& c) { return runtime_.scheduler().SleepFor(c, kAskAgainPause).ok(); };
  auto holders = OtherHolders(limited);
  while (!holders.ok() && pause(limited)) holders = OtherHolders(limited);
  if (!holders.ok()) return;
  runtime::TaskGroup group(limited, "announce roles and rights");
  for (const Holder& holder : *holders) {
    group.Spawn({.name = "announce"}, [this, &holder, &pause, &request](const runtime::Context& all) -> Status {
      const runtime::Context c = all.WithDeadline(holder.until);
      ReleaseResponse response;
      while (!runtime::CallMessage(runtime_.transport(), c, holder.node, runtime::Method::kDescriptorLease, request,
                                   response)
                  .ok() &&
             pause(c)) {
      }
      return OkStatus();
    });
  }
  IgnoreError(group.Join(), "the tasks handle their own errors");
}

}  // namespace orrery::sql
