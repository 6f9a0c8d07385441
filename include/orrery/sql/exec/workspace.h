// Workspace gives one session's statements access to the node's query engine and to temporary files. Not thread-safe.
#pragma once

#include <cstdint>

namespace orrery::sql {

class QueryEngine;
class SharedQuota;

// They never change a statement's result.
struct ExecutionSettings {
  uint64_t statement_memory_bytes = 0;  // 0: the node's default
  uint64_t temp_bytes_max = UINT64_MAX;
  uint32_t workers_max = UINT32_MAX;  // on each node
  bool uses_column_cache = true;
  bool uses_result_cache = false;
  bool uses_shuffles = true;
  uint32_t seed = 0;  // if not 0, chunks and batches are tiny and operators spill early: for tests
};

struct Workspace {
  QueryEngine* engine = nullptr;
  const ExecutionSettings& settings;
  uint64_t temp_bytes = 0;            // in the files that exist now
  uint64_t* bytes_spilled = nullptr;  // EXPLAIN ANALYZE: the running node's counter
  SharedQuota* temp_quota = nullptr;
};

}  // namespace orrery::sql
