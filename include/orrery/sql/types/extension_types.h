// Types that extensions bring: known to the process as all built-in types are, and to a database once it has the
// extension. Constant data.
#pragma once

#include <span>
#include <string_view>

#include "orrery/sql/types/citext.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

inline constexpr Oid kHstore = 14700;
inline constexpr Oid kHstoreArray = 14701;
inline constexpr Oid kVector = 14800;
inline constexpr Oid kVectorArray = 14801;
inline constexpr Oid kHalfVector = 15600;
inline constexpr int32_t kVectorDimensionsMax = 16000;
inline constexpr Oid kLtree = 14900;
inline constexpr Oid kLquery = 14902;
inline constexpr Oid kLtxtquery = 14904;
inline constexpr Oid kIntegerQuery = 15100;

struct ExtensionType {
  std::string_view name;
  Oid type = 0;
  Oid array = 0;
  Oid function = 0;  // one of the extension's: where it is known, the type is
  std::string_view extension = name;
  bool has(Oid other) const { return other == type || other == array; }
};
std::span<const ExtensionType> ExtensionTypes();
const ExtensionType* FindExtensionType(std::string_view name);  // null: no extension brings it
std::string_view ExtensionOfType(Oid type);                     // of arrays too; empty if there is none

}  // namespace orrery::sql
