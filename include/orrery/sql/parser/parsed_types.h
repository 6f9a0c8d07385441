// Statements about types that users make, as written: enums, domains, composite types. Plain data.
#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

struct CreateEnum {
  std::vector<std::string> labels;
};
struct CreateComposite {
  std::vector<ParsedColumnDefinition> attributes;
};
struct CreateRange {
  ParsedTypeName subtype;
  ParsedTypeName multirange;  // without names: the default
  std::vector<std::string> difference;
  std::vector<std::string> collation;
};
struct CreateDomain {
  ParsedTypeName base;
  ParsedExprPtr default_value;
  bool not_null = false;
  std::string not_null_name;
  std::vector<ParsedConstraint> checks;
  std::vector<std::string> collation;
};
// ALTER TYPE … ADD VALUE.
struct AddEnumLabel {
  std::string label;
  std::string neighbour;  // empty: behind all others
  bool is_after = false;  // the neighbour, else before it
  bool if_not_exists = false;
};
struct RenameEnumLabel {
  std::string old_name;
  std::string new_name;
};
// The name of the type, or of a part of it.
struct RenameInType {
  enum class Part : uint8_t { kType, kAttribute, kConstraint };
  Part part = Part::kType;
  std::string old_name;  // of the part
  std::string new_name;
  bool cascade = false;
};
struct ChangeTypeOwner {
  ParsedRoleName owner;
};
struct ChangeTypeSchema {
  std::string schema;
};
struct AlterDomain {
  enum class Kind : uint8_t {
    kSetDefault,
    kDropDefault,
    kSetNotNull,
    kDropNotNull,
    kAddCheck,
    kDropConstraint,
    kValidateConstraint
  };
  Kind kind = Kind::kSetDefault;
  std::string constraint;
  bool if_exists = false;
  ParsedExprPtr default_value;
  ParsedConstraint check;
};
// ALTER TYPE … ADD, DROP and ALTER ATTRIBUTE.
struct AlterAttributes {
  std::vector<ParsedAlterTable::Command> commands;
};
struct DropTypes {
  std::vector<ParsedTypeName> types;
  bool if_exists = false;
  bool cascade = false;
};

struct TypeStatement {
  std::string_view command;      // its tag
  bool is_about_domain = false;  // it says DOMAIN, where TYPE would do for both
  ParsedTypeName type;           // but for DropTypes
  std::variant<CreateEnum, CreateComposite, CreateDomain, AddEnumLabel, RenameEnumLabel, RenameInType, ChangeTypeOwner,
               ChangeTypeSchema, AlterDomain, AlterAttributes, DropTypes, CreateRange>
      action;
};

}  // namespace orrery::sql
