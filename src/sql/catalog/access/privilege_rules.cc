#include "orrery/sql/catalog/privilege_rules.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/large_objects.h"
#include "sql/catalog/deparse/definitions.h"

namespace orrery::sql {

namespace {

using privilege::kInsert, privilege::kSelect, privilege::kUpdate, privilege::kDelete, privilege::kTruncate,
    privilege::kReferences, privilege::kTrigger, privilege::kExecute, privilege::kUsage, privilege::kCreate,
    privilege::kTemporary, privilege::kConnect, privilege::kMaintain;

struct PrivilegeName {
  Privileges bit;
  std::string_view name;
};
constexpr std::array kNames = {
    PrivilegeName{kInsert, "INSERT"},       PrivilegeName{kSelect, "SELECT"},
    PrivilegeName{kUpdate, "UPDATE"},       PrivilegeName{kDelete, "DELETE"},
    PrivilegeName{kTruncate, "TRUNCATE"},   PrivilegeName{kReferences, "REFERENCES"},
    PrivilegeName{kTrigger, "TRIGGER"},     PrivilegeName{kExecute, "EXECUTE"},
    PrivilegeName{kUsage, "USAGE"},         PrivilegeName{kCreate, "CREATE"},
    PrivilegeName{kTemporary, "TEMPORARY"}, PrivilegeName{kConnect, "CONNECT"},
    PrivilegeName{kMaintain, "MAINTAIN"},
};
constexpr Privileges kOfTables = kInsert | kSelect | kUpdate | kDelete | kTruncate | kReferences | kTrigger;
constexpr Privileges kOfColumns = kInsert | kSelect | kUpdate | kReferences;

Privileges DefaultOfPublic(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::kDatabase: return kTemporary | kConnect;
    case ObjectKind::kFunction: return kExecute;
    case ObjectKind::kLanguage:
    case ObjectKind::kType: return kUsage;
    default: return 0;
  }
}

// System catalogs that PostgreSQL does not let everybody read, and what this server shows of its own.
bool IsSecret(const Table& table) {
  static constexpr std::string_view kSecrets[] = {"pg_authid",
                                                  "pg_backend_memory_contexts",
                                                  "pg_config",
                                                  "pg_file_settings",
                                                  "pg_hba_file_rules",
                                                  "pg_ident_file_mappings",
                                                  "pg_largeobject",
                                                  "pg_replication_origin_status",
                                                  "pg_shadow",
                                                  "pg_shmem_allocations",
                                                  "pg_statistic",
                                                  "pg_statistic_ext_data",
                                                  "cold_tables",
                                                  "cold_rules",
                                                  "subscriptions",
                                                  "pg_user_mapping",
                                                  "events",
                                                  "index_faults",
                                                  "verification",
                                                  "jobs",
                                                  "backup_schedules",
                                                  "rehearsals",
                                                  "cache_keys"};
  return std::find(std::begin(kSecrets), std::end(kSecrets), table.name()) != std::end(kSecrets);
}
bool IsSystemCatalog(const Table& table) { return table.virtual_table != nullptr && !table.is_sequence(); }

// The server creates these relations for the first role, in a schema whose name is reserved.
bool StoresLargeObjects(const Table& table) {
  return table.schema_name == kLargeObjectSchema && OwnerOf(table.descriptor) == kRoleOid;
}

// Returns the OID of the system catalog whose privileges apply, or 0. Stored relations stand in for two catalogs.
Oid CatalogShownBy(const Table& table) {
  constexpr Oid kLargeObjects = 2613, kLargeObjectMetadata = 2995;
  if (IsSystemCatalog(table)) return Oid(table.id().value());
  if (!StoresLargeObjects(table)) return 0;
  if (table.name() == "pg_largeobject") return kLargeObjects;
  return table.name() == "pg_largeobject_metadata" ? kLargeObjectMetadata : 0;
}

}  // namespace

Privileges AllPrivileges(ObjectKind kind, Dialect dialect) {
  switch (kind) {
    case ObjectKind::kTable: return dialect == Dialect::k17 ? kOfTables | kMaintain : kOfTables;
    case ObjectKind::kColumn: return kOfColumns;
    case ObjectKind::kSequence: return kUsage | kSelect | kUpdate;
    case ObjectKind::kSchema: return kUsage | kCreate;
    case ObjectKind::kDatabase: return kCreate | kTemporary | kConnect;
    case ObjectKind::kFunction: return kExecute;
    case ObjectKind::kLanguage:
    case ObjectKind::kType: return kUsage;
  }
  return 0;
}

std::string_view NameOfPrivilege(Privileges one) {
  for (const PrivilegeName& p : kNames)
    if (p.bit == one) return p.name;
  return "";
}

Privileges FindPrivilege(std::string_view name) {
  const auto same = [&](const PrivilegeName& p) {
    return std::equal(name.begin(), name.end(), p.name.begin(), p.name.end(),
                      [](char a, char b) { return (a >= 'a' && a <= 'z' ? char(a - 32) : a) == b; });
  };
  if (name == "temp" || name == "TEMP") return kTemporary;
  const auto found = std::find_if(kNames.begin(), kNames.end(), same);
  return found == kNames.end() ? 0 : found->bit;
}

std::vector<Grant> GrantsInForce(ObjectKind kind, RoleId owner, const std::optional<Grants>& grants, Dialect dialect) {
  if (grants) return grants->list;
  std::vector<Grant> out;
  if (kind == ObjectKind::kColumn) return out;
  if (const Privileges all = DefaultOfPublic(kind)) out.push_back({kEverybody, owner, all, 0});
  out.push_back({owner, owner, AllPrivileges(kind, dialect), 0});
  return out;
}

bool IsOwner(const Access& access, RoleId role, RoleId owner) {
  if (role == owner || role == kRoleOid) return true;
  return access.Inherits(role, owner);
}

HeldPrivileges PrivilegesOf(const Access& access, RoleId role, ObjectKind kind, RoleId owner,
                            std::span<const Grant> grants) {
  const Privileges all = AllPrivileges(kind);
  if (role != kEverybody && access.IsSuperuser(role)) return {all, all};
  HeldPrivileges out;
  if (role != kEverybody && IsOwner(access, role, owner)) out.grantable = all;
  for (const Grant& grant : grants) {
    const bool is_its = grant.grantee == kEverybody || grant.grantee == role ||
                        (role != kEverybody && IsOwner(access, role, grant.grantee));
    if (!is_its) continue;
    out.held |= grant.privileges;
    out.grantable |= grant.grantable;
  }
  return out;
}

HeldPrivileges PrivilegesOf(const Access& access, RoleId role, ObjectKind kind, RoleId owner,
                            const std::optional<Grants>& grants) {
  if (grants) return PrivilegesOf(access, role, kind, owner, std::span<const Grant>(grants->list));
  return PrivilegesOf(access, role, kind, owner, std::span<const Grant>(GrantsInForce(kind, owner, grants)));
}

// ---- relations

std::vector<Grant> GrantsInForce(const Table& table) {
  if (!IsSystemCatalog(table))
    return GrantsInForce(KindOf(table.descriptor), OwnerOf(table.descriptor), table.descriptor.grants);
  std::vector<Grant> out{{kRoleOid, kRoleOid, kOfTables, 0}};
  if (!IsSecret(table)) out.push_back({kEverybody, kRoleOid, kSelect, 0});
  constexpr std::string_view kMonitored[] = {"backup_schedules", "cold_rules",   "cold_tables", "events", "jobs",
                                             "rehearsals",       "subscriptions"};
  if (std::ranges::count(kMonitored, table.name()) > 0) out.push_back({kMonitor, kRoleOid, kSelect, 0});
  return out;
}

std::vector<Grant> GrantsInForce(const Access& access, const Table& table) {
  const Oid catalog = CatalogShownBy(table);
  if (catalog == 0) return GrantsInForce(table);
  const std::optional<Grants>& changed =
      GrantsOfBuiltIn(access, access.database_catalog()->database, BuiltInGrants::Kind::kCatalog, catalog);
  return changed ? changed->list : GrantsInForce(table);
}

HeldPrivileges TablePrivileges(const Access& access, RoleId role, const Table& table) {
  const ObjectKind kind = KindOf(table.descriptor);
  HeldPrivileges out =
      PrivilegesOf(access, role, kind, OwnerOf(table.descriptor), std::span<const Grant>(GrantsInForce(access, table)));
  if (role == kEverybody) return out;
  if (!(out.held & kSelect) && access.Inherits(role, kReadAllData)) out.held |= kSelect;
  constexpr Privileges kWrites = kInsert | kUpdate | kDelete;
  if ((out.held & kWrites) != kWrites && !IsSystemCatalog(table) && !StoresLargeObjects(table) &&
      access.Inherits(role, kWriteAllData))
    out.held |= kWrites & AllPrivileges(kind);
  // The list of an owner that has revoked nothing may date from before MAINTAIN.
  const bool owns_all = out.grantable == AllPrivileges(kind) && (out.held | kMaintain) == AllPrivileges(kind);
  if (kind == ObjectKind::kTable && (owns_all || access.Inherits(role, kMaintainer))) out.held |= kMaintain;
  return out;
}

bool MayMaintain(const Access& access, RoleId role, const Table& table) {
  return IsOwner(access, role, OwnerOf(table.descriptor)) || (TablePrivileges(access, role, table).held & kMaintain);
}

HeldPrivileges ColumnPrivileges(const Access& access, RoleId role, const Table& table, const ColumnDescriptor& column) {
  if (!column.grants) return {};
  return PrivilegesOf(access, role, ObjectKind::kColumn, OwnerOf(table.descriptor),
                      std::span<const Grant>(column.grants->list));
}

bool HasRequired(const Access& access, RoleId session_role, const Table& table, const RequiredPrivilege& need) {
  const RoleId role = need.acting != 0 ? need.acting : session_role;
  const TableDescriptor& d = table.descriptor;
  if (role == kRoleOid) return true;
  if (need.as_owner) return IsOwner(access, role, OwnerOf(d));
  if (!d.grants && !IsSystemCatalog(table) && role == OwnerOf(d)) return true;
  const Privileges missing = need.needed & ~TablePrivileges(access, role, table).held;
  if (missing == 0) return true;
  if ((missing & ~kOfColumns) != 0) return false;
  const auto has = [&](const ColumnDescriptor& column) {
    return (missing & ~ColumnPrivileges(access, role, table, column).held) == 0;
  };
  if (need.any_column) return std::any_of(d.columns.begin(), d.columns.end(), has);
  return !need.columns.empty() && std::all_of(need.columns.begin(), need.columns.end(), [&](uint32_t id) {
    const auto system = std::ranges::find(d.system_columns, id, &ColumnDescriptor::id);
    if (system != d.system_columns.end()) return has(*system);
    const int ordinal = table.OrdinalOfId(id);
    return ordinal >= 0 && has(d.columns[size_t(ordinal)]);
  });
}

bool IsUnderRowSecurity(const Access& access, RoleId role, const TableDescriptor& table) {
  if (!table.row_security || role == kRoleOid) return false;
  const RoleDescriptor* const descriptor = access.Find(role);
  if (descriptor != nullptr && (descriptor->superuser || descriptor->bypass_row_security)) return false;
  return table.force_row_security || !IsOwner(access, role, OwnerOf(table));
}

// ---- schemas and databases

SchemaRights RightsOf(const Access& access, DescriptorId id) {
  const bool is_public = IsFirstPublic(id);
  SchemaRights out{.owner = is_public ? kDatabaseOwner : kRoleOid, .grants = {}};
  const SchemaDescriptor* const schema = access.FindSchema(id);
  if (schema != nullptr && schema->owner != 0) out.owner = schema->owner;
  if (schema != nullptr && schema->grants) {
    out.grants = schema->grants->list;
    return out;
  }
  out.grants = {{out.owner, out.owner, kUsage | kCreate, 0}};
  if (is_public || IsSystemSchema(id)) out.grants.push_back({kEverybody, out.owner, kUsage, 0});
  else out.is_unchanged = true;
  return out;
}

namespace {

// What pg_database_owner owns and was granted is the owner's of the schema's database, even in a view of all databases.
SchemaRights WithDatabaseOwner(const Access& access, DescriptorId id) {
  SchemaRights out = RightsOf(access, id);
  const SchemaDescriptor* const schema = access.FindSchema(id);
  const DatabaseDescriptor* const database = schema == nullptr ? nullptr : access.FindDatabase(schema->database);
  if (database == nullptr || access.database_catalog()->database == database->id) return out;
  if (out.owner == kDatabaseOwner) out.owner = database->owner;
  for (Grant& grant : out.grants)
    if (grant.grantee == kDatabaseOwner) grant.grantee = database->owner;
  return out;
}

}  // namespace

bool IsSchemaOwner(const Access& access, RoleId role, DescriptorId schema) {
  return IsOwner(access, role, WithDatabaseOwner(access, schema).owner);
}

HeldPrivileges SchemaPrivileges(const Access& access, RoleId role, DescriptorId schema) {
  const SchemaRights rights = WithDatabaseOwner(access, schema);
  HeldPrivileges out =
      PrivilegesOf(access, role, ObjectKind::kSchema, rights.owner, std::span<const Grant>(rights.grants));
  const auto reads_or_writes = [&] {
    return access.Inherits(role, kReadAllData) || access.Inherits(role, kWriteAllData);
  };
  if (role != kEverybody && !(out.held & kUsage) && reads_or_writes()) out.held |= kUsage;
  return out;
}

HeldPrivileges DatabasePrivileges(const Access& access, RoleId role, DescriptorId id) {
  const DatabaseDescriptor* const database = access.FindDatabase(id);
  if (database == nullptr) return {};
  return PrivilegesOf(access, role, ObjectKind::kDatabase, database->owner, database->grants);
}

// ---- functions, languages and types

const std::optional<Grants>& GrantsOfBuiltIn(const Access& access, DescriptorId database, BuiltInGrants::Kind kind,
                                             uint32_t oid) {
  static const std::optional<Grants> kUnchanged;
  const std::vector<BuiltInGrants>& all = access.descriptor().built_ins;
  const auto key = [](const BuiltInGrants& of) { return std::tuple(of.database, of.kind, of.oid); };
  const auto found = std::ranges::lower_bound(all, std::tuple(database, kind, oid), {}, key);
  return found != all.end() && key(*found) == std::tuple(database, kind, oid) ? found->grants : kUnchanged;
}

HeldPrivileges FunctionPrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t function) {
  if (const RoutinePtr routine = FindRoutine(access, function)) {
    if (!routine->is_callable()) return FunctionPrivileges(access, role, database, routine->function);
    return PrivilegesOf(access, role, ObjectKind::kFunction, routine->owner, routine->grants);
  }
  return PrivilegesOf(access, role, ObjectKind::kFunction, kRoleOid,
                      GrantsOfBuiltIn(access, database, BuiltInGrants::Kind::kFunction, function));
}
HeldPrivileges LanguagePrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t language) {
  return PrivilegesOf(access, role, ObjectKind::kLanguage, kRoleOid,
                      GrantsOfBuiltIn(access, database, BuiltInGrants::Kind::kLanguage, language));
}

HeldPrivileges TypePrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t type) {
  if (const uint32_t element = ElementTypeOf(type); element != oid::kInvalid) type = element;
  if (const TypeDescriptor* const made = access.FindType(DescriptorId(type)))
    return PrivilegesOf(access, role, ObjectKind::kType, made->owner == 0 ? kRoleOid : made->owner, made->grants);
  return PrivilegesOf(access, role, ObjectKind::kType, kRoleOid,
                      GrantsOfBuiltIn(access, database, BuiltInGrants::Kind::kType, type));
}

// ---- GRANT and REVOKE

Grantor BestGrantor(const Access& access, RoleId role, RoleId owner, std::span<const Grant> grants, Privileges wanted,
                    Privileges all) {
  if (IsOwner(access, role, owner)) return {owner, all};
  Grantor best{role, 0};
  int best_count = 0;
  std::vector<RoleId> candidates = access.InheritedBy(role);
  // Its own grants first, as PostgreSQL looks at them.
  std::stable_partition(candidates.begin(), candidates.end(), [&](RoleId candidate) { return candidate == role; });
  for (const RoleId candidate : candidates) {
    Privileges may = 0;
    for (const Grant& grant : grants)
      if (grant.grantee == candidate) may |= grant.grantable;
    may &= wanted;
    if (may == wanted) return {candidate, may};
    const int count = __builtin_popcount(may);
    if (count <= best_count) continue;
    best = {candidate, may};
    best_count = count;
  }
  return best;
}

namespace {

Privileges GrantableBy(std::span<const Grant> grants, RoleId role, RoleId owner) {
  if (role == owner) return ~Privileges{0};
  Privileges out = 0;
  for (const Grant& grant : grants)
    if (grant.grantee == role) out |= grant.grantable;
  return out;
}

// What others have from a role that may no longer grant it.
Status RevokeDependents(std::vector<Grant>& grants, RoleId owner, RoleId grantee, Privileges lost, bool cascade) {
  if (grantee == owner || grantee == kEverybody) return OkStatus();
  lost &= ~GrantableBy(grants, grantee, owner);  // another has granted the same
  if (lost == 0) return OkStatus();
  for (bool again = true; again;) {
    again = false;
    for (const Grant& grant : grants) {
      if (grant.grantor != grantee || (grant.privileges & lost) == 0) continue;
      if (!cascade) {
        return Status(Code::kFailedPrecondition, "2BP01", "dependent privileges exist")
            .WithHint("Use CASCADE to revoke them too.");
      }
      const GrantChange change{
          .grantee = grant.grantee, .grantor = grantee, .privileges = lost, .revoke = true, .cascade = true};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, change));
      again = true;  // the list is another now
      break;
    }
  }
  return OkStatus();
}

// Whether `role` would get the option back from somebody who has it from `role` alone.
Status CheckCircularity(std::vector<Grant> grants, RoleId owner, const GrantChange& change) {
  if (change.grantor == owner) return OkStatus();
  // Without all that the grantee has granted, the grantor must still be able to.
  for (bool again = true; again;) {
    again = false;
    for (const Grant& grant : grants) {
      if (grant.grantee != change.grantee || grant.grantable == 0) continue;
      const GrantChange removal{.grantee = grant.grantee,
                                .grantor = grant.grantor,
                                .privileges = grant.grantable,
                                .revoke = true,
                                .option = true,
                                .cascade = true};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, removal));
      again = true;
      break;
    }
  }
  if ((change.privileges & ~GrantableBy(grants, change.grantor, owner)) == 0) return OkStatus();
  return {Code::kInvalidArgument, "0LP01", "grant options cannot be granted back to your own grantor"};
}

}  // namespace

Status ChangeGrants(std::vector<Grant>& grants, RoleId owner, const GrantChange& change) {
  if (!change.revoke && change.option) RETURN_IF_ERROR(CheckCircularity(grants, owner, change));
  auto at = std::find_if(grants.begin(), grants.end(), [&](const Grant& grant) {
    return grant.grantee == change.grantee && grant.grantor == change.grantor;
  });
  if (at == grants.end()) {
    if (change.revoke) return OkStatus();
    at = grants.insert(at, {change.grantee, change.grantor, 0, 0});
  }
  if (!change.revoke) {
    at->privileges |= change.privileges;
    if (change.option) at->grantable |= change.privileges;
    return OkStatus();
  }
  const Privileges lost = at->grantable & change.privileges;
  at->grantable &= ~change.privileges;
  if (!change.option) at->privileges &= ~change.privileges;
  if (at->privileges == 0) grants.erase(at);
  return lost != 0 ? RevokeDependents(grants, owner, change.grantee, lost, change.cascade) : OkStatus();
}

void RemoveRole(std::vector<Grant>& grants, RoleId owner, RoleId role) {
  for (const Grant& grant : std::vector(grants)) {
    if (grant.grantee != role && (grant.grantor != role || role == owner)) continue;
    const GrantChange revoke{.grantee = grant.grantee,
                             .grantor = grant.grantor,
                             .privileges = grant.privileges,
                             .revoke = true,
                             .cascade = true};
    IgnoreError(ChangeGrants(grants, owner, revoke), "a revocation with CASCADE cannot fail");
  }
}

void ChangeOwner(std::vector<Grant>& grants, RoleId from, RoleId to) {
  std::vector<Grant> out;
  for (Grant grant : grants) {
    if (grant.grantee == from) grant.grantee = to;
    if (grant.grantor == from) grant.grantor = to;
    const auto same = std::find_if(out.begin(), out.end(), [&](const Grant& other) {
      return other.grantee == grant.grantee && other.grantor == grant.grantor;
    });
    if (same == out.end()) {
      out.push_back(grant);
      continue;
    }
    same->privileges |= grant.privileges;
    same->grantable |= grant.grantable;
  }
  grants = std::move(out);
}

Status PermissionDenied(std::string_view kind, std::string_view name) {
  return {Code::kPermissionDenied, "42501", "permission denied for " + std::string(kind) + " " + std::string(name)};
}
Status NotOwner(std::string_view kind, std::string_view name) {
  return {Code::kPermissionDenied, "42501", "must be owner of " + std::string(kind) + " " + std::string(name)};
}
std::string_view KindName(const Table& relation) {
  const char kind = RelationKindLetter(relation);
  return kind == 'S' ? "sequence" : kind == 'v' ? "view" : kind == 'm' ? "materialized view" : "table";
}

}  // namespace orrery::sql
