#include "sql/catalog/ddl/schema_ddl.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/large_objects.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

namespace {

Status SchemaExists(std::string_view name) {
  return {Code::kAlreadyExists, "42P06", "schema \"" + std::string(name) + "\" already exists"};
}

Status CheckNotReserved(std::string_view name) {
  if (!name.starts_with("pg_")) return OkStatus();
  return Status(Code::kInvalidArgument, "42939", "unacceptable schema name \"" + std::string(name) + "\"")
      .WithDetail("The prefix \"pg_\" is reserved for system schemas.");
}

}  // namespace

Status SchemaDdl::CheckMayCreate(const Access& access) const {
  if (DatabasePrivileges(access, ddl_.scope.role(), ddl_.scope.database()).held & privilege::kCreate) return OkStatus();
  const DatabaseDescriptor* const database = access.FindDatabase(ddl_.scope.database());
  return PermissionDenied("database", database != nullptr ? database->name : "");
}

Status SchemaDdl::Run(const CreateSchema& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const RoleResolver roles(*access, ddl_.scope.role());
  RoleId owner = ddl_.scope.role();
  if (command.owner) {
    ASSIGN_OR_RETURN(owner, roles.Find(*command.owner));
  }
  const std::string name = command.name.empty() ? access->NameOf(owner) : command.name;
  RETURN_IF_ERROR(CheckMayCreate(*access));
  RETURN_IF_ERROR(roles.CheckMember(owner));
  if (name != kLargeObjectSchema || owner != kRoleOid) RETURN_IF_ERROR(CheckNotReserved(name));
  if (access->FindSchema(ddl_.scope.database(), name) != nullptr) {
    const Status exists = SchemaExists(name);
    if (!command.if_not_exists) return exists;
    ddl_.NoteSkipped("42P06", std::string(exists.message()));
    ddl_.result.skipped = true;
    ddl_.result.NoteReused(access->FindSchema(ddl_.scope.database(), name)->schema, name);
    return OkStatus();
  }
  SchemaDescriptor schema{.schema = {}, .owner = owner, .grants = {}, .name = name, .database = ddl_.scope.database()};
  ASSIGN_OR_RETURN(schema.schema, ddl_.scope.NewId(ddl_.context));
  for (const DefaultGrants& d : access->descriptor().defaults)
    if (d.role == owner && d.kind == DefaultGrants::Kind::kSchemas && d.CoversDatabase(schema.database))
      schema.grants = d.grants;
  kv::Batch write;
  write.Put(NamespaceKey(schema.database, name), wire::Encode(NamespaceRecord{schema.schema, {}}));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) { after.schemas.push_back(std::move(schema)); });
}

Status SchemaDdl::Run(const DropSchemas& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  DropRequest request{.cascade = command.cascade};
  for (const std::string& name : command.names) {
    const SchemaDescriptor* const schema = access->FindSchema(ddl_.scope.database(), name);
    if (schema == nullptr) {
      const Status missing = NoSuchSchema(name);
      if (!command.if_exists) return missing;
      ddl_.NoteSkipped("00000", std::string(missing.message()));
      continue;
    }
    if (!IsSchemaOwner(*access, ddl_.scope.role(), schema->schema)) return NotOwner("schema", name);
    if (IsSystemSchema(schema->schema)) {
      return {Code::kFailedPrecondition, "2BP01",
              "cannot drop schema " + name + " because it is required by the database system"};
    }
    request.objects.emplace_back(ObjectClass::kSchema, schema->schema);
  }
  return DropObjects(ddl_, request);
}

Status SchemaDdl::Run(const RenameSchema& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const SchemaDescriptor* const schema = access->FindSchema(ddl_.scope.database(), command.name);
  if (schema == nullptr) return NoSuchSchema(command.name);
  if (access->FindSchema(ddl_.scope.database(), command.new_name) != nullptr) return SchemaExists(command.new_name);
  if (!IsSchemaOwner(*access, ddl_.scope.role(), schema->schema)) return NotOwner("schema", command.name);
  RETURN_IF_ERROR(CheckMayCreate(*access));
  RETURN_IF_ERROR(CheckNotReserved(command.new_name));
  if (IsSystemSchema(schema->schema)) return PermissionDenied("schema", command.name);
  RETURN_IF_ERROR(SchemaLocks(ddl_).LockSchemas({schema}));
  kv::Batch write;
  write.Delete(NamespaceKey(schema->database, schema->name));
  write.Put(NamespaceKey(schema->database, command.new_name), wire::Encode(NamespaceRecord{schema->schema, {}}));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  return AccessWriter(ddl_).ChangeAccess(
      [&](AccessDescriptor& after) { SchemaToChange(after, schema->schema).name = command.new_name; });
}

Status SchemaDdl::Move(const TablePtr& relation, DescriptorId schema, std::string_view schema_name) {
  ASSIGN_OR_RETURN(const NamespaceRecord taken, ddl_.lookup.FindRelation(ddl_.context, schema_name, relation->name()));
  if (taken.id) {
    return {Code::kAlreadyExists, "42P07",
            "relation \"" + relation->name() + "\" already exists in schema \"" + std::string(schema_name) + "\""};
  }
  TableDescriptor descriptor = relation->descriptor;
  for (StatisticsObject& object : descriptor.statistics)  // they stay in their schemas
    if (object.schema.empty()) object.schema = ddl_.schemas.SchemaNameOf(descriptor.schema);
  descriptor.schema = schema;
  RETURN_IF_ERROR(writer_.Replace(relation, std::move(descriptor)).status());
  for (const ColumnDescriptor& column : relation->columns()) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(const TablePtr sequence, ddl_.lookup.LoadById(ddl_.context, id));
      if (sequence) RETURN_IF_ERROR(Move(sequence, schema, schema_name));
    }
  }
  return OkStatus();
}

Status SchemaDdl::Run(const MoveToSchema& command) {
  if (command.kind == MovedObject::kType || command.kind == MovedObject::kDomain)
    return UnsupportedError("ALTER TYPE … SET SCHEMA");
  const TableName name{command.object.schema, command.object.name};
  ASSIGN_OR_RETURN(const TablePtr relation, ddl_.lookup.LoadForChange(ddl_.context, name));
  if (!relation) {
    if (!command.if_exists) return ddl_.schemas.NoTable(name);
    ddl_.NoteSkipped("00000", "relation \"" + name.name + "\" does not exist");
    return OkStatus();
  }
  RETURN_IF_ERROR(ddl_.privileges.CheckOwner(ddl_.context, *relation));
  if (relation->virtual_table && !relation->is_sequence()) return SystemCatalog(*relation);
  const auto wrong = [&](std::string_view kind) {
    return Status(Code::kInvalidArgument, "42809", "\"" + relation->name() + "\" is not a " + std::string(kind));
  };
  if (command.kind == MovedObject::kSequence && !relation->is_sequence()) return wrong("sequence");
  if (command.kind == MovedObject::kView && !relation->is_view()) return wrong("view");
  if (command.kind == MovedObject::kMaterializedView && relation->descriptor.kind != RelationKind::kMaterializedView)
    return wrong("materialized view");
  if (relation->descriptor.sequence.owner_table) {
    ASSIGN_OR_RETURN(const TablePtr table,
                     ddl_.lookup.LoadById(ddl_.context, relation->descriptor.sequence.owner_table));
    return Status(Code::kUnimplemented, "0A000", "cannot move an owned sequence into another schema")
        .WithDetail("Sequence \"" + relation->name() + "\" is linked to table \"" + (table ? table->name() : "") +
                    "\".");
  }
  if (relation->descriptor.temporary || ddl_.scope.IsTemporary(command.schema))
    return {Code::kUnimplemented, "0A000", "cannot move objects into or out of temporary schemas"};
  ASSIGN_OR_RETURN(const std::string schema, SchemaLocks(ddl_).SchemaForCreation(command.schema));
  const DescriptorId id = ddl_.schemas.FindSchema(schema);
  if (id == relation->descriptor.schema) return OkStatus();
  RETURN_IF_ERROR(CheckPoliciesOfRenamed(relation->descriptor));
  return Move(relation, id, schema);
}

}  // namespace orrery::sql
