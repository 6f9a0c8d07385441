// The registry of types is shared by all databases, whose names must not show in each other. Pure.
#pragma once

#include "absl/functional/function_ref.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

// Whether the type belongs to the database of `access`. A row type belongs to that of its routine or relation.
inline bool IsTypeOfDatabase(const Access& access, const UserType& type, absl::FunctionRef<bool(Oid)> has_relation) {
  if (type.relation == oid::kInvalid) return access.FindType(DescriptorId(type.info.oid)) != nullptr;
  return FindRoutine(access, type.info.oid) != nullptr || has_relation(type.relation);
}

}  // namespace orrery::sql
