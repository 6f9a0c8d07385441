// A database is fenced while another one accepts its writes (docs/design/operations.md). Pure.
#pragma once

#include <algorithm>
#include <string_view>

#include "orrery/sql/catalog/access.h"

namespace orrery::sql {

inline bool IsFenced(const DatabaseDescriptor& database) {
  const auto has = [&](std::string_view setting) { return std::ranges::count(database.settings, setting) > 0; };
  return has("dbctl.fenced=on") && has("default_transaction_read_only=on");
}

}  // namespace orrery::sql
