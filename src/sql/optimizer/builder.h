// Builder turns the paths that the planner has chosen into physical nodes. One Builder makes one plan.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "orrery/sql/optimizer/optimizer.h"
#include "sql/optimizer/search/planner.h"

namespace orrery::sql::optimizer {

// A physical node and which column stands in each of its output slots.
struct Built {
  PhysicalNodePtr node;
  std::vector<ColumnId> slots;
};

class Builder {
 public:
  Builder(const OptimizerOptions& options, PhysicalPlan& plan)
      : plan_(plan), context_(options, plan), planner_(context_), needed_(context_.needed()) {}

  Planner& planner() { return planner_; }
  // Columns that somebody reads: scans give no others.
  void Need(const ColumnSet& columns) { needed_.insert(columns.begin(), columns.end()); }
  void Need(const std::vector<ColumnId>& columns) { needed_.insert(columns.begin(), columns.end()); }

  // Plans a prepared relation and builds its cheapest path.
  StatusOr<Built> Build(const Relation& relation);
  // The same, with the rows locked that its scans ask to lock.
  StatusOr<Built> BuildLock(const RelationPtr& input, LockPurpose purpose);
  // `built` with its columns in exactly this order (a projection where they are not).
  StatusOr<Built> Arrange(Built built, const std::vector<ColumnId>& columns, const std::vector<RelationColumn>& types);
  // An expression over the slots of a row. Columns the row does not have are variables of the enclosing scope.
  StatusOr<ExprPtr> Translate(const ExprPtr& expr, const std::vector<ColumnId>& slots);
  StatusOr<std::vector<ExprPtr>> TranslateAll(const std::vector<ExprPtr>& exprs, const std::vector<ColumnId>& slots);

 private:
  // The inside of a subquery or of a lateral join's right side.
  struct Scope {
    std::span<const ColumnId> around;  // the columns of the outer row
    std::map<ColumnId, uint32_t> variables = {};
    std::unordered_map<ColumnId, ExprPtr> exprs = {};  // the column as it was met, for its type
    uint32_t variable_reads = 0;
  };
  // How much of what was built so far varies. Unchanged by a part: that part gives the same rows whenever it runs.
  struct Varying {
    uint32_t variable_reads = 0;  // in the innermost scope
    uint32_t volatile_parts = 0;  // functions and locks
    friend bool operator==(const Varying&, const Varying&) = default;
  };
  Varying VaryingSoFar() const { return {scopes_.empty() ? 0 : scopes_.back().variable_reads, volatile_parts_}; }
  // As in PostgreSQL, a join keeps its right side for the next run although subqueries in it are volatile.
  Varying VaryingOutsideSubqueries() const {
    return {VaryingSoFar().variable_reads, volatile_parts_ - parts_in_subqueries_};
  }

  // The distinct entries of common_scans_ from this position on.
  std::vector<uint32_t> CommonsSince(size_t position) const;

  // `demand` is the number of rows that will probably be read; 0 if all. It sizes the first pages of scans.
  StatusOr<Built> BuildPath(const Path& path, double demand);
  StatusOr<Built> BuildStep(const Path& path, double demand);
  StatusOr<Built> BuildRelation(const Path& path, double demand);
  // The first input of a node that reads it in step with its own output.
  StatusOr<Built> BuildInput(const Path& path, double demand);
  // The path with exactly these columns.
  StatusOr<Built> BuildArranged(const Path& path, double demand, const std::vector<RelationColumn>& columns);

  StatusOr<std::unique_ptr<PhysicalTableLeaf>> LeafOf(const Access& access);
  StatusOr<Built> BuildAccess(const Relation& scan, const Access& access, const ColumnSet& columns, double demand);
  // Finds the rows' keys by one index after the other, then the rows. alternative_keys.cc
  StatusOr<Built> BuildAlternatives(const Relation& scan, const std::vector<ExprPtr>& conjuncts,
                                    const std::vector<Access>& accesses);
  StatusOr<Built> BuildFirstRows(const Path& path);
  StatusOr<Built> BuildVirtualScan(const Relation& scan, const std::vector<ExprPtr>& conjuncts);
  StatusOr<Built> BuildValues(const Relation& r);
  StatusOr<Built> BuildCommonScan(const Relation& r);
  StatusOr<Built> BuildProjectSet(const Path& path, double demand);
  StatusOr<Built> BuildFilter(const Path& path, double demand);
  StatusOr<Built> BuildProject(const Path& path, double demand);
  StatusOr<Built> BuildAggregate(const Path& path, double demand);
  StatusOr<Built> BuildWindow(const Path& path, double demand);
  StatusOr<Built> BuildDistinct(const Path& path, double demand);
  StatusOr<Built> BuildSort(const Path& path, double demand);
  StatusOr<Built> BuildLimit(const Path& path, double demand);
  StatusOr<Built> BuildSetOperation(const Path& path, double demand);
  StatusOr<Built> BuildWith(const Path& path, double demand);
  StatusOr<Built> BuildChange(const Relation& r);  // changes.cc

  // joins.cc
  StatusOr<Built> BuildJoin(const Path& path, double demand);
  StatusOr<Built> BuildLateralJoin(const Path& path, double demand);
  StatusOr<Built> BuildLookupJoin(const Path& path, double demand);
  // Without its input. It returns the `right` columns of the table.
  StatusOr<std::unique_ptr<PhysicalLookupJoin>> LookupJoinOf(const Path& path, const Built& left,
                                                             const std::vector<RelationColumn>& right);
  std::vector<RelationColumn> NeededColumns(const Relation& r) const;

  // locks.cc
  StatusOr<Built> BuildLockRows(const Path& path, double demand);
  Status BuildAgain(const RelationPtr& again, const std::vector<RelationColumn>& given,
                    const std::vector<ColumnId>& seen, PhysicalLockRows& node);

  StatusOr<std::vector<SortKey>> TranslateKeys(std::vector<SortKey> keys, const std::vector<ColumnId>& slots);
  StatusOr<uint32_t> VariableOf(const ExprPtr& column);
  StatusOr<ExprPtr> TranslateSubquery(const ExprPtr& expr, const std::vector<ColumnId>& slots);
  StatusOr<std::optional<uint32_t>> FindSharedSubplan(const Expr& subquery, const std::vector<ColumnId>& slots);
  StatusOr<std::vector<VariableBinding>> CloseScope(const std::vector<ColumnId>& slots);

  PhysicalPlan& plan_;
  PlanningContext context_;
  Planner planner_;
  ColumnSet& needed_;
  double runs_ = 1;         // of the node being built
  double evaluations_ = 1;  // of its expressions, in all runs
  std::vector<Scope> scopes_;
  uint32_t volatile_parts_ = 0;
  uint32_t parts_in_subqueries_ = 0;    // the volatile parts that are inside subqueries
  std::vector<uint32_t> common_scans_;  // the common table of each scan so far
  // All copies of a subquery in a plan share one subplan if it is uncorrelated, or if it is volatile and has only
  // inherited variables. A copy that needs all rows does not share with one that needs only the first. The pointers
  // keep the queries alive, so that their addresses are not reused.
  struct SharedSubplan {
    std::shared_ptr<const Relation> query;
    bool all_rows = false;
    uint32_t number = 0;
    std::vector<ExprPtr> outer_columns;  // one for each variable of the subplan
  };
  std::vector<SharedSubplan> shared_subplans_;
  struct MadeCommon {
    uint32_t number = 0;
    uint32_t own_scans = 0;  // by its recursive step; these are among `volatile_parts_`
  };
  std::vector<MadeCommon> made_commons_;  // common tables whose own query is being built
};

// For nodes that the search does not choose: data changes, accesses by key and rearrangements.
void SetEstimate(PhysicalNode& node, double rows);
void SetEstimate(PhysicalNode& node, double rows, const Cost& cost);
std::vector<ColumnId> IdsOf(const std::vector<RelationColumn>& columns);

}  // namespace orrery::sql::optimizer
