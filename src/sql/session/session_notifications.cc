#include "sql/session/session_notifications.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/kv/client/database.h"
#include "sql/session/session_names.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

constexpr size_t kChannelBytesMax = 63;
constexpr size_t kPayloadBytesMax = 7999;
constexpr size_t kTransactionBytesMax = size_t{64} << 20;
constexpr size_t kRecordBytes = 64 << 10;  // of messages; a transaction with more writes several
constexpr Duration kOwnTimeout = 2s;       // to bring the session what it has said itself

Status Wrong(std::string_view message) { return {Code::kInvalidArgument, "22023", message}; }

}  // namespace

Status SessionNotifications::Listen(std::string_view channel) {
  changes_.push_back({std::string(channel), true});
  return OkStatus();
}

Status SessionNotifications::Unlisten(std::string_view channel) {
  if (!channels_.empty() || !changes_.empty()) changes_.push_back({std::string(channel), false});
  return OkStatus();
}

Status SessionNotifications::Notify(std::string_view channel, std::string_view payload) {
  if (state_.shared.services.catalog.is_standby())
    return {Code::kFailedPrecondition, "25006", "cannot execute NOTIFY on a standby"};
  if (channel.empty()) return Wrong("channel name cannot be empty");
  if (channel.size() > kChannelBytesMax) return Wrong("channel name too long");
  if (payload.size() > kPayloadBytesMax) return Wrong("payload string too long");
  transaction_.NeedTransaction();
  const auto [message, is_new] = known_.emplace(channel, payload);
  if (!is_new) return OkStatus();
  message_bytes_ += sizeof *message + channel.size() + payload.size();
  messages_.push_back(&*message);
  has_messages_ = true;
  if (message_bytes_ <= kTransactionBytesMax) return OkStatus();
  return {Code::kResourceExhausted, "54000", "too many notifications in the NOTIFY queue"};
}

void SessionNotifications::RollBackTo(const Savepoint& savepoint) {
  changes_.resize(std::min(changes_.size(), savepoint.changes));
  while (messages_.size() > savepoint.messages) {
    const Message& last = *messages_.back();
    message_bytes_ -= sizeof last + last.first.size() + last.second.size();
    known_.erase(known_.find(last));
    messages_.pop_back();
  }
  has_messages_ = !messages_.empty();
}

std::set<std::string> SessionNotifications::Wanted() const {
  std::set<std::string> wanted = channels_;
  for (const Change& change : changes_) {
    if (change.listens) wanted.insert(change.channel);
    else if (change.channel.empty()) wanted.clear();
    else wanted.erase(change.channel);
  }
  return wanted;
}

Status SessionNotifications::BeginListening(const runtime::Context& context) {
  if (changes_.empty()) return OkStatus();
  for (const std::string& channel : Wanted()) {
    if (channels_.contains(channel)) continue;
    joined_.push_back(channel);
    const DescriptorId database = names_.database();
    RETURN_IF_ERROR(state_.shared.notifications.Listen(context, state_.slot, {database, channel}));
  }
  return OkStatus();
}

Status SessionNotifications::WriteMessages(const runtime::Context& context, kv::Txn& txn) {
  if (messages_.empty()) return OkStatus();
  const kv::ClusterVersion* const version = state_.shared.services.version;
  if (version != nullptr && !version->IsActive(kv::Feature::kNotifications)) {
    return {Code::kFailedPrecondition, "55000", "notifications have to wait until every node runs this release"};
  }
  const DescriptorId database = names_.database();
  std::vector<NotificationRecord> records;
  size_t bytes = 0;
  for (const Message* message : messages_) {
    if (records.empty() || bytes > kRecordBytes) {
      records.push_back({.database = database, .pid = state_.slot->pid(), .messages = {}});
      bytes = 0;
    }
    records.back().messages.push_back({message->first, message->second});
    bytes += message->first.size() + message->second.size();
  }
  return state_.shared.notifications.Write(context, txn, records);
}

void SessionNotifications::Leave(const std::string& channel) {
  state_.shared.notifications.Unlisten(state_.slot, {names_.database(), channel});
}

void SessionNotifications::End(std::optional<Timestamp> committed) {
  if (changes_.empty() && joined_.empty() && messages_.empty()) return;
  const std::set<std::string> wanted = committed ? Wanted() : channels_;
  for (const std::string& channel : channels_)
    if (!wanted.contains(channel)) Leave(channel);
  for (const std::string& channel : joined_)
    if (!wanted.contains(channel)) Leave(channel);
  channels_ = wanted;
  joined_.clear();
  if (committed && !messages_.empty()) {
    std::set<NotificationHub::Channel> notified;
    for (const Message* message : messages_) notified.emplace(names_.database(), message->first);
    state_.shared.notifications.Announce(*committed, notified);
  }
  RollBackTo({});
}

void SessionNotifications::AwaitAnnounced(const runtime::Context& context) {
  if (channels_.empty()) return;
  NotificationHub& hub = state_.shared.notifications;
  Timestamp committed;
  for (const std::string& channel : channels_) committed.Forward(hub.Undelivered({names_.database(), channel}));
  if (!committed.IsZero())
    IgnoreError(hub.CatchUp(context.Detached().WithTimeout(kOwnTimeout), committed),
                "the hub's own task delivers them later");
}

void SessionNotifications::Close() {
  for (const std::string& channel : channels_) Leave(channel);
  for (const std::string& channel : joined_) Leave(channel);
}

}  // namespace orrery::sql
