// What a TxnCoordinator does for the blocks of its pipeline (concurrent_blocks.h).
#include <utility>

#include "kv/client/txn_coordinator.h"

namespace orrery::kv {

StatusOr<BatchHeader> TxnCoordinator::BeginBlock(const Batch& batch) {
  env_.CheckPriority(priority_, batch);
  RETURN_IF_ERROR(CheckUsable());
  TrackLocks(batch);
  BatchHeader header = request_.header;
  SetLimits(batch, header);
  header.txn->meta.sequence = ++last_sequence_;
  header.can_forward_read = 0;
  return header;
}

Status TxnCoordinator::EndBlock(const Batch& batch, const BatchResponse& response) {
  TakeTxn(response);
  if (response.error) return ToStatus(*response.error);
  NoteReads(batch.requests, response.responses);
  buffer_.NoteSent(batch.requests);
  checks_.NoteWritten(batch.requests, last_sequence_);
  return OkStatus();
}

// The block keeps its sequence number, because it is the same write (T19).
Status TxnCoordinator::ResendBlock(const runtime::Context& context, SentBlock& block, const Status& error) {
  if (const Status usable = CheckUsable(); !usable.ok()) {
    if (state_ != State::kFailed) return usable;
    // A lost response leaves no doubt here, because the block can only be rolled back.
    return error.code() == Code::kAmbiguous ? LostWriteError(context, txn(), error) : error;
  }
  BatchResponse response;
  Status status = error.code() == Code::kAmbiguous ? context.Check() : Recover(context, error);
  if (status.ok()) {
    request_.requests.swap(block.batch.requests);
    SetLimits(block.batch, request_.header);
    txn().meta.sequence = block.sequence;
    status = SendAndRecover(context, DistSender::Pieces::kMany, response);
    request_.requests.swap(block.batch.requests);
  }
  return FinishSend(context, block.batch, block.sequence, std::move(status), response);
}

Status TxnCoordinator::VoidBlocks(const runtime::Context& context, std::span<const SentBlock* const> blocks) {
  BatchRequest release;
  rewritten_ = {blocks.front()->sequence, last_sequence_};
  for (const SentBlock* block : blocks) {
    const SequenceRange sequences{block->sequence, block->sequence};
    std::erase(write_sequences_, block->sequence);
    txn().ignored.push_back(sequences);
    if (block != blocks.front()) release.requests.emplace_back(GiveBackRequest(txn().meta, block->span, sequences));
  }
  // An error fails the statement, which must not wait while it may hold later locks.
  Status released = SendGivenBack(context, env_.sender, std::move(release));
  if (state_ == State::kFailed) return failed_with_;  // by a read that has overtaken the blocks
  if (!released.ok()) RETURN_IF_ERROR(context.Check());
  return released;
}

}  // namespace orrery::kv
