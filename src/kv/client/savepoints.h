// Savepoints holds the sequence numbers that a transaction may roll back to, and what it has locked since a client's
// first savepoint (T30).
//
// Invariants: both lists ascend by sequence number. LockedAfter covers all that was locked after a client's savepoint,
// also when the list of locks has outgrown its limit. Pure, and not thread-safe.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/client/span_set.h"
#include "orrery/kv/client/database.h"

namespace orrery::kv {

class Savepoints {
 public:
  explicit Savepoints(size_t bytes_max) : bytes_max_(bytes_max) {}

  const std::vector<uint32_t>& all() const { return all_; }
  bool has_client() const { return has_client_; }
  void Create(uint32_t savepoint, SavepointUse use) {
    if (use == SavepointUse::kClient && !std::exchange(has_client_, true)) first_client_ = all_.size();
    all_.push_back(savepoint);
  }
  void DropAfter(uint32_t savepoint) {
    while (!all_.empty() && all_.back() > savepoint) all_.pop_back();
  }
  void Release(uint32_t savepoint) {
    if (lost_lock_restart_ >= savepoint) lost_lock_restart_.reset();  // a client's savepoint may have the same number
    DropAfter(savepoint);
    if (!all_.empty() && all_.back() == savepoint) all_.pop_back();
    if (!has_client_ || all_.size() > first_client_) return;
    has_client_ = false;
    ForgetLocks();
  }
  // For a transaction that starts again. Its client may still return to a savepoint that preceded all its work.
  void Restart() {
    all_.clear();
    lost_lock_restart_.reset();
    ForgetLocks();
  }
  // Notes that the statement of the last savepoint is to run again because of a lost lock (T33). False if it, or a
  // statement that contains it, has done so before: the lock then precedes the savepoint, and no rollback helps.
  bool NoteRestartForLostLock() {
    if (lost_lock_restart_ && std::ranges::binary_search(all_, *lost_lock_restart_)) return false;
    if (!all_.empty()) lost_lock_restart_ = all_.back();
    return true;
  }

  // To be called before the request is sent.
  void NoteLocked(std::string_view start, std::string_view end, uint32_t sequence) {
    if (!has_client_ || has_overflowed()) return;
    bytes_ += BytesOf(locked_.emplace_back(Locked{sequence, {std::string(start), std::string(end)}}));
  }
  // `all_locks` are those of the whole transaction.
  SpanSet LockedAfter(uint32_t savepoint, const SpanSet& all_locks) const {
    if (has_overflowed()) return all_locks;
    SpanSet spans(bytes_max_);
    for (auto it = locked_.rbegin(); it != locked_.rend() && it->sequence > savepoint; ++it)
      spans.Add(it->span.start, it->span.end);
    return spans;
  }
  void ForgetLockedAfter(uint32_t savepoint) {
    for (; !locked_.empty() && locked_.back().sequence > savepoint; locked_.pop_back()) {
      if (!has_overflowed()) bytes_ -= BytesOf(locked_.back());
    }
  }
  void ForgetLocks() {
    locked_.clear();
    bytes_ = 0;
  }

 private:
  struct Locked {
    uint32_t sequence;
    Span span;
  };
  static size_t BytesOf(const Locked& one) { return sizeof one + one.span.start.size() + one.span.end.size(); }
  bool has_overflowed() const { return bytes_ > bytes_max_; }

  const size_t bytes_max_;
  std::vector<uint32_t> all_;
  std::optional<uint32_t> lost_lock_restart_;  // the savepoint
  bool has_client_ = false;
  size_t first_client_ = 0;  // its position in all_
  std::vector<Locked> locked_;
  size_t bytes_ = 0;  // of locked_
};

}  // namespace orrery::kv
