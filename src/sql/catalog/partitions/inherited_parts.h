// A child has copies of its parents' CHECK constraints, and a partition also of the indexes, foreign keys and row
// triggers. These functions derive the copies from the parents' descriptors, whatever statement has changed those.
#pragma once

#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// `former` is the previous version of a partition's parent, or null if the table has just become a partition.
Status InheritParts(const DdlContext& ddl, Alteration& child, const Table* former);
// Updates the descendants of the tables that were changed after the transaction's first `change_count` changes.
Status PropagateToChildren(const DdlContext& ddl, size_t change_count);
// Makes the table the owner of all that none of the remaining `parents` has.
void AdoptInheritedParts(TableDescriptor& table, const std::vector<TablePtr>& parents);

// Whether `own`, an index of the partition, can be attached to `index` of the parent.
bool IndexesMatch(const Table& parent, const IndexDescriptor& index, const Table& partition,
                  const IndexDescriptor& own);
// Precondition: the index exists. It may be the primary key.
IndexMarks& MarksOfIndex(TableDescriptor& table, DescriptorId index);

// These lock the descriptors.
StatusOr<TablePtr> LoadRelative(const DdlContext& ddl, DescriptorId id);
StatusOr<std::vector<TablePtr>> LoadParents(const DdlContext& ddl, const TableDescriptor& table);
// The partitioned tables above a partition, the nearest first.
StatusOr<std::vector<TablePtr>> LoadAncestors(const DdlContext& ddl, const TableDescriptor& table);
StatusOr<std::vector<TablePtr>> LoadDescendants(const DdlContext& ddl, const TablePtr& table);

// How many of the parents have such a column, or such an inheritable CHECK constraint.
int CountInheritedColumn(const std::vector<TablePtr>& parents, std::string_view name);
int CountInheritedCheck(const std::vector<TablePtr>& parents, std::string_view name);

}  // namespace orrery::sql
