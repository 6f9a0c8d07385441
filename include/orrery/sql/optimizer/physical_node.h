// PhysicalNode: what all nodes of a PhysicalPlan have in common.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/key_search.h"

namespace orrery::sql {

enum class PhysicalKind : uint8_t {
  // The direct path: the root of a plan of one node, no input, a key known in full.
  kPointGet,
  kPointInsert,
  kPointUpdate,
  kPointDelete,
  // Leaves
  kScan,
  kKeyLookup,
  kVirtualScan,
  kValues,
  kExternal,
  // Inner nodes; kProjectSet may be a leaf too
  kProjectSet,
  kFilter,
  kHashedFilter,
  kProject,
  kHashJoin,
  kLookupJoin,
  kNestedLoopJoin,
  kHashAggregate,
  kStreamAggregate,
  kDistinctOn,
  kWindow,
  kSort,
  kFirstRows,
  kLockRows,
  kLimit,
  kSetOperation,
  kWith,
  kCommonScan,
  // Data changes: roots, or common tables of a kWith
  kInsert,
  kUpdate,
  kDelete,
  kMerge,
};

struct OutputColumn {
  std::string name;
  Type type;
};

// What the planner expected of a node, in the units of its cost model.
struct Estimate {
  double startup_cost = 0;
  double total_cost = 0;
  double rows = 1;
  double width = 0;
};

struct PhysicalNode {
  explicit PhysicalNode(PhysicalKind k) : kind(k) {}
  virtual ~PhysicalNode() = default;
  const PhysicalKind kind;
  std::vector<OutputColumn> output;
  std::vector<std::unique_ptr<PhysicalNode>> inputs;
  Estimate estimate;
  template <class T>
  const T& As() const {
    return static_cast<const T&>(*this);
  }
};
using PhysicalNodePtr = std::unique_ptr<PhysicalNode>;

// Bounds of a key range: equal values for the first columns of the key, then perhaps a range of the next.
// The expressions have the key columns' types and use no slots. A NULL among them: no rows.
struct KeyBounds {
  std::vector<ExprPtr> equal;  // a null pointer: IS NULL
  // On key column equal.size(); null: open.
  ExprPtr lower, upper;
  // Of a row comparison, (a, b) > (1, 2): the values for the columns behind, which have the same direction.
  std::vector<ExprPtr> lower_more, upper_more;
  ExprPtr like;  // a pattern: strings that begin as those it matches do
  // Set if the bound has another date or time type than the column. It is then inclusive and may admit extra rows.
  struct Comparison {
    const Function* function = nullptr;
    bool value_first = false;
  };
  Comparison lower_by, upper_by;
  bool like_is_prefix = false;          // `like` has no wildcards or escapes
  KeySearch search = KeySearch::kNone;  // if set, `like` is its operand, and there is no other bound
  bool lower_inclusive = true;
  bool upper_inclusive = true;
  bool not_null = false;  // goes without saying where there is another bound
  bool has_range() const { return lower || upper || like || not_null; }
  bool unbounded() const { return equal.empty() && !has_range(); }
};

}  // namespace orrery::sql
