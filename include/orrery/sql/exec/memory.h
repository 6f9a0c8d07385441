// MemoryAccount: what a statement, or a session with all its statements, holds. The accounts are a tree: a statement
// draws from its session, a session from the node's MemoryPool. Whoever keeps rows charges them first; over the
// statement's limit, or when the node has no more, the statement fails with 53200 instead of the node dying.
// Accounts draw in blocks, and not before they hold kFirstBytes, so that short statements pay an addition.
// Not thread-safe. Invariant: what an account has drawn goes back with it at the latest.
#pragma once

#include <algorithm>
#include <cstdint>

#include "orrery/base/status.h"
#include "orrery/sql/exec/memory_pool.h"

namespace orrery::sql {

class SharedQuota;

class MemoryAccount {
 public:
  static constexpr uint64_t kFirstBytes = uint64_t{16} << 10;  // they are not drawn
  static constexpr uint64_t kBlockBytes = uint64_t{64} << 10;
  static constexpr uint64_t kSmallBytesMax = uint64_t{8} << 20;  // two pages of a scan or two, and some rows

  // Without a pool: bounded by its own limit alone.
  explicit MemoryAccount(uint64_t limit_bytes, MemoryPool* pool = nullptr) : limit_bytes_(limit_bytes), pool_(pool) {}
  // Of a part of what `parent`, which outlives it, accounts for.
  MemoryAccount(uint64_t limit_bytes, MemoryAccount& parent) : limit_bytes_(limit_bytes), parent_(&parent) {}
  ~MemoryAccount() {
    if (drawn_bytes_ > 0) GiveBack(drawn_bytes_);
  }
  MemoryAccount(const MemoryAccount&) = delete;
  MemoryAccount& operator=(const MemoryAccount&) = delete;

  // Of an account with a pool, before its first charge. The quota must outlive the account.
  void set_quota(SharedQuota* quota) { quota_ = quota; }

  // What was charged stays charged if it fails: callers release what they counted.
  Status Charge(uint64_t bytes) {
    used_bytes_ += bytes;
    if (used_bytes_ <= drawn_bytes_ + kFirstBytes && used_bytes_ <= limit_bytes_) [[likely]] return OkStatus();
    return Draw(bytes);
  }
  void Release(uint64_t bytes) {
    used_bytes_ -= std::min(bytes, used_bytes_);
    const bool many = drawn_bytes_ > 2 * used_bytes_ + 4 * kBlockBytes;
    if (!many && (used_bytes_ > 0 || drawn_bytes_ == 0)) return;
    GiveBack(drawn_bytes_ - used_bytes_ / kBlockBytes * kBlockBytes);
  }
  // Of something that changes its size: charges or releases the difference to what was `held`.
  Status Resize(uint64_t& held, uint64_t bytes) {
    const uint64_t before = held;
    held = bytes;
    if (bytes > before) return Charge(bytes - before);
    Release(before - bytes);
    return OkStatus();
  }
  uint64_t used_bytes() const { return used_bytes_; }
  uint64_t free_bytes() const;
  // The free bytes, less a reserve for what cannot spill.
  uint64_t spare_bytes() const;

 private:
  Status Draw(uint64_t bytes);
  bool TryDraw(uint64_t bytes, MemoryPool::Taker taker);
  void GiveBack(uint64_t bytes);
  // Of the node's budget for `bytes`.
  Status Refused(uint64_t bytes) const;
  const MemoryAccount& root() const { return parent_ ? parent_->root() : *this; }

  const uint64_t limit_bytes_;
  MemoryAccount* const parent_ = nullptr;
  MemoryPool* const pool_ = nullptr;
  SharedQuota* quota_ = nullptr;
  uint64_t used_bytes_ = 0;
  uint64_t drawn_bytes_ = 0;  // from the parent, or the pool
};

}  // namespace orrery::sql
