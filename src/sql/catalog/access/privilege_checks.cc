// What the acting role of a transaction may do to the catalog: 42501 in PostgreSQL's words.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/catalog_txn.h"

namespace orrery::sql {

Status CatalogTxnBase::CheckOwner(const runtime::Context& context, const Table& relation, std::string_view kind,
                                  std::string_view name) {
  if (role_ == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (IsOwner(*access, role_, OwnerOf(relation.descriptor))) return OkStatus();
  return kind.empty() ? NotOwner(KindName(relation), relation.name()) : NotOwner(kind, name);
}

// The schema's owner may drop what is in it.
Status CatalogTxnBase::CheckMayDrop(const runtime::Context& context, const Table& relation, std::string_view kind,
                                    std::string_view name) {
  const Status owner = CheckOwner(context, relation, kind, name);
  if (owner.ok() || owner.sqlstate() != "42501") return owner;
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  return IsSchemaOwner(*access, role_, relation.descriptor.schema) ? OkStatus() : owner;
}

Status CatalogTxnBase::CheckTable(const runtime::Context& context, const Table& table, Privileges needed,
                                  const std::vector<uint32_t>& columns) {
  if (role_ == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  const RequiredPrivilege need{.object = table.id(), .needed = needed, .columns = columns};
  if (HasRequired(*access, role_, table, need)) return OkStatus();
  return PermissionDenied(KindName(table), table.name());
}

Status CatalogTxnBase::CheckSchema(const runtime::Context& context, DescriptorId schema, Privileges needed) {
  if (role_ == kRoleOid || (temporary_ != nullptr && schema == temporary_->id)) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if ((needed & ~SchemaPrivileges(*access, role_, schema).held) == 0) return OkStatus();
  return PermissionDenied("schema", SchemaNameOf(schema));
}

// As long as nobody has changed the rights on schemas, everybody may use them all.
StatusOr<bool> CatalogTxnBase::MayUseSchema(const runtime::Context& context, std::string_view schema) {
  if (role_ == kRoleOid || IsTemporary(schema)) return true;
  const DescriptorId id = SchemaIdOf(schema);
  if (!id) return true;  // whoever looks for something in it will find nothing
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (access->descriptor().schemas.empty()) return true;
  return (SchemaPrivileges(*access, role_, id).held & privilege::kUsage) != 0;
}

Status CatalogTxnBase::CheckMayUseType(const runtime::Context& context, uint32_t type) {
  if (role_ == kRoleOid) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (TypePrivileges(*access, role_, database_, type).held & privilege::kUsage) return OkStatus();
  const uint32_t element = ElementTypeOf(type);
  return PermissionDenied("type", FormatType({element != oid::kInvalid ? element : type, -1}));
}

Status CatalogTxnBase::CheckMayUseTypes(const runtime::Context& context, const TableDescriptor* before,
                                  const TableDescriptor& after) {
  if (role_ == kRoleOid) return OkStatus();
  for (const ColumnDescriptor& column : after.columns) {
    const auto is_it = [&](const ColumnDescriptor& old) { return old.id == column.id && old.type == column.type; };
    if (column.hidden) continue;
    if (before != nullptr && std::any_of(before->columns.begin(), before->columns.end(), is_it)) continue;
    RETURN_IF_ERROR(CheckMayUseType(context, column.type));
  }
  return OkStatus();
}

StatusOr<std::optional<Grants>> CatalogTxnBase::FirstGrants(const Access& access, RoleId owner, ObjectKind object,
                                                            DescriptorId schema) {
  using Kind = DefaultGrants::Kind;
  const Kind kind = object == ObjectKind::kSequence ? Kind::kSequences
                    : object == ObjectKind::kType   ? Kind::kTypes
                                                    : Kind::kTables;
  const std::vector<Grant> built_in = GrantsInForce(object, owner, std::nullopt);
  std::vector<Grant> grants = built_in;
  for (const DefaultGrants& d : access.descriptor().defaults)
    if (d.role == owner && d.kind == kind && !d.schema) grants = d.grants.list;
  for (const DefaultGrants& d : access.descriptor().defaults) {
    if (d.role != owner || d.kind != kind || d.schema != schema || !d.schema) continue;
    for (const Grant& grant : d.grants.list) {
      const GrantChange change{.grantee = grant.grantee, .grantor = grant.grantor, .privileges = grant.privileges};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, change));
      if (grant.grantable == 0) continue;
      const GrantChange option{.grantee = grant.grantee, .grantor = grant.grantor, .privileges = grant.grantable,
                               .option = true};
      RETURN_IF_ERROR(ChangeGrants(grants, owner, option));
    }
  }
  return grants == built_in ? std::optional<Grants>() : Grants{std::move(grants)};
}

// The owner's default privileges become the new relation's grants.
Status CatalogTxnBase::GiveOwner(const runtime::Context& context, RoleId owner, TableDescriptor& relation) {
  relation.owner = owner == kRoleOid ? 0 : owner;
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (access->descriptor().defaults.empty()) return OkStatus();
  ASSIGN_OR_RETURN(std::optional<Grants> grants, FirstGrants(*access, owner, KindOf(relation), relation.schema));
  if (grants) relation.grants = std::move(grants);
  return OkStatus();
}

}  // namespace orrery::sql
