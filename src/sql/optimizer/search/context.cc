#include "sql/optimizer/search/context.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>

namespace orrery::sql::optimizer {
namespace {

constexpr uint64_t kEffortMax = 200'000;
constexpr uint64_t kEffortBetweenChecks = 1024;
constexpr size_t kProbedMax = 32;

// Row counts within a factor of eight share a plan, as do all small ones.
int SizeClass(double rows) { return int(std::log2(std::max(8.0, cost::Rows(rows))) / 3); }

}  // namespace

PlanningContext::PlanningContext(const OptimizerOptions& options, PhysicalPlan& plan)
    : options_(options),
      plan_(plan),
      controls_(options.controls),
      hints_(ParseHints(options.text, controls_)),
      values_(options.parameters, options.format),
      normalizer_(options, plan),
      random_(controls_.seed) {}

double PlanningContext::CachedPartOf(const Relation& scan, uint32_t index) const {
  const double bytes = TableRows(scan) * double(scan.columns.size() + 1) * cost::kCachedValueBytes;
  if (bytes >= double(options_.column_cache_bytes)) return 0;
  if (!cached_part_) return 1;
  ScannedColumns columns{scan.table, index};
  for (size_t i = 0; i < scan.columns.size(); ++i)
    if (needed_.contains(scan.columns[i].id)) columns.ordinals.push_back(scan.ordinals[i]);
  return cached_part_(columns);
}

Cost PlanningContext::Distorted(const Cost& cost) {
  if (controls_.seed == 0) return cost;
  constexpr double kFactorMax = 30;
  random_ = random_ * 6364136223846793005U + 1442695040888963407U;
  const double factor = std::pow(kFactorMax, double(random_ >> 48) / 32768 - 1);
  return {cost.startup * factor, cost.total * factor};
}

void PlanningContext::ProbeSelectivity(const RelationPtr& scan, Conjuncts conjuncts) {
  if (!options_.parameters.empty() || plan_.parameter_types.empty() || probed_.size() >= kProbedMax) return;
  const ColumnSet columns = Outputs(*scan);
  const Selectivity selectivity = SelectivityOver(columns);
  std::erase_if(conjuncts, [&](const ExprPtr& e) {
    return !selectivity.DependsOnValues(e) ||
           std::ranges::any_of(probed_, [&](const ExprPtr& seen) { return SameExpr(*seen, *e); });
  });
  if (conjuncts.empty()) return;
  probed_ = Concatenated(std::move(probed_), conjuncts);
  const auto profiles = std::make_shared<Profiles>();
  profiles->AddScan(scan);
  // Each column has its own probe, because the choice between two indexes depends on which condition is selective.
  while (!conjuncts.empty()) {
    const ColumnSet reads = Reads(conjuncts[0]);
    plan_.probes.emplace_back([profiles, columns, rows = TableRows(*scan),
                               format = options_.format != nullptr ? *options_.format : FormatContext(),
                               own = Extract(conjuncts, [&](const ExprPtr& e) { return Reads(e) == reads; })](
                                  std::span<const Datum> parameters) {
      return SizeClass(rows * Selectivity(*profiles, KnownValues(parameters, &format), columns).Of(own));
    });
  }
}

void PlanningContext::ProbeCount(const ExprPtr& count) {
  if (!options_.parameters.empty() || !HasParameter(count) || std::ranges::find(probed_, count) != probed_.end())
    return;
  probed_.push_back(count);
  plan_.probes.emplace_back([count](std::span<const Datum> parameters) {
    const auto value = KnownValues(parameters, nullptr).Of(count);
    return value && !value->is_null() ? SizeClass(double(value->as_int())) : 0;
  });
}

void PlanningContext::Spend(uint64_t effort) {
  const bool is_due = effort_ % kEffortBetweenChecks + effort >= kEffortBetweenChecks;
  effort_ += effort;
  if (is_due && options_.check) Fail(options_.check());
}

bool PlanningContext::is_exhausted() const { return effort_ > kEffortMax || !status_.ok(); }

void PlanningContext::Fail(const Status& error) {
  if (status_.ok()) status_ = error;
}

}  // namespace orrery::sql::optimizer
