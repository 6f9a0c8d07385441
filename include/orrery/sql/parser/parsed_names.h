// Statements about databases and schemas, and COMMENT ON, as written. The catalog runs them as they are.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

struct CreateSchema {
  std::string name;                     // empty: the owner's
  std::optional<ParsedRoleName> owner;  // AUTHORIZATION
  bool if_not_exists = false;
  std::vector<std::shared_ptr<const ParsedStatement>> elements;  // what is made in it, in the order that works
};
struct DropSchemas {
  std::vector<std::string> names;
  bool if_exists = false;
  bool cascade = false;
};
struct RenameSchema {
  std::string name;
  std::string new_name;
};
// ALTER TABLE, ALTER SEQUENCE and so on … SET SCHEMA.
enum class MovedObject : uint8_t { kTable, kSequence, kView, kMaterializedView, kType, kDomain };
struct MoveToSchema {
  MovedObject kind = MovedObject::kTable;
  ParsedTableName object;
  std::string schema;
  bool if_exists = false;
};

struct CreateDatabase {
  std::string name;
  std::vector<ParsedOption> options;  // in lower case: "template", "owner", "encoding"
  Timestamp as_of = {};               // AS OF SYSTEM TIME, which the session resolves
};
struct AlterDatabase {
  std::string name;
  std::vector<ParsedOption> options;
};
struct RenameDatabase {
  std::string name;
  std::string new_name;
};
struct DropDatabase {
  std::string name;
  bool if_exists = false;
  bool force = false;
};

struct CreateCollation {
  ParsedTableName name;
  bool if_not_exists = false;
  std::vector<ParsedOption> options;  // in lower case: "provider", "locale"
  std::vector<std::string> from;      // another one's name, instead
};
// One of them is set, or the version is looked at again.
struct AlterCollation {
  ParsedTableName name;
  std::string new_name = {};
  std::string new_schema = {};
  std::optional<ParsedRoleName> owner = std::nullopt;
};
struct DropCollations {
  std::vector<ParsedTableName> names;
  bool if_exists = false;
  bool cascade = false;
};

struct DropExtensions {
  std::vector<std::string> names;
  bool if_exists = false;
  bool cascade = false;
};

enum class CommentTarget : uint8_t {
  kTable,
  kView,
  kMaterializedView,
  kSequence,
  kIndex,
  kColumn,
  kConstraint,
  kPolicy,
  kSchema,
  kDatabase,
  kType,
  kDomain,
  kDomainConstraint,
  kExtension,
  kCollation,
  kLanguage,
};
struct CommentOn {
  CommentTarget target = CommentTarget::kTable;
  ParsedTableName object;           // kColumn, kConstraint, kPolicy: the table
  std::string part;                 // the column, constraint or policy
  std::optional<std::string> text;  // absent: NULL
};

struct NameStatement {
  std::string_view command;  // its tag
  std::variant<CreateSchema, DropSchemas, RenameSchema, MoveToSchema, CreateDatabase, AlterDatabase, RenameDatabase,
               DropDatabase, CommentOn, CreateCollation, AlterCollation, DropCollations, DropExtensions>
      action;
  // How many others are in a database, on all nodes. The session fills it in.
  enum class Others : uint8_t { kLeave, kEnd };
  std::function<StatusOr<uint64_t>(uint64_t database, Others others)> count_sessions = {};
};

}  // namespace orrery::sql
