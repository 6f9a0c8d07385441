// PendingWrites: a data change's writes on their way to KV, in batches. State of one execution; not thread-safe.
#pragma once

#include <utility>
#include <vector>

#include "sql/exec/dml/deferred_entries.h"
#include "sql/exec/dml/table_writer.h"
#include "sql/exec/operator.h"

namespace orrery::sql {

// Writes collected for one KV batch.
class PendingWrites {
 public:
  // Whoever adds to it calls Count afterwards.
  kv::Batch& batch() { return batch_; }
  void Count() {
    for (; counted_ < batch_.requests.size(); ++counted_) bytes_ += BytesOf(batch_.requests[counted_]);
  }
  bool full() const {
    return batch_.requests.size() >= (deferred_.empty() ? 1 : 2) * kRequestsMax || bytes_ >= kBytesMax;
  }
  Status Flush(ExecState& state, const TableWriter& writer) { return Flush(*state.context, state.env, writer); }
  Status Flush(const runtime::Context& context, ExecEnv& env, const TableWriter& writer);
  // Like Flush, but the index entries of a large statement may wait for a later one, which must follow. Until then the
  // statement must not reach the rows that it has changed through those indexes.
  Status FlushRows(ExecState& state, const TableWriter& writer, DeferredEntries::Which which);
  // Keeps what Flush would send, as full batches.
  Status Hold(ExecState& state) {
    if (!full()) return OkStatus();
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

  static size_t BytesOf(const kv::Request& request);
  static void SortByKey(kv::Batch& batch);
  static Status Send(const runtime::Context& context, ExecEnv& env, const TableWriter& writer, kv::Batch& batch);

  std::vector<kv::Batch> held_;
  kv::Batch batch_;
  DeferredEntries deferred_;
  DeferredEntries::Which defers_ = DeferredEntries::Which::kNonUnique;
  size_t bytes_ = 0;
  size_t counted_ = 0;  // requests of batch_ that are in bytes_
  size_t kept_ = 0;     // leading requests of batch_ that FlushRows has left there
  size_t kept_bytes_ = 0;
};

}  // namespace orrery::sql
