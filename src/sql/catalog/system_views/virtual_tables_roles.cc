// Roles, memberships and the settings of roles. A password's verifier is shown to superusers alone.
#include <algorithm>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/shown_memberships.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

constexpr std::string_view kHiddenPassword = "********";
constexpr int64_t kAuthidTable = 1260;

Datum Settings(const std::vector<std::string>& settings) {
  if (settings.empty()) return {};
  std::vector<Datum> items;
  for (const std::string& setting : settings) items.push_back(Text(setting));
  return Array::OfList(oid::kText, std::move(items)).Pack();
}

Datum ValidUntil(const RoleDescriptor& role) {
  constexpr int64_t kInfinity = INT64_MAX;
  if (role.valid_for_ever) return Datum::Int(kInfinity);
  return role.valid_until ? Datum::Int(*role.valid_until) : Datum();
}
Datum SessionsMax(const RoleDescriptor& role) {
  return Datum::Int(role.sessions_max ? int64_t(*role.sessions_max) : -1);
}
Datum Password(const CatalogView& view, const RoleDescriptor& role) {
  return role.password.empty() || !view.access->IsSuperuser(view.role) ? Datum() : Text(role.password);
}

// Under PostgreSQL 15, a predefined role of a later release appears once it has a member.
bool IsListed(const CatalogView& view, const RoleDescriptor& role) {
  if (!IsLaterRole(role.id) || view.dialect() == Dialect::k17) return true;
  return std::ranges::any_of(view.access->roles(), [&](const RoleDescriptor& member) {
    return std::ranges::count(member.member_of, role.id, &Membership::role) > 0;
  });
}

void Authid(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles()) {
    if (!IsListed(view, role)) continue;
    rows.push_back({Datum::Int(role.id), Text(role.name), Datum::Bool(role.superuser), Datum::Bool(!role.no_inherit),
                    Datum::Bool(role.create_role), Datum::Bool(role.create_database), Datum::Bool(role.login),
                    Datum::Bool(role.replication), Datum::Bool(role.bypass_row_security), SessionsMax(role),
                    Password(view, role), ValidUntil(role)});
  }
}

void Roles(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles()) {
    if (!IsListed(view, role)) continue;
    rows.push_back({Text(role.name), Datum::Bool(role.superuser), Datum::Bool(!role.no_inherit),
                    Datum::Bool(role.create_role), Datum::Bool(role.create_database), Datum::Bool(role.login),
                    Datum::Bool(role.replication), SessionsMax(role), Text(kHiddenPassword), ValidUntil(role),
                    Datum::Bool(role.bypass_row_security), Settings(role.settings), Datum::Int(role.id)});
  }
}

void AddUsers(const CatalogView& view, bool hides_password, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles()) {
    if (!role.login) continue;
    rows.push_back({Text(role.name), Datum::Int(role.id), Datum::Bool(role.create_database),
                    Datum::Bool(role.superuser), Datum::Bool(role.replication), Datum::Bool(role.bypass_row_security),
                    hides_password ? Text(kHiddenPassword) : Password(view, role), ValidUntil(role),
                    Settings(role.settings)});
  }
}
void User(const CatalogView& view, std::vector<Row>& rows) { AddUsers(view, true, rows); }
void Shadow(const CatalogView& view, std::vector<Row>& rows) { AddUsers(view, false, rows); }

template <class Visit>
void ForMemberships(const CatalogView& view, const Visit& visit) {
  for (const RoleDescriptor& member : view.access->roles())
    for (const Membership& membership : member.member_of) visit(member, membership);
}

void Group(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles()) {
    if (role.login || !IsListed(view, role)) continue;
    std::vector<Datum> members;
    ForMemberships(view, [&](const RoleDescriptor& member, const Membership& membership) {
      if (membership.role == role.id) members.push_back(Datum::Int(member.id));
    });
    rows.push_back({Text(role.name), Datum::Int(role.id), Array::OfList(oid::kOid, std::move(members)).Pack()});
  }
}

void Members(const CatalogView& view, std::vector<Row>& rows) {
  ForMemberships(view, [&](const RoleDescriptor& member, const Membership& membership) {
    // The columns of 15 cannot show a restriction, and pg_dumpall would restore the grant without it.
    const bool is_restricted = membership.no_set || (!member.no_inherit && !member.InheritsBy(membership));
    if (is_restricted && !view.wants_later_columns) return;
    const RoleId grantor = view.wants_later_columns ? view.access->GrantorOf(membership) : membership.grantor;
    Row& row = rows.emplace_back(MakeRow(Datum::Int(membership.role), Datum::Int(member.id), Datum::Int(grantor),
                                         Datum::Bool(membership.admin)));
    if (!view.wants_later_columns) return;
    const RoleId key[] = {membership.role, member.id, membership.grantor};  // a grant has no stored OID
    row.push_back(Datum::Int(uint32_t(Hash64({reinterpret_cast<const char*>(key), sizeof key})) | 0x40000000));
    row.push_back(Datum::Bool(member.InheritsBy(membership)));
    row.push_back(Datum::Bool(!membership.no_set));
  });
}

void RoleSettings(const CatalogView& view, std::vector<Row>& rows) {
  const auto add = [&](DescriptorId database, RoleId role, const std::vector<std::string>& settings) {
    if (settings.empty()) return;
    rows.push_back({Datum::Int(int64_t(database.value())), Datum::Int(role), Settings(settings)});
  };
  add({}, 0, view.access->cluster().settings);
  for (const DatabaseDescriptor& database : view.access->databases()) add(database.id, 0, database.settings);
  for (const RoleDescriptor& role : view.access->roles()) {
    add({}, role.id, role.settings);
    for (const DatabaseDescriptor& database : view.access->databases())
      add(database.id, role.id, SettingsIn(role, database.id));
  }
}

void Comments(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles()) {
    if (role.comment.empty()) continue;
    rows.push_back({Datum::Int(role.id), Datum::Int(kAuthidTable), Text(role.comment)});
  }
  for (const CatalogReader::Comment& comment : view.comments)
    if (comment.class_oid == kDatabaseClass)
      rows.push_back({Datum::Int(int64_t(comment.object.value())), Datum::Int(kDatabaseClass), Text(comment.text)});
}

void EnabledRoles(const CatalogView& view, std::vector<Row>& rows) {
  for (const RoleDescriptor& role : view.access->roles())
    if (view.access->Inherits(view.role, role.id) && IsListed(view, role)) rows.push_back({Text(role.name)});
}

void AddApplicableRoles(const CatalogView& view, bool grantable_only, std::vector<Row>& rows) {
  constexpr std::string_view kDatabaseOwner = "pg_database_owner";
  const auto add = [&](const RoleDescriptor& member, std::string_view role, bool is_grantable) {
    if (!view.access->Inherits(view.role, member.id) || (grantable_only && !is_grantable)) return;
    rows.push_back({Text(member.name), Text(role), Text(is_grantable ? "YES" : "NO")});
  };
  ForMemberships(view, [&](const RoleDescriptor& member, const Membership& membership) {
    const RoleDescriptor* const role = view.access->Find(membership.role);
    if (role != nullptr) add(member, role->name, membership.admin);
  });
  const DatabaseDescriptor* const database = view.access->FindDatabase(view.database);
  if (const RoleDescriptor* const owner = database != nullptr ? view.access->Find(database->owner) : nullptr)
    add(*owner, kDatabaseOwner, false);
}
void ApplicableRoles(const CatalogView& view, std::vector<Row>& rows) { AddApplicableRoles(view, false, rows); }
void AdministrableRoles(const CatalogView& view, std::vector<Row>& rows) { AddApplicableRoles(view, true, rows); }

constexpr RowMaker kRoleMakers[] = {
    {"pg_catalog.pg_authid", kNoTables, &Authid},
    {"pg_catalog.pg_roles", kNoTables, &Roles},
    {"pg_catalog.pg_user", kNoTables, &User},
    {"pg_catalog.pg_shadow", kNoTables, &Shadow},
    {"pg_catalog.pg_group", kNoTables, &Group},
    {"pg_catalog.pg_auth_members", kNoTables, &Members},
    {"pg_catalog.pg_db_role_setting", kNoTables, &RoleSettings},
    {"pg_catalog.pg_shdescription", kTables, &Comments},
    {"information_schema.enabled_roles", kNoTables, &EnabledRoles},
    {"information_schema.applicable_roles", kNoTables, &ApplicableRoles},
    {"information_schema.administrable_role_authorizations", kNoTables, &AdministrableRoles},
};

}  // namespace

std::span<const RowMaker> RoleRowMakers() { return kRoleMakers; }

Status CheckMembershipsAreShown(const Access& access) {
  for (const RoleDescriptor& member : access.roles()) {
    for (const Membership& membership : member.member_of) {
      if (!membership.no_set && member.InheritsBy(membership) != member.no_inherit) continue;
      return Status(Code::kUnimplemented, "0A000",
                    "pg_auth_members of PostgreSQL 15 cannot show the option INHERIT or SET of a membership of \"" +
                        member.name + "\"")
          .WithHint("Run pg_dumpall of version 17 or later with --database, and name a database of PostgreSQL 17.");
    }
  }
  return OkStatus();
}

}  // namespace orrery::sql
