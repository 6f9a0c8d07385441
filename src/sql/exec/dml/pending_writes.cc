#include "sql/exec/dml/pending_writes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "orrery/base/assert.h"
#include "orrery/base/kv_block.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/seeded_paths.h"

namespace orrery::sql {
namespace {

// Fewer are no load, whatever their order.
constexpr size_t kSortedMin = 1024;

// None: what it finds at its key may be the row's fault, and the first row's that has one is the error.
std::optional<std::string_view> KeyOfBlindWrite(const kv::Request& request) {
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) return put->key;
  if (const auto* del = std::get_if<kv::DeleteRequest>(&request)) return del->key;
  const auto* cput = std::get_if<kv::ConditionalPutRequest>(&request);
  if (cput == nullptr || !cput->expected) return std::nullopt;
  return cput->key;
}

// Null unless it overwrites or deletes a row, without a condition or a move.
const std::string* KeyOfPlainRow(const kv::Request& request) {
  if (const auto* put = std::get_if<kv::PutRequest>(&request))
    return !put->is_entry && put->departures.empty() && put->unless_marked == 0 ? &put->key : nullptr;
  const auto* del = std::get_if<kv::DeleteRequest>(&request);
  return del != nullptr && !del->is_entry && del->departures.empty() ? &del->key : nullptr;
}

struct NewPair {
  std::string_view key;
  std::string_view value;
};
// None: not a row that was not there, nor an entry of one.
std::optional<NewPair> NewPairOf(const kv::Request& request) {
  const auto* put = std::get_if<kv::PutRequest>(&request);
  if (put != nullptr) return put->is_entry ? std::optional(NewPair{put->key, put->value}) : std::nullopt;
  const auto* cput = std::get_if<kv::ConditionalPutRequest>(&request);
  const bool inserts = cput != nullptr && !cput->expected && cput->deletes == 0;
  return inserts ? std::optional(NewPair{cput->key, cput->value}) : std::nullopt;
}

// An INSERT's many rows and their index entries, unless a key occurs twice.
std::optional<kv::BlockWriter> NewPairsOf(const kv::Batch& batch, const Table& table, uint64_t many_rows) {
  if (batch.requests.size() < many_rows || table.family) return std::nullopt;
  kv::BlockWriter pairs;
  for (const kv::Request& request : batch.requests) {
    const std::optional<NewPair> pair = NewPairOf(request);
    if (!pair) return std::nullopt;
    pairs.Add(pair->key, pair->value);
  }
  if (pairs.FindRepeated()) return std::nullopt;
  return pairs;
}

Status InsertBlocks(const runtime::Context& context, ExecEnv& env, const Table& table, kv::BlockWriter& pairs) {
  constexpr size_t kBlockBytesMax = size_t{8} << 20;  // reached only with large values
  for (size_t next = 0; next < pairs.count();) {
    KvBlock block = pairs.BlockAt(next, {.bytes_max = kBlockBytesMax});
    if (env.traffic != nullptr) *env.traffic += {.writes = block.count(), .bytes_written = block.bytes()};
    kv::Batch batch;
    batch.InsertMany(std::move(block));
    RETURN_IF_ERROR(SendInTxn(context, *env.txn, env.lock_timeout, batch, &table));
  }
  return OkStatus();
}

}  // namespace

// Rows come with their entries behind each. By ascending key ranges walk along them, and stores take them in as a load.
void PendingWrites::SortByKey(kv::Batch& batch) {
  if (batch.requests.size() < kSortedMin) return;
  struct Place {
    std::string_view key;
    uint32_t at = 0;
  };
  std::vector<Place> places;
  places.reserve(batch.requests.size());
  for (const kv::Request& request : batch.requests) {
    const std::optional<std::string_view> key = KeyOfBlindWrite(request);
    if (!key) return;
    places.push_back({*key, uint32_t(places.size())});
  }
  // Writes of one key keep their order.
  const auto before = [](const Place& a, const Place& b) { return a.key != b.key ? a.key < b.key : a.at < b.at; };
  if (std::is_sorted(places.begin(), places.end(), before)) return;
  std::sort(places.begin(), places.end(), before);
  std::vector<kv::Request> sorted;
  sorted.reserve(places.size());
  for (const Place& place : places) sorted.push_back(std::move(batch.requests[place.at]));
  batch.requests = std::move(sorted);
}

Status PendingWrites::Send(const runtime::Context& context, ExecEnv& env, const TableWriter& writer, kv::Batch& batch) {
  if (batch.requests.empty()) return OkStatus();
  const uint64_t many_rows = SeededLimit(env.workspace, SeededChoice::kWriteBlocks, kManyRows);
  if (std::optional<kv::BlockWriter> pairs = NewPairsOf(batch, writer.table(), many_rows)) {
    RETURN_IF_ERROR(AwaitAllBlocks(context, *env.txn));
    const uint32_t before = env.txn->CreateSavepoint(kv::SavepointUse::kStatement);
    Status status = InsertBlocks(context, env, writer.table(), *pairs);
    // The error must name the first row with a duplicate key, so the block is undone and the rows are sent in order.
    const bool has_duplicate = kv::GetError<kv::ConditionFailedError>(status) != nullptr;
    if (has_duplicate) status = ToSqlError(env.txn->RollbackTo(context, before, kv::SavepointUse::kStatement));
    env.txn->ReleaseSavepoint(before);
    if (!has_duplicate || !status.ok()) {
      batch.Clear();
      return status;
    }
  }
  SortByKey(batch);
  Status status = SendKv(context, env, batch, &writer.table());
  if (!status.ok()) status = writer.ConvertError(status, batch, env);
  batch.Clear();
  return status;
}

// Moves the writes that may wait out of the batch. Once a batch has any other write, rows are not deferred any more.
void PendingWrites::Collect(const Table& table) {
  has_collected_ = true;
  collected_ = 0;
  const std::string rows_end = ordered::PrefixEnd(table.key_prefix());
  const auto key_of_entry = [&](const kv::Request& request) {
    const auto* const put = std::get_if<kv::PutRequest>(&request);
    const auto* const del = std::get_if<kv::DeleteRequest>(&request);
    const auto* const unique = std::get_if<kv::ConditionalPutRequest>(&request);
    if (put != nullptr) return put->is_entry && put->key >= rows_end ? &put->key : nullptr;
    if (del != nullptr) return del->is_entry && del->key >= rows_end ? &del->key : nullptr;
    const bool deletes = deferred_.unique_deletions && unique != nullptr && unique->deletes != 0;
    return deletes && unique->key >= rows_end ? &unique->key : nullptr;
  };
  const auto may_wait = [&](const kv::Request& request) {
    return KeyOfPlainRow(request) != nullptr || key_of_entry(request) != nullptr;
  };
  deferred_.rows = deferred_.rows && std::ranges::all_of(batch_.requests, may_wait);
  std::erase_if(batch_.requests, [&](const kv::Request& request) {
    const auto* const put = std::get_if<kv::PutRequest>(&request);
    const kv::BlockChange change = put != nullptr ? kv::BlockChange{put->value, put->key_columns} : kv::BlockChange();
    const std::string* const entry = key_of_entry(request);
    if (entry != nullptr) entries_.Add(*entry, change);
    else if (deferred_.rows) rows_.Add(*KeyOfPlainRow(request), change);
    return entry != nullptr || deferred_.rows;
  });
}

StatusOr<bool> PendingWrites::CollectDeletion(ExecState& state, const TableWriter& writer, std::span<const Datum> row) {
  const bool defers = has_collected_ && deferred_.rows && deferred_.unique_deletions && batch_.requests.empty();
  if (!defers || !writer.DeletesByKeys(row)) return false;
  RETURN_IF_ERROR(writer.DeleteKeys(state.expr, row, key_buffer_, [this](std::string_view key, bool is_entry) {
    (is_entry ? entries_ : rows_).Add(key, {});
    bytes_ += key.size();
    ++collected_;
    ++written_;
  }));
  return true;
}

Status PendingWrites::SendRows(const runtime::Context& context, ExecEnv& env, const TableWriter& writer) {
  RETURN_IF_ERROR(rows_.Start(context, env, writer.table(), SortedWrites::LockOrder::kKept));
  if (batch_.requests.empty()) return OkStatus();
  RETURN_IF_ERROR(rows_.Await(context, writer.table()));
  return Send(context, env, writer, batch_);
}

Status PendingWrites::SendEntries(const runtime::Context& context, ExecEnv& env, const Table& table) {
  ORRERY_ASSERT(batch_.requests.empty(), "index entries follow the requests of their rows");
  ORRERY_ASSERT(rows_.empty(), "index entries follow the blocks of their rows");
  const auto order = rows_.has_blocks_in_flight() ? SortedWrites::LockOrder::kKept : SortedWrites::LockOrder::kAny;
  const Status started = entries_.Start(context, env, table, order);
  const Status of_rows = rows_.Await(context, table);
  RETURN_IF_ERROR(entries_.Await(context, table));
  RETURN_IF_ERROR(of_rows);
  RETURN_IF_ERROR(started);
  return env.memory.Resize(charged_, 0);
}

Status PendingWrites::Flush(const runtime::Context& context, ExecEnv& env, const TableWriter& writer) {
  for (kv::Batch& batch : held_) RETURN_IF_ERROR(Send(context, env, writer, batch));
  held_.clear();
  bytes_ = counted_ = 0;
  if (!has_collected_) return Send(context, env, writer, batch_);
  Collect(writer.table());
  RETURN_IF_ERROR(SendRows(context, env, writer));
  return SendEntries(context, env, writer.table());
}

bool PendingWrites::MayDefer(const ExecEnv& env, const TableWriter& writer) {
  return env.hooks == nullptr && !writer.table().descriptor.change && writer.family() == nullptr;
}

Status PendingWrites::FlushRows(ExecState& state, const TableWriter& writer) {
  constexpr uint64_t kEntryBytesMax = uint64_t{64} << 20;
  constexpr size_t kRowsMax = 32'000;
  const auto limit = [&](size_t usual) { return SeededLimit(state.env.workspace, SeededChoice::kWriteBlocks, usual); };
  const bool is_large = has_collected_ || batch_.requests.size() >= limit(kSortedMin);
  if (!is_large || !MayDefer(state.env, writer)) return Flush(state, writer);
  bytes_ = counted_ = 0;
  Collect(writer.table());
  MemoryAccount& memory = state.env.memory;
  const bool entries_fit = entries_.bytes() < std::min(kEntryBytesMax, memory.free_bytes() / 4) &&
                           memory.Resize(charged_, entries_.bytes()).ok();
  if (entries_fit && deferred_.rows && rows_.count() < limit(rows_max_) && rows_.bytes() < kBytesMax) return OkStatus();
  rows_max_ = std::min(2 * rows_max_, kRowsMax);
  RETURN_IF_ERROR(SendRows(*state.context, state.env, writer));
  return entries_fit ? OkStatus() : SendEntries(*state.context, state.env, writer.table());
}

}  // namespace orrery::sql
