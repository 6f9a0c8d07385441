// Searches of ordered indexes by operators that are not comparisons: those of ranges and of ltree
// (docs/design/indexes.md, "Ranges and paths"). A search may find extra rows. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

// How the indexed value relates to the operand.
enum class KeySearch : uint8_t {
  kNone,
  kOverlapsRange,
  kContainsRange,
  kContainsElement,
  kWithinRange,
  kEqualsRange,
  kAncestor,
  kDescendant,
  kMatchesLquery,
};

// For `indexed op operand`, with a built-in operator.
KeySearch KeySearchOf(Oid indexed, std::string_view op, Oid operand);
std::string_view OperatorOfSearch(KeySearch search);

// Whether it is a range or multirange type whose bounds are numbers or times.
bool HasLengthKey(Oid type);
// A bytea that orders such ranges by the magnitude of their length, and then by their lower bound. NULL stays NULL.
Datum LengthKey(const Datum& range);

// The keys from `first` through all that begin with `last`.
struct KeyInterval {
  std::string first;
  std::string last;
};
// Disjoint intervals of an ascending key column that holds paths or length keys. `operand` is not NULL.
std::vector<KeyInterval> SearchedKeys(KeySearch search, const Datum& operand);

}  // namespace orrery::sql
