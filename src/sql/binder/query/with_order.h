// Which queries of a WITH RECURSIVE read which, before any of them is bound: whether those that read themselves do it
// where SQL gives a meaning to it, and the order in which all can be bound.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/parser/parsed_query.h"

namespace orrery::sql {

struct WithOrder {
  std::vector<const ParsedCte*> ctes;  // each behind those that it reads
  // What is wrong; no message: nothing is.
  std::string_view sqlstate;
  std::string message;
  int position = -1;
};

// Without RECURSIVE the order is the one written. Precondition: no name stands twice.
WithOrder OrderOf(const std::vector<ParsedCte>& ctes);

// Whether a query of WITH RECURSIVE refers to its own name.
bool ReadsItself(const ParsedCte& cte);

}  // namespace orrery::sql
