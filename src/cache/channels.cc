#include "cache/channels.h"

#include "cache/pattern.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"

namespace orrery::cache {
namespace {

constexpr size_t kInboxBytesMax = size_t{32} << 20;  // as in Redis
constexpr Duration kBroadcastTimeout = 5s;

struct ChannelCount {
  std::string name;
  int64_t count = 0;
  template <class V>
  void Visit(V& v) {
    v(1, name);
    v(2, count);
  }
};
struct ChannelResponse {
  std::vector<ChannelCount> counts;
  template <class V>
  void Visit(V& v) {
    v(1, counts);
  }
};

size_t DeliveryBytes(const Channels::Delivery& delivery) {
  return sizeof(Channels::Message) + sizeof delivery + delivery.message->channel.size() +
         delivery.message->text.size() + (delivery.pattern ? delivery.pattern->size() : 0);
}

}  // namespace

void Channels::Subscribe(uint64_t client, Match match, const std::string& name, Wake wake) {
  const runtime::MutexLock lock(mutex_);
  inboxes_[client].wake = std::move(wake);
  clients_[match][name].insert(client);
}

void Channels::Unsubscribe(uint64_t client, Match match, const std::string& name) {
  const runtime::MutexLock lock(mutex_);
  std::set<uint64_t>& clients = clients_[match][name];
  clients.erase(client);
  if (clients.empty()) clients_[match].erase(name);
}

void Channels::Forget(uint64_t client) {
  const runtime::MutexLock lock(mutex_);
  inboxes_.erase(client);
}

std::optional<Channels::Delivery> Channels::Take(uint64_t client) {
  const runtime::MutexLock lock(mutex_);
  const auto found = inboxes_.find(client);
  if (found == inboxes_.end() || found->second.deliveries.empty()) return std::nullopt;
  Inbox& inbox = found->second;
  Delivery delivery = std::move(inbox.deliveries.front());
  inbox.deliveries.pop_front();
  inbox.bytes -= DeliveryBytes(delivery);
  return delivery;
}

int64_t Channels::PublishLocked(const ChannelRequest& request) {
  std::vector<std::pair<Inbox*, const std::string*>> receivers;
  if (const auto found = clients_[kExact].find(request.name); found != clients_[kExact].end()) {
    for (const uint64_t client : found->second) receivers.emplace_back(&inboxes_[client], nullptr);
  }
  for (const auto& [pattern, clients] : clients_[kPattern]) {
    if (!MatchesPattern(pattern, request.name)) continue;
    for (const uint64_t client : clients) receivers.emplace_back(&inboxes_[client], &pattern);
  }
  std::erase_if(receivers, [](const auto& receiver) { return receiver.first->has_overflowed; });
  if (receivers.empty() || request.kind != ChannelRequest::Kind::kPublish) return std::ssize(receivers);
  size_t bytes = sizeof(Message) + request.name.size() + request.message.size();
  for (const auto& [inbox, pattern] : receivers) bytes += sizeof(Delivery) + (pattern ? pattern->size() : 0);
  const bool fits = services_.memory.TryTake(bytes, sql::MemoryPool::Taker::kLarge);
  const std::shared_ptr<const Message> message(new Message{request.name, fits ? request.message : ""},
                                               [&pool = services_.memory, taken = fits ? bytes : 0](const Message* m) {
                                                 delete m;
                                                 pool.Give(taken);
                                               });
  for (const auto& [inbox, pattern] : receivers) {
    inbox->deliveries.push_back({message, pattern ? std::optional(*pattern) : std::nullopt});
    inbox->bytes += DeliveryBytes(inbox->deliveries.back());
    inbox->has_overflowed |= !fits || inbox->bytes > kInboxBytesMax;
    if (inbox->has_overflowed) inbox->deliveries.clear();
    if (inbox->deliveries.size() <= 1) inbox->wake(inbox->has_overflowed);
  }
  return std::ssize(receivers);
}

Channels::Counts Channels::Apply(const ChannelRequest& request) {
  using Kind = ChannelRequest::Kind;
  const runtime::MutexLock lock(mutex_);
  if (request.kind <= Kind::kCountReceivers) return {{request.name, PublishLocked(request)}};
  Counts counts;
  const auto& all = clients_[request.kind == Kind::kListPatterns ? kPattern : kExact];
  for (const std::string& name : request.names) {
    if (const auto found = all.find(name); found != all.end()) counts[name] = std::ssize(found->second);
  }
  if (request.kind == Kind::kCountEach) return counts;
  for (const auto& [name, clients] : all) {
    if (MatchesPattern(request.name, name)) counts[name] = std::ssize(clients);
  }
  return counts;
}

StatusOr<std::string> Channels::Serve(std::string_view request) {
  ChannelRequest decoded;
  RETURN_IF_ERROR(wire::Decode(request, decoded));
  ChannelResponse response;
  for (const auto& [name, count] : Apply(decoded)) response.counts.push_back({name, count});
  return wire::Encode(response);
}

Channels::Counts Channels::Broadcast(const runtime::Context& context, const ChannelRequest& request) {
  const std::vector<NodeId> peers = services_.peers ? services_.peers() : std::vector<NodeId>();
  std::vector<ChannelResponse> responses(peers.size());
  runtime::TaskGroup group(context.WithTimeout(kBroadcastTimeout), "resp channels");
  for (size_t i = 0; i < peers.size(); ++i) {
    group.Spawn({.name = "resp channels"}, [&, i](const runtime::Context& c) {
      return runtime::CallMessage(c.runtime().transport(), c, peers[i], runtime::Method::kChannels, request,
                                  responses[i]);
    });
  }
  Counts counts = Apply(request);
  IgnoreError(group.Join(), "the tasks handle their own errors");
  for (const ChannelResponse& response : responses) {
    for (const ChannelCount& count : response.counts) counts[count.name] += count.count;
  }
  return counts;
}

}  // namespace orrery::cache
