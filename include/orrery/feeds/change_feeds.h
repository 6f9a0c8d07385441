// ChangeFeeds creates change feeds, runs those that this node owns, and reports their lag. Thread-safe.
#pragma once

#include <list>
#include <memory>
#include <string>

#include "orrery/feeds/feed_job.h"
#include "orrery/observability/log.h"
#include "orrery/observability/metrics.h"
#include "orrery/services/data_sources.h"

namespace orrery::feeds {

class ChangeFeeds {
 public:
  // Before the registry starts. Stop the registry before destroying this.
  ChangeFeeds(const services::DataSources& sources, observability::Registry& metrics, WebhookPost post);

  // orrery.create_change_feed, with its arguments as a JSON object. Returns the job's number.
  StatusOr<std::string> Create(const runtime::Context& context, std::string_view arguments);
  Status CancelStalled(const runtime::Context& context, Duration lag_max);
  // With the arguments of orrery.cancel_job. Returns whether the job is a feed whose failure was still reported.
  StatusOr<bool> DismissFailure(const runtime::Context& context, std::string_view arguments);

 private:
  struct Owned {
    uint64_t job = 0;
    std::atomic<int64_t> needed_ns{0};
  };

  StatusOr<std::string> Describe(const runtime::Context& context, const FeedSpec& spec, Timestamp start);
  Status Run(jobs::Job& job);
  Status RecordFailure(const runtime::Context& context, uint64_t job);
  void Resume(const runtime::Context& context, jobs::Job& job);

  const FeedSources sources_;
  jobs::Registry& registry_;
  observability::Logger& log_;
  const kv::ClusterVersion& version_;
  const WebhookPost post_;
  const std::function<void()> update_conditions_;

  runtime::Mutex mutex_{"change feeds"};
  std::list<Owned> owned_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::feeds
