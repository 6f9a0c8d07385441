#include "replication/standby/standby_duties.h"

#include <algorithm>
#include <utility>

#include "orrery/feeds/feed_job.h"
#include "orrery/jobs/records.h"
#include "orrery/kv/client/protection.h"
#include "orrery/replication/slots.h"
#include "orrery/services/cluster_records.h"
#include "replication/standby/standby_source.h"
#include "replication/takeover/fence_job.h"

namespace orrery::replication {
namespace {

using backup_jobs::BackupSchedule;
using backup_jobs::BackupSchedules;

struct ScheduleKind {
  std::string_view record;
  BackupSchedules StandbyDuties::*field;
  const char* noun;
};
constexpr ScheduleKind kScheduleKinds[] = {
    {backup_jobs::kBackupSchedules, &StandbyDuties::backups, "backup schedule "},
    {backup_jobs::kRehearsalSchedules, &StandbyDuties::rehearsals, "rehearsal schedule "}};

template <class Record>
StatusOr<std::vector<Record>> ScanDuties(const runtime::Context& context, kv::Txn& txn, std::string_view prefix) {
  kv::Batch read;
  read.Scan({kv::ClusterKey(prefix), ordered::PrefixEnd(kv::ClusterKey(prefix))});
  RETURN_IF_ERROR(txn.Run(context, read));
  std::vector<Record> records;
  for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();)
    RETURN_IF_ERROR(wire::Decode(row.value(), records.emplace_back()));
  return records;
}

template <class Record>
Status GetDuty(const runtime::Context& context, kv::Txn& txn, std::string_view name, Record& record) {
  kv::Batch read;
  read.Get(kv::ClusterKey(name));
  RETURN_IF_ERROR(txn.Run(context, read));
  return wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), record);
}

// Backups of two clusters form no chain, so the schedule starts again with a full one.
BackupSchedule Restarted(const BackupSchedule& schedule, int64_t now) {
  return {.name = schedule.name,
          .url = schedule.url,
          .passphrase_file = schedule.passphrase_file,
          .every_ns = schedule.every_ns,
          .keep_ns = schedule.keep_ns,
          .full_every_ns = schedule.full_every_ns,
          .created_wall_ns = now,
          .next_wall_ns = schedule.IsRehearsal() ? schedule.next_wall_ns : now,
          .database = schedule.database,
          .checks = schedule.checks};
}

}  // namespace

StatusOr<StandbyDuties> ReadDuties(const runtime::Context& context, const services::DataSources& sources,
                                   Timestamp at) {
  StandbyDuties duties{.as_of = at};
  const std::unique_ptr<kv::Txn> txn = sources.database.Begin({.read_at = at});
  ASSIGN_OR_RETURN(const auto states, ScanDuties<SubscriptionState>(context, *txn, kSubscriptionRecords));
  for (const SubscriptionState& state : states) {
    ASSIGN_OR_RETURN(const services::Ownership ownership, sources.ownership(context, state.name()));
    if (ownership == services::Ownership::kOwn) duties.subscriptions.push_back(state);
  }
  ASSIGN_OR_RETURN(duties.tables, ScanDuties<SubscribedTables>(context, *txn, kSubscribedRecords));
  RETURN_IF_ERROR(GetDuty(context, *txn, backup::kArchiveSettings, duties.archive));
  for (const ScheduleKind& kind : kScheduleKinds)
    RETURN_IF_ERROR(GetDuty(context, *txn, kind.record, duties.*kind.field));
  ASSIGN_OR_RETURN(const auto slots, ScanDuties<Slot>(context, *txn, kSlotRecords));
  for (const Slot& slot : slots)
    if (!slot.is_temporary) duties.immovable.push_back("replication slot " + slot.name);
  ASSIGN_OR_RETURN(const auto running, ScanDuties<jobs::Record>(context, *txn, jobs::kRunningJobs));
  for (const jobs::Record& job : running) {
    if (job.kind == feeds::kFeedJobs) duties.immovable.push_back("change feed of " + job.description);
    if (job.kind == kDatabaseFenceJobs) duties.immovable.push_back("the unfinished job to " + job.description);
  }
  StandbyRecord role;
  RETURN_IF_ERROR(GetDuty(context, *txn, kStandbyRecord, role));
  duties.is_fenced = role.is_fenced();
  if (role.role == StandbyRole::kFollowing || role.role == StandbyRole::kHandedOver) duties.upstream = role.peer;
  duties.upstream_position = role.position;
  kv::Protections protections;
  RETURN_IF_ERROR(GetDuty(context, *txn, kv::kProtections, protections));
  for (const kv::Protection& one : protections.all)
    if (one.owner.starts_with(StandbyProtection("")) && one.until_wall_ns > at.wall_ns)
      duties.standbys.push_back(one.owner);
  return duties;
}

StatusOr<pgoutput::Lsn> PositionOfStandbys(const runtime::Context& context, kv::Database& database,
                                           const SubscriptionState& subscription) {
  constexpr Duration kLagMax = 5min;
  ASSIGN_OR_RETURN(const auto protections, kv::ListProtections(context, database));
  pgoutput::Lsn position = UINT64_MAX;
  for (const kv::Protection& one : protections) {
    if (!one.owner.starts_with(StandbyProtection("")) || Duration(database.Now().wall_ns - one.since.wall_ns) > kLagMax)
      continue;
    SubscriptionState then;
    RETURN_IF_ERROR(GetDuty(context, *database.Begin({.read_at = one.since}), subscription.name(), then));
    position = std::min(position, then.applied);
  }
  return position;
}

StatusOr<DutyList> ListDuties(const runtime::Context& context, const services::DataSources& sources,
                              const StandbyDuties& duties) {
  DutyList list{.left_behind = duties.immovable};
  const auto add = [&](bool moves, std::string item) {
    (moves ? list.movable : list.left_behind).push_back(std::move(item));
  };
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources.catalog.FindAccess(context));
  for (const sql::SubscriptionDescriptor& one : access->descriptor().subscriptions)
    add(std::ranges::count(duties.subscriptions, one.id, &SubscriptionState::id) > 0, "subscription " + one.name);
  if (duties.as_of.IsZero()) add(false, "any schedules, archive, change feeds and replication slots");
  ASSIGN_OR_RETURN(const StandbyDuties own, ReadDuties(context, sources, sources.database.Now()));
  if (!duties.archive.url.empty()) add(own.archive.url.empty(), "archive in " + duties.archive.url);
  for (const ScheduleKind& kind : kScheduleKinds) {
    for (const BackupSchedule& schedule : (duties.*kind.field).all)
      add(std::ranges::count((own.*kind.field).all, schedule.name, &BackupSchedule::name) == 0,
          kind.noun + schedule.name);
  }
  return list;
}

StatusOr<std::vector<jobs::Record>> DutyChange::Take(const StandbyDuties& duties) const {
  const int64_t now = sources_.database.Now().wall_ns;
  std::vector<jobs::Record> created;
  for (SubscriptionState state : duties.subscriptions) {
    if (state.job != 0) {
      jobs::Record job{.kind = std::string(kSubscriptionJobs),
                       .description = "subscription " + ToString(state.id),
                       .payload = wire::Encode(SubscriptionState{state.id})};
      RETURN_IF_ERROR(sources_.jobs.Create(context_, txn_, job));
      state.job = created.emplace_back(job).id;
      state.error.clear();
    }
    state.pid = 0;
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, state.name(), state));
  }
  for (const SubscribedTables& tables : duties.tables)
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, tables.name(), tables));
  ASSIGN_OR_RETURN(auto archive,
                   services::LockClusterRecord<backup::ArchiveSettings>(context_, txn_, backup::kArchiveSettings));
  if (archive.url.empty() && !duties.archive.url.empty()) {
    archive = duties.archive;
    archive.started_wall_ns = now;
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, backup::kArchiveSettings, archive));
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, backup::kArchiveStatus, backup::ArchiveStatus()));
  }
  for (const ScheduleKind& kind : kScheduleKinds) {
    ASSIGN_OR_RETURN(auto own, services::LockClusterRecord<BackupSchedules>(context_, txn_, kind.record));
    for (const BackupSchedule& schedule : (duties.*kind.field).all) {
      const auto place = std::ranges::lower_bound(own.all, schedule.name, {}, &BackupSchedule::name);
      if (place == own.all.end() || place->name != schedule.name) own.all.insert(place, Restarted(schedule, now));
    }
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, kind.record, own));
  }
  RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, kDutiesRecord, StandbyDuties()));
  return created;
}

Status DutyChange::Shed(const StandbyDuties& of_primary) const {
  ASSIGN_OR_RETURN(auto shed, services::LockClusterRecord<StandbyDuties>(context_, txn_, kDutiesRecord));
  if (!shed.as_of.IsZero()) shed = {};  // an earlier release has left the copy behind
  ASSIGN_OR_RETURN(const auto archive,
                   services::LockClusterRecord<backup::ArchiveSettings>(context_, txn_, backup::kArchiveSettings));
  if (!archive.url.empty() && archive.url == of_primary.archive.url) {
    shed.archive = archive;
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, backup::kArchiveSettings, backup::ArchiveSettings()));
  }
  for (const ScheduleKind& kind : kScheduleKinds) {
    ASSIGN_OR_RETURN(const auto own, services::LockClusterRecord<BackupSchedules>(context_, txn_, kind.record));
    BackupSchedules kept;
    for (const BackupSchedule& schedule : own.all) {
      const auto is_same = [&](const BackupSchedule& other) {
        return other.name == schedule.name && other.url == schedule.url;
      };
      (std::ranges::any_of((of_primary.*kind.field).all, is_same) ? shed.*kind.field : kept).all.push_back(schedule);
    }
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, kind.record, kept));
  }
  return services::WriteClusterRecord(context_, txn_, kDutiesRecord, shed);
}

Status DutyChange::InterruptSubscriptions() const {
  ASSIGN_OR_RETURN(const auto listed,
                   services::ListClusterRecords<SubscriptionState>(context_, sources_.database, kSubscriptionRecords));
  for (const SubscriptionState& one : listed) {
    ASSIGN_OR_RETURN(auto state, services::LockClusterRecord<SubscriptionState>(context_, txn_, one.name()));
    if (state.id) ++state.epoch;
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, one.name(), state));
  }
  return OkStatus();
}

Status DutyChange::ForgetSubscriptions() const {
  ASSIGN_OR_RETURN(const auto states, ScanDuties<SubscriptionState>(context_, txn_, kSubscriptionRecords));
  for (const SubscriptionState& state : states) {
    RETURN_IF_ERROR(services::WriteClusterRecord(context_, txn_, state.name(), SubscriptionState()));
    RETURN_IF_ERROR(
        services::WriteClusterRecord(context_, txn_, SubscribedTables{state.id}.name(), SubscribedTables()));
  }
  return OkStatus();
}

}  // namespace orrery::replication
