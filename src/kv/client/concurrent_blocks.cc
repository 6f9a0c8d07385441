#include "kv/client/concurrent_blocks.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/client/cold_reads.h"
#include "kv/client/routing.h"
#include "kv/client/txn_coordinator.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/knobs.h"
#include "orrery/runtime/probe.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

KvBlock TakeFirstPair(KvBlock& block) {
  KvBlock first;
  KvBlock rest;
  rest.Reserve(block.bytes());
  for (auto pair = block.Begin(); pair.Next();) (first.empty() ? first : rest).Append(pair.key(), pair.value());
  block = std::move(rest);
  return first;
}

}  // namespace

struct ConcurrentBlocks::Beside {
  BatchRequest request;
  uint32_t first_sequence = 0;  // 0: to be sent alone
  bool is_sent() const { return first_sequence != 0; }
};

struct ConcurrentBlocks::Started {
  explicit Started(const runtime::Context& context) : task(context, "block") {}

  runtime::TaskGroup task;  // uses `beside` and `response` until it is joined
  Batch batch;
  Span span;
  Beside beside;
  BatchResponse response;
  Status status;  // once it has ended
  bool is_tentative() const { return batch.wait == WaitPolicy::kError; }
};

ConcurrentBlocks::ConcurrentBlocks(TxnCoordinator& owner) : owner_(owner) {}

ConcurrentBlocks::~ConcurrentBlocks() { ORRERY_ASSERT(started_.empty(), "no block outlives its transaction"); }

bool ConcurrentBlocks::HasSentWrites() const { return owner_.left_locks_ && !owner_.buffer_.has_unsent(); }

bool ConcurrentBlocks::MayGoBeside(const Batch& batch) const {
  return HasSentWrites() && batch.requests.size() == 1 && BlockOf(batch.requests[0]) != nullptr &&
         !HasColdRequests(batch);
}

bool ConcurrentBlocks::IsClearOfOthers(const Batch& batch) const {
  if (owner_.Planted(PlantedBug::kMixesBlocks)) return true;
  const Span span = SpanOf(batch.requests[0], {});
  const auto behind = in_flight_.lower_bound(span.end);
  return behind == in_flight_.begin() || std::prev(behind)->second <= span.start;
}

// Leaves `beside` as it is if the batch has to go alone: its turn for that is noted, and taken by BeginAlone.
Status ConcurrentBlocks::BeginBeside(const runtime::Context& context, Batch& batch, Beside& beside) {
  MutexLock lock(mutex_);
  RETURN_IF_ERROR(WaitUntil(context, mutex_, changed_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return !alone_ && wait_to_send_ + wait_to_resend_ == 0 && (!MayGoBeside(batch) || IsClearOfOthers(batch));
  }));
  if (!MayGoBeside(batch)) {
    ++wait_to_send_;
    return OkStatus();
  }
  RETURN_IF_ERROR(owner_.CheckUsable());
  batch.responses.clear();
  owner_.TrackLocks(batch);
  beside.first_sequence = owner_.last_sequence_ + 1;
  ++owner_.last_sequence_;
  beside.request.header = owner_.request_.header;
  beside.request.header.txn.emplace(owner_.txn()).meta.sequence = beside.first_sequence;
  beside.request.header.can_forward_read = 0;
  beside.request.header.wait = batch.wait;
  beside.request.header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
  beside.request.header.max_keys = 0;
  beside.request.header.max_bytes = 0;
  const Span span = SpanOf(batch.requests[0], {});
  in_flight_.emplace(span.start, span.end);
  beside.request.requests.swap(batch.requests);
  return OkStatus();
}

// Until an error is handled, no later block may be sent, because it could reach the same keys first.
Status ConcurrentBlocks::EndBeside(Batch& batch, Beside& beside, BatchResponse& response) {
  MutexLock lock(mutex_);
  beside.request.requests.swap(batch.requests);
  in_flight_.erase(SpanOf(batch.requests[0], {}).start);
  changed_.NotifyAll();
  owner_.TakeTxn(response);
  if (response.error) {
    ++wait_to_resend_;
    return ToStatus(*response.error);
  }
  owner_.NoteReads(batch.requests, response.responses);
  owner_.buffer_.NoteSent(batch.requests);
  batch.responses = std::move(response.responses);
  return OkStatus();
}

// A batch that was sent waits even after a cancellation, because its outcome must be recorded.
Status ConcurrentBlocks::BeginAlone(const runtime::Context& context, const Beside& beside) {
  const bool sent = beside.is_sent();
  MutexLock lock(mutex_);
  const Status waited =
      WaitUntil(sent ? context.Detached() : context, mutex_, changed_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
        return !alone_ && in_flight_.empty() && (sent || wait_to_resend_ == 0);
      });
  --(sent ? wait_to_resend_ : wait_to_send_);
  alone_ = alone_ || waited.ok();
  if (!waited.ok()) changed_.NotifyAll();
  return waited;
}

void ConcurrentBlocks::EndAlone() {
  MutexLock lock(mutex_);
  alone_ = false;
  changed_.NotifyAll();
}

// The same batch, under the numbers that it has.
Status ConcurrentBlocks::Resend(const runtime::Context& context, Batch& batch, uint32_t first_sequence,
                                const Status& error) {
  if (const Status usable = owner_.CheckUsable(); !usable.ok()) {
    if (owner_.state_ != TxnCoordinator::State::kFailed) return usable;
    // A lost response leaves no doubt here, because the block can only be rolled back.
    return error.code() == Code::kAmbiguous ? LostWriteError(context, owner_.txn(), error) : error;
  }
  BatchResponse response;
  Status status = error.code() == Code::kAmbiguous ? context.Check() : owner_.Recover(context, error);
  if (status.ok()) {
    owner_.request_.requests.swap(batch.requests);
    owner_.request_.header.wait = batch.wait;
    owner_.request_.header.lock_timeout_ns = uint64_t(batch.lock_timeout.count());
    owner_.request_.header.max_keys = 0;
    owner_.request_.header.max_bytes = 0;
    owner_.txn().meta.sequence = first_sequence;
    status = owner_.SendAndRecover(context, DistSender::Pieces::kMany, response);
    owner_.request_.requests.swap(batch.requests);
  }
  return owner_.FinishSend(context, batch, first_sequence, std::move(status), response);
}

Status ConcurrentBlocks::Run(const runtime::Context& context, Batch& batch) {
  Beside beside;
  RETURN_IF_ERROR(BeginBeside(context, batch, beside));
  Status status;
  if (beside.is_sent()) {
    BatchResponse response = owner_.env_.sender.Route(context, beside.request, DistSender::Pieces::kMany);
    status = EndBeside(batch, beside, response);
    if (status.ok()) return status;
  }
  RETURN_IF_ERROR(BeginAlone(context, beside));
  status = beside.is_sent() ? Resend(context, batch, beside.first_sequence, status) : owner_.Run(context, batch);
  EndAlone();
  return status;
}

bool ConcurrentBlocks::OverlapsStarted(const Request& request) const {
  const KeySpan keys = KeySpanOf(request, owner_.request_.header);
  return std::ranges::any_of(started_, [&](const auto& block) {
    return keys.is_point() ? block->span.Contains(keys.start)
                           : keys.start < block->span.end && block->span.start < keys.end;
  });
}

// Such a read cannot move the read timestamp.
bool ConcurrentBlocks::MayOvertake(const Batch& batch) const {
  return owner_.isolation_ == IsolationLevel::kReadCommitted && !owner_.MayMoveReads() &&
         std::ranges::all_of(batch.requests, [&](const Request& r) { return ReadsOnly(r) && !OverlapsStarted(r); });
}

// How many blocks may still be in flight when this one is sent.
size_t ConcurrentBlocks::MayPrecede(const Batch& batch, const Options& options) const {
  const bool may_wait = !std::ranges::all_of(started_, &Started::is_tentative);
  return OverlapsStarted(batch.requests[0]) || (options.keeps_lock_order && may_wait) ? 0 : options.in_flight_max - 1;
}

Status ConcurrentBlocks::Start(const runtime::Context& context, KvBlock changes, const Options& options) {
  ORRERY_ASSERT(!changes.empty(), "a block has changes");
  ORRERY_ASSERT(options.in_flight_max > 0, "a pipeline holds a block");
  // The first write has the coordinator to itself, so it is kept short.
  if (!HasSentWrites() && changes.count() >= Knob("client.divided_changes_min"))
    RETURN_IF_ERROR(Start(context, TakeFirstPair(changes), options));
  auto block = std::make_unique<Started>(context);
  Batch& batch = block->batch;
  batch.lock_timeout = options.lock_timeout;
  block->span = SpanOfBlock(changes);
  batch.requests.emplace_back(ChangeManyRequest{block->span, std::move(changes)});
  owner_.env_.CheckPriority(owner_.priority_, batch);
  RETURN_IF_ERROR(DrainTo(context, MayPrecede(batch, options)));
  if (!MayGoBeside(batch)) return failure_ = owner_.Run(context, batch);
  if (options.keeps_lock_order && options.in_flight_max > 1 && !has_withdrawn_) batch.wait = WaitPolicy::kError;
  RETURN_IF_ERROR(BeginBeside(context, batch, block->beside));
  block->task.Spawn({.name = "kv block"}, [&sender = owner_.env_.sender, &own = *block](const runtime::Context& c) {
    own.response = sender.Route(c, own.beside.request, DistSender::Pieces::kMany);
    return OkStatus();
  });
  started_.push_back(std::move(block));
  return OkStatus();
}

// Voids the blocks as a rollback to a savepoint would (T30). The first keeps its locks, because they are in order.
Status ConcurrentBlocks::Withdraw(const runtime::Context& context,
                                  const std::vector<std::unique_ptr<Started>>& blocks) {
  ORRERY_PROBE(context.runtime(), "client: tentative blocks are withdrawn");
  has_withdrawn_ = true;
  BatchRequest release;
  for (const auto& block : blocks) {
    const uint32_t sequence = block->beside.first_sequence;
    std::erase(owner_.write_sequences_, sequence);
    owner_.txn().ignored.push_back({sequence, sequence});
    if (block == blocks.front()) continue;
    ResolveIntentRequest give_back{.span = block->span, .txn = owner_.txn().meta, .ignored = {{sequence, sequence}}};
    give_back.txn.write_ts = {};
    release.requests.emplace_back(std::move(give_back));
  }
  if (release.requests.empty()) return OkStatus();
  // An error fails the statement, which must not wait while it may hold later locks.
  const Status released = SendGivenBack(context, owner_.env_.sender, std::move(release));
  if (!released.ok()) RETURN_IF_ERROR(context.Check());
  return released;
}

// Leaves at most `count` blocks in flight, and none if one has to be sent again.
Status ConcurrentBlocks::DrainTo(const runtime::Context& context, size_t count) {
  std::vector<std::unique_ptr<Started>> doubtful;  // the first that has failed, and all later ones
  for (; started_.size() > (doubtful.empty() ? count : 0); started_.erase(started_.begin())) {
    Started& block = *started_.front();
    if (const Status joined = block.task.Join(); !joined.ok()) block.response = ErrorResponse(joined);
    block.status = EndBeside(block.batch, block.beside, block.response);
    if (!block.status.ok() || !doubtful.empty()) doubtful.push_back(std::move(started_.front()));
  }
  const auto note = [&](Status status) {
    if (failure_.ok() && !owner_.Planted(PlantedBug::kLosesBlockErrors)) failure_ = std::move(status);
  };
  const bool withdraws = !doubtful.empty() && doubtful.front()->is_tentative();
  for (const auto& block : doubtful) {
    if (block->status.ok()) continue;
    const Status waited = BeginAlone(context, block->beside);
    ORRERY_ASSERT(waited.ok(), "only the owner's task uses a transaction that has a pipeline");
    if (!withdraws) note(Resend(context, block->batch, block->beside.first_sequence, block->status));
    EndAlone();
  }
  if (!withdraws) return failure_;
  // A read that overtook them may already have failed the transaction.
  if (owner_.state_ == TxnCoordinator::State::kFailed) note(owner_.failed_with_);
  note(Withdraw(context, doubtful));
  for (const auto& block : doubtful) {
    block->batch.wait = WaitPolicy::kBlock;
    note(owner_.Run(context, block->batch));  // sends nothing after a failure
  }
  return failure_;
}

Status ConcurrentBlocks::Await(const runtime::Context& context) {
  IgnoreError(DrainTo(context, 0), "it returns failure_");
  return std::exchange(failure_, OkStatus());
}

void ConcurrentBlocks::Abandon() {
  for (const auto& block : std::exchange(started_, {})) {
    block->task.Cancel();
    IgnoreError(block->task.Join(), "the block was cancelled");
  }
}

}  // namespace orrery::kv
