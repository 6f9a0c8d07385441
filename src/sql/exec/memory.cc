#include "orrery/sql/exec/memory.h"

#include <string>

#include "orrery/sql/exec/shared_quota.h"

namespace orrery::sql {
namespace {

std::string Megabytes(uint64_t bytes) {
  const uint64_t tenths = (bytes * 10 + (uint64_t{1} << 19)) >> 20;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " MB";
}

Status OutOfMemory(const std::string& detail, std::string_view hint) {
  return Status(Code::kResourceExhausted, "53200", "out of memory").WithDetail(detail).WithHint(hint);
}

}  // namespace

bool MemoryPool::TryTake(uint64_t bytes, Taker taker) {
  const uint64_t limit = taker == Taker::kLarge ? limit_bytes_ - limit_bytes_ / 8 : limit_bytes_;
  uint64_t used = used_bytes();
  do {
    if (used > limit || bytes > limit - used) {
      refusal_count_.fetch_add(1, std::memory_order_relaxed);
      return false;
    }
  } while (!used_bytes_.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
  if (!trim_) return true;
  // Not for each block when little is free.
  const uint64_t kept_max = std::max(limit_bytes_ - used - bytes, limit_bytes_ / 16);
  if (untrimmed_bytes_.load(std::memory_order_relaxed) > kept_max &&
      untrimmed_bytes_.exchange(0, std::memory_order_relaxed) > kept_max) {
    trim_();
  }
  return true;
}

void MemoryPool::Give(uint64_t bytes) {
  used_bytes_.fetch_sub(bytes, std::memory_order_relaxed);
  if (trim_) untrimmed_bytes_.fetch_add(bytes, std::memory_order_relaxed);
}

uint64_t MemoryAccount::free_bytes() const {
  const uint64_t own = limit_bytes_ - std::min(limit_bytes_, used_bytes_);
  const MemoryPool* const pool = root().pool_;
  if (pool == nullptr) return own;
  const uint64_t drawn = drawn_bytes_ + kFirstBytes;
  const uint64_t unused = drawn - std::min(drawn, used_bytes_);
  return std::min(own, std::min(pool->free_bytes(), UINT64_MAX - unused) + unused);  // a pool may be unlimited
}

uint64_t MemoryAccount::spare_bytes() const {
  constexpr uint64_t kReserveBytes = uint64_t{12} << 20;
  const uint64_t own = limit_bytes_ - std::min(limit_bytes_, used_bytes_ + std::min(kReserveBytes, limit_bytes_ / 2));
  const MemoryPool* const pool = root().pool_;
  if (pool == nullptr) return own;
  const uint64_t free = pool->free_bytes();
  const uint64_t of_quota = root().quota_ != nullptr ? root().quota_->spare_bytes() : UINT64_MAX;
  return std::min({own, of_quota, free - std::min(free, pool->limit_bytes() / 4)});
}

Status MemoryAccount::Draw(uint64_t bytes) {
  if (used_bytes_ > limit_bytes_) {
    return OutOfMemory("The statement needs more than its limit of " + Megabytes(limit_bytes_) + ".",
                       "Have it keep fewer or narrower rows: by a LIMIT, a condition, an index in the wanted order.");
  }
  const uint64_t missing = used_bytes_ - kFirstBytes - drawn_bytes_;
  const uint64_t blocks = (missing + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  if (const SharedQuota* const quota = root().quota_) RETURN_IF_ERROR(quota->Check(blocks));
  const bool is_small = drawn_bytes_ + blocks <= kSmallBytesMax;
  const auto taker = is_small ? MemoryPool::Taker::kSmall : MemoryPool::Taker::kLarge;
  return TryDraw(blocks, taker) ? OkStatus() : Refused(bytes);
}

bool MemoryAccount::TryDraw(uint64_t bytes, MemoryPool::Taker taker) {
  if (parent_ != nullptr) {
    if (!parent_->TryDraw(bytes, taker)) return false;
    parent_->used_bytes_ += bytes;
  } else if (pool_ != nullptr && !pool_->TryTake(bytes, taker)) {
    return false;
  }
  if (quota_ != nullptr) quota_->Add(int64_t(bytes));
  drawn_bytes_ += bytes;
  return true;
}

void MemoryAccount::GiveBack(uint64_t bytes) {
  drawn_bytes_ -= bytes;
  if (quota_ != nullptr) quota_->Add(-int64_t(bytes));
  if (parent_ != nullptr) {
    parent_->used_bytes_ -= bytes;
    parent_->GiveBack(bytes);
  } else if (pool_ != nullptr) {
    pool_->Give(bytes);
  }
}

Status MemoryAccount::Refused(uint64_t bytes) const {
  const MemoryPool& pool = *root().pool_;
  return OutOfMemory("The statement holds " + Megabytes(used_bytes_ - bytes) + " and needs " + Megabytes(bytes) +
                         " more; all statements of the node hold " + Megabytes(pool.used_bytes()) + " of " +
                         Megabytes(pool.limit_bytes()) + ".",
                     "Try again when other large statements have ended, run fewer of them at a time, or start the node "
                     "with a larger --max-memory.");
}

}  // namespace orrery::sql
