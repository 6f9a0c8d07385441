#include "sql/catalog/ddl/owned_objects.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/catalog/ddl/collation_ddl.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/extension_ddl.h"
#include "sql/catalog/ddl/schema_ddl.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl/view_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/replication/replication_ddl.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

bool OwnedObjects::IsOwned(RoleId owner) const { return std::ranges::find(owners_, owner) != owners_.end(); }

// Tables are dropped together, as their foreign keys may form cycles.
void OwnedObjects::AddRelations(const std::vector<TablePtr>& relations) {
  std::vector<TableName> tables;
  std::vector<TableName> sequences;
  for (auto at = relations.rbegin(); at != relations.rend(); ++at) {
    const Table& relation = **at;
    if (!IsOwned(OwnerOf(relation.descriptor))) continue;
    const TableName name{relation.schema_name, relation.name()};
    if (relation.is_sequence() || relation.descriptor.kind == RelationKind::kTable) {
      (relation.is_sequence() ? sequences : tables).push_back(name);
      continue;
    }
    pending_.emplace_back([this, name, materialized = !relation.is_view()](bool cascade, DdlResult& result) {
      return ViewDdl(ddl_.WithResult(result)).Run(DropViewsCommand{{name}, materialized, true, cascade});
    });
  }
  std::ranges::reverse(tables);
  if (!tables.empty()) {
    pending_.emplace_back([this, tables](bool cascade, DdlResult& result) {
      return TableDdl(ddl_.WithResult(result)).Run(DropTablesCommand{tables, true, cascade});
    });
  }
  for (const TableName& name : sequences) {
    pending_.emplace_back([this, name](bool cascade, DdlResult& result) {
      return SequenceDdl(ddl_.WithResult(result)).Run(DropSequencesCommand{{name}, true, cascade});
    });
  }
}

void OwnedObjects::AddTypes(const Access& access) {
  for (auto type = access.types().rbegin(); type != access.types().rend(); ++type) {
    const SchemaDescriptor* const schema = access.FindSchema(type->schema);
    if (!IsOwned(type->owner) || schema == nullptr || schema->database != ddl_.scope.database()) continue;
    ParsedTypeName name;
    name.names = {schema->name, type->name};
    pending_.emplace_back([this, name](bool cascade, DdlResult& result) {
      const auto statement = std::make_shared<TypeStatement>();
      statement->command = "DROP TYPE";
      statement->action = DropTypes{{name}, true, cascade};
      return TypeDdl::Execute(ddl_.WithResult(result), TypeCommand{statement});
    });
  }
}

void OwnedObjects::AddSchemasAndTheirObjects(const Access& access) {
  for (const CollationDescriptor& collation : access.descriptor().collations) {
    const SchemaDescriptor* const schema = access.FindSchema(collation.schema);
    if (!IsOwned(collation.owner) || schema == nullptr || schema->database != ddl_.scope.database()) continue;
    const ParsedTableName name{.schema = schema->name, .name = collation.name};
    pending_.emplace_back([this, name](bool cascade, DdlResult& result) {
      return CollationDdl(ddl_.WithResult(result)).Run(DropCollations{{name}, true, cascade});
    });
  }
  for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
    if (!IsOwned(extension.owner) || extension.database != ddl_.scope.database()) continue;
    pending_.emplace_back([this, extension](bool cascade, DdlResult&) { return DropExtension(extension, cascade); });
  }
  for (const PublicationDescriptor& publication : access.descriptor().publications) {
    if (!IsOwned(publication.owner) || publication.database != ddl_.scope.database()) continue;
    pending_.emplace_back([this, name = publication.name](bool, DdlResult&) {
      return RunReplicationCommand(ddl_, {.action = ReplicationStatement::Action::kDrop, .names = {name}});
    });
  }
  for (const SchemaDescriptor& schema : access.schemas()) {
    if (!IsOwned(schema.owner) || schema.database != ddl_.scope.database()) continue;
    pending_.emplace_back([this, name = schema.name](bool cascade, DdlResult& result) {
      return SchemaDdl(ddl_.WithResult(result)).Run(DropSchemas{{name}, true, cascade});
    });
  }
}

Status OwnedObjects::DropExtension(const ExtensionDescriptor& extension, bool cascade) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
  std::string detail;
  for (const std::string& user : UsersOfExtension(extension, tables)) detail += (detail.empty() ? "" : "\n") + user;
  if (!detail.empty() && cascade) return UnsupportedError("DROP EXTENSION … CASCADE of what is used");
  if (!detail.empty()) return StillNeeded("extension " + extension.name, {}).WithDetail(detail);
  return ExtensionDdl(ddl_).SetExtensions([&](std::vector<ExtensionDescriptor>& extensions, uint32_t) {
    std::erase_if(extensions, [&](const ExtensionDescriptor& other) { return other.id == extension.id; });
    return OkStatus();
  });
}

Status OwnedObjects::Run(const Dropper& drop, bool cascade) {
  DdlResult inner;
  RETURN_IF_ERROR(drop(cascade, inner));
  for (TableJob& job : inner.jobs) ddl_.result.jobs.push_back(std::move(job));
  for (DdlNotice& notice : inner.notices)
    if (!notice.message.ends_with(", skipping")) ddl_.result.notices.push_back(std::move(notice));
  return OkStatus();
}

// The objects depend on each other in any order of kinds, so one that is still needed is tried again in the next round.
// A round without progress means that an object of another role is in the way.
Status OwnedObjects::Drop(const DropOwned& statement) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, ddl_.lookup.ListTables(ddl_.context));
  AddRelations(relations);
  AddOwnedRoutines(*access);
  AddTypes(*access);
  AddSchemasAndTheirObjects(*access);
  const bool is_one = pending_.size() == 1;
  bool cascade = false;
  while (!pending_.empty()) {
    std::vector<Dropper> needed;
    Status first;
    for (const Dropper& drop : pending_) {
      const Status status = Run(drop, cascade);
      if (status.ok()) continue;
      if (status.sqlstate() != "2BP01") return status;
      if (first.ok()) first = status;
      needed.push_back(drop);
    }
    if (needed.size() == pending_.size()) {
      if (cascade || !statement.cascade)
        return is_one ? first : StillNeeded(kManyObjects, {}).WithDetail(first.fields().detail);
      cascade = true;
    }
    pending_ = std::move(needed);
  }
  return OkStatus();
}

void OwnedObjects::AddOwnedRoutines(const Access& access) {
  for (const RoutinePtr& routine : RoutinesOf(access)) {
    const bool has_owner = routine->kind != RoutineKind::kCast && routine->kind != RoutineKind::kRowType;
    if (!has_owner || !IsOwned(routine->owner) || routine->database != ddl_.scope.database()) continue;
    pending_.emplace_back([this, routine](bool cascade, DdlResult& result) -> Status {
      ASSIGN_OR_RETURN(const AccessPtr now, AccessWriter(ddl_).FindAccessForChange());
      if (!FindRoutine(*now, routine->id)) return OkStatus();
      Dependents dependents(ddl_, cascade);
      RETURN_IF_ERROR(dependents.AddOfRoutines({routine}));
      return dependents.Drop(RoutineText(*now, {"public"}).Described(*routine), result);
    });
  }
}

}  // namespace orrery::sql
