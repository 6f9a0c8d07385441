// The arithmetic of vector indexes (docs/design/vector_search.md). An index divides vectors into lists by their nearest
// centroid, and stores a code of one byte per dimension for each. Lists and codes are stored, so every node must
// compute the same ones. All classes are immutable.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"

namespace orrery::sql {

enum class VectorMetric : uint8_t { kEuclidean, kInnerProduct, kCosine, kTaxicab, kHamming, kJaccard };
std::optional<VectorMetric> MetricOfClass(std::string_view operator_class);
Oid TypeOfVectorClass(std::string_view operator_class);  // 0 unless it is a class of vector indexes
std::string_view OperatorOfMetric(VectorMetric metric);
// Converts a vector, halfvec or bit string to a vector. Only the first 16,000 bits count, whose distance is a lower
// bound of Hamming's.
Datum AsVector(Oid type, const Datum& value);
// Precondition: the strings have the same size.
double DistanceOfBits(VectorMetric metric, std::string_view a, std::string_view b);

inline constexpr uint16_t kListOfNulls = UINT16_MAX;
inline constexpr uint32_t kVectorCodeColumn = 1U << 24U;  // in the value of an entry
inline constexpr uint64_t kTrainedVectorsMin = 2000;      // fewer share one list
inline constexpr uint64_t kVectorEntriesPerRow = 32;      // that a search reads at least for each row that it needs
// The key part of the list's entries.
inline std::string KeyOfVectorList(uint16_t list) { return {char(list >> 8U), char(list)}; }

// A vector as an index sees it: for the cosine, scaled to length 1.
class IndexedVector {
 public:
  IndexedVector(VectorMetric metric, const Datum& vector);

  VectorMetric metric() const { return metric_; }
  std::span<const float> values() const { return values_; }
  std::string Code() const;
  // No vector with this code is nearer.
  double LowerBound(std::string_view code) const;

 private:
  VectorMetric metric_;
  std::vector<float> values_;
  std::string bits_;  // the code, if the metric is one of bit strings
  double norm_ = 0;
};

// A view of IndexDescriptor::centroids. Without centroids of a vector's dimensions, that vector belongs to list 0.
class VectorLists {
 public:
  explicit VectorLists(std::string_view centroids);

  // How many lists suit that many vectors. `wanted` is the user's choice, or 0.
  static size_t CountFor(uint64_t vectors, size_t dimensions, size_t wanted);
  // Runs k-means on a shuffled sample of `vectors` vectors, which have equal dimensions.
  static StatusOr<std::string> Train(std::span<const IndexedVector> sample, size_t lists, uint64_t vectors,
                                     absl::FunctionRef<Status()> check_cancelled);

  size_t size() const { return size_; }
  uint64_t trained_vectors() const { return trained_vectors_; }
  uint16_t ListOf(const IndexedVector& vector) const;
  // All lists, the most promising first.
  std::vector<uint16_t> Ranked(const IndexedVector& target) const;

 private:
  std::vector<double> Scores(const IndexedVector& vector, VectorMetric metric) const;

  size_t size_ = 1;
  size_t dimensions_ = 0;
  uint64_t trained_vectors_ = 0;
  std::string_view mean_;
  std::string_view codes_;
};

}  // namespace orrery::sql
