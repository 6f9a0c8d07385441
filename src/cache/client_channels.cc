#include "cache/client_channels.h"

#include "cache/connection.h"

namespace orrery::cache {
namespace {

// Each message is matched against every pattern.
constexpr size_t kChannelNameBytesMax = 1024;
constexpr size_t kPatternsMax = 1000;

uint64_t SubscriptionBytes(std::string_view name) { return 2 * name.size() + 256; }

uint64_t DeferredBytes(const ChannelRequest& request) {
  return sizeof request + request.name.size() + request.message.size();
}

void Confirm(Call& call, std::optional<std::string_view> name, int64_t count) {
  call.reply.Push(3);
  call.reply.Bulk(Lowercase(call.word(0)));
  call.reply.BulkOrNull(name);
  call.reply.Integer(count);
}

}  // namespace

Status CheckChannelName(std::string_view name) {
  if (name.size() <= kChannelNameBytesMax) return OkStatus();
  return Refusal("ERR a channel or pattern must not be longer than " + std::to_string(kChannelNameBytesMax) + " bytes");
}

bool ClientChannels::is_restricted() const { return count() > 0 && connection_.reply().protocol() == Protocol::kResp2; }

Status ClientChannels::CheckAllowed(const Command& command) const {
  const std::string_view name = command.name;
  if (!is_restricted() || name.ends_with("subscribe") || name == "ping" || name == "quit" || name == "reset")
    return OkStatus();
  return Refusal("ERR Can't execute '" + std::string(name) +
                 "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
}

Status ClientChannels::Subscribe(Call& call, Channels::Match match) {
  const auto wanted = call.words.subspan(1);
  if (match == Channels::kPattern && names_[match].size() + wanted.size() > kPatternsMax)
    return Refusal("ERR a connection may subscribe to at most " + std::to_string(kPatternsMax) + " patterns");
  uint64_t bytes = 0;
  for (const std::string_view name : wanted) {
    RETURN_IF_ERROR(CheckChannelName(name));
    bytes += SubscriptionBytes(name);
  }
  sql::MemoryAccount& memory = connection_.memory().account();
  RETURN_IF_ERROR(memory.Charge(bytes));
  const ClientEntryPtr& entry = connection_.shared_entry();
  const auto wake = [entry](bool has_overflowed) {
    if (has_overflowed) entry->is_killed = true;
    const runtime::MutexLock lock(entry->mutex);
    if (entry->waker) entry->waker->Wake();
  };
  for (const std::string_view name : wanted) {
    const auto [added, is_new] = names_[match].emplace(name);
    if (is_new) connection_.state().channels.Subscribe(entry->id, match, *added, wake);
    else memory.Release(SubscriptionBytes(name));
    Confirm(call, name, count());
  }
  entry->subscriptions[match] = names_[match].size();
  return OkStatus();
}

void ClientChannels::Remove(Channels::Match match, const std::string& name) {
  const auto found = names_[match].find(name);
  if (found == names_[match].end()) return;
  connection_.state().channels.Unsubscribe(connection_.entry().id, match, name);
  connection_.memory().account().Release(SubscriptionBytes(name));
  names_[match].erase(found);
  --connection_.entry().subscriptions[match];
}

Status ClientChannels::Unsubscribe(Call& call, Channels::Match match) {
  std::vector<std::string> names(call.words.begin() + 1, call.words.end());
  if (names.empty()) names.assign(names_[match].begin(), names_[match].end());
  if (names.empty()) Confirm(call, std::nullopt, count());
  for (const std::string& name : names) {
    Remove(match, name);
    while (AppendMessages()) continue;  // no message may follow the confirmation
    Confirm(call, name, count());
  }
  if (count() == 0) Stop();
  return OkStatus();
}

void ClientChannels::Stop() {
  for (const Channels::Match match : {Channels::kExact, Channels::kPattern}) {
    while (!names_[match].empty()) Remove(match, *names_[match].begin());
  }
  connection_.state().channels.Forget(connection_.entry().id);
}

bool ClientChannels::AppendMessages() {
  constexpr size_t kPortionBytes = size_t{256} << 10;
  ReplyWriter& reply = connection_.reply();
  for (const size_t end = reply.mark() + kPortionBytes; reply.mark() < end;) {
    const auto delivery = connection_.state().channels.Take(connection_.entry().id);
    if (!delivery) return false;
    const Status written = reply.IfItFits([&] {
      reply.Push(delivery->pattern ? 4 : 3);
      reply.Bulk(delivery->pattern ? "pmessage" : "message");
      if (delivery->pattern) reply.Bulk(*delivery->pattern);
      reply.Bulk(delivery->message->channel);
      reply.Bulk(delivery->message->text);
      return OkStatus();
    });
    if (written.ok()) continue;
    reply.Rewind(end - kPortionBytes);
    connection_.Finish();
    return false;
  }
  return true;
}

StatusOr<int64_t> ClientChannels::Publish(const runtime::Context& context, ChannelRequest request) {
  if (connection_.is_in_sql()) return UnsupportedError("command \"publish\" in orrery.redis()");
  if (connection_.is_in_transaction()) {
    deferred_.push_back(request);
    if (Status charged = connection_.memory().account().Charge(DeferredBytes(request)); !charged.ok()) {
      DiscardDeferred(deferred_.size() - 1);
      return charged;
    }
    request = {ChannelRequest::Kind::kCountReceivers, deferred_.back().name};
  }
  return connection_.state().channels.Broadcast(context, request)[request.name];
}

void ClientChannels::PublishDeferred(const runtime::Context& context) {
  for (const ChannelRequest& request : deferred_) connection_.state().channels.Broadcast(context, request);
}

void ClientChannels::DiscardDeferred(size_t kept_count) {
  for (; deferred_.size() > kept_count; deferred_.pop_back())
    connection_.memory().account().Release(DeferredBytes(deferred_.back()));
}

}  // namespace orrery::cache
