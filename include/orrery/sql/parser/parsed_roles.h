// Statements about roles, as written: CREATE, ALTER and DROP ROLE, memberships, what roles own. The catalog runs them
// as they are: nothing in them needs the binder.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace orrery::sql {

struct ParsedRoleName {
  enum class Kind : uint8_t { kNamed, kCurrentUser, kSessionUser, kPublic };
  Kind kind = Kind::kNamed;
  std::string name;
};

// Absent: not mentioned.
struct RoleOptions {
  std::optional<bool> superuser;
  std::optional<bool> inherit;
  std::optional<bool> create_role;
  std::optional<bool> create_database;
  std::optional<bool> login;
  std::optional<bool> replication;
  std::optional<bool> bypass_row_security;
  std::optional<int32_t> sessions_max;     // −1: none
  std::optional<std::string> password;     // as written
  bool clears_password = false;            // PASSWORD NULL
  std::optional<std::string> valid_until;  // as written
  std::optional<int64_t> valid_until_us;   // the same, read by the session, whose time zone counts
  std::vector<ParsedRoleName> member_of;   // IN ROLE
  std::vector<ParsedRoleName> members;     // ROLE
  std::vector<ParsedRoleName> admins;      // ADMIN
  bool has_sysid = false;                  // of old: noticed, and no more
};
// WITH … of GRANT. REVOKE … OPTION FOR sets one to false. Absent: not mentioned.
struct MembershipOptions {
  std::optional<bool> admin;
  std::optional<bool> inherit;
  std::optional<bool> set;
};
struct CreateRole {
  std::string name;
  RoleOptions options;
  MembershipOptions self_grant = {};  // createrole_self_grant: the session fills it in
};
// ALTER GROUP, too: its members are among the options.
struct AlterRole {
  ParsedRoleName role;
  RoleOptions options;
  bool drops_members = false;  // DROP USER
};
// ALTER ROLE … SET and RESET.
struct AlterRoleSetting {
  std::optional<ParsedRoleName> role;  // absent: ALL
  std::string database;                // empty: in all
  std::string name;                    // in lower case; empty: RESET ALL
  std::optional<std::string> value;    // absent: RESET
  bool from_current = false;           // the session fills in the value
};
struct DropRoles {
  std::vector<ParsedRoleName> roles;
  bool if_exists = false;
};
struct RenameRole {
  std::string name;
  std::string new_name;
};
// GRANT role TO role, and REVOKE.
struct GrantRoles {
  std::vector<std::string> roles;
  std::vector<ParsedRoleName> members;
  std::optional<ParsedRoleName> grantor;
  bool revokes = false;
  bool cascade = false;
  MembershipOptions options;
};
struct CommentOnRole {
  std::string name;
  std::string comment;  // empty: none
};
struct ReassignOwned {
  std::vector<ParsedRoleName> from;
  ParsedRoleName to;
};
struct DropOwned {
  std::vector<ParsedRoleName> roles;
  bool cascade = false;
};

struct RoleStatement {
  std::string_view command;  // its tag: "CREATE ROLE"
  std::variant<CreateRole, AlterRole, AlterRoleSetting, DropRoles, RenameRole, GrantRoles, CommentOnRole, ReassignOwned,
               DropOwned>
      action;
  uint32_t session_role = 0;  // RoleId of SESSION_USER: the session fills it in

  // Where it has a password as it was written: whoever shows the statement leaves that out.
  const RoleOptions* options() const {
    if (const auto* create = std::get_if<CreateRole>(&action)) return &create->options;
    if (const auto* alter = std::get_if<AlterRole>(&action)) return &alter->options;
    return nullptr;
  }
};

}  // namespace orrery::sql
