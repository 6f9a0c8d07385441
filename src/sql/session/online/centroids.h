// Gives vector indexes their centroids before their entries are written. The session must be in a transaction.
#pragma once

#include "orrery/sql/catalog/ddl/ddl.h"
#include "sql/session/online/online_parts.h"

namespace orrery::sql {

// From the rows of `table`. Does nothing to other kinds of indexes.
Status ChooseCentroids(const OnlineParts& parts, const Table& table, IndexDescriptor& index);
// For the indexes that the job fills. Publishes the changed descriptor, and makes it the job's target.
Status ChooseCentroids(const OnlineParts& parts, TableJob& job);

}  // namespace orrery::sql
