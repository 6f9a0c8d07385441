// The functions on large objects. Like routines they run statements, so the session executes them. Constant data.
#pragma once

#include <string_view>

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// Has the tables in which a database stores its large objects (docs/formats/catalog.md).
inline constexpr std::string_view kLargeObjectSchema = "pg_large_objects";

enum class LargeObjectCall : uint8_t {
  kCreate,
  kCreateAny,
  kUnlink,
  kGet,
  kPut,
  kOpen,
  // These take a descriptor.
  kClose,
  kRead,
  kWrite,
  kSeek,
  kSeek64,
  kTell,
  kTell64,
  kTruncate,
};

// Empty for the OID of any other function.
std::string_view LargeObjectFunctionName(Oid function);
inline bool IsLargeObjectFunction(const Function& function) {
  return function.volatility == Volatility::kVolatile && !LargeObjectFunctionName(function.oid).empty();
}

}  // namespace orrery::sql
