// Chooses the centroids of vector indexes, and finds indexes that need new ones (docs/design/vector_search.md).
#pragma once

#include <string>

#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

// Reads all rows and returns IndexDescriptor::centroids for the table's last index. `job` is from Binder::BindJob.
StatusOr<std::string> TrainVectorIndex(const runtime::Context& context, const PhysicalPlan& job, ExecEnv& env);

// Whether the index has several times as many vectors as its centroids were chosen for.
StatusOr<bool> HasOutgrownCentroids(const runtime::Context& context, kv::Database& database, const Table::Index& index);

kv::Span SpanOfVectorList(const Table::Index& index, uint16_t list);

}  // namespace orrery::sql
