// ConcurrentBlocks sends several blocks of rows of one transaction at a time, since each takes a consensus round.
//
// A concurrent block neither moves the read timestamp nor is sent again, so its response only adds to what the
// coordinator knows. Anything else (the first write, a batch that could be buffered, a retry) waits until no block is
// in flight. Blocks that may share keys keep their order (T19, T30).
//
// Blocks that keep the lock order are *tentative*: they fail instead of waiting. The blocks after a failed one are then
// withdrawn, and all are written again one at a time, as are the transaction's later ones.
//
// Not thread-safe. The pipeline's tasks only route their requests; all else happens in the task of the transaction.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "orrery/kv/client/block_pipeline.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {

struct SentBlock {
  Batch batch;  // with one request
  Span span;
  uint32_t sequence = 0;
};

// What the pipeline needs of its transaction.
class BlockOwner {
 public:
  // Whether the transaction has a record, and no write waits in its buffer.
  virtual bool HasSentWrites() const = 0;
  // Whether a plain read leaves the read timestamp where it is, whatever it meets.
  virtual bool MayReadPastBlocks() const = 0;
  virtual Status Run(const runtime::Context& context, Batch& batch) = 0;
  // Tracks the block's locks and numbers it. Returns the header to send it with.
  virtual StatusOr<BatchHeader> BeginBlock(const Batch& batch) = 0;
  // Records the response, and returns its error. ResendBlock or VoidBlocks must follow an error.
  virtual Status EndBlock(const Batch& batch, const BatchResponse& response) = 0;
  // These two require that no block is in flight. The first handles the error as Run would.
  virtual Status ResendBlock(const runtime::Context& context, SentBlock& block, const Status& error) = 0;
  // Acts as a rollback to a savepoint would (T30). The first block keeps its locks, because they are in order.
  virtual Status VoidBlocks(const runtime::Context& context, std::span<const SentBlock* const> blocks) = 0;

 protected:
  ~BlockOwner() = default;
};

class ConcurrentBlocks final : public BlockPipeline {
 public:
  ConcurrentBlocks(BlockOwner& owner, DistSender& sender, PlantedBug planted);
  ~ConcurrentBlocks();

  Status Start(const runtime::Context& context, KvBlock pairs, const Options& options) override;
  Status Await(const runtime::Context& context) override;
  // Waits for the pipeline, unless `next` may overtake it. An error is retained for Await.
  Status Drain(const runtime::Context& context, const Batch* next = nullptr) {
    return started_.empty() ? failure_ : DrainTo(context, next != nullptr && MayOvertake(*next) ? started_.size() : 0);
  }
  // Cancels the blocks with later sequence numbers, for a rollback.
  void AbandonAfter(uint32_t sequence);

 private:
  struct Started;
  bool MayOvertake(const Batch& batch) const;
  size_t CountAfterOverlap(const Request& request) const;
  size_t MayPrecede(const Request& block, const Options& options) const;
  Status DrainTo(const runtime::Context& context, size_t count);

  BlockOwner& owner_;
  DistSender& sender_;
  const PlantedBug planted_;
  std::vector<std::unique_ptr<Started>> started_;  // oldest first; empty after a failure
  Status failure_;
  bool has_withdrawn_ = false;
};

}  // namespace orrery::kv
