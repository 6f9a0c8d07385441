// The functions that nodes before cluster version 22 lack. No stored definition may use them until that version is
// active. Pure functions.
#pragma once

#include "orrery/sql/types/functions.h"

namespace orrery::sql {

// Whether PostgreSQL added it after release 15. Such a function yields to any user-defined one that fits the call.
inline bool IsLaterFunction(const Function& function) {
  constexpr Oid kFirst = 15400, kEnd = 15500;
  return function.oid >= kFirst && function.oid < kEnd;
}

inline bool IsFunctionOfVersion22(const Function& function) {
  const std::string_view name = function.name;
  const bool is_of_xml = name.starts_with("xpath") || (name.starts_with("xml") && name != "xml" && name != "xml_send");
  const bool is_of_search = name == "ts_token_type" || (name == "unaccent" && function.arguments.size() == 2);
  return IsLaterFunction(function) || (function.oid < kFirstUserOid && (is_of_xml || is_of_search));
}

}  // namespace orrery::sql
