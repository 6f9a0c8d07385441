#include "monitoring/advice/index_search.h"

#include <algorithm>
#include <utility>

namespace orrery::monitoring {
namespace {

// An index must reduce the cost of some statement by this factor, and by this much.
constexpr double kCostFactorMin = 2;
constexpr double kSavedMsMin = 0.1;  // for each call

// Each column alone, and each after the columns that equalities determine.
IndexSet CandidatesFor(const HypotheticalPlanner& statement) {
  constexpr size_t kPrefixMax = 3;
  IndexSet candidates;
  for (const auto& [table, uses] : statement.uses()) {
    std::vector<std::vector<uint32_t>> prefixes = {{}, uses.fixed};
    prefixes[1].resize(std::min(prefixes[1].size(), kPrefixMax));
    for (size_t i = 0; i < std::min(uses.joined.size(), kPrefixMax); ++i) prefixes.push_back({uses.joined[i]});
    for (const std::vector<uint32_t>& prefix : prefixes) {
      for (const uint32_t column : uses.all) {
        HypotheticalIndex index{table, prefix};
        if (std::ranges::count(prefix, column) == 0) index.columns.push_back(column);
        candidates.insert(std::move(index));
      }
    }
  }
  return candidates;
}

struct PlannedStatement {
  HypotheticalPlanner* planner = nullptr;
  double present_cost = 0;
  HypotheticalPlanner::Estimate best;  // with the chosen indexes
};

// Plans the statements that use `index` with only the `others`, and returns what they lose.
StatusOr<MissingIndex> Withdraw(const HypotheticalIndex& index, const IndexSet& others,
                                std::vector<PlannedStatement>& statements) {
  MissingIndex missing{index};
  for (PlannedStatement& statement : statements) {
    if (!statement.best.used.contains(index)) continue;
    const double with = statement.best.cost;
    ASSIGN_OR_RETURN(statement.best, statement.planner->Plan(others));
    const double without = std::min(statement.best.cost, statement.present_cost);
    const sql::PlanRecord& plan = *CurrentPlan(statement.planner->record());
    const double saved_ms = plan.total_ms * (without - with) / statement.present_cost;
    if (saved_ms < kSavedMsMin * double(plan.calls)) continue;
    missing.saved_ms += saved_ms;
    missing.best_factor = std::max(missing.best_factor, without / with);
    missing.statements.push_back(&statement.planner->record());
  }
  return missing;
}

}  // namespace

StatusOr<std::vector<MissingIndex>> FindMissingIndexes(const RecordedWorkload& workload) {
  // All candidates are offered together, because some plans need two indexes.
  IndexSet chosen;
  std::vector<PlannedStatement> statements;
  for (const auto& planner : workload) {
    ASSIGN_OR_RETURN(const auto present, planner->Plan({}));
    ASSIGN_OR_RETURN(const auto best, planner->Plan(CandidatesFor(*planner)));
    if (best.cost * kCostFactorMin > present.cost) continue;
    statements.push_back({planner.get(), present.cost, best});
    for (HypotheticalIndex index : best.used) {
      for (; !index.columns.empty(); index.columns.pop_back()) chosen.insert(index);
    }
  }
  // Then the dispensable ones are withdrawn, widest first. The second pass sees the final competitors.
  std::vector<MissingIndex> missing;
  for (int pass = 0; pass < 2; ++pass) {
    missing.clear();
    std::vector<HypotheticalIndex> order(chosen.begin(), chosen.end());
    std::ranges::stable_sort(order, std::greater(), [](const HypotheticalIndex& i) { return i.columns.size(); });
    for (const HypotheticalIndex& index : order) {
      chosen.erase(index);
      std::vector<PlannedStatement> without = statements;
      ASSIGN_OR_RETURN(MissingIndex loss, Withdraw(index, chosen, without));
      if (loss.best_factor < kCostFactorMin) {
        statements = std::move(without);
        continue;
      }
      chosen.insert(index);
      missing.push_back(std::move(loss));
    }
  }
  std::ranges::stable_sort(missing, std::greater(), &MissingIndex::saved_ms);
  return missing;
}

}  // namespace orrery::monitoring
