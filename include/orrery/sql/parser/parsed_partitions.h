// The clauses of partitions as written.
#pragma once

#include <vector>

#include "orrery/sql/parser/parsed_query.h"

namespace orrery::sql {

struct ParsedPartitionBound {
  enum class Kind : uint8_t { kDefault, kRange, kList, kHash };
  Kind kind = Kind::kDefault;
  std::vector<ParsedExprPtr> values;  // IN or FROM
  std::vector<ParsedExprPtr> end;     // TO
  int modulus = 0;
  int remainder = 0;
  int position = -1;
};

}  // namespace orrery::sql
