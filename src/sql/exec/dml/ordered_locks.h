// Applications avoid deadlocks with ORDER BY … FOR UPDATE, so such locks must be taken in the order of the rows. KV
// keeps that order only for ascending keys of one table, because it divides a batch by range.
//
// Invariant: while the statement waits for a row, it holds no lock that it has taken on a later row.
#pragma once

#include "sql/exec/operator.h"

namespace orrery::sql {

// As ExecState::RunKv, for a batch of locking Gets.
Status LockInOrder(const ExecState& state, const Table& table, kv::Batch& batch);

}  // namespace orrery::sql
