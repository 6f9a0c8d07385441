#include "sql/exec/dml/pending_writes.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "orrery/base/kv_block.h"
#include "orrery/kv/api/errors.h"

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

struct NewPair {
  std::string_view key;
  std::string_view value;
};
// None: not a row that was not there, nor an entry of one.
std::optional<NewPair> NewPairOf(const kv::Request& request, std::string_view rows) {
  const auto* put = std::get_if<kv::PutRequest>(&request);
  if (put != nullptr) return put->is_entry ? std::optional(NewPair{put->key, put->value}) : std::nullopt;
  const auto* cput = std::get_if<kv::ConditionalPutRequest>(&request);
  const bool inserts = cput != nullptr && !cput->expected && cput->deletes == 0 && cput->key.starts_with(rows);
  return inserts ? std::optional(NewPair{cput->key, cput->value}) : std::nullopt;
}

// An INSERT's many rows as a block, if nothing but the rows' own keys can be taken.
std::optional<KvBlock> BlockOf(const kv::Batch& batch, const Table& table) {
  if (batch.requests.size() < kManyRows || table.family) return std::nullopt;
  std::vector<NewPair> pairs;
  pairs.reserve(batch.requests.size());
  for (const kv::Request& request : batch.requests) {
    const std::optional<NewPair> pair = NewPairOf(request, table.key_prefix());
    if (!pair) return std::nullopt;
    pairs.push_back(*pair);
  }
  const auto before = [](const NewPair& a, const NewPair& b) { return a.key < b.key; };
  if (!std::is_sorted(pairs.begin(), pairs.end(), before)) std::sort(pairs.begin(), pairs.end(), before);
  const auto is_same = [](const NewPair& a, const NewPair& b) { return a.key == b.key; };
  if (std::adjacent_find(pairs.begin(), pairs.end(), is_same) != pairs.end()) return std::nullopt;
  KvBlock block;
  for (const NewPair& pair : pairs) block.Append(pair.key, pair.value);
  return block;
}

}  // namespace

size_t PendingWrites::BytesOf(const kv::Request& request) {
  if (const auto* insert = std::get_if<kv::ConditionalPutRequest>(&request)) {
    return insert->key.size() + insert->value.size();
  }
  if (const auto* put = std::get_if<kv::PutRequest>(&request)) return put->key.size() + put->value.size();
  const auto* del = std::get_if<kv::DeleteRequest>(&request);
  return del != nullptr ? del->key.size() : 0;
}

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
  if (std::optional<KvBlock> rows = BlockOf(batch, writer.table())) {
    Traffic* const traffic = env.traffic;
    if (traffic != nullptr) *traffic += {.writes = rows->count(), .bytes_written = rows->bytes()};
    const Status status = InsertRows(context, *env.txn, env.lock_timeout, writer.table(), std::move(*rows));
    // Of several keys that are taken the first row's is the error: it is found row by row.
    if (kv::GetError<kv::ConditionFailedError>(status) == nullptr) {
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

Status PendingWrites::Flush(const runtime::Context& context, ExecEnv& env, const TableWriter& writer) {
  for (kv::Batch& batch : held_) RETURN_IF_ERROR(Send(context, env, writer, batch));
  held_.clear();
  bytes_ = counted_ = 0;
  kept_bytes_ = kept_ = 0;
  if (deferred_.empty()) return Send(context, env, writer, batch_);
  deferred_.Take(writer.table(), defers_, batch_, 0);
  return deferred_.Send(context, env, writer.table(), [&] { return Send(context, env, writer, batch_); });
}

Status PendingWrites::FlushRows(ExecState& state, const TableWriter& writer, DeferredEntries::Which which) {
  const bool is_large = !deferred_.empty() || batch_.requests.size() >= kSortedMin;
  if (!is_large || state.env.hooks != nullptr || writer.table().descriptor.change || writer.family() != nullptr)
    return Flush(state, writer);
  bytes_ = std::exchange(kept_bytes_, 0);
  counted_ = std::exchange(kept_, 0);
  defers_ = which;
  deferred_.Take(writer.table(), which, batch_, counted_);
  // Without their entries the deleted rows may be a small batch, and each batch becomes a file.
  Count();
  if (which == DeferredEntries::Which::kAll && batch_.requests.size() < kRequestsMax * 3 / 2 && !full() &&
      deferred_.uncharged_bytes() < 2 * kBytesMax) {
    kept_ = counted_;
    kept_bytes_ = bytes_;
    return OkStatus();  // entries must not be written before their rows
  }
  bytes_ = counted_ = 0;
  RETURN_IF_ERROR(Send(*state.context, state.env, writer, batch_));
  return deferred_.SendIfFull(*state.context, state.env, writer.table());
}

}  // namespace orrery::sql
