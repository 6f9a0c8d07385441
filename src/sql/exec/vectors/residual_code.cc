#include "sql/exec/vectors/residual_code.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>

#include "sql/exec/columnar/loops.h"
#include "sql/exec/vectors/raw_numbers.h"

namespace orrery::sql {
namespace {

constexpr size_t kResidualHeaderBytes = 3 * sizeof(float);
constexpr double kMiddleLevel = 7.5;  // of the levels 0 to 15

// Flips signs by a fixed pattern, and applies the orthonormal Walsh-Hadamard transform. The size is a power of two.
void MixValues(std::span<float> block, uint64_t pattern) {
  float* const values = block.data();
  const auto scale = float(1 / std::sqrt(block.size()));
  for (size_t i = 0; i < block.size(); ++i) {
    pattern = pattern * 6364136223846793005U + 1442695040888963407U;
    values[i] = std::bit_cast<float>(std::bit_cast<uint32_t>(values[i] * scale) ^ uint32_t(pattern >> 63U) << 31U);
  }
  for (size_t half = 1; half < block.size(); half *= 2) {
    for (size_t start = 0; start < block.size(); start += 2 * half) {
      for (size_t i = start; i < start + half; ++i) {
        const float sum = values[i] + values[i + half];
        values[i + half] = values[i] - values[i + half];
        values[i] = sum;
      }
    }
  }
}

struct RotatedDifference {
  double length = 0;
  std::vector<float> unit;  // zeros if the length is 0. It has an even number of values
};

// An empty `origin` stands for zeros.
RotatedDifference RotateDifference(std::span<const float> vector, std::span<const float> origin) {
  const auto difference = [&](size_t i) { return double{vector[i]} - (origin.empty() ? 0 : origin[i]); };
  RotatedDifference out{0, std::vector<float>(vector.size() + vector.size() % 2)};
  for (size_t i = 0; i < vector.size(); ++i) out.length += difference(i) * difference(i);
  out.length = std::sqrt(out.length);
  if (out.length == 0) return out;
  const double scale = 1 / out.length;
  for (size_t i = 0; i < vector.size(); ++i) out.unit[i] = float(difference(i) * scale);
  const size_t block = std::bit_floor(out.unit.size());
  MixValues(std::span(out.unit).first(block), 1);
  MixValues(std::span(out.unit).last(block), 2);
  MixValues(std::span(out.unit).first(block), 3);  // after one transform, the values of a sparse vector repeat
  return out;
}

// The low halves of the bytes belong to the first half of the steps.
ORRERY_VECTORIZED int32_t ProductWithLevels(const int16_t* steps, const uint8_t* levels, size_t bytes) {
  int32_t low = 0;
  int32_t high = 0;
  for (size_t i = 0; i < bytes; ++i) {
    low += int32_t{steps[i]} * int32_t(levels[i] & 15U);
    high += int32_t{steps[bytes + i]} * int32_t(levels[i] >> 4U);
  }
  return low + high;
}

}  // namespace

bool HasResidualCodes(VectorMetric metric, size_t dimensions) {
  constexpr size_t kDimensionsMin = 32;  // with fewer, the key and the header take most of an entry
  return metric <= VectorMetric::kCosine && dimensions >= kDimensionsMin;
}

std::string ResidualCode(std::span<const float> vector, std::span<const float> centroid) {
  constexpr double kLevelsPerDeviation = 3;  // about the best for normally distributed values
  const RotatedDifference residual = RotateDifference(vector, centroid);
  const size_t half = residual.unit.size() / 2;
  const double scale = kLevelsPerDeviation * std::sqrt(residual.unit.size());
  std::string levels(half, '\0');
  double product = 0;
  double squares = 0;
  for (size_t i = 0; i < residual.unit.size(); ++i) {
    const auto level = unsigned(std::clamp(residual.unit[i] * scale + 8, 0.0, 15.0));
    product += residual.unit[i] * (level - kMiddleLevel);
    squares += (level - kMiddleLevel) * (level - kMiddleLevel);
    char& byte = levels[i < half ? i : i - half];
    byte = char(uint8_t(byte) | (i < half ? level : level << 4U));
  }
  // Divided by `product`, the levels differ from the unit vector by a perpendicular one, whose length is the tangent.
  const bool is_zero = residual.length == 0;
  std::string code;
  raw_numbers::Append(raw_numbers::Saturated(residual.length), code);
  raw_numbers::Append(float(is_zero ? 0 : 1 / product), code);
  raw_numbers::Append(float(is_zero ? 0 : std::sqrt(std::max(0.0, squares / (product * product) - 1))), code);
  return code + levels;
}

ResidualBounds::ResidualBounds(VectorMetric metric, std::span<const float> target, std::span<const float> centroid,
                               Deviations deviations)
    : metric_(metric) {
  constexpr double kStepsMax = 4095;  // 16,000 products with levels fit in 32 bits
  constexpr double kRounding = 1e-5;  // of sums of floats
  const bool is_product = metric == VectorMetric::kInnerProduct;
  const RotatedDifference direction = RotateDifference(target, centroid.first(is_product ? 0 : centroid.size()));
  length_ = direction.length;
  base_ = is_product ? 0 : length_ * length_;
  base_error_ = kRounding * base_;
  for (size_t i = 0; is_product && i < target.size(); ++i) {
    base_ -= double{target[i]} * centroid[i];
    base_error_ += kRounding * std::abs(double{target[i]} * centroid[i]);
  }
  float largest = FLT_MIN;
  for (const float value : direction.unit) largest = std::max(largest, std::abs(value));
  step_ = largest / kStepsMax;
  steps_.reserve(direction.unit.size());
  for (const float value : direction.unit)
    step_sum_ += steps_.emplace_back(int16_t(value / step_ + std::copysign(0.5, value)));
  const double root = std::sqrt(steps_.size());
  error_part_ = std::min(1.0, deviations.count / root);
  rounding_part_ = error_part_ * root * step_ / 2 + kRounding;
}

double ResidualBounds::LowerBound(std::string_view code) const {
  constexpr double kRounding = 1e-5;
  const size_t bytes = steps_.size() / 2;
  if (code.size() != kResidualHeaderBytes + bytes) return -HUGE_VAL;
  const double length = raw_numbers::Load<float>(code.data(), 0);
  const double factor = raw_numbers::Load<float>(code.data(), 1);
  const double tangent = raw_numbers::Load<float>(code.data(), 2);
  if (length == FLT_MAX) return -HUGE_VAL;
  const auto* const levels = reinterpret_cast<const uint8_t*>(code.data() + kResidualHeaderBytes);
  const double cosine = (ProductWithLevels(steps_.data(), levels, bytes) - kMiddleLevel * step_sum_) * step_ * factor;
  const double product_max = length_ * length * (cosine + error_part_ * tangent + rounding_part_ * (1 + tangent));
  if (metric_ == VectorMetric::kInnerProduct) return base_ - base_error_ - product_max;
  const double squares = std::max(0.0, base_ - base_error_ + length * length * (1 - kRounding) - 2 * product_max);
  return metric_ == VectorMetric::kCosine ? squares / 2 - kRounding : std::sqrt(squares);
}

}  // namespace orrery::sql
