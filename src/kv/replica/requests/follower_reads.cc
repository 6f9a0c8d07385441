// Reads lent to other replicas while nobody writes (docs/design/read_loans.md).
//
//   leaseholder   lends with an answer ───────────────────► recalls before a write chooses its timestamps, or waits
//   borrower           reads what it has applied by itself ──► gives back: nothing it has answered lies above its clock
#include "kv/replica/requests/follower_reads.h"

#include <algorithm>

#include "kv/replica/own_requests.h"
#include "kv/replica/requests/get_all.h"
#include "orrery/runtime/runtime.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {

// ---- The leaseholder's side.

// With a read that was just answered under the lease. As nobody holds a latch to write its part of the range, no write of it is
// under way: what is applied here is all there is to be seen, until the next one, which will take back what is lent (I26).
std::optional<ReadLoan> FollowerReads::Lend(const StateLock& lock, const BatchRequest& read, MonoTime now) {
  const Borrower borrower{read.header.may_borrow};
  if (borrower != Borrower::kReplica && borrower != Borrower::kRowKeeper) return std::nullopt;
  const LentPart part = LentPartOf(read);
  if (part == kNeverLent) return std::nullopt;
  if (!lends_.load(std::memory_order_relaxed) || is_recalling_(lock)) return std::nullopt;
  if (lent_(lock).SinceWrite(part, now) < host_.limits().lend_after) return std::nullopt;
  const NodeId node = read.header.gateway;
  if (borrower == Borrower::kReplica && !lock->descriptor->FindNode(node)) return std::nullopt;
  const bool is_written = sequencer_.concurrency(lock).IsWritten(
      [part](const SpanRef& span) { return LentPartOf(span.start, span.end).value_or(part) == part; });
  if (is_written) return std::nullopt;
  // B12: within the lease. B29: at or below what later leaseholders start at, and not far from the present: if this lease
  // moves on purpose, the next one starts above what was lent.
  const MonoTime until = std::min(now + kLoanMax, gate_.lease().valid_until());
  const int64_t read_max_ns =
      std::min(gate_.lease().promised_ns() - 1, host_.clock().PhysicalNowNs() + 2 * kLoanMax.count());
  if (until - now < kLoanMin || read_max_ns <= 0) return std::nullopt;
  const Timestamp read_max{read_max_ns, 0};
  lent_(lock).Add(part, node, until, read_max);
  host_.counters().loans_made.fetch_add(1, std::memory_order_relaxed);
  const RaftIndex applied = lent_(lock).StateOf(part, lock->lease.sequence, lock->applied.index);
  return ReadLoan{lock->lease.sequence, applied, read_max, uint64_t((until - now).count())};
}

// Of a write that holds its latches: before it chooses its timestamps. It changes nothing that it has not latched.
bool FollowerReads::MustRecall(const StateLock& lock, const PendingRequest& write, MonoTime now) {
  bool is_lent = false;
  std::optional<LentPart> last = kNeverLent;  // most writes are of one index
  for (const LatchSpan& latch : write.spec().latches) {
    if (!latch.MayChangeValues()) continue;
    const std::optional<LentPart> part = LentPartOf(latch.span.start, latch.span.end);
    if (part == last || part == kNeverLent) continue;
    lent_(lock).NoteWrite(part, now);
    is_lent = is_lent || lent_(lock).IsLent(part);
    last = part;
  }
  return is_lent && !Planted(host_, PlantedBug::kForgetsLoans);
}

// T6. For a write that holds its latches, so that nothing of what it writes is lent meanwhile. OK: all that borrowers have read,
// or will, is in the timestamp cache, and none of them reads any more.
Status FollowerReads::RecallLoans(const runtime::Context& context) {
  LentReads lent;
  {
    const StateLock lock(state_);
    while (is_recalling_(lock)) RETURN_IF_ERROR(lock.Wait(context, recalled_));
    if (!lent_(lock).any()) return OkStatus();
    is_recalling_(lock) = true;
    lent = lent_(lock);
  }
  Timestamp read_max;
  Status status;
  for (const auto& [node, until] : lent.until()) {
    auto read = RecallFrom(context, node, until, lent.read_max());
    status = read.status();
    if (!status.ok()) break;
    read_max.Forward(*read);
  }
  host_.clock().Forward(read_max);  // as all that is read under our lease is at or below our clock (R6)
  const StateLock lock(state_);
  ORRERY_ASSERT(lent_(lock).over_at() == lent.over_at(), "I26: nothing is granted during a recall");
  is_recalling_(lock) = false;
  if (status.ok()) {
    if (lock->descriptor)
      sequencer_.reads(lock).AddRead(SpanRef(lock->descriptor->start, lock->descriptor->end), read_max, {});
    lent_(lock).Clear();
  }
  recalled_.NotifyAll();
  return status;
}

// The highest timestamp that the node may have read at: its clock's, if it says so, but never above what it was lent. So a clock far
// off does not move ours (T2). Who has let a loan run out is asked as well, while what was lent lies in the future.
StatusOr<Timestamp> FollowerReads::RecallFrom(const runtime::Context& context, NodeId node, MonoTime until,
                                              Timestamp read_max) {
  const MonoTime now = host_.mono_clock().MonoNow();
  if (now >= until && read_max <= host_.clock().Peek()) return read_max;
  host_.counters().loans_recalled.fetch_add(1, std::memory_order_relaxed);
  BatchRequest recall{OwnHeader(host_), {RecallLoanRequest{}}};
  recall.header.range = state_.range();
  const BatchResponse response = host_.Call(context.WithDeadline(std::max(until, now + kLoanMin)), node, recall);
  if (!response.error && !response.now.IsZero()) return std::min(response.now, read_max);
  host_.counters().loans_waited_out.fetch_add(1, std::memory_order_relaxed);
  RETURN_IF_ERROR(context.runtime().scheduler().SleepUntil(context, until));
  return read_max;
}

LeaseBound FollowerReads::granted(const StateLock& lock) const {
  LeaseBound bound = standing_.granted(lock);
  bound.Extend({lent_(lock).over_at(), lent_(lock).read_max()});
  return bound;
}

Status FollowerReads::RenewStanding(const runtime::Context& context, const BatchRequest& batch,
                                    BatchResponse& response) {
  // B29. The promise must cover a whole lease until the next renewal, and takes a round trip to a quorum.
  constexpr Duration kPromiseAhead = kStandingLeaseMax + kStandingMargin + 2 * kStandingRenewal;
  if (gate_.IsLeaving()) RETURN_IF_ERROR(gate_.WaitForAdmission(context));
  RETURN_IF_ERROR(gate_.AwaitLease(context));
  const int64_t physical_ns = host_.clock().PhysicalNowNs();
  const Timestamp wanted{physical_ns + kPromiseAhead.count(), 0};
  if (!gate_.IsPromised(physical_ns + kPromiseAhead.count() / 3)) {
    RETURN_IF_ERROR(gate_.WaitForPromise(context, wanted));
  } else if (!gate_.IsPromised(wanted.wall_ns - kStandingRenewal.count())) {
    gate_.RequestPromise(wanted);
  }
  RETURN_IF_ERROR(gate_.CheckLease());
  const StateLock lock(state_);
  RETURN_IF_ERROR(state_.CheckRouting(lock, batch));
  response.responses.emplace_back(EmptyResponse{});
  if (batch.header.generation < lock->descriptor->generation) response.descriptors.push_back(*lock->descriptor);
  if (lends_.load(std::memory_order_relaxed) && lock->descriptor->FindNode(batch.header.gateway))
    response.loan = standing_.Grant(lock, batch.header.gateway, gate_.lease());
  response.now = host_.clock().Peek();
  return OkStatus();
}

// ---- The borrower's side.

BatchResponse FollowerReads::GiveBackLoan(const RecallLoanRequest& recall) {
  BatchResponse response;
  response.responses.emplace_back(EmptyResponse{});
  if (!recall.spans.empty()) {
    standing_.NoteExcluded(recall.spans);
  } else if (!Planted(host_, PlantedBug::kKeepsLoans)) {
    const StateLock lock(state_);
    borrowed_(lock).GiveBack(host_.mono_clock().MonoNow());
    borrowed_until_ns_.store(0, std::memory_order_release);
  }
  // Who has read under the loan has found it valid before this, at a timestamp from before that. (Not under the mutex: the clock
  // may have to write its bound.)
  response.now = host_.clock().Now();
  return response;
}

void FollowerReads::AcceptLoan(LentPart part, const ReadLoan& loan, MonoTime asked_at) {
  if (loan.is_standing()) return standing_.Accept(loan, asked_at);
  const StateLock lock(state_);
  if (lock->retired || !lock->descriptor || MustBeReplaced(fitness_.own()) ||
      !borrowed_(lock).Take(part, loan, asked_at))
    return;
  borrowed_until_ns_.store(borrowed_(lock).until().ns, std::memory_order_release);
}

void FollowerReads::StopReading() {
  const StateLock lock(state_);
  borrowed_until_ns_.store(0, std::memory_order_release);
}

bool FollowerReads::MayReadLent(const StateLock& lock, const BatchRequest& batch, Timestamp ts, MonoTime now) const {
  if (lock->retired || lock->rows_in_flux || !lock->descriptor ||
      batch.header.generation < lock->descriptor->generation)
    return false;
  const LentPart part = LentPartOf(batch);
  if (ts <= lock->applied.gc_threshold ||
      !borrowed_(lock).Allows(part, ts, now, lock->lease.sequence, lock->applied.index))
    return false;
  return std::all_of(batch.requests.begin(), batch.requests.end(), [&](const Request& request) {
    return lock->descriptor->ContainsKey(std::get<GetRequest>(request).key);  // R1
  });
}

// The loan is looked at before the read, for what it allows, and after it (as T27 says of a lease): one that was recalled
// meanwhile may have been followed by a write that this read has seen, or missed. What lies in the uncertainty interval (T11)
// and intents are the leaseholder's business.
bool FollowerReads::ReadLent(const BatchRequest& batch, BatchResponse& response) {
  MonoTime now = host_.mono_clock().MonoNow();
  if (now.ns >= borrowed_until_ns_.load(std::memory_order_acquire)) return false;
  if (!host_.clock().Update(batch.header.now).ok()) return false;
  const Timestamp ts = host_.clock().Now();
  {
    const StateLock lock(state_);
    if (!MayReadLent(lock, batch, ts, now)) return false;
  }
  if (!GetAll(host_, batch, ts, Timestamp::Max(), response)) return false;
  now = host_.mono_clock().MonoNow();
  {
    const StateLock lock(state_);
    if (!MayReadLent(lock, batch, ts, now)) response.responses.clear();
    else if (borrowed_(lock).IsNextDue(LentPartOf(batch), now)) response.loan.emplace();
  }
  if (response.responses.empty()) return false;
  response.ts = response.now = ts;
  return true;
}

}  // namespace orrery::kv
