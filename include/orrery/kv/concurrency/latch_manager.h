// LatchManager: keeps requests whose spans conflict from being evaluated at the same time, first come first
// served. Points are found in an ordered tree; spans (few at a time) by walking their list.
//
// Invariant: a request waits only for requests that entered before it, so latches never deadlock.
// Pure, not thread-safe (admission.h).
#pragma once

#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/kv/concurrency/admission.h"

namespace orrery::kv {

class LatchManager {
 public:
  // Enters all latches of the request. True: granted now. False: the request is among the woken of a later
  // Release. Precondition: it has a sequence, which no other request here has, and no latches.
  bool Acquire(Admission& request);
  // Takes the latches out, granted or not, and wakes whom nothing keeps any more.
  void Release(Admission& request, Woken& woken);
  // The requests it still waits for; empty once granted.
  const absl::InlinedVector<Admission*, 2>& Blockers(const Admission& request) const { return request.blockers_; }
  // Whether one of them is another transaction's that locks or writes the key, in the way of a lock of that strength.
  static bool IsBeingLocked(const Admission& request, std::string_view key, LockStrength strength);
  // Whether another transaction's request that has come so far does.
  bool IsBeingLockedByOthers(const TxnMeta& txn, std::string_view key, LockStrength strength) const;
  // Whether a plain read of the key at `ts` would have to wait, if it came now.
  bool WouldWait(std::string_view key, Timestamp ts) const;
  // Whether a request here, granted its latches or not, may change values in a span for which `is_wanted` is true.
  bool IsWritten(absl::FunctionRef<bool(const SpanRef&)> is_wanted) const;
  // Visits every latch to write or lock, granted or not.
  void VisitWriteLatches(absl::FunctionRef<void(const LatchSpan&)> visit) const;
  // Moves a request that was granted latches, all of them to read, up to the latest timestamp at which it has to wait
  // for nobody: below all that others here may write in its spans, and at most to `limit`.
  void RaiseReads(Admission& request, Timestamp limit) const;
  // The lowest timestamp at which a request here may change a value at or after `start`; Max if none may.
  Timestamp OldestWrite(std::string_view start) const;
  bool empty() const { return points_.empty() && spans_.empty(); }

 private:
  static void Block(Admission& request, const Admission::Latch& mine, const Admission::Latch& other);

  Admission::LatchPoints points_;               // equal keys in order of arrival
  std::vector<const Admission::Latch*> spans_;  // in order of arrival
};

}  // namespace orrery::kv
