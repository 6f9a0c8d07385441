// Background work runs on any node, whose log must not get the values of a strict table (R17). Pure.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status.h"

namespace orrery::services {

// The error as text, but only its SQLSTATE if errors of that class can quote a row or a key.
inline std::string CauseWithoutValues(const Status& status) {
  for (const std::string_view quoting : {"22", "23", "40", "54", "55P03", "P0", "XX001"})
    if (status.sqlstate().starts_with(quoting)) return "SQLSTATE " + std::string(status.sqlstate());
  return status.WithDetail("").ToString();
}

}  // namespace orrery::services
