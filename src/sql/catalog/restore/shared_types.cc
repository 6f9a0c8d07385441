#include "sql/catalog/restore/shared_types.h"

#include <algorithm>
#include <set>
#include <string>

#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/copy/renumbering.h"

namespace orrery::sql {
namespace {

DescriptorId DatabaseOfSchema(const Access& access, DescriptorId id) {
  const SchemaDescriptor* const schema = access.FindSchema(id);
  return schema == nullptr ? DescriptorId() : schema->database;
}

SharedTypes TypesIn(const Access& access, DescriptorId database) {
  SharedTypes out{access.types(), access.descriptor().collations};
  const auto is_elsewhere = [&](const auto& object) { return DatabaseOfSchema(access, object.schema) != database; };
  std::erase_if(out.types, is_elsewhere);
  std::erase_if(out.collations, is_elsewhere);
  return out;
}

std::set<DescriptorId> IdsOf(const SharedTypes& objects) {
  std::set<DescriptorId> ids;
  for (const TypeDescriptor& type : objects.types) ids.insert({type.id, type.array, type.relation});
  for (const CollationDescriptor& collation : objects.collations) ids.insert(collation.id);
  ids.erase(DescriptorId());
  return ids;
}

bool UsesAny(TableDescriptor relation, const std::set<DescriptorId>& ids) {
  const auto is_typed = [&](const auto& part) {
    return ids.contains(DescriptorId(part.type)) || ids.contains(DescriptorId(part.collation));
  };
  const auto is_indexed = [&](const IndexDescriptor& index) { return std::ranges::any_of(index.parts, is_typed); };
  const auto is_named = [&](const std::string* sql) {
    return std::ranges::any_of(ids,
                               [&](DescriptorId id) { return sql->find(".\"" + ToString(id) + "\"") != sql->npos; });
  };
  return std::ranges::any_of(relation.columns, is_typed) || std::ranges::any_of(relation.indexes, is_indexed) ||
         std::ranges::any_of(DefinitionsOf(relation), is_named) || ids.contains(DescriptorId(relation.of_type));
}

template <typename Object>
Status MoveTo(const Access& access, DescriptorId heir, const std::vector<Object>& all, Object& object) {
  const std::string& name = access.FindSchema(object.schema)->name;
  const SchemaDescriptor* const schema = access.FindSchema(heir, name);
  const auto clashes = [&](const Object& other) { return other.schema == schema->schema && other.name == object.name; };
  if (schema == nullptr || std::ranges::any_of(all, clashes)) {
    return Status(
               Code::kFailedPrecondition, "2BP01",
               "cannot drop the database because database \"" + access.FindDatabase(heir)->name + "\" uses its types")
        .WithHint("To take them over, that database needs a schema \"" + name + "\" in which the name \"" +
                  object.name + "\" is free.");
  }
  object.schema = schema->schema;
  return OkStatus();
}

}  // namespace

std::vector<DescriptorId> SharingDatabases(const Access& access, std::span<const TableDescriptor> relations) {
  std::map<DescriptorId, DescriptorId> homes;
  for (const TypeDescriptor& type : access.types())
    homes[type.id] = homes[type.array] = DatabaseOfSchema(access, type.schema);
  for (const CollationDescriptor& collation : access.descriptor().collations)
    homes[collation.id] = DatabaseOfSchema(access, collation.schema);
  std::set<DescriptorId> sharing;
  const auto check = [&](DescriptorId database, auto object) {
    std::set<DescriptorId> used;
    Renumbering({}, &used).Apply(object);
    for (const DescriptorId id : used)
      if (database && homes.contains(id) && homes[id] != database) sharing.insert(database);
  };
  for (const TableDescriptor& relation : relations) check(DatabaseOfSchema(access, relation.schema), relation);
  for (const RoutinePtr& routine : RoutinesOf(access)) check(routine->database, *routine);
  for (const TypeDescriptor& type : access.types()) check(homes[type.id], type);
  return {sharing.begin(), sharing.end()};
}

StatusOr<SharedTypes> InheritedTypes(const Access& access, DescriptorId dropped, std::span<const TablePtr> relations) {
  SharedTypes out = TypesIn(access, dropped);
  const std::set<DescriptorId> ids = IdsOf(out);
  if (ids.empty()) return out;
  for (const TablePtr& relation : relations) {
    const DescriptorId heir = DatabaseOfSchema(access, relation->descriptor.schema);
    if (!heir || heir == dropped || !UsesAny(relation->descriptor, ids)) continue;
    for (TypeDescriptor& type : out.types) {
      RETURN_IF_ERROR(MoveTo(access, heir, access.types(), type));
      ++type.version;
    }
    for (CollationDescriptor& collation : out.collations) {
      RETURN_IF_ERROR(MoveTo(access, heir, access.descriptor().collations, collation));
    }
    return out;
  }
  return SharedTypes();
}

Status CheckNotShared(const Access& access, const TypeDescriptor& type, std::span<const TablePtr> relations) {
  const DescriptorId home = DatabaseOfSchema(access, type.schema);
  if (!home) return OkStatus();
  const std::set<DescriptorId> ids{type.id, type.array};
  for (const TablePtr& relation : relations) {
    const DescriptorId user = DatabaseOfSchema(access, relation->descriptor.schema);
    if (!user || user == home || !UsesAny(relation->descriptor, ids)) continue;
    return {Code::kFailedPrecondition, "2BP01",
            "cannot drop type " + type.name + " because database \"" + access.FindDatabase(user)->name + "\" uses it"};
  }
  return OkStatus();
}

}  // namespace orrery::sql
