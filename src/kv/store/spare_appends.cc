#include "kv/store/spare_appends.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "orrery/base/knobs.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/scheduler.h"

namespace orrery::kv {

using runtime::MutexLock;

namespace {

constexpr size_t kHeldBytesMax = size_t{256} << 10;
// Waiting batches of so many messages, each at most this large, are sent as one.
constexpr size_t kJoinedMessagesMax = 128;
constexpr size_t kJoinedBytesMax = size_t{16} << 10;
constexpr int kWaitsMax = 4;
// Raft makes no more appends for a follower that has 128 to answer, and then nothing here would tell of a commit that
// waits.
constexpr size_t kAppendsForLongerMax = 64;

size_t BytesOf(const raft::Message& message) {
  size_t bytes = 0;
  for (const raft::Entry& entry : message.entries) bytes += entry.payload.size();
  return bytes;
}

// Makes one message of two if the second goes on where the first one ends.
bool Join(RaftEnvelope& first, RaftEnvelope& second) {
  raft::Message& to = first.message;
  raft::Message& from = second.message;
  const bool goes_on = first.range == second.range && to.from == from.from && to.to == from.to &&
                       to.term == from.term && to.index.value() + to.entries.size() == from.index.value();
  if (!goes_on) return false;
  std::vector<raft::Entry> entries = std::move(to.entries);
  std::move(from.entries.begin(), from.entries.end(), std::back_inserter(entries));
  const RaftIndex index = to.index;
  const RaftTerm log_term = to.log_term;
  first = std::move(second);  // what else it says is the latest
  first.message.entries = std::move(entries);
  first.message.index = index;
  first.message.log_term = log_term;
  return true;
}

}  // namespace

bool SpareAppends::MayWait(const RaftEnvelope& envelope, MonoTime now) const {
  if (wait_ == Duration(0) || envelope.message.type != raft::MessageType::kApp) return false;
  const auto heard = heard_.find(envelope.enough);
  return heard != heard_.end() && now - heard->second < KnobTime("store.spare_follower_silence");
}

void SpareAppends::Hold(Held& held, RaftEnvelope envelope, MonoTime now) {
  if (held.messages.empty()) {
    held.since = now;
    held_cv_.NotifyOne();
  }
  held.latest = now;
  held.bytes += BytesOf(envelope.message);
  Progress& progress = held.ranges[envelope.range];
  progress.needed = envelope.enough;
  ++progress.appends;
  progress.last = RaftIndex(envelope.message.index.value() + envelope.message.entries.size());
  if (progress.awaited_since == MonoTime::Infinite()) {
    progress.awaited = progress.last;
    progress.awaited_since = now;
  }
  const auto same = [&](const RaftEnvelope& each) { return each.range == envelope.range; };
  const auto last = std::find_if(held.messages.rbegin(), held.messages.rend(), same);
  if (last == held.messages.rend() || !Join(*last, envelope)) held.messages.push_back(std::move(envelope));
}

void SpareAppends::Send(NodeId to, RaftMessageBatch batch, MonoTime now) {
  MutexLock lock(mutex_);
  Held held;
  if (const auto it = held_.find(to); it != held_.end()) {
    held = std::move(it->second);
    held_.erase(it);
  }
  std::vector<RaftEnvelope> at_once;
  bool goes_all = false;  // an append that does not wait must not overtake others
  for (RaftEnvelope& envelope : batch.messages) {
    if (MayWait(envelope, now)) {
      Hold(held, std::move(envelope), now);
    } else {
      goes_all = goes_all || envelope.message.type == raft::MessageType::kApp;
      at_once.push_back(std::move(envelope));
    }
  }
  if (goes_all || held.bytes > kHeldBytesMax) {
    std::move(at_once.begin(), at_once.end(), std::back_inserter(held.messages));
    batch.messages = std::move(held.messages);
  } else {
    batch.messages = std::move(at_once);
    if (!held.messages.empty()) held_[to] = std::move(held);
  }
  if (batch.empty()) return;
  PostLocked(to, std::move(batch));
  DrainLocked(to);
}

void SpareAppends::PostLocked(NodeId to, RaftMessageBatch batch) {
  std::vector<RaftMessageBatch>& batches = outboxes_[to].batches;
  if (!batches.empty() && batches.back().messages.size() + batch.messages.size() <= kJoinedMessagesMax) {
    const auto is_small = [](const RaftEnvelope& envelope) { return BytesOf(envelope.message) <= kJoinedBytesMax; };
    if (std::ranges::all_of(batch.messages, is_small) && std::ranges::all_of(batches.back().messages, is_small)) {
      std::ranges::move(batch.messages, std::back_inserter(batches.back().messages));
      batch.messages.clear();
    }
  }
  if (!batch.empty()) batches.push_back(std::move(batch));
}

void SpareAppends::DrainLocked(NodeId to) {
  Outbox& outbox = outboxes_[to];
  if (std::exchange(outbox.is_transmitting, true)) return;
  while (!outbox.batches.empty()) {
    std::vector<RaftMessageBatch> batches = std::exchange(outbox.batches, {});
    mutex_.Unlock();
    for (RaftMessageBatch& batch : batches) transmit_(to, std::move(batch));
    mutex_.Lock();
  }
  outbox.is_transmitting = false;
}

void SpareAppends::Hear(NodeId from, std::span<const RaftEnvelope> messages, MonoTime now) {
  if (wait_ == Duration(0)) return;
  MutexLock lock(mutex_);
  heard_[from] = now;
  for (const RaftEnvelope& envelope : messages) {
    const raft::Message& answer = envelope.message;
    if (answer.type != raft::MessageType::kAppResp || answer.reject) continue;
    for (auto& [node, held] : held_) {
      const auto found = held.ranges.find(envelope.range);
      if (found == held.ranges.end()) continue;
      Progress& progress = found->second;
      if (progress.needed != from || answer.index < progress.awaited) continue;
      progress.awaited = progress.last;
      progress.awaited_since = answer.index < progress.last ? now : MonoTime::Infinite();
    }
  }
}

MonoTime SpareAppends::DueAt(const Held& held) const {
  MonoTime from = std::min(held.latest, held.since + (kWaitsMax - 1) * wait_);
  for (const auto& [range, progress] : held.ranges) {
    from = std::min(from, progress.appends > kAppendsForLongerMax ? held.since : progress.awaited_since);
  }
  return from + wait_;
}

// It sleeps for one wait at most, so an entry that comes meanwhile is not overdue when it looks.
void SpareAppends::Run(const runtime::Context& context) {
  MutexLock lock(mutex_);
  while (WaitUntil(context, mutex_, held_cv_, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
           return !held_.empty();
         }).ok()) {
    MonoTime look = MonoTime::Infinite();
    for (const auto& [node, held] : held_) look = std::min(look, DueAt(held));
    mutex_.Unlock();
    const Status slept = context.runtime().scheduler().SleepUntil(context, look);
    mutex_.Lock();
    if (!slept.ok()) return;
    std::vector<NodeId> due;
    for (auto it = held_.begin(); it != held_.end();) {
      if (DueAt(it->second) > look) {
        ++it;
        continue;
      }
      RaftMessageBatch batch;
      batch.messages = std::move(it->second.messages);
      PostLocked(it->first, std::move(batch));
      due.push_back(it->first);
      it = held_.erase(it);
    }
    for (const NodeId node : due) DrainLocked(node);
  }
}

}  // namespace orrery::kv
