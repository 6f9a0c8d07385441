// Planner hints in the syntax of pg_hint_plan (docs/guide/query_plans.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/optimizer/planner_controls.h"

namespace orrery::sql::optimizer {

struct Hint {
  enum class Kind : uint8_t { kScan, kJoin, kLeading, kRows, kSet, kInvalid };
  // Of Leading: names[begin, middle) are joined with names[middle, end).
  struct Pair {
    size_t begin = 0, middle = 0, end = 0;
    bool is_directed = false;  // the former are the outer side
  };

  Kind kind = Kind::kInvalid;
  std::string text;
  std::vector<std::string> names;  // aliases of tables; of a scan hint, the alias and then names of indexes
  PlanMethods disabled = 0;        // replaces what the settings disable
  std::vector<Pair> pairs;         // inner ones first
  char correction = 0;             // of Rows: #, +, - or *
  double rows = 0;
  bool is_used = false;
};

// Parses the first comment that starts with a plus sign, unless a string or a quoted name precedes it. Set hints are
// applied to `controls`. Malformed or unknown hints are returned as kInvalid, since a comment must not fail a
// statement.
std::vector<Hint> ParseHints(std::string_view statement, PlannerControls& controls);

}  // namespace orrery::sql::optimizer
