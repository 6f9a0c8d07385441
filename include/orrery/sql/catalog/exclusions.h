// The catalog's part of exclusion constraints (docs/design/indexes.md). Pure functions.
#pragma once

#include "orrery/sql/catalog/ddl/ddl.h"

namespace orrery::sql {

// The index with its parts in the order in which they were written.
IndexDescriptor AsDeclared(IndexDescriptor index);
// True for equalities followed by the overlap of one range. If any rows conflict, then so do two adjacent entries.
bool ConflictsAreAdjacent(const TableDescriptor& table, const IndexDescriptor& index);
// Looks for two existing rows that conflict.
DdlValidation ExclusionValidation(const Table& table, const IndexDescriptor& index);
// The same for a deferrable key, whose index accepts duplicates.
DdlValidation DeferrableKeyValidation(const Table& table, const IndexDescriptor& index);

}  // namespace orrery::sql
