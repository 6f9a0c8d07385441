#include "sql/session/runner/cached_scans.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/cached_columns.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/exec/seeded_paths.h"

namespace orrery::sql {
namespace {

std::vector<const PhysicalNode*> AllNodesOf(const PhysicalPlan& plan) {
  std::vector<const PhysicalNode*> nodes = {plan.root.get()};
  for (const PhysicalSubplan& subplan : plan.subplans) nodes.push_back(subplan.root.get());
  for (size_t i = 0; i < nodes.size(); ++i)
    for (const PhysicalNodePtr& input : nodes[i]->inputs) nodes.push_back(input.get());
  return nodes;
}

std::vector<ScannedColumns> ColumnarScansOf(const PhysicalPlan& plan) {
  std::vector<ScannedColumns> out;
  for (const PhysicalNode* const node : AllNodesOf(plan)) {
    if (node->kind != PhysicalKind::kScan) continue;
    if (const auto& scan = node->As<PhysicalScan>(); scan.columnar)
      out.push_back({scan.table, scan.index, scan.ordinals});
  }
  return out;
}

double CostWithoutLimits(const PhysicalPlan& plan) {
  double cost = 0;
  for (const PhysicalNode* const node : AllNodesOf(plan)) cost = std::max(cost, node->estimate.total_cost);
  return cost;
}

}  // namespace

double CachedScans::PartOf(const ScannedColumns& columns) const {
  QueryEngine* const engine = state_.workspace.engine;
  StatisticsBook* const book = state_.shared.services.statistics;
  const ExecutionSettings& settings = state_.workspace.settings;
  if (engine == nullptr || book == nullptr) return 1;
  if (SeedChooses(settings.seed, SeededChoice::kColdColumns)) return 0;
  const TableStatisticsPtr statistics = book->Estimate(state_.context, columns.table->id());
  if (!statistics || statistics->rows <= kUndiscountedRows) return 1;
  if (!settings.uses_column_cache) return 0;
  // Without files, only a scan that is chosen can fill the cache.
  if (engine->options().file_bytes == 0) return 1;
  const std::optional<uint64_t> rows = CountCachedRows(state_.context, *engine, columns);
  // The statistics do not count the entries of a partial index.
  if (rows > 0 && !columns.table->indexes[columns.index].descriptor.predicate_sql.empty()) return 1;
  return rows ? std::min(1.0, std::round(2 * double(*rows) / statistics->rows) / 2) : 1;
}

std::vector<int> CachedScans::FindMissing(const PhysicalPlan& plan) {
  std::vector<int> halves;
  for (ScannedColumns& scan : ColumnarScansOf(plan)) {
    const double missing = 1 - PartOf(scan);
    if (halves.emplace_back(int(2 * missing)) == 0) continue;
    if (const auto statistics = state_.shared.services.statistics->Estimate(state_.context, scan.table->id()))
      cost_ += missing * statistics->rows * kUncachedRowCost;
    missing_.push_back(std::move(scan));
  }
  if (missing_.empty()) return {};
  cost_ += CostWithoutLimits(plan);
  return halves;
}

bool CachedScans::IsCheaper(const PhysicalPlan& other) const { return CostWithoutLimits(other) < cost_; }

void CachedScans::OrderFiles(const PhysicalPlan& chosen) const {
  if (!state_.workspace.settings.uses_column_cache) return;
  const std::vector<ScannedColumns> running = ColumnarScansOf(chosen);
  for (const ScannedColumns& scan : missing_) {
    const auto is_same = [&](const ScannedColumns& other) {
      return other.table->id() == scan.table->id() && other.index == scan.index;
    };
    if (std::ranges::none_of(running, is_same)) OrderColumnFiles(state_.context, *state_.workspace.engine, scan);
  }
}

}  // namespace orrery::sql
