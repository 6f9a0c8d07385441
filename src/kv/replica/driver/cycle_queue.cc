#include "kv/replica/driver/cycle_queue.h"

#include <algorithm>
#include <utility>

#include "orrery/base/assert.h"

namespace orrery::kv {

void CycleQueue::Add(std::shared_ptr<DrivenRange> range) {
  QueuePlace& place = range->place_;
  if (!std::exchange(place.is_due, true) && !place.is_driven) ready_.push_back(std::move(range));
}

void CycleQueue::AddExclusive(std::shared_ptr<DrivenRange> range) {
  wants_exclusive_ = true;
  Add(std::move(range));
}

bool CycleQueue::MayBegin() const {
  if (runs_exclusive_ || (wants_exclusive_ && running_ > 0)) return false;
  // Each further cycle needs more work than the last. Otherwise all workers would run cycles of one proposal.
  const size_t waiting = ready_.size() + commits_.size();
  return waiting > 0 && waiting >= running_;
}

CycleWork CycleQueue::Take(size_t idle) {
  CycleWork work;
  if (!MayBegin()) return work;
  ++selection_;
  work.is_exclusive = std::exchange(wants_exclusive_, false) || has_one_worker_;
  const size_t share = work.is_exclusive ? SIZE_MAX : std::max(kShareMin, (ready_.size() + idle) / (idle + 1));
  work.ranges.reserve(std::min(share, ready_.size()));
  TakeCommits(work);
  std::erase_if(ready_, [&](const std::shared_ptr<DrivenRange>& range) {
    if (range->place_.reserved_by != selection_ && work.ranges.size() < share) TakeRange(range, work);
    return range->place_.taken_by == selection_;
  });
  if (work.ranges.empty()) return work;
  ORRERY_ASSERT(!work.is_exclusive || running_ == 0, "an exclusive cycle is the only one");
  runs_exclusive_ = work.is_exclusive;
  ++running_;
  return work;
}

void CycleQueue::TakeCommits(CycleWork& work) {
  const auto is_free = [this](const JointPart& part) {
    const QueuePlace& place = part.range->place_;
    return place.reserved_by != selection_ && (!place.is_driven || place.taken_by == selection_);
  };
  for (std::vector<JointPart>& parts : std::exchange(commits_, {})) {
    const bool is_taken = std::ranges::all_of(parts, is_free);
    for (const JointPart& part : parts) {
      if (is_taken) TakeRange(part.range, work);
      if (!is_taken) part.range->place_.reserved_by = selection_;
    }
    (is_taken ? work.commits : commits_).push_back(std::move(parts));
  }
}

void CycleQueue::TakeRange(const std::shared_ptr<DrivenRange>& range, CycleWork& work) const {
  QueuePlace& place = range->place_;
  if (std::exchange(place.taken_by, selection_) == selection_) return;
  ORRERY_ASSERT(!place.is_driven, "a range is in one cycle at a time");
  place.is_driven = true;
  place.is_due = false;
  work.ranges.push_back(range);
}

void CycleQueue::End(const CycleWork& work) {
  ORRERY_ASSERT(running_ > 0, "a cycle ends once");
  --running_;
  runs_exclusive_ = false;
  for (const auto& range : work.ranges) {
    range->place_.is_driven = false;
    if (range->place_.is_due) ready_.push_back(range);
  }
}

}  // namespace orrery::kv
