#include "server/inheritance.h"

#include "orrery/backup/archive.h"
#include "orrery/backup_jobs/job_desk.h"
#include "orrery/backup_jobs/schedule_rules.h"
#include "orrery/cold/cold_records.h"
#include "orrery/feeds/feed_job.h"
#include "orrery/jobs/records.h"
#include "orrery/kv/client/protection.h"
#include "orrery/replication/slots.h"
#include "orrery/replication/subscription_state.h"
#include "orrery/services/cluster_records.h"
#include "orrery/storage/store_records.h"
#include "server/recovery/catalog_repair.h"

namespace orrery::server {
namespace {

constexpr std::string_view kRecoveredMark = "recovered";  // docs/formats/storage.md
constexpr std::string_view kInheritanceRecord = "inheritance";

// docs/formats/keys.md. Settings are moved here, so the code that acts on them needs no check.
struct Inheritance {
  std::string cluster_id;            // that the latest recovery has created
  std::vector<std::string> foreign;  // names of records that were abandoned
  std::vector<std::string> undecided;
  std::vector<uint64_t> feeds;                    // that the recovery has paused
  std::vector<backup::ArchiveSettings> archives;  // several only after repeated recoveries, the newest last
  std::vector<backup_jobs::BackupSchedule> schedules;
  std::vector<cold::ColdRule> rules;
  std::vector<std::string> descriptions;
  template <class V>
  void Visit(V& v) {
    v(1, cluster_id);
    v(2, foreign);
    v(3, undecided);
    v(4, feeds);
    v(5, archives);
    v(6, schedules);
    v(7, rules);
    v(8, descriptions);
  }
};

services::Ownership OwnershipIn(const Inheritance& inheritance, const std::string& record) {
  if (std::ranges::count(inheritance.foreign, record) > 0) return services::Ownership::kForeign;
  return std::ranges::count(inheritance.undecided, record) > 0 ? services::Ownership::kUndecided
                                                               : services::Ownership::kOwn;
}

// One attempt of a transaction that changes the inheritance.
class InheritanceChange {
 public:
  InheritanceChange(const runtime::Context& context, kv::Txn& txn) : context_(context), txn_(txn) {}

  Status Suspend(const std::string& cluster_id, Timestamp now) {
    ASSIGN_OR_RETURN(state_, Lock<Inheritance>(kInheritanceRecord));
    if (std::exchange(state_.cluster_id, cluster_id) == cluster_id) return OkStatus();
    RETURN_IF_ERROR(SuspendJobs(now));
    RETURN_IF_ERROR(SuspendReplication());
    RETURN_IF_ERROR(SuspendBackups());
    RETURN_IF_ERROR(SuspendColdData());
    return Write(kInheritanceRecord, state_);
  }

  StatusOr<InheritanceResponse> Decide(InheritanceRequest::Decision decision) {
    ASSIGN_OR_RETURN(state_, Lock<Inheritance>(kInheritanceRecord));
    const bool takes_over = decision == InheritanceRequest::Decision::kTakeOver;
    for (const uint64_t id : state_.feeds) {
      ASSIGN_OR_RETURN(std::optional<jobs::Record> feed, jobs::LockRecord(context_, txn_, id));
      if (!feed || feed->request != jobs::Request::kPause) continue;
      feed->request = takes_over ? jobs::Request::kRun : jobs::Request::kCancel;
      RETURN_IF_ERROR(jobs::WriteRecord(context_, txn_, *feed));
    }
    if (takes_over) RETURN_IF_ERROR(RestoreSettings());
    else state_.foreign.insert(state_.foreign.end(), state_.undecided.begin(), state_.undecided.end());
    RETURN_IF_ERROR(Write(kInheritanceRecord, Inheritance{state_.cluster_id, state_.foreign}));
    return InheritanceResponse{state_.descriptions};
  }

 private:
  template <class Record>
  StatusOr<Record> Lock(std::string_view name) {
    return services::LockClusterRecord<Record>(context_, txn_, name);
  }

  template <class Record>
  Status Write(std::string_view name, const Record& record) {
    return services::WriteClusterRecord(context_, txn_, name, record);
  }

  template <class Record>
  StatusOr<std::vector<Record>> List(std::string_view prefix) {
    kv::Batch read;
    read.Scan({kv::ClusterKey(prefix), ordered::PrefixEnd(kv::ClusterKey(prefix))});
    RETURN_IF_ERROR(txn_.Run(context_, read));
    std::vector<Record> records;
    for (auto row = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin(); row.Next();)
      RETURN_IF_ERROR(wire::Decode(row.value(), records.emplace_back()));
    return records;
  }

  void AddUndecided(const std::string& record, std::string description) {
    if (OwnershipIn(state_, record) != services::Ownership::kOwn) return;
    state_.undecided.push_back(record);
    state_.descriptions.push_back(std::move(description));
  }

  Status SuspendJobs(Timestamp now) {
    ASSIGN_OR_RETURN(auto running, List<jobs::Record>(jobs::kRunningJobs));
    for (jobs::Record& job : running) {
      if (job.kind == backup_jobs::kBackupJobs || job.kind == cold::kMoveJobs) job.request = jobs::Request::kCancel;
      // The consumer may have rows that are lost here, so the feed starts again with a scan.
      if (job.kind == feeds::kFeedJobs) job.checkpoint = wire::Encode(feeds::FeedCheckpoint{.target = now});
      if (job.kind == feeds::kFeedJobs && job.request == jobs::Request::kRun) {
        job.request = jobs::Request::kPause;
        state_.feeds.push_back(job.id);
        state_.descriptions.push_back("change feed of " + job.description + " (job " + std::to_string(job.id) + ")");
      }
      job.lease_wall_ns = std::min(job.lease_wall_ns, now.wall_ns);  // its owner was in the former cluster
      RETURN_IF_ERROR(jobs::WriteRecord(context_, txn_, job));
    }
    return OkStatus();
  }

  Status SuspendReplication() {
    ASSIGN_OR_RETURN(auto slots, List<replication::Slot>(replication::kSlotRecords));
    for (replication::Slot& slot : slots) {  // the protocol cannot withdraw changes that are lost here
      slot.is_invalidated = true;
      slot.held_until_ns = 0;
      RETURN_IF_ERROR(Write(std::string(replication::kSlotRecords) + slot.name, slot));
    }
    ASSIGN_OR_RETURN(const auto subscriptions, List<replication::SubscriptionState>(replication::kSubscriptionRecords));
    for (const replication::SubscriptionState& subscription : subscriptions) {
      ASSIGN_OR_RETURN(const auto job, jobs::LockRecord(context_, txn_, subscription.job));
      AddUndecided(subscription.name(),
                   "subscription " + (job ? job->description : "with OID " + ToString(subscription.id)));
    }
    return OkStatus();
  }

  Status SuspendBackups() {
    ASSIGN_OR_RETURN(const auto archive, Lock<backup::ArchiveSettings>(backup::kArchiveSettings));
    if (!archive.url.empty()) {
      state_.archives.push_back(archive);
      state_.descriptions.push_back("archive in " + archive.url);
    }
    ASSIGN_OR_RETURN(const auto schedules, Lock<backup_jobs::BackupSchedules>(backup_jobs::kBackupSchedules));
    for (const backup_jobs::BackupSchedule& schedule : schedules.all) {
      std::erase_if(state_.schedules,
                    [&](const backup_jobs::BackupSchedule& older) { return older.name == schedule.name; });
      state_.schedules.push_back(schedule);
      state_.descriptions.push_back("backup schedule " + schedule.name + " in " + schedule.url);
    }
    RETURN_IF_ERROR(Write(backup::kArchiveSettings, backup::ArchiveSettings()));
    // Segments cannot follow another cluster's backup, so an archive must begin with a full one.
    RETURN_IF_ERROR(Write(backup::kArchiveStatus, backup::ArchiveStatus()));
    return Write(backup_jobs::kBackupSchedules, backup_jobs::BackupSchedules());
  }

  Status SuspendColdData() {
    ASSIGN_OR_RETURN(const auto folders, List<cold::ColdFolder>(cold::kColdFolders));
    for (const cold::ColdFolder& folder : folders)
      AddUndecided(folder.name(), "cold objects " + folder.folder + " in " + folder.url);
    ASSIGN_OR_RETURN(const auto rules, List<cold::ColdRule>(cold::kColdRules));
    for (const cold::ColdRule& rule : rules) {
      std::erase_if(state_.rules, [&](const cold::ColdRule& older) { return older.table == rule.table; });
      state_.rules.push_back(rule);
      state_.descriptions.push_back("cold rule of the table with OID " + ToString(rule.table) + " in " + rule.url);
      RETURN_IF_ERROR(Write(rule.name(), cold::ColdRule()));
    }
    return OkStatus();
  }

  // Those that the operator has replaced since the recovery stay replaced.
  Status RestoreSettings() {
    ASSIGN_OR_RETURN(const auto archive, Lock<backup::ArchiveSettings>(backup::kArchiveSettings));
    if (archive.url.empty() && !state_.archives.empty())
      RETURN_IF_ERROR(Write(backup::kArchiveSettings, state_.archives.back()));
    for (const cold::ColdRule& rule : state_.rules) {
      ASSIGN_OR_RETURN(const auto present, Lock<cold::ColdRule>(rule.name()));
      if (!present.table) RETURN_IF_ERROR(Write(rule.name(), rule));
    }
    ASSIGN_OR_RETURN(auto schedules, Lock<backup_jobs::BackupSchedules>(backup_jobs::kBackupSchedules));
    for (const backup_jobs::BackupSchedule& schedule : state_.schedules) {
      const auto place = std::ranges::lower_bound(schedules.all, schedule.name, {}, &backup_jobs::BackupSchedule::name);
      if (place == schedules.all.end() || place->name != schedule.name) schedules.all.insert(place, schedule);
    }
    return Write(backup_jobs::kBackupSchedules, schedules);
  }

  const runtime::Context& context_;
  kv::Txn& txn_;
  Inheritance state_;
};

}  // namespace

Status MarkStoreRecovered(storage::Engine& engine, RecentRows rows) {
  ASSIGN_OR_RETURN(const auto mark, storage::ReadLocalRecord(engine, kRecoveredMark));
  RecentRows earlier;  // of a recovery after which the node has not started
  RETURN_IF_ERROR(wire::Decode(mark.value_or(""), earlier));
  rows.storages.insert(rows.storages.end(), earlier.storages.begin(), earlier.storages.end());
  storage::WriteBatch batch;
  storage::PutLocalRecord(batch, kRecoveredMark, wire::Encode(rows));
  return engine.Write(batch, storage::SyncMode::kSync);
}

Status SuspendInheritance(const runtime::Context& context, storage::Engine& engine, kv::Database& database,
                          const std::string& cluster_id) {
  ASSIGN_OR_RETURN(const auto mark, storage::ReadLocalRecord(engine, kRecoveredMark));
  if (!mark) return OkStatus();
  RETURN_IF_ERROR(database.RunTxn(context, "inheritance", [&](kv::Txn& txn) {
    return InheritanceChange(context, txn).Suspend(cluster_id, database.Now());
  }));
  RecentRows rows;
  RETURN_IF_ERROR(wire::Decode(*mark, rows));
  RETURN_IF_ERROR(RepairCatalog(context, database, rows));
  // A suspended archive needs no history. Another survivor may have started earlier, and may already run a new one.
  ASSIGN_OR_RETURN(const backup::ArchiveSettings archive, backup::FindArchive(context, database));
  if (archive.url.empty()) RETURN_IF_ERROR(kv::EndProtection(context, database, backup::kArchiveOwner));
  storage::WriteBatch batch;
  batch.Delete(storage::ColumnFamily::kState, storage::StoreLocalKey(kRecoveredMark));
  return engine.Write(batch, storage::SyncMode::kSync);
}

StatusOr<InheritanceResponse> DecideInheritance(const runtime::Context& context, kv::Database& database,
                                                const InheritanceRequest& request) {
  if (request.decision > InheritanceRequest::Decision::kAbandon) return UnsupportedError("this decision");
  ASSIGN_OR_RETURN(const auto present, services::ReadClusterRecord<Inheritance>(context, database, kInheritanceRecord));
  InheritanceResponse response{present.descriptions};
  if (request.decision == InheritanceRequest::Decision::kNone || response.items.empty()) return response;
  RETURN_IF_ERROR(database.RunTxn(context, "inheritance", [&](kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(response, InheritanceChange(context, txn).Decide(request.decision));
    return OkStatus();
  }));
  return response;
}

StatusOr<services::Ownership> OwnershipOf(const runtime::Context& context, kv::Database& database,
                                          const std::string& record) {
  ASSIGN_OR_RETURN(const auto inheritance,
                   services::ReadClusterRecord<Inheritance>(context, database, kInheritanceRecord));
  return OwnershipIn(inheritance, record);
}

}  // namespace orrery::server
