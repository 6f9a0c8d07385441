#include "sql/exec/dml/ordered_locks.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <string_view>

#include "orrery/kv/api/index_of_key.h"
#include "orrery/sql/exec/kv_errors.h"
#include "sql/exec/dml/sorted_writes.h"

namespace orrery::sql {
namespace {

bool AscendInOneTable(std::span<const kv::Request> locks) {
  const auto key_of = [](const kv::Request& lock) -> std::string_view { return std::get<kv::GetRequest>(lock).key; };
  return std::ranges::is_sorted(locks, {}, key_of) &&
         kv::IndexOfKey(key_of(locks.front())) == kv::IndexOfKey(key_of(locks.back()));
}

// Returns false, and holds none of the new locks, if it would have to wait.
StatusOr<bool> TryToLockAll(const ExecState& state, const Table& table, kv::Batch& batch) {
  kv::Txn& txn = *state.env.txn;
  RETURN_IF_ERROR(AwaitAllBlocks(*state.context, txn));
  const uint32_t before = txn.CreateSavepoint(kv::SavepointUse::kClient);
  batch.wait = kv::WaitPolicy::kError;
  Status status = state.RunKv(batch, &table);
  batch.wait = kv::WaitPolicy::kBlock;
  const bool has_conflict = status.sqlstate() == "55P03";
  if (has_conflict) status = ToSqlError(txn.RollbackTo(*state.context, before, kv::SavepointUse::kClient));
  txn.ReleaseSavepoint(before);
  RETURN_IF_ERROR(status);
  return !has_conflict;
}

}  // namespace

Status LockInOrder(const ExecState& state, const Table& table, kv::Batch& batch) {
  if (batch.wait != kv::WaitPolicy::kBlock || batch.requests.empty() || AscendInOneTable(batch.requests))
    return state.RunKv(batch, &table);
  ASSIGN_OR_RETURN(const bool has_all, TryToLockAll(state, table, batch));
  if (has_all) return OkStatus();
  batch.responses.clear();
  const std::span<const kv::Request> locks = batch.requests;
  for (const auto half : {locks.first(locks.size() / 2), locks.subspan(locks.size() / 2)}) {
    kv::Batch part;
    part.requests.assign(half.begin(), half.end());
    RETURN_IF_ERROR(LockInOrder(state, table, part));
    std::ranges::move(part.responses, std::back_inserter(batch.responses));
  }
  return OkStatus();
}

}  // namespace orrery::sql
