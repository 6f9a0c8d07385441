// PostgreSQL's rules about privileges: what grants, memberships and ownership together let a role do, and what GRANT
// and REVOKE make of an object's grants. Statements, catalogs and has_table_privilege() all ask here. Pure functions.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

// Roles that PostgreSQL has from the start and that mean something here.
inline constexpr RoleId kReadAllStatistics = 3375;  // pg_read_all_stats
inline constexpr RoleId kMonitor = 3373;            // pg_monitor
inline constexpr RoleId kDatabaseOwner = 6171;      // pg_database_owner: whoever owns the database is a member
inline constexpr RoleId kReadAllData = 6181;        // pg_read_all_data
inline constexpr RoleId kWriteAllData = 6182;       // pg_write_all_data
inline constexpr RoleId kSubscriber = 6304;         // pg_create_subscription
inline constexpr RoleId kMaintainer = 6337;         // pg_maintain
// Whether PostgreSQL added the predefined role after release 15. It can be granted from cluster version 26 on.
constexpr bool IsLaterRole(RoleId role) { return role == 4550 || role == kSubscriber || role == kMaintainer; }

enum class ObjectKind : uint8_t { kTable, kColumn, kSequence, kSchema, kDatabase, kFunction, kLanguage, kType };

// What ALL PRIVILEGES means for objects of the kind. Under k15 that excludes MAINTAIN, which can still be granted.
Privileges AllPrivileges(ObjectKind kind, Dialect dialect = Dialect::k17);
// "SELECT" of kSelect; GRANT's words in any case back to privileges, 0 for none.
std::string_view NameOfPrivilege(Privileges one);
Privileges FindPrivilege(std::string_view name);

// The grants that are in force: PostgreSQL's defaults where nobody has changed them.
std::vector<Grant> GrantsInForce(ObjectKind kind, RoleId owner, const std::optional<Grants>& grants,
                                 Dialect dialect = Dialect::k15);

struct HeldPrivileges {
  Privileges held = 0;
  Privileges grantable = 0;  // an owner may grant what he has taken from himself: not always a part of `held`
};
HeldPrivileges PrivilegesOf(const Access& access, RoleId role, ObjectKind kind, RoleId owner,
                            std::span<const Grant> grants);
// The same where nobody can have any but by membership and defaults.
HeldPrivileges PrivilegesOf(const Access& access, RoleId role, ObjectKind kind, RoleId owner,
                            const std::optional<Grants>& grants);

// Relations.
inline RoleId OwnerOf(const TableDescriptor& table) { return table.owner != 0 ? table.owner : kRoleOid; }
inline ObjectKind KindOf(const TableDescriptor& table) {
  return table.kind == RelationKind::kSequence ? ObjectKind::kSequence : ObjectKind::kTable;
}
std::vector<Grant> GrantsInForce(const Table& table);  // of a system catalog: the initial ones
std::vector<Grant> GrantsInForce(const Access& access, const Table& table);
bool IsOwner(const Access& access, RoleId role, RoleId owner);
HeldPrivileges TablePrivileges(const Access& access, RoleId role, const Table& table);
// Whether the role may VACUUM, ANALYZE, REINDEX or REFRESH the relation. Its owner always may.
bool MayMaintain(const Access& access, RoleId role, const Table& table);
// By a grant on the column itself: what the table's gives comes on top.
HeldPrivileges ColumnPrivileges(const Access& access, RoleId role, const Table& table, const ColumnDescriptor& column);
// Whether `role`, or who acts in its place, has all that the statement needs of the table.
bool HasRequired(const Access& access, RoleId role, const Table& table, const RequiredPrivilege& need);

// Schemas and databases.
struct SchemaRights {
  RoleId owner = 0;
  std::vector<Grant> grants;
  bool is_unchanged = false;  // nobody has granted anything: catalogs show NULL
};
SchemaRights RightsOf(const Access& access, DescriptorId schema);
HeldPrivileges SchemaPrivileges(const Access& access, RoleId role, DescriptorId schema);
// Whether the role owns it, as a member of pg_database_owner too.
bool IsSchemaOwner(const Access& access, RoleId role, DescriptorId schema);
HeldPrivileges DatabasePrivileges(const Access& access, RoleId role, DescriptorId database);

// Functions, languages and types: the owner of those that are there by themselves is the first role.
const std::optional<Grants>& GrantsOfBuiltIn(const Access& access, DescriptorId database, BuiltInGrants::Kind kind,
                                             uint32_t oid);
HeldPrivileges FunctionPrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t function);
HeldPrivileges LanguagePrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t language);
// Of an array type: those of its elements' type.
HeldPrivileges TypePrivileges(const Access& access, RoleId role, DescriptorId database, uint32_t type);

// Whether row security decides which of the table's rows the role sees: not for owners, unless it is forced on them.
bool IsUnderRowSecurity(const Access& access, RoleId role, const TableDescriptor& table);

// ---- GRANT and REVOKE

// In whose name `role` gives or takes away `wanted`: the owner's, if it may, or that of a role it is a member of and
// that may grant the most of them.
struct Grantor {
  RoleId role = 0;
  Privileges grantable = 0;
};
Grantor BestGrantor(const Access& access, RoleId role, RoleId owner, std::span<const Grant> grants, Privileges wanted,
                    Privileges all);

struct GrantChange {
  RoleId grantee = kEverybody;
  RoleId grantor = 0;
  Privileges privileges = 0;
  bool revoke = false;
  bool option = false;   // WITH GRANT OPTION; REVOKE GRANT OPTION FOR
  bool cascade = false;  // what the grantee has granted goes too; else that is 2BP01
};
Status ChangeGrants(std::vector<Grant>& grants, RoleId owner, const GrantChange& change);
// DROP OWNED: removes what the role was granted and what it has passed on, recursively.
void RemoveRole(std::vector<Grant>& grants, RoleId owner, RoleId role);
// ALTER … OWNER TO: what the old owner had and gave is the new one's.
void ChangeOwner(std::vector<Grant>& grants, RoleId from, RoleId to);

// 42501: "permission denied for table t", "must be owner of table t".
Status PermissionDenied(std::string_view kind, std::string_view name);
Status NotOwner(std::string_view kind, std::string_view name);
std::string_view KindName(const Table& relation);  // "table", "view", "sequence"

}  // namespace orrery::sql
