// Statements about roles of PostgreSQL's raw parse tree.
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

namespace {

std::vector<ParsedRoleName> RolesOf(const ::Node* list) {
  std::vector<ParsedRoleName> out;
  const auto* const roles = As<::List>(list);
  for (int i = 0; i < list_length(roles); ++i) out.push_back(RoleOf(Element<::RoleSpec>(roles, i)));
  return out;
}

// False: it was there before.
template <class T, class V>
bool SetOnce(std::optional<T>& target, V value) {
  const bool is_new = !target.has_value();
  target = std::move(value);
  return is_new;
}

bool AddRoles(std::vector<ParsedRoleName>& target, const ::Node* list) {
  const bool is_new = target.empty();
  target = RolesOf(list);
  return is_new;
}

bool ReadOption(const ::DefElem* node, RoleOptions& out) {
  const std::string name = Text(node->defname);
  const std::string value = node->arg != nullptr && IsA(node->arg, List) ? "" : ValueText(node->arg);
  const bool yes = value == "true" || value == "1";
  if (name == "superuser") return SetOnce(out.superuser, yes);
  if (name == "inherit") return SetOnce(out.inherit, yes);
  if (name == "createrole") return SetOnce(out.create_role, yes);
  if (name == "createdb") return SetOnce(out.create_database, yes);
  if (name == "canlogin") return SetOnce(out.login, yes);
  if (name == "isreplication") return SetOnce(out.replication, yes);
  if (name == "bypassrls") return SetOnce(out.bypass_row_security, yes);
  if (name == "connectionlimit") return SetOnce(out.sessions_max, int32_t(intVal(node->arg)));
  if (name == "validUntil") return SetOnce(out.valid_until, value);
  if (name == "addroleto") return AddRoles(out.member_of, node->arg);
  if (name == "rolemembers") return AddRoles(out.members, node->arg);
  if (name == "adminmembers") return AddRoles(out.admins, node->arg);
  if (name == "sysid") out.has_sysid = true;
  if (name != "password") return true;
  const bool is_new = !out.password && !out.clears_password;
  if (node->arg == nullptr) out.clears_password = true;
  else out.password = value;
  return is_new;
}

// One that stands twice ends this statement alone, as it is no matter of grammar.
Status ReadOptions(const ::List* list, std::string_view query, RoleOptions& out) {
  for (int i = 0; i < list_length(list); ++i) {
    const auto* const option = Element<::DefElem>(list, i);
    if (ReadOption(option, out)) continue;
    return Status(Code::kInvalidArgument, "42601", "conflicting or redundant options")
        .WithPosition(CharacterPosition(query, option->location));
  }
  return OkStatus();
}

std::string SettingValue(const ::VariableSetStmt* node) {
  std::string out;
  for (int i = 0; i < list_length(node->args); ++i) out += (out.empty() ? "" : ", ") + SettingText(node, i);
  return out;
}

// The setting of ALTER ROLE and ALTER DATABASE.
AlterRoleSetting Setting(const ::VariableSetStmt* node) {
  AlterRoleSetting out;
  if (node->kind != VAR_RESET_ALL) out.name = Text(node->name);
  if (node->kind == VAR_SET_VALUE) out.value = SettingValue(node);
  out.from_current = node->kind == VAR_SET_CURRENT;
  return out;
}

RoleStatementPtr NewStatement(std::string_view command, decltype(RoleStatement::action) action) {
  return std::make_shared<const RoleStatement>(RoleStatement{.command = command, .action = std::move(action)});
}

ParsedNode Grant(const ::GrantRoleStmt* node) {
  GrantRoles out;
  for (int i = 0; i < list_length(node->opt); ++i) {
    const auto* const option = Element<::DefElem>(node->opt, i);
    const std::string name = Text(option->defname);
    if (name != "admin" && name != "inherit" && name != "set")
      return ParsedUnsupported{Status(Code::kInvalidArgument, "42601", "unrecognized role option \"" + name + "\"")};
    (name == "admin" ? out.options.admin
     : name == "set" ? out.options.set
                     : out.options.inherit) = boolVal(option->arg);
  }
  for (int i = 0; i < list_length(node->granted_roles); ++i)
    out.roles.push_back(Text(Element<::AccessPriv>(node->granted_roles, i)->priv_name));
  out.members = RolesOf(reinterpret_cast<const ::Node*>(node->grantee_roles));
  out.cascade = node->behavior == DROP_CASCADE;
  if (node->grantor != nullptr) out.grantor = RoleOf(node->grantor);
  out.revokes = !node->is_grant;
  return NewStatement(out.revokes ? "REVOKE ROLE" : "GRANT ROLE", std::move(out));
}

bool NamesColumns(const ::GrantRoleStmt* node) {
  for (int i = 0; i < list_length(node->granted_roles); ++i) {
    const auto* const granted = Element<::AccessPriv>(node->granted_roles, i);
    if (granted->cols != nullptr || granted->priv_name == nullptr) return true;
  }
  return false;
}

RoleStatementPtr SetForRole(const ::AlterRoleSetStmt* node) {
  AlterRoleSetting out = Setting(node->setstmt);
  if (node->role != nullptr) out.role = RoleOf(node->role);
  out.database = Text(node->database);
  return NewStatement("ALTER ROLE", std::move(out));
}

RoleStatementPtr SetForDatabase(const ::AlterDatabaseSetStmt* node) {
  AlterRoleSetting out = Setting(node->setstmt);
  out.database = Text(node->dbname);
  return NewStatement("ALTER DATABASE", std::move(out));
}

RoleStatementPtr OwnedStatement(const ::Node* node) {
  if (IsA(node, ReassignOwnedStmt)) {
    const auto* const reassign = As<::ReassignOwnedStmt>(node);
    return NewStatement("REASSIGN OWNED",
                        ReassignOwned{.from = RolesOf(reinterpret_cast<const ::Node*>(reassign->roles)),
                                      .to = RoleOf(reassign->newrole)});
  }
  const auto* const drop = As<::DropOwnedStmt>(node);
  return NewStatement("DROP OWNED", DropOwned{.roles = RolesOf(reinterpret_cast<const ::Node*>(drop->roles)),
                                              .cascade = drop->behavior == DROP_CASCADE});
}

}  // namespace

ParsedNode PostgresTree::Role(const ::Node* node) {
  switch (nodeTag(node)) {
    case T_CreateRoleStmt: {
      const auto* const create = As<::CreateRoleStmt>(node);
      CreateRole out{.name = Text(create->role), .options = {}};
      const Status status = ReadOptions(create->options, state_.query(), out.options);
      if (!status.ok()) return ParsedUnsupported{status};
      if (create->stmt_type == ROLESTMT_USER && !out.options.login) out.options.login = true;
      return NewStatement("CREATE ROLE", std::move(out));
    }
    case T_AlterRoleStmt: {
      const auto* const alter = As<::AlterRoleStmt>(node);
      AlterRole out{.role = RoleOf(alter->role), .options = {}, .drops_members = alter->action < 0};
      const Status status = ReadOptions(alter->options, state_.query(), out.options);
      if (!status.ok()) return ParsedUnsupported{status};
      return NewStatement("ALTER ROLE", std::move(out));
    }
    case T_AlterRoleSetStmt: {
      const auto* const alter = As<::AlterRoleSetStmt>(node);
      return SetForRole(alter);
    }
    case T_AlterDatabaseSetStmt: {
      const auto* const alter = As<::AlterDatabaseSetStmt>(node);
      return SetForDatabase(alter);
    }
    case T_DropRoleStmt: {
      const auto* const drop = As<::DropRoleStmt>(node);
      return NewStatement("DROP ROLE", DropRoles{.roles = RolesOf(reinterpret_cast<const ::Node*>(drop->roles)),
                                                 .if_exists = drop->missing_ok});
    }
    case T_GrantRoleStmt:
      if (NamesColumns(As<::GrantRoleStmt>(node))) {
        return ParsedUnsupported{
            Status(Code::kInvalidArgument, "0LP01", "column names cannot be included in GRANT/REVOKE ROLE")};
      }
      return Grant(As<::GrantRoleStmt>(node));
    case T_RenameStmt: {
      const auto* const rename = As<::RenameStmt>(node);
      return NewStatement("ALTER ROLE", RenameRole{.name = Text(rename->subname), .new_name = Text(rename->newname)});
    }
    case T_CommentStmt: {
      const auto* const comment = As<::CommentStmt>(node);
      return NewStatement("COMMENT",
                          CommentOnRole{.name = ValueText(comment->object), .comment = Text(comment->comment)});
    }
    default: return OwnedStatement(node);
  }
}

}  // namespace orrery::sql
