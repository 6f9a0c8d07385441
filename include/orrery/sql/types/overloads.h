// Overload resolution among arbitrary signatures, for user-defined routines. Pure functions.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

bool IsPolymorphicType(Oid type);
// The positions of the signatures that fit `args` best: none, one, or several if the call is ambiguous. Each signature
// has one type for each argument.
std::vector<size_t> BestSignatures(const FunctionCatalog& catalog, std::span<const std::vector<Oid>> signatures,
                                   std::span<const Oid> args);
// Replaces the polymorphic types in `types` with what they mean when `args` are passed for `declared`. 42804 if the
// arguments do not determine one.
Status ResolvePolymorphicTypes(const FunctionCatalog& catalog, std::span<const Oid> declared, std::span<const Oid> args,
                               std::span<Oid> types);
// The signatures of the built-in functions of that name that take `count` arguments.
std::vector<std::vector<Oid>> BuiltInSignatures(const FunctionCatalog& catalog, std::string_view name, size_t count);

}  // namespace orrery::sql
