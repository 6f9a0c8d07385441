// PUBLISH, SUBSCRIBE and PUBSUB.
#include "cache/commands/command_functions.h"
#include "cache/connection.h"

namespace orrery::cache {

Status Subscribe(Call& call) { return call.connection.channels().Subscribe(call, Channels::kExact); }
Status PSubscribe(Call& call) { return call.connection.channels().Subscribe(call, Channels::kPattern); }
Status Unsubscribe(Call& call) { return call.connection.channels().Unsubscribe(call, Channels::kExact); }
Status PUnsubscribe(Call& call) { return call.connection.channels().Unsubscribe(call, Channels::kPattern); }

Status Publish(Call& call) {
  constexpr size_t kMessageBytesMax = size_t{8} << 20;
  RETURN_IF_ERROR(CheckChannelName(call.word(1)));
  if (call.word(2).size() > kMessageBytesMax) return Refusal("ERR a message must not be longer than 8 MiB");
  ChannelRequest request{.name = std::string(call.word(1)), .message = std::string(call.word(2))};
  ASSIGN_OR_RETURN(const int64_t receivers, call.connection.channels().Publish(call.context, std::move(request)));
  call.reply.Integer(receivers);
  return OkStatus();
}

Status PubSubChannels(Call& call) {
  if (call.words.size() > 3) return SyntaxError();
  const std::string pattern(call.words.size() == 3 ? call.word(2) : "*");
  RETURN_IF_ERROR(CheckChannelName(pattern));
  const auto counts =
      call.connection.state().channels.Broadcast(call.context, {ChannelRequest::Kind::kListChannels, pattern});
  call.reply.Array(counts.size());
  for (const auto& [name, count] : counts) call.reply.Bulk(name);
  return OkStatus();
}

Status PubSubNumPat(Call& call) {
  const ChannelRequest request{ChannelRequest::Kind::kListPatterns, "*"};
  call.reply.Integer(std::ssize(call.connection.state().channels.Broadcast(call.context, request)));
  return OkStatus();
}

Status PubSubNumSub(Call& call) {
  const ChannelRequest request{.kind = ChannelRequest::Kind::kCountEach,
                               .names = {call.words.begin() + 2, call.words.end()}};
  auto counts = call.connection.state().channels.Broadcast(call.context, request);
  call.reply.Array(2 * request.names.size());
  for (const std::string& name : request.names) {
    call.reply.Bulk(name);
    call.reply.Integer(counts[name]);
  }
  return OkStatus();
}

}  // namespace orrery::cache
