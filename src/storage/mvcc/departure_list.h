// The departures of a version as they are stored (VersionValue::departures).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/storage/mvcc/departure.h"
#include "orrery/storage/mvcc/txn_meta.h"

namespace orrery::storage::internal {

// No departures are no bytes.
std::string EncodeDepartures(std::vector<Departure> departures);
// Leaves out those whose write was rolled back. `ignored` may be null.
StatusOr<std::vector<Departure>> DecodeDepartures(std::string_view bytes, const std::vector<SequenceRange>* ignored);

}  // namespace orrery::storage::internal
