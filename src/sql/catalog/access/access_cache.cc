#include "sql/catalog/access/access_cache.h"

#include <utility>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/type_names.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

namespace {
// A node that did not answer is asked again after this long.
constexpr Duration kAskAgainPause = 50ms;
// Two nodes' clocks differ by no more (hybrid_clock.h).
constexpr Duration kClockMargin = 500ms;

const std::optional<std::string>& ValueOf(const kv::Batch& batch) {
  return std::get<kv::GetResponse>(batch.responses[0]).value;
}
}  // namespace

// Routines that have not changed are shared with `known`, which may be null.
static Status DecodeRoutines(const Access* known, const KvBlock& rows, AccessDescriptor& out) {
  absl::flat_hash_map<uint64_t, RoutinePtr> unchanged;
  if (known != nullptr) {
    for (const RoutinePtr& routine : RoutinesOf(*known)) unchanged[routine->fingerprint] = routine;
  }
  std::vector<RoutinePtr> routines;
  for (auto cursor = rows.Begin(); cursor.Next();) {
    if (routines.emplace_back(unchanged[Hash64(cursor.value())])) continue;
    RoutineDescriptor routine;
    RETURN_IF_ERROR(wire::Decode(cursor.value(), routine).Annotate("routine descriptor"));
    routines.back() = MakeRoutine(std::move(routine));
  }
  if (known != nullptr && std::ranges::equal(routines, RoutinesOf(*known))) out.routines = known->descriptor().routines;
  else AddRoutines(out, std::move(routines));
  return OkStatus();
}

StatusOr<AccessPtr> ReadAccess(const AccessPtr& known, kv::LockStrength lock, const RunBatch& run) {
  if (known || lock != kv::LockStrength::kNone) {  // mostly nothing is new; and what is locked is read afterwards
    kv::Batch look;
    look.Get(AccessKey(), lock);
    RETURN_IF_ERROR(run(look));
    AccessDescriptor descriptor;
    if (ValueOf(look)) RETURN_IF_ERROR(wire::Decode(*ValueOf(look), descriptor));
    if (known && known->version() == descriptor.version) return known;
  }
  kv::Batch read;
  read.Get(AccessKey());
  read.Scan(AllRoles());
  read.Scan(AllTypeRecords());
  read.Scan(AllRoutineRecords());
  RETURN_IF_ERROR(run(read));
  if (!ValueOf(read)) return InitialAccess();
  AccessDescriptor descriptor;
  RETURN_IF_ERROR(wire::Decode(*ValueOf(read), descriptor).Annotate("descriptor of roles and rights"));
  std::vector<RoleDescriptor> roles;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[1]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();)
    RETURN_IF_ERROR(wire::Decode(cursor.value(), roles.emplace_back()).Annotate("role descriptor"));
  std::vector<TypeDescriptor> types;
  const auto& type_rows = std::get<kv::ScanResponse>(read.responses[2]).rows;
  for (auto cursor = type_rows.Begin(); cursor.Next();)
    RETURN_IF_ERROR(wire::Decode(cursor.value(), types.emplace_back()).Annotate("type descriptor"));
  RETURN_IF_ERROR(DecodeRoutines(known.get(), std::get<kv::ScanResponse>(read.responses[3]).rows, descriptor));
  auto access = std::make_shared<const Access>(std::move(descriptor), std::move(roles), std::move(types));
  KnowTypes(known.get(), *access);
  return access;
}

StatusOr<AccessPtr> AccessCache::Find(const runtime::Context& context) {
  AccessPtr known;
  {
    runtime::MutexLock lock(mutex_);
    known = known_;
  }
  if (known && IsCurrent(*known)) return known;
  ASSIGN_OR_RETURN(AccessPtr found, ReadAccess(known, kv::LockStrength::kNone,
                                               [&](kv::Batch& batch) { return db_.Read(context, batch); }));
  runtime::MutexLock lock(mutex_);
  if (!known_ || known_->version() < found->version()) known_ = found;
  return known_->version() == found->version() ? known_ : found;
}

Status AccessCache::Renew(const runtime::Context& context) {
  AccessPtr known;
  uint64_t forgotten_before = 0;
  {
    runtime::MutexLock lock(mutex_);
    known = known_;
    forgotten_before = forgotten_;
  }
  // Its time counts from before the look: what is committed later finds the record, or the record comes after it and
  // the transaction sees the change.
  MonoTime begun;
  AccessPtr found;
  const Status status = db_.RunTxn(context, "hold roles and rights", [&](kv::Txn& txn) -> Status {
    begun = runtime_.clock().MonoNow();
    ASSIGN_OR_RETURN(
        found, ReadAccess(known, kv::LockStrength::kNone, [&](kv::Batch& batch) { return txn.Run(context, batch); }));
    const Timestamp expiration{db_.Now().wall_ns + kAccessHoldDuration.count(), 0};
    kv::Batch write;
    write.Put(AccessHoldKey(node_), wire::Encode(AccessHoldRecord{.node = node_, .expiration = expiration}));
    return txn.Run(context, write);
  });
  renewing_.store(false);
  RETURN_IF_ERROR(status);
  runtime::MutexLock lock(mutex_);
  if (forgotten_ != forgotten_before) return OkStatus();  // the next statement asks again
  if (!known_ || known_->version() != found->version()) known_ = found;
  until_ns_.store((begun + kAccessHoldDuration).ns, std::memory_order_relaxed);
  current_.store(known_.get(), std::memory_order_release);
  return OkStatus();
}

void AccessCache::Forget() {
  runtime::MutexLock lock(mutex_);
  ++forgotten_;
  current_.store(nullptr, std::memory_order_release);
  until_ns_.store(0, std::memory_order_relaxed);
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

void AccessCache::Announce(const runtime::Context& context) {
  Forget();
  TellHolders(context, kAccessTableId);
}

void AccessCache::TellHolders(const runtime::Context& context, DescriptorId changed) {
  // Whatever happens: by then the time of every copy from before the commit has run out.
  const runtime::Context limited = context.WithDeadline(runtime_.clock().MonoNow() + kAccessHoldDuration);
  const auto pause = [&](const runtime::Context& c) { return runtime_.scheduler().SleepFor(c, kAskAgainPause).ok(); };
  auto holders = OtherHolders(limited);
  while (!holders.ok() && pause(limited)) holders = OtherHolders(limited);
  if (!holders.ok()) return;
  runtime::TaskGroup group(limited, "announce roles and rights");
  for (const Holder& holder : *holders) {
    group.Spawn({.name = "announce"}, [this, &holder, &pause, changed](const runtime::Context& all) -> Status {
      const runtime::Context c = all.WithDeadline(holder.until);
      const ReleaseRequest request{.table = changed};
      ReleaseResponse response;
      while (!runtime::CallMessage(runtime_.transport(), c, holder.node, runtime::Method::kDescriptorLease, request,
                                   response)
                  .ok() &&
             pause(c)) {
      }
      return OkStatus();
    });
  }
  (void)group.Join().ok();
}

}  // namespace orrery::sql
