// Locking the rows that a statement has read, wherever they are now: under READ COMMITTED a row whose primary key was
// changed since the snapshot is followed to its new key (docs/design/sql_execution.md, "Locks").
#pragma once

#include <cstdint>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"

namespace orrery::sql {

struct ExecEnv;
struct Table;

// Appends a Get that locks a row which the statement has read, and no other row that has taken its key since.
void AppendRowLock(const ExecEnv& env, std::string_view key, kv::LockStrength strength, kv::LockDurability durability,
                   kv::Batch& batch);

// Takes a batch of such Gets that has run. Each row that has moved is locked at its present key; the request and the
// response for that key replace the original ones. Returns whether any row had moved.
StatusOr<bool> FollowMovedRows(const runtime::Context& context, ExecEnv& env, const Table& table, kv::Batch& batch);

}  // namespace orrery::sql
