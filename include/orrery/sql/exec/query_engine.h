// QueryEngine holds what the large queries of a node share: workers, the column cache, the result cache and the place
// for temporary files. It also runs fragments for other nodes. Thread-safe. See docs/design/distributed_queries.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/span_image.h"
#include "orrery/kv/client/dist_sender.h"
#include "orrery/observability/metrics.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

// All references must outlive the engine.
struct QueryEngineOptions {
  NodeId node;
  runtime::Runtime& runtime;
  kv::DistSender& sender;
  const kv::ClusterVersion& version;
  const FunctionCatalog& functions;
  const TimeZoneDatabase& time_zones;
  MemoryPool& memory;
  observability::Registry& metrics;
  std::unique_ptr<kv::ImageSource> images;  // null: no columns are cached
  uint64_t cache_bytes = 0;                 // of both caches
  size_t workers = 1;
  std::string temp_directory;
  std::function<Status()> check_disk_space;
  kv::PlantedBug planted = kv::PlantedBug::kNone;
};

class QueryEngine {
 public:
  explicit QueryEngine(QueryEngineOptions options);
  ~QueryEngine();

  // The handler of Method::kFragment.
  StatusOr<std::string> ServeFragment(const runtime::Context& context, std::string_view request);
  // Runs a plan to its end and returns the row count. An earlier result of the same plan and parameters is used instead
  // if its tables have the same contents at this snapshot.
  StatusOr<uint64_t> RunCached(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                               RowSink& sink);

  const QueryEngineOptions& options() const { return options_; }
  void CountSpilled(uint64_t bytes);
  struct Parts;  // private to this layer
  Parts& parts() { return *parts_; }

 private:
  const QueryEngineOptions options_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace orrery::sql
