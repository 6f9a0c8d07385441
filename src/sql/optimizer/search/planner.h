// Planner searches top-down for the cheapest way to compute a relation (docs/design/planner.md). A node tells its
// inputs which order it could use, and receives the paths that are best in order, startup cost or total cost. Results
// are cached for each relation and goal. One Planner serves one statement.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "orrery/sql/optimizer/lock_rows.h"
#include "sql/optimizer/search/context.h"
#include "sql/optimizer/search/path.h"

namespace orrery::sql::optimizer {

// A correlated subquery is assumed to run at least this often.
inline constexpr double kRepeatedRunsMin = 8;

class Planner {
 public:
  explicit Planner(PlanningContext& context) : context_(context) {}
  PlanningContext& context() { return context_; }

  // Normalizes a query and notes the columns that it reads. The result has at least the `required` ones.
  RelationPtr Prepare(const RelationPtr& query, const ColumnSet& required);
  // `relation` is prepared. Errors are reported through the context.
  Candidates Plan(const RelationPtr& relation, const Goal& goal);
  // The same, with the rows locked whose scans request it.
  Candidates PlanLock(const RelationPtr& input, LockPurpose purpose, const Goal& goal);
  // Only paths that provide all of the goal's order, with sorts where needed.
  Candidates PlanSorted(const RelationPtr& relation, const Goal& goal);
  PathPtr PlanSubquery(const Expr& subquery, double runs);

  // The cost of one of `runs` evaluations, for rows with these columns.
  double CostOf(const ExprPtr& expr, const ColumnSet& columns, double runs);
  // A sort of the input into the goal's order, which is incremental if the input provides a part of it.
  Path Sorted(const Candidate& input, const Goal& goal);
  // Adds a path unless another is at least as good in each respect, and drops those that it supersedes.
  void Offer(Candidates& to, Path path, size_t sorted, const Goal& goal);

 private:
  struct Planned {
    RelationPtr relation;
    Goal goal;
    Candidates candidates;
  };
  struct Subquery {
    std::shared_ptr<const Relation> written;
    RelationPtr prepared;
    ColumnSet outer;
  };
  // The cost for each input row, the fraction that passes, and the part of the cost that is due to subqueries.
  struct Filtering {
    double cost = 0;
    double part = 1;
    double subquery_cost = 0;
  };

  Candidates PlanNew(const RelationPtr& r, const Goal& goal);
  Candidates PlanLeaf(const RelationPtr& r);
  Candidates PlanProject(const RelationPtr& r, const Goal& goal);
  Candidates PlanProjectSet(const RelationPtr& r, const Goal& goal);
  Candidates PlanSort(const RelationPtr& r, const Goal& goal);
  Candidates PlanLimit(const RelationPtr& r, const Goal& goal);
  Candidates PlanWith(const RelationPtr& r, const Goal& goal);
  const Subquery& PrepareSubquery(const Expr& subquery);
  std::optional<double> CountOf(const ExprPtr& count) const;

  // filter_paths.cc
  Candidates PlanFilter(const RelationPtr& input, const Conjuncts& conjuncts, const Goal& goal);
  Candidates PlanJoinsAndFilters(const RelationPtr& joins, const Goal& goal);
  Candidates PlanScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal);
  Candidates PlanFamilyScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal);  // family_paths.cc
  Candidates PlanCatalogScan(const RelationPtr& scan, const Conjuncts& conjuncts, const Goal& goal);
  void AddHashedFilters(const RelationPtr& input, Conjuncts conjuncts, const Goal& goal, Candidates& out);
  void HedgeFirstRows(const Goal& goal, Candidates& scans);
  Filtering EstimateFilter(const Conjuncts& conjuncts, const ColumnSet& columns, double rows);

  // group_paths.cc
  Candidates PlanAggregate(const RelationPtr& r, const Goal& goal);
  Candidates PlanDistinct(const RelationPtr& r, const Goal& goal);
  Candidates PlanGroups(const RelationPtr& r, const std::vector<ExprPtr>& groups, const Goal& goal);
  Candidates PlanWindow(const RelationPtr& r, const Goal& goal);
  Candidates PlanSetOperation(const RelationPtr& r, const Goal& goal);
  void AddAppends(const RelationPtr& r, const std::vector<SortKey>& order, const Goal& goal, Candidates& out);

  PlanningContext& context_;
  std::unordered_map<const Relation*, std::vector<Planned>> planned_;
  std::unordered_map<const Relation*, Subquery> subqueries_[2];                 // [1]: of EXISTS
  std::unordered_map<uint32_t, std::pair<RelationPtr, double>> common_tables_;  // with their rows
};

}  // namespace orrery::sql::optimizer
