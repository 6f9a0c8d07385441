#include "cold/move_job.h"

#include <openssl/rand.h>

#include "absl/strings/str_cat.h"
#include "orrery/backup/restore_change.h"
#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/loader.h"
#include "orrery/kv/client/protection.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/history.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/online_ddl.h"
#include "orrery/sql/exec/kv_errors.h"

namespace orrery::cold {
namespace {

constexpr int kMoveAttemptsMax = 5;
constexpr Duration kMoveProtection = 10min;
constexpr Duration kMoveLockTimeout = 500ms;  // for which new statements may queue behind the switch
constexpr size_t kMovedBlockBytes = size_t{2} << 20;
constexpr uint64_t kLargeValuesIndex = 0, kRowsIndex = 1;

Status DrawColdSecret(ColdSecret& secret) {
  constexpr int kBytes = 32;
  if (!secret.bytes.empty()) return OkStatus();
  secret.bytes.resize(kBytes);
  return RAND_bytes(reinterpret_cast<unsigned char*>(secret.bytes.data()), kBytes) == 1
             ? OkStatus()
             : InternalError("could not generate a key");
}

}  // namespace

std::string StoredIndexPrefix(DescriptorId storage, uint64_t index) {
  std::string prefix = kv::TablePrefix(storage);
  ordered::AppendUint(prefix, index);
  return prefix;
}

void MoveJob::Run(const runtime::Context& node) {
  const Status status = MoveAll();
  Report("");
  const std::optional<jobs::Job::Outcome> outcome = job_.OutcomeOf(node, status);
  if (!outcome || !ReleaseUnused(node).ok()) return;
  IgnoreError(kv::EndProtection(node, sources_.database, ProtectionName()), "the protection lapses");
  if (job_.Conclude(node, *outcome) && outcome->state == jobs::State::kFailed)
    sources_.log.Error("a table could not be moved", {{"job", job_.record().id}, {"cause", status}});
}

Status MoveJob::MoveAll() {
  RETURN_IF_ERROR(wire::Decode(job_.record().payload, spec_));
  for (runtime::Backoff backoff({1s, 4s});;) {
    Status status = ReleaseUnused(context_);
    if (status.ok() && checkpoint_.done == spec_.tables.size()) return status;
    if (status.ok()) status = MoveNext();
    if (status.ok()) backoff.Reset();
    else if (backoff.failures() + 1 == kMoveAttemptsMax) return status;
    else RETURN_IF_ERROR(job_.AwaitRetry(status, backoff));
  }
}

void MoveJob::Report(const std::string& phase) {
  progress_.phase = phase;
  job_.SetProgress(progress_);
}

Status MoveJob::Save(const runtime::Context& context, const Checkpoint& checkpoint) {
  RETURN_IF_ERROR(sources_.database.RunTxn(
      context, kMoveJobs, [&](kv::Txn& txn) { return job_.Save(context, txn, wire::Encode(checkpoint)); }));
  checkpoint_ = checkpoint;
  return job_.Reload(context);
}

Status MoveJob::ReleaseUnused(const runtime::Context& context) {
  RETURN_IF_ERROR(job_.Reload(context));
  checkpoint_ = {};
  RETURN_IF_ERROR(wire::Decode(job_.record().checkpoint, checkpoint_));
  if (!checkpoint_.unused) return OkStatus();
  // Another checkpoint proves that this node owns the job, and that no switch to the copy can still commit.
  RETURN_IF_ERROR(Save(context, {checkpoint_.done, checkpoint_.unused, checkpoint_.history_ns + 1}));
  // After a recovery, the checkpoint and the catalog may disagree on whether the switch has happened.
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context));
  for (const uint64_t i : {uint64_t{checkpoint_.done} - 1, uint64_t{checkpoint_.done}}) {
    if (i >= spec_.tables.size()) continue;
    ASSIGN_OR_RETURN(const sql::TablePtr table,
                     services::ReadTable(context, sources_.database, *access, spec_.tables[i]));
    if (table && sql::UsesStorage(table->descriptor, checkpoint_.unused)) return Save(context, {checkpoint_.done});
  }
  RETURN_IF_ERROR(sql::KeepStorage(context, sources_.database, checkpoint_.unused, Duration(checkpoint_.history_ns)));
  return Save(context, {checkpoint_.done});
}

Status CheckMayBecomeCold(const sql::Table& table) {
  if (!kv::ResidenceOf(table.descriptor.storage)) return OkStatus();
  return UnsupportedError("moving the strict table " + services::QualifiedName(table) + " to object storage");
}

Status MoveJob::MoveNext() {
  kv::Database& database = sources_.database;
  const bool is_to_cold = !spec_.url.empty();
  ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context_));
  ASSIGN_OR_RETURN(table_, services::ReadTable(context_, database, *access, spec_.tables[checkpoint_.done]));
  if (!table_ || kv::IsColdStorage(table_->descriptor.storage) == is_to_cold)
    return Save(context_, {checkpoint_.done + 1});
  RETURN_IF_ERROR(CheckMayBecomeCold(*table_));
  const sql::SchemaDescriptor* const schema = access->FindSchema(table_->descriptor.schema);
  if (schema == nullptr || table_->descriptor.change)
    return AbortedError("the definition of " + services::QualifiedName(*table_) + " is being changed");
  ASSIGN_OR_RETURN(const DescriptorId id, sources_.catalog.BeginTxn()->online()->NewId(context_));
  copy_ = DescriptorId(id.value() | (is_to_cold ? kv::kColdStorageBit : 0));
  RETURN_IF_ERROR(Save(context_, {checkpoint_.done, copy_}));
  RETURN_IF_ERROR(
      kv::Protect(context_, database, ProtectionName(), database.Now(), kMoveProtection, {table_->descriptor.id})
          .status());
  snapshot_ = protected_at_ = database.Now();
  if (is_to_cold) RETURN_IF_ERROR(Upload());
  else RETURN_IF_ERROR(CopyLocally(kLargeValuesIndex));
  for (const sql::Table::Index& index : std::span(table_->indexes).subspan(is_to_cold ? 1 : 0))
    RETURN_IF_ERROR(CopyLocally(index.descriptor.number));
  for (;;) {
    Report("waiting for a lock on " + services::QualifiedName(*table_));
    RETURN_IF_ERROR(ProtectSnapshot());
    Status status = sql::ToSqlError(Switch(schema->database));
    if (status.sqlstate() != "55P03") return status;
    RETURN_IF_ERROR(context_.runtime().scheduler().SleepFor(context_, 4 * kMoveLockTimeout));
  }
}

Status MoveJob::ProtectSnapshot() {
  RETURN_IF_ERROR(job_.Pace());
  const Timestamp now = sources_.database.Now();
  if (Duration(now.wall_ns - protected_at_.wall_ns) < kMoveProtection / 10) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_held, kv::Protect(context_, sources_.database, ProtectionName(), snapshot_,
                                                    kMoveProtection, {table_->descriptor.id}));
  protected_at_ = now;
  return has_held ? OkStatus() : AbortedError("the snapshot has expired");
}

// `take` receives the keys of the copy.
Status MoveJob::ReadIndex(uint64_t index, const TakePair& take) {
  const std::string from = StoredIndexPrefix(table_->descriptor.storage, index);
  const std::string to = StoredIndexPrefix(copy_, index);
  RETURN_IF_ERROR(kv::CheckCounts(context_, sources_.database, {{from, ordered::PrefixEnd(from)}}));
  std::string key;
  for (std::optional<kv::Span> rest = kv::Span{from, ordered::PrefixEnd(from)}; rest;) {
    Report("copying " + services::QualifiedName(*table_));
    RETURN_IF_ERROR(ProtectSnapshot());
    ASSIGN_OR_RETURN(const kv::ExportedPart part, sources_.database.Export(context_, *rest, {.to = snapshot_}));
    for (auto pair = part.versions.Begin(); pair.Next();) {
      kv::ExportedVersion version;
      if (!kv::DecodeExportedVersion(pair.value(), version)) return DataLossError("malformed version in an export");
      if (!version.value) continue;
      RETURN_IF_ERROR(take(key.assign(to).append(pair.key().substr(from.size())), *version.value));
      progress_.rows_done += index == kRowsIndex ? 1 : 0;
    }
    progress_.bytes_done += part.versions.bytes();
    rest = part.resume;
  }
  return OkStatus();
}

Status MoveJob::CopyLocally(uint64_t index) {
  KvBlock block;
  const auto write = [&] { return kv::LoadAlone(context_, sources_.database, kMoveJobs, std::exchange(block, {})); };
  RETURN_IF_ERROR(ReadIndex(index, [&](std::string_view key, std::string_view value) {
    block.Append(key, value);
    return block.bytes() >= kMovedBlockBytes ? write() : OkStatus();
  }));
  return block.empty() ? OkStatus() : write();
}

Status MoveJob::Upload() {
  kv::Database& database = sources_.database;
  ASSIGN_OR_RETURN(const ColdSecret secret,
                   services::EditClusterRecord<ColdSecret>(context_, database, kColdSecret, &DrawColdSecret));
  // Clusters may share a bucket.
  const std::string name =
      absl::StrCat("cold/", table_->id().value(), "-", absl::Hex(context_.runtime().random().Next()), "/");
  ColdFolder folder{copy_, table_->id(), job_.record().id, spec_.url, name};
  RETURN_IF_ERROR(services::PutClusterRecord(context_, database, folder.name(), folder));
  const ColdAnchor place{folder.url, folder.folder, secret.bytes};
  const uint64_t rows_before = progress_.rows_done;
  kv::Batch anchors;
  for (const uint64_t index : {kLargeValuesIndex, kRowsIndex}) {
    ColdIndexWriter writer(context_, objects_, place);
    RETURN_IF_ERROR(ReadIndex(index, std::bind_front(&ColdIndexWriter::Add, &writer)));
    ASSIGN_OR_RETURN(const std::string anchor, writer.Finish());
    anchors.Put(StoredIndexPrefix(copy_, index), anchor);
    folder.bytes += writer.stored_bytes();
  }
  folder.rows = progress_.rows_done - rows_before;
  anchors.Put(kv::ClusterKey(folder.name()), wire::Encode(folder));
  return database.RunTxn(context_, kMoveJobs, [&](kv::Txn& txn) -> Status {
    kv::Batch write = anchors;
    RETURN_IF_ERROR(txn.Run(context_, write));
    return job_.Save(context_, txn, wire::Encode(checkpoint_));  // a former owner's objects may be deleted by now
  });
}

// Under the table's lock, the clock is above the commits of all its writers.
Status MoveJob::CheckUnchanged(const sql::Table& now) {
  bool is_same = now.descriptor.version == table_->descriptor.version;
  const DescriptorId storage = now.descriptor.storage;
  const kv::ExportOptions since{snapshot_, sources_.database.Now()};
  for (std::optional<kv::Span> rest = kv::Span{kv::TablePrefix(storage), kv::TablePrefix(storage.Next())};
       rest && is_same;) {
    ASSIGN_OR_RETURN(const kv::ExportedPart part, sources_.database.Export(context_, *rest, since));
    is_same = part.versions.empty();
    rest = part.resume;
  }
  return is_same ? OkStatus()
                 : AbortedError(services::QualifiedName(*table_) + " was changed while it was being copied");
}

Status MoveJob::Switch(DescriptorId database) {
  const backup::ServiceDeps deps{context_.runtime(), sources_.database, sources_.catalog, sources_.log};
  backup::RestoreChange change(context_, deps);
  change.KeepStorages();
  change.catalog().SetDatabase(database);
  change.catalog().SetLockTimeout(kMoveLockTimeout);
  const auto edit = [&](const sql::Table& before, sql::TableDescriptor& after) {
    after.storage = copy_;
    after.rows_since = change.txn().read_timestamp();
    return CheckUnchanged(before);
  };
  // Not through RestoreChange::Run, whose retry would erase the copy and then use it.
  change.txn().BeginStatement();
  RETURN_IF_ERROR(change.catalog().FindAccess(context_).status());
  RETURN_IF_ERROR(
      change.catalog().online()->Change(context_, table_->id(), sql::TableLockMode::kAccessExclusive, edit).status());
  const Checkpoint next{checkpoint_.done + 1, table_->descriptor.storage, sql::HistoryOf(table_->descriptor).count()};
  RETURN_IF_ERROR(job_.Save(context_, change.txn(), wire::Encode(next)));
  RETURN_IF_ERROR(change.Commit());
  sources_.log.Event("a table was moved", {{"table", services::QualifiedName(*table_)},
                                           {"to", spec_.url.empty() ? "local storage" : spec_.url}});
  return OkStatus();
}

}  // namespace orrery::cold
