// CREATE, ALTER, DROP and COMMENT ON STATISTICS.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/parsed_statement.h"

namespace orrery::sql {

struct StatisticsStatement {
  enum class Action : uint8_t { kCreate, kDrop, kRename, kSetSchema, kSetOwner, kSetTarget, kComment };
  std::string_view command;
  Action action = Action::kCreate;
  std::vector<ParsedTableName> names;
  bool is_optional = false;  // IF EXISTS, IF NOT EXISTS
  std::string value;         // the new name, schema, owner or comment
  int32_t target = -1;
  ParsedTableName table;
  std::vector<std::string> kinds;
  std::vector<std::string> columns;
  std::vector<ParsedExprPtr> expressions;
};

}  // namespace orrery::sql
