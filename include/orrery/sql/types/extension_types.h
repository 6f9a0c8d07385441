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
inline constexpr int32_t kVectorDimensionsMax = 16000;

struct ExtensionType {
  std::string_view name;  // of the type and of the extension
  Oid type = 0;
  Oid array = 0;
  Oid function = 0;  // one of the extension's: where it is known, the type is
  bool has(Oid other) const { return other == type || other == array; }
};
std::span<const ExtensionType> ExtensionTypes();
const ExtensionType* FindExtensionType(std::string_view name);  // null: no extension brings it

}  // namespace orrery::sql
