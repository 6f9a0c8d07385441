#include <algorithm>
#include <cmath>
#include <random>
#include <set>
#include <vector>

#include "gtest/gtest.h"
#include "orrery/base/hash.h"
#include "sql/exec/vectors/centroid_tree.h"
#include "sql/exec/vectors/residual_code.h"

namespace orrery::sql {
namespace {

using Floats = std::vector<float>;

// The standard distributions differ between libraries.
Floats RandomFloats(std::mt19937_64& random, size_t count, double scale) {
  Floats out(count);
  for (float& value : out) value = float((double(random() % 2001) - 1000) / 1000 * scale);
  return out;
}

Floats Plus(Floats a, const Floats& b) {
  for (size_t i = 0; i < a.size(); ++i) a[i] += b[i];
  return a;
}

double DistanceOfFloats(VectorMetric metric, const Floats& a, const Floats& b) {
  double sum = 0;
  for (size_t i = 0; i < a.size(); ++i)
    sum += metric == VectorMetric::kInnerProduct ? -double{a[i]} * b[i] : std::pow(double{a[i]} - b[i], 2);
  return metric == VectorMetric::kInnerProduct ? sum : std::sqrt(sum);
}

TEST(ResidualCode, CertainBoundsHoldAtAnyScale) {
  for (uint64_t seed = 0; seed < 600; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const size_t dimensions = 32 + random() % 100;
    const auto scale = [&] { return std::pow(10.0, seed % 3 == 0 ? double(random() % 68) - 30 : 0); };
    const Floats centroid = RandomFloats(random, dimensions, scale());
    Floats vector = seed % 7 == 0 ? centroid : Plus(centroid, RandomFloats(random, dimensions, scale()));
    if (seed % 5 == 0) vector[random() % dimensions] = float(9 * scale());
    const Floats target = seed % 4 == 0 ? vector : Plus(vector, RandomFloats(random, dimensions, scale()));
    for (const VectorMetric metric : {VectorMetric::kEuclidean, VectorMetric::kInnerProduct}) {
      const ResidualBounds bounds(metric, target, centroid, {HUGE_VAL});
      EXPECT_LE(bounds.LowerBound(ResidualCode(vector, centroid)), DistanceOfFloats(metric, vector, target));
    }
  }
}

TEST(ResidualCode, LikelyBoundsAreCloseAndSeldomWrong) {
  constexpr size_t kDimensions = 384;
  constexpr int kVectors = 1000;
  for (uint64_t seed = 0; seed < 2; ++seed) {
    std::mt19937_64 random(seed);
    const Floats centroid = RandomFloats(random, kDimensions, 50);
    // The second seed's vectors differ in only a few dimensions, which the rotation spreads.
    const auto nearby = [&] {
      Floats offset = RandomFloats(random, seed == 0 ? kDimensions : 24, 1);
      offset.resize(kDimensions);
      return Plus(centroid, offset);
    };
    const Floats target = nearby();
    const ResidualBounds bounds(VectorMetric::kEuclidean, target, centroid, {3});
    int wrong = 0;
    for (int i = 0; i < kVectors; ++i) {
      const Floats vector = nearby();
      const std::string code = ResidualCode(vector, centroid);
      ASSERT_EQ(code.size(), 12 + kDimensions / 2);
      const double part = bounds.LowerBound(code) / DistanceOfFloats(VectorMetric::kEuclidean, vector, target);
      EXPECT_GT(part, 0.95);
      wrong += part > 1 ? 1 : 0;
    }
    EXPECT_LT(wrong, kVectors / 100);
  }
}

class CentroidTreeTest : public testing::Test {
 protected:
  static constexpr size_t kDimensions = 8;
  static constexpr size_t kLists = 600;  // enough for groups

  void SetUp() override {
    std::mt19937_64 random(kLists);
    for (size_t i = 0; i < 5 * kLists; ++i) vectors_.push_back(RandomFloats(random, kDimensions, 1));
  }
  StatusOr<CentroidTree> Train() const {
    const std::vector<CentroidTree::Point> points(vectors_.begin(), vectors_.end());
    return CentroidTree::Train(points, kLists, [] { return OkStatus(); });
  }
  std::vector<Floats> vectors_;
};

TEST_F(CentroidTreeTest, ASearchBeginsWithTheListOfItsTargetAndReachesAll) {
  const StatusOr<CentroidTree> tree = Train();
  ASSERT_TRUE(tree.ok());
  EXPECT_GT(tree->size(), kLists * 9 / 10);
  size_t same = 0;
  for (size_t i = 0; i < 100; ++i) {
    CentroidTree::Ranking ranking(*tree, vectors_[i], CentroidTree::Ranking::By::kDistance);
    const CentroidTree::Near own = tree->ListOf(vectors_[i]);
    EXPECT_NEAR(own.distance, DistanceOfFloats(VectorMetric::kEuclidean, vectors_[i], tree->Centroid(own.list)), 0.02);
    same += ranking.Peek().list == own.list ? 1 : 0;
    std::set<uint32_t> lists;
    for (; !ranking.empty(); ranking.Pop()) ASSERT_TRUE(lists.insert(ranking.Peek().list).second);
    EXPECT_EQ(lists.size(), tree->size());
  }
  EXPECT_GE(same, 95);
}

TEST_F(CentroidTreeTest, EqualVectorsShareOneList) {
  std::ranges::fill(vectors_, vectors_[0]);
  const StatusOr<CentroidTree> tree = Train();
  ASSERT_TRUE(tree.ok());
  EXPECT_EQ(tree->size(), 1);
}

TEST_F(CentroidTreeTest, RefusesTruncatedBytes) {
  const StatusOr<CentroidTree> tree = Train();
  ASSERT_TRUE(tree.ok());
  EXPECT_TRUE(CentroidTree::Decode(tree->bytes()).ok());
  for (size_t size = 0; size < tree->bytes().size(); size += 1 + size / 3)
    EXPECT_EQ(CentroidTree::Decode(tree->bytes().substr(0, size)).status().code(), Code::kDataLoss);
}

// Stored entries are found by computing them again. If this fails, existing indexes have become corrupt. The tree is
// built by hand, because training may change.
TEST(VectorFormat, ListsAndCodesNeverChange) {
  constexpr uint32_t kDimensions = 45;
  constexpr uint32_t kGroups = 24;
  constexpr uint32_t kListsPerGroup = 3;
  std::mt19937_64 random(kDimensions);
  std::string bytes;
  const auto append = [&](auto number) { bytes.append(reinterpret_cast<const char*>(&number), sizeof number); };
  append(kDimensions);
  append(kGroups);
  for (const float mean : RandomFloats(random, kDimensions, 1)) append(mean);
  for (uint32_t group = 1; group <= kGroups; ++group) append(group * kListsPerGroup);
  for (uint32_t i = 0; i < kGroups * (1 + kListsPerGroup); ++i) {
    append(0.01F);
    append(5.0F);
    for (uint32_t k = 0; k < kDimensions; ++k) append(int8_t(random() % 200 - 100));
  }
  const StatusOr<CentroidTree> tree = CentroidTree::Decode(bytes);
  ASSERT_TRUE(tree.ok());
  uint64_t hash = 0;
  for (int i = 0; i < 200; ++i) {
    const Floats vector = RandomFloats(random, kDimensions, 2);
    const uint32_t list = tree->ListOf(vector).list;
    hash = Hash64(ResidualCode(vector, tree->Centroid(list)), hash + list);
  }
  EXPECT_EQ(hash, 4008571973684412019U);
}

}  // namespace
}  // namespace orrery::sql
