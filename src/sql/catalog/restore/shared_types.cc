#include "sql/catalog/restore/shared_types.h"

#include <algorithm>
#include <set>
#include <string>

#include "orrery/sql/catalog/stored_definitions.h"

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

SharedTypes MissingTypes(const Access& backup, DescriptorId database, const Access& now,
                         std::span<const TablePtr> relations) {
  SharedTypes out = TypesIn(backup, database);
  std::erase_if(out.types, [&](const TypeDescriptor& type) { return now.FindType(type.id) != nullptr; });
  std::erase_if(out.collations, [&](const CollationDescriptor& collation) {
    return std::ranges::count(now.descriptor().collations, collation.id, &CollationDescriptor::id) > 0;
  });
  std::set<DescriptorId> taken = IdsOf({now.types(), now.descriptor().collations});
  for (const TablePtr& relation : relations) {
    constexpr uint64_t kIdsOfTable = 4;
    for (uint64_t i = 0; i < kIdsOfTable; ++i) taken.emplace(relation->id().value() + i);
    for (const IndexDescriptor& index : relation->descriptor.indexes) taken.insert(index.id);
  }
  if (std::ranges::any_of(IdsOf(out), [&](DescriptorId id) { return taken.contains(id); })) return {};
  const auto names_relation = [](const std::string* sql) { return sql->find("'::regclass") != sql->npos; };
  for (TypeDescriptor& type : out.types) {
    if (std::ranges::any_of(DefinitionsOf(type), names_relation)) return {};
  }
  return out;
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
