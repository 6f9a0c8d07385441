// RoutineWriter stores and removes routines, and maintains the stored copies of row types (row_types.h). An instance
// serves one command, in one task.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/routines.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class RoutineWriter {
 public:
  explicit RoutineWriter(const DdlContext& ddl) : ddl_(ddl) {}

  // 55000 while the cluster has nodes that do not know routines.
  Status CheckVersion() const;
  Status Put(RoutineDescriptor routine) const;
  // Also removes the routines that depend on these.
  Status Remove(std::vector<Oid> routines) const;
  // To be called when a relation has been created (`before` is null), altered or dropped.
  Status OnPublished(const Table* before, const Table& after) const;
  Status OnRemoved(const Table& relation) const;
  // Adds copies of those among `types` that are row types.
  Status AddRowTypes(const std::vector<Oid>& types, AccessDescriptor& access) const;

 private:
  Status CheckStoredValues(const Table& before, const Table& after) const;
  Status Change(const std::function<Status(AccessDescriptor&)>& change) const;

  const DdlContext ddl_;
};

}  // namespace orrery::sql
