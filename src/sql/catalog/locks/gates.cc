#include "sql/catalog/locks/gates.h"

#include <set>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/retry_txn.h"

namespace orrery::sql {
namespace {

bool HasManyHolders(const TableLockKey& key) {
  return key.kind == TableLockKey::Kind::kHeld && !ModesConflict(key.mode, key.mode);
}

// Takes locks that conflict with those of the holders, and releases them.
Status ProbeGates(const runtime::Context& context, kv::Database& db, std::span<const TableLockKey> keys, uint32_t pid,
                  kv::WaitPolicy wait) {
  for (;;) {
    const auto txn = db.Begin({.name = "table lock", .owner = pid});
    kv::Batch probe;
    probe.wait = wait;
    for (const TableLockKey& key : keys)
      probe.Get(key.Encode(), HasManyHolders(key) ? kv::LockStrength::kExclusive : kv::LockStrength::kShared);
    const Status status = txn->Run(context, probe);
    IgnoreError(txn->Rollback(context.Detached()), "an abandoned transaction expires");
    if (kv::GetError<kv::TxnRetryError>(status) == nullptr) return status;
    RETURN_IF_ERROR(context.Check());
  }
}

}  // namespace

void HoldGate(const TableLockKey& key, kv::Batch& batch) {
  batch.Get(key.Encode(), HasManyHolders(key) ? kv::LockStrength::kShared : kv::LockStrength::kExclusive,
            kv::LockDurability::kReplicated);
}

StatusOr<std::optional<TableLockKey>> FindHeldGate(const runtime::Context& context, kv::Database& db,
                                                   std::span<const TableLockKey> keys) {
  const Status status = ProbeGates(context, db, keys, 0, kv::WaitPolicy::kError);
  if (status.ok()) return std::optional<TableLockKey>();
  const auto* const conflict = kv::GetError<kv::LockConflictError>(status);
  if (conflict == nullptr || conflict->locks.empty()) return status;
  return TableLockKey::Decode(conflict->locks[0].key);
}

Status AwaitGate(const runtime::Context& context, kv::Database& db, const TableLockKey& key, uint32_t pid) {
  return ProbeGates(context, db, {&key, 1}, pid, kv::WaitPolicy::kBlock);
}

Status RunTxnOfSession(const runtime::Context& context, kv::Database& db, std::string_view name, uint32_t pid,
                       const std::function<Status(kv::Txn&)>& body) {
  const auto txn = db.Begin({.isolation = kv::IsolationLevel::kSerializable, .name = name, .owner = pid});
  return kv::RunUntilCommitted(context, *txn, body);
}

StatusOr<CommittedValue> ReadCommitted(const runtime::Context& context, kv::Database& db, std::string_view key) {
  kv::Batch read;
  read.Get(key);
  read.wait = kv::WaitPolicy::kError;  // resolves the intent of a writer that has ended
  const Status status = db.Read(context, read);
  if (!status.ok()) {
    if (kv::GetError<kv::LockConflictError>(status) == nullptr) return status;
    read.wait = kv::WaitPolicy::kReadCommitted;
    RETURN_IF_ERROR(db.Read(context, read));
  }
  return CommittedValue{std::move(std::get<kv::GetResponse>(read.responses[0]).value), !status.ok()};
}

StatusOr<KvBlock> ScanCatalog(const runtime::Context& context, kv::Database& db, const kv::Span& span,
                              const std::function<Status(kv::Batch&)>& run) {
  constexpr Duration kPushPatience = 250ms;
  std::set<std::string> skipped;
  kv::Batch read;
  for (;;) {  // each round skips another key
    read.Clear();
    read.lock_timeout = skipped.empty() ? kPushPatience : kPushPatience / 10;
    read.wait = skipped.empty() ? kv::WaitPolicy::kBlock : kv::WaitPolicy::kError;
    std::string start = span.start;
    for (const std::string& key : skipped) read.Scan({std::exchange(start, key + '\0'), key});
    read.Scan({start, span.end});
    const Status status = run(read);
    if (status.ok()) break;
    const auto* const conflict = kv::GetError<kv::LockConflictError>(status);
    if (conflict == nullptr || conflict->locks.empty() || !skipped.insert(conflict->locks[0].key).second) return status;
  }
  auto part = read.responses.begin();
  KvBlock rows = std::move(std::get<kv::ScanResponse>(*part).rows);
  for (const std::string& key : skipped) {
    ASSIGN_OR_RETURN(const CommittedValue committed, ReadCommitted(context, db, key));
    if (committed.value) rows.Append(key, *committed.value);
    rows.AppendBlock(std::get<kv::ScanResponse>(*++part).rows);
  }
  return rows;
}

}  // namespace orrery::sql
