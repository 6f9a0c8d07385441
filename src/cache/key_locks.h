// Locks the keys of a script or a transaction before its first command, in one order for all clients. They then wait
// for each other instead of deadlocking and retrying. Correctness does not depend on these locks, which are only in
// the leaseholder's memory.
#pragma once

#include <span>
#include <string_view>

#include "cache/connection.h"

namespace orrery::cache {

// Whether the table is a namespace in which the role may update any key. Precondition: Find has returned it.
bool MayLockKeys(const Connection& connection, const TableShape& shape);

// Within a transaction of the link. Skips the keys of other tables, and returns whether it has locked any. 55P03 after
// `lock_timeout`, unless that is zero. In any case the transaction is told to expect many writes.
StatusOr<bool> LockKeys(Call& call, SqlLink& link, std::span<const std::string_view> keys, Duration lock_timeout);

}  // namespace orrery::cache
