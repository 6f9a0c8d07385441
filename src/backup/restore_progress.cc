#include "backup/restore_progress.h"

#include <algorithm>
#include <utility>

#include "orrery/backup/objects.h"
#include "orrery/sql/catalog/restore.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr Duration kTakeOverLook = 250ms;
// As long as a job's lease, so that the node that adopts the job need not wait again.
constexpr Duration kRestoreLease = 10s;
constexpr int kRenewalsPerLease = 5;

Duration LeaseOf(const UnfinishedRestore& restore, const ServiceDeps& deps) {
  return restore.lease_ns > 0 ? Duration(restore.lease_ns) : deps.lost_after;
}

StatusOr<bool> IsDatabaseThere(const Context& context, const ServiceDeps& deps, const UnfinishedRestore& restore) {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, deps.catalog.FindAccess(context));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(restore.database);
  return database != nullptr && database->id == restore.database_id;
}

// Unless somebody uses it for something else meanwhile.
Status DropMadeDatabase(const Context& context, const ServiceDeps& deps, const UnfinishedRestore& restore) {
  if (restore.database.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const bool is_there, IsDatabaseThere(context, deps, restore));
  if (!is_there) return OkStatus();
  RestoreChange change(context, deps);
  const DescriptorId own = change.catalog().database();  // nobody drops the one that he is in
  RETURN_IF_ERROR(change.Run([&]() -> Status {
    change.catalog().SetDatabase(restore.database_id);
    ASSIGN_OR_RETURN(const std::vector<sql::TablePtr> relations, change.catalog().ListTables(context));
    change.catalog().SetDatabase(own);
    if (!relations.empty()) return {Code::kFailedPrecondition, "another session has created tables in it"};
    sql::DdlResult result;
    return change.catalog().RunDdl(context, sql::DropRestoredDatabase(restore.database), result);
  }));
  return change.Commit();
}

// Fails if the schema has been used for something else meanwhile.
Status DropCreatedSchema(const Context& context, const ServiceDeps& deps, const UnfinishedRestore& restore) {
  if (!restore.schema_id) return OkStatus();
  RestoreChange change(context, deps);
  RETURN_IF_ERROR(change.Run([&]() -> Status {
    ASSIGN_OR_RETURN(const sql::AccessPtr access, change.catalog().FindAccessOfAll(context));
    const sql::SchemaDescriptor* const schema = access->FindSchema(restore.schema_id);
    if (schema == nullptr) return OkStatus();
    change.catalog().SetDatabase(schema->database);
    sql::DdlResult result;
    return change.catalog().RunDdl(context, sql::DropRestoredSchema(schema->name), result);
  }));
  return change.Commit();
}

// `owner`: as the record has it. False: it is finished, or somebody else's.
StatusOr<bool> DiscardRestore(const Context& context, const ServiceDeps& deps, const UnfinishedRestore& restore,
                              std::string_view owner) {
  ASSIGN_OR_RETURN(const bool was_owners, GiveUp<UnfinishedRestore>(context, deps.database, restore.id(), owner));
  if (!was_owners) return false;
  for (const UnfinishedRestore::Storage& storage : restore.storages) {
    RETURN_IF_ERROR(
        deps.database.ClearSpan(context, {kv::TablePrefix(storage.to), kv::TablePrefix(storage.to.Next())}));
  }
  const Status dropped = DropMadeDatabase(context, deps, restore);
  if (!dropped.ok()) {
    deps.log.Warning("a database that could not be restored is left over",
                     {{"database", restore.database}, {"cause", dropped}});
  }
  if (const Status left = DropCreatedSchema(context, deps, restore); !left.ok())
    deps.log.Warning("the schema of a table that could not be restored is left over", {{"cause", left}});
  RETURN_IF_ERROR(Forget<UnfinishedRestore>(context, deps.database, restore.id()));
  return true;
}

}  // namespace

Status DiscardAbandonedRestores(const Context& context, const ServiceDeps& deps) {
  ASSIGN_OR_RETURN(const auto all, ListUnfinished<UnfinishedRestore>(context, deps.database));
  for (const UnfinishedRestore& restore : all) {
    ASSIGN_OR_RETURN(bool is_abandoned, IsAbandoned(context, deps.database, restore));
    ASSIGN_OR_RETURN(const bool is_silent, IsSilent(context, deps.database, restore, deps.lost_after));
    if (!is_abandoned && is_silent && !restore.database.empty()) {
      ASSIGN_OR_RETURN(const bool is_there, IsDatabaseThere(context, deps, restore));
      is_abandoned = !is_there;  // somebody has dropped it: a rehearsal's successor, for one
    }
    if (is_abandoned) RETURN_IF_ERROR(DiscardRestore(context, deps, restore, restore.owner).status());
  }
  return OkStatus();
}

StatusOr<std::unique_ptr<RestoreProgress>> RestoreProgress::Begin(const Context& context, const ServiceDeps& deps,
                                                                  UnfinishedRestore wanted,
                                                                  const std::function<void()>& wait) {
  const Status cleaned = DiscardAbandonedRestores(context, deps);
  if (!cleaned.ok()) deps.log.Warning("what an unfinished restore has left stays for now", {{"cause", cleaned}});
  const std::string number = std::to_string(deps.runtime.random().Next());
  UnfinishedRestore own = std::move(wanted);
  own.name = number;
  own.owner = "restore " + number;
  own.lease_ns = std::min(deps.lost_after, kRestoreLease).count();
  bool goes_on = false;
  while (!goes_on) {
    ASSIGN_OR_RETURN(const auto all, ListUnfinished<UnfinishedRestore>(context, deps.database));
    const auto same = std::ranges::find_if(
        all, [&](const UnfinishedRestore& other) { return other.what == own.what && !other.owner.empty(); });
    if (same == all.end()) break;
    ASSIGN_OR_RETURN(goes_on, TakeOver(context, deps.database, *same, own.owner, LeaseOf(*same, deps)));
    if (goes_on) {
      const std::string owner = std::exchange(own, *same).owner;
      own.owner = owner;
      deps.log.Info("a restore goes on that was interrupted", {{"place", own.url}});
      break;
    }
    wait();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, std::min(kTakeOverLook, deps.lost_after)));
  }
  std::unique_ptr<RestoreProgress> progress(new RestoreProgress(deps, std::move(own)));
  ASSIGN_OR_RETURN(
      progress->protection_,
      kv::HeldProtection::Begin(context, deps.database, progress->restore_.owner, Timestamp::Max(),
                                UnfinishedRestore::kKeptFor, LeaseOf(progress->restore_, deps) / kRenewalsPerLease));
  if (goes_on) {
    ASSIGN_OR_RETURN(auto portions, ReadPortions(context, deps.database, progress->restore_.id()));
    progress->finished_ = WithoutOverlaps(std::move(portions));
    progress->is_resumed_ = !progress->restore_.storages.empty();
  } else {
    RETURN_IF_ERROR(NoteBegun(context, deps.database, progress->restore_));
  }
  return progress;
}

Timestamp RestoreProgress::OwnedUntil() const {
  return {protection_->renewed_at().wall_ns + LeaseOf(restore_, deps_).count(), 0};
}

Status RestoreProgress::NoteDatabase(const Context& context, kv::Txn& txn, const std::string& name, DescriptorId id) {
  restore_.database = name;
  restore_.database_id = id;
  return RewriteWith(context, txn, restore_);
}

Status RestoreProgress::NoteSchema(const Context& context, kv::Txn& txn, DescriptorId id) {
  restore_.schema_id = id;
  return RewriteWith(context, txn, restore_);
}

Status RestoreProgress::NoteStorages(const Context& context, std::vector<UnfinishedRestore::Storage> storages) {
  restore_.storages = std::move(storages);
  return deps_.database.RunTxn(context, "restore goes on",
                               [&](kv::Txn& txn) { return RewriteWith(context, txn, restore_); });
}

Status RestoreProgress::Finish(const Context& context, kv::Txn& txn) { return ForgetWith(context, txn, restore_); }

void RestoreProgress::Discard(const Context& context) {
  const Context cleaning = context.Detached().WithTimeout(kCleaningTimeout);
  const Status status = DiscardRestore(cleaning, deps_, restore_, restore_.owner).status();
  if (!status.ok()) deps_.log.Warning("what a restore has left stays for now", {{"cause", status}});
}

}  // namespace orrery::backup
