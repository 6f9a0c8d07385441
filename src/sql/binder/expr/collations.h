// What the parts of the binder ask about collations (bind_collation.cc).
#pragma once

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

inline bool IsCollatable(Oid type) {
  const TypeInfo* const info = FindType(type);
  return info != nullptr && info->has_collation;
}

// A call of DefaultFieldCollation.
ExprPtr WithFieldCollation(const ExprPtr& row, Oid collation);

// "de-x-icu" of what Type::collation has, explicit or not.
std::string NameOfCollation(uint32_t collation);

}  // namespace orrery::sql
