// Statements about functions, procedures, aggregates, operators, casts and triggers, as written.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_roles.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/routine_kinds.h"

namespace orrery::sql {

struct ParsedRoutineType {
  ParsedTypeName name;
  bool of_column = false;  // table.column%TYPE
};

// An existing object. An operator has two arguments, of which the left may be empty; a cast has its two types and no
// name.
struct ParsedRoutineName {
  RoutineKind kind = RoutineKind::kFunction;
  std::vector<std::string> names = {};
  std::optional<std::vector<ParsedRoutineType>> arguments = {};  // absent: the only one of that name
  ParsedTableName table = {};                                    // of a trigger or rule
};

struct ParsedRoutineOptions {
  struct Setting {
    std::string name;                  // empty: RESET ALL
    std::optional<std::string> value;  // absent: RESET
    bool from_current = false;
  };
  std::string volatility;  // empty: not given
  std::string parallel;
  std::string cost;
  std::string rows;
  std::optional<bool> strict;
  std::optional<bool> security_definer;
  std::optional<bool> leakproof;
  std::vector<Setting> settings;
};

struct ParsedRoutineParameter {
  std::string name;
  ParsedRoutineType type;
  ParameterMode mode = ParameterMode::kIn;
  ParsedExprPtr default_value;
};

// CREATE FUNCTION, PROCEDURE, AGGREGATE, OPERATOR, CAST and EVENT TRIGGER.
struct CreateRoutine {
  // SFUNC = f, INITCOND = '0'
  struct Attribute {
    std::string name;
    ParsedRoutineType value;  // also the name of a function or operator
    std::string text;
  };
  RoutineKind kind = RoutineKind::kFunction;
  bool replace = false;
  std::vector<std::string> names;
  std::vector<ParsedRoutineParameter> parameters;  // of a cast: the source type
  ParsedRoutineType result;                        // empty: not given
  bool returns_set = false;
  std::string language;
  std::optional<std::string> body;  // AS '…'; of an event trigger: the event
  bool has_standard_body = false;   // RETURN or BEGIN ATOMIC; see StandardBodyOf
  ParsedRoutineOptions options;
  std::vector<Attribute> attributes;
  ParsedRoutineName function;  // of a cast or event trigger
};

struct CreateTrigger {
  struct Transition {
    std::string name;
    bool is_new = false;
  };
  bool replace = false;
  std::string name;
  ParsedTableName table;
  std::vector<std::string> function;
  std::vector<std::string> arguments;
  TriggerTiming timing = TriggerTiming::kAfter;
  uint32_t events = 0;  // TriggerEvent bits
  bool for_each_row = false;
  std::vector<std::string> columns;
  ParsedExprPtr when;
  std::vector<Transition> transitions;
  bool is_constraint = false;
  bool deferrable = false;
  bool initially_deferred = false;
};

struct CreateRule {
  bool replace = false;
  std::string name;
  ParsedTableName table;
  TriggerEvent event = TriggerEvent::kInsert;
  bool is_instead = false;
  std::shared_ptr<const ParsedStatement> condition;  // as SELECT WHERE condition
  std::vector<std::shared_ptr<const ParsedStatement>> commands;
};

// ALTER TEXT SEARCH CONFIGURATION … MAPPING.
struct ParsedMappingChange {
  enum class Kind : uint8_t { kAdd, kAlter, kReplace, kDrop };
  Kind kind = Kind::kAdd;
  std::vector<std::string> tokens;                     // empty: all
  std::vector<std::vector<std::string>> dictionaries;  // kReplace: the old and the new one
  bool if_exists = false;
};

// ALTER and COMMENT ON. What is empty or absent stays as it is.
struct AlterRoutine {
  ParsedRoutineName target;
  std::optional<ParsedRoutineOptions> options = {};
  std::string new_name = {};
  std::string new_schema = {};
  std::optional<ParsedRoleName> owner = {};
  std::optional<std::string> comment = {};
  std::optional<TriggerFiring> firing = {};
  std::optional<ParsedMappingChange> mapping = {};
};

struct DropRoutines {
  std::vector<ParsedRoutineName> targets;
  bool if_exists = false;
  bool cascade = false;
};

struct DoBlock {
  std::string language = "plpgsql";
  std::string body;
};

struct CallProcedure {
  ParsedExprPtr call;
};

// ALTER LARGE OBJECT, GRANT and REVOKE. They change rows, through the same code as the functions on large objects.
struct AlterLargeObjects {
  enum class Kind : uint8_t { kOwner, kGrant, kRevoke };
  Kind kind = Kind::kOwner;
  std::vector<uint32_t> objects;
  std::vector<ParsedRoleName> roles;
  bool select = false;
  bool update = false;
};

struct RoutineStatement {
  std::string command;  // its tag
  std::variant<CreateRoutine, CreateTrigger, AlterRoutine, DropRoutines, SwitchTriggers, DoBlock, CallProcedure,
               AlterLargeObjects, CreateRule>
      action;
};

// Null if the statement is of another kind.
template <class Action>
const Action* RoutineActionOf(const ParsedNode& node) {
  const auto* const statement = std::get_if<RoutineStatementPtr>(&node);
  return statement == nullptr ? nullptr : std::get_if<Action>(&(*statement)->action);
}

}  // namespace orrery::sql
