// Privileges, owners and policies of PostgreSQL's raw parse tree.
#include <algorithm>
#include <cctype>

#include "orrery/sql/parser/parsed_grants.h"
#include "sql/parser/postgres_tree.h"

namespace orrery::sql {

ParsedRoleName RoleOf(const ::RoleSpec* node) {
  using Kind = ParsedRoleName::Kind;
  switch (node->roletype) {
    case ROLESPEC_CSTRING: return {Kind::kNamed, Text(node->rolename)};
    case ROLESPEC_PUBLIC: return {Kind::kPublic, "public"};
    case ROLESPEC_SESSION_USER: return {Kind::kSessionUser, ""};
    case ROLESPEC_CURRENT_ROLE:
    case ROLESPEC_CURRENT_USER: break;
  }
  return {Kind::kCurrentUser, ""};
}

namespace {

std::vector<ParsedRoleName> RolesOf(const ::List* list) {
  std::vector<ParsedRoleName> out;
  for (int i = 0; i < list_length(list); ++i) out.push_back(RoleOf(Element<::RoleSpec>(list, i)));
  return out;
}

std::optional<GrantTarget> TargetOf(::ObjectType type) {
  switch (type) {
    case OBJECT_TABLE: return GrantTarget::kTable;
    case OBJECT_SEQUENCE: return GrantTarget::kSequence;
    case OBJECT_SCHEMA: return GrantTarget::kSchema;
    case OBJECT_DATABASE: return GrantTarget::kDatabase;
    case OBJECT_FUNCTION:
    case OBJECT_PROCEDURE:
    case OBJECT_ROUTINE: return GrantTarget::kFunction;
    case OBJECT_TYPE:
    case OBJECT_DOMAIN: return GrantTarget::kType;
    case OBJECT_LANGUAGE: return GrantTarget::kLanguage;
    default: return std::nullopt;
  }
}

// What GRANT calls the object, where several words mean one target.
std::string_view WordOf(::ObjectType type) {
  switch (type) {
    case OBJECT_PROCEDURE: return "procedure";
    case OBJECT_ROUTINE: return "routine";
    case OBJECT_DOMAIN: return "domain";
    case OBJECT_FUNCTION: return "function";
    case OBJECT_TYPE: return "type";
    default: return "";
  }
}

ParsedNode NewGrantStatement(std::string_view command, decltype(GrantStatement::what) what) {
  return GrantStatementPtr(std::make_shared<const GrantStatement>(GrantStatement{command, std::move(what)}));
}

// Steps over what is no word and no bracket: quoted text and comments. Returns whether it has.
bool SkipQuoted(std::string_view text, size_t& at) {
  const char c = text[at];
  const auto skip_to = [&](std::string_view end, size_t from) {
    const size_t found = text.find(end, from);
    at = found == std::string_view::npos ? text.size() : found + end.size();
    return true;
  };
  if (text.substr(at).starts_with("--")) return skip_to("\n", at);
  if (text.substr(at).starts_with("/*")) return skip_to("*/", at + 2);
  if (c == '$') {
    const size_t tag = text.find('$', at + 1);
    if (tag == std::string_view::npos) return false;
    return skip_to(text.substr(at, tag + 1 - at), tag + 1);
  }
  if (c != '\'' && c != '"') return false;
  const bool escapes = c == '\'' && at > 0 && (text[at - 1] | 0x20) == 'e';
  for (++at; at < text.size() && text[at] != c; ++at)
    if (escapes && text[at] == '\\') ++at;
  at = at < text.size() ? at + 1 : at;  // a doubled quote begins the next part
  return true;
}

// What stands between the brackets after the word, at the outermost level: USING (…).
std::string BracketAfter(std::string_view text, size_t from, std::string_view word) {
  int depth = 0;
  size_t begin = 0;
  for (size_t at = from; at < text.size();) {
    if (SkipQuoted(text, at)) continue;
    if (text[at] == '(') {
      ++depth;
      if (begin == std::string_view::npos) begin = at + 1;
    } else if (text[at] == ')') {
      --depth;
      if (depth == 0 && begin != 0) return std::string(text.substr(begin, at - begin));
    } else if (text[at] == ';' && depth == 0) {
      break;
    } else if (depth == 0 && begin == 0 && text.size() - at > word.size()) {
      const auto same = [](char a, char b) { return (a | 0x20) == b; };
      const std::string_view here = text.substr(at, word.size());
      const bool is_word = std::equal(here.begin(), here.end(), word.begin(), same) && at > 0 &&
                           !std::isalnum(uint8_t(text[at - 1])) && text[at - 1] != '_';
      if (is_word) {
        begin = std::string_view::npos;  // the next bracket
        at += word.size();
        continue;
      }
    }
    ++at;
  }
  return "";
}

}  // namespace

GrantedRoutine PostgresTree::Routine(const ::ObjectWithArgs* node) {
  GrantedRoutine out{QualifiedName(node->objname), std::nullopt};
  if (node->args_unspecified) return out;
  out.arguments.emplace();
  for (int i = 0; i < list_length(node->objargs); ++i)
    out.arguments->push_back(queries_.TypeName(Element<::TypeName>(node->objargs, i)));
  return out;
}

ParsedNode PostgresTree::GrantOrRevoke(const ::GrantStmt* node) {
  const std::string_view command = node->is_grant ? "GRANT" : "REVOKE";
  const std::optional<GrantTarget> target = TargetOf(node->objtype);
  if (!target) return ParsedUnsupported{UnsupportedError(WithKind(std::string(command) + " … ON", node->objtype))};
  GrantPrivileges out{.revoke = !node->is_grant,
                      .option = node->grant_option,
                      .cascade = node->behavior == DROP_CASCADE,
                      .all_in_schema = node->targtype == ACL_TARGET_ALL_IN_SCHEMA,
                      .target = *target,
                      .privileges = {},
                      .objects = {},
                      .routines = {},
                      .types = {},
                      .word = WordOf(node->objtype),
                      .found = {},
                      .grantees = RolesOf(node->grantees),
                      .granted_by = {}};
  if (node->grantor) out.granted_by = RoleOf(node->grantor);
  for (int i = 0; i < list_length(node->privileges); ++i) {
    const auto* privilege = Element<::AccessPriv>(node->privileges, i);
    out.privileges.push_back({Text(privilege->priv_name), Strings(privilege->cols)});
  }
  for (int i = 0; i < list_length(node->objects); ++i) {
    const auto* object = Element<::Node>(node->objects, i);
    if (IsA(object, RangeVar)) out.objects.push_back(queries_.TableName(As<::RangeVar>(object)));
    else if (IsA(object, String)) out.objects.push_back({.name = Text(strVal(object))});
    else if (IsA(object, ObjectWithArgs)) out.routines.push_back(Routine(As<::ObjectWithArgs>(object)));
    else if (IsA(object, List)) out.types.push_back({.names = Strings(As<::List>(object)), .modifiers = {}});
  }
  return NewGrantStatement(command, std::move(out));
}

ParsedNode PostgresTree::DefaultPrivileges(const ::AlterDefaultPrivilegesStmt* node) {
  ChangeDefaultPrivileges out;
  ParsedNode action = GrantOrRevoke(node->action);
  const auto* grant = std::get_if<GrantStatementPtr>(&action);
  if (!grant) return action;
  out.change = std::get<GrantPrivileges>((*grant)->what);
  for (int i = 0; i < list_length(node->options); ++i) {
    const auto* option = Element<::DefElem>(node->options, i);
    if (Text(option->defname) == "roles") out.roles = RolesOf(As<::List>(option->arg));
    else if (Text(option->defname) == "schemas") out.schemas = Strings(As<::List>(option->arg));
  }
  return NewGrantStatement("ALTER DEFAULT PRIVILEGES", std::move(out));
}

ParsedNode PostgresTree::Owner(const ::AlterOwnerStmt* node) {
  if (node->objectType == OBJECT_COLLATION) return *Names(reinterpret_cast<const ::Node*>(node));
  const bool is_schema = node->objectType == OBJECT_SCHEMA;
  if (!is_schema && node->objectType != OBJECT_DATABASE)
    return ParsedUnsupported{UnsupportedError(WithKind("ALTER", node->objectType) + " … OWNER TO")};
  ChangeObjectOwner out{is_schema ? GrantTarget::kSchema : GrantTarget::kDatabase, Text(strVal(node->object)),
                        RoleOf(node->newowner)};
  return NewGrantStatement(is_schema ? "ALTER SCHEMA" : "ALTER DATABASE", std::move(out));
}

ParsedNode PostgresTree::CreatePolicy(const ::CreatePolicyStmt* node) {
  ChangePolicy out;
  out.name = Text(node->policy_name);
  out.table = queries_.TableName(node->table);
  out.policy_command = Text(node->cmd_name);
  out.permissive = node->permissive;
  out.roles = RolesOf(node->roles);
  PolicyConditions(node->qual, node->with_check, out);
  return NewGrantStatement("CREATE POLICY", std::move(out));
}

ParsedNode PostgresTree::AlterPolicy(const ::AlterPolicyStmt* node) {
  ChangePolicy out;
  out.creates = false;
  out.name = Text(node->policy_name);
  out.table = queries_.TableName(node->table);
  if (node->roles) out.roles = RolesOf(node->roles);
  PolicyConditions(node->qual, node->with_check, out);
  return NewGrantStatement("ALTER POLICY", std::move(out));
}

void PostgresTree::PolicyConditions(const ::Node* qual, const ::Node* with_check, ChangePolicy& out) {
  const size_t from = out.table.position > 0 ? size_t(out.table.position) : 0;
  out.using_condition = queries_.Expression(qual);
  out.with_check = queries_.Expression(with_check);
  if (qual) out.using_sql = BracketAfter(state_.query(), from, "using");
  if (with_check) out.with_check_sql = BracketAfter(state_.query(), from, "check");
}

ParsedNode PostgresTree::RenamePolicy(const ::RenameStmt* node) {
  ChangePolicy out;
  out.creates = false;
  out.name = Text(node->subname);
  out.table = queries_.TableName(node->relation);
  out.new_name = Text(node->newname);
  return NewGrantStatement("ALTER POLICY", std::move(out));
}

ParsedNode PostgresTree::DropPolicy(const ::DropStmt* node) {
  const auto* names = Element<::List>(node->objects, 0);
  std::vector<std::string> parts = Strings(names);
  sql::DropPolicy out{.name = parts.back(), .table = {}, .if_exists = node->missing_ok};
  parts.pop_back();
  out.table.name = parts.back();
  if (parts.size() > 1) out.table.schema = parts[parts.size() - 2];
  return NewGrantStatement("DROP POLICY", std::move(out));
}

}  // namespace orrery::sql
