// QueryEngine holds what the large queries of a node share: workers, the column cache and its files, the result cache
// and the place for temporary files. It also runs fragments for other nodes. Thread-safe. See
// docs/design/distributed_queries.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/span_image.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/dist_sender.h"
#include "orrery/observability/metrics.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

// All references must outlive the engine.
struct QueryEngineOptions {
  NodeId node;
  runtime::Runtime& runtime;
  kv::Database& database;
  kv::DistSender& sender;
  const kv::ClusterVersion& version;
  const FunctionCatalog& functions;
  const TimeZoneDatabase& time_zones;
  MemoryPool& memory;
  observability::Registry& metrics;
  std::unique_ptr<kv::ImageSource> images;  // null: no columns are cached
  uint64_t cache_bytes = 0;                 // of both caches, including ImageBytesMax
  uint64_t file_bytes = 0;                  // of all column files
  size_t workers = 1;
  std::string cluster_id;
  std::string temp_directory;  // the store's; column files are in a directory below it
  std::function<Status()> check_disk_space;
  Timestamp stored_until = Timestamp::Max();  // the bound of the clock that the store had at the start (B49)
  kv::PlantedBug planted = kv::PlantedBug::kNone;
};

class QueryEngine {
 public:
  explicit QueryEngine(QueryEngineOptions options);
  ~QueryEngine();

  // The part of `cache_bytes` that tracks the changes of cached rows.
  static uint64_t ImageBytesMax(uint64_t cache_bytes) { return cache_bytes / 4; }

  // Loads, builds and removes column files, until the context ends. One task must call it.
  void MaintainColumnFiles(const runtime::Context& context);
  // The handler of Method::kFragment.
  StatusOr<std::string> ServeFragment(const runtime::Context& context, std::string_view request);
  // Runs a plan to its end and returns the row count. An earlier result of the same plan and parameters is used instead
  // if its tables have the same contents at this snapshot.
  StatusOr<uint64_t> RunCached(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env,
                               RowSink& sink);

  const QueryEngineOptions& options() const { return options_; }
  uint64_t column_bytes_max() const { return options_.cache_bytes + options_.file_bytes; }
  void CountSpilled(uint64_t bytes);
  struct Parts;  // private to this layer
  Parts& parts() { return *parts_; }

 private:
  const QueryEngineOptions options_;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace orrery::sql
