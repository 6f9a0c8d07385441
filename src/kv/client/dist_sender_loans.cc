// Reads of ranges that other nodes lead and lend (docs/design/read_loans.md).
#include <utility>

#include "kv/client/batch_summary.h"
#include "kv/client/dist_sender_internal.h"
#include "orrery/runtime/activity.h"

namespace orrery::kv {

Borrower DistSender::BorrowerOf(const RangeDescriptor& range) const {
  return range.FindNode(options_.node) ? Borrower::kReplica : Borrower::kRowKeeper;
}

bool DistSender::ReadLent(const runtime::Context& context, BatchRequest& request, const RangeDescriptor& range,
                          BatchResponse& response, Fetch& fetch) {
  const Borrower borrower = BorrowerOf(range);
  request.header.may_borrow = uint8_t(borrower);
  const bool is_answered = borrower == Borrower::kReplica ? local_->ReadLent(request, response)
                                                          : ReadKept(context, request, response, fetch);
  if (!is_answered) return false;
  const runtime::ScopedSpan span(context, "follower read", [&] { return SummarizeBatch(request); });
  reads_lent_.fetch_add(1, std::memory_order_relaxed);
  const bool is_next_due = std::exchange(response.loan, std::nullopt).has_value();
  if (is_next_due && on_loan_due_) {
    BatchRequest read;
    read.requests.push_back(request.requests.front());
    on_loan_due_(std::move(read));
  }
  return true;
}

// The timestamp is chosen before the loan is looked at: what a recall answers lies above it (T6).
bool DistSender::ReadKept(const runtime::Context& context, const BatchRequest& request, BatchResponse& response,
                          Fetch& fetch) {
  runtime::Clock& clock = context.runtime().clock();
  if (rows_->Read(request, clock_.Now(), clock.MonoNow(), response)) return true;
  if (request.requests.size() != 1) return false;
  const std::string& key = std::get<GetRequest>(request.requests[0]).key;
  const LentRows::Part part = rows_->Join(context, request.header.range, key, clock.MonoNow());
  if (part == LentRows::Part::kLooksAgain) return rows_->Read(request, clock_.Now(), clock.MonoNow(), response);
  if (part == LentRows::Part::kAsksForOthers) {
    fetch.key = key;
    fetch.rows = rows_.get();
  }
  return false;
}

void DistSender::Borrow(const runtime::Context& context, BatchRequest& read) {
  Status error;
  const std::optional<RangeLocation> location = LocateAll(context, read, error);
  if (!location || !location->leaseholder || location->leaseholder == options_.node) return;
  read.header.range = location->descriptor->range;
  read.header.generation = location->descriptor->generation;
  read.header.gateway = options_.node;
  read.header.may_borrow = uint8_t(BorrowerOf(*location->descriptor));
  const NodeId holder = location->leaseholder;
  Ask(LimitAttempt(context, options_, holder, read), holder, read);  // takes the loan, if there is one
}

size_t DistSender::lent_bytes() const { return rows_->bytes(); }

void DistSender::GiveBack(RangeId range, MonoTime now) { rows_->GiveBack(range, now); }

}  // namespace orrery::kv
