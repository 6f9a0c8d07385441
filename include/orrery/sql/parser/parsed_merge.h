// MERGE, as written.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/parsed_query.h"

namespace orrery::sql {

// WHEN [NOT] MATCHED [BY {SOURCE | TARGET}] [AND condition] THEN …
struct ParsedMergeAction {
  enum class Match : uint8_t { kBoth, kSourceOnly, kTargetOnly };  // which rows there are
  enum class Kind : uint8_t { kNothing, kInsert, kUpdate, kDelete };
  Match match = Match::kSourceOnly;
  Kind kind = Kind::kNothing;
  ParsedExprPtr condition;                    // null: none
  std::vector<ParsedAssignment> set;          // kUpdate
  std::vector<ParsedInsert::Column> columns;  // kInsert; empty: all
  std::vector<ParsedExprPtr> values;          // likewise; empty: DEFAULT VALUES
  ParsedInsert::Overriding overriding = ParsedInsert::Overriding::kNone;
};

struct MergeStatement {
  std::string_view command;  // its tag
  std::vector<ParsedCte> ctes;
  ParsedTableName table;
  std::string alias;
  ParsedFromPtr source;
  ParsedExprPtr on;
  std::vector<ParsedMergeAction> actions;
  std::vector<ParsedTarget> returning;
};

}  // namespace orrery::sql
