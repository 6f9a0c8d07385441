// FeedJob runs a change feed on the node that owns its job (docs/design/change_feeds.md). Not thread-safe.
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "orrery/feeds/feed_sink.h"
#include "orrery/jobs/job.h"

namespace orrery::feeds {

inline constexpr std::string_view kFeedJobs = "change feed";  // jobs::Record::kind
inline constexpr size_t kFeedPartBytes = size_t{1} << 20;

// The job's payload.
struct FeedSpec {
  std::vector<DescriptorId> tables;
  SinkAddress sink;
  int64_t every_ns = 0;
  int64_t lag_ns_max = 0;
  uint64_t part_bytes = 0;  // 0, from earlier releases: a part ends once it has reached kFeedPartBytes
  template <class V>
  void Visit(V& v) {
    v(1, tables);
    v(2, sink.url);
    v(3, sink.secret_file);
    v(4, every_ns);
    v(5, lag_ns_max);
    v(6, part_bytes);
  }
};

struct FeedCheckpoint {
  Timestamp resolved;  // all changes up to here are delivered; zero until the initial scan is
  Timestamp target;    // the end of the interval in progress
  uint64_t parts = 0;  // of that interval, that are delivered
  Timestamp needed() const { return resolved.IsZero() ? target : resolved; }
  template <class V>
  void Visit(V& v) {
    v(1, resolved);
    v(2, target);
    v(3, parts);
  }
};

// Written before a feed's job ends against the operator's will. The job's own record does not last.
inline constexpr std::string_view kFailedFeeds = "failed_feed/";
struct FailedFeed {
  uint64_t job = 0;
  std::string name() const { return std::string(kFailedFeeds) + std::to_string(job); }
  template <class V>
  void Visit(V& v) {
    v(1, job);
  }
};

struct FeedSources {
  kv::Database& database;
  sql::Catalog& catalog;
  Duration clock_offset_max;
  kv::SurveyChanges survey;
};

// Keeps the history since `needed`, but only briefly, in case the job is not created. The job renews the protection.
Status BeginFeedProtection(const runtime::Context& context, kv::Database& database, uint64_t job, Timestamp needed);
Status EndFeedProtection(const runtime::Context& context, kv::Database& database, uint64_t job);

// Names those of its tables that exist, and the sink.
std::string DescribeFeed(const FeedSpec& spec, const ChangeReader::Tables& tables);

class FeedJob {
 public:
  // All must outlive it. It keeps `needed_ns` at the wall time of its checkpoint.
  FeedJob(const FeedSources& sources, jobs::Job& job, const FeedSpec& spec, FeedSink& sink,
          std::atomic<int64_t>& needed_ns);

  // Returns when the job's context ends, when the feed fails for good, or with OK when all its tables are dropped.
  Status Run();

 private:
  Status Follow();
  Status StartOver();
  Status Advance();
  Status Deliver();
  Status SendPart(uint64_t part);
  Status Save();
  Status CheckLag();
  Status PauseAfter(const Status& error);
  void Report(const std::string& phase);
  MonoTime Now() const { return context_.runtime().clock().MonoNow(); }

  const FeedSources& sources_;
  jobs::Job& job_;
  const runtime::Context& context_;
  const FeedSpec& spec_;
  FeedSink& sink_;
  std::atomic<int64_t>& needed_ns_;
  ChangeReader reader_;
  FeedCheckpoint checkpoint_;
  jobs::Progress progress_;
  Status fatal_;
  bool is_scanning_ = false;
  runtime::Backoff backoff_{{100ms, 6400ms}};
  MonoTime protect_at_{}, save_at_{}, resolve_at_{};
};

}  // namespace orrery::feeds
