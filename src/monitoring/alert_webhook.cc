#include "orrery/monitoring/alert_webhook.h"

#include <algorithm>

namespace orrery::monitoring {

void AlertWebhook::Enqueue(std::string json) {
  if (!post_) return;
  const runtime::MutexLock lock(mutex_);
  if (queue_.size() == waiting_max_) queue_.pop_front();
  queue_.push_back(std::move(json));
  filled_.NotifyAll();
}

Status AlertWebhook::Run(const runtime::Context& context) {
  while (post_) {
    std::string json;
    {
      const runtime::MutexLock lock(mutex_);
      if (!runtime::WaitUntil(context, mutex_, filled_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
             return !queue_.empty();
           }).ok())
        break;
      json = std::move(queue_.front());
      queue_.pop_front();
    }
    for (Duration pause = 1s;; pause = std::min<Duration>(2 * pause, 30s)) {
      const Status status = post_(context.WithTimeout(10s), json);
      if (status.ok()) break;
      if (pause == 1s && !context.cancelled()) log_.Warning(failure_, {{"cause", status}});
      if (status.code() == Code::kInvalidArgument) break;
      if (!context.runtime().scheduler().SleepFor(context, pause).ok()) return OkStatus();
    }
  }
  return OkStatus();
}

}  // namespace orrery::monitoring
