// The short cut of reads by key outside transactions, most requests of most loads: no latch, no queue, nothing made
// that is not in the answer. What it cannot do at once is left to Execute.
#include <algorithm>

#include "kv/replica/batch_executor.h"
#include "kv/replica/requests/get_all.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {

// What latches are for, without them. The timestamp is chosen here, and under one mutex no write at or below it is
// under way and the read is noted: writes evaluated before are applied, those evaluated later go above it (T7), so what
// the key has at this timestamp does not change while it is looked up. Intents that were there before make MvccGet
// fail, even if they are resolved meanwhile to above the timestamp (T11), and the request goes the whole way. False:
// no answer, and nothing but the note of the read has happened.
bool BatchExecutor::ReadAtOnce(const runtime::Context& context, const BatchRequest& batch, BatchResponse& response) {
  const BatchHeader& header = batch.header;
  if (!IsPlainRead(batch) || !Knob<bool>("eval.reads_without_latches")) return false;
  if (!gate_.lease().IsValidAt(host_.mono_clock().MonoNow()) || !host_.clock().Update(header.now).ok()) return false;
  const Timestamp ts = host_.clock().Now();
  if (!gate_.IsPromised(ts.wall_ns)) return false;  // B29
  RangeGeneration generation;
  {
    const StateLock lock(state_);
    if (lock->retired || !lock->descriptor || header.generation < lock->descriptor->generation) return false;
    if (ts <= lock->applied.gc_threshold || lock->applied.freeze) return false;
    generation = lock->descriptor->generation;
    for (const Request& request : batch.requests) {
      const std::string& key = std::get<GetRequest>(request).key;
      sequencer_.reads(lock).Expect(key);
      if (!lock->descriptor->ContainsKey(key)) return false;  // R1
      if (!sequencer_.concurrency(lock).MayReadAtOnce(key, ts) && !Planted(host_, PlantedBug::kReadsPastLatches))
        return false;
    }
    for (const Request& request : batch.requests)
      sequencer_.reads(lock).AddRead(SpanRef(std::get<GetRequest>(request).key), ts, {});
  }
  eval::OverlappedReads overlapped_reads(context, host_.engine(), batch);
  if (!GetAll(host_, batch, ts, ts, response, &overlapped_reads)) return false;
  const MonoTime now = host_.mono_clock().MonoNow();
  bool stands = gate_.lease().IsValidAt(now);  // T27
  {
    // No latch has kept a split from giving keys away, nor the collector (B52) from its work.
    const StateLock lock(state_);
    stands = stands && lock->descriptor->generation == generation && lock->applied.gc_threshold < ts &&
             !lock->applied.freeze;
    if (stands && header.may_borrow != 0) response.loan = follower_reads_.Lend(lock, batch, now);
  }
  if (!stands) {
    response.responses.clear();
    return false;
  }
  response.ts = response.now = ts;
  return true;
}

}  // namespace orrery::kv
