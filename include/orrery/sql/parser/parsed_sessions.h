// Statements that concern sessions and neither their settings nor any data, as written: LOCK TABLE, LISTEN and NOTIFY,
// CREATE EXTENSION, and DROP of what there is none of.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/sql/parser/parsed_query.h"
#include "orrery/sql/parser/routine_kinds.h"
#include "orrery/sql/parser/table_lock_mode.h"

namespace orrery::sql {

struct LockTables {
  std::vector<ParsedTableName> tables;
  TableLockMode mode = TableLockMode::kAccessExclusive;
  bool nowait = false;
};

struct Listen {
  std::string channel;
};
struct Unlisten {
  std::string channel;  // empty: all
};
struct Notify {
  std::string channel;
  std::string payload;
};

struct CreateExtension {
  std::string name;
  bool if_not_exists = false;
  bool cascade = false;
  std::string schema;   // empty: the one that things are made in
  std::string version;  // empty: ours
};
struct AlterExtension {
  std::string name;
  std::string version;  // UPDATE TO; empty: the newest
  std::string schema;   // SET SCHEMA; empty: UPDATE
};

// ALTER EXTENSION … ADD and DROP.
struct AlterExtensionMember {
  enum class Kind : uint8_t { kRelation, kRoutine, kType, kSchema };  // numbered as ExtensionMember::Kind
  std::string name;
  bool adds = false;
  Kind kind = Kind::kRelation;
  std::string object;  // as the input of regclass, regproc, regprocedure, regtype or regnamespace
};

// ALTER TABLE … DISABLE TRIGGER and ENABLE TRIGGER.
struct SwitchTriggers {
  struct Switch {
    TriggerFiring firing = TriggerFiring::kOrigin;
    bool all = false;  // those of foreign keys, too
    std::string name;  // empty: ALL or USER
    bool is_rule = false;
  };
  ParsedTableName table;
  bool if_exists = false;
  std::vector<Switch> switches;
};

// DROP of kinds of objects that this server has none of.
struct DropAbsent {
  struct Object {
    std::vector<std::string> names;
  };
  std::string_view kind;  // "conversion"
  std::vector<Object> objects;
  bool if_exists = false;
};

struct SessionStatement {
  std::string_view command;  // its tag
  std::variant<LockTables, Listen, Unlisten, Notify, CreateExtension, AlterExtension, AlterExtensionMember,
               SwitchTriggers, DropAbsent>
      action;
};

}  // namespace orrery::sql
