// Access to PostgreSQL's raw parse tree. Only the postgres_*.cc files include this header, and nothing after it:
// PostgreSQL's headers define macros with common names. They only read the tree and never use its memory contexts.
#pragma once

#include <string>
#include <vector>

extern "C" {
#include "postgres.h"
// The other headers depend on it.
#include "nodes/parsenodes.h"
#include "nodes/pg_list.h"
#include "nodes/primnodes.h"
#include "nodes/value.h"
#include "pg_query.h"
}
#undef printf
#undef snprintf
#undef fprintf
#undef sprintf
#undef vsnprintf
#undef vsprintf
#undef vfprintf
#undef strerror
#undef Max

namespace orrery::sql {

template <class N>
const N* As(const ::Node* node) {
  return reinterpret_cast<const N*>(node);
}
template <class N>
const N* Element(const ::List* list, int i) {
  return static_cast<const N*>(list_nth(list, i));
}

inline std::string Text(const char* s) { return s ? s : ""; }
std::vector<std::string> Strings(const ::List* list);

}  // namespace orrery::sql
