// DependencyLocks orders a transaction that makes a relation depend on a type, attribute, collation or extension with
// one that drops or changes that object. The second of the two waits for the first, and then sees its result.
#pragma once

#include <string_view>

#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class DependencyLocks {
 public:
  explicit DependencyLocks(const DdlContext& ddl) : ddl_(ddl) {}

  // Locks what `after` uses and `before`, which may be null, does not. Fails if one of these no longer exists.
  Status Hold(const TableDescriptor* before, const TableDescriptor& after) const;
  // Locks the relations that a definition outside any relation names, such as the sequence in a domain's default.
  Status HoldRelations(std::string_view sql) const;
  // Locks one object, which may also be a role. The caller checks that it still exists.
  Status Share(DescriptorId object) const;
  // To be called before searching for the object's dependents.
  Status Exclude(DescriptorId object) const;

 private:
  const DdlContext ddl_;
};

}  // namespace orrery::sql
