// HierarchyDdl links tables as partitions or inheritance children, and separates them. Both descriptors record a link,
// and change in one transaction. An instance serves one command, in one task.
#pragma once

#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class HierarchyDdl {
 public:
  explicit HierarchyDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const LinkTablesCommand& command);
  // For a new table, before it is published.
  Status LinkNew(const CreateTableCommand& command, const std::string& schema, TableDescriptor& table);

 private:
  Status Link(const TablePtr& parent, TableDescriptor& child, const PartitionBound* bound);
  Status CheckBound(const Table& parent, const std::string& name, const PartitionBound& bound);
  Status Attach(const TablePtr& parent, const TablePtr& child, const PartitionBound* bound);
  Status Detach(const TablePtr& parent, const TablePtr& child);
  Status ForgetParent(DescriptorId parent, const TablePtr& child);
  Status CheckUnreferenced(const Table& partition);
  Status AttachIndex(const LinkTablesCommand& command);
  // Marks the index valid if all partitions have it, and likewise the index that it is attached to.
  Status CompleteIndex(DescriptorId table, DescriptorId index);
  // The command fails if the table or a descendant has a row that satisfies the condition.
  Status Forbid(const TablePtr& table, const std::string& condition, const std::string& message);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

// The rules for the constraints, indexes and triggers of a partitioned table.
Status CheckPartitionedTable(const TableDescriptor& table);
// A key must have the collations of the partition key, or PostgreSQL could not load a dump. Older releases accepted
// others, which are still unique, so existing and restored keys are exempt. `before` is null for a new table.
Status CheckCollationsOfNewKeys(const Table* before, const TableDescriptor& table);
// Whether the descriptor needs cluster version 19.
bool NeedsPartitionsVersion(const TableDescriptor& table);

}  // namespace orrery::sql
