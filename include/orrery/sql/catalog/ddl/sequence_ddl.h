// CREATE, ALTER and DROP SEQUENCE as the binder hands them to the catalog. Plain data.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace orrery::sql {

struct TableName {
  std::string schema;  // as written: empty, the search path decides
  std::string name;
  bool only = false;  // without its descendants
};

// OWNED BY; without a table: NONE.
struct SequenceOwner {
  std::optional<TableName> table;
  std::string column;
};

// As written; what is absent keeps its value, or gets the default where the sequence is new.
struct SequenceOptions {
  struct Limit {
    std::optional<int64_t> value;  // absent: NO MINVALUE, NO MAXVALUE; of RESTART: the start value
  };
  std::optional<uint32_t> type;  // Oid
  std::optional<int64_t> increment;
  std::optional<Limit> min;
  std::optional<Limit> max;
  std::optional<int64_t> start;
  std::optional<Limit> restart;
  std::optional<int64_t> cache;
  std::optional<bool> cycle;
  std::optional<SequenceOwner> owner;
};

// The sequence that a serial or identity column of a new table, or a new column, gets its default from.
struct ColumnSequence {
  uint32_t column_id = 0;
  TableName name;  // without one: <table>_<column>_seq
  SequenceOptions options;
};

struct CreateSequenceCommand {
  TableName sequence;
  bool if_not_exists = false;
  SequenceOptions options;
};
struct AlterSequenceCommand {
  TableName sequence;
  bool if_exists = false;
  SequenceOptions options;
  std::string new_name;  // RENAME TO, and nothing else
};
struct DropSequencesCommand {
  std::vector<TableName> sequences;
  bool if_exists = false;
  bool cascade = false;
};

}  // namespace orrery::sql
