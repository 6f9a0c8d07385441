// Chooses and stores the centroids of vector indexes, and finds indexes that need new ones
// (docs/design/vector_search.md).
#pragma once

#include <string>

#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

enum class CentroidPlace : uint8_t { kDescriptor, kRows };

// Reads all rows and returns IndexDescriptor::centroids for the table's last index. `job` is from Binder::BindJob.
// `target` is that index in the storage that will get the entries, of which it must have none yet. Rows of centroids
// are committed there immediately, and the transaction commits after them.
StatusOr<std::string> TrainVectorIndex(const runtime::Context& context, const PhysicalPlan& job, ExecEnv& env,
                                       const Table::Index& target, CentroidPlace place);

// Gives a table's new storage the rows of centroids that the old one has, in the same manner. Without them, its vector
// indexes would have one list. Precondition: no entry has been computed for the new storage.
struct StorageChange {
  const Table& from;
  const Table& to;
};
Status CopyCentroids(const runtime::Context& context, kv::Database& database, kv::Txn& txn, StorageChange change);

// Whether the index has several times as many vectors as its centroids were chosen for.
StatusOr<bool> HasOutgrownCentroids(const runtime::Context& context, kv::Database& database, const Table::Index& index);

}  // namespace orrery::sql
