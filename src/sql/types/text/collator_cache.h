// A collation with the rules that ICU has for it, read once.
#pragma once

#include <atomic>

#include "orrery/sql/types/collation.h"

struct UCollator;

namespace orrery::sql {

struct CollationRules {
  explicit CollationRules(const Collation& c) : collation(c) {}
  Collation collation;
  mutable std::atomic<UCollator*> collator{nullptr};  // constant once it is there; null: nobody has asked yet
  mutable std::atomic<bool> compares_keys{false};  // set before `collator`: ICU's own comparison can differ from them
};

// Null for one that nobody has registered.
const CollationRules* FindRules(Oid collation);

}  // namespace orrery::sql
