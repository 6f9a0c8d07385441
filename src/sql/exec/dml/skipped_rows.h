// SkippedRows collects the rows that a statement has locked and a trigger has kept it from changing. The client may
// rely on their locks, but no write would notice their loss, so they are replicated (T33). Not thread-safe.
//
// Invariant: a statement calls KeepLocks before it ends or returns a row.
#pragma once

#include <span>
#include <utility>

#include "sql/exec/dml/table_writer.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

class SkippedRows {
 public:
  // `after` is empty for a deletion.
  void Add(const TableWriter& writer, std::span<const Datum> before, std::span<const Datum> after) {
    if (writer.table().is_view()) return;
    const auto lock = after.empty() ? kv::LockStrength::kExclusive : kv::LockStrength::kNoKeyExclusive;
    locks_.Get(writer.Key(before), lock, kv::LockDurability::kReplicated);
  }

  Status KeepLocks(const ExecState& state, const Table& table) {
    if (locks_.requests.empty()) return OkStatus();
    kv::Batch locks = std::exchange(locks_, {});
    return SendInTxn(*state.context, *state.env.txn, state.env.lock_timeout, locks, &table);
  }

 private:
  kv::Batch locks_;
};

}  // namespace orrery::sql
