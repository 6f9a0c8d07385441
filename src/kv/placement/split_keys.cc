#include "kv/placement/split_keys.h"

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

namespace orrery::kv {
namespace {

constexpr double kOwnShareMin = 0.75;     // of the gateway that a part of the range belongs to
constexpr double kForeignShareMax = 0.4;  // of the same gateway in the neighbouring part
constexpr double kChiSquaredMin = 32;     // of that difference; chance must not cause a split in days
constexpr size_t kRunSamplesMin = 12;
constexpr size_t kMiddleSamplesMin = 200;
constexpr double kStraddlingShareMax = 0.1;

// Empty unless the request reads from its sampled key onwards.
std::string_view ScanEndOf(const RequestSample& sample) {
  return !sample.writes && sample.first == sample.key ? std::string_view(sample.last) : std::string_view();
}

class SplitKeyFinder {
 public:
  explicit SplitKeyFinder(const std::deque<RequestSample>& samples) : samples_(samples) {
    const std::string user_data = TablePrefix(DescriptorId(100));  // the system tables stay together
    for (size_t i = 0; i < samples.size(); ++i) {
      if (samples[i].key >= user_data)
        points_.push_back({samples[i].key, samples[i].gateway, i * 4 / samples.size(), ScanEndOf(samples[i])});
    }
    std::ranges::stable_sort(points_, {}, &Point::key);
    for (size_t i = 1; i < points_.size(); ++i) {
      const std::string_view key = points_[i].key;
      if (key != points_[i - 1].key)
        points_[i].depth = std::ranges::mismatch(key, points_[i - 1].key).in1 - key.begin();
    }
  }

  std::vector<std::string> FindGatewayBoundaries() const {
    std::vector<std::string> keys;
    if (points_.empty()) return keys;
    size_t begin = 0;
    for (const size_t cut : FindCuts(FindRuns(0, points_.size()))) {
      // A scan is sampled at its start, where there need not be any row. It would only visit one more range.
      const std::string key = KeyBefore(cut);
      const auto crosses = [&](const Point& point) { return key < point.scan_end; };
      if (2 * size_t(std::count_if(points_.data() + begin, points_.data() + cut, crosses)) < cut - begin)
        keys.push_back(key);
      begin = cut;
    }
    return keys;
  }

  std::string FindMiddle() const {
    const size_t count = points_.size();
    if (count < kMiddleSamplesMin) return "";
    const size_t cut = ShallowestCut(count * 3 / 10, count * 7 / 10);
    if (points_[cut].depth == kSameKey || !IsSteady(MakeRun(0, cut)) || !IsSteady(MakeRun(cut, count))) return "";
    std::string key = KeyBefore(cut);
    for (const bool writes : {false, true}) {
      const auto divided = std::ranges::count_if(samples_, [&](const RequestSample& sample) {
        return sample.writes == writes && sample.first < key && key < sample.last;
      });
      const auto all = std::ranges::count(samples_, writes, &RequestSample::writes);
      if (double(divided) > kStraddlingShareMax * double(std::max<size_t>(all, count / 20))) return "";
    }
    return key;
  }

 private:
  static constexpr size_t kSameKey = std::string::npos;
  struct Point {
    std::string_view key;
    NodeId gateway;
    size_t quarter = 0;  // of the sampled time
    std::string_view scan_end;
    size_t depth = kSameKey;  // the number of bytes that it shares with the previous key
  };
  // Consecutive points.
  struct Run {
    size_t begin = 0;
    size_t end = 0;
    NodeId owner;  // the gateway of nearly all of them, if there is one
    size_t size() const { return end - begin; }
  };

  std::string KeyBefore(size_t cut) const { return std::string(points_[cut].key.substr(0, points_[cut].depth + 1)); }

  // The position in [first, last] with the shortest key before it; of several, the most central.
  size_t ShallowestCut(size_t first, size_t last) const {
    const auto rank = [&](size_t i) { return std::pair(points_[i].depth, std::abs(int64_t(2 * i - first - last))); };
    size_t best = first;
    for (size_t i = first + 1; i <= last; ++i) best = rank(i) < rank(best) ? i : best;
    return best;
  }

  template <class Value>
  double ShareOf(const Run& run, Value Point::*field, Value value) const {
    const auto* const points = points_.data();
    return double(std::ranges::count(points + run.begin, points + run.end, value, field)) / double(run.size());
  }

  Run MakeRun(size_t begin, size_t end) const {
    Run run{begin, end};
    size_t lead = 0;  // a majority vote in one pass
    for (size_t i = begin; i < end; ++i) {
      if (lead == 0) run.owner = points_[i].gateway;
      lead = run.owner == points_[i].gateway ? lead + 1 : lead - 1;
    }
    if (ShareOf(run, &Point::gateway, run.owner) < kOwnShareMin) run.owner = NodeId();
    return run;
  }

  bool IsSteady(const Run& run) const {
    for (size_t quarter = 0; quarter < 4; ++quarter) {
      if (ShareOf(run, &Point::quarter, quarter) < 0.08) return false;
    }
    return true;
  }

  bool StandsOut(const Run& run, const Run& other) const {
    if (!run.owner) return false;
    const double own = ShareOf(run, &Point::gateway, run.owner);
    const double foreign = ShareOf(other, &Point::gateway, run.owner);
    const auto n = double(run.size());
    const auto m = double(other.size());
    const double both = (own * n + foreign * m) / (n + m);
    return foreign <= kForeignShareMax &&
           (own - foreign) * (own - foreign) >= kChiSquaredMin * both * (1 - both) * (1 / n + 1 / m);
  }

  // Runs that are too small to judge go to one side.
  std::vector<size_t> FindCuts(const std::vector<Run>& runs) const {
    std::vector<size_t> cuts;
    const Run* previous = nullptr;
    for (const Run& run : runs) {
      if (run.size() < kRunSamplesMin || !IsSteady(run)) continue;
      if (previous != nullptr && (StandsOut(run, *previous) || StandsOut(*previous, run))) {
        cuts.push_back(ShallowestCut(previous->end, run.begin));
      }
      previous = &run;
    }
    return cuts;
  }

  // Walks the keys as a trie. A subtree without a boundary becomes one run, which absorbs stray requests.
  std::vector<Run> FindRuns(size_t begin, size_t end) const {
    const size_t depth = end - begin < 2 * kRunSamplesMin ? kSameKey : points_[ShallowestCut(begin + 1, end - 1)].depth;
    std::vector<Run> runs;
    for (size_t i = begin + 1, child = begin; i <= end && depth != kSameKey; ++i) {
      if (i < end && points_[i].depth != depth) continue;
      for (const Run& run : FindRuns(std::exchange(child, i), i)) {
        if (runs.empty() || runs.back().owner != run.owner) runs.push_back(run);
        runs.back().end = run.end;
      }
    }
    if (FindCuts(runs).empty()) return {MakeRun(begin, end)};
    return runs;
  }

  const std::deque<RequestSample>& samples_;
  std::vector<Point> points_;
};

}  // namespace

SplitKeys FindSplitKeys(const std::deque<RequestSample>& samples) {
  const SplitKeyFinder finder(samples);
  return {finder.FindGatewayBoundaries(), finder.FindMiddle()};
}

}  // namespace orrery::kv
