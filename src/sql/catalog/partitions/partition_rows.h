// What the system catalogs and their functions show of partitions and inheritance.
#pragma once

#include "orrery/sql/types/catalog_info.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

std::span<const RowMaker> PartitionRowMakers();
std::vector<TablePtr> ParentsAmong(const Relations& relations, const Table& table);
// Sets the columns of a row of pg_class, which is that of the table or of one of its indexes.
void ShowHierarchy(const Relations& relations, const Table& table, const IndexDescriptor* index, Row& row);
// These implement CatalogInfo.
std::optional<std::string> PartitionKeyText(const Table& table, const DefinitionNames& names);
std::optional<std::string> PartitionConditionText(const Table& table, const DefinitionNames& names);
CatalogInfo::PartitionLinks PartitionLinksOf(const Relations& relations, const RelationEntry& relation);

}  // namespace orrery::sql
