#include "kv/store/written_together.h"

#include <algorithm>

namespace orrery::kv {

using runtime::MutexLock;

namespace {

constexpr uint64_t kCommitsMin = 10;  // fewer say nothing
constexpr Duration kLately = 60s;
constexpr Duration kPauseMin = 1s;     // between equal wishes
constexpr size_t kRangesMax = 10'000;  // then it begins anew
constexpr size_t kCompanyMax = 32;     // more are too much for one node

}  // namespace

void WrittenTogether::Note(const std::vector<LedRange>& ranges) {
  const bool apart = std::ranges::any_of(ranges, [&](const LedRange& r) { return r.leader != ranges.front().leader; });
  if ((!apart && !IsCounting()) || ranges.size() > kCompanyMax) return;
  MutexLock lock(mutex_);
  is_counting_.store(true, std::memory_order_relaxed);
  if (met_.size() > kRangesMax) met_.clear();
  for (const LedRange& range : ranges) {
    Met& met = met_[range.range];
    met.leader = range.leader;
    ++met.commits;
    for (const LedRange& other : ranges) {
      if (other.range != range.range) ++met.others[other.range];
    }
  }
}

void WrittenTogether::NoteCommitted(RangeId range, MonoTime now) {
  MutexLock lock(mutex_);
  if (committed_.size() > kRangesMax) committed_.clear();
  committed_[range] = now;
}

bool WrittenTogether::WasLately(RangeId range, MonoTime now) const {
  MutexLock lock(mutex_);
  const auto found = committed_.find(range);
  return found != committed_.end() && now - found->second < kLately;
}

bool WrittenTogether::MayWish(const LedRange& wish, MonoTime now) {
  if (wished_.size() > kRangesMax) wished_.clear();
  Wished& last = wished_[wish.range];
  const bool is_same = last.leader == wish.leader && now - last.again < kLately;
  if (is_same && now < last.again) return false;
  const Duration pause = is_same ? std::min(2 * last.pause, kLately) : kPauseMin;
  last = {wish.leader, now + pause, pause};
  return true;
}

// None if it stays where it is. A range that many others are written with (a log beside a large table) follows none of
// them, whatever their ids: each has only a part of its commits.
RangeId WrittenTogether::FollowedBy(const Meetings& all, RangeId range) {
  const auto is_nearly_all = [](uint64_t part, const Met& of) { return part * 4 >= of.commits * 3; };
  const Met& met = all.at(range);
  for (const auto& [other, shared] : met.others) {
    if (is_nearly_all(shared, met) && (other < range || !is_nearly_all(shared, all.at(other)))) return other;
  }
  return {};
}

// Where following ends. Of ranges that follow each other in a circle, the first stays.
RangeId WrittenTogether::HeadOf(const Meetings& all, RangeId range) {
  std::vector<RangeId> way{range};
  while (const RangeId next = FollowedBy(all, way.back())) {
    if (const auto again = std::ranges::find(way, next); again != way.end()) return *std::min_element(again, way.end());
    if (way.size() == kCompanyMax) break;
    way.push_back(next);
  }
  return way.back();
}

// Whether one node could lead all that it meets, what these meet, and so on.
bool WrittenTogether::IsInSmallCircle(const Meetings& all, RangeId range) {
  std::vector<RangeId> circle{range};
  for (size_t i = 0; i < circle.size(); ++i) {
    for (const auto& [other, shared] : all.at(circle[i]).others) {
      if (std::ranges::find(circle, other) != circle.end()) continue;
      if (circle.size() == kCompanyMax) return false;
      circle.push_back(other);
    }
  }
  return true;
}

// Where the ranges that follow none should be led. Some tables of which each commit writes any two or three have no
// head in common, and most of their commits stay apart. They choose one after the other, each knowing the choices
// before it: so every move brings more together than it parts, and no two change places.
WrittenTogether::Leaders WrittenTogether::PlaceHeads(const Meetings& all) {
  Leaders heads;
  for (const auto& [range, met] : all) {
    if (HeadOf(all, range) == range) heads[range] = met.leader;
  }
  for (auto head = heads.rbegin(); head != heads.rend(); ++head) {
    auto& [range, leader] = *head;
    const Met& met = all.at(range);
    std::map<NodeId, uint64_t> met_at;
    uint64_t apart = 0;
    for (const auto& [other, shared] : met.others) {
      const auto found = heads.find(other);
      if (found == heads.end()) continue;
      met_at[found->second] += shared;
      if (found->second != leader) apart += shared;
    }
    if (met.commits < kCommitsMin || apart * 2 < met.commits || !IsInSmallCircle(all, range)) continue;
    uint64_t most = met_at[leader];
    for (const auto& [node, shared] : met_at) {
      if (shared <= most) continue;
      most = shared;
      leader = node;
    }
  }
  return heads;
}

std::vector<WrittenTogether::Wish> WrittenTogether::TakeWishes(MonoTime now) {
  Meetings ranges;
  {
    MutexLock lock(mutex_);
    ranges.swap(met_);
    is_counting_.store(false, std::memory_order_relaxed);
  }
  const Leaders heads = PlaceHeads(ranges);
  std::vector<Wish> wishes;
  std::map<RangeId, size_t> company;  // by the range that it gathers at
  for (const auto& [range, met] : ranges) {
    if (met.commits < kCommitsMin) continue;
    const RangeId head = HeadOf(ranges, range);
    if (head != range && ++company[head] > kCompanyMax) continue;
    const NodeId leader = heads.contains(head) ? heads.at(head) : ranges.at(head).leader;  // or a long way ends there
    if (leader != met.leader) wishes.push_back({{range, leader}, head});
  }
  MutexLock lock(mutex_);
  std::erase_if(wishes, [&](const LedRange& wish) { return !MayWish(wish, now); });
  return wishes;
}

}  // namespace orrery::kv
