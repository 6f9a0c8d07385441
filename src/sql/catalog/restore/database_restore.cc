#include "sql/catalog/restore/database_restore.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/schema_locks.h"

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

StatusOr<const DatabaseDescriptor*> DatabaseRestore::FindSource() const {
  const DatabaseDescriptor* const database = backup_.access->FindDatabase(command_.database);
  if (database != nullptr) return database;
  return Status(Code::kNotFound, "3D000", "the backup has no database \"" + command_.database + "\"");
}

Status DatabaseRestore::AlreadyThere() const {
  return {Code::kAlreadyExists, "42P04", "database \"" + command_.to_database + "\" already exists"};
}

std::vector<TableDescriptor> DatabaseRestore::RelationsOf(const DatabaseDescriptor& source) {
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

StatusOr<std::map<DescriptorId, DescriptorId>> DatabaseRestore::MakeSchemas(const DatabaseDescriptor& source,
                                                                            DescriptorId to, RestoredRights& rights,
                                                                            AccessDescriptor& after) {
  std::map<DescriptorId, DescriptorId> ids;
  kv::Batch write;
  for (const SchemaDescriptor& schema : backup_.access->schemas()) {
    if (schema.database != source.id) continue;
    SchemaRights before = RightsOf(*backup_.access, schema.schema);
    SchemaDescriptor made{.schema = {}, .owner = 0, .grants = {}, .name = schema.name, .database = to};
    made.owner = rights.OwnerNow(before.owner);
    if (!before.is_unchanged) made.grants = Grants{std::move(before.grants)};
    rights.SettleGrants(made.grants);
    ASSIGN_OR_RETURN(made.schema, ddl_.scope.NewId(ddl_.context));
    write.Put(NamespaceKey(to, made.name), wire::Encode(NamespaceRecord{made.schema, {}}));
    ids[schema.schema] = made.schema;
    after.schemas.push_back(std::move(made));
  }
  if (!write.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  return ids;
}

StatusOr<SharedTypes> DatabaseRestore::FindMissingTypes(const Access& access, const DatabaseDescriptor& source) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl_.lookup.LatestTables(ddl_.context));
  return MissingTypes(*backup_.access, source.id, access, relations);
}

Status DatabaseRestore::MakeDatabase() {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  if (access->FindDatabase(command_.to_database) != nullptr) return AlreadyThere();
  RestoredRights rights(backup_, access, ddl_.scope.role(), result_);
  rights.AddOwner(source->owner);
  for (const SchemaDescriptor& schema : backup_.access->schemas())
    if (schema.database == source->id) rights.AddOwner(RightsOf(*backup_.access, schema.schema).owner);
  // The missing types keep their ids, which must not be assigned again.
  ASSIGN_OR_RETURN(const DescriptorId next, ddl_.scope.NewId(ddl_.context));
  if (const DescriptorId last = backup_.LastId(); next < last)
    RETURN_IF_ERROR(ddl_.scope.NewId(ddl_.context, last.value() - next.value()).status());
  ASSIGN_OR_RETURN(SharedTypes missing, FindMissingTypes(*access, *source));
  for (const TypeDescriptor& type : missing.types) rights.AddOwner(type.owner);
  DatabaseDescriptor made = *source;
  made.name = command_.to_database;
  made.is_template = made.refuses_connections = false;
  made.owner = rights.OwnerNow(source->owner);
  rights.SettleGrants(made.grants);
  ASSIGN_OR_RETURN(made.id, ddl_.scope.NewId(ddl_.context));
  AccessDescriptor after = access->descriptor();
  ASSIGN_OR_RETURN(const auto schemas, MakeSchemas(*source, made.id, rights, after));
  for (ExtensionDescriptor extension : backup_.access->descriptor().extensions) {
    if (extension.database != source->id) continue;
    ASSIGN_OR_RETURN(const DescriptorId number, ddl_.scope.NewId(ddl_.context));
    extension.id = uint32_t(number.value());
    extension.database = made.id;
    extension.owner = rights.OwnerNow(extension.owner);
    if (const auto copied = schemas.find(extension.schema); copied != schemas.end()) extension.schema = copied->second;
    after.extensions.push_back(std::move(extension));
  }
  for (const DefaultGrants& rule : backup_.access->descriptor().defaults) {
    if (rule.schema != source->id && !schemas.contains(rule.schema)) continue;
    const RoleDescriptor* const role = access->Find(backup_.access->NameOf(rule.role));
    std::optional<Grants> grants = rule.grants;
    rights.SettleGrants(grants);
    if (role != nullptr && grants)
      after.defaults.push_back(
          {role->id, rule.schema == source->id ? made.id : schemas.at(rule.schema), rule.kind, *grants});
  }
  for (BuiltInGrants built_in : backup_.access->descriptor().built_ins) {
    if (built_in.database != source->id) continue;
    built_in.database = made.id;
    rights.SettleGrants(built_in.grants);
    after.built_ins.push_back(std::move(built_in));
  }
  std::vector<TypeDescriptor> types = access->types();
  for (TypeDescriptor& type : missing.types) {
    type.schema = schemas.at(type.schema);
    type.owner = rights.OwnerNow(type.owner);
    rights.SettleGrants(type.grants);
    type.version = made.id.value() << 32;  // above any version that a node remembers of the dropped type
    types.push_back(std::move(type));
  }
  for (CollationDescriptor& collation : missing.collations) {
    collation.schema = schemas.at(collation.schema);
    collation.owner = rights.OwnerNow(collation.owner);
    after.collations.push_back(std::move(collation));
  }
  std::vector<RoleDescriptor> roles = RolesWithSettings(*access, *source, made.id);
  after.databases.push_back(std::move(made));
  return AccessWriter(ddl_).PublishAccess(*access, std::move(after), std::move(roles), std::move(types));
}

std::vector<RoleDescriptor> DatabaseRestore::RolesWithSettings(const Access& access, const DatabaseDescriptor& source,
                                                               DescriptorId to) {
  std::vector<RoleDescriptor> roles = access.roles();
  for (const RoleDescriptor& former : backup_.access->roles()) {
    const std::vector<std::string>& settings = SettingsIn(former, source.id);
    if (settings.empty()) continue;
    const auto role = std::ranges::find(roles, former.name, &RoleDescriptor::name);
    if (role != roles.end()) role->other_settings.push_back({to, settings});
    else result_.notices.push_back("settings of role " + former.name + ": there is no such role");
  }
  return roles;
}

void DatabaseRestore::NoteReplication(const DatabaseDescriptor& source) {
  const auto note = [&](const char* kind, const ReplicationObject& object) {
    if (object.database == source.id)
      result_.notices.push_back(kind + object.name + ": only a restore of the whole cluster includes it");
  };
  for (const auto& publication : backup_.access->descriptor().publications) note("publication ", publication);
  for (const auto& subscription : backup_.access->descriptor().subscriptions) note("subscription ", subscription);
}

// ---- its relations

StatusOr<std::map<DescriptorId, DescriptorId>> DatabaseRestore::FindSchemas(const Access& access,
                                                                            const DatabaseDescriptor& source) {
  std::map<DescriptorId, DescriptorId> ids;
  for (const SchemaDescriptor& schema : backup_.access->schemas()) {
    if (schema.database != source.id) continue;
    const SchemaDescriptor* const now = access.FindSchema(ddl_.scope.database(), schema.name);
    if (now == nullptr) return Status(Code::kNotFound, "3F000", "schema \"" + schema.name + "\" is gone");
    RETURN_IF_ERROR(SchemaLocks(ddl_).HoldSchema(now->schema));
    ids[schema.schema] = now->schema;
  }
  return ids;
}

Status DatabaseRestore::MakeRelation(const TableDescriptor& from, const DatabaseCopy& copy, RestoredRights& rights) {
  TableDescriptor made = copy.Describe(from);
  UseFormerStorage(command_, from, made);
  RETURN_IF_ERROR(copy.DescribeQuery(made));
  rights.Settle(made);
  if (made.kind == RelationKind::kTable || made.kind == RelationKind::kMaterializedView)
    made.collation = ddl_.schemas.Names().CollationOf(ddl_.scope.database());
  ddl_.changes.NoteCreated(made.id);
  ASSIGN_OR_RETURN(const TablePtr table, DescriptorWriter(ddl_).Publish(nullptr, std::move(made), RowStorage::kEmpty));
  AddStorage(from, table, command_.to_database, result_);
  return OkStatus();
}

Status DatabaseRestore::WriteNeeds(const DatabaseCopy& copy) {
  kv::Batch write;
  for (const DependencyRecord& old : backup_.dependencies) {
    if (!copy.Has(old.dependent)) continue;
    const DependencyRecord record{copy.New(old.needed), copy.New(old.dependent), old.columns};
    write.Put(DependencyKey(record.needed, record.dependent), wire::Encode(record));
    write.Put(NeedKey(record.dependent, record.needed), wire::Encode(record));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

Status DatabaseRestore::CopyComments(const DatabaseCopy& copy) {
  kv::Batch write;
  for (CommentRecord comment : backup_.comments) {
    if (!copy.Has(comment.object)) continue;
    comment.object = copy.New(comment.object);
    comment.owner = copy.New(comment.owner);
    comment.database = ddl_.scope.database();
    write.Put(CommentKey({comment.owner, comment.class_oid, comment.object, comment.part}), wire::Encode(comment));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

Status DatabaseRestore::MakeRelations() {
  ASSIGN_OR_RETURN(AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const source, FindSource());
  if (command_.dry_run) {  // as MakeDatabase would leave it
    ASSIGN_OR_RETURN(SharedTypes all, FindMissingTypes(*access, *source));
    AccessDescriptor after = access->descriptor();
    after.collations.insert(after.collations.end(), all.collations.begin(), all.collations.end());
    all.types.insert(all.types.end(), access->types().begin(), access->types().end());
    access = std::make_shared<const Access>(std::move(after), access->roles(), std::move(all.types));
  }
  NoteReplication(*source);
  const std::vector<TableDescriptor> relations = RelationsOf(*source);
  RestoredRights rights(backup_, access, ddl_.scope.role(), result_);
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
  ddl_.scope.SetDatabase(made->id);
  ASSIGN_OR_RETURN(auto schemas, FindSchemas(*access, *source));
  DatabaseCopy copy(ddl_, std::move(schemas));
  for (const TableDescriptor& relation : relations) RETURN_IF_ERROR(copy.AssignIds(relation));
  RETURN_IF_ERROR(copy.CopyRoutines(*backup_.access, source->id, made->id, [&](RoutineDescriptor& routine) {
    routine.owner = std::max(rights.OwnerNow(routine.owner), kRoleOid);
    rights.SettleGrants(routine.grants);
  }));
  // Sequences last: defaults that ask them are noted in their descriptors already.
  for (const TableDescriptor& relation : relations)
    if (relation.kind != RelationKind::kSequence) RETURN_IF_ERROR(MakeRelation(relation, copy, rights));
  for (const TableDescriptor& relation : relations)
    if (relation.kind == RelationKind::kSequence) RETURN_IF_ERROR(MakeRelation(relation, copy, rights));
  RETURN_IF_ERROR(WriteNeeds(copy));
  return CopyComments(copy);
}

}  // namespace orrery::sql
