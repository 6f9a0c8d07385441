#include "sql/catalog/restore/cluster_restore.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/schemas.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/shared_types.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {

namespace {

constexpr size_t kRecordsOfBatch = 1000;

Status SomethingIsThere(const std::string& what) {
  return Status(Code::kFailedPrecondition, "55000", "the cluster is not new: there is " + what)
      .WithHint("A whole cluster comes back into a new one. One table comes back beside what is there.");
}

bool IsMade(uint64_t id) { return id >= kFirstUserDescriptorId; }

}  // namespace

void AddStorage(const TableDescriptor& from, const TablePtr& to, const std::string& database, RestoreResult& result) {
  if (to->is_view()) return;
  result.storages.push_back({.table = to,
                             .database = database,
                             .from = from.id,
                             .from_storage = from.storage,
                             .to_storage = to->descriptor.storage,
                             .from_prefix = kv::TablePrefix(from.storage),
                             .to_prefix = kv::TablePrefix(to->descriptor.storage)});
}

void UseFormerStorage(const RestoreCommand& command, const TableDescriptor& from, TableDescriptor& to) {
  if (const auto former = command.storages.find(from.storage); former != command.storages.end())
    to.storage = former->second;
}

Status ClusterRestore::CheckNothingIsThere(const Access& access) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl_.lookup.ListAllTables(ddl_.context));
  if (!relations.empty()) {
    const Table& first = *relations.front();
    const SchemaDescriptor* const schema = access.FindSchema(first.descriptor.schema);
    return SomethingIsThere(std::string(KindName(first)) + " " + (schema != nullptr ? schema->name : "pg_temp") + "." +
                            first.name());
  }
  for (const RoleDescriptor& role : access.roles())
    if (IsMade(role.id)) return SomethingIsThere("role " + role.name);
  for (const DatabaseDescriptor& database : access.databases())
    if (IsMade(database.id.value())) return SomethingIsThere("database " + database.name);
  for (const SchemaDescriptor& schema : access.schemas())
    if (IsMade(schema.schema.value())) return SomethingIsThere("schema " + schema.name);
  if (!access.types().empty()) return SomethingIsThere("type " + access.types().front().name);
  for (const RoutinePtr& routine : RoutinesOf(access))
    if (routine->database) return SomethingIsThere(RoutineKindName(routine->kind) + " " + routine->name);
  if (!access.descriptor().publications.empty()) return SomethingIsThere("a publication");
  if (!access.descriptor().subscriptions.empty()) return SomethingIsThere("a subscription");
  const std::vector<ExtensionDescriptor>& extensions = access.descriptor().extensions;
  return extensions.empty() ? OkStatus() : SomethingIsThere("extension " + extensions.front().name);
}

// Whoever makes a relation holds its schema's record first, and takes its ids then: so those who have begun end before,
// and others wait until all ids of the backup are behind them.
Status ClusterRestore::LockSchemas(const Access& access) {
  kv::Batch lock;
  for (const SchemaDescriptor& schema : access.schemas()) {
    if (!schema.database) continue;
    const std::string key = NamespaceKey(schema.database, schema.name);
    lock.Get(key, kv::LockStrength::kExclusive, kv::LockDurability::kReplicated);
  }
  return ddl_.scope.txn()->Run(ddl_.context, lock);
}

// Ids are handed out beside the transaction: a failed restore leaves a gap.
Status ClusterRestore::RaiseIds() {
  const uint64_t last = backup_.LastId().value();
  ASSIGN_OR_RETURN(const DescriptorId next, ddl_.scope.NewId(ddl_.context, 1));
  return next.value() >= last ? OkStatus() : ddl_.scope.NewId(ddl_.context, last - next.value()).status();
}

Status ClusterRestore::Write(kv::Batch& write) {
  if (!write.requests.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  write.Clear();
  return OkStatus();
}

Status ClusterRestore::WriteIfMany(kv::Batch& write) {
  return write.requests.size() < kRecordsOfBatch ? OkStatus() : Write(write);
}

// Whoever restores has come in by what this cluster says: that stays where the backup says nothing.
Status ClusterRestore::WriteAccess(const Access& before) {
  ClusterDescriptor cluster = backup_.access->cluster();
  if (cluster.authentication_rules.empty()) cluster.authentication_rules = before.cluster().authentication_rules;
  cluster.is_standby = false;
  cluster.is_divided = before.cluster().is_divided;
  cluster.sharing =
      cluster.is_divided ? SharingDatabases(*backup_.access, backup_.relations) : std::vector<DescriptorId>();
  CatalogSet after = backup_.catalogs;
  for (auto& [id, catalog] : after.databases) {
    AccessDescriptor objects = catalog->descriptor;
    // The slots have moved on, and may still serve the cluster that was backed up.
    for (SubscriptionDescriptor& subscription : objects.subscriptions) {
      subscription.enabled = false;
      subscription.slot.clear();
    }
    catalog = MakeDatabaseCatalog(id, std::move(objects), catalog->types);
  }
  std::vector<RoleDescriptor> roles = backup_.access->roles();
  for (RoleDescriptor& role : roles) {
    if (role.id != kRoleOid || !role.password.empty()) continue;
    const RoleDescriptor& first = *before.Find(kRoleOid);
    role.password = first.password;
    role.valid_until = first.valid_until;
    role.valid_for_ever = first.valid_for_ever;
  }
  after.cluster = MakeClusterCatalog(std::move(cluster), std::move(roles));
  return AccessWriter(ddl_).Publish(std::move(after));
}

Status ClusterRestore::WriteSchemas(const Access& before) {
  kv::Batch write;
  for (const SchemaDescriptor& schema : before.schemas())
    if (schema.database) write.Delete(NamespaceKey(schema.database, schema.name));
  for (const SchemaDescriptor& schema : backup_.access->schemas()) {
    if (!schema.database) continue;
    write.Put(NamespaceKey(schema.database, schema.name), wire::Encode(NamespaceRecord{schema.schema, {}}));
    RETURN_IF_ERROR(WriteIfMany(write));
  }
  return Write(write);
}

std::string ClusterRestore::DatabaseOf(const TableDescriptor& relation) const {
  const SchemaDescriptor* const schema = backup_.access->FindSchema(relation.schema);
  const DatabaseDescriptor* const database =
      schema != nullptr ? backup_.access->FindDatabase(schema->database) : nullptr;
  return database != nullptr ? database->name : std::string();
}

Status ClusterRestore::WriteRelations(std::vector<TableDescriptor> relations) {
  if (relations.empty()) return OkStatus();
  // In the order of the old ones, so that rows that come by their keys go by theirs.
  ASSIGN_OR_RETURN(const DescriptorId first, ddl_.scope.NewId(ddl_.context, relations.size()));
  kv::Batch write;
  for (size_t i = 0; i < relations.size(); ++i) {
    const TableDescriptor& from = relations[i];
    TableDescriptor to = from;
    to.storage = DescriptorId(first.value() + i);
    RETURN_IF_ERROR(PlaceStorage(ddl_, to));
    UseFormerStorage(command_, from, to);
    to.rows_since = {};
    for (const IndexDescriptor& index : DropUnfinishedIndexes(to)) {
      dropped_indexes_.insert(index.id);
      result_.notices.push_back("index " + index.name + ": it was not finished");
    }
    RETURN_IF_ERROR(DescriptorWriter(ddl_).WriteNames(nullptr, &to, write));
    write.Put(DescriptorKey(to.id), ddl_.changes.Encode(to));
    RETURN_IF_ERROR(WriteIfMany(write));
    const SchemaDescriptor* const schema = backup_.access->FindSchema(to.schema);
    TablePtr table = MakeTable(std::move(to), schema != nullptr ? schema->name : std::string());
    AddStorage(from, table, DatabaseOf(from), result_);
    ddl_.changes.Record({.before = nullptr, .after = std::move(table), .starts_empty = true});
  }
  return Write(write);
}

Status ClusterRestore::WriteComments() {
  kv::Batch read;
  read.Scan(AllComments());
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  kv::Batch write;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) write.Delete(cursor.key());
  for (const CommentRecord& comment : backup_.comments) {
    if (dropped_indexes_.contains(comment.object)) continue;
    write.Put(CommentKey({comment.owner, comment.class_oid, comment.object, comment.part}), wire::Encode(comment));
    RETURN_IF_ERROR(WriteIfMany(write));
  }
  return Write(write);
}

// A script may have megabytes, so each file is written separately.
Status ClusterRestore::WriteExtensionFiles() {
  kv::Batch write;
  for (const auto& [key, value] : backup_.extension_files) {
    write.Put(key, value);
    RETURN_IF_ERROR(Write(write));
  }
  return OkStatus();
}

Status ClusterRestore::WriteDependencies() {
  kv::Batch write;
  for (const DependencyRecord& dependency : backup_.dependencies) {
    const std::string record = wire::Encode(dependency);
    write.Put(DependencyKey(dependency.needed, dependency.dependent), record);
    write.Put(NeedKey(dependency.dependent, dependency.needed), record);
    RETURN_IF_ERROR(WriteIfMany(write));
  }
  return Write(write);
}

Status ClusterRestore::Run(Mode mode) {
  std::vector<TableDescriptor> relations = backup_.relations;
  std::sort(relations.begin(), relations.end(),
            [](const TableDescriptor& a, const TableDescriptor& b) { return a.storage < b.storage; });
  if (mode == Mode::kLook) {
    ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccessOfAll(ddl_.context));
    RETURN_IF_ERROR(CheckNothingIsThere(*access));
    for (TableDescriptor& relation : relations) {
      const TableDescriptor from = relation;
      DropUnfinishedIndexes(relation);
      const SchemaDescriptor* const schema = backup_.access->FindSchema(relation.schema);
      const TablePtr table = MakeTable(std::move(relation), schema != nullptr ? schema->name : std::string());
      AddStorage(from, table, DatabaseOf(from), result_);
    }
    return OkStatus();
  }
  for (const PublicSchema& initial : kPublicSchemas)
    RETURN_IF_ERROR(AccessWriter(ddl_).LockDatabase(initial.database).status());
  RETURN_IF_ERROR(AccessWriter(ddl_).FindClusterForChange().status());
  ASSIGN_OR_RETURN(const CatalogSet all, AccessWriter(ddl_).FindAll());
  const AccessPtr access = all.View(kAllDatabases);
  RETURN_IF_ERROR(CheckNothingIsThere(*access));
  RETURN_IF_ERROR(LockSchemas(*access));
  RETURN_IF_ERROR(RaiseIds());
  // Whoever has taken an id before that may have made something with it.
  ddl_.scope.txn()->BeginStatement();
  RETURN_IF_ERROR(CheckNothingIsThere(*access));
  RETURN_IF_ERROR(WriteAccess(*access));
  RETURN_IF_ERROR(WriteSchemas(*access));
  RETURN_IF_ERROR(WriteRelations(std::move(relations)));
  RETURN_IF_ERROR(WriteComments());
  RETURN_IF_ERROR(WriteExtensionFiles());
  return WriteDependencies();
}

}  // namespace orrery::sql
