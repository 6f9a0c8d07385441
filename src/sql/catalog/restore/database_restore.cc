#include "sql/catalog/restore/database_restore.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

DdlCommand DropRestoredDatabase(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "DROP DATABASE", .action = DropDatabase{.name = name}});
}

DdlCommand CreateRestoredSchema(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "CREATE SCHEMA", .action = CreateSchema{.name = name, .if_not_exists = true}});
}

DdlCommand DropRestoredSchema(const std::string& name) {
  return std::make_shared<const NameStatement>(
      NameStatement{.command = "DROP SCHEMA", .action = DropSchemas{.names = {name}, .if_exists = true}});
}

StatusOr<const DatabaseDescriptor*> CatalogTxnImpl::DatabaseRestore::FindSource() const {
  const DatabaseDescriptor* const database = backup_.access->FindDatabase(command_.database);
  if (database != nullptr) return database;
  return Status(Code::kNotFound, "3D000", "the backup has no database \"" + command_.database + "\"");
}

Status CatalogTxnImpl::DatabaseRestore::AlreadyThere() const {
  return {Code::kAlreadyExists, "42P04", "database \"" + command_.to_database + "\" already exists"};
}

std::vector<TableDescriptor> CatalogTxnImpl::DatabaseRestore::RelationsOf(const DatabaseDescriptor& source) {
  std::vector<TableDescriptor> out;
  for (const TableDescriptor& relation : backup_.relations) {
    const SchemaDescriptor* const schema = backup_.access->FindSchema(relation.schema);
    if (schema == nullptr || schema->database != source.id) continue;
    out.push_back(relation);
    for (const IndexDescriptor& index : DropUnfinishedIndexes(out.back()))
      result_.notices.push_back("index " + index.name + ": it was not finished");
  }
  return out;
}

// ---- the database

StatusOr<std::map<DescriptorId, DescriptorId>> CatalogTxnImpl::DatabaseRestore::MakeSchemas(
    const DatabaseDescriptor& source, DescriptorId to, RestoredRights& rights, AccessDescriptor& after) {
  std::map<DescriptorId, DescriptorId> ids;
  kv::Batch write;
  for (const SchemaDescriptor& schema : backup_.access->schemas()) {
    if (schema.database != source.id) continue;
    SchemaRights before = RightsOf(*backup_.access, schema.schema);
    SchemaDescriptor made{.schema = {}, .owner = 0, .grants = {}, .name = schema.name, .database = to};
    made.owner = rights.OwnerNow(before.owner);
    if (!before.is_unchanged) made.grants = Grants{std::move(before.grants)};
    rights.SettleGrants(made.grants);
    ASSIGN_OR_RETURN(made.schema, txn_.NewId(context_));
    write.Put(NamespaceKey(to, made.name), wire::Encode(NamespaceRecord{made.schema, {}}));
    ids[schema.schema] = made.schema;
    after.schemas.push_back(std::move(made));
  }
  if (!write.requests.empty()) RETURN_IF_ERROR(txn_.txn_->Run(context_, write));
  return ids;
}

Status CatalogTxnImpl::DatabaseRestore::MakeDatabase() {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccessForChange(context_));
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  if (access->FindDatabase(command_.to_database) != nullptr) return AlreadyThere();
  RestoredRights rights(backup_, access, txn_.role_, result_);
  rights.AddOwner(source->owner);
  for (const SchemaDescriptor& schema : backup_.access->schemas())
    if (schema.database == source->id) rights.AddOwner(RightsOf(*backup_.access, schema.schema).owner);
  DatabaseDescriptor made = *source;
  made.name = command_.to_database;
  made.is_template = made.refuses_connections = false;
  made.owner = rights.OwnerNow(source->owner);
  rights.SettleGrants(made.grants);
  ASSIGN_OR_RETURN(made.id, txn_.NewId(context_));
  AccessDescriptor after = access->descriptor();
  ASSIGN_OR_RETURN(const auto schemas, MakeSchemas(*source, made.id, rights, after));
  for (ExtensionDescriptor extension : backup_.access->descriptor().extensions) {
    if (extension.database != source->id) continue;
    ASSIGN_OR_RETURN(const DescriptorId number, txn_.NewId(context_));
    extension.id = uint32_t(number.value());
    extension.database = made.id;
    extension.owner = rights.OwnerNow(extension.owner);
    if (const auto copied = schemas.find(extension.schema); copied != schemas.end()) extension.schema = copied->second;
    after.extensions.push_back(std::move(extension));
  }
  for (BuiltInGrants built_in : backup_.access->descriptor().built_ins) {
    if (built_in.database != source->id) continue;
    built_in.database = made.id;
    rights.SettleGrants(built_in.grants);
    after.built_ins.push_back(std::move(built_in));
  }
  after.databases.push_back(std::move(made));
  return txn_.PublishAccess(context_, *access, std::move(after), access->roles(), access->types());
}

// ---- its relations

StatusOr<std::map<DescriptorId, DescriptorId>> CatalogTxnImpl::DatabaseRestore::FindSchemas(
    const Access& access, const DatabaseDescriptor& source) {
  std::map<DescriptorId, DescriptorId> ids;
  for (const SchemaDescriptor& schema : backup_.access->schemas()) {
    if (schema.database != source.id) continue;
    const SchemaDescriptor* const now = access.FindSchema(txn_.database_, schema.name);
    if (now == nullptr) return Status(Code::kNotFound, "3F000", "schema \"" + schema.name + "\" is gone");
    RETURN_IF_ERROR(txn_.HoldSchema(context_, now->schema));
    ids[schema.schema] = now->schema;
  }
  return ids;
}

Status CatalogTxnImpl::DatabaseRestore::MakeRelation(const TableDescriptor& from, const DatabaseCopy& copy,
                                                     RestoredRights& rights) {
  TableDescriptor made = copy.Describe(from);
  UseFormerStorage(command_, from, made);
  RETURN_IF_ERROR(copy.DescribeQuery(made));
  rights.Settle(made);
  if (made.kind == RelationKind::kTable || made.kind == RelationKind::kMaterializedView)
    made.collation = txn_.Names().CollationOf(txn_.database_);
  txn_.drained_.emplace_back(made.id, Timestamp());
  ASSIGN_OR_RETURN(const TablePtr table, txn_.Publish(context_, nullptr, std::move(made), Storage::kEmpty));
  AddStorage(from, table, command_.to_database, result_);
  return OkStatus();
}

Status CatalogTxnImpl::DatabaseRestore::WriteNeeds(const DatabaseCopy& copy) {
  kv::Batch write;
  for (const DependencyRecord& old : backup_.dependencies) {
    if (!copy.Has(old.dependent)) continue;
    const DependencyRecord record{copy.New(old.needed), copy.New(old.dependent), old.columns};
    write.Put(DependencyKey(record.needed, record.dependent), wire::Encode(record));
    write.Put(NeedKey(record.dependent, record.needed), wire::Encode(record));
  }
  return write.requests.empty() ? OkStatus() : txn_.txn_->Run(context_, write);
}

Status CatalogTxnImpl::DatabaseRestore::CopyComments(const DatabaseCopy& copy) {
  kv::Batch write;
  for (CommentRecord comment : backup_.comments) {
    if (!copy.Has(comment.object)) continue;
    comment.object = copy.New(comment.object);
    comment.owner = copy.New(comment.owner);
    comment.database = txn_.database_;
    write.Put(CommentKey({comment.owner, comment.class_oid, comment.object, comment.part}), wire::Encode(comment));
  }
  return write.requests.empty() ? OkStatus() : txn_.txn_->Run(context_, write);
}

Status CatalogTxnImpl::DatabaseRestore::MakeRelations() {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  const std::vector<TableDescriptor> relations = RelationsOf(*source);
  RestoredRights rights(backup_, access, txn_.role_, result_);
  for (const TableDescriptor& relation : relations) {
    rights.AddOwner(OwnerOf(relation));
    RETURN_IF_ERROR(rights.CheckTypes(relation));
  }
  const DatabaseDescriptor* const made = access->FindDatabase(command_.to_database);
  if (command_.dry_run) {
    if (made != nullptr) return AlreadyThere();
    for (const TableDescriptor& relation : relations) {
      const std::string schema = backup_.access->FindSchema(relation.schema)->name;
      AddStorage(relation, MakeTable(relation, schema), command_.to_database, result_);
    }
    return OkStatus();
  }
  if (made == nullptr) return Status(Code::kNotFound, "3D000", "database \"" + command_.to_database + "\" is gone");
  txn_.SetDatabase(made->id);
  ASSIGN_OR_RETURN(auto schemas, FindSchemas(*access, *source));
  DdlResult nothing;
  DatabaseCopy copy(txn_, context_, std::move(schemas), nothing);
  for (const TableDescriptor& relation : relations) RETURN_IF_ERROR(copy.AssignIds(relation));
  // Sequences last: defaults that ask them are noted in their descriptors already.
  for (const TableDescriptor& relation : relations)
    if (relation.kind != RelationKind::kSequence) RETURN_IF_ERROR(MakeRelation(relation, copy, rights));
  for (const TableDescriptor& relation : relations)
    if (relation.kind == RelationKind::kSequence) RETURN_IF_ERROR(MakeRelation(relation, copy, rights));
  RETURN_IF_ERROR(WriteNeeds(copy));
  return CopyComments(copy);
}

}  // namespace orrery::sql
