// DescriptorWriter creates, replaces and drops the descriptors of relations. It checks that the cluster version allows
// them, maintains their names, comments and dependency records, and records each change in DescriptorChanges. An
// instance serves one command, in one task.
#pragma once

#include <cstdint>
#include <functional>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

// Whether a new version keeps the rows of the relation or starts with none, under a new storage ID.
enum class RowStorage : uint8_t { kAsBefore, kEmpty };

class DescriptorWriter {
 public:
  explicit DescriptorWriter(const DdlContext& ddl) : ddl_(ddl) {}

  Status CheckClusterVersion(const TableDescriptor& after) const;
  Status WriteNames(const TableDescriptor* before, const TableDescriptor* after, kv::Batch& write) const;
  // Writes the next version of a relation, and its name and those of its indexes. `before` is null for a new relation.
  // 42P07 if a name is taken, 55000 for a feature that older nodes would ignore.
  StatusOr<TablePtr> Publish(const TablePtr& before, TableDescriptor after,
                             RowStorage storage = RowStorage::kAsBefore) const;
  // Locks the relation out, increments its version and publishes it.
  StatusOr<TablePtr> Replace(const TablePtr& before, TableDescriptor after,
                             RowStorage storage = RowStorage::kAsBefore) const;
  Status Drop(const TablePtr& relation) const;
  // Like Drop, where no remaining sequence refers to the relation.
  Status Remove(const TablePtr& relation) const;
  // Replaces a table other than the one that the command names.
  Status ChangeOther(DescriptorId id, const std::function<void(TableDescriptor&)>& change) const;

 private:
  // Records in sequences (`referenced_by`) which tables use them in defaults without owning them.
  Status NoteDefaults(const TableDescriptor* before, const TableDescriptor* after) const;

  const DdlContext ddl_;
};

}  // namespace orrery::sql
