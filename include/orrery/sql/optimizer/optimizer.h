// Optimize turns a BoundStatement into a PhysicalPlan (docs/design/planner.md). ExplainPlan shows a plan in the manner
// of PostgreSQL. Both are pure and thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/time.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/optimizer/planner_controls.h"
#include "orrery/sql/optimizer/traffic.h"

namespace orrery::sql {

struct OptimizerOptions {
  const FunctionCatalog& functions;
  PlannerControls controls = {};
  std::string_view text = {};  // of the statement, for its hints
  // For a custom plan, the values of all parameters. See PhysicalPlan::assumptions.
  std::span<const Datum> parameters = {};
  const FormatContext* format = nullptr;  // lets estimates evaluate now() and the like
  double remote_part = 0;                 // the fraction of KV requests that go to another node
  uint64_t column_cache_bytes = 0;        // of the whole cluster
  std::function<Status()> check = {};     // called regularly; an error ends planning
};

// Precondition: the statement is a query or a data change (BoundQuery, BoundInsert, BoundUpdate,
// BoundDelete). The bound statement is not changed and not needed afterwards.
StatusOr<PhysicalPlanPtr> Optimize(const BoundStatement& statement, const OptimizerOptions& options);

// What EXPLAIN shows beside the plan.
struct ExplainedRun {
  struct Node {
    const PhysicalNode* node = nullptr;
    uint64_t rows = 0;
    uint64_t loops = 0;
    Duration time{0};
    Traffic traffic = {};
  };
  std::vector<Node> nodes = {};
  std::optional<Duration> time = {};  // absent: it was not run
  Duration planning{0};
  uint64_t plan_bytes = 0;
  std::optional<uint64_t> distant_requests = {};  // to other regions; shown if the gateway has a region
  Duration serializing{0};
  uint64_t serialized_bytes = 0;
  std::vector<std::pair<std::string, std::string>> settings = {};  // that differ from their defaults
};
// Lines of EXPLAIN (FORMAT TEXT), or the one document of the other formats.
std::vector<std::string> ExplainPlan(const PhysicalPlan& plan, const ExplainOptions& options,
                                     const ExplainedRun& run = {});
// Name of a node as EXPLAIN has it: "Index Scan using t_pkey on t".
std::string ExplainNodeName(const PhysicalNode& node);

// What a plan is cached by, in a session or on a node: everything a plan depends on but the catalog, whose
// part is checked by CatalogTxn::Use(plan.uses). Equal keys give interchangeable plans.
struct PlanKey {
  std::string text;
  std::vector<Oid> parameter_types;  // as declared by the client
  std::string settings;              // search_path, TimeZone, DateStyle: what binding reads
  friend bool operator==(const PlanKey&, const PlanKey&) = default;
  template <class H>
  friend H AbslHashValue(H h, const PlanKey& key) {
    return H::combine(std::move(h), key.text, key.parameter_types, key.settings);
  }
};

}  // namespace orrery::sql
