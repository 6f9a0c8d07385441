// Temporary tables: a schema that only its session sees, and what the end of a transaction or of the session does to
// it.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/catalog/ddl/dependents.h"

namespace orrery::sql {

// Whether the schema is the session's own, made or not.
bool CatalogTxnBase::IsTemporary(std::string_view schema) const {
  return temporary_ != nullptr && (schema == "pg_temp" || schema == temporary_->name);
}

bool CatalogTxnImpl::HasTemporary(std::string_view relation) const {
  if (temporary_ == nullptr || !temporary_->id) return false;
  TablePtr own;
  if (OwnChange(temporary_->id, relation, own) != nullptr) return own != nullptr;
  return temporary_->relations.contains(relation);
}

void CatalogTxnImpl::NoteTemporaryUse(const Table& table) {
  if (!table.descriptor.temporary || temporary_ == nullptr || table.descriptor.schema != temporary_->id) return;
  used_temporary_ = true;
  if (table.descriptor.on_commit == OnCommit::kDeleteRows) temporary_->to_empty.insert(table.id());
}

StatusOr<std::string> CatalogTxnImpl::TemporaryForCreation(const runtime::Context& context) {
  RETURN_IF_ERROR(CheckHasNames());
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (!(DatabasePrivileges(*access, role_, database_).held & privilege::kTemporary)) {
    const DatabaseDescriptor* const database = access->FindDatabase(database_);
    return Status(Code::kPermissionDenied, "42501",
                  "permission denied to create temporary tables in database \"" +
                      (database != nullptr ? database->name : "") + "\"");
  }
  if (!temporary_->id) {
    ASSIGN_OR_RETURN(temporary_->id, NewId(context));
  }
  RETURN_IF_ERROR(catalog_.temporaries().Note(context, *txn_, temporary_->id));
  return temporary_->name;
}

void CatalogTxnImpl::AdoptTemporary() {
  if (temporary_ == nullptr || !temporary_->id) return;
  const auto is_its = [&](const TablePtr& table) { return table && table->descriptor.schema == temporary_->id; };
  for (const Change& change : changes_) {
    if (is_its(change.before)) {
      temporary_->relations.erase(change.before->name());
      temporary_->to_drop.erase(change.before->id());
    }
    if (!is_its(change.after)) continue;
    temporary_->relations.insert(change.after->name());
    if (change.after->descriptor.on_commit == OnCommit::kDrop) temporary_->to_drop.insert(change.after->id());
  }
}

// Tables first: their sequences may be asked by them alone.
Status CatalogTxnImpl::DropTemporaries(const runtime::Context& context, const std::vector<DescriptorId>& relations) {
  std::vector<TablePtr> found;
  for (const DescriptorId id : relations) {
    ASSIGN_OR_RETURN(TablePtr table, LoadById(context, id));
    if (table) found.push_back(std::move(table));
  }
  std::stable_partition(found.begin(), found.end(), [](const TablePtr& table) { return !table->is_sequence(); });
  for (const TablePtr& table : found) {
    ASSIGN_OR_RETURN(const TablePtr present, LoadById(context, table->id()));
    if (!present) continue;
    const std::vector<TablePtr> going{present};
    ASSIGN_OR_RETURN(const std::vector<TablePtr> owned, Owned(context, going));
    Dependents dependents(*this, context, true);
    RETURN_IF_ERROR(present->is_sequence() ? dependents.AddOfSequences(going) : dependents.AddOfRelations(going));
    RETURN_IF_ERROR(dependents.AddOfSequences(owned));
    DdlResult untold;
    RETURN_IF_ERROR(dependents.Drop("", untold));
    ASSIGN_OR_RETURN(const TablePtr left, LoadById(context, present->id()));  // as its dependents have left it
    RETURN_IF_ERROR(Drop(context, left));
    RETURN_IF_ERROR(DropSequences(context, owned));
  }
  return OkStatus();
}

Status CatalogTxnImpl::EmptyTemporaries(const runtime::Context& context, const std::vector<DescriptorId>& tables) {
  for (const DescriptorId id : tables) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, id));
    if (!table) continue;
    TableDescriptor descriptor = table->descriptor;
    ASSIGN_OR_RETURN(descriptor.storage, NewId(context));
    RETURN_IF_ERROR(Replace(context, table, std::move(descriptor), Storage::kEmpty).status());
  }
  return OkStatus();
}

Status CatalogImpl::RunChange(const runtime::Context& context, std::string_view name, TemporarySchema* temporary,
                              const std::function<Status(CatalogTxnImpl&, kv::Txn&)>& body) {
  std::unique_ptr<CatalogTxnImpl> changes;
  const Status status = db_.RunTxn(context, name, [&](kv::Txn& txn) {
    if (changes) changes->OnRolledBack(CatalogTxn::End::kRolledBack);
    changes = std::make_unique<CatalogTxnImpl>(*this);
    changes->SetTxn(&txn);
    changes->SetTemporary(temporary);
    return body(*changes, txn);
  });
  if (!changes) return status;
  if (status.ok()) changes->OnCommitted(context);
  else changes->OnRolledBack(CatalogTxn::End::kUnknown);
  return status;
}

Status CatalogImpl::SettleTemporary(const runtime::Context& context, TemporarySchema& schema) {
  const std::vector<DescriptorId> dropped(schema.to_drop.begin(), schema.to_drop.end());
  std::vector<DescriptorId> emptied(schema.to_empty.begin(), schema.to_empty.end());
  std::erase_if(emptied, [&](DescriptorId id) { return schema.to_drop.contains(id); });
  if (dropped.empty() && emptied.empty()) return OkStatus();
  RETURN_IF_ERROR(RunChange(context, "on commit", &schema, [&](CatalogTxnImpl& changes, kv::Txn&) -> Status {
    RETURN_IF_ERROR(changes.DropTemporaries(context, dropped));
    return changes.EmptyTemporaries(context, emptied);
  }));
  schema.to_drop.clear();
  schema.to_empty.clear();
  return OkStatus();
}

Status CatalogImpl::DropSchemaOfSession(const runtime::Context& context, DescriptorId schema) {
  return RunChange(context, "drop temporary tables", nullptr, [&](CatalogTxnImpl& changes, kv::Txn& txn) -> Status {
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, changes.ListAllTables(context));
    std::vector<DescriptorId> relations;
    for (const TablePtr& table : tables)
      if (table->descriptor.schema == schema) relations.push_back(table->id());
    RETURN_IF_ERROR(changes.DropTemporaries(context, relations));
    kv::Batch write;
    write.Delete(TemporarySchemas::RecordKey(schema));
    return txn.Run(context, write);
  });
}

Status CatalogImpl::DropTemporary(const runtime::Context& context, TemporarySchema& schema) {
  if (!schema.id) return OkStatus();
  RETURN_IF_ERROR(DropSchemaOfSession(context, schema.id));
  temporaries_.Forget(schema.id);
  schema.id = {};
  schema.relations.clear();
  schema.to_drop.clear();
  schema.to_empty.clear();
  return OkStatus();
}

void CatalogImpl::EndTemporary(const TemporarySchema& schema) {
  if (!schema.id) return;
  temporaries_.Forget(schema.id);
  Enqueue({.kind = Job::Kind::kDropTemporary, .storage = schema.id, .span = {}});
}

}  // namespace orrery::sql
