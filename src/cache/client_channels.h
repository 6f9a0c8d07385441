// ClientChannels: one connection's subscriptions, and the messages that its EXEC has yet to publish. Not thread-safe.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cache/channels.h"
#include "cache/commands.h"

namespace orrery::cache {

class ClientChannels {
 public:
  explicit ClientChannels(Connection& connection) : connection_(connection) {}
  ~ClientChannels() { Stop(); }
  ClientChannels(const ClientChannels&) = delete;
  ClientChannels& operator=(const ClientChannels&) = delete;

  int64_t count() const { return std::ssize(names_[Channels::kExact]) + std::ssize(names_[Channels::kPattern]); }
  // RESP2 cannot tell messages from replies, so its subscribers may use only a few commands.
  bool is_restricted() const;
  Status CheckAllowed(const Command& command) const;

  Status Subscribe(Call& call, Channels::Match match);
  Status Unsubscribe(Call& call, Channels::Match match);
  void Stop();
  // Appends a portion of the received messages to the replies. True: there may be more.
  bool AppendMessages();

  // Returns the number of receivers. A transaction may run again or fail, so its messages wait for PublishDeferred.
  StatusOr<int64_t> Publish(const runtime::Context& context, ChannelRequest request);
  size_t deferred_count() const { return deferred_.size(); }
  void DiscardDeferred(size_t kept_count);
  void PublishDeferred(const runtime::Context& context);

 private:
  void Remove(Channels::Match match, const std::string& name);

  Connection& connection_;
  std::set<std::string> names_[2];  // by Match
  std::vector<ChannelRequest> deferred_;
};

Status CheckChannelName(std::string_view name);

}  // namespace orrery::cache
