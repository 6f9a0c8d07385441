// CREATE, ALTER and DROP SEQUENCE as written, and GENERATED … AS IDENTITY.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/parser/parsed_query.h"

namespace orrery::sql {

struct ParsedSequenceOption {
  std::string name;                // as PostgreSQL calls it: "increment", "maxvalue", "owned_by"
  std::string value;               // a number, true or false, or the type's name
  std::vector<std::string> names;  // of owned_by and sequence_name
  bool has_value = false;          // not of NO MAXVALUE, RESTART
  int position = -1;
  int type_position = -1;
};

struct ParsedCreateSequence {
  ParsedTableName sequence;
  bool if_not_exists = false;
  std::vector<ParsedSequenceOption> options;
};
struct ParsedAlterSequence {
  ParsedTableName sequence;
  bool if_exists = false;
  std::vector<ParsedSequenceOption> options;
  std::string new_name;          // RENAME TO
  bool gives = false;            // OWNER TO
  std::string owner;             // to whom; empty: whoever is asking
  std::optional<bool> unlogged;  // SET LOGGED or SET UNLOGGED
};
struct ParsedDropSequence {
  std::vector<ParsedTableName> sequences;
  bool if_exists = false;
  bool cascade = false;
};

struct ParsedIdentity {
  std::optional<bool> always;  // else BY DEFAULT; absent: ALTER TABLE changes the options alone
  std::vector<ParsedSequenceOption> options;
  int position = -1;
};

}  // namespace orrery::sql
