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
#include "orrery/sql/catalog/routine_text.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parsed_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/large_objects.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/ddl/table_ddl.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl/view_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_graph.h"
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

StatusOr<std::vector<Dependent>> SchemaDdl::DependentsOf(const Access& access,
                                                         const std::vector<const SchemaDescriptor*>& schemas,
                                                         const std::vector<TablePtr>& tables) {
  const auto schema_of = [&](const Table& table) -> const SchemaDescriptor* {
    for (const SchemaDescriptor* const schema : schemas)
      if (schema->schema == table.descriptor.schema) return schema;
    return nullptr;
  };
  std::vector<Dependent> out;
  // Defaults of tables elsewhere that ask the sequence.
  const auto add_defaults = [&](const TablePtr& sequence) -> Status {
    ASSIGN_OR_RETURN(const std::vector<SequenceDefault> defaults, DependencyGraph(ddl_).DefaultsOf({sequence}));
    for (const SequenceDefault& use : defaults)
      if (schema_of(*use.table) == nullptr)
        out.push_back(
            {"default value for column " + use.column + " of " + ddl_.lookup.Described(ddl_.context, *use.table),
             ddl_.lookup.Described(ddl_.context, *sequence)});
    return OkStatus();
  };
  const auto find = [&](DescriptorId id) -> TablePtr {
    const auto it = std::find_if(tables.begin(), tables.end(), [&](const TablePtr& t) { return t->id() == id; });
    return it == tables.end() ? nullptr : *it;
  };
  for (const TablePtr& table : tables) {
    const SchemaDescriptor* const schema = schema_of(*table);
    if (schema == nullptr || table->descriptor.sequence.owner_table) continue;  // goes with its table
    const std::string described = ddl_.lookup.Described(ddl_.context, *table);
    out.push_back({described, "schema " + schema->name});
    if (table->is_sequence()) {
      RETURN_IF_ERROR(add_defaults(table));
      continue;
    }
    for (const ColumnDescriptor& column : table->columns())
      for (const DescriptorId id : column.sequences)
        if (const TablePtr owned = find(id)) RETURN_IF_ERROR(add_defaults(owned));
    for (const ReferenceDescriptor& reference : table->descriptor.referenced_by) {
      const TablePtr child = find(reference.child);
      if (!child || schema_of(*child) != nullptr) continue;
      for (const ForeignKeyDescriptor& key : child->descriptor.foreign_keys)
        if (key.id == reference.foreign_key)
          out.push_back({"constraint " + key.name + " on " + ddl_.lookup.Described(ddl_.context, *child), described});
    }
    ASSIGN_OR_RETURN(const std::vector<ViewDependent> views, DependencyGraph(ddl_).ViewsOn({table}, 0, false));
    for (const ViewDependent& v : views)
      if (v.on == described && schema_of(*v.view) == nullptr)
        out.push_back({ddl_.lookup.Described(ddl_.context, *v.view), described});
  }
  for (const SchemaDescriptor* const schema : schemas) {
    for (const TypeDescriptor& type : access.types()) {
      if (type.schema != schema->schema) continue;
      const Oid oid = Oid(type.id.value());
      const std::string described = "type " + std::string(TypeName(oid));
      out.push_back({described, "schema " + schema->name});
      for (const TablePtr& table : tables) {
        if (schema_of(*table) != nullptr) continue;
        for (const ColumnDescriptor& column : table->columns())
          if (UsesType(column.type, oid))
            out.push_back({"column " + column.name + " of " + ddl_.lookup.Described(ddl_.context, *table), described});
      }
    }
  }
  return out;
}

// Policies and checks of other schemas, and their views that are not told of yet.
Status SchemaDdl::AddUsersElsewhere(const std::vector<const SchemaDescriptor*>& schemas, std::vector<TablePtr> tables,
                                    std::vector<Dependent>& out) {
  std::erase_if(tables, [&](const TablePtr& table) {
    return std::ranges::count(schemas, table->descriptor.schema, &SchemaDescriptor::schema) == 0;
  });
  Dependents users(ddl_, false);
  RETURN_IF_ERROR(users.AddOfRelations(tables));
  for (Dependent& user : users.Told()) {
    if (std::ranges::count(out, user.object, &Dependent::object) > 0) continue;
    const auto needed = std::ranges::find(out, user.on, &Dependent::object);
    const auto is_another = [&](const Dependent& next) { return next.on != user.on; };
    const auto behind = needed == out.end() ? needed : std::find_if(needed + 1, out.end(), is_another);
    out.insert(behind, std::move(user));
  }
  return OkStatus();
}

// Views first, and tables before sequences: those of their columns go with them.
Status SchemaDdl::DropContents(const std::vector<TablePtr>& contents) {
  DdlResult told_already;
  for (const auto kind : {RelationKind::kView, RelationKind::kMaterializedView}) {
    for (const TablePtr& table : contents) {
      if (table->descriptor.kind != kind) continue;
      ASSIGN_OR_RETURN(const TablePtr left,
                       ddl_.lookup.LoadById(ddl_.context, table->id()));  // or it went with another
      if (!left) continue;
      const DropViewsCommand drop{.views = {{left->schema_name, left->name()}},
                                  .materialized = kind == RelationKind::kMaterializedView,
                                  .if_exists = false,
                                  .cascade = true};
      RETURN_IF_ERROR(ViewDdl(ddl_.WithResult(told_already)).Run(drop));
    }
  }
  DropTablesCommand tables{.tables = {}, .if_exists = false, .cascade = true};
  for (const TablePtr& table : contents)
    if (table->descriptor.kind == RelationKind::kTable) tables.tables.push_back({table->schema_name, table->name()});
  if (!tables.tables.empty()) RETURN_IF_ERROR(TableDdl(ddl_.WithResult(told_already)).Run(tables));
  DropSequencesCommand sequences{.sequences = {}, .if_exists = false, .cascade = true};
  for (const TablePtr& table : contents) {
    if (!table->is_sequence()) continue;
    ASSIGN_OR_RETURN(const TablePtr left, ddl_.lookup.LoadById(ddl_.context, table->id()));
    if (left) sequences.sequences.push_back({left->schema_name, left->name()});
  }
  if (!sequences.sequences.empty()) RETURN_IF_ERROR(SequenceDdl(ddl_.WithResult(told_already)).Run(sequences));
  for (TableJob& job : told_already.jobs) ddl_.result.jobs.push_back(std::move(job));  // of a sequence's domains
  return OkStatus();
}

Status SchemaDdl::DropTypes(const Access& access, const std::vector<const SchemaDescriptor*>& schemas) {
  sql::DropTypes drop{.types = {}, .if_exists = true, .cascade = true};
  for (const SchemaDescriptor* const schema : schemas)
    for (const TypeDescriptor& type : access.types())
      if (type.schema == schema->schema) drop.types.emplace_back().names = {schema->name, type.name};
  if (drop.types.empty()) return OkStatus();
  const auto statement = std::make_shared<const TypeStatement>(
      TypeStatement{.command = "DROP TYPE", .type = {}, .action = std::move(drop)});
  DdlResult told_already;
  const TypeCommandPtr command = std::make_shared<const TypeCommand>(TypeCommand{.statement = statement});
  RETURN_IF_ERROR(TypeDdl::Execute(ddl_.WithResult(told_already), *command));
  for (TableJob& job : told_already.jobs) ddl_.result.jobs.push_back(std::move(job));
  return OkStatus();
}

// Whether the column's type is one of an extension in a schema that goes.
static bool LosesType(const AccessDescriptor& access, const ColumnDescriptor& column,
                      const std::function<bool(DescriptorId)>& goes) {
  const Oid type = BaseTypeOf(column.type);
  return std::any_of(access.extensions.begin(), access.extensions.end(), [&](const ExtensionDescriptor& extension) {
    return ExtensionOfType(type) == extension.name && goes(extension.schema);
  });
}

// Adds the schemas' routines, and what depends on them, to `going` and `told`.
static Status GatherRoutines(const DdlContext& ddl, const Access& access,
                             const std::vector<const SchemaDescriptor*>& schemas, Dependents& going,
                             std::vector<Dependent>& told) {
  const RoutineText text(access, ddl.schemas.SearchPath());
  std::vector<RoutinePtr> routines;
  for (const RoutinePtr& routine : RoutinesOf(access)) {
    if (std::ranges::count(schemas, routine->schema, &SchemaDescriptor::schema) == 0) continue;
    routines.push_back(routine);
    if (routine->kind != RoutineKind::kRowType && !routine->Attribute("constructor"))
      told.push_back({text.Described(*routine), "schema " + text.SchemaOf(*routine)});
  }
  RETURN_IF_ERROR(going.AddOfRoutines(routines));
  const size_t contents = told.size();
  for (const Dependent& dependent : going.Told()) {  // but for the parts of what goes anyway
    if (std::none_of(told.begin(), told.begin() + contents,
                     [&](const Dependent& other) { return dependent.object.ends_with(other.object); }))
      told.push_back(dependent);
  }
  return OkStatus();
}

Status SchemaDdl::Run(const DropSchemas& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  std::vector<const SchemaDescriptor*> schemas;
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
    if (std::find(schemas.begin(), schemas.end(), schema) == schemas.end()) schemas.push_back(schema);
  }
  if (schemas.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr latest, AccessWriter(ddl_).FindAccessForChange());
  RETURN_IF_ERROR(SchemaLocks(ddl_).LockSchemas(schemas));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl_.lookup.LatestTables(ddl_.context));
  ASSIGN_OR_RETURN(std::vector<Dependent> dependents, DependentsOf(*latest, schemas, tables));
  RETURN_IF_ERROR(AddUsersElsewhere(schemas, tables, dependents));
  for (const SchemaDescriptor* const schema : schemas)
    for (const ExtensionDescriptor& extension : access->descriptor().extensions)
      if (extension.schema == schema->schema && extension.database == ddl_.scope.database())
        dependents.push_back({"extension " + extension.name, "schema " + QuoteIdentifier(schema->name)});
  for (const SchemaDescriptor* const schema : schemas)
    for (const CollationDescriptor& collation : access->descriptor().collations)
      if (collation.schema == schema->schema)
        dependents.push_back(
            {"collation " + QuoteIdentifier(collation.name), "schema " + QuoteIdentifier(schema->name)});
  Dependents routines(ddl_, command.cascade);
  RETURN_IF_ERROR(GatherRoutines(ddl_, *latest, schemas, routines, dependents));
  const std::string object = schemas.size() == 1 ? "schema " + schemas[0]->name : std::string(kManyObjects);
  if (!dependents.empty() && !command.cascade) return StillNeeded(object, dependents);
  NoteCascade(dependents, ddl_.result);
  const auto goes = [&](DescriptorId id) {
    return std::any_of(schemas.begin(), schemas.end(), [&](const SchemaDescriptor* s) { return s->schema == id; });
  };
  for (const TablePtr& table : tables)
    for (const ColumnDescriptor& column : table->columns())
      if (!goes(table->descriptor.schema) && LosesType(access->descriptor(), column, goes))
        return UnsupportedError("DROP SCHEMA … CASCADE with an extension's type of columns in others");
  DdlResult unreported;
  RETURN_IF_ERROR(routines.Drop("", unreported));
  if (!routines.Told().empty()) {
    ASSIGN_OR_RETURN(tables, ddl_.lookup.LatestTables(ddl_.context));
  }
  std::erase_if(tables, [&](const TablePtr& table) { return !goes(table->descriptor.schema); });
  RETURN_IF_ERROR(DropContents(tables));
  RETURN_IF_ERROR(DropTypes(*latest, schemas));
  kv::Batch write;
  for (const SchemaDescriptor* const schema : schemas) write.Delete(NamespaceKey(schema->database, schema->name));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  for (const SchemaDescriptor* const schema : schemas)
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(schema->schema, [](const CommentId&) { return true; }));
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) {
    std::erase_if(after.schemas, [&](const SchemaDescriptor& schema) { return goes(schema.schema); });
    std::erase_if(after.collations, [&](const CollationDescriptor& c) { return goes(c.schema); });
    std::erase_if(after.defaults, [&](const DefaultGrants& d) { return d.schema && goes(d.schema); });
    std::erase_if(after.extensions, [&](const ExtensionDescriptor& extension) {
      return goes(extension.schema) && extension.database == ddl_.scope.database();
    });
    for (const SchemaDescriptor* const schema : schemas)
      if (IsFirstPublic(schema->schema)) after.schemas.push_back({.schema = schema->schema, .is_dropped = true});
  });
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
