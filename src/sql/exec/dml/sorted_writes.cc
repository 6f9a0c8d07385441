#include "sql/exec/dml/sorted_writes.h"

#include <algorithm>
#include <array>
#include <utility>

#include "boost/sort/pdqsort/pdqsort.hpp"
#include "orrery/kv/api/index_of_key.h"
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

void SortedWrites::Add(std::string_view key, const kv::BlockChange& change) {
  std::array<uint64_t, 2> words = {};
  key.copy(reinterpret_cast<char*>(words.data()), sizeof words);
  const __uint128_t head = __uint128_t{__builtin_bswap64(words[0])} << 64 | __builtin_bswap64(words[1]);
  const size_t offset = bytes_.size();
  kv::EncodeBlockChange(change, bytes_.append(key));
  writes_.push_back({head, offset, uint32_t(key.size()), uint32_t(bytes_.size() - offset - key.size())});
}

void SortedWrites::Sort() {
  const auto is_before = [&](const Write& a, const Write& b) {
    if (a.head != b.head) return a.head < b.head;
    return std::pair(KeyOf(a), a.offset) < std::pair(KeyOf(b), b.offset);
  };
  if (!std::ranges::is_sorted(writes_, is_before))
    boost::sort::pdqsort_branchless(writes_.data(), writes_.data() + writes_.size(), is_before);
}

// A block has keys of one index. Blocks are of equal size, so that the last is not too small to be ingested.
KvBlock SortedWrites::TakeBlock(std::span<const Write>& rest, size_t changes_max) const {
  constexpr size_t kAhead = 16;
  const std::string_view index = kv::IndexOfKey(KeyOf(rest[0]));
  const auto is_of_index = [&](const Write& write) { return KeyOf(write).starts_with(index); };
  const auto left = size_t(std::ranges::partition_point(rest, is_of_index) - rest.begin());
  const size_t count = left / ((left + changes_max - 1) / changes_max);
  KvBlock block;
  for (size_t i = 0; i < count && block.bytes() < kChangeBytesOfBlockMax; ++i, rest = rest.subspan(1)) {
    if (rest.size() > kAhead) __builtin_prefetch(KeyOf(rest[kAhead]).data());
    const std::string_view key = KeyOf(rest[0]);
    const bool is_replaced = rest.size() > 1 && rest[1].head == rest[0].head && KeyOf(rest[1]) == key;
    if (!is_replaced) block.Append(key, {key.end(), rest[0].change_bytes});
  }
  return block;
}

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
  Sort();
  const size_t changes_max = SeededLimit(env.workspace, SeededChoice::kWriteBlocks, kChangesOfBlockMax, writes_.size());
  Status status;
  for (std::span<const Write> rest = writes_; !rest.empty() && status.ok();) {
    status = Send(context, env, table, TakeBlock(rest, changes_max), order);
    if (status.ok()) status = context.Check();
  }
  writes_.clear();
  bytes_.clear();
  return status;
}

Status SortedWrites::Await(const runtime::Context& context, const Table& table) {
  return pipeline_ == nullptr ? OkStatus() : ToSqlError(std::exchange(pipeline_, nullptr)->Await(context), &table);
}

}  // namespace orrery::sql
