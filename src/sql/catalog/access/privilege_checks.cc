#include "sql/catalog/access/privilege_checks.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/ddl_errors.h"

namespace orrery::sql {

Status PrivilegeChecks::CheckOwner(const runtime::Context& context, const Table& relation, std::string_view kind,
                                   std::string_view name) {
  if (scope_.role() == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if (IsOwner(*access, scope_.role(), OwnerOf(relation.descriptor))) return OkStatus();
  return kind.empty() ? NotOwner(KindName(relation), relation.name()) : NotOwner(kind, name);
}

// The schema's owner may drop what is in it.
Status PrivilegeChecks::CheckMayMaintain(const runtime::Context& context, const Table& relation, std::string_view kind,
                                         std::string_view name) {
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if (MayMaintain(*access, scope_.role(), relation)) return OkStatus();
  if (schemas_.dialect() == Dialect::k15) return CheckOwner(context, relation, kind, name);
  return PermissionDenied(kind.empty() ? KindName(relation) : kind, name.empty() ? relation.name() : name);
}

Status PrivilegeChecks::CheckMayDrop(const runtime::Context& context, const Table& relation, std::string_view kind,
                                     std::string_view name) {
  const Status owner = CheckOwner(context, relation, kind, name);
  if (owner.ok() || owner.sqlstate() != "42501") return owner;
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  return IsSchemaOwner(*access, scope_.role(), relation.descriptor.schema) ? OkStatus() : owner;
}

Status PrivilegeChecks::CheckTable(const runtime::Context& context, const Table& table, Privileges needed,
                                   const std::vector<uint32_t>& columns) {
  if (scope_.role() == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  const RequiredPrivilege need{.object = table.id(), .needed = needed, .columns = columns};
  if (HasRequired(*access, scope_.role(), table, need)) return OkStatus();
  return PermissionDenied(KindName(table), table.name());
}

Status PrivilegeChecks::CheckSchema(const runtime::Context& context, DescriptorId schema, Privileges needed) {
  if (scope_.role() == kRoleOid || (scope_.temporary() != nullptr && schema == scope_.temporary()->id))
    return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if ((needed & ~SchemaPrivileges(*access, scope_.role(), schema).held) == 0) return OkStatus();
  return PermissionDenied("schema", schemas_.SchemaNameOf(schema));
}

// As long as nobody has changed the rights on schemas, everybody may use them all.
StatusOr<bool> PrivilegeChecks::MayUseSchema(const runtime::Context& context, std::string_view schema) {
  if (scope_.role() == kRoleOid || scope_.IsTemporary(schema)) return true;
  const DescriptorId id = schemas_.FindSchema(schema);
  if (!id) return true;  // whoever looks for something in it will find nothing
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if (access->descriptor().schemas.empty()) return true;
  return (SchemaPrivileges(*access, scope_.role(), id).held & privilege::kUsage) != 0;
}

Status PrivilegeChecks::CheckMayUseType(const runtime::Context& context, uint32_t type) {
  if (scope_.role() == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if (TypePrivileges(*access, scope_.role(), scope_.database(), type).held & privilege::kUsage) return OkStatus();
  const uint32_t element = ElementTypeOf(type);
  return PermissionDenied("type", FormatType({element != oid::kInvalid ? element : type, -1}));
}

Status PrivilegeChecks::CheckMayUseTypes(const runtime::Context& context, const TableDescriptor* before,
                                         const TableDescriptor& after) {
  if (scope_.role() == kRoleOid) return OkStatus();
  if (after.of_type != 0 && (before == nullptr || before->of_type != after.of_type))
    RETURN_IF_ERROR(CheckMayUseType(context, after.of_type));
  for (const ColumnDescriptor& column : after.columns) {
    const auto is_it = [&](const ColumnDescriptor& old) { return old.id == column.id && old.type == column.type; };
    if (column.hidden) continue;
    if (before != nullptr && std::any_of(before->columns.begin(), before->columns.end(), is_it)) continue;
    RETURN_IF_ERROR(CheckMayUseType(context, column.type));
  }
  return OkStatus();
}

StatusOr<std::optional<Grants>> PrivilegeChecks::FirstGrants(const Access& access, RoleId owner, ObjectKind object,
                                                             DescriptorId schema) const {
  using Kind = DefaultGrants::Kind;
  const Kind kind = object == ObjectKind::kSequence   ? Kind::kSequences
                    : object == ObjectKind::kType     ? Kind::kTypes
                    : object == ObjectKind::kFunction ? Kind::kFunctions
                                                      : Kind::kTables;
  const std::vector<Grant> built_in = GrantsInForce(object, owner, std::nullopt, schemas_.dialect());
  std::vector<Grant> grants = built_in;
  for (const DefaultGrants& d : access.descriptor().defaults)
    if (d.role == owner && d.kind == kind && d.CoversDatabase(scope_.database())) grants = d.grants.list;
  for (const DefaultGrants& d : access.descriptor().defaults) {
    if (d.role != owner || d.kind != kind || d.schema != schema || !d.schema) continue;
    for (const Grant& grant : d.grants.list) {
      const GrantChange change{.grantee = grant.grantee, .grantor = grant.grantor, .privileges = grant.privileges};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, change));
      if (grant.grantable == 0) continue;
      const GrantChange option{
          .grantee = grant.grantee, .grantor = grant.grantor, .privileges = grant.grantable, .option = true};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, option));
    }
  }
  return grants == built_in ? std::optional<Grants>() : Grants{std::move(grants)};
}

// The owner's default privileges become the new relation's grants.
Status PrivilegeChecks::GiveOwner(const runtime::Context& context, RoleId owner, TableDescriptor& relation) {
  relation.owner = owner == kRoleOid ? 0 : owner;
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if (access->descriptor().defaults.empty()) return OkStatus();
  ASSIGN_OR_RETURN(std::optional<Grants> grants, FirstGrants(*access, owner, KindOf(relation), relation.schema));
  if (grants) relation.grants = std::move(grants);
  return OkStatus();
}

StatusOr<const DatabaseDescriptor*> PrivilegeChecks::FindOwnDatabase(const Access& access,
                                                                     const std::string& name) const {
  const DatabaseDescriptor* const database = access.FindDatabase(name);
  if (database == nullptr) return NoSuchDatabase(name);
  if (!IsOwner(access, scope_.role(), database->owner)) return NotOwner("database", name);
  return database;
}

}  // namespace orrery::sql
