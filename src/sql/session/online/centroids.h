// Gives vector indexes their centroids before their entries are written. The session must be in a transaction.
#pragma once

#include "orrery/sql/catalog/ddl/ddl.h"
#include "sql/session/online/online_parts.h"

namespace orrery::sql {

// From the rows of `table`, for entries in `storage`. The index must have its final number. Does nothing to other kinds
// of indexes.
Status ChooseCentroids(const OnlineParts& parts, const Table& table, DescriptorId storage, IndexDescriptor& index);
// For the indexes that the job fills. Publishes the changed descriptor, and makes it the job's target.
Status ChooseCentroids(const OnlineParts& parts, TableJob& job);
// Copies them to the storages that tables have received since that change of the catalog transaction.
Status KeepCentroids(const OnlineParts& parts, size_t first_change);

}  // namespace orrery::sql
