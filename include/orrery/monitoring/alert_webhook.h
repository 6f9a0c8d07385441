// AlertWebhook delivers notifications in order and retries them until they are accepted. Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "orrery/observability/log.h"
#include "orrery/runtime/runtime.h"

namespace orrery::monitoring {

class AlertWebhook {
 public:
  // InvalidArgument: the receiver has rejected the notification for good.
  using Post = std::function<Status(const runtime::Context&, const std::string& json)>;

  AlertWebhook(observability::Logger& log, Post post, const char* failure = "the alert webhook failed",
               size_t waiting_max = 200)
      : log_(log), post_(std::move(post)), failure_(failure), waiting_max_(waiting_max) {}

  // Drops the oldest notification if too many are waiting.
  void Enqueue(std::string json);
  // Until the context is cancelled.
  Status Run(const runtime::Context& context);

 private:
  observability::Logger& log_;
  const Post post_;
  const char* const failure_;  // the event
  const size_t waiting_max_;
  runtime::Mutex mutex_{"alert_webhook"};
  runtime::CondVar filled_;
  std::deque<std::string> queue_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::monitoring
