#include "orrery/replication/outgoing_stream.h"

#include "orrery/sql/exec/kv_errors.h"
#include "replication/decoder.h"

namespace orrery::replication {
namespace {

constexpr size_t kStreamQueueBytes = size_t{1} << 20;
constexpr Duration kStreamInterval = 250ms;
constexpr Duration kStreamIntervalMax = 10s;     // bounds the journals in memory
constexpr Duration kStreamExportMargin = 100ms;  // beyond the clock offset, so that exports push few writers

}  // namespace

OutgoingStream::OutgoingStream(const services::DataSources& sources, sql::QueryEngine& engine,
                               std::shared_ptr<SlotLease> lease, StreamOptions options)
    : sources_(sources),
      engine_(engine),
      lease_(std::move(lease)),
      options_(std::move(options)),
      scope_(runtime::Context(engine.options().runtime).WithCancel()),
      position_(options_.start - 1),
      heard_(engine.options().runtime.clock().MonoNow()),
      task_(engine.options().runtime.scheduler().Spawn(scope_.context,
                                                       {.name = "replication stream", .stack_bytes = size_t{8} << 20},
                                                       std::bind_front(&OutgoingStream::Run, this))),
      watcher_(engine.options().runtime.scheduler().Spawn(scope_.context, {.name = "replication timeout"},
                                                          std::bind_front(&OutgoingStream::WatchConsumer, this))) {}

OutgoingStream::~OutgoingStream() {
  scope_.Cancel();
  task_->Join();
  watcher_->Join();
}

void OutgoingStream::Run(const runtime::Context& context) {
  const Status status = sql::ToSqlError(Follow(context));
  {
    const runtime::MutexLock lock(mutex_);
    if (failure_.ok()) failure_ = status;
  }
  options_.wake();
}

// A separate task, because the decoder may wait for a transaction, and the connection for the consumer.
void OutgoingStream::WatchConsumer(const runtime::Context& context) {
  const Status timed_out(Code::kUnavailable, "08006", "terminating walsender process due to replication timeout");
  const Duration pause = std::max<Duration>(options_.timeout / 4, 10ms);
  while (options_.timeout > Duration(0) && context.runtime().scheduler().SleepFor(context, pause).ok()) {
    bool is_over = false;
    {
      const runtime::MutexLock lock(mutex_);
      const Duration silence = context.runtime().clock().MonoNow() - heard_;
      if (silence < pause) continue;
      is_over = silence > options_.timeout;
      if (is_over) failure_ = timed_out;
      else frames_.push_back(pgoutput::KeepaliveFrame(position_));
    }
    options_.wake();
    if (is_over) return lease_->Abandon(timed_out);
  }
}

// The slot's history is retained at least while its lease lasts.
Status OutgoingStream::AwaitLease(const runtime::Context& context) const {
  for (;;) {
    RETURN_IF_ERROR(lease_->Check());
    if (lease_->slot().IsActive(sources_.database.Now())) return OkStatus();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kStreamInterval));
  }
}

Status OutgoingStream::Follow(const runtime::Context& context) {
  Decoder decoder(context, sources_, PublishedCatalog(lease_->slot().database, options_.publications));
  std::map<uint32_t, std::string> described;
  pgoutput::Lsn sent = options_.start - 1;
  const auto send = [&](pgoutput::Lsn lsn, std::string_view encoded) {
    sent = std::max(sent, lsn);
    return Push(context, sent, pgoutput::DataFrame(lsn, encoded, pgoutput::TimeOf(sent)));
  };
  const Duration delay = sources_.clock_offset_max + kStreamExportMargin;
  for (pgoutput::Lsn position = options_.start;;) {
    const Duration available = Duration(sources_.database.Now().wall_ns - int64_t(position)) - delay;
    if (available < kStreamInterval) {
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kStreamInterval - available));
      continue;
    }
    if (position == options_.start) RETURN_IF_ERROR(decoder.Start(SnapshotBefore(position)));
    position += uint64_t(std::min(available, kStreamIntervalMax).count());
    ChangeSorter changes(context, sources_, engine_, options_.style);
    RETURN_IF_ERROR(decoder.ReadUpTo(SnapshotBefore(position), changes));
    RETURN_IF_ERROR(AwaitLease(context));
    RETURN_IF_ERROR(changes.Emit(described, send));
    // A writer that the export has pushed commits exactly at `position`, and some consumers confirm one more than this.
    // The slot must not pass the drop of a publication, because a stream that starts there would not know its tables.
    if (!decoder.lacks_publication()) sent = std::max(sent, position - 1);
    RETURN_IF_ERROR(Push(context, sent, pgoutput::KeepaliveFrame(sent)));
    options_.wake();
  }
}

Status OutgoingStream::Push(const runtime::Context& context, pgoutput::Lsn position, std::string frame) {
  {
    const runtime::MutexLock lock(mutex_);
    while (bytes_ >= kStreamQueueBytes) RETURN_IF_ERROR(emptied_.Wait(context, mutex_));
    position_ = position;
    bytes_ += frames_.emplace_back(std::move(frame)).size();
    if (bytes_ < kStreamQueueBytes) return OkStatus();
  }
  options_.wake();
  return OkStatus();
}

StatusOr<std::vector<std::string>> OutgoingStream::TakeMessages() {
  const runtime::MutexLock lock(mutex_);
  RETURN_IF_ERROR(failure_);
  lease_->NoteSent(position_);
  bytes_ = 0;
  emptied_.NotifyAll();
  return std::exchange(frames_, {});
}

Status OutgoingStream::Receive(std::string_view message) {
  ASSIGN_OR_RETURN(const pgoutput::Feedback feedback, pgoutput::DecodeFeedback(message));
  lease_->Confirm(feedback.flushed);
  {
    const runtime::MutexLock lock(mutex_);
    heard_ = engine_.options().runtime.clock().MonoNow();
    if (!feedback.wants_reply) return OkStatus();
    if (frames_.empty()) frames_.push_back(pgoutput::KeepaliveFrame(position_));
  }
  options_.wake();
  return OkStatus();
}

}  // namespace orrery::replication
