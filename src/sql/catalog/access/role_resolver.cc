#include "sql/catalog/access/role_resolver.h"

#include "orrery/sql/parser/parsed_roles.h"

namespace orrery::sql {

StatusOr<RoleId> RoleResolver::Find(const ParsedRoleName& role) const {
  if (role.kind == ParsedRoleName::Kind::kPublic) return kEverybody;
  if (role.kind != ParsedRoleName::Kind::kNamed) return current_;
  if (const RoleDescriptor* const found = access_.Find(role.name)) return found->id;
  return Status(Code::kNotFound, "42704", "role \"" + role.name + "\" does not exist");
}

Status RoleResolver::CheckMember(RoleId role) const {
  if (access_.IsMember(current_, role)) return OkStatus();
  const bool is_later = access_.DialectOf(access_.database_catalog()->database) == Dialect::k17;
  return {Code::kPermissionDenied, "42501",
          (is_later ? "must be able to SET ROLE \"" : "must be member of role \"") + access_.NameOf(role) + "\""};
}

}  // namespace orrery::sql
