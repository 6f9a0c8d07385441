// Statements about privileges, as written: GRANT and REVOKE on objects, default privileges, owners, policies. The
// catalog runs them as they are; the conditions of policies are the binder's to check.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/parser/parsed_roles.h"

namespace orrery::sql {

struct GrantedPrivilege {
  std::string name;                  // "select"; empty: ALL
  std::vector<std::string> columns;  // empty: the whole object's
};

enum class GrantTarget : uint8_t { kTable, kSequence, kSchema, kDatabase, kFunction, kType, kLanguage };

struct GrantedRoutine {
  ParsedTableName name;
  std::optional<std::vector<ParsedTypeName>> arguments;  // absent: the only one of that name
};
// A function, type or language, found by the binder.
struct GrantedObject {
  uint32_t oid = 0;
  std::string name;
  std::string signature = {};  // of a function: "lower(text)"
};

// GRANT and REVOKE, and ALTER DEFAULT PRIVILEGES … GRANT and REVOKE.
struct GrantPrivileges {
  bool revoke = false;
  bool option = false;  // WITH GRANT OPTION, GRANT OPTION FOR
  bool cascade = false;
  bool all_in_schema = false;  // `objects` are schemas
  GrantTarget target = GrantTarget::kTable;
  std::vector<GrantedPrivilege> privileges;  // empty: ALL
  std::vector<ParsedTableName> objects;      // schemas, databases and languages have a name alone
  std::vector<GrantedRoutine> routines;      // of kFunction: in place of `objects`,
  std::vector<ParsedTypeName> types;         // and of kType
  std::string_view word;                     // how these are called there: "procedure", "domain"
  std::vector<GrantedObject> found;          // the same after binding
  std::vector<ParsedRoleName> grantees;
  std::optional<ParsedRoleName> granted_by;
};
struct ChangeDefaultPrivileges {
  std::vector<ParsedRoleName> roles;  // FOR ROLE; empty: the acting one
  std::vector<std::string> schemas;   // IN SCHEMA; empty: everywhere
  GrantPrivileges change;             // without objects
};
// ALTER SCHEMA and ALTER DATABASE … OWNER TO. Tables and sequences: ALTER TABLE's.
struct ChangeObjectOwner {
  GrantTarget target = GrantTarget::kSchema;
  std::string name;
  ParsedRoleName owner;
};

// CREATE POLICY and ALTER POLICY.
struct ChangePolicy {
  bool creates = true;
  std::string name;
  ParsedTableName table;
  std::string policy_command;  // "all", "select" …
  bool permissive = true;
  std::optional<std::vector<ParsedRoleName>> roles;
  ParsedExprPtr using_condition;  // null: none is given
  ParsedExprPtr with_check;
  // As they stand in the statement; the binder puts its own words in place of what it can write itself.
  std::string using_sql;
  std::string with_check_sql;
  std::string new_name;  // RENAME TO
};
struct DropPolicy {
  std::string name;
  ParsedTableName table;
  bool if_exists = false;
};

struct GrantStatement {
  std::string_view command;  // its tag: "GRANT"
  std::variant<GrantPrivileges, ChangeDefaultPrivileges, ChangeObjectOwner, ChangePolicy, DropPolicy> what;
};

}  // namespace orrery::sql
