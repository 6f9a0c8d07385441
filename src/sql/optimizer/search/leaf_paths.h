// LeafPaths plans the leaves of a join graph in the special forms that some join methods need, and caches the results.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "sql/optimizer/search/join_graph.h"
#include "sql/optimizer/search/path.h"

namespace orrery::sql::optimizer {

// The ways to find a leaf's matches for one left row.
struct Probes {
  RelationPtr scan;
  std::optional<Access> lookup;     // into `scan`
  double lookup_cost = 0;           // for one row
  PathPtr parameterized;            // the leaf with the join's conditions inside; null if that does not help
  bool finds_catalog_rows = false;  // a hash join produces only the rows of the catalog that match
};

class LeafPaths {
 public:
  // Both arguments must outlive this object.
  LeafPaths(Planner& planner, const JoinGraph& graph) : planner_(planner), graph_(graph) {}

  // `whole` is the cost of reading the whole leaf.
  const Probes& ProbesOf(size_t leaf, const JoinStep& step, double whole);
  // The leaf of a semi join without duplicate keys, which can drive an inner join instead. Null if that is impossible.
  PathPtr Unique(size_t leaf, const JoinStep& step);
  // The leaf in ascending order of an edge's operand. Unless the search is steered, null if no index starts with it.
  PathPtr SortedBy(uint32_t edge, size_t side);

 private:
  void FindLookup(const JoinLeaf& leaf, const Conjuncts& on, Probes& probes);

  Planner& planner_;
  const JoinGraph& graph_;
  std::map<std::pair<size_t, decltype(JoinStep::on)>, Probes> probes_;
  std::map<size_t, PathPtr> unique_;
  std::map<std::pair<uint32_t, size_t>, PathPtr> sorted_;
};

}  // namespace orrery::sql::optimizer
