// The invariants of CycleQueue, under random work for several workers.
#include "kv/replica/driver/cycle_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <random>
#include <set>
#include <vector>

namespace orrery::kv {
namespace {

class IdleRange final : public DrivenRange {
 public:
  void Collect(CycleOutput&) override {}
  void Apply(CycleOutput&) override {}
  Next Finish(CycleOutput&) override { return Next::kNone; }
  void OnStoreFailure(const Status&, CycleOutput&) override {}

  bool has_work = false;
  bool has_exclusive_work = false;
  bool is_driven = false;
};

std::vector<std::shared_ptr<IdleRange>> NewIdleRanges(size_t count) {
  std::vector<std::shared_ptr<IdleRange>> ranges(count);
  for (auto& range : ranges) range = std::make_shared<IdleRange>();
  return ranges;
}

// A queue with the model that it is compared with.
class CheckedQueue {
 public:
  static constexpr size_t kWorkers = 5;

  void AddRandomWork(std::mt19937& random) {
    const auto& range = ranges_[random() % ranges_.size()];
    const auto dice = random() % 20;
    if (dice > 4) {
      range->has_work = true;
      queue_.Add(range);
    } else if (dice > 0) {
      queue_.AddCommit({{range, nullptr}, {ranges_[random() % ranges_.size()], nullptr}});
      ++commits_waiting_;
    } else {
      range->has_exclusive_work = true;
      queue_.AddExclusive(range);
    }
  }

  bool Begin() {
    if (running_.size() == kWorkers) return false;
    const bool may_begin = queue_.MayBegin();
    CycleWork work = queue_.Take(kWorkers - running_.size() - 1);
    if (work.ranges.empty()) return false;
    EXPECT_TRUE(may_begin);
    EXPECT_TRUE(running_.empty() || (!work.is_exclusive && !running_.front().is_exclusive));
    for (const auto& taken : work.ranges) {
      auto& range = static_cast<IdleRange&>(*taken);
      EXPECT_FALSE(std::exchange(range.is_driven, true));
      EXPECT_TRUE(!std::exchange(range.has_exclusive_work, false) || work.is_exclusive);
      range.has_work = false;
    }
    for (const auto& parts : work.commits) {
      for (const JointPart& part : parts) EXPECT_EQ(std::ranges::count(work.ranges, part.range), 1);
    }
    commits_waiting_ -= work.commits.size();
    running_.push_back(std::move(work));
    return true;
  }

  bool End(std::mt19937& random) {
    if (running_.empty()) return false;
    const auto work = running_.begin() + std::ptrdiff_t(random() % running_.size());
    for (const auto& range : work->ranges) static_cast<IdleRange&>(*range).is_driven = false;
    queue_.End(*work);
    running_.erase(work);
    return true;
  }

  bool HasWorkLeft() const {
    const auto has_work = [](const auto& range) { return range->has_work || range->has_exclusive_work; };
    return commits_waiting_ > 0 || std::ranges::any_of(ranges_, has_work);
  }

 private:
  CycleQueue queue_{kWorkers};
  std::vector<std::shared_ptr<IdleRange>> ranges_ = NewIdleRanges(24);
  std::vector<CycleWork> running_;
  size_t commits_waiting_ = 0;
};

TEST(CycleQueue, RandomWorkIsAllDoneAndNeverOverlaps) {
  for (uint32_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    CheckedQueue queue;
    for (int step = 0; step < 500; ++step) {
      const auto dice = random() % 5;
      if (dice == 0) queue.Begin();
      if (dice == 1) queue.End(random);
      if (dice > 1) queue.AddRandomWork(random);
    }
    for (bool has_moved = true; has_moved;) has_moved = queue.Begin() || queue.End(random);
    EXPECT_FALSE(queue.HasWorkLeft());
  }
}

TEST(CycleQueue, DividesManyRangesAmongIdleWorkers) {
  CycleQueue queue(4);
  for (const auto& range : NewIdleRanges(64)) queue.Add(range);
  for (const size_t idle : {3, 2, 1, 0}) EXPECT_EQ(queue.Take(idle).ranges.size(), 16);
  EXPECT_FALSE(queue.MayBegin());
}

TEST(CycleQueue, AWaitingCommitReservesItsOtherRanges) {
  CycleQueue queue(4);
  const auto ranges = NewIdleRanges(3);
  queue.Add(ranges[0]);
  const CycleWork first = queue.Take(3);
  queue.AddCommit({{ranges[0], nullptr}, {ranges[1], nullptr}});
  queue.Add(ranges[1]);
  queue.Add(ranges[2]);
  const CycleWork second = queue.Take(2);
  ASSERT_EQ(second.ranges.size(), 1);
  EXPECT_EQ(second.ranges[0], ranges[2]);
  queue.End(first);
  EXPECT_EQ(queue.Take(2).commits.size(), 1);
}

TEST(CycleQueue, OneWorkerTakesEverythingExclusively) {
  CycleQueue queue(1);
  for (const auto& range : NewIdleRanges(64)) queue.Add(range);
  const CycleWork work = queue.Take(0);
  EXPECT_TRUE(work.is_exclusive);
  EXPECT_EQ(work.ranges.size(), 64);
}

}  // namespace
}  // namespace orrery::kv
