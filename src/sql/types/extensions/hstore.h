// hstore: pairs of texts, as PostgreSQL's contrib/hstore has them. A value is kept in its binary form: the number of
// pairs, then each key and value behind its length, −1 for NULL; keys come by length, then by their bytes, each once.
// So equal values have equal bytes. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"

namespace orrery::sql {

using HstoreValue = std::optional<std::string_view>;  // absent: NULL
struct HstorePair {
  std::string_view key;
  HstoreValue value;
};

// Borrows from the datum. Requires a valid one.
std::vector<HstorePair> HstorePairs(const Datum& value);
// The text of an object whose values are strings or nulls.
std::string JsonOfHstore(const Datum& value);
// Of several pairs with one key the first counts.
Datum MakeHstore(std::vector<HstorePair> pairs);
// Null: there is no such key.
const HstorePair* FindPair(const std::vector<HstorePair>& pairs, std::string_view key);

}  // namespace orrery::sql
