// Rows of a table, or entries of an index, that were written beside the transaction that made them (bulk_load.md): what
// a transaction may use of the table whose snapshot is older.
#include <algorithm>
#include <utility>
#include <variant>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/descriptor_lookup.h"

namespace orrery::sql {

// Statements of READ COMMITTED read as of later than the table was found, and so do transactions not yet begun.
// The exception is a table that gained an index while the transaction was using it: a running statement may be older.
bool DescriptorLookup::SnapshotIsOlder(const Table& table) const {
  if (scope_.txn() == nullptr || scope_.txn()->read_timestamp() >= table.descriptor.rows_since) return false;
  if (scope_.txn()->isolation() != kv::IsolationLevel::kReadCommitted) return true;
  return std::ranges::any_of(pins_.user().pins(), [&](const TableUser::Pin& pin) {
    return std::ranges::any_of(pin.leases(), [&](const TableLeasePtr& lease) {
      const TableDescriptor& used = lease->table->descriptor;
      return used.id == table.id() && used.rows_since <= scope_.txn()->read_timestamp();
    });
  });
}

bool DescriptorLookup::MayBeOlder(const LeaseGroup& group) const {
  return scope_.txn() != nullptr && scope_.txn()->read_timestamp() < group.last_loaded->descriptor.rows_since;
}

// An index that is newer than the snapshot lacks what was deleted meanwhile, and its entries cannot be seen: the
// transaction keeps it, as every writer does, and reads by the others. 40001 where the rows themselves are newer.
StatusOr<TableUse> DescriptorLookup::AsOfSnapshot(const runtime::Context& context, TableUse use) {
  const Table& table = *use.table;
  if (!SnapshotIsOlder(table)) return use;
  // Beside the transaction: it does not depend on what the descriptor was.
  const auto past = scope_.catalog().db().Begin({.name = "older snapshot", .read_at = scope_.txn()->read_timestamp()});
  kv::Batch read;
  read.Get(DescriptorKey(table.id()));
  RETURN_IF_ERROR(past->Run(context, read));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  TableDescriptor before;
  if (bytes) {
    ASSIGN_OR_RETURN(before, DecodeDescriptor(*bytes));
  }
  if (before.storage != table.descriptor.storage || scope_.txn()->read_timestamp() < before.rows_since) {
    if (scope_.txn()->isolation() == kv::IsolationLevel::kReadCommitted) return use;
    kv::KvError error;
    error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kSerializable,
                                     .txn_id = scope_.txn()->id(),
                                     .retry_ts = table.descriptor.rows_since,
                                     .detail = "table \"" + table.name() + "\" was filled since the transaction began"};
    return kv::ToStatus(error);
  }
  TableDescriptor now = table.descriptor;
  for (IndexDescriptor& index : now.indexes) {
    const bool is_older = std::any_of(before.indexes.begin(), before.indexes.end(), [&](const IndexDescriptor& other) {
      return other.number == index.number && other.state == IndexState::kPublic;
    });
    if (!is_older && index.state == IndexState::kPublic) index.state = IndexState::kBuilding;
  }
  now.rows_since = before.rows_since;
  // Without a lease: no plan of others goes by it.
  return TableUse{.table = MakeTable(std::move(now), table.schema_name), .lease = nullptr};
}

}  // namespace orrery::sql
