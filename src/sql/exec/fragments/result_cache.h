// ResultCache holds the rows of queries, each with a stamp of the contents of its tables. A query takes the stamp at
// its own snapshot, through fragments, so a cached result is as exact and as isolated as a computed one. Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "orrery/observability/metrics.h"
#include "orrery/runtime/sync.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/lru_map.h"

namespace orrery::sql::columnar {

class ResultCache {
 public:
  ResultCache(uint64_t bytes_max, observability::Registry& metrics);
  // As QueryEngine::RunCached.
  StatusOr<uint64_t> Run(const runtime::Context& context, const ExecutablePlanPtr& plan, ExecEnv& env, RowSink& sink);

 private:
  struct Result {
    std::weak_ptr<const ExecutablePlan> plan;
    std::optional<uint64_t> stamp;  // none: the query is not worth caching
    uint64_t rows = 0;
    std::vector<Datum> cells = {};
  };
  std::shared_ptr<const Result> Find(const std::string& key, const ExecutablePlanPtr& plan);

  observability::Counter& hits_;
  observability::Counter& misses_;
  runtime::Mutex mutex_{"result cache"};
  LruMap<std::shared_ptr<const Result>> results_ ABSL_GUARDED_BY(mutex_);  // by plan and parameters; looked up only
};

}  // namespace orrery::sql::columnar
