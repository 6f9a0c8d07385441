// OutgoingStream is a running START_REPLICATION: a task decodes changes into a bounded queue, which the connection
// empties. Thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/replication/slots.h"
#include "orrery/replication/value_printer.h"
#include "orrery/sql/exec/query_engine.h"

namespace orrery::replication {

struct StreamOptions {
  std::vector<std::string> publications;
  pgoutput::Lsn start = 0;
  ValueStyle style;
  Duration timeout{0};  // for which the consumer may be silent; zero: without limit
  std::function<void()> wake;
};

class OutgoingStream {
 public:
  // The references must outlive it.
  OutgoingStream(const services::DataSources& sources, sql::QueryEngine& engine, std::shared_ptr<SlotLease> lease,
                 StreamOptions options);
  ~OutgoingStream();
  OutgoingStream(const OutgoingStream&) = delete;
  OutgoingStream& operator=(const OutgoingStream&) = delete;

  // As in ReplicationSender.
  StatusOr<std::vector<std::string>> TakeMessages();
  Status Receive(std::string_view message);

 private:
  void Run(const runtime::Context& context);
  void WatchConsumer(const runtime::Context& context);
  Status Follow(const runtime::Context& context);
  Status Push(const runtime::Context& context, pgoutput::Lsn position, std::string frame);
  Status AwaitLease(const runtime::Context& context) const;

  const services::DataSources& sources_;
  sql::QueryEngine& engine_;
  const std::shared_ptr<SlotLease> lease_;
  const StreamOptions options_;
  const runtime::Context::Cancellable scope_;
  runtime::Mutex mutex_{"replication stream"};
  runtime::CondVar emptied_;
  std::vector<std::string> frames_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  pgoutput::Lsn position_ ABSL_GUARDED_BY(mutex_);  // all earlier commits have been queued
  Status failure_ ABSL_GUARDED_BY(mutex_);
  MonoTime heard_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<runtime::Task> task_;
  std::unique_ptr<runtime::Task> watcher_;
};

}  // namespace orrery::replication
