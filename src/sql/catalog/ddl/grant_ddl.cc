#include "sql/catalog/ddl/grant_ddl.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/regional_tables.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/types/system_columns.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/txn/descriptor_lookup.h"
#include "sql/catalog/writers/access_changes.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

namespace {

using privilege::kSelect, privilege::kUsage, privilege::kCreate;

Status Invalid(const std::string& message) { return {Code::kInvalidArgument, "0LP01", message}; }

std::string_view KindOfTarget(GrantTarget target) {
  switch (target) {
    case GrantTarget::kTable: return "relation";
    case GrantTarget::kSequence: return "sequence";
    case GrantTarget::kSchema: return "schema";
    case GrantTarget::kDatabase: return "database";
    case GrantTarget::kFunction: return "function";
    case GrantTarget::kType: return "type";
    case GrantTarget::kLanguage: return "language";
  }
  return "";
}

ObjectKind ObjectOf(GrantTarget target) {
  switch (target) {
    case GrantTarget::kTable: return ObjectKind::kTable;
    case GrantTarget::kSequence: return ObjectKind::kSequence;
    case GrantTarget::kSchema: return ObjectKind::kSchema;
    case GrantTarget::kDatabase: return ObjectKind::kDatabase;
    case GrantTarget::kFunction: return ObjectKind::kFunction;
    case GrantTarget::kType: return ObjectKind::kType;
    case GrantTarget::kLanguage: return ObjectKind::kLanguage;
  }
  return ObjectKind::kTable;
}

StatusOr<Privileges> PrivilegeOf(const std::string& name) {
  if (const Privileges found = FindPrivilege(name)) return found;
  return Status(Code::kInvalidArgument, "42601", "unrecognized privilege type \"" + name + "\"");
}

// The first of them, as errors name it.
std::string NameOfFirst(Privileges some) { return std::string(NameOfPrivilege(some & (~some + 1))); }

bool SameGrants(std::vector<Grant> a, std::vector<Grant> b) {
  const auto before = [](const Grant& x, const Grant& y) {
    return std::pair(x.grantee, x.grantor) < std::pair(y.grantee, y.grantor);
  };
  std::sort(a.begin(), a.end(), before);
  std::sort(b.begin(), b.end(), before);
  return a == b;
}

// Replaces a rule for all databases with one for each, so that one of them can change.
void DivideByDatabase(const Access& access, RoleId role, DefaultGrants::Kind kind, std::vector<DefaultGrants>& rules) {
  const auto shared = std::ranges::find_if(
      rules, [&](const DefaultGrants& d) { return d.role == role && d.kind == kind && !d.schema; });
  if (shared == rules.end()) return;
  const Grants grants = shared->grants;
  rules.erase(shared);
  for (const DatabaseDescriptor& database : access.databases()) {
    const auto is_own = [&](const DefaultGrants& d) {
      return d.role == role && d.kind == kind && d.schema == database.id;
    };
    if (!database.refuses_connections && std::ranges::none_of(rules, is_own))
      rules.push_back({role, database.id, kind, grants});
  }
}

// ALL TABLES grants on the partitions of a regional table, which its user has not created and would not think of.
Status AddOwnedRegions(const DdlContext& ddl, const Access& access, std::vector<TablePtr>& tables) {
  for (const TablePtr& table : std::vector(tables)) {
    if (RegionColumnOf(table->descriptor) == nullptr) continue;
    for (const ChildTable& child : table->descriptor.children) {
      if (std::ranges::count(tables, child.id, &Table::id) > 0) continue;
      ASSIGN_OR_RETURN(TablePtr partition, ddl.lookup.LoadById(ddl.context, child.id));
      if (partition && IsOwner(access, ddl.scope.role(), OwnerOf(partition->descriptor)))
        tables.push_back(std::move(partition));
    }
  }
  return OkStatus();
}

}  // namespace

StatusOr<GrantDdl::Change> GrantDdl::Read(const GrantPrivileges& statement, ObjectKind kind) const {
  Change out{.revoke = statement.revoke, .option = statement.option, .cascade = statement.cascade};
  if (statement.granted_by) {
    ASSIGN_OR_RETURN(const RoleId grantor, roles_.Find(*statement.granted_by));
    if (grantor != ddl_.scope.role()) return Status(Code::kInvalidArgument, "0A000", "grantor must be current user");
  }
  for (const ParsedRoleName& grantee : statement.grantees) {
    ASSIGN_OR_RETURN(out.grantees.emplace_back(), roles_.Find(grantee));
    if (IsLaterRole(out.grantees.back()) && !ddl_.scope.catalog().has_version_26())
      return AwaitsUpgrade("a privilege for this role");
  }
  const bool of_relations = kind == ObjectKind::kTable;
  const Privileges allowed =
      AllPrivileges(kind) | (of_relations ? AllPrivileges(ObjectKind::kSequence) : Privileges{0});
  out.all = statement.privileges.empty();
  for (const GrantedPrivilege& privilege : statement.privileges) {
    if (!privilege.columns.empty()) {
      if (!of_relations) return Invalid("column privileges are only valid for relations");
      out.of_columns.push_back(privilege);
      continue;
    }
    ASSIGN_OR_RETURN(const Privileges one, PrivilegeOf(privilege.name));
    if (one & ~allowed) {
      return Invalid("invalid privilege type " + NameOfFirst(one) + " for " +
                     std::string(statement.word.empty() ? KindOfTarget(statement.target) : statement.word));
    }
    out.privileges |= one;
  }
  if ((out.privileges & privilege::kMaintain) != 0 && !ddl_.scope.catalog().has_version_26())
    return AwaitsUpgrade("the privilege MAINTAIN");
  return out;
}

StatusOr<Privileges> GrantDdl::Grantable(const Change& change, Privileges privileges, const Object& object,
                                         const std::vector<Grant>& all, const Grantor& grantor) {
  const std::string of = object.column.empty() ? "\"" + object.name + "\""
                                               : "column \"" + object.column + "\" of relation \"" + object.name + "\"";
  if (grantor.grantable == 0) {  // whoever has any privilege at all is only warned
    const HeldPrivileges any = PrivilegesOf(*access_, grantor.role, object.kind, object.owner, all);
    const Privileges of_relation =
        object.relation ? TablePrivileges(*access_, grantor.role, *object.relation).held : Privileges{0};
    if (((any.held | any.grantable | of_relation) & AllPrivileges(object.kind)) == 0)
      return object.column.empty() ? PermissionDenied(object.kind_name, object.name)
                                   : Status(Code::kPermissionDenied, "42501", "permission denied for " + of);
  }
  const Privileges possible = privileges & grantor.grantable;
  const std::string done = change.revoke ? " could be revoked for " : " were granted for ";
  const std::string_view sqlstate = change.revoke ? "01006" : "01007";
  const bool asked_for_all = object.column.empty() ? change.all : privileges == AllPrivileges(ObjectKind::kColumn);
  if (possible == 0) ddl_.Warn(sqlstate, "no privileges" + done + of);
  else if (!asked_for_all && possible != privileges) ddl_.Warn(sqlstate, "not all privileges" + done + of);
  return possible;
}

Status GrantDdl::Apply(const Change& change, Privileges privileges, const Object& object,
                       const std::vector<Grant>& beside, std::vector<Grant>& grants) {
  std::vector<Grant> all = beside;
  all.insert(all.end(), grants.begin(), grants.end());
  const Grantor grantor =
      BestGrantor(*access_, ddl_.scope.role(), object.owner, all, privileges, AllPrivileges(object.kind));
  ASSIGN_OR_RETURN(const Privileges possible, Grantable(change, privileges, object, all, grantor));
  for (const RoleId grantee : change.grantees) {
    if (!change.revoke && change.option && grantee == kEverybody)
      return Invalid("grant options can only be granted to roles");
    if (possible == 0) continue;
    RETURN_IF_ERROR(ChangeGrants(grants, object.owner,
                                 {.grantee = grantee,
                                  .grantor = grantor.role,
                                  .privileges = possible,
                                  .revoke = change.revoke,
                                  .option = change.option,
                                  .cascade = change.cascade}));
  }
  return OkStatus();
}

// ---- relations

StatusOr<std::vector<TablePtr>> GrantDdl::Relations(const GrantPrivileges& statement) {
  std::vector<TablePtr> out;
  if (!statement.all_in_schema) {
    for (const ParsedTableName& name : statement.objects) {
      const TableName table_name{name.schema, name.name};
      ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadForChange(ddl_.context, table_name));
      if (table) {
        out.push_back(std::move(table));
        continue;
      }
      ASSIGN_OR_RETURN(const FoundIndex index, ddl_.lookup.FindIndexForChange(ddl_.context, table_name));
      if (index.table) return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is an index");
      return ddl_.schemas.NoTable(table_name);
    }
    return out;
  }
  for (const ParsedTableName& schema : statement.objects) {
    const DescriptorId id = ddl_.schemas.FindSchema(schema.name);
    if (!id) return NoSuchSchema(schema.name);
    if (statement.target != GrantTarget::kSequence && statement.revoke && id != kOrrerySchemaId) {
      for (const TablePtr& catalog : ddl_.schemas.virtual_tables())
        if (catalog->descriptor.schema == id) out.push_back(catalog);
    }
    RETURN_IF_ERROR(ddl_.privileges.CheckSchema(ddl_.context, id, kUsage));
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl_));
    for (const TablePtr& table : tables) {
      if (table->descriptor.schema != id) continue;
      if (table->is_sequence() != (statement.target == GrantTarget::kSequence)) continue;
      ASSIGN_OR_RETURN(TablePtr locked, ddl_.lookup.LoadById(ddl_.context, table->id()));
      if (locked) out.push_back(std::move(locked));
    }
  }
  return out;
}

// A column's grants, beside those of its table. What is revoked of the table goes from each column too.
Status GrantDdl::ChangeColumns(const Change& change, const Table& table, Privileges of_table, TableDescriptor& after) {
  for (const SystemColumnInfo& system : kSystemColumns) {
    const uint32_t id = ColumnIdOfNumber(system.number);
    if (!table.is_view() && std::ranges::count(after.system_columns, id, &ColumnDescriptor::id) == 0)
      after.system_columns.push_back({.id = id, .name = std::string(system.name), .type = system.type});
  }
  std::vector<ColumnDescriptor*> columns = GrantableColumns(after);
  // The warnings come in PostgreSQL's order, where system columns have negative numbers.
  std::ranges::stable_sort(columns, {}, [](const auto* c) { return std::min<int64_t>(kSystemColumnIds - c->id, 0); });
  std::vector<Privileges> of_columns(columns.size());
  if (change.revoke) {
    for (size_t i = 0; i < columns.size(); ++i)
      if (columns[i]->grants || !columns[i]->hidden) of_columns[i] = of_table & AllPrivileges(ObjectKind::kColumn);
  }
  for (const GrantedPrivilege& privilege : change.of_columns) {
    Privileges some = AllPrivileges(ObjectKind::kColumn);
    if (!privilege.name.empty()) {
      ASSIGN_OR_RETURN(some, PrivilegeOf(privilege.name));
    }
    if (some & ~AllPrivileges(ObjectKind::kColumn))
      return Invalid("invalid privilege type " + NameOfFirst(some) + " for column");
    if (table.is_sequence() && (some & ~kSelect)) {
      ddl_.Warn("0LP01", "sequence \"" + table.name() + "\" only supports SELECT column privileges");
      some &= kSelect;
    }
    for (const std::string& name : privilege.columns) {
      const auto found = std::ranges::find_if(columns, [&](const auto* c) { return !c->hidden && c->name == name; });
      if (found == columns.end()) {
        return {Code::kNotFound, "42703",
                "column \"" + name + "\" of relation \"" + table.name() + "\" does not exist"};
      }
      of_columns[size_t(found - columns.begin())] |= some;
    }
  }
  const std::vector<Grant> beside = GrantsInForce(table);
  for (size_t i = 0; i < columns.size(); ++i) {
    if (of_columns[i] == 0) continue;
    ColumnDescriptor& column = *columns[i];
    std::vector<Grant> grants = column.grants ? column.grants->list : std::vector<Grant>();
    const Object object{
        ObjectKind::kColumn, OwnerOf(table.descriptor), KindName(table), table.name(), column.name, &table};
    RETURN_IF_ERROR(Apply(change, of_columns[i], object, beside, grants));
    column.grants.reset();
    if (!grants.empty()) column.grants = Grants{std::move(grants)};
  }
  std::erase_if(after.system_columns, [](const ColumnDescriptor& column) { return !column.grants; });
  return OkStatus();
}

Status GrantDdl::ChangeRelation(const Change& change, const TablePtr& table, GrantTarget target) {
  const bool is_sequence = table->is_sequence();
  if (target == GrantTarget::kSequence && !is_sequence)
    return {Code::kInvalidArgument, "42809", "\"" + table->name() + "\" is not a sequence"};
  const ObjectKind kind = is_sequence ? ObjectKind::kSequence : ObjectKind::kTable;
  const Dialect dialect = ddl_.schemas.dialect();
  Privileges privileges = change.all ? AllPrivileges(kind, change.revoke ? Dialect::k17 : dialect) : change.privileges;
  if (const Privileges odd = privileges & ~AllPrivileges(kind)) {
    if (!is_sequence) return Invalid("invalid privilege type " + NameOfFirst(odd) + " for table");
    ddl_.Warn("0LP01", "sequence \"" + table->name() + "\" only supports USAGE, SELECT, and UPDATE privileges");
    privileges &= AllPrivileges(kind);
  }
  if (table->virtual_table && !is_sequence) return ChangeCatalog(change, privileges, *table);
  TableDescriptor after = table->descriptor;
  const std::vector<Grant> before = GrantsInForce(kind, OwnerOf(after), after.grants, dialect);
  if (privileges != 0) {
    std::vector<Grant> grants = before;
    const Object object{kind, OwnerOf(after), KindName(*table), table->name(), "", table.get()};
    RETURN_IF_ERROR(Apply(change, privileges, object, {}, grants));
    if (grants != before) after.grants = Grants{std::move(grants)};
  }
  RETURN_IF_ERROR(ChangeColumns(change, *table, privileges, after));
  const auto same_column = [](const ColumnDescriptor& a, const ColumnDescriptor& b) {
    return a.id == b.id && a.grants.has_value() == b.grants.has_value() &&
           (!a.grants || a.grants->list == b.grants->list);
  };
  const bool same = after.grants.has_value() == table->descriptor.grants.has_value() &&
                    (!after.grants || after.grants->list == before) &&
                    std::ranges::equal(after.system_columns, table->descriptor.system_columns, same_column) &&
                    std::equal(after.columns.begin(), after.columns.end(), table->columns().begin(), same_column);
  return same ? OkStatus() : DescriptorWriter(ddl_).Replace(table, std::move(after)).status();
}

// ---- schemas and the database

Status GrantDdl::ChangeSchemas(const GrantPrivileges& statement) {
  for (const ParsedTableName& name : statement.objects)
    if (!ddl_.schemas.FindSchema(name.name)) return NoSuchSchema(name.name);
  ASSIGN_OR_RETURN(const Change change, Read(statement, ObjectKind::kSchema));
  for (const ParsedTableName& name : statement.objects) {
    const DescriptorId id = ddl_.schemas.FindSchema(name.name);
    ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
    SchemaRights rights = RightsOf(*access, id);
    const std::vector<Grant> before = rights.grants;
    const Object object{ObjectKind::kSchema, rights.owner, "schema", name.name, ""};
    const Privileges privileges = change.all ? AllPrivileges(ObjectKind::kSchema) : change.privileges;
    RETURN_IF_ERROR(Apply(change, privileges, object, {}, rights.grants));
    if (rights.grants == before) continue;
    RETURN_IF_ERROR(AccessWriter(ddl_).ChangeAccess(
        [&](AccessDescriptor& after) { SchemaToChange(after, id).grants = Grants{rights.grants}; }));
  }
  return OkStatus();
}

Status GrantDdl::ChangeDatabase(const GrantPrivileges& statement) {
  for (const ParsedTableName& name : statement.objects)
    if (access_->FindDatabase(name.name) == nullptr) return NoSuchDatabase(name.name);
  ASSIGN_OR_RETURN(const Change change, Read(statement, ObjectKind::kDatabase));
  const Privileges privileges = change.all ? AllPrivileges(ObjectKind::kDatabase) : change.privileges;
  for (const ParsedTableName& name : statement.objects) {
    ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindClusterForChange());
    const DatabaseDescriptor* const found = access->FindDatabase(name.name);
    if (found == nullptr) return NoSuchDatabase(name.name);
    DatabaseDescriptor database = *found;
    const std::vector<Grant> before = GrantsInForce(ObjectKind::kDatabase, database.owner, database.grants);
    std::vector<Grant> grants = before;
    const Object object{ObjectKind::kDatabase, database.owner, "database", database.name, ""};
    RETURN_IF_ERROR(Apply(change, privileges, object, {}, grants));
    if (grants == before) continue;
    database.grants = Grants{std::move(grants)};
    RETURN_IF_ERROR(
        AccessWriter(ddl_).ChangeCluster([&](ClusterDescriptor& after) { PutDatabase(after, std::move(database)); }));
  }
  return OkStatus();
}

Status GrantDdl::Run(const GrantPrivileges& statement) {
  if (statement.target == GrantTarget::kSchema) return ChangeSchemas(statement);
  if (statement.target == GrantTarget::kDatabase) return ChangeDatabase(statement);
  const bool of_relations = statement.target == GrantTarget::kTable || statement.target == GrantTarget::kSequence;
  if (!of_relations) return ChangeObjects(statement);
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, Relations(statement));
  if (statement.revoke) RETURN_IF_ERROR(AddOwnedRegions(ddl_, *access_, tables));
  ASSIGN_OR_RETURN(const Change change, Read(statement, ObjectOf(statement.target)));
  for (const TablePtr& table : tables) RETURN_IF_ERROR(ChangeRelation(change, table, statement.target));
  return OkStatus();
}

// ---- default privileges and owners

Status GrantDdl::Run(const ChangeDefaultPrivileges& statement) {
  std::vector<RoleId> roles;
  for (const ParsedRoleName& name : statement.roles) {
    ASSIGN_OR_RETURN(roles.emplace_back(), roles_.Find(name));
    if (ddl_.schemas.dialect() == Dialect::k15) RETURN_IF_ERROR(roles_.CheckMember(roles.back()));
    else if (!access_->Inherits(ddl_.scope.role(), roles.back()))
      return {Code::kPermissionDenied, "42501", "permission denied to change default privileges"};
  }
  if (roles.empty()) roles.push_back(ddl_.scope.role());
  std::vector<DescriptorId> schemas;
  for (const std::string& name : statement.schemas) {
    schemas.push_back(ddl_.schemas.FindSchema(name));
    if (!schemas.back()) return NoSuchSchema(name);
  }
  const GrantTarget target = statement.change.target;
  if (target == GrantTarget::kSchema && !schemas.empty())
    return Invalid("cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS");
  if (schemas.empty()) schemas.emplace_back();
  const ObjectKind object = ObjectOf(target);
  ASSIGN_OR_RETURN(const Change change, Read(statement.change, object));
  const Dialect dialect = ddl_.schemas.dialect();
  const Privileges privileges =
      change.all ? AllPrivileges(object, change.revoke ? Dialect::k17 : dialect) : change.privileges;
  if (const Privileges odd = privileges & ~AllPrivileges(object))
    return Invalid("invalid privilege type " + NameOfFirst(odd) + " for relation");
  using Kind = DefaultGrants::Kind;
  const Kind kind = target == GrantTarget::kTable      ? Kind::kTables
                    : target == GrantTarget::kSequence ? Kind::kSequences
                    : target == GrantTarget::kFunction ? Kind::kFunctions
                    : target == GrantTarget::kType     ? Kind::kTypes
                                                       : Kind::kSchemas;
  Status status;
  RETURN_IF_ERROR(AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) {
    for (const RoleId role : roles) {
      for (const DescriptorId schema : schemas) {
        if (!schema) DivideByDatabase(ddl_.schemas.Names(), role, kind, after.defaults);
        const DescriptorId scope = schema ? schema : ddl_.scope.database();
        auto found = std::find_if(after.defaults.begin(), after.defaults.end(), [&](const DefaultGrants& d) {
          return d.role == role && d.schema == scope && d.kind == kind;
        });
        const std::vector<Grant> built_in =
            schema ? std::vector<Grant>() : GrantsInForce(object, role, std::nullopt, dialect);
        std::vector<Grant> grants = found == after.defaults.end() ? built_in : found->grants.list;
        for (const RoleId grantee : change.grantees) {
          if (!change.revoke && change.option && grantee == kEverybody)
            status = Invalid("grant options can only be granted to roles");
          if (!status.ok()) return;
          status = ChangeGrants(grants, role,
                                {.grantee = grantee,
                                 .grantor = role,
                                 .privileges = privileges,
                                 .revoke = change.revoke,
                                 .option = change.option,
                                 .cascade = change.cascade});
        }
        if (!status.ok()) return;
        if (found != after.defaults.end()) after.defaults.erase(found);
        if (!SameGrants(grants, built_in)) after.defaults.push_back({role, scope, kind, Grants{std::move(grants)}});
      }
    }
  }));
  return status;
}

Status GrantDdl::Run(const ChangeObjectOwner& statement) {
  if (statement.target != GrantTarget::kSchema) return ChangeOwnerOfDatabase(statement);
  const DescriptorId id = ddl_.schemas.FindSchema(statement.name);
  if (!id) return NoSuchSchema(statement.name);
  ASSIGN_OR_RETURN(const RoleId owner, roles_.Find(statement.owner));
  const SchemaRights rights = RightsOf(*access_, id);
  if (owner == rights.owner) return OkStatus();
  if (!IsSchemaOwner(*access_, ddl_.scope.role(), id)) return NotOwner("schema", statement.name);
  RETURN_IF_ERROR(roles_.CheckMember(owner));
  if (!(DatabasePrivileges(*access_, ddl_.scope.role(), ddl_.scope.database()).held & kCreate))
    return PermissionDenied("database", access_->FindDatabase(ddl_.scope.database())->name);
  std::vector<Grant> grants = rights.grants;
  sql::ChangeOwner(grants, rights.owner, owner);
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) {
    SchemaDescriptor& schema = SchemaToChange(after, id);
    schema.owner = owner;
    if (!rights.is_unchanged) schema.grants = Grants{std::move(grants)};
  });
}

Status GrantDdl::ChangeOwnerOfDatabase(const ChangeObjectOwner& statement) {
  const DatabaseDescriptor* const found = access_->FindDatabase(statement.name);
  if (found == nullptr) return NoSuchDatabase(statement.name);
  ASSIGN_OR_RETURN(const RoleId owner, roles_.Find(statement.owner));
  if (owner == found->owner) return OkStatus();
  if (!IsOwner(*access_, ddl_.scope.role(), found->owner)) return NotOwner("database", statement.name);
  RETURN_IF_ERROR(roles_.CheckMember(owner));
  const RoleDescriptor* const acting = access_->Find(ddl_.scope.role());
  if (acting == nullptr || !(acting->superuser || acting->create_database))
    return {Code::kPermissionDenied, "42501", "permission denied to change owner of database"};
  RETURN_IF_ERROR(ddl_.scope.CheckHasNames());
  DatabaseDescriptor database = *found;
  if (database.grants) sql::ChangeOwner(database.grants->list, database.owner, owner);
  database.owner = owner;
  return AccessWriter(ddl_).ChangeCluster([&](ClusterDescriptor& after) { PutDatabase(after, std::move(database)); });
}

}  // namespace orrery::sql
