// Finds the SQL/JSON calls that count as immutable, as in PostgreSQL, although their results can change.
#pragma once

#include <optional>
#include <string_view>

#include "orrery/sql/binder/expr.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/isn_oids.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/type.h"

namespace orrery::sql {

// Whether the type's input or output depends on a setting, the time or the catalog.
inline bool HasVaryingInput(Oid declared) {
  Oid type = BaseTypeOf(declared);
  while (ElementTypeOf(type) != oid::kInvalid) type = BaseTypeOf(ElementTypeOf(type));
  const TypeInfo* const info = type < kFirstUserOid ? FindType(type) : nullptr;
  return info == nullptr || type == oid::kMoney || (IsOidType(type) && type != oid::kOid) || IsIsnType(type) ||
         std::string_view("CDRT").find(info->category) != std::string_view::npos;
}

// Of the node itself: such a type in RETURNING or PASSING.
inline std::optional<Type> VaryingJsonType(const Expr& e) {
  const auto calls = [&](FormKind kind) { return e.function == &FunctionOfForm(kind, Volatility::kImmutable); };
  if (!calls(FormKind::kJsonValue) && !calls(FormKind::kJsonQuery) && !calls(FormKind::kJsonExists))
    return std::nullopt;
  if (HasVaryingInput(e.type.oid)) return e.type;
  for (const ExprPtr& arg : e.args)
    if (HasVaryingInput(arg->type.oid)) return arg->type;
  return std::nullopt;
}

}  // namespace orrery::sql
