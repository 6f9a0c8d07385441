// ValueLists: the lists of `x IN (…)` and `x = ANY (array)` that are the same for every row of an execution, each read
// once and looked up by hash. State of one execution; not thread-safe.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/types/compare.h"
#include "orrery/sql/types/hash_index.h"

namespace orrery::sql {

class ValueLists {
 public:
  // Answers `e`, a kIn or kAnyArray, for the left side's value. False: its list differs from row to row, or the
  // comparison is no equality; nothing is done then.
  StatusOr<bool> Answer(const Expr& e, ScalarEnv& env, const Datum& value, Datum* out);

 private:
  struct List {
    bool usable = false;
    bool is_null = false;   // the array
    bool has_null = false;  // an element
    Comparator comparator;
    std::vector<Datum> values;  // without NULLs
    HashIndex index;
  };
  static Status Read(const Expr& e, ScalarEnv& env, List& list);

  absl::flat_hash_map<const Expr*, std::unique_ptr<List>> lists_;  // looked up only
};

}  // namespace orrery::sql
