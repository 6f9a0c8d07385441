// PartitionPruning selects the members of a table family whose rows may satisfy a condition. The planner applies it
// with constants, and the executor again with parameters, stable functions and the values of outer rows. Immutable.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/catalog/table_family.h"

namespace orrery::sql {

// A condition on the key of one partitioned table. A conjunction without arguments is always true.
struct PartitionTest {
  enum class Kind : uint8_t { kAnd, kOr, kEqual, kAbove, kBelow, kIsNull, kAnyOf };
  Kind kind = Kind::kAnd;
  uint32_t part = 0;
  uint32_t value = 0;  // in PartitionPruning::values; an array for kAnyOf
  bool is_inclusive = false;
  std::vector<PartitionTest> args;
};

struct PartitionPruning {
  std::shared_ptr<const TableFamily> family;
  std::map<uint32_t, PartitionTest> tests;  // by member
  std::vector<ExprPtr> values;              // they read no column of the table
  std::vector<uint32_t> planned;            // the members that the plan reads, ascending

  // The members that store rows, ascending. `evaluate` returns nullopt for a value that is not known.
  std::vector<uint32_t> Select(const std::function<std::optional<Datum>(const Expr&)>& evaluate) const;
};

}  // namespace orrery::sql
