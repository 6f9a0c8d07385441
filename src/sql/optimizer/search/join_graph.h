// JoinGraph is a tree of joins as a set of leaves and the conditions between them, from which any order can be built.
//
// The right side of a left, semi, anti or lateral join is one *dependent* leaf. It may be joined, as the right side, to
// any set of leaves that has the columns that it and its ON clause read: such a join treats each left row by itself, so
// it commutes with all others. A full join, or one with side effects or a policy's condition, is a graph of two leaves.
// A graph has at most 64 leaves; the rest of a larger tree is one of them.
#pragma once

#include <bit>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "sql/optimizer/cost/profiles.h"

namespace orrery::sql::optimizer {

class Planner;

using LeafSet = uint64_t;
inline LeafSet LeafBit(size_t leaf) { return LeafSet{1} << leaf; }
inline size_t FirstLeaf(LeafSet set) { return size_t(std::countr_zero(set)); }
inline bool Includes(LeafSet set, LeafSet part) { return (part & ~set) == 0; }

struct JoinLeaf {
  RelationPtr relation;
  ColumnSet columns;
  JoinType type = JoinType::kInner;  // how it is joined, as the right side
  LeafSet needs = 0;                 // what the left side must include then
  bool is_lateral = false;
  LeafSet neighbors = 0;
  std::vector<uint32_t> edges;
  bool is_dependent() const { return type != JoinType::kInner || needs != 0; }
};

struct JoinEdge {
  ExprPtr condition;
  LeafSet leaves = 0;
  bool is_on_clause = false;  // of the last of these leaves, which is dependent
  int equivalence = -1;       // of the edges of one equivalence class, a join needs only one
  double selectivity = 1;
  double cost = 0;
  // The operands of an equality that can be hashed.
  struct Side {
    LeafSet leaves = 0;
    ValueProfile profile;
    double cost = 0;
  };
  Side sides[2];

  // Which operand belongs to `left`, if the other one belongs to `right`.
  std::optional<size_t> KeySide(LeafSet left, LeafSet right) const;
};

// What joining two sets of leaves involves.
struct JoinStep {
  JoinType type = JoinType::kInner;
  absl::InlinedVector<uint32_t, 4> on;     // edges
  absl::InlinedVector<uint32_t, 4> after;  // edges that filter the result of an outer join
  bool has_keys = false;
  double key_selectivity = 1;
  double selectivity = 1;       // of all of `on`
  double matched = 1;           // an upper bound for the fraction of left rows that have a match
  double rest_cost = 0;         // of the conditions that are not keys, for one pair
  double key_cost[2] = {0, 0};  // for one left row and for one right row
};

class JoinGraph {
 public:
  // Precondition: StartsJoins(*root).
  JoinGraph(Planner& planner, const RelationPtr& root);
  // Estimates the edges. `rows` are those of the leaves, which have been planned.
  void Estimate(const std::vector<double>& rows);

  const std::vector<JoinLeaf>& leaves() const { return leaves_; }
  const std::vector<JoinEdge>& edges() const { return edges_; }
  // If one of the sets is a dependent leaf, that is `right`.
  JoinStep Between(LeafSet left, LeafSet right) const;
  // The longest prefix of an order of the result that the leaf can provide, in terms of its own columns.
  std::vector<SortKey> OrderFor(size_t leaf, const std::vector<SortKey>& order) const;

 private:
  void Flatten(const RelationPtr& r, size_t room);
  void AddRightSide(const Relation& join, LeafSet needs);
  void AddLeaf(const RelationPtr& r);
  void AddConditions(const ExprPtr& condition);
  void CloseEquivalences();
  void AddEquivalence(const std::vector<ExprPtr>& members, const std::vector<size_t>& written);
  ValueProfile ProfileOfKey(const ExprPtr& key, LeafSet leaves) const;
  LeafSet LeavesOf(const ColumnSet& columns) const;
  void FindCompositeKeys();
  void EstimateStep(LeafSet left, LeafSet right, JoinStep& step) const;

  Planner& planner_;
  std::vector<JoinLeaf> leaves_;
  std::vector<JoinEdge> edges_;
  std::unordered_map<ColumnId, size_t> owners_;
  std::vector<std::vector<ExprPtr>> equivalences_;
  std::vector<std::pair<LeafSet, double>> composite_keys_;  // two leaves, and a factor for their selectivity
};

// Whether the relation is a join, or a filter that belongs to the joins below it.
bool StartsJoins(const Relation& r);

}  // namespace orrery::sql::optimizer
