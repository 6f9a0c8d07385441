// Older releases restored a database without copies of its types and collations. Such a database shares them with the
// original while that exists, and owns them afterwards. Pure functions.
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

inline bool MayShareTypes(const ClusterDescriptor& cluster) { return !cluster.is_divided || !cluster.sharing.empty(); }
// The databases whose routines or `relations` use a type or collation of another one. `access` is of all databases, as
// in the functions below.
std::vector<DescriptorId> SharingDatabases(const Access& access, std::span<const TableDescriptor> relations);
// For DROP DATABASE: if a relation of another database uses a type or collation of this one, all of them, moved to that
// database's schemas of the same names. 2BP01 if there is no such schema or a name is taken.
StatusOr<SharedTypes> InheritedTypes(const Access& access, DescriptorId dropped, std::span<const TablePtr> relations);

// For DROP TYPE: 2BP01 if a relation of another database uses the type.
Status CheckNotShared(const Access& access, const TypeDescriptor& type, std::span<const TablePtr> relations);

}  // namespace orrery::sql
