// Stored values contain the OIDs of their types, so a restored database cannot get copies of its types and collations
// with new ids. It shares them with the original database while that exists, and owns them afterwards. Pure functions.
#pragma once

#include <span>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"

namespace orrery::sql {

struct SharedTypes {
  std::vector<TypeDescriptor> types;
  std::vector<CollationDescriptor> collations;
};

// Those of the backup's database that the cluster, with `relations`, no longer has. Empty if they cannot be added as
// they are: one of the ids means another object here, or a domain refers to a relation, which gets a new id.
SharedTypes MissingTypes(const Access& backup, DescriptorId database, const Access& now,
                         std::span<const TablePtr> relations);

// For DROP DATABASE: if a relation of another database uses a type or collation of this one, all of them, moved to that
// database's schemas of the same names. 2BP01 if there is no such schema or a name is taken.
StatusOr<SharedTypes> InheritedTypes(const Access& access, DescriptorId dropped, std::span<const TablePtr> relations);

// For DROP TYPE: 2BP01 if a relation of another database uses the type.
Status CheckNotShared(const Access& access, const TypeDescriptor& type, std::span<const TablePtr> relations);

}  // namespace orrery::sql
