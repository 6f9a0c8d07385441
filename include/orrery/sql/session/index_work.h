// Index builds as span work (docs/design/span_work.md): each leaseholder of the table computes, sorts and writes the
// entries of its own rows.
#pragma once

#include "orrery/jobs/span_workers.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/memory_pool.h"
#include "orrery/sql/exec/table_jobs.h"
#include "orrery/sql/types/functions.h"

namespace orrery::sql {

struct IndexWorkDeps {
  kv::Database& database;
  Catalog& catalog;
  const FunctionCatalog& functions;
  const TimeZoneDatabase* time_zones = nullptr;
  MemoryPool* memory = nullptr;
};

// Lets this node run pieces of other nodes' index builds. What `deps` refers to must outlive `workers`.
void AddIndexHandlers(jobs::SpanWorkers& workers, const IndexWorkDeps& deps);

struct SharedIndexBuild {
  const TableJob& job;
  DescriptorId database;
  uint64_t memory_bytes = 0;  // the limit of a statement, which applies to each piece
  ExecEnv& env;
  const JobObserver& observer;
};
// As RunTableJob with JobWrites::kAllBeside. Returns false, and has done nothing, if the job is not only an index
// build, if it needs the session, or if no other node would help.
StatusOr<bool> BuildIndexesOnAllNodes(const runtime::Context& context, jobs::SpanWorkers& workers,
                                      const IndexWorkDeps& deps, const SharedIndexBuild& build);

}  // namespace orrery::sql
