// A gate is the KV lock of a strong table lock mode, as seen by a node that wants to grant a weak one. This file has
// the KV operations on gates, and reads of the catalog that pass uncommitted schema changes.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/table_locks.h"

namespace orrery::sql {

// A set of gates: one bit for each strong mode, and one for changes of the descriptor.
using Gates = uint32_t;
inline constexpr Gates kVersionGate = 1;
inline constexpr Gates kAllGates = ~Gates{0};
constexpr Gates GateOf(TableLockMode mode) { return Gates{1} << uint32_t(mode); }

// The gates of the strong modes that conflict with a weak one.
constexpr Gates GatesBefore(TableLockMode weak) {
  using enum TableLockMode;
  return GateOf(kAccessExclusive) | (weak >= kRowShare ? GateOf(kExclusive) : 0) |
         (weak >= kRowExclusive ? GateOf(kShare) | GateOf(kShareRowExclusive) : 0);
}

// Sequences and temporary tables have none: they are always locked exclusively, by their descriptors.
inline bool HasGates(const TableDescriptor& table) { return table.kind != RelationKind::kSequence && !table.temporary; }

// Adds the request that holds the key until the transaction ends.
void HoldGate(const TableLockKey& key, kv::Batch& batch);
// Returns one of the keys that a live transaction holds, if there is any. Does not wait.
StatusOr<std::optional<TableLockKey>> FindHeldGate(const runtime::Context& context, kv::Database& db,
                                                   std::span<const TableLockKey> keys);
// Waits until no transaction holds the key.
Status AwaitGate(const runtime::Context& context, kv::Database& db, const TableLockKey& key, uint32_t pid);

// Like Database::RunTxn, but the locks and waits count as the session's, so that deadlock detection can follow them.
Status RunTxnOfSession(const runtime::Context& context, kv::Database& db, std::string_view name, uint32_t pid,
                       const std::function<Status(kv::Txn&)>& body);

struct CommittedValue {
  std::optional<std::string> value;
  bool is_changing = false;  // a live transaction has written the key
};
// The latest committed value of a catalog record. Neither waits for its writer nor pushes it.
StatusOr<CommittedValue> ReadCommitted(const runtime::Context& context, kv::Database& db, std::string_view key);
// Scans catalog records with `run`. Where a writer cannot be pushed, which is so if it is SERIALIZABLE, the scan takes
// the committed value instead of waiting for it.
StatusOr<KvBlock> ScanCatalog(const runtime::Context& context, kv::Database& db, const kv::Span& span,
                              const std::function<Status(kv::Batch&)>& run);

}  // namespace orrery::sql
