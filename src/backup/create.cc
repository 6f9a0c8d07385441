// Makes a backup: exports what it covers, and adds up the tables' totals on the way.
#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <set>

#include "backup/cluster_records.h"
#include "backup/exporter.h"
#include "backup/extent.h"
#include "backup/lineage.h"
#include "backup/row_counter.h"
#include "backup/store_failure.h"
#include "backup/unfinished.h"
#include "orrery/backup/corrected_entries.h"
#include "orrery/backup/objects.h"
#include "orrery/backup/service.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/held_protection.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/catalog/kept_storage.h"

namespace orrery::backup {
namespace {

using runtime::Context;

// These spans are only retained for reads of the past. No restore of `to` or a later time needs them.
StatusOr<std::vector<kv::Span>> SpansDroppedBy(const Context& context, kv::Database& database, Timestamp to) {
  ASSIGN_OR_RETURN(const std::vector<sql::KeptStorage> all, sql::ListKeptStorages(context, database));
  std::vector<kv::Span> dropped;
  for (const sql::KeptStorage& kept : all)
    if (kept.since <= to) dropped.push_back(kept.span);
  return dropped;
}

class Creation {
 public:
  // `owner`: of the protection.
  Creation(const ServiceDeps& deps, const CreateOptions& options, const Observer& observer, Repository& repository,
           std::string owner)
      : deps_(deps), options_(options), observer_(observer), repository_(repository), owner_(std::move(owner)) {}

  // `parent`: of an incremental one; null: a full one.
  Status Run(const Context& context, const Manifest* parent, kv::HeldProtection& protection);
  // The same with one that another node has begun.
  Status GoOn(const Context& context, const UnfinishedBackup& begun, const Manifest* parent,
              kv::HeldProtection& protection);
  const Manifest& manifest() const { return manifest_; }

 private:
  Status Begin(const Context& context, const Manifest* parent);
  Status WaitUntilPast(const Context& context, Timestamp to);
  Status SumUpParent(const Context& context, const Manifest& parent);
  Status TakeFinished(const Context& context);
  Status Export(const Context& context, kv::HeldProtection& protection);
  Status Publish(const Context& context);
  void AddTables();
  Timestamp StartOf(const kv::Span& piece) const;
  Status AddSums(const FinishedPortion& portion);

  const ServiceDeps& deps_;
  const CreateOptions& options_;
  const Observer& observer_;
  Repository& repository_;
  const std::string owner_;
  std::vector<StoredRelation> relations_;  // as of `to`
  const Manifest* parent_ = nullptr;

  Manifest manifest_;
  std::vector<kv::Span> rest_;  // to export
  runtime::Mutex mutex_{"backup_creation"};
  std::vector<RowSum> sums_;  // by relation; guarded while tasks export
};

Status Creation::AddSums(const FinishedPortion& portion) {
  const runtime::MutexLock lock(mutex_);
  for (const TableTotals& sum : portion.sums) {
    const auto relation = std::ranges::find(relations_, DescriptorId(sum.id), &StoredRelation::id);
    if (relation == relations_.end()) return DataLossError("a part of the backup has rows of an unknown table");
    sums_[size_t(relation - relations_.begin())].Add({sum.rows, sum.checksum});
  }
  return OkStatus();
}

Status Creation::WaitUntilPast(const Context& context, Timestamp to) {
  const Duration left = Duration(to.wall_ns - deps_.database.Now().wall_ns) + ExportDelay(deps_);
  return context.runtime().scheduler().SleepFor(context, left);
}

Status Creation::Begin(const Context& context, const Manifest* parent) {
  parent_ = parent;
  manifest_.kind = parent ? Kind::kIncremental : Kind::kFull;
  manifest_.cluster_id = deps_.cluster_id;
  manifest_.database = options_.database;
  manifest_.schema = options_.schema;
  manifest_.table = options_.table;
  manifest_.schedule = options_.schedule;
  manifest_.starts_archive = options_.starts_archive;
  manifest_.started_wall_ns = deps_.runtime.clock().WallNowNs();
  ASSIGN_OR_RETURN(manifest_.timeline, ReadTimeline(context, deps_.database));
  ASSIGN_OR_RETURN(const auto corrected, ReadRecord<CorrectedEntries>(context, deps_.database, kCorrectedEntries));
  manifest_.entries_version = corrected.version;
  // All that was committed before the call is in it. Whole milliseconds: the moment can be said in SQL.
  constexpr int64_t kMillisecond = 1'000'000;
  manifest_.to = {(deps_.database.Now().wall_ns / kMillisecond + 1) * kMillisecond, 0};
  manifest_.id = ManifestId(manifest_.to, deps_.runtime.random().Next());
  if (parent) {
    manifest_.parent = parent->id;
    manifest_.from = parent->to;
  }
  RETURN_IF_ERROR(WaitUntilPast(context, manifest_.to));
  ASSIGN_OR_RETURN(relations_, ReadRelations(context, deps_.database, manifest_.to));
  sums_.resize(relations_.size());
  ASSIGN_OR_RETURN(manifest_.spans, ExtentOf(relations_, options_));
  if (std::ranges::any_of(relations_, &StoredRelation::has_buckets)) manifest_.format = kFormatWithBuckets;
  rest_ = manifest_.spans;
  return NoteBegun(context, deps_.database, UnfinishedBackup{manifest_, options_.place.address.url, owner_});
}

// What the parent has nothing of is exported from the beginning: of a table's backup, the storage it has got since.
// Of the whole cluster everything is there, rows of a load whose table was not committed yet among them.
Timestamp Creation::StartOf(const kv::Span& piece) const {
  if (!parent_) return {};
  if (deps_.planted == PlantedBug::kCutsNewStorages) return parent_->to;
  const bool is_covered =
      std::ranges::any_of(parent_->spans, [&](const kv::Span& span) { return span.Contains(piece.start); });
  return is_covered ? parent_->to : Timestamp();
}

// The rows that there were when the parent was made; changes come on top.
Status Creation::SumUpParent(const Context& context, const Manifest& parent) {
  ASSIGN_OR_RETURN(const std::vector<StoredRelation> before, ReadRelations(context, deps_.database, parent.to));
  std::set<std::pair<DescriptorId, std::string_view>> known;
  for (const StoredRelation& relation : before) known.emplace(relation.id, relation.row_prefix);
  std::map<uint64_t, RowSum> totals;
  for (const TableTotals& table : parent.tables) totals[table.id] = {table.rows, table.checksum};
  for (size_t i = 0; i < relations_.size(); ++i) {
    const StoredRelation& relation = relations_[i];
    if (relation.row_prefix.empty() || relation.is_temporary || StartOf(relation.storage).IsZero()) continue;
    const auto total = totals.find(relation.id.value());
    if (total != totals.end() && known.contains({relation.id, relation.row_prefix})) {
      sums_[i] = total->second;
    } else {
      ASSIGN_OR_RETURN(sums_[i], CountRows(context, deps_.database, relation, parent.to));
    }
  }
  return OkStatus();
}

Status Creation::Export(const Context& context, kv::HeldProtection& protection) {
  ASSIGN_OR_RETURN(std::vector<kv::Span> dropped, SpansDroppedBy(context, deps_.database, manifest_.to));
  rest_ = WithoutSpans(std::move(rest_), std::move(dropped));
  if (parent_ && IsOfWholeCluster(*parent_))  // else some of it may come from the beginning
    rest_ = WithoutUnchanged(context, deps_, rest_, parent_->to, manifest_.to);
  ExportWork work{.manifest_id = manifest_.id, .spans = rest_, .to = manifest_.to, .observer = observer_};
  work.has_objects_between = !manifest_.objects.empty();
  work.start_of = [this](const kv::Span& piece) { return StartOf(piece); };
  work.relations = &relations_;
  work.place = &options_.place;
  work.on_finished = [this](const Context& c, const FinishedPortion& portion) {
    IgnoreError(NotePortion(c, deps_.database, manifest_.id, portion), "an unrecorded portion is only read again");
    return AddSums(portion);
  };
  ASSIGN_OR_RETURN(std::vector<DataObject> objects, ExportToObjects(context, deps_, repository_, work));
  std::ranges::move(objects, std::back_inserter(manifest_.objects));
  std::ranges::sort(manifest_.objects, {}, [](const DataObject& object) { return object.span.start; });
  RETURN_IF_ERROR(protection.Check(context));
  AddTables();
  manifest_.finished_wall_ns = deps_.runtime.clock().WallNowNs();
  return OkStatus();
}

// The lost node was only slow, perhaps: what it has said in the end stays as it is.
Status Creation::Publish(const Context& context) {
  StatusOr<Manifest> made = repository_.FindBackup(context, manifest_.id);
  if (made.status().code() == Code::kNotFound) return RecordAndPublish(context, deps_.database, repository_, manifest_);
  RETURN_IF_ERROR(made.status());
  manifest_ = *std::move(made);
  return OkStatus();
}

void Creation::AddTables() {
  for (size_t i = 0; i < relations_.size(); ++i) {
    const StoredRelation& relation = relations_[i];
    const bool is_covered = std::ranges::any_of(
        manifest_.spans, [&](const kv::Span& span) { return span.Contains(relation.storage.start); });
    if (relation.row_prefix.empty() || relation.is_temporary || !is_covered) continue;
    manifest_.tables.push_back({.id = relation.id.value(),
                                .database = relation.database,
                                .schema = relation.schema,
                                .name = relation.name,
                                .rows = sums_[i].rows,
                                .checksum = sums_[i].checksum});
  }
}

Status Creation::Run(const Context& context, const Manifest* parent, kv::HeldProtection& protection) {
  RETURN_IF_ERROR(Begin(context, parent));
  if (parent) RETURN_IF_ERROR(SumUpParent(context, *parent));
  RETURN_IF_ERROR(Export(context, protection));
  return RecordAndPublish(context, deps_.database, repository_, manifest_);
}

// What the lost node has written counts as if this one had.
Status Creation::TakeFinished(const Context& context) {
  ASSIGN_OR_RETURN(std::vector<FinishedPortion> portions, ReadPortions(context, deps_.database, manifest_.id));
  std::vector<kv::Span> finished;
  for (const FinishedPortion& portion : WithoutOverlaps(std::move(portions))) {
    std::ranges::copy(portion.spans, std::back_inserter(finished));
    std::ranges::copy(portion.objects, std::back_inserter(manifest_.objects));
    RETURN_IF_ERROR(AddSums(portion));
  }
  rest_ = WithoutSpans(manifest_.spans, std::move(finished));
  return OkStatus();
}

Status Creation::GoOn(const Context& context, const UnfinishedBackup& begun, const Manifest* parent,
                      kv::HeldProtection& protection) {
  parent_ = parent;
  manifest_ = begun.manifest;
  ASSIGN_OR_RETURN(relations_, ReadRelations(context, deps_.database, manifest_.to));
  sums_.resize(relations_.size());
  if (parent) RETURN_IF_ERROR(SumUpParent(context, *parent));
  RETURN_IF_ERROR(TakeFinished(context));
  RETURN_IF_ERROR(Export(context, protection));
  return Publish(context);
}

// The newest backup that an incremental one can follow; none if there is none, and the log says why.
StatusOr<std::optional<Manifest>> FindParent(const Context& context, const ServiceDeps& deps,
                                             const CreateOptions& options, Repository& repository) {
  ASSIGN_OR_RETURN(const uint64_t timeline, ReadTimeline(context, deps.database));
  auto backups = repository.ListBackups(context);
  if (backups.status().code() == Code::kDataLoss) {
    deps.log.Warning("the backup is a full one", {{"cause", backups.status()}});
    return std::optional<Manifest>();
  }
  if (!backups.ok()) return backups.status();
  ASSIGN_OR_RETURN(const std::vector<std::string> recorded, ReadRecordedBackups(context, deps.database));
  for (auto backup = backups->rbegin(); backup != backups->rend(); ++backup) {
    const bool can_follow = backup->cluster_id == deps.cluster_id && backup->timeline == timeline &&
                            backup->database == options.database && backup->schema == options.schema &&
                            backup->table == options.table;
    if (!can_follow || (!options.schedule.empty() && backup->schedule != options.schedule)) continue;
    if (std::ranges::count(recorded, backup->id) > 0) return std::optional<Manifest>(std::move(*backup));
    deps.log.Warning("the backup is a full one", {{"cause", "the cluster has no record of writing " + backup->id}});
    return std::optional<Manifest>();
  }
  deps.log.Info("the backup is a full one", {{"cause", "there is no earlier backup of the same objects"}});
  return std::optional<Manifest>();
}

// W4. A backup whose manifest was stored is complete, even if its node saw an error. Incremental backups may already
// depend on it and would be deleted with it.
Status DeleteUnlessPublished(const Context& context, Repository& repository, const std::string& id) {
  const Status found = repository.FindBackup(context, id).status();
  return found.code() == Code::kNotFound ? repository.Delete(context, id) : found;
}

// Cleans up after a failure, unless another node has resumed the backup. What cannot be deleted now is deleted before
// the next backup there.
void Discard(const Context& context, const ServiceDeps& deps, Repository& repository, const std::string& id,
             const std::string& owner) {
  const Context cleaning = context.Detached().WithTimeout(kCleaningTimeout);
  const StatusOr<bool> was_ours = GiveUp<UnfinishedBackup>(cleaning, deps.database, id, owner);
  if (!was_ours.ok() || !*was_ours) return;
  const Status deleted = DeleteUnlessPublished(cleaning, repository, id);
  const bool is_gone = deleted.ok() || deleted.code() == Code::kNotFound;
  if (is_gone) IgnoreError(Forget<UnfinishedBackup>(cleaning, deps.database, id), "the next backup removes the record");
}

// Deletes what lost nodes have left in the location and no other node can resume.
Status DiscardAbandoned(const Context& context, const ServiceDeps& deps, Repository& repository,
                        const std::string& url) {
  ASSIGN_OR_RETURN(const std::vector<UnfinishedBackup> all, ListUnfinished<UnfinishedBackup>(context, deps.database));
  Status kept;  // by a lock of the store: it is tried again before each backup
  for (const UnfinishedBackup& backup : all) {
    if (backup.url != url) continue;
    ASSIGN_OR_RETURN(const bool is_abandoned, IsAbandoned(context, deps.database, backup));
    if (!is_abandoned) continue;
    const std::string& id = backup.manifest.id;
    const Status deleted = DeleteUnlessPublished(context, repository, id);
    if (deleted.code() == Code::kPermissionDenied) {
      kept = deleted;
      continue;
    }
    if (!deleted.ok() && deleted.code() != Code::kNotFound) return deleted;
    RETURN_IF_ERROR(Forget<UnfinishedBackup>(context, deps.database, id));
  }
  return kept;
}

// One that its node can be taken for lost with, and that is now `owner`'s.
StatusOr<std::optional<UnfinishedBackup>> FindBegun(const Context& context, const ServiceDeps& deps,
                                                    const CreateOptions& options, const Manifest* parent,
                                                    Repository& repository, const std::string& owner) {
  ASSIGN_OR_RETURN(const uint64_t timeline, ReadTimeline(context, deps.database));
  ASSIGN_OR_RETURN(const std::vector<UnfinishedBackup> all, ListUnfinished<UnfinishedBackup>(context, deps.database));
  ASSIGN_OR_RETURN(const std::vector<std::string> recorded, ReadRecordedBackups(context, deps.database));
  for (const UnfinishedBackup& backup : all) {
    const Manifest& begun = backup.manifest;
    const bool is_same = backup.url == options.place.address.url && begun.timeline == timeline &&
                         begun.cluster_id == deps.cluster_id && begun.database == options.database &&
                         begun.schema == options.schema && begun.table == options.table &&
                         begun.parent == (parent ? parent->id : "") && begun.schedule == options.schedule &&
                         begun.starts_archive == options.starts_archive;
    // Its node may have been lost at the very end. Its manifest is then stored, or may still arrive.
    if (!is_same || std::ranges::count(recorded, begun.id) > 0 || repository.FindBackup(context, begun.id).ok())
      continue;
    ASSIGN_OR_RETURN(const std::vector<FinishedPortion> portions, ReadPortions(context, deps.database, begun.id));
    const auto some = std::ranges::find_if(portions, [](const auto& portion) { return !portion.objects.empty(); });
    // Also tells whether the passphrase is the same.
    const bool is_readable = some == portions.end() || repository.Read(context, some->objects.front()).ok();
    if (!is_readable) continue;
    ASSIGN_OR_RETURN(const bool is_ours, TakeOver(context, deps.database, backup, owner, deps.lost_after));
    if (is_ours) return std::optional<UnfinishedBackup>(backup);
  }
  return std::optional<UnfinishedBackup>();
}

}  // namespace

StatusOr<Manifest> CreateBackup(const Context& context, const ServiceDeps& deps, const CreateOptions& asked,
                                const Observer& observer) {
  CreateOptions options = asked;
  if (!options.table.empty() && options.database.empty()) options.database = "postgres";
  if (!options.table.empty() && options.schema.empty()) options.schema = "public";
  if (options.table.empty() && !options.schema.empty()) return UnsupportedError("a backup of one schema");
  ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, options.place));
  RETURN_IF_ERROR(repository->CheckPassphrase(context));  // before any row leaves the node
  std::optional<Manifest> parent;
  if (options.incremental) {
    ASSIGN_OR_RETURN(parent, FindParent(context, deps, options, *repository));
  }
  const std::string owner = "backup " + std::to_string(deps.runtime.random().Next());
  const Status cleaned = DiscardAbandoned(context, deps, *repository, options.place.address.url);
  if (!cleaned.ok()) deps.log.Warning("what an unfinished backup has left stays for now", {{"cause", cleaned}});
  std::optional<UnfinishedBackup> begun;
  if (options.resume) {
    ASSIGN_OR_RETURN(begun, FindBegun(context, deps, options, parent ? &*parent : nullptr, *repository, owner));
  }
  while (true) {
    const Manifest* const before = parent ? &*parent : nullptr;
    // Before its moment is chosen: nothing that was there then is removed.
    const Timestamp since = before ? before->to : begun ? begun->manifest.to : deps.database.Now();
    ASSIGN_OR_RETURN(const auto protection, kv::HeldProtection::Begin(context, deps.database, owner, since,
                                                                      kv::kProtectedFor, deps.lost_after / 3));
    Creation creation(deps, options, observer, *repository, owner);
    if (begun) deps.log.Info("a backup goes on that a lost node has begun", {{"backup", begun->manifest.id}});
    const Status status =
        begun ? creation.GoOn(context, *begun, before, *protection) : creation.Run(context, before, *protection);
    if (status.ok()) {
      // W4. A node that has taken the backup over deletes it if it fails, so only the owner may report it as made.
      ASSIGN_OR_RETURN(const bool is_ours,
                       GiveUp<UnfinishedBackup>(context, deps.database, creation.manifest().id, owner));
      if (!is_ours) return AbortedError("another node has resumed the backup");
      IgnoreError(Forget<UnfinishedBackup>(context, deps.database, creation.manifest().id),
                  "the next backup removes the record");
      return creation.manifest();
    }
    if (status.payload<UnansweredManifest>() != nullptr) {
      protection->Leave();  // as if this node were lost: later backups leave the objects until the protection expires
      return status;
    }
    Discard(context, deps, *repository, creation.manifest().id, owner);
    begun.reset();
    const bool is_parent_unusable =
        parent && (status.code() == Code::kFailedPrecondition || status.code() == Code::kOutOfRange);
    if (!is_parent_unusable) return status;
    deps.log.Warning("the backup is a full one", {{"cause", status}, {"since", ShownTime(parent->to)}});
    parent.reset();
  }
}

}  // namespace orrery::backup
