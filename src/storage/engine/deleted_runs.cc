#include "orrery/storage/engine/deleted_runs.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"
#include "orrery/storage/engine/suffix_walks.h"
#include "storage/engine/mvcc_ops.h"

namespace orrery::storage {

using runtime::MutexLock;

namespace {

// Above every version of a key: no suffix is as long.
std::string Behind(std::string_view prefix) { return std::string(prefix).append(kSuffixBytes + 1, '\xFF'); }

// Whether few readers pass only one of the two: those whose snapshots lie between their latest deletions.
bool AreAsOld(Timestamp a, Timestamp b, Timestamp now) {
  if (a.IsZero() || b.IsZero()) return true;
  const int64_t newer = std::max(a, b).wall_ns;
  return newer - std::min(a, b).wall_ns <= now.wall_ns - newer;
}

bool IsTombstoneValue(std::string_view value) {
  return value.size() > kVersionFlagsOffset && (uint8_t(value[kVersionFlagsOffset]) & kTombstoneFlag) != 0;
}

}  // namespace

DeletedRuns::Runs::iterator DeletedRuns::EndingBehind(std::string_view at) {
  auto it = runs_.upper_bound(at);
  if (it != runs_.begin() && std::prev(it)->second.end > at) --it;
  return it;
}

std::optional<DeletedRun> DeletedRuns::Next(std::string_view at, std::string_view upper, Timestamp ts) {
  MutexLock lock(mutex_);
  int looks = 0;
  for (auto it = EndingBehind(at); it != runs_.end() && it->first < upper && looks < kLooksMax; ++it, ++looks) {
    if (it->second.newest > ts) continue;
    it->second.recent = true;
    return DeletedRun{it->first, it->second.end, it->second.newest};
  }
  return std::nullopt;
}

uint64_t DeletedRuns::Begin(std::string_view lower, std::string_view upper) {
  MutexLock lock(mutex_);
  for (const auto& [ticket, other] : reading_) {
    if (lower < other.upper && other.lower < upper) return 0;
  }
  reading_.emplace(next_ticket_, Reading{std::string(lower), std::string(upper)});
  return next_ticket_++;
}

void DeletedRuns::End(uint64_t ticket, const std::vector<DeletedRun>& found, Timestamp now) {
  MutexLock lock(mutex_);
  const auto it = reading_.find(ticket);
  ORRERY_ASSERT(it != reading_.end(), "what was read for deleted runs is told once");
  const Reading reading = std::move(it->second);
  reading_.erase(it);
  for (const DeletedRun& run : found) {
    if (run.begin >= run.end || run.begin < reading.lower || run.end > reading.upper) continue;
    const auto next = EndingBehind(run.begin);
    if (next != runs_.end() && next->first < run.end) continue;  // known already
    runs_.emplace_hint(next, run.begin, Run{.end = run.end, .newest = run.newest});
  }
  if (!found.empty()) Join(found.front().begin, found.back().end, now);
  MakeRoom();
}

// Makes one of neighbours: from where `to` lies backwards, to the first run before `from` that touches none behind it.
void DeletedRuns::Join(std::string_view from, std::string_view to, Timestamp now) {
  auto right = runs_.upper_bound(to);
  while (right != runs_.begin()) {
    const auto left = std::prev(right);
    const bool touch = right != runs_.end() && left->second.end == right->first;
    if (!touch && left->first < from) return;
    if (touch && AreAsOld(left->second.newest, right->second.newest, now)) {
      left->second.end = std::move(right->second.end);
      left->second.newest.Forward(right->second.newest);
      runs_.erase(right);
    }
    right = left;
  }
}

// Drops what nobody has passed since the last time.
void DeletedRuns::MakeRoom() {
  if (runs_.size() <= kRunsMax) return;
  for (auto it = runs_.begin(); it != runs_.end();) {
    it = std::exchange(it->second.recent, false) ? std::next(it) : runs_.erase(it);
  }
  if (runs_.size() > kRunsMax) runs_.clear();
}

void DeletedRuns::AddPending(PendingRun pending) {
  MutexLock lock(mutex_);
  // A store that loses the lease never learns how these transactions end.
  if (std::max(pending_.size(), pending_txns_.size()) >= kPendingMax) {
    pending_.clear();
    pending_txns_.clear();
  }
  DropPending(pending.run.begin, pending.run.end);
  pending_txns_.insert(pending.txn_id);
  has_pending_txns_ = true;
  std::string end = pending.run.end;
  pending_.emplace(std::move(end), std::move(pending));
}

void DeletedRuns::EndTransaction(std::string_view txn_id, Timestamp commit_ts,
                                 absl::FunctionRef<bool(const PendingRun&)> is_committed) {
  if (!has_pending_txns_) return;
  MutexLock lock(mutex_);
  const auto txn = pending_txns_.find(txn_id);
  if (txn == pending_txns_.end()) return;
  pending_txns_.erase(txn);
  has_pending_txns_ = !pending_txns_.empty();
  for (auto it = pending_.begin(); it != pending_.end();) {
    const PendingRun& pending = it->second;
    const bool is_own = pending.txn_id == txn_id;
    if (is_own && is_committed(pending)) {
      ORRERY_ASSERT(pending.run.newest <= commit_ts, "T17: a committed deletion is not above its commit timestamp");
      DropRuns(pending.run.begin, pending.run.end);
      runs_.emplace(pending.run.begin, Run{.end = pending.run.end, .newest = commit_ts});
    }
    it = is_own ? pending_.erase(it) : std::next(it);
  }
  MakeRoom();
}

// Drops those that contain a key from `lower` to `last`.
void DeletedRuns::DropPending(std::string_view lower, std::string_view last) {
  for (auto it = pending_.upper_bound(lower); it != pending_.end() && it->second.run.begin <= last;)
    it = pending_.erase(it);
}

void DeletedRuns::DropRuns(std::string_view lower, std::string_view upper) {
  for (auto it = EndingBehind(lower); it != runs_.end() && it->first < upper;) it = runs_.erase(it);
}

void DeletedRuns::OnWrite(const MvccOps& ops) {
  MutexLock lock(mutex_);
  if (runs_.empty() && reading_.empty() && pending_.empty()) return;
  ops.ForEach([&](const MvccOp& op) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (op.kind == WriteBatch::OpKind::kDeleteRange) return DropPending(op.key, op.value);
    if (op.prefix.empty()) return;
    DropPending(op.prefix, op.prefix);
    if (op.kind != WriteBatch::OpKind::kPut) return;
    // A walk may have taken a provisional tombstone for a committed one.
    for (auto& [ticket, reading] : reading_) {
      if (reading.lower <= op.prefix && op.prefix < reading.upper) reading.upper = op.prefix;
    }
    if (!IsTombstoneValue(op.value)) CutOut(op.prefix);
  });
  MakeRoom();
}

void DeletedRuns::CutOut(std::string_view prefix) {
  if (runs_.empty()) return;
  const auto it = EndingBehind(prefix);
  if (it == runs_.end() || it->first > prefix) return;
  Run rest = it->second;
  const std::string behind = Behind(prefix);
  if (it->first == prefix) {
    runs_.erase(it);
  } else {
    it->second.end = prefix;
  }
  if (behind < rest.end) runs_.emplace(behind, std::move(rest));
}

void DeletedRuns::OnLoad(std::string_view lower, std::string_view upper) {
  MutexLock lock(mutex_);
  for (auto& [ticket, reading] : reading_) {
    if (lower >= reading.upper || reading.lower >= upper) continue;
    reading.upper = std::max<std::string_view>(lower, reading.lower);
  }
  DropRuns(lower, upper);
  DropPending(lower, upper);
}

std::vector<DeletedRun> DeletedRuns::All() const {
  MutexLock lock(mutex_);
  std::vector<DeletedRun> all;
  for (const auto& [begin, run] : runs_) all.push_back({begin, run.end, run.newest});
  return all;
}

void DeletedRuns::Restore(const std::vector<DeletedRun>& runs) {
  MutexLock lock(mutex_);
  ORRERY_ASSERT(runs_.empty(), "runs are restored before the first read");
  for (const DeletedRun& run : runs) runs_.emplace(run.begin, Run{.end = run.end, .newest = run.newest});
}

size_t DeletedRuns::size() const {
  MutexLock lock(mutex_);
  return runs_.size();
}

}  // namespace orrery::storage
