// A Path is one way to compute a relation, with its estimates. Paths are immutable and share their inputs. The search
// compares many; the builder turns the winner into physical nodes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "sql/optimizer/search/access.h"

namespace orrery::sql::optimizer {

struct LockedInput;  // locks.h
struct Path;
using PathPtr = std::shared_ptr<const Path>;

struct Path {
  enum class Step : uint8_t {
    kRelation,      // the obvious implementation of `relation`; `keys`: the order of the inputs that it relies on
    kScan,          // `relation` by accesses[0]; without one it is a system catalog under `conditions`
    kIndexUnion,    // `relation` by all `accesses`, under `conditions`
    kFirstRows,     // the first `bound` rows of inputs[0], which is in order, or of inputs[1], which sorts
    kFilter,        // conditions
    kHashedFilter,  // conditions
    kSort,          // keys, presorted, bound
    kHashJoin,      // join, conditions; it starts with lookups if there is an access, into the scan `relation`
    kMergeJoin,     // join, conditions, of which the first is the key
    kLookupJoin,    // join; inputs[0] with the scan `relation` by accesses[0]
    kNestedLoop,    // join, conditions
    kLateralLoop,   // the same, but inputs[1] reads columns of inputs[0]
    kLock,          // lock
  };

  Step step = Step::kRelation;
  RelationPtr relation;
  std::vector<PathPtr> inputs;
  double rows = 1;
  Cost cost;  // with that of the inputs
  Conjuncts conditions;
  std::vector<Access> accesses;
  std::vector<SortKey> keys;
  size_t presorted = 0;
  ExprPtr bound;
  JoinType join = JoinType::kInner;
  bool keeps_order = true;            // as in PhysicalHashJoin and PhysicalWindow
  double demand = 0;                  // of a limit: the input rows that it probably reads; 0: all
  std::optional<uint64_t> lookahead;  // as in PhysicalWindow
  std::shared_ptr<const LockedInput> lock;
  std::shared_ptr<const PartitionPruning> pruning;  // of an append
};

// What the node above wants of a relation.
struct Goal {
  std::vector<SortKey> order;
  bool wants_startup = false;  // it may stop early
  double runs = 1;             // how often the relation is read, each time for other outer values
  // A path that provides all of `order` may omit the rows after the first `bound`, and all rows but the first for each
  // value of the first `distinct_keys` keys.
  ExprPtr bound;
  size_t distinct_keys = 0;

  // For an input whose rows are filtered or combined.
  Goal ForAllRows(std::vector<SortKey> keys) const { return {std::move(keys), wants_startup, runs}; }
};

struct Candidate {
  PathPtr path;
  size_t sorted = 0;  // how many keys of the goal's order it provides
};
// Paths that return the same rows, each of which is the best in some respect. Never empty.
using Candidates = std::vector<Candidate>;

// Whether a plan with cost `a` is as good for the goal as one with `b`. Small differences in startup cost do not count.
inline bool IsNoWorse(const Cost& a, const Cost& b, const Goal& goal) {
  return a.total <= b.total && (!goal.wants_startup || a.startup <= 1.2 * b.startup + 10);
}

// The best path for reading `rows` rows, or all if that is 0.
const PathPtr& Cheapest(const Candidates& candidates, double rows = 0);
size_t CommonPrefix(const std::vector<SortKey>& a, const std::vector<SortKey>& b);

// Whether sorting by the key cannot fail, so that rows may be sorted before they are filtered or joined.
bool IsPlainKey(const SortKey& key);

}  // namespace orrery::sql::optimizer
