// PendingWrites: a data change's writes on their way to KV, in batches. State of one execution; not thread-safe.
#pragma once

#include <concepts>
#include <utility>
#include <vector>

#include "orrery/sql/exec/seeded_paths.h"
#include "sql/exec/dml/sorted_writes.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

// Writes collected for one KV batch.
class PendingWrites {
 public:
  // What FlushRows may retain, in addition to the entries of indexes that are not unique.
  struct Deferred {
    bool rows = false;              // changed and deleted ones; Await must then follow an error
    bool unique_deletions = false;  // correct if the statement inserts no unique keys
  };
  PendingWrites() = default;
  explicit PendingWrites(Deferred deferred) : deferred_(deferred) {}

  // The caller must call FinishRow after adding a row's writes.
  kv::Batch& batch() { return batch_; }
  // Calls `send`, which flushes or holds the batch, if the row has filled it. One row can have thousands of index
  // entries, so those of a whole input batch may not fit in memory or in a command.
  template <std::invocable Sender>
  Status FinishRow(const ExecEnv& env, const Sender& send) {
    for (; counted_ < batch_.requests.size(); ++counted_, ++written_)
      bytes_ += kv::WriteSizeOf(batch_.requests[counted_]).bytes;
    return full(env) ? send() : OkStatus();
  }
  // Once a DELETE has proved large, its keys are collected without requests. False: the row must be deleted through
  // batch(), and nothing was done.
  StatusOr<bool> CollectDeletion(ExecState& state, const TableWriter& writer, std::span<const Datum> row);
  bool full(const ExecEnv& env) const {
    const size_t requests_max = deferred_.rows ? kCollectedAtOnce : (entries_.empty() ? 1 : 2) * kRequestsMax;
    return batch_.requests.size() + collected_ >=
               SeededLimit(env.workspace, SeededChoice::kWriteBlocks, requests_max, written_) ||
           bytes_ >= kBytesMax;
  }
  Status Flush(ExecState& state, const TableWriter& writer) { return Flush(*state.context, state.env, writer); }
  Status Flush(const runtime::Context& context, ExecEnv& env, const TableWriter& writer);
  // Like Flush, but the index entries of a large statement may wait for a later one, which must follow. Until then the
  // statement must not reach the rows that it has changed through those indexes.
  Status FlushRows(ExecState& state, const TableWriter& writer);
  // Whether FlushRows ever differs from Flush.
  static bool MayDefer(const ExecEnv& env, const TableWriter& writer);
  // Waits for the rows that FlushRows has left in flight.
  Status Await(const runtime::Context& context, const Table& table) { return rows_.Await(context, table); }
  // Keeps what Flush would send, as full batches.
  Status Hold(ExecState& state) {
    if (!full(state.env)) return OkStatus();
    RETURN_IF_ERROR(state.Charge(bytes_ + batch_.requests.size() * sizeof(kv::Request)));
    held_.push_back(std::exchange(batch_, {}));
    bytes_ = 0;
    counted_ = 0;
    return OkStatus();
  }

 private:
  // Enough for a command that stores take in as a load (docs/design/bulk_load.md).
  static constexpr size_t kRequestsMax = 16384;
  static constexpr size_t kBytesMax = size_t{4} << 20;
  static constexpr size_t kCollectedAtOnce = 1024;  // these requests stay in the CPU's cache

  static void SortByKey(kv::Batch& batch);
  static Status Send(const runtime::Context& context, ExecEnv& env, const TableWriter& writer, kv::Batch& batch);
  Status SendRows(const runtime::Context& context, ExecEnv& env, const TableWriter& writer);
  Status SendEntries(const runtime::Context& context, ExecEnv& env, const Table& table);
  void Collect(const Table& table);

  std::vector<kv::Batch> held_;
  kv::Batch batch_;
  Deferred deferred_;
  SortedWrites rows_{SortedWrites::Of::kRows};  // these precede batch_
  SortedWrites entries_{SortedWrites::Of::kEntries};
  size_t rows_max_ = 10'000;  // the first block is small, so that the leaseholder starts early
  uint64_t charged_ = 0;      // for entries_
  bool has_collected_ = false;
  std::string key_buffer_;
  size_t collected_ = 0;  // keys, by CollectDeletion since the last Collect
  size_t written_ = 0;    // keys, since the statement began
  size_t bytes_ = 0;
  size_t counted_ = 0;  // requests of batch_ that are in bytes_
};

}  // namespace orrery::sql
