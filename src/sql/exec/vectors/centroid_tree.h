// A CentroidTree holds the centroids of a vector index's lists in groups, so that neither a writer nor a search
// compares a vector with all of them (docs/design/vector_search.md). Every node must choose the same list for a vector,
// so ListOf is part of the stored format. Immutable.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"

namespace orrery::sql {

class CentroidTree {
 public:
  using Point = std::span<const float>;
  static constexpr size_t kBytesMax = size_t{16} << 20U;  // each node that uses the index caches them

  // How many lists suit that many vectors. `wanted` is the user's choice, or 0.
  static size_t CountFor(uint64_t vectors, size_t dimensions, size_t wanted);
  // Runs k-means on a shuffled sample, whose vectors have equal dimensions. The tree has at most `lists` lists.
  static StatusOr<CentroidTree> Train(std::span<const Point> sample, size_t lists,
                                      absl::FunctionRef<Status()> check_cancelled);
  static StatusOr<CentroidTree> Decode(std::string bytes);

  const std::string& bytes() const { return bytes_; }
  size_t size() const { return group_ends_.back(); }
  size_t dimensions() const { return mean_.size(); }
  std::vector<float> Centroid(uint32_t list) const;

  struct Near {
    uint32_t list = 0;
    double distance = 0;  // Euclidean, from the centroid
  };
  // The nearest list of the nearest groups. Precondition: the vector has the tree's dimensions.
  Near ListOf(Point vector) const;

 private:
  // A vector minus the mean, as multiples of `step`.
  struct Rounded {
    std::vector<int16_t> steps;
    double step = 0;
    double squares = 0;
    bool is_product = false;  // the mean is not subtracted, and the largest inner product ranks first
  };
  using Scored = std::pair<double, uint32_t>;  // the lower, the nearer; a list or a group

 public:
  // Returns each list once, the most promising first. The tree must outlive it.
  class Ranking {
   public:
    enum class By : uint8_t { kDistance, kInnerProduct };
    // Precondition: the target has the tree's dimensions.
    Ranking(const CentroidTree& tree, Point target, By by);
    bool empty() const { return lists_.empty(); }
    Near Peek() const;  // the distance has a meaning only for kDistance
    void Pop();

   private:
    void OpenGroups(size_t count);

    const CentroidTree& tree_;
    Rounded target_;
    std::vector<Scored> groups_;  // that are still closed, the nearest last
    std::vector<Scored> lists_;   // a heap
  };

 private:
  using Offsets = std::vector<std::vector<float>>;  // centroids minus the mean
  CentroidTree() = default;
  static StatusOr<CentroidTree> Build(Point mean, const Offsets& lists, absl::FunctionRef<Status()> check_cancelled);
  Rounded Round(Point vector, Ranking::By by) const;
  // Appends the scores of the groups, or of the lists of one group.
  void ScoreGroups(const Rounded& vector, std::vector<Scored>& out) const;
  void ScoreLists(const Rounded& vector, uint32_t group, std::vector<Scored>& out) const;
  void Score(const Rounded& vector, const char* codes, std::pair<uint32_t, uint32_t> numbers,
             std::vector<Scored>& out) const;
  const char* CodeAt(size_t position) const;

  std::string bytes_;
  std::vector<float> mean_;
  std::vector<uint32_t> group_ends_;  // the lists of a group are consecutive; no group is empty
};

}  // namespace orrery::sql
