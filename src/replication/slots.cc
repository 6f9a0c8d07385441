#include "orrery/replication/slots.h"

#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/protection.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/types/version_19.h"

namespace orrery::replication {
namespace {

constexpr size_t kSlotsMax = 64;  // max_replication_slots
constexpr Duration kSlotProtectionMargin = 10min;

std::string SlotRecord(const std::string& name) { return std::string(kSlotRecords) + name; }
constexpr std::string_view kTooFarBehind = "a replication slot that was too far behind was invalidated";

std::string SlotSubject(const std::string& name) { return "replication slot \"" + name + "\""; }

Status SlotIsLost(const std::string& name) {
  return Status(Code::kFailedPrecondition, "55000", "cannot read from logical " + SlotSubject(name))
      .WithDetail(
          "The slot was too far behind, or the cluster was recovered or rolled back and may have lost changes.");
}

Status CheckSlotIsFree(const Slot& slot, const std::string& name, int32_t pid, Timestamp now) {
  const bool is_own = pid != 0 && slot.holder == pid;
  if (is_own) return OkStatus();
  if (!slot.Exists(now)) return {Code::kNotFound, "42704", SlotSubject(name) + " does not exist"};
  if (!slot.IsActive(now)) return OkStatus();
  return {Code::kFailedPrecondition, "55006", SlotSubject(name) + " is active for PID " + std::to_string(slot.holder)};
}

// The lease of a session outlasts a crash of its node. Returns once the holder has renewed it, or it has ended.
Status AwaitSignOfHolder(const runtime::Context& context, kv::Database& database, const std::string& name,
                         int32_t pid) {
  for (int64_t seen = 0;;) {
    ASSIGN_OR_RETURN(const Slot slot, services::ReadClusterRecord<Slot>(context, database, SlotRecord(name)));
    if (slot.holder == pid || !slot.IsActive(database.Now()) || (seen != 0 && seen != slot.held_until_ns))
      return OkStatus();
    seen = slot.held_until_ns;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 100ms));
  }
}

}  // namespace

StatusOr<bool> Slots::Protect(const runtime::Context& context, const Slot& slot) const {
  const Duration left = Slot::kLagMax - slot.Lag(sources_.database.Now()) + kSlotProtectionMargin;
  return kv::Protect(context, sources_.database, SlotRecord(slot.name), SnapshotBefore(slot.confirmed), left);
}

StatusOr<Slot> Slots::Create(const runtime::Context& context, Slot slot, std::string_view plugin) const {
  kv::Database& database = sources_.database;
  if (!sources_.version.IsActive(kv::Feature::kReplicationSlots)) return sql::AwaitsUpgrade("a replication slot");
  RETURN_IF_ERROR(sql::CheckSlotName(slot.name));
  if (plugin != "pgoutput")
    return UnsupportedError("the output plugin \"" + std::string(plugin) + "\"").WithHint("Use pgoutput.");
  ASSIGN_OR_RETURN(const auto others, services::ListClusterRecords<Slot>(context, database, kSlotRecords));
  if (others.size() >= kSlotsMax) return Status(Code::kResourceExhausted, "53400", "all replication slots are in use");
  const auto claim = [&](Slot& stored) -> Status {
    if (stored.Exists(database.Now()))
      return {Code::kAlreadyExists, "42710", SlotSubject(slot.name) + " already exists"};
    slot.confirmed = uint64_t(database.Now().wall_ns);
    slot.held_until_ns = int64_t(slot.confirmed) + SlotLease::kLength.count();
    stored = slot;
    stored.is_temporary = true;  // so that an interrupted creation leaves nothing behind
    return OkStatus();
  };
  RETURN_IF_ERROR(services::EditClusterRecord<Slot>(context, database, SlotRecord(slot.name), claim).status());
  RETURN_IF_ERROR(Protect(context, slot).status());
  return services::EditClusterRecord<Slot>(context, database, SlotRecord(slot.name), [&](Slot& stored) -> Status {
    if (stored.confirmed != slot.confirmed) return AbortedError(SlotSubject(slot.name) + " was dropped concurrently");
    stored = slot;
    stored.confirmed = uint64_t(database.Now().wall_ns) + 1;  // whatever is dropped after this is kept
    if (!slot.is_temporary) stored.held_until_ns = 0;
    return OkStatus();
  });
}

Status Slots::Drop(const runtime::Context& context, const std::string& name, int32_t pid) const {
  RETURN_IF_ERROR(AwaitSignOfHolder(context, sources_.database, name, pid));
  const auto drop = [&](Slot& slot) {
    return CheckSlotIsFree(std::exchange(slot, {}), name, pid, sources_.database.Now());
  };
  RETURN_IF_ERROR(services::EditClusterRecord<Slot>(context, sources_.database, SlotRecord(name), drop).status());
  return kv::EndProtection(context, sources_.database, SlotRecord(name));
}

StatusOr<Slot> Slots::Advance(const runtime::Context& context, const Slot& wanted, Duration lease) const {
  const auto advance = [&](Slot& slot) -> Status {
    const Timestamp now = sources_.database.Now();
    RETURN_IF_ERROR(CheckSlotIsFree(slot, wanted.name, wanted.holder, now));
    if (slot.database != wanted.database)
      return {Code::kFailedPrecondition, "55000", SlotSubject(slot.name) + " was not created in this database"};
    if (slot.IsLost(now)) return SlotIsLost(slot.name);
    slot.confirmed = std::max(slot.confirmed, std::min(wanted.confirmed, uint64_t(now.wall_ns)));
    slot.sent = std::max(slot.confirmed, wanted.sent);
    slot.holder = wanted.holder;
    slot.held_until_ns = lease > Duration(0) ? now.wall_ns + lease.count() : 0;
    slot.horizon = std::max(slot.sent, uint64_t(now.wall_ns + lease.count()));
    return OkStatus();
  };
  return services::EditClusterRecord<Slot>(context, sources_.database, SlotRecord(wanted.name), advance);
}

// A rollback needs a restart, so a position from after this node's start is one that the client has chosen.
Status Slots::CheckStart(const runtime::Context& context, const Slot& wanted, pgoutput::Lsn start) const {
  ASSIGN_OR_RETURN(const Slot slot,
                   services::ReadClusterRecord<Slot>(context, sources_.database, SlotRecord(wanted.name)));
  if (slot.database != wanted.database || slot.is_invalidated || slot.horizon == 0) return OkStatus();
  if (start <= slot.horizon || start >= uint64_t(started_.wall_ns)) return OkStatus();
  RETURN_IF_ERROR(
      Invalidate(context, slot.name, "a replication slot whose client is ahead of the stores was invalidated"));
  sources_.update_conditions();
  return SlotIsLost(slot.name);
}

Status Slots::Invalidate(const runtime::Context& context, const std::string& name, std::string_view event) const {
  const auto invalidate = [&](Slot& slot) {
    slot.is_invalidated = !slot.name.empty();
    return OkStatus();
  };
  RETURN_IF_ERROR(services::EditClusterRecord<Slot>(context, sources_.database, SlotRecord(name), invalidate).status());
  sources_.log.Error(event, {{"slot", name}});
  return OkStatus();
}

// It also moves the protections, which therefore trail the slots slightly.
StatusOr<std::vector<Slot>> Slots::Sweep(const runtime::Context& context, Duration lag_max) const {
  ASSIGN_OR_RETURN(const auto slots, services::ListClusterRecords<Slot>(context, sources_.database, kSlotRecords));
  std::vector<Slot> valid;
  for (const Slot& slot : slots) {
    const Timestamp now = sources_.database.Now();
    ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
    if (!slot.Exists(now) || access->FindDatabase(slot.database) == nullptr) {
      RETURN_IF_ERROR(Drop(context, slot.name, slot.holder));
    } else if (slot.is_invalidated) {
      // Only when its stream has stopped, so that it cannot read a partly erased table.
      if (!slot.IsActive(now)) RETURN_IF_ERROR(kv::EndProtection(context, sources_.database, SlotRecord(slot.name)));
    } else if (slot.Lag(now) > lag_max) {
      RETURN_IF_ERROR(Invalidate(context, slot.name, kTooFarBehind));
    } else {
      ASSIGN_OR_RETURN(const bool has_held, Protect(context, slot));
      ASSIGN_OR_RETURN(const Slot latest,
                       services::ReadClusterRecord<Slot>(context, sources_.database, SlotRecord(slot.name)));
      if (latest.name.empty()) RETURN_IF_ERROR(kv::EndProtection(context, sources_.database, SlotRecord(slot.name)));
      else if (has_held || slot.Lag(now) < kSlotProtectionMargin) valid.push_back(slot);
      else RETURN_IF_ERROR(Invalidate(context, slot.name, kTooFarBehind));
    }
  }
  return valid;
}

SlotLease::SlotLease(runtime::Runtime& runtime, const Slots& slots, Slot slot)
    : slots_(slots),
      scope_(runtime::Context(runtime).WithCancel()),
      slot_(std::move(slot)),
      renewer_(runtime.scheduler().Spawn(scope_.context, {.name = "slot lease"},
                                         std::bind_front(&SlotLease::Renew, this))) {}

SlotLease::~SlotLease() {
  scope_.Cancel();
  renewer_->Join();
  const runtime::Context context = runtime::Context(scope_.context.runtime()).WithTimeout(2s);
  const Slot last = slot();
  if (last.is_temporary) IgnoreError(slots_.Drop(context, last.name, last.holder), "the slot's lease expires");
  else IgnoreError(slots_.Advance(context, last, Duration(0)), "the slot's lease expires");
}

void SlotLease::Renew(const runtime::Context& context) {
  while (context.runtime().scheduler().SleepFor(context, 500ms).ok()) {
    const StatusOr<Slot> stored = slots_.Advance(context.WithTimeout(kLength), slot(), kLength);
    const runtime::MutexLock lock(mutex_);
    if (stored.ok()) slot_.held_until_ns = stored->held_until_ns;
    else if (stored.status().code() == Code::kNotFound || stored.status().sqlstate().starts_with("5500"))
      failure_ = stored.status();
    if (!failure_.ok()) return;
  }
}

Slot SlotLease::slot() const {
  const runtime::MutexLock lock(mutex_);
  return slot_;
}

void SlotLease::NoteSent(pgoutput::Lsn lsn) {
  const runtime::MutexLock lock(mutex_);
  slot_.sent = lsn;
}

void SlotLease::Confirm(pgoutput::Lsn lsn) {
  const runtime::MutexLock lock(mutex_);
  slot_.confirmed = std::max(slot_.confirmed, std::min(lsn, slot_.sent));
}

void SlotLease::Abandon(const Status& reason) {
  const runtime::MutexLock lock(mutex_);
  failure_ = reason;
}

Status SlotLease::Check() const {
  const runtime::MutexLock lock(mutex_);
  return failure_;
}

}  // namespace orrery::replication
