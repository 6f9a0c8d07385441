// A queue in a table: locks of which some are wanted, whoever has the others, and those that are left when a job was
// taken.
#include <algorithm>

#include "kv/replica/batch_executor.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

// SKIP LOCKED with a limit of keys: many may be next, and the first that are free are wanted.
bool BatchExecutor::WantsSomeOf(const BatchRequest& batch) {
  const BatchHeader& header = batch.header;
  if (header.wait != WaitPolicy::kSkip || header.max_keys == 0 || !header.txn || batch.requests.size() < 2)
    return false;
  const auto is_lock = [](const Request& request) {
    const auto* get = std::get_if<GetRequest>(&request);
    return get && get->lock != LockStrength::kNone;
  };
  // With the first lock on disk comes the transaction's record.
  const bool has_record = std::holds_alternative<HeartbeatTxnRequest>(batch.requests.back());
  return batch.requests.size() > (has_record ? 2 : 1) &&
         std::all_of(batch.requests.begin(), batch.requests.end() - (has_record ? 1 : 0), is_lock);
}

// The workers of a queue all begin at its head, so each meets the jobs of most others. Keys that are seen to be taken
// cost a look; the others are locked as if each had been asked for alone.
BatchResponse BatchExecutor::TakeFirstFree(const runtime::Context& context, const BatchRequest& batch) {
  const bool has_record = std::holds_alternative<HeartbeatTxnRequest>(batch.requests.back());
  const size_t count = batch.requests.size() - (has_record ? 1 : 0);
  BatchResponse out;
  out.responses.assign(count, GetResponse{});
  if (has_record) out.responses.emplace_back(EmptyResponse{});
  BatchRequest one{batch.header, {}};
  one.header.max_keys = 0;
  uint64_t wanted = batch.header.max_keys;
  bool was_asked = false;
  for (size_t i = 0; i < count && wanted > 0; ++i) {
    const auto& get = std::get<GetRequest>(batch.requests[i]);
    // One is asked for in any case: the answer says that this is the leaseholder, and how the transaction stands.
    if ((was_asked || i + 1 < count) && IsTaken(batch.header, get.key, get.lock)) continue;
    one.requests = {get};
    if (has_record && !was_asked) one.requests.emplace_back(HeartbeatTxnRequest{});
    one.header.txn->meta.sequence = batch.header.txn->meta.sequence + uint32_t(i);
    BatchResponse response = Send(context, one);
    if (response.error || response.responses.empty()) return response;
    was_asked = true;
    one.header.can_forward_read = 0;  // it has read this key
    const auto* found = std::get_if<GetResponse>(&response.responses[0]);
    if (found && found->value) --wanted;
    out.responses[i] = std::move(response.responses[0]);
    if (out.txn && response.txn) {
      response.txn->meta.write_ts.Forward(out.txn->meta.write_ts);
      response.txn->read_ts.Forward(out.txn->read_ts);
    }
    out.txn = std::move(response.txn);
    out.now = response.now;
    if (!response.descriptors.empty()) out.descriptors = std::move(response.descriptors);
  }
  return out;
}

// Whether another transaction, which is at work, holds the key or is about to, as far as can be seen without waiting.
bool BatchExecutor::IsTaken(const BatchHeader& header, const std::string& key, LockStrength strength) {
  eval::RangeView view;
  std::optional<LockWait> wait;
  {
    const StateLock lock(state_);
    // Most holders have just begun: whatever had become of a record on this range, the lock table would have heard.
    const TxnMeta* const holder = sequencer_.concurrency(lock).UnheardHolder(header.txn->meta, key, strength);
    if (holder && lock->descriptor && lock->descriptor->ContainsKey(holder->anchor_key) &&
        holder->min_ts > lock->lease.start &&
        holder->min_ts.wall_ns + KnobTime("replica.young_transaction_age").count() > host_.clock().Peek().wall_ns) {
      return true;
    }
    view.range = lock->descriptor;
    wait = sequencer_.concurrency(lock).WouldWaitAt(header.txn->meta, key, strength);
  }
  if (wait && wait->is_claim) return true;
  if (!view.range) return false;
  view.now = host_.clock().Peek();
  view.record_mark = [this](std::string_view id) {
    const StateLock lock(state_);
    return sequencer_.reads(lock).GetRecordMark(id);
  };
  const auto is_at_work = [&](const TxnMeta& holder) {
    const auto at_work = eval::IsAtWork(host_.engine(), view, holder);
    return at_work.ok() && *at_work;
  };
  if (wait) return is_at_work(wait->holder);
  const Status on_disk = storage::MvccCheckForConflicts(host_.engine(), key, &header.txn->meta, strength);
  const auto* held = on_disk.payload<storage::LockConflictError>();
  return held && is_at_work(held->locks[0].txn);
}

// Of a transaction that commits now: rows it has locked, and found that they are not what it was looking for any more.
// The commit takes such locks out of this range's memory; any others would have to be resolved.
bool BatchExecutor::AreInMemoryHere(const std::vector<std::string_view>& locked) const {
  if (locked.empty()) return true;
  const auto here = state_.descriptor();
  return here && std::all_of(locked.begin(), locked.end(), [&](std::string_view key) {
           return here->ContainsKey(key) &&
                  storage::MvccCheckForConflicts(host_.engine(), key, nullptr, LockStrength::kExclusive).ok();
         });
}

}  // namespace orrery::kv
