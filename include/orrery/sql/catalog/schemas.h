// Schemas that are there by themselves: the system's in every database, and `public` in those of a new cluster.
#pragma once

#include <string_view>

#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

inline constexpr DescriptorId kOrrerySchemaId{15900};  // views of our own (server_views.h)

struct Schema {
  std::string_view name;
  DescriptorId id;
};
inline constexpr Schema kSystemSchemas[] = {
    {"pg_catalog", kPgCatalogSchemaId}, {"information_schema", kInformationSchemaId}, {"orrery", kOrrerySchemaId}};

struct PublicSchema {
  DescriptorId id;
  DescriptorId database;
};
inline constexpr PublicSchema kPublicSchemas[] = {
    {kPublicSchemaId, kDatabaseId}, {DescriptorId(15910), kTemplate1Id}, {DescriptorId(15911), kTemplate0Id}};

constexpr bool IsSystemSchema(DescriptorId id) {
  for (const Schema& schema : kSystemSchemas)
    if (schema.id == id) return true;
  return false;
}
constexpr bool IsFirstPublic(DescriptorId id) {
  for (const PublicSchema& schema : kPublicSchemas)
    if (schema.id == id) return true;
  return false;
}

}  // namespace orrery::sql
