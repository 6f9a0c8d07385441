// The identifiers of a query that the grammar truncates. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace orrery::sql {

struct LongIdentifier {
  std::string name;  // in lower case unless it was quoted
  std::string truncated;
};

// In order. Quick where there is none: every query is asked.
std::vector<LongIdentifier> FindLongIdentifiers(std::string_view sql);

}  // namespace orrery::sql
