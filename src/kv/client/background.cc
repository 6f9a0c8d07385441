#include "kv/client/background.h"

#include <algorithm>
#include <utility>

#include "kv/client/remote_calls.h"
#include "orrery/base/knobs.h"

namespace orrery::kv {
namespace {

constexpr int kBorrowers = 2;  // tasks: one leaseholder that does not answer holds up one of them

// T21. Reads wait for a SERIALIZABLE writer, which may in turn wait for their sessions in ways that no range can see:
// for an advisory lock, a table lock or its client. So the writer moves its own timestamp above them. Errors are left
// to the next heartbeat.
void LetReadsPass(const runtime::Context& context, DistSender& sender, const TxnMeta& txn) {
  BatchRequest request;
  request.requests.emplace_back(PushTxnRequest{.pushee = txn, .type = PushType::kQuery});
  const BatchResponse seen = sender.Route(context, request, DistSender::Pieces::kOne);
  const auto* const record =
      seen.error || seen.responses.empty() ? nullptr : std::get_if<PushTxnResponse>(&seen.responses[0]);
  const auto is_held_up = [&](const WaitEdge& edge) {
    return edge.is_read && edge.waits_for == txn.id && edge.waiter.priority >= 0;
  };
  if (record == nullptr || std::ranges::none_of(record->waiters, is_held_up)) return;
  ORRERY_PROBE(context.runtime(), "client: a serializable writer lets reads pass");
  TxnMeta pusher;
  pusher.priority = txn.priority + 1;
  request.requests[0] =
      PushTxnRequest{.pushee = txn, .pusher = std::move(pusher), .type = PushType::kTimestamp, .push_to = seen.now};
  sender.Route(context, request, DistSender::Pieces::kOne);
}

}  // namespace

Background::Background(const KvClientOptions& options, DistSender& sender, runtime::Runtime& runtime,
                       const HybridClock& clock)
    : options_(options), sender_(sender), runtime_(runtime), clock_(clock) {}

Background::~Background() { ORRERY_ASSERT(!tasks_, "Background: stopped before it is destroyed"); }

void Background::Start(const runtime::Context& context) {
  tasks_ = std::make_unique<runtime::TaskGroup>(context, "kv client");
  {
    runtime::MutexLock lock(mutex_);
    running_ = true;
  }
  for (size_t i = 0; i < options_.cleanup_tasks; ++i) {
    tasks_->Spawn({.name = "txn cleanup"}, [this](const runtime::Context& c) { return RunCleaner(c); });
    if (options_.parallel_commits) {
      tasks_->Spawn({.name = "txn commits"}, [this](const runtime::Context& c) { return RunCommitter(c); });
    }
  }
  tasks_->Spawn({.name = "txn heartbeats"}, [this](const runtime::Context& c) { return RunHeartbeats(c); });
  for (int i = 0; i < kBorrowers; ++i) {
    tasks_->Spawn({.name = "read loans"}, [this](const runtime::Context& c) { return RunBorrower(c); });
  }
  tasks_->Spawn({.name = "standing leases"},
                [this](const runtime::Context& c) { return sender_.RenewStandingLeases(c); });
  tasks_->Spawn({.name = "remote calls"}, [this](const runtime::Context& c) -> Status {
    for (;;) {
      RETURN_IF_ERROR(c.runtime().scheduler().SleepFor(c, RemoteCalls::kReviewInterval));
      sender_.ReviewCalls();
    }
  });
}

void Background::Stop() {
  if (!tasks_) return;
  {
    runtime::MutexLock lock(mutex_);
    running_ = false;
    not_empty_.NotifyAll();
    staged_not_empty_.NotifyAll();
  }
  tasks_->Cancel();
  (void)tasks_->Join().ok();
  tasks_.reset();
}

std::shared_ptr<Heartbeat> Background::Register(Transaction& txn) {
  for (;;) {
    auto heartbeat = std::make_shared<Heartbeat>(txn, runtime_.clock().MonoNow() + options_.heartbeat_interval);
    runtime::MutexLock lock(beats_mutex_);
    if (txn.meta.min_ts.wall_ns <= reported_to_.wall_ns) {
      txn.meta.min_ts = {reported_to_.wall_ns + 1, 0};
      continue;
    }
    heartbeat->slot = beats_.size();
    beats_.push_back(heartbeat);
    return heartbeat;
  }
}

ClaimsResponse Background::ReportClaims(const ClaimsRequest& request) {
  std::vector<std::shared_ptr<Heartbeat>> open;
  {
    runtime::MutexLock lock(beats_mutex_);
    reported_to_.Forward(request.lease_start);
    open = beats_;
  }
  ClaimsResponse response;
  for (const auto& heartbeat : open) {
    runtime::MutexLock lock(heartbeat->mutex);
    const TxnMeta txn = heartbeat->txn.meta;
    std::vector<ClaimedLock> locks = heartbeat->ledger.Report(request.span);
    if (heartbeat->aborted || (locks.empty() && !request.span.Contains(txn.anchor_key))) continue;
    response.txns.push_back(
        {txn, std::min(heartbeat->txn.read_ts, txn.min_ts), heartbeat->commit_from, std::move(locks)});
  }
  return response;
}

void Background::Unregister(const std::shared_ptr<Heartbeat>& heartbeat) {
  if (!heartbeat) return;
  runtime::MutexLock lock(beats_mutex_);
  const size_t slot = heartbeat->slot;
  if (slot >= beats_.size() || beats_[slot] != heartbeat) return;
  beats_[slot] = std::move(beats_.back());
  beats_[slot]->slot = slot;
  beats_.pop_back();
}

void Background::Borrow(BatchRequest read) { (void)to_borrow_.TrySend(std::move(read)); }

// A loan that comes later is of no use: whoever reads has asked by then.
Status Background::RunBorrower(const runtime::Context& context) {
  for (;;) {
    ASSIGN_OR_RETURN(std::optional<BatchRequest> read, to_borrow_.Receive(context));
    if (!read) return OkStatus();
    sender_.Borrow(context.WithTimeout(kLoanMax), *read);
  }
}

Status Background::RunHeartbeats(const runtime::Context& context) {
  runtime::TaskGroup beats(context, "heartbeats");
  while (context.runtime().scheduler().SleepFor(context, options_.heartbeat_interval / 4).ok()) {
    std::vector<std::shared_ptr<Heartbeat>> due;
    {
      runtime::MutexLock lock(beats_mutex_);
      if (beats_.empty()) continue;
      due = beats_;
    }
    const MonoTime now = context.runtime().clock().MonoNow();
    std::erase_if(due, [now](const auto& heartbeat) {
      runtime::MutexLock lock(heartbeat->mutex);
      return heartbeat->next > now || heartbeat->aborted || std::exchange(heartbeat->is_in_flight, true);
    });
    if (due.empty()) continue;
    // One unreachable range must not keep the others' heartbeats from going out.
    for (const auto& heartbeat : due) {
      beats.Spawn({.name = "heartbeat"}, [this, heartbeat](const runtime::Context& c) -> Status {
        Beat(c.WithTimeout(options_.heartbeat_interval * 2), *heartbeat);
        return OkStatus();
      });
    }
  }
  return beats.Join();
}

void Background::Beat(const runtime::Context& context, Heartbeat& heartbeat) {
  BatchRequest request;
  {
    runtime::MutexLock lock(heartbeat.mutex);
    request.header.txn = heartbeat.txn;
    heartbeat.next = context.runtime().clock().MonoNow() + options_.heartbeat_interval;
  }
  request.requests.emplace_back(HeartbeatTxnRequest{});
  const Timestamp sent = clock_.Peek();
  const BatchResponse response = sender_.Route(context, request, DistSender::Pieces::kOne);
  const auto* retry = response.error ? std::get_if<TxnRetryError>(&response.error->detail) : nullptr;
  const TxnMeta& txn = request.header.txn->meta;
  {
    runtime::MutexLock lock(heartbeat.mutex);
    heartbeat.is_in_flight = false;
    if (retry && retry->aborted() && heartbeat.txn.meta.id == txn.id) heartbeat.aborted = true;
    if (response.error) return;
    heartbeat.confirmed_at = sent;
    if (heartbeat.is_ending) return;
  }
  if (IsolationLevel(txn.isolation) == IsolationLevel::kSerializable) LetReadsPass(context, sender_, txn);
}

bool Background::TryEnqueue(CleanUp& work) {
  runtime::MutexLock lock(mutex_);
  std::deque<CleanUp>& queue = work.is_staged ? staged_ : queue_;
  if (!running_ || queue.size() >= options_.cleanup_queue_max) return false;
  (work.is_staged ? staged_not_empty_ : not_empty_).NotifyOne();
  queue.push_back(std::move(work));
  return true;
}

void Background::Enqueue(const runtime::Context& context, CleanUp work) {
  if (work.status == TxnStatus::kAborted) {
    Ended ended = EndAborted(context.Detached().WithTimeout(KnobTime("client.rollback_wait")), work);
    // A caller with a deadline waits until then, so that a request that follows finds the locks free.
    if (ended == Ended::kNotKnown && context.deadline() != MonoTime::Infinite() && context.Check().ok())
      ended = EndAborted(context, work);
    if (ended == Ended::kWithAllLocks) return;
    work.is_ended = ended == Ended::kYes;
  }
  if (TryEnqueue(work)) return;
  std::vector<CleanUp> one;
  one.push_back(std::move(work));
  if (one[0].is_staged)
    one = CommitStaged(context.Detached().WithTimeout(KnobTime("client.cleanup_timeout")), std::move(one));
  Clean(context.Detached().WithTimeout(KnobTime("client.cleanup_timeout")), std::move(one));
}

void Background::Enqueue(CleanUp work) { (void)TryEnqueue(work); }

Status Background::RunCleaner(const runtime::Context& context) {
  for (;;) {
    std::vector<CleanUp> work;
    {
      runtime::MutexLock lock(mutex_);
      RETURN_IF_ERROR(WaitUntil(context, mutex_, not_empty_, [&] { return !running_ || !queue_.empty(); }));
      if (!running_) return OkStatus();
      while (!queue_.empty() && work.size() < Knob("client.cleanups_per_round")) {
        work.push_back(std::move(queue_.front()));
        queue_.pop_front();
      }
    }
    Clean(context, std::move(work));
  }
}

Status Background::RunCommitter(const runtime::Context& context) {
  for (;;) {
    std::vector<CleanUp> work;
    {
      runtime::MutexLock lock(mutex_);
      RETURN_IF_ERROR(WaitUntil(context, mutex_, staged_not_empty_, [&] { return !running_ || !staged_.empty(); }));
      if (!running_) return OkStatus();
      while (!staged_.empty() && work.size() < Knob("client.cleanups_per_round")) {
        work.push_back(std::move(staged_.front()));
        staged_.pop_front();
      }
    }
    for (CleanUp& done : CommitStaged(context, std::move(work))) {
      if (!TryEnqueue(done)) break;  // left to whoever meets the locks
    }
  }
}

// Tells the records of staged transactions that these are committed, and erases those of `resolved`.
BatchResponse Background::TellRecords(const runtime::Context& context, std::span<const CleanUp> staged,
                                      std::span<const TxnMeta> resolved) {
  using Proof = RecoverTxnRequest::Proof;
  BatchRequest batch;
  for (const CleanUp& done : staged) {
    batch.requests.emplace_back(
        RecoverTxnRequest{.txn = done.txn.meta, .proof = Proof::kCommitted, .locks = done.locks});
  }
  for (const TxnMeta& txn : resolved) {
    batch.requests.emplace_back(RecoverTxnRequest{.txn = txn, .proof = Proof::kResolved, .locks = {}});
  }
  return sender_.Route(context.WithTimeout(KnobTime("client.staged_record_timeout")), batch, DistSender::Pieces::kMany);
}

// The proof was had when the client was answered (T15). Returns what is left to do.
std::vector<CleanUp> Background::CommitStaged(const runtime::Context& context, std::vector<CleanUp> work) {
  auto& probes = context.runtime().probes();
  if (probes.enabled() && probes.Buggify("client: dies between the answer to a staged commit and its record", 40))
    return {};
  std::vector<TxnMeta> resolved;
  {
    runtime::MutexLock lock(mutex_);
    resolved.swap(resolved_);
  }
  BatchResponse response = TellRecords(context, work, resolved);
  if (response.error) {  // one range that cannot be reached is no reason to leave the others' locks
    response = BatchResponse();
    for (const CleanUp& done : work) {
      BatchResponse one = TellRecords(context, {&done, 1}, {});
      response.responses.push_back(one.error || one.responses.empty() ? Response() : std::move(one.responses[0]));
    }
  }
  std::vector<CleanUp> left;
  for (size_t i = 0; i < work.size() && i < response.responses.size(); ++i) {
    const auto* answer = std::get_if<PushTxnResponse>(&response.responses[i]);
    if (!answer || answer->pushee.status != TxnStatus::kCommitted || answer->pushee.lock_spans.empty()) continue;
    CleanUp& done = left.emplace_back(std::move(work[i]));
    done.locks = answer->pushee.lock_spans;
    done.is_staged = false;
    done.leaves_record = true;
  }
  return left;
}

Background::Ended Background::EndAborted(const runtime::Context& context, const CleanUp& work) {
  BatchRequest end;
  end.header.txn = work.txn;
  end.requests.emplace_back(EndTxnRequest{.outcome = TxnStatus::kAborted, .lock_spans = work.locks});
  const BatchResponse response = sender_.Route(context, end, DistSender::Pieces::kOne);
  if (response.error) return Ended::kNotKnown;
  const auto* ended = response.responses.empty() ? nullptr : std::get_if<EndTxnResponse>(&response.responses[0]);
  return ended && (ended->all_resolved || !ended->commit_ts.IsZero()) ? Ended::kWithAllLocks : Ended::kYes;
}

void Background::Clean(const runtime::Context& context, std::vector<CleanUp> work) {
  BatchRequest resolve;
  Duration timeout = KnobTime("client.cleanup_timeout");
  for (CleanUp& done : work) {
    if (done.status == TxnStatus::kAborted && !done.is_ended) {
      // The record first: an abandoned intent is only ever removed on the record's word (T16, T22).
      if (EndAborted(context.WithTimeout(KnobTime("client.cleanup_timeout")), done) != Ended::kYes) continue;
    }
    for (Span& span : done.locks) {
      if (!span.is_point()) timeout += KnobTime("client.cleanup_timeout_per_span");
      ResolveIntentRequest r{.span = std::move(span), .txn = done.txn.meta, .status = done.status,
                             .ignored = done.txn.ignored};
      resolve.requests.emplace_back(std::move(r));
    }
  }
  // Failures are left to whoever meets the locks.
  if (resolve.requests.empty()) return;
  const BatchResponse response = sender_.Route(context.WithTimeout(timeout), resolve, DistSender::Pieces::kMany);
  if (response.error) return;
  runtime::MutexLock lock(mutex_);
  for (CleanUp& done : work) {
    if (done.leaves_record && resolved_.size() < Knob("client.cleanups_per_round") * 4)
      resolved_.push_back(std::move(done.txn.meta));
  }
}

}  // namespace orrery::kv
