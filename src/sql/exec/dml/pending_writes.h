// PendingWrites: a data change's writes on their way to KV, in batches. State of one execution; not thread-safe.
#pragma once

#include <utility>
#include <vector>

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
  bool full() const { return batch_.requests.size() >= kRequestsMax || bytes_ >= kBytesMax; }
  Status Flush(ExecState& state, const TableWriter& writer) {
    for (kv::Batch& batch : held_) RETURN_IF_ERROR(Send(state, writer, batch));
    held_.clear();
    bytes_ = 0;
    counted_ = 0;
    return Send(state, writer, batch_);
  }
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
  static Status Send(ExecState& state, const TableWriter& writer, kv::Batch& batch);

  std::vector<kv::Batch> held_;
  kv::Batch batch_;
  size_t bytes_ = 0;
  size_t counted_ = 0;  // requests of batch_ that are in bytes_
};

}  // namespace orrery::sql
