// Table jobs: what a schema change has to do to a table's rows (TableJob in ddl.h) — write them to another storage,
// make the entries of new indexes. docs/design/indexes.md, "Making an index".
#pragma once

#include <functional>

#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class RegionRouter;  // regional_tables.h

// Where rows and entries are written. kBeside: in transactions of their own, without intents. That is right as nobody
// can address them before the schema change commits, which has to be at a later timestamp: under READ COMMITTED.
// kAllBeside: likewise, and the transaction has changed no rows before, so that they may be read outside of it.
enum class JobWrites : uint8_t { kInTxn, kBeside, kAllBeside };

// How far a job has come: told after each block.
struct JobProgress {
  DescriptorId index;       // which is made; none where rows move
  bool writes = false;      // entries, after all rows, or as many as memory holds, were read
  uint64_t rows_total = 0;  // zero: not known
  uint64_t rows_done = 0;
};
using JobObserver = std::function<void(const JobProgress&)>;

// Runs the job in the transaction of `env`, which has the table for itself. `plan`: Binder::BindJob of the job, as
// Optimize gives it. Keys that are there twice: 23505; rows that the changed table does not take: 23502, 23514. What
// was written until an error is the catalog's to clear away. With `regions`, `job.to` is a partition and gets
// only its own rows.
Status RunTableJob(const runtime::Context& context, const TableJob& job, const PhysicalPlanPtr& plan, ExecEnv& env,
                   JobWrites writes, const JobObserver& observer = {}, const RegionRouter* regions = nullptr);

// Rewords the error of writing a row for a schema change that finds the row already there.
Status ErrorOfExistingRow(const Status& status, const Table& to, const FormatContext& format);

}  // namespace orrery::sql
