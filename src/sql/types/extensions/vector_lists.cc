#include "orrery/sql/types/vector_lists.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstring>
#include <numeric>

#include "orrery/sql/types/extension_types.h"

namespace orrery::sql {
namespace {

struct VectorOperatorClass {
  std::string_view name;
  Oid type;
  VectorMetric metric;
};
constexpr VectorOperatorClass kVectorClasses[] = {
    {"vector_l2_ops", kVector, VectorMetric::kEuclidean},
    {"vector_ip_ops", kVector, VectorMetric::kInnerProduct},
    {"vector_cosine_ops", kVector, VectorMetric::kCosine},
    {"vector_l1_ops", kVector, VectorMetric::kTaxicab},
    {"halfvec_l2_ops", kHalfVector, VectorMetric::kEuclidean},
    {"halfvec_ip_ops", kHalfVector, VectorMetric::kInnerProduct},
    {"halfvec_cosine_ops", kHalfVector, VectorMetric::kCosine},
    {"halfvec_l1_ops", kHalfVector, VectorMetric::kTaxicab},
    {"bit_hamming_ops", oid::kBit, VectorMetric::kHamming},
    {"bit_jaccard_ops", oid::kBit, VectorMetric::kJaccard},
};
bool IsMetricOfBits(VectorMetric metric) { return metric >= VectorMetric::kHamming; }

constexpr size_t kCodeHeaderBytes = 2 * sizeof(float);
constexpr size_t kListsHeaderBytes = 2 * sizeof(uint64_t);
constexpr float kCodeMax = 127;

template <class T>
T NumberAt(std::string_view bytes, size_t position) {
  T value = 0;
  std::memcpy(&value, bytes.data() + position * sizeof(T), sizeof(T));
  return value;
}

template <class T>
void AppendRawNumber(T value, std::string& out) {
  out.append(reinterpret_cast<const char*>(&value), sizeof value);
}

// The product of two floats is exact as a double, so a processor that fuses it with an addition gets the same result.
double ExactProduct(float a, float b) { return double{a} * double{b}; }
float FiniteFloat(double value) { return float(std::clamp<double>(value, -FLT_MAX, FLT_MAX)); }

// Rounds the values to multiples of the returned step.
template <class Integer>
float Quantize(std::span<const float> values, float steps_max, std::vector<Integer>& out) {
  float largest = 0;
  for (const float value : values) largest = std::max(largest, std::abs(value));
  const float step = std::max(largest / steps_max, FLT_MIN);
  out.resize(values.size());
  for (size_t i = 0; i < values.size(); ++i) out[i] = Integer(values[i] / step + std::copysign(0.5F, values[i]));
  return step;
}

void AppendVectorCode(float step, double length, std::span<const int8_t> steps, std::string& out) {
  AppendRawNumber(step, out);
  AppendRawNumber(FiniteFloat(length), out);
  out.append(reinterpret_cast<const char*>(steps.data()), steps.size());
}

template <class Term>
double SumOverCode(std::span<const float> values, std::string_view code, Term term) {
  const auto step = NumberAt<float>(code, 0);
  const char* const steps = code.data() + kCodeHeaderBytes;
  const float* const own = values.data();
  float sum = 0;
#pragma omp simd reduction(+ : sum)
  for (size_t i = 0; i < values.size(); ++i) sum += term(own[i], step * float(int8_t(steps[i])));
  return sum;
}

struct VectorSum {
  std::vector<double> sums;
  double count = 0;
  void Add(const IndexedVector& vector) {
    sums.resize(vector.values().size());
    std::transform(sums.begin(), sums.end(), vector.values().begin(), sums.begin(), std::plus<>());
    ++count;
  }
  double Mean(size_t dimension) const { return sums[dimension] / count; }
};

// Centroids are relative to the mean, so that a common offset costs no precision.
std::string EncodeCentroids(const VectorSum& all, const std::vector<VectorSum>& lists, uint64_t vectors) {
  std::string out;
  std::vector<float> centroid(all.sums.size());
  std::vector<int8_t> steps;
  AppendRawNumber(vectors, out);
  AppendRawNumber(uint64_t{centroid.size()}, out);
  for (size_t i = 0; i < centroid.size(); ++i) AppendRawNumber(FiniteFloat(all.Mean(i)), out);
  for (const VectorSum& list : lists) {
    if (list.count == 0) continue;
    for (size_t i = 0; i < centroid.size(); ++i) centroid[i] = FiniteFloat(list.Mean(i) - all.Mean(i));
    const float step = Quantize(centroid, kCodeMax, steps);
    AppendVectorCode(step, step * std::sqrt(std::inner_product(steps.begin(), steps.end(), steps.begin(), 0)), steps,
                     out);
  }
  return out;
}

}  // namespace

std::optional<VectorMetric> MetricOfClass(std::string_view operator_class) {
  const auto* const found = std::ranges::find(kVectorClasses, operator_class, &VectorOperatorClass::name);
  return found == std::end(kVectorClasses) ? std::nullopt : std::optional(found->metric);
}

Oid TypeOfVectorClass(std::string_view operator_class) {
  const auto* const found = std::ranges::find(kVectorClasses, operator_class, &VectorOperatorClass::name);
  return found == std::end(kVectorClasses) ? 0 : found->type;
}

double DistanceOfBits(VectorMetric metric, std::string_view a, std::string_view b) {
  int64_t different = 0, common = 0;
  for (size_t i = 0; i < a.size(); ++i) {
    different += std::popcount(uint8_t(uint8_t(a[i]) ^ uint8_t(b[i])));
    common += std::popcount(uint8_t(uint8_t(a[i]) & uint8_t(b[i])));
  }
  if (metric == VectorMetric::kHamming) return double(different);
  return common == 0 ? 1 : 1 - double(common) / double(common + different);
}

std::string_view OperatorOfMetric(VectorMetric metric) {
  constexpr std::array<std::string_view, 6> kOperators = {"<->", "<#>", "<=>", "<+>", "<~>", "<%>"};
  return kOperators[size_t(metric)];
}

IndexedVector::IndexedVector(VectorMetric metric, const Datum& vector)
    : metric_(metric), values_(vector.as_bytes().size() / sizeof(float)) {
  if (values_.empty()) return;
  std::memcpy(values_.data(), vector.as_bytes().data(), values_.size() * sizeof(float));
  if (IsMetricOfBits(metric)) {
    bits_.resize((values_.size() + 7) / 8);
    for (size_t i = 0; i < values_.size(); ++i)
      bits_[i / 8] = char(uint8_t(bits_[i / 8]) | (values_[i] != 0 ? 0x80U : 0U) >> i % 8);
  }
  for (const float value : values_) norm_ += ExactProduct(value, value);
  norm_ = std::sqrt(norm_);
  if (metric != VectorMetric::kCosine || norm_ == 0) return;
  for (float& value : values_) value = float(value / norm_);
}

std::string IndexedVector::Code() const {
  if (IsMetricOfBits(metric_)) return bits_;
  std::vector<int8_t> steps;
  const float step = Quantize(values_, kCodeMax, steps);
  const bool is_taxicab = metric_ == VectorMetric::kTaxicab;
  double error = 0;
  for (size_t i = 0; i < steps.size(); ++i) {
    const auto lost = float(values_[i] - ExactProduct(step, steps[i]));
    error += is_taxicab ? std::abs(lost) : ExactProduct(lost, lost);
  }
  std::string code;
  AppendVectorCode(step, is_taxicab ? error : std::sqrt(error), steps, code);
  return code;
}

// By the triangle inequality, or that of Cauchy and Schwarz.
double IndexedVector::LowerBound(std::string_view code) const {
  if (IsMetricOfBits(metric_)) {
    const bool may_be_cut = metric_ == VectorMetric::kJaccard && values_.size() == size_t{kVectorDimensionsMax};
    return code.size() != bits_.size() || may_be_cut ? -HUGE_VAL : DistanceOfBits(metric_, code, bits_);
  }
  constexpr double kRounding = 1e-5;                                       // of sums of floats
  if (code.size() != kCodeHeaderBytes + values_.size()) return -HUGE_VAL;  // the distance function will report it
  const double largest = ExactProduct(NumberAt<float>(code, 0), kCodeMax);
  const double error = NumberAt<float>(code, 1) + kRounding * largest * std::sqrt(values_.size());
  double bound = 0;
  if (metric_ == VectorMetric::kInnerProduct) {
    bound = -SumOverCode(values_, code, std::multiplies<>()) - error * norm_;
  } else if (metric_ == VectorMetric::kTaxicab) {
    bound = SumOverCode(values_, code, [](float x, float y) { return std::abs(x - y); }) * (1 - kRounding) - error;
  } else {
    const double squares = SumOverCode(values_, code, [](float x, float y) { return (x - y) * (x - y); });
    bound = std::max(0.0, std::sqrt(squares) * (1 - kRounding) - error);
    if (metric_ == VectorMetric::kCosine) bound = bound * bound / 2 - kRounding;
  }
  return std::isfinite(bound) ? bound : -HUGE_VAL;
}

VectorLists::VectorLists(std::string_view centroids) {
  if (centroids.size() < kListsHeaderBytes) return;
  trained_vectors_ = NumberAt<uint64_t>(centroids, 0);
  const size_t dimensions = NumberAt<uint64_t>(centroids, 1) & UINT16_MAX;
  centroids.remove_prefix(kListsHeaderBytes);
  if (centroids.size() < dimensions * sizeof(float) + kCodeHeaderBytes + dimensions) return;
  dimensions_ = dimensions;
  mean_ = centroids.substr(0, dimensions * sizeof(float));
  codes_ = centroids.substr(mean_.size());
  size_ = codes_.size() / (kCodeHeaderBytes + dimensions);
}

size_t VectorLists::CountFor(uint64_t vectors, size_t dimensions, size_t wanted) {
  constexpr size_t kBytesMax = 512 << 10;  // they are part of the table's descriptor
  constexpr size_t kListsMax = 4096;
  if (wanted == 0) wanted = size_t(3 * std::sqrt(vectors));
  return std::min({wanted, kBytesMax / (kCodeHeaderBytes + dimensions), kListsMax});
}

StatusOr<std::string> VectorLists::Train(std::span<const IndexedVector> sample, size_t lists, uint64_t vectors,
                                         absl::FunctionRef<Status()> check_cancelled) {
  constexpr int kRounds = 6;
  VectorSum all;
  for (const IndexedVector& vector : sample) all.Add(vector);
  std::vector<VectorSum> sums(std::min(lists, sample.size()));
  for (size_t i = 0; i < sums.size(); ++i) sums[i].Add(sample[i]);
  for (int round = 0; round < kRounds; ++round) {
    const std::string centroids = EncodeCentroids(all, sums, vectors);
    const VectorLists known(centroids);
    sums.assign(known.size(), {});
    for (const IndexedVector& vector : sample) {
      RETURN_IF_ERROR(check_cancelled());
      sums[known.ListOf(vector)].Add(vector);
    }
  }
  return EncodeCentroids(all, sums, vectors);
}

// Distances to the centroids, without the terms that all share. Sums of integers are the same in any order.
std::vector<double> VectorLists::Scores(const IndexedVector& vector, VectorMetric metric) const {
  constexpr float kStepsMax = 1023;  // 16,000 products fit into 32 bits
  std::vector<double> scores(size_);
  if (vector.values().size() != dimensions_) return scores;
  const bool is_product = metric == VectorMetric::kInnerProduct;
  std::vector<float> values(vector.values().begin(), vector.values().end());
  for (size_t i = 0; i < dimensions_ && !is_product; ++i)
    values[i] = FiniteFloat(double{values[i]} - NumberAt<float>(mean_, i));
  std::vector<int16_t> steps;
  const float step = Quantize(values, kStepsMax, steps);
  for (size_t list = 0; list < size_; ++list) {
    const std::string_view code = codes_.substr(list * (kCodeHeaderBytes + dimensions_));
    const auto* const other = reinterpret_cast<const int8_t*>(code.data() + kCodeHeaderBytes);
    const int32_t sum = std::inner_product(other, other + dimensions_, steps.data(), 0);
    const double product = ExactProduct(FiniteFloat(2.0 * sum * step), NumberAt<float>(code, 0));
    scores[list] = (is_product ? 0 : ExactProduct(NumberAt<float>(code, 1), NumberAt<float>(code, 1))) - product;
  }
  return scores;
}

uint16_t VectorLists::ListOf(const IndexedVector& vector) const {
  const std::vector<double> scores = Scores(vector, VectorMetric::kEuclidean);
  return uint16_t(std::ranges::min_element(scores) - scores.begin());
}

std::vector<uint16_t> VectorLists::Ranked(const IndexedVector& target) const {
  const std::vector<double> scores = Scores(target, target.metric());
  std::vector<uint16_t> lists(size_);
  std::iota(lists.begin(), lists.end(), 0);
  std::stable_sort(lists.begin(), lists.end(), [&](uint16_t a, uint16_t b) { return scores[a] < scores[b]; });
  return lists;
}

}  // namespace orrery::sql
