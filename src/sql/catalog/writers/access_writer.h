// AccessWriter changes the roles, databases, schemas and types that make up Access. A transaction's first change locks
// the row of AccessDescriptor, which serializes all such changes; readers do not wait for that lock. An instance serves
// one command, in one task.
#pragma once

#include <functional>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class AccessWriter {
 public:
  explicit AccessWriter(const DdlContext& ddl) : ddl_(ddl) {}

  // Returns Access and locks it until the transaction ends. 55000 while older nodes are running.
  StatusOr<AccessPtr> FindAccessForChange();
  // Writes what differs from `before`, which must come from FindAccessForChange.
  Status PublishAccess(const Access& before, AccessDescriptor descriptor, std::vector<RoleDescriptor> roles,
                       std::vector<TypeDescriptor> types);
  // The same for a change that affects neither roles nor types.
  Status ChangeAccess(const std::function<void(AccessDescriptor&)>& change);

 private:
  void KnowOwnTypes(const Access& before, const Access& after);

  const DdlContext ddl_;
};

}  // namespace orrery::sql
