// Channels: a node's subscribers, and the delivery of published messages to those of all nodes. A publisher waits for
// the nodes, which keeps its messages in order and paces it. Nothing is stored. Thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "orrery/cache/resp_server.h"
#include "orrery/runtime/sync.h"

namespace orrery::cache {

struct ChannelRequest {
  enum class Kind : uint8_t { kPublish = 0, kCountReceivers = 1, kListChannels = 2, kListPatterns = 3, kCountEach = 4 };
  Kind kind = Kind::kPublish;
  std::string name = {};  // of a list, its pattern
  std::string message = {};
  std::vector<std::string> names = {};  // of kCountEach
  template <class V>
  void Visit(V& v) {
    v(1, kind);
    v(2, name);
    v(3, message);
    v(4, names);
  }
};

class Channels {
 public:
  enum Match : uint8_t { kExact = 0, kPattern = 1 };
  struct Message {
    std::string channel;
    std::string text;
  };
  struct Delivery {
    std::shared_ptr<const Message> message;
    std::optional<std::string> pattern;
  };
  using Counts = std::map<std::string, int64_t>;  // of subscribers, by name
  // Called under the mutex. True: the client has fallen behind and lost messages, so it must be disconnected.
  using Wake = std::function<void(bool has_overflowed)>;

  explicit Channels(const RespServices& services) : services_(services) {}

  void Subscribe(uint64_t client, Match match, const std::string& name, Wake wake);
  void Unsubscribe(uint64_t client, Match match, const std::string& name);
  void Forget(uint64_t client);  // after its last subscription
  std::optional<Delivery> Take(uint64_t client);

  // Sums over the nodes that answer.
  Counts Broadcast(const runtime::Context& context, const ChannelRequest& request);
  // Serves another node's Broadcast.
  StatusOr<std::string> Serve(std::string_view request);

 private:
  struct Inbox {
    Wake wake;
    std::deque<Delivery> deliveries;
    size_t bytes = 0;
    bool has_overflowed = false;
  };

  Counts Apply(const ChannelRequest& request);
  int64_t PublishLocked(const ChannelRequest& request) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const RespServices& services_;
  runtime::Mutex mutex_{"resp channels"};
  std::map<uint64_t, Inbox> inboxes_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::set<uint64_t>> clients_[2] ABSL_GUARDED_BY(mutex_);  // by Match
};

}  // namespace orrery::cache
