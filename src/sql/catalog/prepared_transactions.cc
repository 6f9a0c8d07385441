#include "orrery/sql/catalog/prepared_transactions.h"

#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/keys.h"
#include "orrery/sql/catalog/advisory_keys.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::sql {

namespace {

constexpr uint64_t kRecordIndex = 3;  // the first two are of advisory locks and of notifications
constexpr uint64_t kLockIndex = 4;
constexpr Duration kPreparedWithin = 3min;  // PREPARE gives up a minute after it has written the record

std::string StartOfIndex(uint64_t index) {
  std::string key(kv::kTableDataStart);
  AppendIndexPrefix(key, kSessionTableId.value(), index);
  return key;
}
std::string KeyIn(uint64_t index, std::string_view identifier) {
  std::string key = StartOfIndex(index);
  ordered::AppendBytes(key, identifier);
  return key;
}
kv::Span AllRecords() { return {StartOfIndex(kRecordIndex), StartOfIndex(kRecordIndex + 1)}; }

}  // namespace

std::string PreparedTransactions::LockKey(std::string_view identifier) { return KeyIn(kLockIndex, identifier); }

bool PreparedTransactions::IsLockKey(std::string_view key) { return key.starts_with(StartOfIndex(kLockIndex)); }

Status PreparedTransactions::Put(const runtime::Context& context, const PreparedTransaction& transaction) {
  return database_.RunTxn(context, "note a prepared transaction", [&](kv::Txn& txn) {
    kv::Batch write;
    write.Put(KeyIn(kRecordIndex, transaction.identifier), wire::Encode(transaction));
    return txn.Run(context, write);
  });
}

StatusOr<std::unique_ptr<kv::Txn>> PreparedTransactions::FindTxn(const runtime::Context& context,
                                                                 const PreparedTransaction& record) {
  if (record.state.empty()) return std::unique_ptr<kv::Txn>();  // so far there are only its advisory locks
  return database_.FindPrepared(context, record.state);
}

StatusOr<PreparedTransactions::Found> PreparedTransactions::Find(const runtime::Context& context,
                                                                 std::string_view identifier) {
  Found out;
  kv::Batch read;
  read.Get(KeyIn(kRecordIndex, identifier));
  RETURN_IF_ERROR(database_.Read(context, read));
  const auto& value = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!value) return out;
  RETURN_IF_ERROR(wire::Decode(*value, out.record));
  ASSIGN_OR_RETURN(out.txn, FindTxn(context, out.record));
  return out;
}

Status PreparedTransactions::Erase(const runtime::Context& context, const PreparedTransaction& transaction) {
  return database_.RunTxn(context, "forget a prepared transaction", [&](kv::Txn& txn) -> Status {
    const std::string key = KeyIn(kRecordIndex, transaction.identifier);
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    const auto& value = std::get<kv::GetResponse>(batch.responses[0]).value;
    if (!value || *value != wire::Encode(transaction)) return OkStatus();
    batch.Clear();
    batch.Delete(key);
    return txn.Run(context, batch);
  });
}

Status PreparedTransactions::Finish(const runtime::Context& context, const PreparedTransaction& transaction) {
  if (!transaction.locks.empty()) {
    ASSIGN_OR_RETURN(const std::unique_ptr<kv::Txn> locks, database_.FindPrepared(context, transaction.locks));
    if (locks) RETURN_IF_ERROR(locks->Rollback(context));
  }
  return Erase(context, transaction);
}

Status PreparedTransactions::Tend(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const std::vector<PreparedTransaction> records, Records(context));
  const int64_t settled_ns = database_.Now().wall_ns - kPreparedWithin.count();
  for (const PreparedTransaction& record : records) {
    if (record.noted.wall_ns > settled_ns) continue;
    ASSIGN_OR_RETURN(const std::unique_ptr<kv::Txn> txn, FindTxn(context, record));
    if (!txn) RETURN_IF_ERROR(Finish(context, record));
  }
  return OkStatus();
}

StatusOr<std::vector<PreparedTransaction>> PreparedTransactions::Records(const runtime::Context& context) {
  kv::Batch read;
  read.Scan(AllRecords());
  RETURN_IF_ERROR(database_.Read(context, read));
  std::vector<PreparedTransaction> out;
  const auto& rows = std::get<kv::ScanResponse>(read.responses[0]).rows;
  for (auto cursor = rows.Begin(); cursor.Next();) RETURN_IF_ERROR(wire::Decode(cursor.value(), out.emplace_back()));
  return out;
}

StatusOr<std::vector<PreparedTransaction>> PreparedTransactions::List(const runtime::Context& context) {
  ASSIGN_OR_RETURN(std::vector<PreparedTransaction> records, Records(context));
  std::vector<PreparedTransaction> out;
  for (PreparedTransaction& record : records) {
    ASSIGN_OR_RETURN(const std::unique_ptr<kv::Txn> txn, FindTxn(context, record));
    if (txn) out.push_back(std::move(record));
  }
  return out;
}

}  // namespace orrery::sql
