// The terms of a UNION, recursive or not.
#pragma once

#include "sql/binder/scopes.h"

namespace orrery::sql {

// Where the first of a query's columns begins in the query string; −1: nobody knows.
inline int FirstPosition(const Output& query) {
  int first = -1;
  for (const int position : query.positions) {
    if (position >= 0 && (first < 0 || position < first)) first = position;
  }
  return first;
}

}  // namespace orrery::sql
