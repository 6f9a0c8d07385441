// Locks the keys of a script or a transaction before its first command, in one order for all clients. They then wait
// for each other instead of deadlocking and retrying. Correctness does not depend on these locks, which are only in
// the leaseholder's memory.
#pragma once

#include <span>
#include <string_view>

#include "cache/connection.h"

namespace orrery::cache {

// Within a transaction of the link. Skips rows of tables, and keys that the role may not be allowed to update. Returns
// whether it has locked any.
StatusOr<bool> LockKeys(Call& call, SqlLink& link, std::span<const std::string_view> keys);

}  // namespace orrery::cache
