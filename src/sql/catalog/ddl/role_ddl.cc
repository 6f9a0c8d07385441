#include "sql/catalog/ddl/role_ddl.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/types/password.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/access/role_resolver.h"
#include "sql/catalog/ddl/database_dialect.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/ddl/owned_objects.h"
#include "sql/catalog/ddl/role_changes.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {

namespace {

std::string NewSalt(const runtime::Context& context) {
  std::string salt;
  while (salt.size() < kScramSaltBytes) {
    const uint64_t bits = context.runtime().random().Next();
    salt.append(reinterpret_cast<const char*>(&bits), sizeof bits);
  }
  return salt.substr(0, kScramSaltBytes);
}

bool Mentions(const std::optional<Grants>& grants, RoleId role) {
  const auto is_it = [&](const Grant& grant) { return grant.grantee == role || grant.grantor == role; };
  return grants && std::any_of(grants->list.begin(), grants->list.end(), is_it);
}

bool IsFor(const PolicyDescriptor& policy, RoleId role) {
  return std::find(policy.roles.begin(), policy.roles.end(), role) != policy.roles.end();
}

// Whether the role was given anything of the table or a column, or has a policy there.
bool HasRights(const TableDescriptor& table, RoleId role) {
  return Mentions(table.grants, role) ||
         std::any_of(table.policies.begin(), table.policies.end(),
                     [&](const PolicyDescriptor& policy) { return IsFor(policy, role); }) ||
         std::ranges::any_of(GrantableColumns(table),
                             [&](const ColumnDescriptor* column) { return Mentions(column->grants, role); });
}

void RemoveRights(TableDescriptor& table, RoleId role) {
  const auto remove = [&](std::optional<Grants>& grants) {
    if (grants) RemoveRole(grants->list, OwnerOf(table), role);
  };
  remove(table.grants);
  for (ColumnDescriptor* const column : GrantableColumns(table)) remove(column->grants);
  // A policy of nobody would be everybody's.
  std::erase_if(table.policies, [&](const PolicyDescriptor& policy) { return policy.roles == std::vector{role}; });
  for (PolicyDescriptor& policy : table.policies) std::erase(policy.roles, role);
}

// `described`: DescriptorLookup::Described.
using Describe = std::function<std::string(const Table&)>;
std::vector<std::string> DependentTables(const std::vector<TablePtr>& tables, RoleId role, const Describe& described) {
  std::vector<std::string> out;
  for (const TablePtr& table : tables) {
    const TableDescriptor& d = table->descriptor;
    const std::string name = described(*table);
    if (OwnerOf(d) == role) out.push_back("owner of " + name);
    else if (Mentions(d.grants, role)) out.push_back("privileges for " + name);
    for (const ColumnDescriptor* const column : GrantableColumns(d))
      if (OwnerOf(d) != role && Mentions(column->grants, role))
        out.push_back("privileges for column " + column->name + " of " + name);
    for (const PolicyDescriptor& policy : d.policies)
      if (IsFor(policy, role)) out.push_back("target of policy " + policy.name + " on " + name);
  }
  return out;
}

// What roles that exist from the start own is the system's.
Status CheckOwners(const RoleChanges& changes, const std::vector<RoleId>& roles, std::string_view denied,
                   std::string_view what) {
  const Access& access = *changes.access();
  for (const RoleId role : roles) {
    if (!access.Inherits(changes.actor().current, role)) return {Code::kPermissionDenied, "42501", denied};
    if (role >= kFirstUserDescriptorId) continue;
    return {Code::kFailedPrecondition, "2BP01",
            "cannot " + std::string(what) + " objects owned by role " + access.NameOf(role) +
                " because they are required by the database system"};
  }
  return OkStatus();
}

// As ALTER SCHEMA and ALTER DATABASE require.
Status CheckMayGiveSchemas(const Access& access, const DdlContext& ddl, const std::vector<RoleId>& owners) {
  const RoleId role = ddl.scope.role();
  if (access.IsSuperuser(role)) return OkStatus();
  for (const SchemaDescriptor& schema : access.descriptor().schemas) {
    if (schema.database == ddl.scope.database() && std::ranges::count(owners, schema.owner) > 0 &&
        (DatabasePrivileges(access, role, schema.database).held & privilege::kCreate) == 0)
      return PermissionDenied("database", access.FindDatabase(schema.database)->name);
  }
  for (const DatabaseDescriptor& database : access.databases()) {
    if (std::ranges::count(owners, database.owner) > 0 && !(access.Find(role) && access.Find(role)->create_database))
      return {Code::kPermissionDenied, "42501", "permission denied to change owner of database"};
  }
  return OkStatus();
}

// It locks the database's catalog and tables, which must happen before the cluster's catalog is locked.
Status PrepareIfSwitch(const DdlContext& ddl, const RoleStatement& statement) {
  const auto* const setting = std::get_if<AlterRoleSetting>(&statement.action);
  if (setting == nullptr || setting->role || setting->database.empty() || setting->name != kDialectSetting)
    return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, ddl.schemas.FindLatestAccess(ddl.context));
  ASSIGN_OR_RETURN(const DatabaseDescriptor* const database,
                   ddl.privileges.FindOwnDatabase(*access, setting->database));
  const Dialect to = setting->value == DialectName(Dialect::k17) ? Dialect::k17 : Dialect::k15;
  if (to == database->dialect) return OkStatus();
  // Otherwise the owner of a database could choose the laxer rules for its own CREATEROLE.
  if (to == Dialect::k15 && !access->IsSuperuser(ddl.scope.role()))
    return {Code::kPermissionDenied, "42501", "must be superuser to switch a database to PostgreSQL 15"};
  return PrepareDialectSwitch(ddl, *database, to);
}

}  // namespace

Status RoleDdl::DropRoles(const std::vector<RoleId>& roles, RoleChanges& changes) {
  if (roles.empty()) return OkStatus();
  for (const RoleId role : roles) RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(DescriptorId(role)));
  ASSIGN_OR_RETURN(const CatalogSet catalogs, AccessWriter(ddl_).FindAll());
  const RoleChanges all(std::make_shared<const Access>(catalogs.cluster, catalogs.Union(ddl_.scope.database())),
                        changes.actor(), ddl_.result);
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl_.lookup.LatestTables(ddl_.context));
  const auto others = std::stable_partition(tables.begin(), tables.end(), [&](const TablePtr& table) {
    return ddl_.schemas.IsOfDatabase(table->descriptor);
  });
  const std::vector<TablePtr> elsewhere(others, tables.end());
  tables.erase(others, tables.end());
  const Describe described = [&](const Table& table) { return ddl_.lookup.Described(ddl_.context, table); };
  for (const RoleId role : roles) {
    std::map<DescriptorId, uint64_t> counts;  // of objects in other databases
    for (const TablePtr& table : elsewhere) {
      const SchemaDescriptor* const schema = all.access()->FindSchema(table->descriptor.schema);
      if (schema != nullptr && !DependentTables({table}, role, described).empty()) ++counts[schema->database];
    }
    for (const auto& [database, catalog] : catalogs.databases) {  // the union has only this database's system schemas
      for (const SchemaDescriptor& schema : catalog->schemas)
        if (!schema.database && database != ddl_.scope.database() && Mentions(schema.grants, role)) ++counts[database];
    }
    std::string detail;
    std::vector<std::string> dependents = DependentTables(tables, role, described);
    if (ddl_.schemas.dialect() == Dialect::k17)
      std::ranges::copy(DescribeGrantsBy(*changes.access(), role), std::back_inserter(dependents));
    for (const std::string& dependent : all.DependentsOf(role, dependents, std::move(counts)))
      detail += (detail.empty() ? "" : "\n") + dependent;
    if (!detail.empty()) {
      return Status(
                 Code::kFailedPrecondition, "2BP01",
                 "role \"" + changes.access()->NameOf(role) + "\" cannot be dropped because some objects depend on it")
          .WithDetail(detail);
    }
    changes.Drop(role);
  }
  return OkStatus();
}

Status RoleDdl::Reassign(const std::vector<RoleId>& from, RoleId to) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl_));
  for (const TablePtr& listed : tables) {
    if (std::find(from.begin(), from.end(), OwnerOf(listed->descriptor)) == from.end()) continue;
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, listed->id()));
    if (!table) continue;  // dropped meanwhile
    TableDescriptor descriptor = table->descriptor;
    const RoleId owner = OwnerOf(descriptor);
    descriptor.owner = to == kRoleOid ? 0 : to;
    if (descriptor.grants) ChangeOwner(descriptor.grants->list, owner, to);
    for (ColumnDescriptor* const column : GrantableColumns(descriptor))
      if (column->grants) ChangeOwner(column->grants->list, owner, to);
    RETURN_IF_ERROR(writer_.Replace(table, std::move(descriptor)).status());
  }
  return OkStatus();
}

Status RoleDdl::RevokeFromRoles(const std::vector<RoleId>& roles, RoleChanges& changes) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> left, LatestTablesOfDatabase(ddl_));
  for (const RoleId role : roles) {
    changes.DropRights(role);
    for (const TablePtr& listed : left) {
      if (!HasRights(listed->descriptor, role)) continue;
      ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, listed->id()));
      if (!table) continue;
      TableDescriptor descriptor = table->descriptor;
      RemoveRights(descriptor, role);
      RETURN_IF_ERROR(writer_.Replace(table, std::move(descriptor)).status());
    }
  }
  return OkStatus();
}

Status RoleDdl::Run(const RoleStatementPtr& statement) {
  std::vector<RoleId> owners;
  if (const auto* owned = std::get_if<sql::DropOwned>(&statement->action)) {  // first: each drop publishes its change
    ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
    const RoleChanges roles(
        access, {.current = ddl_.scope.role(), .session = statement->session_role, .database = ddl_.scope.database()},
        ddl_.result);
    ASSIGN_OR_RETURN(owners, roles.Resolve(owned->roles));
    RETURN_IF_ERROR(CheckOwners(roles, owners, "permission denied to drop objects", "drop"));
    RETURN_IF_ERROR(DropOwnedObjects(ddl_, owners, *owned));
  }
  if (std::holds_alternative<ReassignOwned>(statement->action))
    RETURN_IF_ERROR(AccessWriter(ddl_).FindAccessForChange().status());
  RETURN_IF_ERROR(PrepareIfSwitch(ddl_, *statement));
  ASSIGN_OR_RETURN(const AccessPtr before, AccessWriter(ddl_).FindClusterForChange());
  RoleChanges changes(
      before, {.current = ddl_.scope.role(), .session = statement->session_role, .database = ddl_.scope.database()},
      ddl_.result);
  const auto salt = [&] { return NewSalt(ddl_.context); };
  const auto& action = statement->action;
  if (const auto* create = std::get_if<CreateRole>(&action)) {
    RETURN_IF_ERROR(changes.CheckCreate(*create));
    ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context));
    RETURN_IF_ERROR(changes.Create(*create, RoleId(id.value()), salt));
  } else if (const auto* alter = std::get_if<AlterRole>(&action)) {
    RETURN_IF_ERROR(changes.Alter(*alter, salt));
  } else if (const auto* setting = std::get_if<AlterRoleSetting>(&action)) {
    RETURN_IF_ERROR(changes.Set(*setting));
  } else if (const auto* rename = std::get_if<RenameRole>(&action)) {
    RETURN_IF_ERROR(changes.Rename(*rename));
  } else if (const auto* grant = std::get_if<GrantRoles>(&action)) {
    RETURN_IF_ERROR(changes.Grant(*grant));
  } else if (const auto* comment = std::get_if<CommentOnRole>(&action)) {
    RETURN_IF_ERROR(changes.Comment(*comment));
  } else if (const auto* drop = std::get_if<sql::DropRoles>(&action)) {
    ASSIGN_OR_RETURN(const std::vector<RoleId> roles, changes.RolesToDrop(*drop));
    RETURN_IF_ERROR(DropRoles(roles, changes));
  } else if (const auto* reassign = std::get_if<ReassignOwned>(&action)) {
    ASSIGN_OR_RETURN(const std::vector<RoleId> from, changes.Resolve(reassign->from));
    ASSIGN_OR_RETURN(const RoleId to, changes.Resolve(reassign->to));
    constexpr std::string_view kDenied = "permission denied to reassign objects";
    RETURN_IF_ERROR(CheckOwners(changes, from, kDenied, "reassign ownership of"));
    if (!changes.access()->Inherits(ddl_.scope.role(), to)) return {Code::kPermissionDenied, "42501", kDenied};
    RETURN_IF_ERROR(RoleResolver(*changes.access(), ddl_.scope.role()).CheckMember(to));  // as ALTER ... OWNER TO
    RETURN_IF_ERROR(CheckMayGiveSchemas(*before, ddl_, from));
    RETURN_IF_ERROR(Reassign(from, to));
    for (const RoleId role : from) changes.GiveSchemas(role, to);
  } else if (std::holds_alternative<sql::DropOwned>(action)) {
    RETURN_IF_ERROR(RevokeFromRoles(owners, changes));
  }
  if (changes.access() == before) return OkStatus();
  const Access& after = *changes.access();
  if (!ddl_.scope.catalog().has_version_26() && HasLaterMemberships(after))
    return AwaitsUpgrade("a role membership of PostgreSQL 16 or later");
  if (after.database_catalog() != before->database_catalog())
    RETURN_IF_ERROR(AccessWriter(ddl_).PublishAccess(*before, after.descriptor(), after.types()));
  return AccessWriter(ddl_).Publish({after.cluster_catalog(), {}});
}

}  // namespace orrery::sql
