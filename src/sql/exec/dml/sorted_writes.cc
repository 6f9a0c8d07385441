#include "sql/exec/dml/sorted_writes.h"

#include <algorithm>
#include <utility>

#include "orrery/kv/client/block_pipeline.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/operator.h"

namespace orrery::sql {
namespace {

constexpr size_t kChangesOfBlockMin = 512;     // fewer may fit into the transaction's write buffer
constexpr size_t kChangesOfBlockMax = 36'000;  // each block becomes a file, and few files mean few compactions
constexpr size_t kChangeBytesOfBlockMax = size_t{4} << 20;
constexpr size_t kRowBlocksInFlightMax = 4;
constexpr size_t kEntryBlocksInFlightMax = 8;  // these are all ready at the same time

// SendKv takes locks for these entries.
bool LocksExclusionEntries(const kv::Txn& txn, const Table& table) {
  return txn.isolation() == kv::IsolationLevel::kSerializable &&
         std::ranges::any_of(table.indexes, [](const Table::Index& index) { return index.descriptor.is_exclusion(); });
}

}  // namespace

Status SortedWrites::Send(const runtime::Context& context, ExecEnv& env, const Table& table, KvBlock block,
                          LockOrder order) {
  kv::BlockPipeline* const pipeline = env.txn->pipeline();
  const size_t changes_min = SeededLimit(env.workspace, SeededChoice::kWriteBlocks, kChangesOfBlockMin);
  if (pipeline != nullptr && block.count() >= changes_min && !LocksExclusionEntries(*env.txn, table)) {
    pipeline_ = pipeline;
    if (env.traffic != nullptr) *env.traffic += {.writes = block.count(), .bytes_written = block.bytes()};
    const size_t in_flight_max = of_ == Of::kRows ? kRowBlocksInFlightMax : kEntryBlocksInFlightMax;
    const kv::BlockPipeline::Options options{in_flight_max, env.lock_timeout, order == LockOrder::kKept};
    return ToSqlError(pipeline->Start(context, std::move(block), options), &table);
  }
  kv::Batch batch;
  batch.requests.reserve(block.count());
  for (auto pair = block.Begin(); pair.Next();) {
    const kv::BlockChange change = kv::DecodeBlockChange(pair.value());
    if (of_ == Of::kRows) {
      change.value ? batch.Put(pair.key(), *change.value, change.key_columns) : batch.Delete(pair.key());
    } else {
      change.value ? batch.PutEntry(pair.key(), *change.value) : batch.DeleteEntry(pair.key());
    }
  }
  return SendKv(context, env, batch, &table);
}

Status SortedWrites::Start(const runtime::Context& context, ExecEnv& env, const Table& table, LockOrder order) {
  const size_t changes_max = SeededLimit(env.workspace, SeededChoice::kWriteBlocks, kChangesOfBlockMax, count());
  Status status;
  for (size_t next = 0; next < count() && status.ok();) {
    status = Send(context, env, table, writes_.BlockAt(next, {changes_max, kChangeBytesOfBlockMax}), order);
    if (status.ok()) status = context.Check();
  }
  writes_.Clear();
  return status;
}

Status SortedWrites::Await(const runtime::Context& context, const Table& table) {
  return pipeline_ == nullptr ? OkStatus() : ToSqlError(std::exchange(pipeline_, nullptr)->Await(context), &table);
}

Status AwaitAllBlocks(const runtime::Context& context, kv::Txn& txn) {
  kv::BlockPipeline* const pipeline = txn.pipeline();
  return pipeline == nullptr ? OkStatus() : ToSqlError(pipeline->Await(context));
}

}  // namespace orrery::sql
