// JoinHints applies the hints about joins to one join graph.
#pragma once

#include <utility>
#include <vector>

#include "sql/optimizer/search/context.h"
#include "sql/optimizer/search/join_graph.h"

namespace orrery::sql::optimizer {

class JoinHints {
 public:
  struct Pair {
    LeafSet left = 0, right = 0;
    bool is_directed = false;
  };

  // Takes the hints all of whose names are leaves of the graph. The context must outlive this object.
  JoinHints(PlanningContext& context, const JoinGraph& graph);

  // The joins that Leading prescribes, inner ones first.
  const std::vector<Pair>& leading() const { return leading_; }
  // The cost to add if a join contradicts a hint or a setting.
  double Penalty(PlanMethod method, LeafSet left, LeafSet right) const;
  double CorrectedRows(LeafSet set, double rows) const;
  // Marks the hints that a join of the chosen plan follows.
  void NoteChosen(PlanMethod method, LeafSet left, LeafSet right);

 private:
  PlanMethods disabled_;
  std::vector<std::pair<LeafSet, Hint*>> hints_;
  std::vector<Pair> leading_;
};

}  // namespace orrery::sql::optimizer
