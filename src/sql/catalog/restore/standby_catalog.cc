#include "orrery/sql/catalog/standby_catalog.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/id_counter.h"
#include "orrery/sql/catalog/sequence_holders.h"
#include "sql/catalog/access/catalog_store.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/catalog_txn.h"
#include "sql/catalog/ddl/temporary_ddl.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/backed_up_catalog.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

constexpr Duration kStandbyLockTimeout = 20s;

using StandbyStep = std::function<Status(const DdlContext&)>;

// Without `also`, the transaction is rolled back.
Status RunStandbyStep(const runtime::Context& context, Catalog& catalog, const StandbyStep& step,
                      const StandbyCatalog::Also& also) {
  auto& own = static_cast<CatalogImpl&>(catalog);
  for (;;) {
    const std::unique_ptr<kv::Txn> txn = own.db().Begin({.name = "standby"});
    CatalogTxnImpl changes(own);
    changes.SetTxn(txn.get());
    changes.SetLockTimeout(kStandbyLockTimeout);
    DdlResult ignored;
    Status status = step(changes.MakeDdlContext(context, ignored));
    if (status.ok() && also) status = also(*txn);
    if (status.ok()) status = also ? txn->Commit(context) : txn->Rollback(context);
    if (!status.ok())
      IgnoreError(txn->Rollback(context.Detached().WithTimeout(2s)), "an abandoned transaction expires");
    if (status.ok() && also) changes.OnCommitted(context);
    else changes.OnRolledBack(CatalogTxn::End::kUnknown);  // keeps the rows that were copied ahead
    if (kv::GetError<kv::TxnRetryError>(status) == nullptr || !context.Check().ok()) return status;
  }
}

Status MarkStandby(const DdlContext& ddl, bool is_standby) {
  if (!is_standby) RETURN_IF_ERROR(AdvanceIdCounter(ddl.context, ddl.scope.catalog().db()));
  return AccessWriter(ddl).ChangeCluster([&](ClusterDescriptor& cluster) { cluster.is_standby = is_standby; });
}

template <class Record, class Edit>
StatusOr<std::string> EditedRecord(std::string_view bytes, const Edit& edit) {
  Record record;
  RETURN_IF_ERROR(wire::Decode(bytes, record));
  edit(record);
  return wire::Encode(record);
}

StatusOr<std::string> WithCatalogVersion(std::string_view key, std::string_view value, uint64_t version) {
  if (key != AccessKey()) {
    return EditedRecord<AccessDescriptor>(value, [&](AccessDescriptor& database) {
      database.version = version;
      database.recent.clear();
    });
  }
  return EditedRecord<ClusterDescriptor>(value, [&](ClusterDescriptor& cluster) {
    cluster.version = version;
    cluster.is_standby = true;
  });
}

// Caches adopt only higher versions, so each cluster counts its own.
StatusOr<std::string> AdoptCatalogRecord(const DdlContext& ddl, const std::string& key, const std::string& value) {
  kv::Batch read;
  read.Get(key, kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(ddl.scope.txn()->Run(ddl.context, read));
  CatalogHead own, copied;
  RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(read.responses[0]).value.value_or(""), own));
  RETURN_IF_ERROR(wire::Decode(value, copied));
  return WithCatalogVersion(key, value, std::max(own.version + 1, copied.version));
}

Status AdoptDescriptor(const DdlContext& ddl, const std::string& key, std::optional<std::string>& value) {
  std::string_view rest = std::string_view(key).substr(AllDescriptors().start.size());
  uint64_t id = 0;
  if (!ordered::ReadUint(rest, id)) return DataLossError("malformed key of a descriptor");
  ASSIGN_OR_RETURN(const TablePtr before, ddl.lookup.LoadById(ddl.context, DescriptorId(id)));
  if (before) RETURN_IF_ERROR(ddl.changes.LockOut(ddl.context, *before).Annotate("relation " + before->name()));
  TablePtr after;
  if (value) {
    ASSIGN_OR_RETURN(
        value, EditedRecord<TableDescriptor>(*value, [&](TableDescriptor& copied) {
          copied.version = std::max(copied.version, before ? before->descriptor.version + 1 : 0);
          // Older snapshots would see a part of the rows that were copied ahead.
          const auto spans = CopiedSpansOf(copied), former = before ? CopiedSpansOf(before->descriptor) : spans;
          const bool has_same_rows = before && spans.ok() && former.ok() && *spans == *former;
          copied.rows_since = has_same_rows ? before->descriptor.rows_since : ddl.scope.catalog().db().Now();
        }));
    ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*value));
    after = MakeTable(std::move(descriptor), "");
  }
  if (before || after) ddl.changes.Record({.before = before, .after = after});
  return OkStatus();
}

Status SkipSequenceValues(const DdlContext& ddl, const Table& sequence, uint64_t margin) {
  const std::string key = SequenceKey(sequence.descriptor.storage);
  kv::Batch batch;
  batch.Get(key, kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(ddl.scope.txn()->Run(ddl.context, batch));
  SequenceRecord record;
  const std::optional<std::string>& stored = std::get<kv::GetResponse>(batch.responses[0]).value;
  if (stored) RETURN_IF_ERROR(wire::Decode(*stored, record));
  else record.last = sequence.descriptor.sequence.start;
  const StatusOr<SequenceBlock> rest = NextBlock(sequence, record, UINT64_MAX);
  if (!rest.ok() || rest->count < 10) return OkStatus();
  ASSIGN_OR_RETURN(const SequenceBlock skipped, NextBlock(sequence, record, std::min(margin, rest->count / 10)));
  batch.Clear();
  batch.Put(key, wire::Encode(SequenceRecord{record.epoch + 1, skipped.last, true}));
  return ddl.scope.txn()->Run(ddl.context, batch);
}

Status AbandonOnlineChange(const DdlContext& ddl, const TablePtr& table) {
  TableDescriptor after = table->descriptor;
  DropUnfinishedIndexes(after);
  ++after.version;
  RETURN_IF_ERROR(ddl.changes.LockOut(ddl.context, *table));
  kv::Batch write;
  RETURN_IF_ERROR(DescriptorWriter(ddl).WriteNames(&table->descriptor, &after, write));
  write.Put(DescriptorKey(after.id), ddl.changes.Encode(after));
  ddl.changes.Record({.before = table, .after = MakeTable(std::move(after), table->schema_name)});
  return ddl.scope.txn()->Run(ddl.context, write);
}

}  // namespace

std::vector<kv::Span> CopiedCatalogSpans() {
  return {{kv::TablePrefix(kNamespaceTableId), kv::TablePrefix(kDescriptorTableId.Next())},
          {kv::TablePrefix(kAccessTableId), kv::TablePrefix(kDependencyTableId.Next())}};
}

StatusOr<std::vector<kv::Span>> CopiedSpansOf(const TableDescriptor& relation) {
  std::vector<kv::Span> spans;
  if (relation.temporary || relation.kind == RelationKind::kView) return spans;
  if (kv::IsColdStorage(relation.storage))
    return UnsupportedError("a standby of the cold table \"" + relation.name + "\"")
        .WithHint("Move it to local storage.");
  if (kv::ResidenceOf(relation.storage))
    return UnsupportedError("a standby of a whole cluster with the strict table \"" + relation.name + "\"");
  std::set<uint64_t> numbers{0, relation.primary_index};  // 0 has the values that are stored apart
  for (const IndexDescriptor& index : relation.indexes)
    if (index.state == IndexState::kPublic) numbers.insert(index.number);
  for (const uint64_t number : numbers) {
    std::string prefix(kv::kTableDataStart);
    AppendIndexPrefix(prefix, relation.storage.value(), number);
    spans.push_back({prefix, ordered::PrefixEnd(prefix)});
  }
  return spans;
}

StatusOr<std::string> ComparableRecord(std::string_view key, std::string_view value) {
  if (key.starts_with(AccessKey())) return WithCatalogVersion(key, value, 0);
  if (!AllDescriptors().Contains(key)) return std::string(value);
  return EditedRecord<TableDescriptor>(value, [](TableDescriptor& relation) {
    relation.version = 1;
    relation.rows_since = {};
  });
}

Status StandbyCatalog::BecomeStandby(const Also& also) const {
  return RunStandbyStep(
      context_, catalog_, [](const DdlContext& ddl) { return MarkStandby(ddl, true); }, also);
}

Status StandbyCatalog::Resume(const Also& also) const {
  return RunStandbyStep(
      context_, catalog_, [](const DdlContext& ddl) { return MarkStandby(ddl, false); }, also);
}

Status StandbyCatalog::AwaitWriters() const {
  const auto lock_all = [&](const DdlContext& ddl) -> Status {
    ddl.scope.ExchangeLocking({.mode = TableLockMode::kShare});
    ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl.lookup.ListAllTables(context_));
    std::vector<TablePtr> sequences;
    for (const TablePtr& listed : relations) {
      if (listed->is_view() || listed->descriptor.temporary) continue;
      ASSIGN_OR_RETURN(const TablePtr relation, ddl.lookup.LoadById(context_, listed->id()));
      if (relation) RETURN_IF_ERROR(ddl.changes.LockOut(context_, *relation).Annotate("relation " + listed->name()));
      if (relation && relation->is_sequence()) sequences.push_back(relation);
    }
    // A holder that serves only other nodes has no descriptor lease, and would store its position on the standby.
    CatalogImpl& catalog = ddl.scope.catalog();
    ASSIGN_OR_RETURN(const std::vector<DescriptorId> held, catalog.sequences().ReleaseAll(context_, sequences));
    return catalog.db().RunTxn(context_, "sequence holders", [&](kv::Txn& txn) {
      return ClearSequenceHolders(context_, txn, held, HolderLeases::kMayRun);
    });
  };
  return RunStandbyStep(context_, catalog_, lock_all, nullptr);
}

Status StandbyCatalog::Apply(const CopiedRecords& records, const Also& also) const {
  constexpr size_t kRecordsInBatch = 500;
  bool changes_access = false;
  const auto apply = [&](const DdlContext& ddl) -> Status {
    ddl.scope.ExchangeLocking({.waits_for_jobs = false});
    kv::Batch write;
    for (const auto& [key, copied] : records) {
      std::optional<std::string> value = copied;
      changes_access |= key.starts_with(AccessKey());
      if (AllDescriptors().Contains(key)) RETURN_IF_ERROR(AdoptDescriptor(ddl, key, value));
      if (value && key.starts_with(AccessKey())) {
        ASSIGN_OR_RETURN(value, AdoptCatalogRecord(ddl, key, *value));
      }
      value ? write.Put(key, *value) : write.Delete(key);
      if (write.requests.size() < kRecordsInBatch && key != records.rbegin()->first) continue;
      RETURN_IF_ERROR(ddl.scope.txn()->Run(context_, write));
      write.Clear();
    }
    return OkStatus();
  };
  Status status = RunStandbyStep(context_, catalog_, apply, also);
  if (changes_access) static_cast<CatalogImpl&>(catalog_).AnnounceAccess(kAllDatabases);
  return status;
}

Status StandbyCatalog::Promote(uint64_t margin, const Also& also) const {
  std::set<DescriptorId> temporary;
  const auto promote = [&](const DdlContext& ddl) -> Status {
    ddl.scope.ExchangeLocking({.waits_for_jobs = false});
    ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl.lookup.ListAllTables(context_));
    for (const TablePtr& relation : relations) {
      if (relation->descriptor.temporary) temporary.insert(relation->descriptor.schema);
      else if (relation->descriptor.change) RETURN_IF_ERROR(AbandonOnlineChange(ddl, relation));
      else if (relation->is_sequence() && margin > 0) RETURN_IF_ERROR(SkipSequenceValues(ddl, *relation, margin));
    }
    return MarkStandby(ddl, false);
  };
  RETURN_IF_ERROR(RunStandbyStep(context_, catalog_, promote, also));
  for (const DescriptorId schema : temporary) catalog_.EndTemporary({.id = schema});
  return OkStatus();
}

}  // namespace orrery::sql
