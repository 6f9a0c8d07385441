#include "kv/replica/proposal.h"

#include <algorithm>

#include "kv/replica/eval/latch_set.h"
#include "orrery/kv/api/seen_rows.h"

namespace orrery::kv {

RequestStorage::RequestStorage(const BatchRequest& batch) : copies(HasWrites(batch)) {
  if (copies && batch.header.txn) txn = batch.header.txn->meta;
}

std::string_view RequestStorage::Copy(std::string_view bytes, std::string_view more) {
  const size_t total = bytes.size() + more.size();
  if (total > block_left) {
    // Most batches fit into the first block; many keys share later ones.
    const size_t size = std::max<size_t>(total, blocks.empty() ? 256 : 16 * 1024);
    blocks.push_back(std::make_unique_for_overwrite<char[]>(size));
    block_at = blocks.back().get();
    block_left = size;
  }
  const std::string_view copy(block_at, total);
  block_at = std::copy(more.begin(), more.end(), std::copy(bytes.begin(), bytes.end(), block_at));
  block_left -= total;
  return copy;
}

PendingRequest::PendingRequest(const BatchRequest& batch, Timestamp ts, const RangeDescriptor& descriptor,
                               EndTxnLatches end_latches, Timestamp writes_from, PlantedBug planted)
    : RequestStorage(batch),
      Admission(eval::LatchSet::Of(batch, descriptor, {ts, end_latches, writes_from, planted}, *this)),
      lock_timeout(int64_t(std::min<uint64_t>(batch.header.lock_timeout_ns, INT64_MAX))),
      to_look_at(WantsSeenRow(batch) ? &batch : nullptr) {}

std::shared_ptr<PendingRequest> NewPendingRequest(const BatchRequest& batch, Timestamp ts,
                                                  const RangeDescriptor& descriptor, EndTxnLatches end_latches,
                                                  Timestamp writes_from, PlantedBug planted) {
  return std::make_shared<PendingRequest>(batch, ts, descriptor, end_latches, writes_from, planted);
}

}  // namespace orrery::kv
