// ConcurrentBlocks sends several blocks of rows of one transaction at a time, since each takes a consensus round.
//
// A concurrent block neither moves the read timestamp nor is sent again, so its response only adds to what the
// coordinator knows. Anything else (the first write, a batch that could be buffered, a retry) waits until no block is
// in flight, and then has the coordinator to itself. Blocks that may share keys keep their order (T19, T30).
//
// Blocks that keep the lock order are *tentative*: they fail instead of waiting. The blocks after a failed one are then
// withdrawn, and all are written again one at a time, as are the transaction's later ones.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "orrery/kv/client/block_pipeline.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/sync.h"

namespace orrery::kv {

class TxnCoordinator;

class ConcurrentBlocks final : public BlockPipeline {
 public:
  explicit ConcurrentBlocks(TxnCoordinator& owner);
  ~ConcurrentBlocks();

  // Txn::RunBeside. Thread-safe.
  Status Run(const runtime::Context& context, Batch& batch);

  // The pipeline's tasks only route their requests. All else happens in the task of the transaction's owner.
  Status Start(const runtime::Context& context, KvBlock changes, const Options& options) override;
  Status Await(const runtime::Context& context) override;
  // Waits for the pipeline, unless `next` may overtake it. An error is retained for Await.
  Status Drain(const runtime::Context& context, const Batch* next = nullptr) {
    return started_.empty() ? failure_ : DrainTo(context, next != nullptr && MayOvertake(*next) ? started_.size() : 0);
  }
  // Cancels the pipeline, for a rollback.
  void Abandon();

 private:
  struct Beside;
  struct Started;
  bool MayOvertake(const Batch& batch) const;
  bool OverlapsStarted(const Request& request) const;
  size_t MayPrecede(const Batch& batch, const Options& options) const;
  Status DrainTo(const runtime::Context& context, size_t count);
  Status Withdraw(const runtime::Context& context, const std::vector<std::unique_ptr<Started>>& blocks);
  bool HasSentWrites() const;
  bool MayGoBeside(const Batch& batch) const;
  bool IsClearOfOthers(const Batch& batch) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status BeginBeside(const runtime::Context& context, Batch& batch, Beside& beside);
  Status EndBeside(Batch& batch, Beside& beside, BatchResponse& response);
  Status BeginAlone(const runtime::Context& context, const Beside& beside);
  void EndAlone();
  Status Resend(const runtime::Context& context, Batch& batch, uint32_t first_sequence, const Status& error);

  TxnCoordinator& owner_;
  std::vector<std::unique_ptr<Started>> started_;  // oldest first; empty after a failure
  Status failure_;
  bool has_withdrawn_ = false;
  runtime::Mutex mutex_{"txn.beside"};  // also guards the owner while blocks are in flight
  runtime::CondVar changed_;
  std::map<std::string, std::string, std::less<>> in_flight_ ABSL_GUARDED_BY(mutex_);  // the ends of spans, by start
  size_t wait_to_send_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t wait_to_resend_ ABSL_GUARDED_BY(mutex_) = 0;  // these go first, because they are already numbered
  bool alone_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace orrery::kv
