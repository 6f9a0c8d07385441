// Finds the time to which an operator should restore a table that has been dropped.
#pragma once

#include <span>
#include <string_view>

#include "orrery/backup/repository.h"

namespace orrery::backup {

// The latest time up to `to` that the chain can restore and at which `key` had a value; zero if there is none.
// Precondition: it has no value at `to`.
StatusOr<Timestamp> LastPresenceOf(const runtime::Context& context, Repository& repository,
                                   std::span<const Manifest> chain, std::string_view key, Timestamp to);

}  // namespace orrery::backup
