#include "backup/restore_job.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>

#include "backup/last_presence.h"
#include "backup/store_failure.h"
#include "orrery/backup/archive.h"
#include "orrery/backup/corrected_entries.h"
#include "orrery/backup/objects.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/counter.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/sequence_holders.h"

namespace orrery::backup {

namespace {

constexpr size_t kSchemaNameBytesMax = 63;  // SQL truncates a longer name, and could not refer to the schema
// Once it has begun to read, an outage of the store does not end it: it goes on where it was.
constexpr Duration kPatience = std::chrono::minutes(30);

// The catalog's tables that are restored (docs/formats/catalog.md): not leases, locks and notifications.
std::vector<kv::Span> CatalogSpans() {
  const auto tables = [](uint64_t first, uint64_t last) {
    return kv::Span{kv::TablePrefix(DescriptorId(first)), kv::TablePrefix(DescriptorId(last + 1))};
  };
  return {tables(2, 3), tables(6, 8)};
}

std::string NameOf(const sql::Table& table) { return table.schema_name + "." + table.name(); }

// What does not pass is better than nothing to whoever has nothing else.
Status WithWayOut(const Status& checked) {
  const bool is_found = checked.code() == Code::kDataLoss || checked.sqlstate() == "23503";
  return is_found ? checked.WithHint("Use --no-verify to restore it without this check.") : checked;
}

bool HasAllOf(const Manifest& manifest, const kv::Span& span) {
  std::vector<kv::Span> spans = manifest.spans;
  std::sort(spans.begin(), spans.end(), [](const kv::Span& a, const kv::Span& b) { return a.start < b.start; });
  std::string covered = span.start;
  for (const kv::Span& part : spans)
    if (part.start <= covered && covered < part.end) covered = part.end;
  return covered >= span.end;
}

std::string Counted(uint64_t rows) { return std::to_string(rows) + " rows"; }

bool MayHaveStaleEntries(const std::vector<Manifest>& chain) {
  return std::ranges::none_of(chain,
                              [](const Manifest& one) { return one.entries_version >= uint32_t(kLatestResults); });
}

// Earlier versions archived the move of a table to cold storage as its anchor, without its rows.
Status CheckHasColdRows(const runtime::Context& context, Repository& repository, const std::vector<Manifest>& chain,
                        const sql::RestoredStorage& storage, Timestamp to) {
  if (!kv::IsColdStorage(storage.from_storage)) return OkStatus();
  std::string anchor = storage.from_prefix;
  ordered::AppendUint(anchor, storage.table->descriptor.primary_index);
  ASSIGN_OR_RETURN(const KvBlock found,
                   ChainReader::Create(repository, chain, {anchor, anchor + '\0'}, to)->Next(context));
  if (found.empty()) return OkStatus();
  return DataLossError("the archive lacks the rows of table " + NameOf(*storage.table) +
                       " from its move to cold storage until the next backup");
}

}  // namespace

// ---- what there is to read

StatusOr<Timestamp> RestoreJob::EndOfChain() const {
  const Timestamp to = options_.to;
  if (to.IsZero() || (!options_.place.cluster.empty() && options_.place.cluster != deps_.cluster_id)) return to;
  ASSIGN_OR_RETURN(const ArchiveStatus archive, ReadArchiveStatus(context_, deps_.database));
  if (archive.url != options_.place.address.url || to <= archive.watermark || archive.quiet_until < to) return to;
  // A backup from the idle period comes first: it may be the one that is to be tested, or the only one left.
  const StatusOr<std::vector<Manifest>> backups = repository_.ListBackups(context_);
  // FindChain can do without a manifest that is corrupt or of a later format.
  if (IsCorruptObject(backups.status()) || backups.status().code() == Code::kUnimplemented) return archive.watermark;
  RETURN_IF_ERROR(backups.status());
  Timestamp end = archive.watermark;
  for (const Manifest& backup : *backups) {
    if (backup.cluster_id == deps_.cluster_id && IsOfWholeCluster(backup) && backup.to <= to)
      end = std::max(end, backup.to);
  }
  return end;
}

Status RestoreJob::FindChain() {
  ASSIGN_OR_RETURN(const Timestamp end, EndOfChain());
  StatusOr<std::vector<Manifest>> found = repository_.FindChain(context_, end);
  // After a switchover, the other cluster continues in the same location.
  const auto all = options_.place.cluster.empty() ? repository_.ListBackups(context_) : std::vector<Manifest>();
  const bool is_latest = found.ok() && !found->empty() && end.IsZero();
  const Manifest* other = nullptr;
  for (size_t i = 0; all.ok() && i < all->size(); ++i)  // FindChain reports the errors that matter
    if (end.IsZero() || (*all)[i].to <= end) other = &(*all)[i];
  if (other != nullptr && other->cluster_id != deps_.cluster_id &&
      std::ranges::count(*all, deps_.cluster_id, &Manifest::cluster_id) > 0) {
    const std::string choice = "--of-cluster " + other->cluster_id;
    if (found.status().code() == Code::kOutOfRange) return found.status().WithHint("Try " + choice + ".");
    if (is_latest && other->to > found->back().to)
      made_notices_.push_back("another cluster has newer data in this location: see " + choice);
  }
  ASSIGN_OR_RETURN(chain_, std::move(found));
  if (chain_.empty()) return NotFoundError("there is no backup");
  to_ = options_.to.IsZero() ? chain_.back().to : options_.to;
  const Manifest& first = chain_.front();
  const std::string wanted = options_.database.empty() ? "postgres" : options_.database;
  const bool is_there = IsOfWholeCluster(first) || !options_.table.empty() ||
                        (first.table.empty() && !options_.to_database.empty() && first.database == wanted);
  if (is_there) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000", "backup " + first.id + " has " + ExtentName(first) + " alone")
      .WithHint("Specify what to restore, and under which name.");
}

// What a backup's parent lacks is in the backup from its beginning, and in all that follow.
Status RestoreJob::CheckCovered(const kv::Span& span) const {
  bool is_covered = false;
  for (const Manifest& manifest : chain_) {
    const bool covers = HasAllOf(manifest, span);
    if (!covers && (is_covered || &manifest == &chain_.back()))
      return DataLossError("backup " + manifest.id + " has a gap in what is to be restored");
    is_covered = covers;
  }
  return OkStatus();
}

Status RestoreJob::ReadCatalog() {
  Tell("reading the catalog");
  for (const kv::Span& span : CatalogSpans()) {
    RETURN_IF_ERROR(CheckCovered(span));
    const std::unique_ptr<ChainReader> reader = ChainReader::Create(repository_, chain_, span, to_);
    while (true) {
      ASSIGN_OR_RETURN(const KvBlock records, reader->Next(context_));
      if (records.empty()) break;
      image_.records.AppendBlock(records);
    }
  }
  return OkStatus();
}

// ---- the objects

Status RestoreJob::ChooseDatabase(sql::CatalogTxn& catalog) const {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, catalog.FindAccess(context_));
  const sql::DatabaseDescriptor* const database = access->FindDatabase(command_.database);
  if (database == nullptr) {
    return Status(Code::kNotFound, "3D000", "database \"" + command_.database + "\" does not exist")
        .WithHint("Create the database before restoring the table.");
  }
  catalog.SetDatabase(database->id);
  return OkStatus();
}

void RestoreJob::SetCommand() {
  command_.image = &image_;
  command_.to_schema = options_.to_schema;
  command_.to_name = options_.to_name;
  command_.dry_run = options_.dry_run;
  if (!options_.table.empty()) {
    command_.database = options_.database.empty() ? "postgres" : options_.database;
    command_.schema = options_.schema.empty() ? "public" : options_.schema;
    command_.table = options_.table;
  } else if (!options_.to_database.empty()) {
    command_.database = options_.database.empty() ? "postgres" : options_.database;
    command_.to_database = options_.to_database;
  }
}

Status RestoreJob::MakeDatabase() {
  RestoreChange change(context_, deps_);
  sql::RestoreCommand command = command_;
  command.makes_database = true;
  RETURN_IF_ERROR(change.Run([&]() -> Status {
    sql::RestoreResult result;
    RETURN_IF_ERROR(change.catalog().Restore(context_, command, result));
    for (const std::string& notice : result.notices)  // the transaction may be retried
      if (std::ranges::count(made_notices_, notice) == 0) made_notices_.push_back(notice);
    ASSIGN_OR_RETURN(const sql::AccessPtr access, change.catalog().FindAccess(context_));
    const sql::DatabaseDescriptor& database = *access->FindDatabase(command_.to_database);
    return progress_->NoteDatabase(context_, change.txn(), database.name, database.id);
  }));
  return change.Commit();
}

// In a short transaction of its own: every change of roles, privileges or schemas waits for it.
Status RestoreJob::ProvideSchema() {
  const std::string& name = command_.to_schema.empty() ? command_.schema : command_.to_schema;
  RestoreChange change(context_, deps_);
  sql::CatalogTxn& catalog = change.catalog();
  RETURN_IF_ERROR(ChooseDatabase(catalog));
  ASSIGN_OR_RETURN(const sql::AccessPtr before, catalog.FindAccess(context_));
  const bool is_system =
      name.starts_with("pg_") || std::ranges::count(sql::kSystemSchemas, name, &sql::Schema::name) > 0;
  if (is_system || before->FindSchema(catalog.database(), name) != nullptr) return OkStatus();
  if (name.size() > kSchemaNameBytesMax)
    return {Code::kInvalidArgument, "42622", "schema name \"" + name + "\" is too long"};
  made_notices_.push_back("schema " + name + (options_.dry_run ? " would be created" : " was created"));
  if (options_.dry_run) return OkStatus();
  RETURN_IF_ERROR(change.Run([&]() -> Status {
    sql::DdlResult result;
    RETURN_IF_ERROR(catalog.RunDdl(context_, sql::CreateRestoredSchema(name), result));
    ASSIGN_OR_RETURN(const sql::AccessPtr after, catalog.FindAccess(context_));
    const sql::SchemaDescriptor* const schema = after->FindSchema(catalog.database(), name);
    if (result.skipped || schema == nullptr) return OkStatus();  // another session was faster
    return progress_->NoteSchema(context_, change.txn(), schema->schema);
  }));
  return change.Commit();
}

Status RestoreJob::MakeObjects(RestoreChange& change) {
  if (!command_.table.empty()) RETURN_IF_ERROR(ChooseDatabase(change.catalog()));
  Tell("making tables");
  RETURN_IF_ERROR(change.Run([&] {
    made_ = {};
    return change.catalog().Restore(context_, command_, made_);
  }));
  for (const sql::RestoredStorage& storage : made_.storages) copies_.emplace_back(storage);
  std::sort(copies_.begin(), copies_.end(),
            [](const StorageCopy& a, const StorageCopy& b) { return a.storage.from_prefix < b.storage.from_prefix; });
  return OkStatus();
}

// ---- their rows

bool RestoreJob::IsSteppedOver(const kv::Span& gap) const {
  const auto is_inside = [&](const DataObject& object) {
    return gap.start <= object.span.start && object.span.end <= gap.end;
  };
  return std::any_of(chain_.begin(), chain_.end(), [&](const Manifest& manifest) {
    return std::any_of(manifest.objects.begin(), manifest.objects.end(), is_inside);
  });
}

// Neighbours in one go, as small storages share objects.
std::vector<kv::Span> RestoreJob::SpansToRead() const {
  std::vector<kv::Span> out;
  for (const StorageCopy& copy : copies_) {
    const std::string& prefix = copy.storage.from_prefix;
    if (out.empty() || (!IsWholeCluster() && IsSteppedOver({out.back().end, prefix}))) out.push_back({prefix, {}});
    out.back().end = ordered::PrefixEnd(prefix);
  }
  return out;
}

Status RestoreJob::CopyRows() {
  const std::vector<kv::Span> spans = SpansToRead();
  for (const StorageCopy& copy : copies_)
    RETURN_IF_ERROR(CheckCovered({copy.storage.from_prefix, ordered::PrefixEnd(copy.storage.from_prefix)}));
  if (progress_) RETURN_IF_ERROR(NoteStorages());
  LogStep("storage IDs recorded");
  const auto is_table = [](const StorageCopy& copy) { return !copy.storage.table->is_sequence(); };
  const auto tables = std::ranges::count_if(copies_, is_table);
  const std::string phase = (options_.dry_run ? "reading " : "loading ") +
                            (tables == 1 ? "table " + NameOf(*std::ranges::find_if(copies_, is_table)->storage.table)
                                         : std::to_string(tables) + " tables");
  runtime::Mutex mutex{"restore_progress"};
  return Rows().Load(spans, progress_.get(), [&](Progress progress) {
    progress.phase = phase;
    {
      const runtime::MutexLock lock(mutex);
      if (progress.bytes_done >= shown_.bytes_done) shown_ = progress;
    }
    if (observer_) observer_(progress);
  });
}

// ---- how far it is, for whoever goes on

std::string RestoreJob::Describe(Timestamp to) const {
  RestoreOptions what = options_;  // without secrets, and without what makes no difference to the rows
  what.place = {.address = {.url = options_.place.address.url}, .passphrase = {}};
  what.to = to;
  what.verify = true;
  const Manifest& last = chain_.back();
  // Older releases load the rows of a database without translating them, so neither can continue the other's work.
  return wire::Encode(what) + " of " + last.cluster_id + " " + std::to_string(last.timeline) +
         (options_.to_database.empty() ? "" : " translated");
}

Status RestoreJob::UseInterruptedTime() {
  if (!options_.to.IsZero() || options_.dry_run) return OkStatus();
  ASSIGN_OR_RETURN(const auto all, ListUnfinished<UnfinishedRestore>(context_, deps_.database));
  const std::string command = Describe({});
  for (const UnfinishedRestore& other : all) {
    if (other.command != command || other.owner.empty() || other.to == to_) continue;
    ASSIGN_OR_RETURN(const bool is_abandoned, IsAbandoned(context_, deps_.database, other));
    StatusOr<std::vector<Manifest>> chain = repository_.FindChain(context_, other.to);
    if (chain.status().code() == Code::kUnavailable) return chain.status();
    if (is_abandoned || !chain.ok()) continue;  // its backup may have been deleted
    chain_ = *std::move(chain);
    to_ = other.to;
    made_notices_.push_back("an interrupted restore was resumed, so the data is as of " + ShownTime(to_) +
                            " although the location has newer data");
    break;
  }
  return OkStatus();
}

Status RestoreJob::BeginProgress() {
  UnfinishedRestore wanted{
      .url = options_.place.address.url, .what = Describe(to_), .command = Describe(options_.to), .to = to_};
  const auto wait = [this] { Tell("waiting for a node that restores the same"); };
  ASSIGN_OR_RETURN(progress_, RestoreProgress::Begin(context_, deps_, std::move(wanted), wait));
  LogStep("recorded");
  for (const UnfinishedRestore::Storage& storage : progress_->restore().storages)
    command_.storages[storage.from] = storage.to;
  return OkStatus();
}

Status RestoreJob::NoteStorages() {
  std::vector<UnfinishedRestore::Storage> storages;
  storages.reserve(copies_.size());
  for (const StorageCopy& copy : copies_) storages.push_back({copy.storage.from_storage, copy.storage.to_storage});
  return progress_->NoteStorages(context_, std::move(storages));
}

// What has stopped it may pass: another try can go on.
bool RestoreJob::IsInterrupted(const Status& status) const {
  return status.code() == Code::kUnavailable || (deps_.is_stopping && deps_.is_stopping());
}

// ---- whether they are right

Status RestoreJob::CheckSource() const {
  const Manifest* known = nullptr;
  for (const Manifest& manifest : chain_)
    if (manifest.to == to_ && !manifest.tables.empty()) known = &manifest;
  for (const StorageCopy& copy : copies_) {
    const sql::Table& table = *copy.storage.table;
    RETURN_IF_ERROR(CheckHasColdRows(context_, repository_, chain_, copy.storage, to_));
    RETURN_IF_ERROR(CheckEntryCounts(table, copy.read, MayHaveStaleEntries(chain_)));
    if (known == nullptr || table.is_sequence()) continue;
    const auto is_it = [&](const TableTotals& totals) { return totals.id == copy.storage.from.value(); };
    const auto totals = std::find_if(known->tables.begin(), known->tables.end(), is_it);
    if (totals == known->tables.end()) continue;
    const StorageTotals::OfIndex& rows = copy.read.rows();
    if (totals->rows == rows.count && totals->checksum == rows.checksum) continue;
    return DataLossError("table " + NameOf(table) + " was backed up with " + Counted(totals->rows) + ", and " +
                         Counted(rows.count) + (totals->rows == rows.count ? " of other values" : "") +
                         " were restored");
  }
  return OkStatus();
}

Status RestoreJob::CheckResult(RestoreChange& change) {
  Tell("checking rows");
  RETURN_IF_ERROR(Rows().ReadBack([this] {
    if (observer_) observer_(shown_);
  }));
  for (const StorageCopy& copy : copies_) {
    const sql::Table& table = *copy.storage.table;
    Tell("checking table " + NameOf(table));
    const StorageTotals& result = copy.stored;
    // The checksums of the rows that an earlier attempt has translated are not known.
    const auto has_all = [&](const StorageTotals& totals) {
      constexpr auto kCount = &StorageTotals::OfIndex::count;
      return std::ranges::equal(totals.indexes(), copy.read.indexes(), {}, kCount, kCount);
    };
    const StorageTotals& written = copy.storage.translator ? copy.translated : copy.read;
    if (has_all(written) ? result.indexes() != written.indexes() : !has_all(result))
      return DataLossError("table " + NameOf(table) + " differs after the restore from what was read from the backup");
    if (!deps_.check_table) continue;
    ASSIGN_OR_RETURN(const sql::AccessPtr access, change.catalog().FindAccess(context_));
    if (const auto* const home = access->FindDatabase(copy.storage.database)) change.catalog().SetDatabase(home->id);
    RETURN_IF_ERROR(deps_.check_table(context_, change.catalog(), copy.storage.table, MayHaveStaleEntries(chain_)));
  }
  return OkStatus();
}

// ---- what others see

Status RestoreJob::CompleteTable(RestoreChange& change) {
  sql::RestoreCommand command = command_;
  command.made = &made_;
  sql::RestoreResult result;
  Status failure;
  const auto complete = [&] {
    result = {};
    change.catalog().SetLockTimeout(20s);
    return change.catalog().Restore(context_, command, result);
  };
  RETURN_IF_ERROR(change.Try(complete, failure));
  if (failure.ok()) made_.notices.insert(made_.notices.end(), result.notices.begin(), result.notices.end());
  // Hours of loading do not depend on a table that somebody else uses just now.
  if (!failure.ok())
    made_.notices.push_back("foreign keys, rules, and defaults of other sequences: " + std::string(failure.message()));
  return OkStatus();
}

Status RestoreJob::Publish(RestoreChange& change) {
  Tell("publishing");
  RETURN_IF_ERROR(change.Run([&]() -> Status {  // a statement that begins now sees all rows, and commits above them
    for (const StorageCopy& copy : copies_) {
      if (copy.read.rows().count == 0 || copy.storage.table->is_sequence()) continue;
      RETURN_IF_ERROR(change.catalog().NoteRowsBeside(context_, *copy.storage.table));
    }
    if (!IsWholeCluster()) return OkStatus();
    kv::Batch write;
    write.Put(kv::ClusterKey(kTimelineRecord), kv::EncodeCounter(chain_.back().timeline + 1));
    return change.txn().Run(context_, write);
  }));
  if (!command_.table.empty()) RETURN_IF_ERROR(CompleteTable(change));
  std::vector<DescriptorId> sequences;
  for (const StorageCopy& copy : copies_)
    if (copy.storage.table->is_sequence()) sequences.push_back(copy.storage.to_storage);
  RETURN_IF_ERROR(change.Run(
      [&] { return sql::ClearSequenceHolders(context_, change.txn(), sequences, sql::HolderLeases::kNone); }));
  // Last, as others who restore read this record, too.
  RETURN_IF_ERROR(change.Run([&] { return progress_->Finish(context_, change.txn()); }));
  LogStep("ready to commit");
  return change.Commit();
}

StatusOr<RestoreReport> RestoreJob::RestoreAll() {
  const bool makes_database = !command_.to_database.empty() && progress_ && progress_->restore().database.empty();
  if (makes_database) RETURN_IF_ERROR(MakeDatabase());
  if (!command_.table.empty()) RETURN_IF_ERROR(ProvideSchema());
  LogStep("database and schema exist");
  RestoreChange change(context_, deps_);
  return Fill(change);
}

StatusOr<RestoreReport> RestoreJob::Fill(RestoreChange& change) {
  RETURN_IF_ERROR(MakeObjects(change));
  if (progress_) change.KeepStorages();
  LogStep("tables created");
  RETURN_IF_ERROR(CopyRows());
  LogStep("rows loaded");
  if (options_.verify) RETURN_IF_ERROR(WithWayOut(CheckSource()));
  if (options_.dry_run) {
    if (!command_.table.empty()) RETURN_IF_ERROR(CompleteTable(change));
    return Report();
  }
  if (options_.verify) RETURN_IF_ERROR(WithWayOut(CheckResult(change)));
  RETURN_IF_ERROR(Publish(change));
  LogStep("committed");
  return Report();
}

RestoreReport RestoreJob::Report() {
  RestoreReport report{.to = to_, .notices = std::move(made_notices_)};
  for (const std::string& notice : made_.notices)  // both steps of a database's restore may have found it
    if (std::ranges::count(report.notices, notice) == 0) report.notices.push_back(notice);
  for (const Manifest& manifest : chain_) report.manifests.push_back(manifest.id);
  for (const StorageCopy& copy : copies_) {
    const sql::Table& table = *copy.storage.table;
    if (table.is_sequence()) continue;
    const StorageTotals::OfIndex& rows = copy.read.rows();
    report.tables.push_back({.id = table.id().value(),
                             .database = copy.storage.database,
                             .schema = table.schema_name,
                             .name = table.name(),
                             .rows = rows.count,
                             .checksum = rows.checksum});
  }
  return report;
}

StatusOr<RestoreReport> RestoreJob::Run() {
  const runtime::Clock& clock = deps_.runtime.clock();
  const MonoTime started = clock.MonoNow();
  RETURN_IF_ERROR(FindChain());
  RETURN_IF_ERROR(UseInterruptedTime());
  RETURN_IF_ERROR(ReadCatalog());
  repository_.SetPatience(kPatience);
  SetCommand();
  if (!options_.dry_run) RETURN_IF_ERROR(BeginProgress());
  StatusOr<RestoreReport> report = RestoreAll();
  if (report.ok()) {
    report->duration_ns = (clock.MonoNow() - started).count();
  } else if (progress_) {
    if (IsInterrupted(report.status())) {
      progress_->Leave();
      return report.status().WithHint("To resume the restore, run the same command on any node within twelve hours.");
    }
    progress_->Discard(context_);
  }
  const Status status = report.status();
  const auto* const absent = status.payload<sql::AbsentRelation>();
  if (absent == nullptr) return report;
  const StatusOr<Timestamp> last = LastPresenceOf(context_, repository_, chain_, absent->name_key, to_);
  if (!last.ok() || last->IsZero()) return status.WithHint("Choose the time of an earlier backup with --to.");
  return status.WithHint("To restore its last state, add --to '" + ShownTime(*last) + "'.");
}

// ---- progress

void RestoreJob::LogStep(std::string_view step) const {
  if (progress_) deps_.log.Info("a restore has completed a step", {{"step", step}});
}

void RestoreJob::Tell(std::string phase) {
  shown_.phase = std::move(phase);
  if (observer_) observer_(shown_);
}

}  // namespace orrery::backup
