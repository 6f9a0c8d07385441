// A residence is an interval of keys that only nodes in certain locations may store (docs/design/residency.md). Its
// number is part of the storage ID of its tables, so every component recognises such a key without a lookup. The
// functions are pure.
//
//   start        the residence's own meta and cluster records, in one range that range 1 locates
//   data start   its tables, in ranges that its own meta records locate
//   end          an ordinary range follows, so that no two residences share a border
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/kv/api/keys.h"

namespace orrery::kv {

using ResidenceId = StrongId<struct ResidenceIdTag>;  // zero: ordinary keys
inline constexpr uint64_t kResidencesMax = 255;

// The cluster record that numbers the residences. Entries are only appended, so a stale copy is never wrong.
inline constexpr std::string_view kResidencesRecord = "residences";
struct Residence {
  std::vector<std::string> locations;  // sorted; matched by Locality::IsIn
  friend bool operator==(const Residence&, const Residence&) = default;
  template <class V>
  void Visit(V& v) {
    v(1, locations);
  }
};
struct Residences {
  std::vector<Residence> all;  // the first is residence 1
  template <class V>
  void Visit(V& v) {
    v(1, all);
  }
};

ResidenceId ResidenceOf(DescriptorId storage);
// Replaces the residence in a storage ID that is not cold.
DescriptorId InResidence(ResidenceId residence, DescriptorId storage);
// The reserved storage IDs at which the residence's records and the following ordinary keys begin.
DescriptorId RecordsStorageOf(ResidenceId residence);
DescriptorId EndStorageOf(ResidenceId residence);
Span SpanOfResidence(ResidenceId residence);
std::string DataStartOf(ResidenceId residence);

// The residence whose interval contains the key.
ResidenceId ResidenceAround(std::string_view key);
// The same, but zero for its records. A key with a residence may contain a user's values.
ResidenceId ResidenceOfData(std::string_view key);
// The residence whose interval contains the whole range.
ResidenceId ResidenceOfRange(std::string_view start, std::string_view end);

// Prefixes a meta or cluster key, so that its record is stored in the residence. Zero leaves it in range 1.
std::string StoredIn(ResidenceId residence, std::string_view key);
// The residence that has the meta record of a range with this end.
ResidenceId LocatorOf(std::string_view end_key);
// The meta records in `locator` of the ranges that end after `key`.
Span MetaRecordsAfter(ResidenceId locator, std::string_view key);

// Whether ranges must be divided at the key: the start, data start or end of a residence.
bool IsResidenceBorder(std::string_view key);
// The first border within the range of the residence that contains `key` or ends at it. Borders are created in that
// order and before any other split, because they decide where meta records are.
std::optional<std::string> MissingBorder(std::string_view start, std::string_view end, std::string_view key);

// Widens the spans to whole indexes where a bound has values that `holder` may not store. Their order is kept.
void WidenForeignSpans(ResidenceId holder, std::vector<Span>& spans);

}  // namespace orrery::kv
