// CREATE, ALTER and DROP SCHEMA, and SET SCHEMA.
//
// Whoever makes something in a schema keeps a shared lock on the schema's record until the end of the transaction. DROP
// takes the record for itself first and looks into the schema then: so nothing is left in a schema that is gone.
#include <algorithm>
#include <functional>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/granting.h"
#include "sql/catalog/ddl/naming.h"
#include "sql/catalog/writers/comments.h"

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

Status CatalogTxnImpl::Naming::CheckMayCreate(const Access& access) const {
  if (DatabasePrivileges(access, txn_.role_, txn_.database_).held & privilege::kCreate) return OkStatus();
  const DatabaseDescriptor* const database = access.FindDatabase(txn_.database_);
  return PermissionDenied("database", database != nullptr ? database->name : "");
}

Status CatalogTxnImpl::Naming::Run(const CreateSchema& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccessForChange(context_));
  const Granting granting(txn_, context_, access, result_);
  RoleId owner = txn_.role_;
  if (command.owner) {
    ASSIGN_OR_RETURN(owner, granting.Find(*command.owner));
  }
  const std::string name = command.name.empty() ? access->NameOf(owner) : command.name;
  RETURN_IF_ERROR(CheckMayCreate(*access));
  RETURN_IF_ERROR(granting.CheckMember(owner));
  RETURN_IF_ERROR(CheckNotReserved(name));
  if (access->FindSchema(txn_.database_, name) != nullptr) {
    const Status exists = SchemaExists(name);
    if (!command.if_not_exists) return exists;
    Notice("42P06", std::string(exists.message()));
    result_.skipped = true;
    return OkStatus();
  }
  SchemaDescriptor schema{.schema = {}, .owner = owner, .grants = {}, .name = name, .database = txn_.database_};
  ASSIGN_OR_RETURN(schema.schema, txn_.NewId(context_));
  for (const DefaultGrants& d : access->descriptor().defaults)
    if (d.role == owner && d.kind == DefaultGrants::Kind::kSchemas) schema.grants = d.grants;
  kv::Batch write;
  write.Put(NamespaceKey(schema.database, name), wire::Encode(NamespaceRecord{schema.schema, {}}));
  RETURN_IF_ERROR(txn_.txn_->Run(context_, write));
  return txn_.ChangeAccess(context_, [&](AccessDescriptor& after) { after.schemas.push_back(std::move(schema)); });
}

Status CatalogTxnImpl::Naming::LockSchemas(const std::vector<const SchemaDescriptor*>& schemas) {
  kv::Batch lock;
  for (const SchemaDescriptor* const schema : schemas)
    lock.Get(NamespaceKey(schema->database, schema->name), kv::LockStrength::kExclusive,
             kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(
      txn_.WaitForLocks(context_, [&](const runtime::Context& limited) { return txn_.txn_->Run(limited, lock); }));
  for (size_t i = 0; i < schemas.size(); ++i) {
    const auto& found = std::get<kv::GetResponse>(lock.responses[i]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
    const bool is_there = record.id == schemas[i]->schema || (!found && IsFirstPublic(schemas[i]->schema));
    if (!is_there) return NoSuchSchema(schemas[i]->name);
  }
  return OkStatus();
}

StatusOr<std::vector<TablePtr>> CatalogTxnImpl::Naming::LatestTables() {
  constexpr int kAttemptsMax = 100;
  for (int attempt = 0;; ++attempt) {
    ASSIGN_OR_RETURN(kv::ReadView view, txn_.txn_->OpenLatestView(context_));
    txn_.txn_->ExchangeView(view);
    auto tables = txn_.ListAllTables(context_);
    txn_.txn_->ExchangeView(view);
    const bool again = !tables.ok() && kv::GetError<kv::TxnRetryError>(tables.status()) != nullptr;
    if (!again || attempt >= kAttemptsMax) return tables;
  }
}

// "table t", with its schema unless the search path finds it without.
std::string CatalogTxnImpl::Described(const runtime::Context& context, const Table& relation) {
  const std::string name = QuoteIdentifier(relation.name());
  const std::string kind = std::string(KindName(relation)) + " ";
  const std::string qualified = kind + QuoteIdentifier(relation.schema_name) + "." + name;
  const std::vector<std::string> path = SearchPath();
  const auto is_its = [&](const std::string& schema) { return FindSchema(schema) == relation.descriptor.schema; };
  const auto place = std::find_if(path.begin(), path.end(), is_its);
  if (place == path.end()) return qualified;
  for (auto before = path.begin(); before != place; ++before) {
    if (!FindSchema(*before)) continue;
    const auto hides = FindRelation(context, *before, relation.name());
    if (hides.ok() && hides->id) return qualified;
  }
  return kind + name;
}

StatusOr<std::vector<Dependent>> CatalogTxnImpl::Naming::DependentsOf(
    const Access& access, const std::vector<const SchemaDescriptor*>& schemas, const std::vector<TablePtr>& tables) {
  const auto schema_of = [&](const Table& table) -> const SchemaDescriptor* {
    for (const SchemaDescriptor* const schema : schemas)
      if (schema->schema == table.descriptor.schema) return schema;
    return nullptr;
  };
  std::vector<Dependent> out;
  // Defaults of tables elsewhere that ask the sequence.
  const auto add_defaults = [&](const TablePtr& sequence) -> Status {
    ASSIGN_OR_RETURN(const std::vector<SequenceDefault> defaults, txn_.DefaultsOf(context_, {sequence}));
    for (const SequenceDefault& use : defaults)
      if (schema_of(*use.table) == nullptr)
        out.push_back({"default value for column " + use.column + " of " + txn_.Described(context_, *use.table),
                       txn_.Described(context_, *sequence)});
    return OkStatus();
  };
  const auto find = [&](DescriptorId id) -> TablePtr {
    const auto it = std::find_if(tables.begin(), tables.end(), [&](const TablePtr& t) { return t->id() == id; });
    return it == tables.end() ? nullptr : *it;
  };
  for (const TablePtr& table : tables) {
    const SchemaDescriptor* const schema = schema_of(*table);
    if (schema == nullptr || table->descriptor.sequence.owner_table) continue;  // goes with its table
    const std::string described = txn_.Described(context_, *table);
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
          out.push_back({"constraint " + key.name + " on " + txn_.Described(context_, *child), described});
    }
    ASSIGN_OR_RETURN(const std::vector<ViewDependent> views, txn_.ViewsOn(context_, {table}, 0, false));
    for (const ViewDependent& v : views)
      if (v.on == described && schema_of(*v.view) == nullptr)
        out.push_back({txn_.Described(context_, *v.view), described});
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
            out.push_back({"column " + column.name + " of " + txn_.Described(context_, *table), described});
      }
    }
  }
  return out;
}

// Policies and checks of other schemas, and their views that are not told of yet.
Status CatalogTxnImpl::Naming::AddUsersElsewhere(const std::vector<const SchemaDescriptor*>& schemas,
                                                 std::vector<TablePtr> tables, std::vector<Dependent>& out) {
  std::erase_if(tables, [&](const TablePtr& table) {
    return std::ranges::count(schemas, table->descriptor.schema, &SchemaDescriptor::schema) == 0;
  });
  Dependents users(txn_, context_, false);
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
Status CatalogTxnImpl::Naming::DropContents(const std::vector<TablePtr>& contents) {
  DdlResult told_already;
  for (const RelationKind kind : {RelationKind::kView, RelationKind::kMaterializedView}) {
    for (const TablePtr& table : contents) {
      if (table->descriptor.kind != kind) continue;
      ASSIGN_OR_RETURN(const TablePtr left, txn_.LoadById(context_, table->id()));  // or it went with another
      if (!left) continue;
      const DropViewsCommand drop{.views = {{left->schema_name, left->name()}},
                                  .materialized = kind == RelationKind::kMaterializedView,
                                  .if_exists = false,
                                  .cascade = true};
      RETURN_IF_ERROR(txn_.Run(context_, drop, told_already));
    }
  }
  DropTablesCommand tables{.tables = {}, .if_exists = false, .cascade = true};
  for (const TablePtr& table : contents)
    if (table->descriptor.kind == RelationKind::kTable) tables.tables.push_back({table->schema_name, table->name()});
  if (!tables.tables.empty()) RETURN_IF_ERROR(txn_.Run(context_, tables, told_already));
  DropSequencesCommand sequences{.sequences = {}, .if_exists = false, .cascade = true};
  for (const TablePtr& table : contents) {
    if (!table->is_sequence()) continue;
    ASSIGN_OR_RETURN(const TablePtr left, txn_.LoadById(context_, table->id()));
    if (left) sequences.sequences.push_back({left->schema_name, left->name()});
  }
  if (!sequences.sequences.empty()) RETURN_IF_ERROR(txn_.Run(context_, sequences, told_already));
  for (TableJob& job : told_already.jobs) result_.jobs.push_back(std::move(job));  // of a sequence's domains
  return OkStatus();
}

Status CatalogTxnImpl::Naming::DropTypes(const Access& access, const std::vector<const SchemaDescriptor*>& schemas) {
  sql::DropTypes drop{.types = {}, .if_exists = true, .cascade = true};
  for (const SchemaDescriptor* const schema : schemas)
    for (const TypeDescriptor& type : access.types())
      if (type.schema == schema->schema) drop.types.emplace_back().names = {schema->name, type.name};
  if (drop.types.empty()) return OkStatus();
  const auto statement = std::make_shared<const TypeStatement>(
      TypeStatement{.command = "DROP TYPE", .type = {}, .action = std::move(drop)});
  DdlResult told_already;
  const TypeCommandPtr command = std::make_shared<const TypeCommand>(TypeCommand{.statement = statement});
  RETURN_IF_ERROR(txn_.Run(context_, command, told_already));
  for (TableJob& job : told_already.jobs) result_.jobs.push_back(std::move(job));
  return OkStatus();
}

// Whether the column's type is one of an extension in a schema that goes.
static bool LosesType(const AccessDescriptor& access, const ColumnDescriptor& column,
                      const std::function<bool(DescriptorId)>& goes) {
  const Oid type = BaseTypeOf(column.type);
  return std::any_of(access.extensions.begin(), access.extensions.end(), [&](const ExtensionDescriptor& extension) {
    const ExtensionType* const brought = FindExtensionType(extension.name);
    return brought != nullptr && brought->has(type) && goes(extension.schema);
  });
}

Status CatalogTxnImpl::Naming::Run(const DropSchemas& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccess(context_));
  std::vector<const SchemaDescriptor*> schemas;
  for (const std::string& name : command.names) {
    const SchemaDescriptor* const schema = access->FindSchema(txn_.database_, name);
    if (schema == nullptr) {
      const Status missing = NoSuchSchema(name);
      if (!command.if_exists) return missing;
      Notice("00000", std::string(missing.message()));
      continue;
    }
    if (!IsSchemaOwner(*access, txn_.role_, schema->schema)) return NotOwner("schema", name);
    if (IsSystemSchema(schema->schema)) {
      return {Code::kFailedPrecondition, "2BP01",
              "cannot drop schema " + name + " because it is required by the database system"};
    }
    if (std::find(schemas.begin(), schemas.end(), schema) == schemas.end()) schemas.push_back(schema);
  }
  if (schemas.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr latest, txn_.FindAccessForChange(context_));
  RETURN_IF_ERROR(LockSchemas(schemas));
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, LatestTables());
  ASSIGN_OR_RETURN(std::vector<Dependent> dependents, DependentsOf(*latest, schemas, tables));
  RETURN_IF_ERROR(AddUsersElsewhere(schemas, tables, dependents));
  for (const SchemaDescriptor* const schema : schemas)
    for (const ExtensionDescriptor& extension : access->descriptor().extensions)
      if (extension.schema == schema->schema && extension.database == txn_.database_)
        dependents.push_back(
            {"extension " + extension.name, "schema " + QuoteIdentifier(schema->name)});
  for (const SchemaDescriptor* const schema : schemas)
    for (const CollationDescriptor& collation : access->descriptor().collations)
      if (collation.schema == schema->schema)
        dependents.push_back(
            {"collation " + QuoteIdentifier(collation.name), "schema " + QuoteIdentifier(schema->name)});
  const std::string object =
      schemas.size() == 1 ? "schema " + schemas[0]->name : std::string(kManyObjects);
  if (!dependents.empty() && !command.cascade) return StillNeeded(object, dependents);
  NoteCascade(dependents, result_);
  const auto goes = [&](DescriptorId id) {
    return std::any_of(schemas.begin(), schemas.end(), [&](const SchemaDescriptor* s) { return s->schema == id; });
  };
  for (const TablePtr& table : tables)
    for (const ColumnDescriptor& column : table->columns())
      if (!goes(table->descriptor.schema) && LosesType(access->descriptor(), column, goes))
        return UnsupportedError("DROP SCHEMA … CASCADE with an extension's type of columns in others");
  std::erase_if(tables, [&](const TablePtr& table) { return !goes(table->descriptor.schema); });
  RETURN_IF_ERROR(DropContents(tables));
  RETURN_IF_ERROR(DropTypes(*latest, schemas));
  kv::Batch write;
  for (const SchemaDescriptor* const schema : schemas) write.Delete(NamespaceKey(schema->database, schema->name));
  RETURN_IF_ERROR(txn_.txn_->Run(context_, write));
  for (const SchemaDescriptor* const schema : schemas)
    RETURN_IF_ERROR(txn_.ForgetComments(context_, schema->schema, [](const CommentId&) { return true; }));
  return txn_.ChangeAccess(context_, [&](AccessDescriptor& after) {
    std::erase_if(after.schemas, [&](const SchemaDescriptor& schema) { return goes(schema.schema); });
    std::erase_if(after.collations, [&](const CollationDescriptor& c) { return goes(c.schema); });
    std::erase_if(after.defaults, [&](const DefaultGrants& d) { return d.schema && goes(d.schema); });
    std::erase_if(after.extensions, [&](const ExtensionDescriptor& extension) {
      return goes(extension.schema) && extension.database == txn_.database_;
    });
    for (const SchemaDescriptor* const schema : schemas)
      if (IsFirstPublic(schema->schema)) after.schemas.push_back({.schema = schema->schema, .is_dropped = true});
  });
}

Status CatalogTxnImpl::Naming::Run(const RenameSchema& command) {
  ASSIGN_OR_RETURN(const AccessPtr access, txn_.FindAccessForChange(context_));
  const SchemaDescriptor* const schema = access->FindSchema(txn_.database_, command.name);
  if (schema == nullptr) return NoSuchSchema(command.name);
  if (access->FindSchema(txn_.database_, command.new_name) != nullptr) return SchemaExists(command.new_name);
  if (!IsSchemaOwner(*access, txn_.role_, schema->schema)) return NotOwner("schema", command.name);
  RETURN_IF_ERROR(CheckMayCreate(*access));
  RETURN_IF_ERROR(CheckNotReserved(command.new_name));
  if (IsSystemSchema(schema->schema)) return PermissionDenied("schema", command.name);
  RETURN_IF_ERROR(LockSchemas({schema}));
  kv::Batch write;
  write.Delete(NamespaceKey(schema->database, schema->name));
  write.Put(NamespaceKey(schema->database, command.new_name), wire::Encode(NamespaceRecord{schema->schema, {}}));
  RETURN_IF_ERROR(txn_.txn_->Run(context_, write));
  return txn_.ChangeAccess(context_, [&](AccessDescriptor& after) {
    SchemaToChange(after, schema->schema).name = command.new_name;
  });
}

Status CatalogTxnImpl::Naming::Move(const TablePtr& relation, DescriptorId schema, std::string_view schema_name) {
  ASSIGN_OR_RETURN(const NamespaceRecord taken, txn_.FindRelation(context_, schema_name, relation->name()));
  if (taken.id) {
    return {Code::kAlreadyExists, "42P07",
            "relation \"" + relation->name() + "\" already exists in schema \"" + std::string(schema_name) + "\""};
  }
  TableDescriptor descriptor = relation->descriptor;
  descriptor.schema = schema;
  RETURN_IF_ERROR(txn_.Replace(context_, relation, std::move(descriptor)).status());
  for (const ColumnDescriptor& column : relation->columns()) {
    for (const DescriptorId id : column.sequences) {
      ASSIGN_OR_RETURN(const TablePtr sequence, txn_.LoadById(context_, id));
      if (sequence) RETURN_IF_ERROR(Move(sequence, schema, schema_name));
    }
  }
  return OkStatus();
}

Status CatalogTxnImpl::Naming::Run(const MoveToSchema& command) {
  if (command.kind == MovedObject::kType || command.kind == MovedObject::kDomain)
    return UnsupportedError("ALTER TYPE … SET SCHEMA");
  const TableName name{command.object.schema, command.object.name};
  ASSIGN_OR_RETURN(const TablePtr relation, txn_.LoadForChange(context_, name));
  if (!relation) {
    if (!command.if_exists) return txn_.NoTable(name);
    Notice("00000", "relation \"" + name.name + "\" does not exist");
    return OkStatus();
  }
  RETURN_IF_ERROR(txn_.CheckOwner(context_, *relation));
  if (relation->virtual_table && !relation->is_sequence()) return SystemCatalog(*relation);
  const auto wrong = [&](std::string_view kind) {
    return Status(Code::kInvalidArgument, "42809", "\"" + relation->name() + "\" is not a " + std::string(kind));
  };
  if (command.kind == MovedObject::kSequence && !relation->is_sequence()) return wrong("sequence");
  if (command.kind == MovedObject::kView && !relation->is_view()) return wrong("view");
  if (command.kind == MovedObject::kMaterializedView &&
      relation->descriptor.kind != RelationKind::kMaterializedView)
    return wrong("materialized view");
  if (relation->descriptor.sequence.owner_table) {
    ASSIGN_OR_RETURN(const TablePtr table, txn_.LoadById(context_, relation->descriptor.sequence.owner_table));
    return Status(Code::kUnimplemented, "0A000", "cannot move an owned sequence into another schema")
        .WithDetail("Sequence \"" + relation->name() + "\" is linked to table \"" + (table ? table->name() : "") +
                    "\".");
  }
  if (relation->descriptor.temporary || txn_.IsTemporary(command.schema))
    return {Code::kUnimplemented, "0A000", "cannot move objects into or out of temporary schemas"};
  ASSIGN_OR_RETURN(const std::string schema, txn_.SchemaForCreation(context_, command.schema));
  const DescriptorId id = txn_.FindSchema(schema);
  if (id == relation->descriptor.schema) return OkStatus();
  RETURN_IF_ERROR(CheckPoliciesOfRenamed(relation->descriptor));
  return Move(relation, id, schema);
}

}  // namespace orrery::sql
