// DeferredEntries collects the index entries of many batches of one statement and writes them in key order. The
// entries of a single batch are scattered over the whole index, which costs a seek for each. Not thread-safe.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

class DeferredEntries {
 public:
  // kAll takes deletions of unique entries as well. That is right if the statement inserts no unique keys.
  enum class Which : uint8_t { kNonUnique, kAll };

  bool empty() const { return entries_.empty(); }
  uint64_t bytes() const { return bytes_.size() + entries_.size() * sizeof(Entry); }
  uint64_t uncharged_bytes() const { return bytes() - charged_; }
  // Moves the index entries out of the batch, which has none before `first`.
  void Take(const Table& table, Which which, kv::Batch& batch, size_t first);
  // Both require that the entries' rows have been written, at the latest by `send_rows`.
  // Writes of one key keep their order.
  Status Send(const runtime::Context& context, ExecEnv& env, const Table& table, absl::FunctionRef<Status()> send_rows);
  Status SendIfFull(const runtime::Context& context, ExecEnv& env, const Table& table);

 private:
  struct Entry {
    __uint128_t head;  // the key's first bytes, which decide most comparisons
    size_t offset;     // in bytes_, of the key and then the value
    uint32_t key_bytes;
    int32_t value_bytes;  // negative for a deletion
  };
  std::string_view KeyOf(const Entry& entry) const { return {bytes_.data() + entry.offset, entry.key_bytes}; }
  void FillBatch(std::span<const Entry>& rest, kv::Batch& batch) const;

  std::string bytes_;
  std::vector<Entry> entries_;
  uint64_t charged_ = 0;
};

}  // namespace orrery::sql
