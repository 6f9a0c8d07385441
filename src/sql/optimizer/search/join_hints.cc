#include "sql/optimizer/search/join_hints.h"

#include <algorithm>
#include <bit>
#include <span>
#include <string>

namespace orrery::sql::optimizer {
namespace {

// A subquery or a view is named by any table in it.
bool HasAlias(const Relation& r, const std::string& alias) {
  return r.alias == alias ||
         std::ranges::any_of(r.inputs, [&](const RelationPtr& input) { return HasAlias(*input, alias); });
}

// 0 unless each name is another leaf's.
LeafSet LeavesNamed(const JoinGraph& graph, std::span<const std::string> names) {
  LeafSet set = 0;
  for (const std::string& name : names) {
    const auto& leaves = graph.leaves();
    const auto leaf = std::ranges::find_if(leaves, [&](const JoinLeaf& l) { return HasAlias(*l.relation, name); });
    if (leaf != leaves.end()) set |= LeafBit(size_t(leaf - leaves.begin()));
  }
  return size_t(std::popcount(set)) == names.size() ? set : 0;
}

}  // namespace

JoinHints::JoinHints(PlanningContext& context, const JoinGraph& graph) : disabled_(context.controls().disabled) {
  for (Hint& hint : context.hints()) {
    if (hint.kind != Hint::Kind::kJoin && hint.kind != Hint::Kind::kLeading && hint.kind != Hint::Kind::kRows) continue;
    const LeafSet set = LeavesNamed(graph, hint.names);
    if (set == 0 || (hint.kind == Hint::Kind::kLeading && !leading_.empty())) continue;
    hints_.emplace_back(set, &hint);
    const auto named = [&](size_t begin, size_t end) {
      return LeavesNamed(graph, std::span(hint.names).subspan(begin, end - begin));
    };
    for (const Hint::Pair& pair : hint.pairs)
      leading_.push_back({named(pair.begin, pair.middle), named(pair.middle, pair.end), pair.is_directed});
  }
}

double JoinHints::Penalty(PlanMethod method, LeafSet left, LeafSet right) const {
  const LeafSet both = left | right;
  PlanMethods disabled = disabled_;
  for (const auto& [set, hint] : hints_)
    if (set == both && hint->kind == Hint::Kind::kJoin) disabled = hint->disabled;
  double penalty = (disabled & MethodBit(method)) != 0 ? cost::kDisabled : 0;
  for (const Pair& pair : leading_) {
    const LeafSet set = pair.left | pair.right;
    const bool cuts = (set & both) != 0 && !Includes(set, both) && !Includes(left, set) && !Includes(right, set);
    if (cuts || (set == both && pair.is_directed && left != pair.left)) penalty += cost::kDisabled;
  }
  return penalty;
}

double JoinHints::CorrectedRows(LeafSet leaves, double rows) const {
  for (const auto& [set, hint] : hints_) {
    if (set != leaves || hint->kind != Hint::Kind::kRows) continue;
    hint->is_used = true;
    if (hint->correction == '#') rows = hint->rows;
    if (hint->correction == '*') rows *= hint->rows;
    if (hint->correction == '+') rows += hint->rows;
    if (hint->correction == '-') rows -= hint->rows;
    rows = cost::Rows(rows);
  }
  return cost::Rows(rows);
}

void JoinHints::NoteChosen(PlanMethod method, LeafSet left, LeafSet right) {
  for (const auto& [set, hint] : hints_)
    if (set == (left | right) && (hint->disabled & MethodBit(method)) == 0) hint->is_used = true;
}

}  // namespace orrery::sql::optimizer
