#include "orrery/sql/catalog/catalog_set.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/row_codec.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

DatabaseCatalogPtr CatalogSet::Of(DescriptorId database) const {
  const auto found = databases.find(database);
  return found != databases.end() && found->second ? found->second : MakeDatabaseCatalog(database);
}

DatabaseCatalogPtr CatalogSet::Union(DescriptorId first) const {
  AccessDescriptor all;
  std::vector<TypeDescriptor> types;
  std::vector<RoutinePtr> routines;
  std::set<Oid> system_row_types;
  const auto append = [](const auto& from, auto& to) { to.insert(to.end(), from.begin(), from.end()); };
  for (const auto& [id, catalog] : databases) {
    const AccessDescriptor& own = catalog->descriptor;
    const bool is_first = id == first;
    const auto counts = [&](const auto& entry) { return is_first || (entry.schema && !IsSystemSchema(entry.schema)); };
    all.version += own.version;
    std::ranges::copy_if(own.schemas, std::back_inserter(all.schemas), counts);
    std::ranges::copy_if(own.defaults, std::back_inserter(all.defaults), counts);
    append(own.extensions, all.extensions);
    append(own.collations, all.collations);
    append(own.built_ins, all.built_ins);
    append(own.publications, all.publications);
    append(own.subscriptions, all.subscriptions);
    append(catalog->types, types);
    for (const RoutinePtr& routine : RoutinesOf(own))
      if (routine->database || system_row_types.insert(routine->id).second) routines.push_back(routine);
  }
  AddRoutines(all, std::move(routines));
  return MakeDatabaseCatalog(kAllDatabases, std::move(all), std::move(types));
}

AccessPtr CatalogSet::View(DescriptorId database) const {
  return std::make_shared<const Access>(cluster, database == kAllDatabases ? Union() : Of(database));
}

DescriptorId CatalogSet::ScopeOf(DescriptorId database) const {
  if (!cluster) return database;
  const bool is_independent =
      cluster->descriptor.is_divided && std::ranges::count(cluster->descriptor.sharing, database) == 0;
  return is_independent ? database : kAllDatabases;
}

void CatalogSet::Apply(const CatalogSet& changes) {
  if (changes.cluster) cluster = changes.cluster;
  for (const auto& [id, catalog] : changes.databases) {
    if (catalog) databases[id] = catalog;
    else databases.erase(id);
  }
}

Status CatalogRecords::Add(std::string_view key, std::string_view value) {
  uint64_t table = 0;
  uint64_t index = 0;
  if (!key.starts_with(kv::kTableDataStart)) return OkStatus();
  key.remove_prefix(kv::kTableDataStart.size());
  RETURN_IF_ERROR(ReadIndexPrefix(key, table, index));
  if (table != kAccessTableId.value()) return OkStatus();
  if (index == kRoleIndex) return wire::Decode(value, roles_.emplace_back()).Annotate("role descriptor");
  uint64_t database = 0;
  if (key.empty()) {
    RETURN_IF_ERROR(wire::Decode(value, cluster_).Annotate("descriptor of the cluster"));
  } else if (index != kUndividedTypeIndex && index != kUndividedRoutineIndex && !ordered::ReadUint(key, database)) {
    return DataLossError("malformed key in the catalog");
  }
  Objects& objects = objects_[DescriptorId(database)];
  if (index == kTypeIndex || index == kUndividedTypeIndex)
    return wire::Decode(value, objects.types.emplace_back()).Annotate("type descriptor");
  if (index != kRoutineIndex && index != kUndividedRoutineIndex)
    return wire::Decode(value, objects.descriptor).Annotate("descriptor of a database");
  RoutineDescriptor routine;
  RETURN_IF_ERROR(wire::Decode(value, routine).Annotate("routine descriptor"));
  objects.routines.push_back(MakeRoutine(std::move(routine)));
  return OkStatus();
}

Status CatalogRecords::Add(const KvBlock& records) {
  for (auto record = records.Begin(); record.Next();) RETURN_IF_ERROR(Add(record.key(), record.value()));
  return OkStatus();
}

void CatalogRecords::Distribute(const ClusterCatalogPtr& cluster, const Objects& all) {
  for (const DatabaseDescriptor& database : cluster->databases)
    objects_[database.id].descriptor.version = all.descriptor.version;
  const Access names(cluster, MakeDatabaseCatalog(kAllDatabases, all.descriptor));
  const auto home_of = [&](DescriptorId id) {  // of a schema or a database
    for (const PublicSchema& initial : kPublicSchemas)
      if (initial.id == id) return initial.database;  // it may have been dropped
    const SchemaDescriptor* const schema = names.FindSchema(id);
    if (schema != nullptr) return schema->database;
    return !id || objects_.contains(id) ? id : kDatabaseId;
  };
  const auto give = [&](DescriptorId home, const auto& add) {
    if (objects_.contains(home)) add(objects_[home]);
    if (home != kAllDatabases) return;
    for (auto& [id, objects] : objects_) add(objects);
  };
  const auto distribute = [&](auto list, auto place) {
    for (const auto& entry : all.descriptor.*list)
      give(home_of(entry.*place), [&](Objects& to) { (to.descriptor.*list).push_back(entry); });
  };
  distribute(&AccessDescriptor::schemas, &SchemaDescriptor::schema);
  distribute(&AccessDescriptor::defaults, &DefaultGrants::schema);
  distribute(&AccessDescriptor::extensions, &ExtensionDescriptor::database);
  distribute(&AccessDescriptor::collations, &CollationDescriptor::schema);
  distribute(&AccessDescriptor::built_ins, &BuiltInGrants::database);
  distribute(&AccessDescriptor::publications, &ReplicationObject::database);
  distribute(&AccessDescriptor::subscriptions, &ReplicationObject::database);
  for (const TypeDescriptor& type : all.types)
    give(home_of(type.schema), [&](Objects& to) { to.types.push_back(type); });
  for (const RoutinePtr& routine : all.routines)
    give(routine->database, [&](Objects& to) { to.routines.push_back(routine); });
}

CatalogSet CatalogRecords::Take() {
  CatalogSet out{MakeClusterCatalog(std::move(cluster_), std::move(roles_)), {}};
  const Objects undivided = std::move(objects_[kAllDatabases]);
  objects_.erase(kAllDatabases);
  if (!out.cluster->descriptor.is_divided) Distribute(out.cluster, undivided);
  for (auto& [id, objects] : objects_) {
    AddRoutines(objects.descriptor, std::move(objects.routines));
    out.databases[id] = MakeDatabaseCatalog(id, std::move(objects.descriptor), std::move(objects.types));
  }
  return out;
}

StatusOr<AccessPtr> DecodeNames(const KvBlock& records) {
  CatalogRecords decoded;
  RETURN_IF_ERROR(decoded.Add(records));
  return decoded.Take().View(kAllDatabases);
}

}  // namespace orrery::sql
