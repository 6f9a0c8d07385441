#include "sql/catalog/writers/access_writer.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/dependencies/temporary_types.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/basis_checks.h"
#include "sql/catalog/writers/dependency_locks.h"
#include "sql/catalog/writers/routine_writer.h"

namespace orrery::sql {

namespace {

std::set<RoleId> RolesNamedBy(const DatabaseCatalog& catalog) {
  std::set<RoleId> roles;
  const auto add = [&](RoleId owner, const std::optional<Grants>& grants = std::nullopt) {
    roles.insert(owner);
    if (!grants) return;
    for (const Grant& grant : grants->list) roles.insert(grant.grantee);
  };
  const AccessDescriptor& objects = catalog.descriptor;
  for (const TypeDescriptor& type : catalog.types) add(type.owner, type.grants);
  for (const RoutinePtr& routine : RoutinesOf(objects))
    if (routine->kind != RoutineKind::kCast) add(routine->owner, routine->grants);
  for (const SchemaDescriptor& schema : objects.schemas) add(schema.owner, schema.grants);
  for (const DefaultGrants& rule : objects.defaults) add(rule.role, rule.grants);
  for (const BuiltInGrants& built_in : objects.built_ins) add(kRoleOid, built_in.grants);
  for (const ExtensionDescriptor& extension : objects.extensions) add(extension.owner);
  for (const CollationDescriptor& collation : objects.collations) add(collation.owner);
  for (const ReplicationObject& publication : objects.publications) add(publication.owner);
  for (const ReplicationObject& subscription : objects.subscriptions) add(subscription.owner);
  roles.erase(roles.begin(), roles.lower_bound(kFirstUserDescriptorId));
  return roles;
}

}  // namespace

StatusOr<CatalogSet> AccessWriter::Find(DescriptorId database) {
  if (ddl_.changes.OwnCatalogs().databases.contains(database)) database = kClusterOnly;
  ASSIGN_OR_RETURN(CatalogSet catalogs, ddl_.scope.catalog().access().FindCatalogs(ddl_.context, database));
  catalogs.Apply(ddl_.changes.OwnCatalogs());
  return catalogs;
}

StatusOr<CatalogSet> AccessWriter::FindAll() {
  RETURN_IF_ERROR(ddl_.scope.catalog().access().Refresh(ddl_.context, kAllDatabases).status());
  return Find(kAllDatabases);
}

Status AccessWriter::LockRecord(DescriptorId database) {
  const CatalogSet& own = ddl_.changes.OwnCatalogs();
  if (database == kAllDatabases ? own.cluster != nullptr : own.databases.contains(database)) return OkStatus();
  if (!ddl_.scope.catalog().has_access()) {
    return Status(Code::kFailedPrecondition, "55000",
                  "roles and privileges have to wait until every node runs this release")
        .WithHint("A node of an older release would let everybody do everything.");
  }
  kv::Batch lock;
  lock.Get(AccessKey(database), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(ddl_.scope.WaitForLocks(
      ddl_.context, [&](const runtime::Context& limited) { return ddl_.scope.txn()->Run(limited, lock); }));
  ddl_.scope.txn()->BeginStatement();  // under READ COMMITTED, to see what the previous holder has committed
  CatalogHead locked;
  if (const auto& stored = std::get<kv::GetResponse>(lock.responses[0]).value)
    RETURN_IF_ERROR(wire::Decode(*stored, locked));
  const DescriptorId scope = database == kAllDatabases ? kClusterOnly : database;
  ASSIGN_OR_RETURN(const CatalogSet cached, Find(scope));
  const uint64_t version =
      database == kAllDatabases ? cached.cluster->descriptor.version : cached.Of(database)->descriptor.version;
  if (version != locked.version) RETURN_IF_ERROR(ddl_.scope.catalog().access().Refresh(ddl_.context, scope).status());
  ASSIGN_OR_RETURN(const CatalogSet current, Find(scope));
  return CheckLockedCatalog(ddl_.scope, database, current);
}

StatusOr<AccessPtr> AccessWriter::FindClusterForChange() {
  RETURN_IF_ERROR(LockRecord(kAllDatabases));
  ASSIGN_OR_RETURN(const CatalogSet catalogs, Find(ddl_.scope.database()));
  return catalogs.View(ddl_.scope.database());
}

StatusOr<AccessPtr> AccessWriter::LockDatabase(DescriptorId database) {
  ASSIGN_OR_RETURN(CatalogSet catalogs, Find(database));
  for (const bool is_divided : {false, true}) {  // it may be divided during the wait for the first lock
    if (catalogs.cluster->descriptor.is_divided != is_divided) continue;
    RETURN_IF_ERROR(LockRecord(is_divided ? database : kAllDatabases));
    ASSIGN_OR_RETURN(catalogs, Find(database));
  }
  if (catalogs.databases.contains(database)) return catalogs.View(database);
  return Status(Code::kNotFound, "3D000", "database with OID " + ToString(database) + " does not exist");
}

Status AccessWriter::HoldRoles(const DatabaseCatalog& before, const DatabaseCatalog& after) {
  std::set<RoleId> roles = RolesNamedBy(after);
  for (const RoleId role : RolesNamedBy(before)) roles.erase(role);
  if (roles.empty()) return OkStatus();
  for (const RoleId role : roles) RETURN_IF_ERROR(DependencyLocks(ddl_).Share(DescriptorId(role)));
  ASSIGN_OR_RETURN(const CatalogSet latest, ddl_.scope.catalog().access().Refresh(ddl_.context, kClusterOnly));
  for (const RoleId role : roles) {
    if (!std::ranges::binary_search(latest.cluster->roles, role, {}, &RoleDescriptor::id)) return RoleWasDropped(role);
  }
  return OkStatus();
}

Status AccessWriter::Publish(CatalogSet changes) {
  ASSIGN_OR_RETURN(CatalogSet before, Find(ddl_.scope.database()));
  if (!before.cluster->descriptor.is_divided) {  // a new database has needed no lock so far
    RETURN_IF_ERROR(LockRecord(kAllDatabases));
    ASSIGN_OR_RETURN(before, Find(ddl_.scope.database()));
  }
  CatalogWrites writes;
  CatalogSet after = before;
  auto own = std::make_shared<CatalogSet>(ddl_.changes.OwnCatalogs());
  const bool is_divided = before.cluster->descriptor.is_divided;
  if (!is_divided) {
    after.Apply(changes);
    changes.cluster = writes.PutUndivided(before, after, ddl_.scope.database());
  } else if (changes.cluster) {
    changes.cluster = writes.PutCluster(*before.cluster, *changes.cluster);
  }
  if (changes.cluster) own->cluster = changes.cluster;
  for (auto& [id, catalog] : changes.databases) {
    ASSIGN_OR_RETURN(const CatalogSet latest, Find(id));
    // A restored database may have had its id before, and its versions must exceed any that a node remembers.
    const uint64_t first_version = uint64_t(ddl_.scope.catalog().db().Now().wall_ns);
    const DatabaseCatalogPtr old =
        latest.databases.contains(id) ? latest.Of(id) : MakeDatabaseCatalog(id, {.version = first_version});
    before.databases[id] = old;
    if (catalog && !own->cluster) RETURN_IF_ERROR(HoldRoles(*old, *catalog));
    if (is_divided && catalog) catalog = writes.PutDatabase(*old, *catalog);
    else if (is_divided) writes.DeleteDatabase(*old);
    own->databases[id] = catalog;
  }
  RETURN_IF_ERROR(writes.Run(ddl_.context, *ddl_.scope.txn()));
  after.Apply(changes);
  AccessPtr access = after.View(ddl_.scope.database());
  RETURN_IF_ERROR(CheckUsesOfTemporaryTypes(ddl_.scope, *access, nullptr));
  for (const auto& [id, catalog] : changes.databases) KnowOwnTypes(*before.View(id), *after.View(id));
  ddl_.changes.Record({.before = nullptr, .after = nullptr, .access = std::move(access), .catalogs = std::move(own)});
  return OkStatus();
}

Status AccessWriter::PublishAccess(const Access& before, AccessDescriptor descriptor,
                                   std::vector<TypeDescriptor> types) {
  const DescriptorId database = ddl_.scope.database();
  ORRERY_ASSERT(before.database_catalog()->database == database, "PublishAccess: `before` is the locked catalog");
  // The command may have dropped or changed routines since it read `before`.
  const CatalogSet& own = ddl_.changes.OwnCatalogs();
  if (descriptor.routines == before.descriptor().routines && own.databases.contains(database))
    descriptor.routines = own.Of(database)->descriptor.routines;
  std::vector<Oid> used;
  for (const TypeDescriptor& type : types) {
    used.push_back(type.base);
    for (const TypeAttribute& attribute : type.attributes)
      if (!attribute.dropped) used.push_back(attribute.type);
  }
  RETURN_IF_ERROR(RoutineWriter(ddl_).AddRowTypes(used, descriptor));
  return Publish({nullptr, {{database, MakeDatabaseCatalog(database, std::move(descriptor), std::move(types))}}});
}

Status AccessWriter::ChangeAccess(const std::function<void(AccessDescriptor&)>& change) {
  ASSIGN_OR_RETURN(const AccessPtr before, FindAccessForChange());
  AccessDescriptor after = before->descriptor();
  change(after);
  return PublishAccess(*before, std::move(after), before->types());
}

Status AccessWriter::ChangeCluster(const std::function<void(ClusterDescriptor&)>& change) {
  ASSIGN_OR_RETURN(const AccessPtr before, FindClusterForChange());
  ClusterDescriptor after = before->cluster();
  change(after);
  return Publish({MakeClusterCatalog(std::move(after), before->roles()), {}});
}

// Only this transaction can name the types that it created. Others still use the old version of a changed type.
void AccessWriter::KnowOwnTypes(const Access& before, const Access& after) {
  for (const RoutinePtr& type : RoutinesOf(after)) {  // of a restore or copy
    const SchemaDescriptor* const schema = after.FindSchema(type->schema);
    if (type->kind == RoutineKind::kRowType && schema != nullptr && !FindRoutine(before, type->id))
      KnowRowType(*type, schema->name);
  }
  for (const TypeDescriptor& type : after.types()) {
    const TypeDescriptor* const old = before.FindType(type.id);
    if (old != nullptr && old->version == type.version) continue;
    if (old == nullptr) ddl_.changes.NoteCreatedType(type.id);
    if (!ddl_.changes.IsCreatedType(type.id)) {
      if (const UserType* const known = FindUserType(Oid(type.id.value()))) known->is_changing.store(true);
      continue;
    }
    const SchemaDescriptor* const schema = after.FindSchema(type.schema);  // which may be as new
    const std::shared_ptr<UserType> own =
        MakeUserType(type, schema != nullptr ? schema->name : ddl_.schemas.SchemaNameOf(type.schema));
    own->is_own = true;
    RegisterUserType(own);
  }
}

}  // namespace orrery::sql
