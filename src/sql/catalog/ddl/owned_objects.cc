#include "sql/catalog/ddl/owned_objects.h"

#include <algorithm>
#include <functional>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

Status DropOwnedObjects(const DdlContext& ddl, const std::vector<RoleId>& owners, const DropOwned& statement) {
  using enum ObjectClass;
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl).FindAccessForChange());
  const auto is_owned = [&](RoleId owner, DescriptorId database) {
    return database == ddl.scope.database() && std::ranges::count(owners, owner) > 0;
  };
  const auto is_owned_in_schema = [&](const auto& object) {
    const SchemaDescriptor* const schema = access->FindSchema(object.schema);
    return schema != nullptr && is_owned(object.owner, schema->database);
  };
  for (const PublicationDescriptor& publication : access->descriptor().publications) {
    if (!is_owned(publication.owner, publication.database)) continue;
    RETURN_IF_ERROR(
        RunReplicationCommand(ddl, {.action = ReplicationStatement::Action::kDrop, .names = {publication.name}}));
  }
  std::vector<ObjectAddress> objects;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, LatestTablesOfDatabase(ddl));
  for (const TablePtr& relation : relations)
    if (is_owned(OwnerOf(relation->descriptor), ddl.scope.database())) objects.emplace_back(kRelation, relation->id());
  for (const RoutinePtr& routine : RoutinesOf(*access)) {
    const bool has_owner = routine->kind != RoutineKind::kCast && routine->kind != RoutineKind::kRowType &&
                           !routine->Attribute("constructor");
    if (has_owner && is_owned(routine->owner, routine->database)) objects.emplace_back(kRoutine, routine->id);
  }
  for (const TypeDescriptor& type : access->types())
    if (type.kind != UserTypeKind::kMultirange && is_owned_in_schema(type)) objects.emplace_back(kType, type.id);
  for (const CollationDescriptor& collation : access->descriptor().collations)
    if (is_owned_in_schema(collation)) objects.emplace_back(kCollation, collation.id);
  for (const ExtensionDescriptor& extension : access->descriptor().extensions)
    if (is_owned(extension.owner, extension.database)) objects.emplace_back(kExtension, extension.id);
  for (const SchemaDescriptor& schema : access->schemas())
    if (is_owned(schema.owner, schema.database)) objects.emplace_back(kSchema, schema.schema);
  std::ranges::sort(objects, std::greater(), &ObjectAddress::id);
  return DropObjects(ddl, {std::move(objects), statement.cascade});
}

}  // namespace orrery::sql
