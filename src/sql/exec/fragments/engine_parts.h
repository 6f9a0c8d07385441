// What a QueryEngine consists of. Each part is thread-safe.
#pragma once

#include "orrery/sql/exec/query_engine.h"
#include "sql/exec/chunks/column_cache.h"
#include "sql/exec/chunks/column_files.h"
#include "sql/exec/chunks/column_survey.h"
#include "sql/exec/fragments/result_cache.h"
#include "sql/exec/fragments/worker_pool.h"
#include "sql/exec/vectors/centroid_cache.h"

namespace orrery::sql {

struct QueryEngine::Parts {
  explicit Parts(const QueryEngineOptions& options);

  columnar::ColumnCache columns;
  columnar::ResultCache results;
  columnar::WorkerPool workers;
  const uint64_t hash_seed;  // random, so that rows cannot be crafted to have the stamp of others
  columnar::ColumnFiles files;
  columnar::ColumnSurvey survey;
  CentroidCache centroids;
  observability::Counter& file_reads;
  observability::Counter& chunk_hits;
  observability::Counter& chunk_misses;
  observability::Counter& rows_read;
  observability::Counter& fragments_served;
  observability::Counter& fragments_failed;
  observability::Counter& buckets_run;
  observability::Counter& bucket_rows;
  observability::Counter& shuffles_declined;
  observability::Counter& bytes_spilled;
};

}  // namespace orrery::sql
