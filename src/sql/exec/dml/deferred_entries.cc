#include "sql/exec/dml/deferred_entries.h"

#include <algorithm>

#include "orrery/kv/api/index_of_key.h"
#include "orrery/runtime/scheduler.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

void DeferredEntries::Take(const Table& table, Which which, kv::Batch& batch, size_t first) {
  const std::string rows_end = ordered::PrefixEnd(table.key_prefix());
  const auto take = [&](const std::string& key, const std::string* value) {
    if (key < rows_end) return false;
    uint64_t words[2] = {};
    key.copy(reinterpret_cast<char*>(words), sizeof words);
    const __uint128_t head = __uint128_t{__builtin_bswap64(words[0])} << 64 | __builtin_bswap64(words[1]);
    entries_.push_back({head, bytes_.size(), uint32_t(key.size()), value != nullptr ? int32_t(value->size()) : -1});
    bytes_ += key;
    if (value != nullptr) bytes_ += *value;
    return true;
  };
  const auto taken =
      std::remove_if(batch.requests.begin() + ptrdiff_t(first), batch.requests.end(), [&](const kv::Request& request) {
        if (const auto* put = std::get_if<kv::PutRequest>(&request))
          return put->is_entry && take(put->key, &put->value);
        if (const auto* del = std::get_if<kv::DeleteRequest>(&request)) return del->is_entry && take(del->key, nullptr);
        const auto* const unique = std::get_if<kv::ConditionalPutRequest>(&request);
        return which == Which::kAll && unique != nullptr && unique->deletes != 0 && take(unique->key, nullptr);
      });
  batch.requests.erase(taken, batch.requests.end());
}

Status DeferredEntries::SendIfFull(const runtime::Context& context, ExecEnv& env, const Table& table) {
  constexpr uint64_t kBytesMax = uint64_t{64} << 20;
  const bool fits =
      bytes() < std::min(kBytesMax, env.memory.free_bytes() / 4) && env.memory.Resize(charged_, bytes()).ok();
  return fits ? OkStatus() : Send(context, env, table, OkStatus);
}

void DeferredEntries::FillBatch(std::span<const Entry>& rest, kv::Batch& batch) const {
  constexpr size_t kBatchEntries = 51200;  // each batch becomes a file, and few files mean few compactions
  constexpr size_t kBatchBytes = size_t{4} << 20;
  constexpr size_t kAhead = 16;
  batch.Clear();
  if (rest.empty()) return;
  batch.requests.reserve(std::min(rest.size(), kBatchEntries));
  const std::string_view index = kv::IndexOfKey(KeyOf(rest[0]));
  for (size_t bytes = 0; !rest.empty() && KeyOf(rest[0]).starts_with(index) && bytes < kBatchBytes &&
                         batch.requests.size() < kBatchEntries;
       rest = rest.subspan(1)) {
    if (rest.size() > kAhead) __builtin_prefetch(KeyOf(rest[kAhead]).data());
    const std::string_view key = KeyOf(rest[0]);
    const std::string_view value(key.end(), std::max(rest[0].value_bytes, 0));
    rest[0].value_bytes < 0 ? batch.DeleteEntry(key) : batch.PutEntry(key, value);
    bytes += key.size() + value.size();
  }
}

// Another task prepares each batch while the preceding one is written.
Status DeferredEntries::Send(const runtime::Context& context, ExecEnv& env, const Table& table,
                             absl::FunctionRef<Status()> send_rows) {
  std::vector<Entry> entries = std::exchange(entries_, {});
  const auto is_before = [&](const Entry& a, const Entry& b) {
    if (a.head != b.head) return a.head < b.head;
    return std::pair(KeyOf(a), a.offset) < std::pair(KeyOf(b), b.offset);
  };
  std::span<const Entry> rest = entries;
  kv::Batch batch, next;
  for (bool is_first = true; is_first || !batch.requests.empty(); is_first = false) {
    runtime::TaskGroup group(context, "index entries");
    group.Spawn({.name = "index entries"}, [&](const runtime::Context&) {
      if (is_first) std::ranges::sort(entries, is_before);
      FillBatch(rest, next);
      return OkStatus();
    });
    const Status sent = is_first ? send_rows() : SendKv(context, env, batch, &table);
    RETURN_IF_ERROR(group.Join());
    RETURN_IF_ERROR(sent);
    RETURN_IF_ERROR(context.Check());
    std::swap(batch, next);
  }
  bytes_.clear();
  return env.memory.Resize(charged_, 0);
}

}  // namespace orrery::sql
