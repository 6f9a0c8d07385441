// FeedSink is the destination of a change feed. It collects changes, and delivers them in parts. Not thread-safe.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "orrery/feeds/change_reader.h"

namespace orrery::feeds {

// The SQLSTATE with which a sink reports changes that the feed does not know it has sent: the stores were rolled back.
inline constexpr std::string_view kSinkIsAhead = "55F01";

class FeedSink {
 public:
  virtual ~FeedSink() = default;
  virtual ChangeReader::Scans scans() const = 0;
  // Whether the destination can be reached, as far as that shows without sending a change.
  virtual Status Probe(const runtime::Context& context) = 0;
  // kSinkIsAhead if the destination has a part of the same feed with a greater name. Not every sink can tell.
  virtual Status CheckNothingAfter(const runtime::Context&, const std::string& /*name*/) { return OkStatus(); }

  virtual Status Add(const RowChange& change) = 0;
  virtual void AddResolved(Timestamp ts) = 0;
  virtual size_t bytes() const = 0;
  // Withdraws what was added since it had that size. False if it cannot, because its requests have no such limit.
  virtual bool Rewind(size_t /*bytes*/) { return false; }
  virtual void Clear() = 0;
  // Delivers what was added since Clear, and may be repeated. Parts with the same name have the same contents.
  virtual Status Send(const runtime::Context& context, const std::string& name) = 0;
};

struct SinkAddress {
  std::string url;
  std::string secret_file;  // read for each connection or request, so that it can be replaced
  std::string feed = {};    // not stored; unlike the job's number, it is unique across clusters
};

// POSTs a body with these headers. Errors do not contain the URL.
using WebhookPost = std::function<Status(const runtime::Context&, const std::string& url,
                                         std::vector<std::string> headers, std::string_view body)>;

// Does not connect to the sink yet.
StatusOr<std::unique_ptr<FeedSink>> OpenFeedSink(runtime::Runtime& runtime, const SinkAddress& address,
                                                 WebhookPost post);
StatusOr<std::unique_ptr<FeedSink>> OpenRedisSink(const SinkAddress& address);

// Empty without a file.
StatusOr<std::string> ReadSinkSecret(const runtime::Context& context, const SinkAddress& address);
// Without the path of a webhook, which is often a secret.
std::string ShownSinkUrl(const std::string& url);
// As AS OF SYSTEM TIME accepts it. Later timestamps sort later.
std::string FeedTimestamp(Timestamp ts);

}  // namespace orrery::feeds
