// A residual code describes a vector's difference from its centroid in four bits for each dimension. The difference is
// rotated first, so that the rounding error has no preferred direction. The estimator is that of RaBitQ (Gao and Long,
// SIGMOD 2024). Codes are stored, so every node must compute the same ones. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/sql/types/vector_lists.h"

namespace orrery::sql {

// Otherwise an entry has IndexedVector::Code.
bool HasResidualCodes(VectorMetric metric, size_t dimensions);

// Precondition of both: the vector and the centroid have the same dimensions, and HasResidualCodes.
std::string ResidualCode(std::span<const float> vector, std::span<const float> centroid);

// The distances of one target from the vectors of one list.
class ResidualBounds {
 public:
  // The bounds allow for so many standard deviations of the error. With infinitely many, they are certain.
  struct Deviations {
    double count = 0;
  };
  // For the cosine, the target has length 1.
  ResidualBounds(VectorMetric metric, std::span<const float> target, std::span<const float> centroid,
                 Deviations deviations);

  double LowerBound(std::string_view code) const;

 private:
  VectorMetric metric_;
  double length_ = 0;           // of the direction: the target, minus the centroid unless the metric is a product
  double base_ = 0;             // the squared distance, or the negative product, of the target and the centroid
  double base_error_ = 0;       // of the distance function's own rounding
  std::vector<int16_t> steps_;  // the rotated direction, in multiples of step_
  double step_ = 0;
  double step_sum_ = 0;
  double error_part_ = 0;     // of a code's error that the bound allows for
  double rounding_part_ = 0;  // the error of steps_, relative to length_
};

}  // namespace orrery::sql
