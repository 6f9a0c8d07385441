// Functions about roles: pg_has_role (PostgreSQL documentation, table 9.70), pg_get_userbyid.
#include <algorithm>
#include <string>

#include "orrery/sql/types/catalog_info.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

namespace {

StatusOr<CatalogInfo*> RolesOf(const EvalContext& context) {
  CatalogInfo* const catalog = context.format.session ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

StatusOr<Oid> RoleOf(CatalogInfo& catalog, const Datum& role) {
  if (role.kind() != Datum::Kind::kBytes) return Oid(role.as_int());
  ASSIGN_OR_RETURN(const std::optional<Oid> found, catalog.FindRole(role.as_bytes()));
  if (found) return *found;
  return Status(Code::kNotFound, "42704", "role \"" + std::string(role.as_bytes()) + "\" does not exist");
}

// One of a comma-separated list is enough.
StatusOr<std::vector<CatalogInfo::RoleRight>> RightsOf(std::string_view list) {
  using enum CatalogInfo::RoleRight;
  std::vector<CatalogInfo::RoleRight> out;
  while (true) {
    const size_t comma = list.find(',');
    std::string_view word = list.substr(0, comma);
    constexpr std::string_view kBlanks = " \t\n\r\f\v";
    word.remove_prefix(std::min(word.find_first_not_of(kBlanks), word.size()));
    word.remove_suffix(word.size() - (word.find_last_not_of(kBlanks) + 1));
    std::string lower(word);
    for (char& c : lower) c = c >= 'A' && c <= 'Z' ? char(c + 32) : c;
    bool is_admin = false;
    for (const std::string_view option : {" with grant option", " with admin option"}) {
      if (!lower.ends_with(option)) continue;
      lower.resize(lower.size() - option.size());
      is_admin = true;
      break;
    }
    if (lower != "usage" && lower != "member" && lower != "set") {
      return Status(Code::kInvalidArgument, "22023", "unrecognized privilege type: \"" + std::string(word) + "\"");
    }
    out.push_back(is_admin ? kAdmin : lower == "usage" ? kUsage : lower == "set" ? kSet : kMember);
    if (comma == std::string_view::npos) return out;
    list.remove_prefix(comma + 1);
  }
}

// Arguments: perhaps the member, the role, the rights.
Status HasRole(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, RolesOf(c));
  const Datum current = Datum::Borrowed(c.format.session->current_user());
  const bool names_member = a.size() > 2;
  ASSIGN_OR_RETURN(const Oid member, RoleOf(*catalog, names_member ? a[0] : current));
  ASSIGN_OR_RETURN(const Oid role, RoleOf(*catalog, a[names_member ? 1 : 0]));
  ASSIGN_OR_RETURN(const std::vector<CatalogInfo::RoleRight> rights, RightsOf(a[names_member ? 2 : 1].as_bytes()));
  bool has = false;
  for (const CatalogInfo::RoleRight right : rights) {
    ASSIGN_OR_RETURN(const bool it, catalog->HasRole(member, role, right));
    has = has || it;
  }
  *out = Datum::Bool(has);
  return OkStatus();
}

Status UserById(EvalContext& c, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, RolesOf(c));
  ASSIGN_OR_RETURN(const std::optional<std::string> name, catalog->RoleName(Oid(a[0].as_int())));
  return SetText(name.value_or("unknown (OID=" + std::to_string(a[0].as_int()) + ")"), out);
}

}  // namespace

void RegisterRoleFunctions(EvaluatorTable& table) {
  for (const char* form : {"name", "id", "name_name", "name_id", "id_name", "id_id"})
    table.Add("pg_has_role_" + std::string(form), &HasRole);
  table.Add("pg_get_userbyid", &UserById);
}

}  // namespace orrery::sql
