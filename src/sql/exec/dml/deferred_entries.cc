#include "sql/exec/dml/deferred_entries.h"

#include <algorithm>

#include "orrery/kv/api/index_of_key.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

void DeferredEntries::Take(const Table& table, Which which, kv::Batch& batch) {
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
  std::erase_if(batch.requests, [&](const kv::Request& request) {
    if (const auto* put = std::get_if<kv::PutRequest>(&request)) return put->is_entry && take(put->key, &put->value);
    if (const auto* del = std::get_if<kv::DeleteRequest>(&request)) return del->is_entry && take(del->key, nullptr);
    const auto* const unique = std::get_if<kv::ConditionalPutRequest>(&request);
    return which == Which::kAll && unique != nullptr && unique->deletes != 0 && take(unique->key, nullptr);
  });
}

Status DeferredEntries::SendIfFull(const runtime::Context& context, ExecEnv& env, const Table& table) {
  constexpr uint64_t kBytesMax = uint64_t{64} << 20;
  const uint64_t bytes = bytes_.size() + entries_.size() * sizeof(Entry);
  const bool fits = bytes < std::min(kBytesMax, env.memory.free_bytes() / 4) && env.memory.Resize(charged_, bytes).ok();
  return fits ? OkStatus() : Send(context, env, table);
}

Status DeferredEntries::Send(const runtime::Context& context, ExecEnv& env, const Table& table) {
  constexpr size_t kBatchEntries = 65536;  // each batch becomes a file, and few files mean few compactions
  constexpr size_t kBatchBytes = size_t{4} << 20;
  std::vector<Entry> entries = std::exchange(entries_, {});
  std::ranges::sort(entries, [&](const Entry& a, const Entry& b) {
    if (a.head != b.head) return a.head < b.head;
    return std::pair(KeyOf(a), a.offset) < std::pair(KeyOf(b), b.offset);
  });
  kv::Batch batch;
  batch.requests.reserve(std::min(entries.size(), kBatchEntries));
  for (auto next = entries.begin(); next != entries.end();) {
    const std::string_view index = kv::IndexOfKey(KeyOf(*next));
    batch.Clear();
    for (size_t bytes = 0; next != entries.end() && KeyOf(*next).starts_with(index) && bytes < kBatchBytes &&
                           batch.requests.size() < kBatchEntries;
         ++next) {
      constexpr ptrdiff_t kAhead = 16;
      if (entries.end() - next > kAhead) __builtin_prefetch(KeyOf(next[kAhead]).data());
      const std::string_view key = KeyOf(*next);
      const std::string_view value(key.end(), std::max(next->value_bytes, 0));
      next->value_bytes < 0 ? batch.DeleteEntry(key) : batch.PutEntry(key, value);
      bytes += key.size() + value.size();
    }
    RETURN_IF_ERROR(SendKv(context, env, batch, &table));
  }
  bytes_.clear();
  return env.memory.Resize(charged_, 0);
}

}  // namespace orrery::sql
