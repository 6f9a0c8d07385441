#include "storage/engine/caches/absent_keys.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::storage {

using runtime::MutexLock;

std::vector<AbsentKeys::Interval>::iterator AbsentKeys::Find(std::string_view prefix) {
  const auto behind = std::ranges::partition_point(gaps_, [&](const Interval& gap) { return gap.lower <= prefix; });
  return behind != gaps_.begin() && std::prev(behind)->Holds(prefix) ? std::prev(behind) : gaps_.end();
}

bool AbsentKeys::Knows(std::string_view prefix) {
  MutexLock lock(mutex_);
  const auto gap = Find(prefix);
  if (gap == gaps_.end()) return false;
  const Keys& written = gap->written;
  if (!written.empty() && *written.rbegin() >= prefix && written.contains(prefix)) return false;
  ++answers_;
  gap->used_at = ++uses_;
  if (++gap->answers == kMissesALookMin) misses_a_look_ = kMissesALookMin;
  return true;
}

// A write that is under way could have put a key that the look to come does not see.
uint64_t AbsentKeys::BeginLearning(std::string_view prefix) {
  MutexLock lock(mutex_);
  if (++misses_ < misses_a_look_ || learning_ || writers_ > 0) return 0;
  misses_ = 0;
  learning_ = Interval{};
  sought_ = prefix;
  return ++ticket_;
}

void AbsentKeys::EndLearning(uint64_t ticket, std::optional<Gap> gap) {
  MutexLock lock(mutex_);
  if (ticket != ticket_) return;  // given up for a write meanwhile, and somebody else is learning
  std::optional<Interval> learned = std::exchange(learning_, std::nullopt);
  if (!learned || !gap || !learned->lower.empty()) return;  // not all of what was written meanwhile is known
  ORRERY_ASSERT(!gap->before || *gap->before <= sought_, "a gap lies around what was sought");
  ORRERY_ASSERT(!gap->behind || sought_ < *gap->behind, "a gap lies around what was sought");
  learned->lower = gap->before.value_or("");
  learned->upper = std::move(gap->behind);
  Keys& written = learned->written;
  written.erase(written.begin(), written.lower_bound(learned->lower));
  if (learned->upper) written.erase(written.lower_bound(*learned->upper), written.end());
  if (gap->before && !Add(*learned, *gap->before)) return;
  std::erase_if(gaps_, [&](const Interval& old) {
    return (!learned->upper || old.lower < *learned->upper) && (!old.upper || learned->lower < *old.upper);
  });
  MakeRoom();
  misses_a_look_ = std::min(2 * misses_a_look_, kMissesALookMax);
  learned->used_at = ++uses_;
  gaps_.insert(std::ranges::lower_bound(gaps_, learned->lower, {}, &Interval::lower), std::move(*learned));
}

// Evicts the least recently used gap. Rarely used gaps have their own limit, so that they cannot fill the list.
void AbsentKeys::MakeRoom() {
  const bool drops_unpaid = gaps_.size() - size_t(std::ranges::count_if(gaps_, &Interval::has_paid)) >= kUnpaidMax;
  if (!drops_unpaid && gaps_.size() < kGapsMax) return;
  const auto worth = [&](const Interval& gap) { return std::pair(drops_unpaid && gap.has_paid(), gap.used_at); };
  gaps_.erase(std::ranges::min_element(gaps_, {}, worth));
}

void AbsentKeys::BeginWrite(const MvccOps& ops) {
  MutexLock lock(mutex_);
  ++writers_;
  if (gaps_.empty() && !learning_) return;
  if (ops.batch().op_count() > kWrittenMax) {  // a load: what it adds is more than is kept
    gaps_.clear();
    learning_.reset();
    return;
  }
  ops.ForEach([&](const MvccOp& op) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (op.kind != WriteBatch::OpKind::kPut) return;  // a deletion makes no key
    if (learning_ && !Add(*learning_, op.prefix)) learning_.reset();
    if (const auto gap = Find(op.prefix); gap != gaps_.end() && !Add(*gap, op.prefix)) gaps_.erase(gap);
  });
}

void AbsentKeys::Clear() {
  MutexLock lock(mutex_);
  gaps_.clear();
  learning_.reset();
}

void AbsentKeys::EndWrite() {
  MutexLock lock(mutex_);
  ORRERY_ASSERT(writers_ > 0, "a write ends once");
  --writers_;
}

// False if the gap cannot be kept with that key.
bool AbsentKeys::Add(Interval& gap, std::string_view prefix) const {
  if (prefix.size() > kKeyBytesMax) return false;
  // Nearly always a table's next key: behind all that were written before it.
  const auto at =
      gap.written.empty() || *gap.written.rbegin() < prefix ? gap.written.end() : gap.written.lower_bound(prefix);
  if (at != gap.written.end() && *at == prefix) return true;
  gap.written.insert(at, std::string(prefix));
  const size_t written_max = std::clamp(kWrittenOfAll / (gaps_.size() + 1), kWrittenMin, kWrittenMax);
  if (gap.written.size() <= written_max) return true;
  const auto middle = std::prev(gap.written.end(), ptrdiff_t(written_max / 2));
  gap.written.erase(gap.written.begin(), middle);
  gap.lower = *gap.written.begin();
  return true;
}

uint64_t AbsentKeys::answers() const {
  MutexLock lock(mutex_);
  return answers_;
}

}  // namespace orrery::storage
