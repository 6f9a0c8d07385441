#include "sql/exec/vectors/centroid_tree.h"

#include <algorithm>
#include <cfloat>
#include <cmath>
#include <functional>
#include <numeric>

#include "sql/exec/columnar/loops.h"
#include "sql/exec/vectors/raw_numbers.h"

namespace orrery::sql {
namespace {

constexpr size_t kTreeHeaderBytes = 2 * sizeof(uint32_t);
constexpr size_t kCentroidHeaderBytes = 2 * sizeof(float);
constexpr size_t kTreeDimensionsMax = 16'000;  // so many products of steps fit in 32 bits
constexpr size_t kUngroupedListsMax = 512;
constexpr size_t kGroupsPerWrite = 16;
constexpr size_t kGroupsPerSearch = 48;

// Sums of integers are the same in any order, and so on every CPU.
ORRERY_VECTORIZED int32_t ProductOfSteps(const int16_t* a, const int8_t* b, size_t count) {
  int32_t sum = 0;
  for (size_t i = 0; i < count; ++i) sum += int32_t{a[i]} * int32_t{b[i]};
  return sum;
}

// Rounds the values to multiples of the returned step.
template <class Integer>
float RoundToSteps(std::span<const float> values, float steps_max, std::vector<Integer>& out) {
  float largest = 0;
  for (const float value : values) largest = std::max(largest, std::abs(value));
  const float step = std::max(largest / steps_max, FLT_MIN);
  out.resize(values.size());
  Integer* const steps = out.data();
  for (size_t i = 0; const float value : values) steps[i++] = Integer(value / step + std::copysign(0.5F, value));
  return step;
}

void AppendCentroid(std::span<const float> offset, std::string& out) {
  std::vector<int8_t> steps;
  const float step = RoundToSteps(offset, INT8_MAX, steps);
  const double length = step * std::sqrt(std::inner_product(steps.begin(), steps.end(), steps.begin(), 0));
  raw_numbers::Append(step, out);
  raw_numbers::Append(raw_numbers::Saturated(length), out);
  out.append(reinterpret_cast<const char*>(steps.data()), steps.size());
}

// Of the chosen points, minus `origin`.
std::vector<float> MeanOfPoints(std::span<const CentroidTree::Point> points, std::span<const uint32_t> chosen,
                                CentroidTree::Point origin) {
  std::vector<double> sums(origin.size());
  for (const uint32_t one : chosen)
    std::transform(sums.begin(), sums.end(), points[one].begin(), sums.begin(), std::plus<>());
  std::vector<float> mean(origin.size());
  for (size_t i = 0; i < mean.size(); ++i)
    mean[i] = raw_numbers::Saturated(sums[i] / double(chosen.size()) - origin[i]);
  return mean;
}

std::vector<uint32_t> FirstNumbers(size_t count) {
  std::vector<uint32_t> numbers(count);
  std::iota(numbers.begin(), numbers.end(), 0);
  return numbers;
}

struct PointsByList {
  std::vector<std::vector<uint32_t>> members;
  std::vector<double> distances;  // of each point from its centroid
};

StatusOr<PointsByList> AssignPoints(const CentroidTree& tree, std::span<const CentroidTree::Point> points,
                                    absl::FunctionRef<Status()> check_cancelled) {
  PointsByList out{std::vector<std::vector<uint32_t>>(tree.size()), {}};
  for (uint32_t i = 0; i < points.size(); ++i) {
    RETURN_IF_ERROR(check_cancelled());
    const CentroidTree::Near near = tree.ListOf(points[i]);
    out.members[near.list].push_back(i);
    out.distances.push_back(near.distance);
  }
  return out;
}

// A group near the mean would attract most lists, and then spare no comparisons. A full group passes them on.
StatusOr<std::vector<std::vector<uint32_t>>> AssignEvenly(const CentroidTree& tree,
                                                          std::span<const CentroidTree::Point> points,
                                                          absl::FunctionRef<Status()> check_cancelled) {
  const size_t members_max = 1 + 3 * points.size() / (2 * tree.size());
  std::vector<std::vector<uint32_t>> groups(tree.size());
  for (uint32_t i = 0; i < points.size(); ++i) {
    RETURN_IF_ERROR(check_cancelled());
    CentroidTree::Ranking ranking(tree, points[i], CentroidTree::Ranking::By::kDistance);
    while (groups[ranking.Peek().list].size() >= members_max) ranking.Pop();
    groups[ranking.Peek().list].push_back(i);
  }
  std::erase_if(groups, [](const std::vector<uint32_t>& members) { return members.empty(); });
  return groups;
}

// A cluster that no first centroid has hit ends up in a long list near the mean, which every search then reads. So the
// shortest lists are given up, and start again at points that are far from their centroids.
void RestartShortLists(size_t lists, size_t round, PointsByList& found) {
  const size_t points = found.distances.size();
  const size_t short_max = points / lists / 8;
  std::erase_if(found.members, [&](const std::vector<uint32_t>& members) { return members.size() <= short_max; });
  std::vector<double> sorted = found.distances;
  const auto far = sorted.begin() + ptrdiff_t(points - 1 - points / 16);
  std::ranges::nth_element(sorted, far);
  for (size_t i = 0; i < points && found.members.size() < lists; ++i) {
    const size_t point = (i + (round + 1) * points / 7) % points;
    if (found.distances[point] > *far) found.members.push_back({uint32_t(point)});
  }
}

}  // namespace

size_t CentroidTree::CountFor(uint64_t vectors, size_t dimensions, size_t wanted) {
  constexpr size_t kListsMax = 1U << 17U;
  constexpr size_t kVectorsPerListMin = 32;
  if (wanted == 0) wanted = std::min<size_t>(size_t(6 * std::sqrt(vectors)), 1 + vectors / kVectorsPerListMin);
  // A tenth is left for the groups and the mean.
  return std::min({wanted, kBytesMax / 10 * 9 / (kCentroidHeaderBytes + dimensions), kListsMax});
}

StatusOr<CentroidTree> CentroidTree::Train(std::span<const Point> sample, size_t lists,
                                           absl::FunctionRef<Status()> check_cancelled) {
  constexpr size_t kRounds = 6;
  constexpr size_t kRestartingRounds = 4;
  lists = std::clamp<size_t>(lists, 1, sample.size());
  const std::vector<float> mean =
      MeanOfPoints(sample, FirstNumbers(sample.size()), std::vector<float>(sample[0].size()));
  PointsByList found;
  for (const uint32_t first : FirstNumbers(lists)) found.members.push_back({first});
  for (size_t round = 0;; ++round) {
    Offsets offsets;
    for (const std::vector<uint32_t>& members : found.members)
      if (!members.empty()) offsets.push_back(MeanOfPoints(sample, members, mean));
    ASSIGN_OR_RETURN(CentroidTree tree, Build(mean, offsets, check_cancelled));
    if (round == kRounds) return tree;
    ASSIGN_OR_RETURN(found, AssignPoints(tree, sample, check_cancelled));
    if (round < kRestartingRounds) RestartShortLists(lists, round, found);
  }
}

// The groups are themselves found by k-means, on the centroids of the lists.
StatusOr<CentroidTree> CentroidTree::Build(Point mean, const Offsets& lists,
                                           absl::FunctionRef<Status()> check_cancelled) {
  const std::vector<Point> points(lists.begin(), lists.end());
  std::vector<std::vector<uint32_t>> groups = {FirstNumbers(lists.size())};
  if (lists.size() > kUngroupedListsMax) {
    std::vector<Point> shuffled;  // the lists are in the order of their earlier groups
    const auto count = size_t(std::sqrt(lists.size()));
    for (size_t first = 0; first < count; ++first)
      for (size_t i = first; i < points.size(); i += count) shuffled.push_back(points[i]);
    ASSIGN_OR_RETURN(const CentroidTree upper, Train(shuffled, count, check_cancelled));
    ASSIGN_OR_RETURN(groups, AssignEvenly(upper, points, check_cancelled));
  }
  std::string bytes;
  raw_numbers::Append(uint32_t(mean.size()), bytes);
  raw_numbers::Append(uint32_t(groups.size()), bytes);
  for (const float value : mean) raw_numbers::Append(value, bytes);
  for (uint32_t end = 0; const auto& members : groups) raw_numbers::Append(end += uint32_t(members.size()), bytes);
  const std::vector<float> origin(mean.size());
  for (const auto& members : groups) AppendCentroid(MeanOfPoints(points, members, origin), bytes);
  for (const auto& members : groups)
    for (const uint32_t list : members) AppendCentroid(lists[list], bytes);
  return Decode(std::move(bytes));
}

StatusOr<CentroidTree> CentroidTree::Decode(std::string bytes) {
  const auto malformed = [] { return DataLossError("malformed centroids"); };
  if (bytes.size() < kTreeHeaderBytes) return malformed();
  const size_t dimensions = raw_numbers::Load<uint32_t>(bytes.data(), 0);
  const size_t groups = raw_numbers::Load<uint32_t>(bytes.data(), 1);
  const size_t codes_start = kTreeHeaderBytes + sizeof(float) * dimensions + sizeof(uint32_t) * groups;
  if (dimensions > kTreeDimensionsMax || groups == 0 || bytes.size() < codes_start) return malformed();
  CentroidTree tree;
  const char* const numbers = bytes.data() + kTreeHeaderBytes;
  for (size_t i = 0; i < dimensions; ++i) tree.mean_.push_back(raw_numbers::Load<float>(numbers, i));
  for (size_t i = 0; i < groups; ++i) {
    const auto end = raw_numbers::Load<uint32_t>(numbers, dimensions + i);
    if (end <= (i == 0 ? 0 : tree.size())) return malformed();
    tree.group_ends_.push_back(end);
  }
  if (bytes.size() != codes_start + (groups + tree.size()) * (kCentroidHeaderBytes + dimensions)) return malformed();
  tree.bytes_ = std::move(bytes);
  return tree;
}

const char* CentroidTree::CodeAt(size_t position) const {
  return bytes_.data() + kTreeHeaderBytes + sizeof(float) * dimensions() + sizeof(uint32_t) * group_ends_.size() +
         position * (kCentroidHeaderBytes + dimensions());
}

std::vector<float> CentroidTree::Centroid(uint32_t list) const {
  const char* const code = CodeAt(group_ends_.size() + list);
  const double step = raw_numbers::Load<float>(code, 0);
  std::vector<float> centroid(dimensions());
  // The product is exact, so a CPU that fuses it with the addition gets the same result.
  for (size_t i = 0; i < centroid.size(); ++i)
    centroid[i] = raw_numbers::Saturated(mean_[i] + step * int8_t(code[kCentroidHeaderBytes + i]));
  return centroid;
}

CentroidTree::Rounded CentroidTree::Round(Point vector, Ranking::By by) const {
  constexpr float kStepsMax = 1023;
  Rounded out{.steps = {}, .is_product = by == Ranking::By::kInnerProduct};
  std::vector<float> values(vector.begin(), vector.end());
  for (size_t i = 0; i < values.size() && !out.is_product; ++i)
    values[i] = raw_numbers::Saturated(double{values[i]} - mean_[i]);
  out.step = RoundToSteps(values, kStepsMax, out.steps);
  int64_t squares = 0;
  for (const int64_t steps : out.steps) squares += steps * steps;
  out.squares = double(squares) * out.step * out.step;
  return out;
}

// A score is the squared distance without the vector's own squares.
void CentroidTree::Score(const Rounded& vector, const char* codes, std::pair<uint32_t, uint32_t> numbers,
                         std::vector<Scored>& out) const {
  for (uint32_t number = numbers.first; number < numbers.second; ++number) {
    const char* const code = codes + number * (kCentroidHeaderBytes + dimensions());
    const auto* const steps = reinterpret_cast<const int8_t*>(code + kCentroidHeaderBytes);
    const double step = raw_numbers::Load<float>(code, 0);
    const double length = vector.is_product ? 0 : raw_numbers::Load<float>(code, 1);
    const int32_t product = ProductOfSteps(vector.steps.data(), steps, dimensions());
    out.emplace_back(length * length - 2 * vector.step * step * product, number);
  }
}

void CentroidTree::ScoreGroups(const Rounded& vector, std::vector<Scored>& out) const {
  Score(vector, CodeAt(0), {0, uint32_t(group_ends_.size())}, out);
}

void CentroidTree::ScoreLists(const Rounded& vector, uint32_t group, std::vector<Scored>& out) const {
  Score(vector, CodeAt(group_ends_.size()), {group == 0 ? 0 : group_ends_[group - 1], group_ends_[group]}, out);
}

CentroidTree::Near CentroidTree::ListOf(Point vector) const {
  const Rounded rounded = Round(vector, Ranking::By::kDistance);
  std::vector<Scored> groups;
  ScoreGroups(rounded, groups);
  const size_t count = std::min(groups.size(), kGroupsPerWrite);
  std::ranges::partial_sort(groups, groups.begin() + ptrdiff_t(count));
  std::vector<Scored> lists;
  lists.reserve(2 * kUngroupedListsMax);
  for (size_t i = 0; i < count; ++i) ScoreLists(rounded, groups[i].second, lists);
  const Scored nearest = std::ranges::min(lists);
  return {nearest.second, std::sqrt(std::max(0.0, nearest.first + rounded.squares))};
}

CentroidTree::Ranking::Ranking(const CentroidTree& tree, Point target, By by)
    : tree_(tree), target_(tree.Round(target, by)) {
  tree.ScoreGroups(target_, groups_);
  std::ranges::sort(groups_, std::greater<>());
  OpenGroups(kGroupsPerSearch);
}

void CentroidTree::Ranking::OpenGroups(size_t count) {
  for (; count > 0 && !groups_.empty(); --count, groups_.pop_back()) {
    const size_t before = lists_.size();
    tree_.ScoreLists(target_, groups_.back().second, lists_);
    for (size_t end = before + 1; end <= lists_.size(); ++end)
      std::push_heap(lists_.begin(), lists_.begin() + ptrdiff_t(end), std::greater<>());
  }
}

CentroidTree::Near CentroidTree::Ranking::Peek() const {
  return {lists_[0].second, std::sqrt(std::max(0.0, lists_[0].first + target_.squares))};
}

void CentroidTree::Ranking::Pop() {
  std::ranges::pop_heap(lists_, std::greater<>());
  lists_.pop_back();
  OpenGroups(1);
}

}  // namespace orrery::sql
