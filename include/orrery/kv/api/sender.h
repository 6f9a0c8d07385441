// Sender: the one-method door to KV. Implemented by kv/store (local ranges), by kv/client (routing), and by
// tests that script it. Thread-safe.
#pragma once

#include <cstdint>

#include "orrery/base/time.h"
#include "orrery/kv/api/batch.h"
#include "orrery/kv/api/lent_part.h"
#include "orrery/runtime/context.h"

namespace orrery::kv {

// Loans of reads (docs/design/read_loans.md). How long one lasts: a write waits so long for a borrower that does not
// answer.
inline constexpr Duration kLoanMax = 75ms;
// A shorter one is not worth its message.
inline constexpr Duration kLoanMin = 10ms;
// So long before its end a borrower that is read from asks for the next one.
inline constexpr Duration kLoanRenewal = 25ms;
// Standing leases (docs/design/regions.md). One lasts no longer than the range lease, and is renewed well before that.
inline constexpr Duration kStandingLeaseMax = 800ms;
inline constexpr Duration kStandingRenewal = 200ms;
// T48: a row that is read under a standing lease keeps its value for this long after the reader's timestamp.
inline constexpr Duration kStandingMargin = 100ms;
// Who would answer reads of the range in its leaseholder's place: BatchHeader::may_borrow. Older releases say 1 and 2,
// and take what is lent for the whole range: they are lent nothing.
enum class Borrower : uint8_t {
  kNobody = 0,
  kReplica = 3,    // the gateway's own replica
  kRowKeeper = 4,  // it has none, and keeps the rows that it has read
};

class Sender {
 public:
  virtual ~Sender() = default;
  // Never throws anything at the caller but the response: failures, also of transport, are in `error`
  // (Ambiguous if a write may have happened). May wait; honours the context.
  virtual BatchResponse Send(const runtime::Context& context, const BatchRequest& request) = 0;
  // A whole transaction (its writes, then its commit) whose keys several ranges hold, in one phase. RangeKeyMismatchError:
  // that is not possible here, and nothing was executed. Other errors as for a commit in one phase on one range.
  virtual BatchResponse CommitTogether(const runtime::Context&, const BatchRequest&) {
    BatchResponse response;
    response.error = KvError{RangeKeyMismatchError{}, std::nullopt};
    return response;
  }
  // Such a transaction of this node's clients is about to be sent, here or elsewhere.
  virtual void NoteCommit(const BatchRequest&) {}
  // A batch of reads that this node was lent. False: not answered, and nothing has happened. The response's `loan` is set
  // if it is time to ask for the next one.
  virtual bool ReadLent(const BatchRequest&, BatchResponse&) { return false; }
  // What a leaseholder has lent to this node of that part of the range. It asked for it then at the latest.
  virtual void AcceptLoan(RangeId, LentPart, const ReadLoan&, MonoTime /*asked_at*/) {}
};

}  // namespace orrery::kv
