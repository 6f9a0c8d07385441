#include "orrery/kv/concurrency/txn_wait_queue.h"

#include <algorithm>
#include <map>
#include <set>

#include "orrery/base/assert.h"
#include "orrery/kv/api/deadlock_victim.h"

namespace orrery::kv {
namespace {

// Edges of a cycle's far side are as old as the polls that carried them here: a wait that is over may show this often.
constexpr int kSightingsMin = 3;
constexpr size_t kEdgesMax = 1024;  // of one answer; a longer list is cut, the cycle is found a poll later

// The edges of a path from `from` to `to`, the last one first; empty if there is none.
std::vector<const WaitEdge*> FindPath(const std::vector<WaitEdge>& edges, const TxnMeta& from, const TxnMeta& to) {
  std::map<std::string, const WaitEdge*> reached_by;  // transaction → the edge that led to it
  std::vector<std::string> frontier{from.id};
  while (!frontier.empty() && !reached_by.contains(to.id)) {
    std::vector<std::string> next;
    for (const std::string& id : frontier) {
      for (const WaitEdge& edge : edges) {
        if (edge.waiter.id == id && edge.waits_for != from.id && reached_by.emplace(edge.waits_for, &edge).second) {
          next.push_back(edge.waits_for);
        }
      }
    }
    frontier = std::move(next);
  }
  std::vector<const WaitEdge*> path;
  if (!reached_by.contains(to.id)) return path;
  for (std::string id = to.id; id != from.id; id = path.back()->waiter.id) path.push_back(reached_by.at(id));
  return path;
}

}  // namespace

bool PushWaiter::MayBeInDeadlock() const {
  return !deadlock_.empty() || (!known_.empty() && reports_since_growth_ < kSightingsMin);
}

void TxnWaitQueue::Enqueue(PushWaiter& waiter) {
  ORRERY_ASSERT(!waiter.queued_, "a push waits once");
  waiters_[waiter.pushee_.id].push_back(&waiter);
  waiter.queued_ = true;
}

void TxnWaitQueue::Dequeue(PushWaiter& waiter) {
  if (!waiter.queued_) return;
  waiter.queued_ = false;
  auto it = waiters_.find(waiter.pushee_.id);
  ORRERY_ASSERT(it != waiters_.end(), "a queued push is in the queue of its pushee");
  it->second.erase(std::find(it->second.begin(), it->second.end(), &waiter));
  if (it->second.empty()) waiters_.erase(it);
}

std::vector<WaitEdge> TxnWaitQueue::Edges(std::string_view txn_id) const {
  std::vector<WaitEdge> out;
  auto it = waiters_.find(txn_id);
  if (it == waiters_.end()) return out;
  std::set<std::pair<std::string, std::string>> seen;
  const auto add = [&](const WaitEdge& edge) {
    if (out.size() < kEdgesMax && seen.emplace(edge.waiter.id, edge.waits_for).second) out.push_back(edge);
  };
  for (const PushWaiter* waiter : it->second) {
    // A read outside a transaction is in no cycle, but the pushee's coordinator must learn of it.
    const bool is_read = waiter->type_ == PushType::kTimestamp;
    if (!waiter->pusher_ && !is_read) continue;
    add({waiter->pusher_.value_or(TxnMeta()), std::string(txn_id), is_read});
    for (const WaitEdge& edge : waiter->known_) add(edge);
  }
  return out;
}

TxnWaitQueue::Verdict TxnWaitQueue::Report(PushWaiter& waiter, const TxnRecord& pusher,
                                           std::vector<WaitEdge> edges) {
  if (pusher.status == TxnStatus::kAborted || pusher.status == TxnStatus::kCommitted) return Verdict::kAborted;
  waiter.known_ = std::move(edges);
  waiter.reports_since_growth_ = waiter.known_.size() > waiter.edges_max_ ? 0 : waiter.reports_since_growth_ + 1;
  waiter.edges_max_ = std::max(waiter.edges_max_, waiter.known_.size());
  if (!waiter.pusher_) return Verdict::kWait;
  // Does the one we wait for wait for us?
  const std::vector<const WaitEdge*> others = FindPath(waiter.known_, waiter.pushee_, *waiter.pusher_);
  waiter.deadlock_.assign(others.empty() ? 0 : 1, *waiter.pusher_);
  for (const WaitEdge* edge : others) waiter.deadlock_.push_back(edge->waiter);
  std::vector<std::string> cycle;
  for (const TxnMeta& member : waiter.deadlock_) cycle.push_back(member.id);
  std::sort(cycle.begin(), cycle.end());
  waiter.cycle_seen_ = cycle.empty() ? 0 : cycle == waiter.cycle_ ? waiter.cycle_seen_ + 1 : 1;
  const bool confirmed = waiter.cycle_seen_ >= kSightingsMin;  // T21: seen again
  waiter.cycle_ = std::move(cycle);
  if (!confirmed) return Verdict::kWait;
  const bool is_read = waiter.type_ == PushType::kTimestamp;
  const bool acts = std::ranges::all_of(others, [&](const WaitEdge* other) {
    return is_read != other->is_read ? is_read : GivesWay(*waiter.pusher_, other->waiter);
  });
  if (!acts) return Verdict::kWait;
  return is_read ? Verdict::kOutranks : Verdict::kVictim;
}

std::vector<PushWaiter*> TxnWaitQueue::OnRecord(const TxnRecord& record) {
  std::vector<PushWaiter*> done;
  auto it = waiters_.find(record.meta.id);
  if (it == waiters_.end()) return done;
  const bool final = record.status == TxnStatus::kAborted || record.status == TxnStatus::kCommitted;
  for (PushWaiter* waiter : it->second) {
    if (final || (waiter->type_ == PushType::kTimestamp && record.meta.write_ts > waiter->push_to_)) {
      done.push_back(waiter);
    }
  }
  for (PushWaiter* waiter : done) Dequeue(*waiter);
  return done;
}

std::vector<PushWaiter*> TxnWaitQueue::Clear() {
  std::vector<PushWaiter*> all;
  for (auto& [pushee, waiters] : waiters_) {
    for (PushWaiter* waiter : waiters) {
      waiter->queued_ = false;
      all.push_back(waiter);
    }
  }
  waiters_.clear();
  return all;
}

}  // namespace orrery::kv
