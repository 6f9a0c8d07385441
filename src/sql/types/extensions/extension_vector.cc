// pgvector's types `vector` and `halfvec`, and its distances of bit strings. A value is its elements as little-endian
// floats of four or two bytes, without negative zeros, so that equal vectors have equal bytes.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/text_io.h"
#include "orrery/sql/types/vector_lists.h"
#include "sql/types/bit_string.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
#include "sql/types/extensions/vector_aggregate.h"
#include "sql/types/scalar_io.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr FunctionRow kVectorFunctions[] = {
    {14810, "l2_distance", "l2_distance", "14800 14800", 701, 'f', 'i', true, false, 0},
    {14811, "inner_product", "inner_product", "14800 14800", 701, 'f', 'i', true, false, 0},
    {14812, "cosine_distance", "cosine_distance", "14800 14800", 701, 'f', 'i', true, false, 0},
    {14813, "l1_distance", "l1_distance", "14800 14800", 701, 'f', 'i', true, false, 0},
    {14814, "vector_negative_inner_product", "vector_negative_inner_product", "14800 14800", 701, 'f', 'i', true, false,
     0},
    {14815, "vector_dims", "vector_dims", "14800", 23, 'f', 'i', true, false, 0},
    {14816, "vector_norm", "vector_norm", "14800", 701, 'f', 'i', true, false, 0},
    {14817, "l2_normalize", "l2_normalize", "14800", kVector, 'f', 'i', true, false, 0},
    {14818, "subvector", "subvector", "14800 23 23", kVector, 'f', 'i', true, false, 0},
    {14819, "vector_add", "vector_add", "14800 14800", kVector, 'f', 'i', true, false, 0},
    {14820, "vector_sub", "vector_sub", "14800 14800", kVector, 'f', 'i', true, false, 0},
    {14821, "vector_mul", "vector_mul", "14800 14800", kVector, 'f', 'i', true, false, 0},
    {14822, "vector_concat", "vector_concat", "14800 14800", kVector, 'f', 'i', true, false, 0},
    {14823, "vector_eq", "vector_eq", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14824, "vector_ne", "vector_ne", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14825, "vector_lt", "vector_lt", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14826, "vector_le", "vector_le", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14827, "vector_gt", "vector_gt", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14828, "vector_ge", "vector_ge", "14800 14800", 16, 'f', 'i', true, false, 0},
    {14829, "vector_cmp", "vector_cmp", "14800 14800", 23, 'f', 'i', true, false, 0},
    {14830, "vector_to_float4", "vector_to_float4", "14800", 1021, 'f', 'i', true, false, 0},
    {14831, "array_to_vector", "array_to_vector", "1007", kVector, 'f', 'i', true, false, 0},
    {14832, "array_to_vector", "array_to_vector", "1021", kVector, 'f', 'i', true, false, 0},
    {14833, "array_to_vector", "array_to_vector", "1022", kVector, 'f', 'i', true, false, 0},
    {14834, "array_to_vector", "array_to_vector", "1231", kVector, 'f', 'i', true, false, 0},
    {14835, "binary_quantize", "binary_quantize", "14800", 1560, 'f', 'i', true, false, 0},
    {14836, "vector_send", "vector_send", "14800", 17, 'f', 'i', true, false, 0},
};
constexpr OperatorRow kVectorOperators[] = {
    {14860, "<->", kVector, kVector, 701, 14810, 14860, 0, false, false},
    {14861, "<#>", kVector, kVector, 701, 14814, 14861, 0, false, false},
    {14862, "<=>", kVector, kVector, 701, 14812, 14862, 0, false, false},
    {14863, "<+>", kVector, kVector, 701, 14813, 14863, 0, false, false},
    {14864, "+", kVector, kVector, kVector, 14819, 14864, 0, false, false},
    {14865, "-", kVector, kVector, kVector, 14820, 0, 0, false, false},
    {14866, "*", kVector, kVector, kVector, 14821, 14866, 0, false, false},
    {14867, "||", kVector, kVector, kVector, 14822, 0, 0, false, false},
    {14868, "=", kVector, kVector, 16, 14823, 14868, 14869, false, false},
    {14869, "<>", kVector, kVector, 16, 14824, 14869, 14868, false, false},
    {14870, "<", kVector, kVector, 16, 14825, 14872, 14873, false, false},
    {14871, "<=", kVector, kVector, 16, 14826, 14873, 14872, false, false},
    {14872, ">", kVector, kVector, 16, 14827, 14870, 14871, false, false},
    {14873, ">=", kVector, kVector, 16, 14828, 14871, 14870, false, false},
};
constexpr CastRowData kVectorCasts[] = {
    {kVector, 1021, 14830, 'i', 'f'}, {1007, kVector, 14831, 'a', 'f'}, {1021, kVector, 14832, 'a', 'f'},
    {1022, kVector, 14833, 'a', 'f'}, {1231, kVector, 14834, 'a', 'f'},
};

constexpr FunctionRow kHalfVectorFunctions[] = {
    {15610, "l2_distance", "halfvec_l2_distance", "15600 15600", 701, 'f', 'i', true, false, 0, 26},
    {15611, "inner_product", "halfvec_inner_product", "15600 15600", 701, 'f', 'i', true, false, 0, 26},
    {15612, "cosine_distance", "halfvec_cosine_distance", "15600 15600", 701, 'f', 'i', true, false, 0, 26},
    {15613, "l1_distance", "halfvec_l1_distance", "15600 15600", 701, 'f', 'i', true, false, 0, 26},
    {15614, "halfvec_negative_inner_product", "halfvec_negative_inner_product", "15600 15600", 701, 'f', 'i', true,
     false, 0, 26},
    {15615, "vector_dims", "halfvec_vector_dims", "15600", 23, 'f', 'i', true, false, 0, 26},
    {15616, "l2_norm", "halfvec_l2_norm", "15600", 701, 'f', 'i', true, false, 0, 26},
    {15617, "l2_normalize", "halfvec_l2_normalize", "15600", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15618, "subvector", "halfvec_subvector", "15600 23 23", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15619, "halfvec_add", "halfvec_add", "15600 15600", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15620, "halfvec_sub", "halfvec_sub", "15600 15600", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15621, "halfvec_mul", "halfvec_mul", "15600 15600", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15622, "halfvec_concat", "halfvec_concat", "15600 15600", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15623, "halfvec_eq", "halfvec_eq", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15624, "halfvec_ne", "halfvec_ne", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15625, "halfvec_lt", "halfvec_lt", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15626, "halfvec_le", "halfvec_le", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15627, "halfvec_gt", "halfvec_gt", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15628, "halfvec_ge", "halfvec_ge", "15600 15600", 16, 'f', 'i', true, false, 0, 26},
    {15629, "halfvec_cmp", "halfvec_cmp", "15600 15600", 23, 'f', 'i', true, false, 0, 26},
    {15630, "halfvec_to_float4", "halfvec_to_float4", "15600", 1021, 'f', 'i', true, false, 0, 26},
    {15631, "array_to_halfvec", "array_to_halfvec", "1007", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15632, "array_to_halfvec", "array_to_halfvec", "1021", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15633, "array_to_halfvec", "array_to_halfvec", "1022", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15634, "array_to_halfvec", "array_to_halfvec", "1231", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15635, "binary_quantize", "halfvec_binary_quantize", "15600", 1560, 'f', 'i', true, false, 0, 26},
    {15636, "halfvec_send", "halfvec_send", "15600", 17, 'f', 'i', true, false, 0, 26},
    {15637, "vector_to_halfvec", "vector_to_halfvec", "14800", kHalfVector, 'f', 'i', true, false, 0, 26},
    {15638, "halfvec_to_vector", "halfvec_to_vector", "15600", kVector, 'f', 'i', true, false, 0, 26},
    {15639, "hamming_distance", "hamming_distance", "1560 1560", 701, 'f', 'i', true, false, 0, 26},
    {15640, "jaccard_distance", "jaccard_distance", "1560 1560", 701, 'f', 'i', true, false, 0, 26},
    {15641, "sum", "aggregate_dummy", "14800", kVector, 'a', 'i', false, false, 0, 26},
    {15642, "avg", "aggregate_dummy", "14800", kVector, 'a', 'i', false, false, 0, 26},
    {15643, "sum", "aggregate_dummy", "15600", kHalfVector, 'a', 'i', false, false, 0, 26},
    {15644, "avg", "aggregate_dummy", "15600", kHalfVector, 'a', 'i', false, false, 0, 26},
};
constexpr OperatorRow kHalfVectorOperators[] = {
    {15660, "<->", kHalfVector, kHalfVector, 701, 15610, 15660, 0, false, false},
    {15661, "<#>", kHalfVector, kHalfVector, 701, 15614, 15661, 0, false, false},
    {15662, "<=>", kHalfVector, kHalfVector, 701, 15612, 15662, 0, false, false},
    {15663, "<+>", kHalfVector, kHalfVector, 701, 15613, 15663, 0, false, false},
    {15664, "+", kHalfVector, kHalfVector, kHalfVector, 15619, 15664, 0, false, false},
    {15665, "-", kHalfVector, kHalfVector, kHalfVector, 15620, 0, 0, false, false},
    {15666, "*", kHalfVector, kHalfVector, kHalfVector, 15621, 15666, 0, false, false},
    {15667, "||", kHalfVector, kHalfVector, kHalfVector, 15622, 0, 0, false, false},
    {15668, "=", kHalfVector, kHalfVector, 16, 15623, 15668, 15669, false, false},
    {15669, "<>", kHalfVector, kHalfVector, 16, 15624, 15669, 15668, false, false},
    {15670, "<", kHalfVector, kHalfVector, 16, 15625, 15672, 15673, false, false},
    {15671, "<=", kHalfVector, kHalfVector, 16, 15626, 15673, 15672, false, false},
    {15672, ">", kHalfVector, kHalfVector, 16, 15627, 15670, 15671, false, false},
    {15673, ">=", kHalfVector, kHalfVector, 16, 15628, 15671, 15670, false, false},
    {15674, "<~>", 1560, 1560, 701, 15639, 15674, 0, false, false},
    {15675, "<%>", 1560, 1560, 701, 15640, 15675, 0, false, false},
};
constexpr CastRowData kHalfVectorCasts[] = {
    {kHalfVector, 1021, 15630, 'a', 'f'},    {1007, kHalfVector, 15631, 'a', 'f'},
    {1021, kHalfVector, 15632, 'a', 'f'},    {1022, kHalfVector, 15633, 'a', 'f'},
    {1231, kHalfVector, 15634, 'a', 'f'},    {kVector, kHalfVector, 15637, 'i', 'f'},
    {kHalfVector, kVector, 15638, 'a', 'f'},
};

Status BadVector(const std::string& message) { return {Code::kInvalidArgument, "22000", message}; }
size_t DimensionsOf(const Datum& vector) { return vector.as_bytes().size() / sizeof(float); }

std::vector<float> FloatsOf(const Datum& vector) {
  std::vector<float> out(DimensionsOf(vector));
  std::memcpy(out.data(), vector.as_bytes().data(), out.size() * sizeof(float));
  return out;
}

StatusOr<Datum> PackVector(std::vector<float> floats, std::string_view type = "vector") {
  if (floats.empty()) return BadVector(std::string(type) + " must have at least 1 dimension");
  if (floats.size() > kVectorDimensionsMax)
    return Status(Code::kOutOfRange, "54000", std::string(type) + " cannot have more than 16000 dimensions");
  for (float& value : floats) {
    if (!std::isfinite(value))
      return BadVector((std::isnan(value) ? "NaN not allowed in " : "infinite value not allowed in ") +
                       std::string(type));
    if (value == 0) value = 0;
  }
  return Datum::Bytes({reinterpret_cast<const char*>(floats.data()), floats.size() * sizeof(float)});
}

Status SetVector(std::vector<float> floats, Datum* out) {
  ASSIGN_OR_RETURN(*out, PackVector(std::move(floats)));
  return OkStatus();
}

StatusOr<Datum> ParseElements(std::string_view text, const char* type) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t open = text.find_first_not_of(kBlanks), close = text.find_last_not_of(kBlanks);
  if (open == close || text[open] != '[' || text[close] != ']') return BadSyntax(type, text);
  std::vector<float> floats;
  const bool is_empty = text.find_first_not_of(kBlanks, open + 1) == close;
  for (size_t at = open; !is_empty && at < close && floats.size() <= kVectorDimensionsMax;) {
    const size_t end = std::min(text.find(',', ++at), close);
    const auto value = ParseFloat(text.substr(at, end - at), oid::kFloat8);
    if (!value.ok()) return BadSyntax(type, text);
    floats.push_back(float(*value));
    if (std::isinf(floats.back()) && !std::isinf(*value)) return ValueOutOfRange(type, text.substr(at, end - at));
    at = end;
  }
  return PackVector(std::move(floats), type);
}

StatusOr<Datum> ParseEmbedding(std::string_view text, const FormatContext&) { return ParseElements(text, "vector"); }

void AppendEmbedding(const Datum& vector, std::string& out) {
  char separator = '[';
  for (const float value : FloatsOf(vector)) AppendFloat4(value, 1, out += std::exchange(separator, ','));
  out += ']';
}

StatusOr<Datum> ReceiveEmbedding(BinaryReader& in) {
  std::vector<float> floats(in.Take<uint16_t>());
  if (in.Take<uint16_t>() != 0) return BadBinary();
  for (float& value : floats) value = std::bit_cast<float>(in.Take<uint32_t>());
  return PackVector(std::move(floats));
}

void SendEmbedding(const Datum& vector, std::string& out) {
  PutBig(uint16_t(DimensionsOf(vector)), out);
  PutBig(uint16_t{0}, out);
  for (const float value : FloatsOf(vector)) PutBig(std::bit_cast<uint32_t>(value), out);
}

std::strong_ordering CompareVectors(const Datum& a, const Datum& b) {
  if (a.as_bytes() == b.as_bytes()) return std::strong_ordering::equal;
  return FloatsOf(a) < FloatsOf(b) ? std::strong_ordering::less : std::strong_ordering::greater;
}

Status FitVector(int32_t typmod, CastContext, Datum* value) {
  if (typmod < 0 || DimensionsOf(*value) == size_t(typmod)) return OkStatus();
  return BadVector("expected " + std::to_string(typmod) + " dimensions, not " + std::to_string(DimensionsOf(*value)));
}

Status CheckSameDimensions(Args a) {
  if (DimensionsOf(a[0]) == DimensionsOf(a[1])) return OkStatus();
  return BadVector("different vector dimensions " + std::to_string(DimensionsOf(a[0])) + " and " +
                   std::to_string(DimensionsOf(a[1])));
}

// Independent lanes let the compiler use vector instructions, while every node adds in the same order.
template <class Term>
double SumOfTerms(const Datum& a, const Datum& b, Term term) {
  constexpr size_t kLanes = 16;
  const auto at = [](const char* bytes, size_t i) {
    float value = 0;
    std::memcpy(&value, bytes + i * sizeof value, sizeof value);
    return value;
  };
  const char *x = a.as_bytes().data(), *y = b.as_bytes().data();
  const size_t count = DimensionsOf(a);
  float lanes[kLanes] = {};
  size_t i = 0;
  for (; i + kLanes <= count; i += kLanes)
    for (size_t lane = 0; lane < kLanes; ++lane) lanes[lane] += term(at(x, i + lane), at(y, i + lane));
  float sum = 0;
  for (const float lane : lanes) sum += lane;
  for (; i < count; ++i) sum += term(at(x, i), at(y, i));
  return sum;
}

double InnerProduct(const Datum& a, const Datum& b) { return SumOfTerms(a, b, std::multiplies<>()); }
double NegativeInnerProduct(const Datum& a, const Datum& b) { return -InnerProduct(a, b); }
double EuclideanDistance(const Datum& a, const Datum& b) {
  return std::sqrt(SumOfTerms(a, b, [](float x, float y) { return (x - y) * (x - y); }));
}
double TaxicabDistance(const Datum& a, const Datum& b) {
  return SumOfTerms(a, b, [](float x, float y) { return std::abs(x - y); });
}
double CosineDistance(const Datum& a, const Datum& b) {
  return 1 - std::clamp(InnerProduct(a, b) / std::sqrt(InnerProduct(a, a) * InnerProduct(b, b)), -1.0, 1.0);
}

double NormOf(const Datum& vector) {
  double sum = 0;
  for (const double value : FloatsOf(vector)) sum += value * value;
  return std::sqrt(sum);
}

template <double (*kMeasure)(const Datum&, const Datum&)>
Status MeasureVectors(EvalContext&, Args a, Datum* out) {
  RETURN_IF_ERROR(CheckSameDimensions(a));
  *out = Datum::Float(kMeasure(a[0], a[1]));
  return OkStatus();
}

template <class Operation>
Status CombineVectors(EvalContext&, Args a, Datum* out) {
  RETURN_IF_ERROR(CheckSameDimensions(a));
  std::vector<float> floats = FloatsOf(a[0]);
  std::transform(floats.begin(), floats.end(), FloatsOf(a[1]).begin(), floats.begin(), Operation());
  if constexpr (std::is_same_v<Operation, std::multiplies<>>) {
    const std::vector<float> left = FloatsOf(a[0]), right = FloatsOf(a[1]);
    for (size_t i = 0; i < floats.size(); ++i) {
      if (floats[i] == 0 && left[i] != 0 && right[i] != 0)
        return {Code::kOutOfRange, "22003", "value out of range: underflow"};
    }
  }
  if (SetVector(std::move(floats), out).ok()) return OkStatus();
  return {Code::kOutOfRange, "22003", "value out of range: overflow"};
}

Status VectorOfArray(EvalContext& context, Args a, Datum* out) {
  const Array array = Array::Unpack(a[0]);
  if (array.dimensions.size() > 1) return BadVector("array must be 1-D");
  std::vector<float> floats;
  for (const Datum& element : array.elements) {
    if (element.is_null()) return {Code::kInvalidArgument, "22004", "array must not contain nulls"};
    double value = element.kind() == Datum::Kind::kFloat ? element.as_float() : 0;
    if (element.kind() != Datum::Kind::kFloat) {
      ASSIGN_OR_RETURN(value, ParseFloat(FormatText(array.element, element, context.format), oid::kFloat8));
    }
    floats.push_back(float(value));
  }
  return SetVector(std::move(floats), out);
}

Status CountDimensions(EvalContext&, Args a, Datum* out) { return SetInt(int64_t(DimensionsOf(a[0])), out); }

Status MeasureNorm(EvalContext&, Args a, Datum* out) {
  *out = Datum::Float(NormOf(a[0]));
  return OkStatus();
}

Status NormalizeVector(EvalContext&, Args a, Datum* out) {
  std::vector<float> floats = FloatsOf(a[0]);
  if (const double norm = NormOf(a[0]); norm > 0)
    for (float& value : floats) value = float(value / norm);
  return SetVector(std::move(floats), out);
}

Status ConcatenateVectors(EvalContext&, Args a, Datum* out) {
  return SetVector(FloatsOf(Datum::Bytes(std::string(a[0].as_bytes()).append(a[1].as_bytes()))), out);
}

Status PartOfVector(EvalContext&, Args a, Datum* out) {
  const std::vector<float> floats = FloatsOf(a[0]);
  const auto first = std::clamp<int64_t>(a[1].as_int() - 1, 0, std::ssize(floats));
  const auto end = std::clamp<int64_t>(a[1].as_int() - 1 + a[2].as_int(), first, std::ssize(floats));
  return SetVector({floats.begin() + first, floats.begin() + end}, out);
}

Status BitsOfVector(EvalContext& context, Args a, Datum* out) {
  std::string bits;
  for (const float value : FloatsOf(a[0])) bits += value > 0 ? '1' : '0';
  ASSIGN_OR_RETURN(*out, ParseText({oid::kBit}, bits, context.format));
  return OkStatus();
}

Status ArrayOfVector(EvalContext&, Args a, Datum* out) {
  std::vector<Datum> elements;
  for (const float value : FloatsOf(a[0])) elements.push_back(Datum::Float(value));
  *out = Array::OfList(oid::kFloat4, std::move(elements)).Pack();
  return OkStatus();
}

void RegisterVectorFunctions(EvaluatorTable& table) {
  table.Add("l2_distance", &MeasureVectors<EuclideanDistance>);
  table.Add("l1_distance", &MeasureVectors<TaxicabDistance>);
  table.Add("cosine_distance", &MeasureVectors<CosineDistance>);
  table.Add("inner_product", &MeasureVectors<InnerProduct>);
  table.Add("vector_negative_inner_product", &MeasureVectors<NegativeInnerProduct>);
  table.Add("vector_add", &CombineVectors<std::plus<>>);
  table.Add("vector_sub", &CombineVectors<std::minus<>>);
  table.Add("vector_mul", &CombineVectors<std::multiplies<>>);
  table.AddComparisons<CompareVectors>("vector_");
  table.AddCmp<CompareVectors>("vector_cmp");
  table.Add("array_to_vector", &VectorOfArray);
  table.Add("vector_dims", &CountDimensions);
  table.Add("vector_norm", &MeasureNorm);
  table.Add("l2_normalize", &NormalizeVector);
  table.Add("vector_concat", &ConcatenateVectors);
  table.Add("subvector", &PartOfVector);
  table.Add("binary_quantize", &BitsOfVector);
  table.Add("vector_send", [](EvalContext&, Args a, Datum* out) {
    std::string bytes;
    SendEmbedding(a[0], bytes);
    return SetText(bytes, out);
  });
  table.Add("vector_to_float4", &ArrayOfVector);
}

constexpr uint16_t kHalfSign = 0x8000;
constexpr unsigned kBitsBeyondHalf = 13;  // of a float's fraction

// Rounds to the nearest even value. Precondition: the result is finite.
uint16_t HalfOf(float value) {
  constexpr uint32_t kBiasDifference = 112U << 23U;
  const float size = std::abs(value);
  const auto bits = std::bit_cast<uint32_t>(size);
  const uint32_t rounded = bits + 0xFFFU + (bits >> kBitsBeyondHalf & 1U);
  const auto half =
      size < 0x1p-14F ? uint16_t(std::lrint(size * 0x1p24F)) : uint16_t((rounded - kBiasDifference) >> kBitsBeyondHalf);
  return value < 0 && half != 0 ? half | kHalfSign : half;
}

float FloatOfHalf(uint16_t half) {
  constexpr uint16_t kInfinity = 0x7C00;
  const uint32_t bits = half & (kHalfSign - 1U);
  float size = std::bit_cast<float>(bits << kBitsBeyondHalf) * 0x1p112F;
  if (bits >= kInfinity) size = bits == kInfinity ? HUGE_VALF : NAN;
  return (half & kHalfSign) != 0 ? -size : size;
}

std::vector<uint16_t> HalvesOf(const Datum& half_vector) {
  std::vector<uint16_t> out(half_vector.as_bytes().size() / sizeof(uint16_t));
  std::memcpy(out.data(), half_vector.as_bytes().data(), out.size() * sizeof(uint16_t));
  return out;
}

Datum WidenedVector(const Datum& half_vector) {
  const std::vector<uint16_t> halves = HalvesOf(half_vector);
  std::vector<float> floats(halves.size());
  std::ranges::transform(halves, floats.begin(), FloatOfHalf);
  return Datum::Bytes({reinterpret_cast<const char*>(floats.data()), floats.size() * sizeof(float)});
}

StatusOr<Datum> NarrowedVector(const Datum& vector) {
  constexpr float kRoundsToInfinity = 65520;
  std::vector<uint16_t> halves;
  for (const float value : FloatsOf(vector)) {
    if (std::abs(value) >= kRoundsToInfinity) {
      std::string text;
      AppendFloat4(value, 1, text);
      return ValueOutOfRange("halfvec", text);
    }
    halves.push_back(HalfOf(value));
  }
  return Datum::Bytes({reinterpret_cast<const char*>(halves.data()), halves.size() * sizeof(uint16_t)});
}

StatusOr<Datum> ParseHalves(std::string_view text, const FormatContext&) {
  ASSIGN_OR_RETURN(const Datum vector, ParseElements(text, "halfvec"));
  return NarrowedVector(vector);
}

StatusOr<Datum> ReceiveHalves(BinaryReader& in) {
  std::vector<float> floats(in.Take<uint16_t>());
  if (in.Take<uint16_t>() != 0) return BadBinary();
  for (float& value : floats) value = FloatOfHalf(in.Take<uint16_t>());
  ASSIGN_OR_RETURN(const Datum vector, PackVector(std::move(floats), "halfvec"));
  return NarrowedVector(vector);
}

void SendHalves(const Datum& half_vector, std::string& out) {
  const std::vector<uint16_t> halves = HalvesOf(half_vector);
  PutBig(uint16_t(halves.size()), out);
  PutBig(uint16_t{0}, out);
  for (const uint16_t half : halves) PutBig(half, out);
}

std::strong_ordering CompareHalves(const Datum& a, const Datum& b) {
  return CompareVectors(WidenedVector(a), WidenedVector(b));
}

// Applies a function of vectors to arguments of which the first kCount are of the type halfvec.
template <Evaluator kOfVectors, size_t kCount>
Status OfHalves(EvalContext& context, Args a, Datum* out) {
  std::vector<Datum> widened(a.begin(), a.end());
  for (size_t i = 0; i < kCount; ++i) widened[i] = WidenedVector(a[i]);
  return kOfVectors(context, widened, out);
}

template <Evaluator kMakesVector>
Status ToHalves(EvalContext& context, Args a, Datum* out) {
  Datum vector;
  RETURN_IF_ERROR(kMakesVector(context, a, &vector));
  ASSIGN_OR_RETURN(*out, NarrowedVector(vector));
  return OkStatus();
}

template <class Operation>
Status CombineHalves(EvalContext& context, Args a, Datum* out) {
  Datum wide;
  RETURN_IF_ERROR((OfHalves<CombineVectors<Operation>, 2>(context, a, &wide)));
  StatusOr<Datum> narrow = NarrowedVector(wide);
  if (!narrow.ok()) return {Code::kOutOfRange, "22003", "value out of range: overflow"};
  *out = *std::move(narrow);
  if (std::ranges::count(HalvesOf(*out), 0) == std::ranges::count(FloatsOf(wide), 0.0F)) return OkStatus();
  return {Code::kOutOfRange, "22003", "value out of range: underflow"};
}

Status SameVector(EvalContext&, Args a, Datum* out) {
  *out = a[0].Owned();
  return OkStatus();
}

template <VectorMetric kMetric>
Status MeasureBits(EvalContext&, Args a, Datum* out) {
  const BitString left = BitString::Of(a[0]), right = BitString::Of(a[1]);
  if (left.size() != right.size())
    return BadVector("different bit lengths " + std::to_string(left.size()) + " and " + std::to_string(right.size()));
  *out = Datum::Float(DistanceOfBits(kMetric, left.bytes(), right.bytes()));
  return OkStatus();
}

void RegisterHalfVectorFunctions(EvaluatorTable& table) {
  table.Add("halfvec_l2_distance", &OfHalves<MeasureVectors<EuclideanDistance>, 2>);
  table.Add("halfvec_l1_distance", &OfHalves<MeasureVectors<TaxicabDistance>, 2>);
  table.Add("halfvec_cosine_distance", &OfHalves<MeasureVectors<CosineDistance>, 2>);
  table.Add("halfvec_inner_product", &OfHalves<MeasureVectors<InnerProduct>, 2>);
  table.Add("halfvec_negative_inner_product", &OfHalves<MeasureVectors<NegativeInnerProduct>, 2>);
  table.Add("halfvec_add", &CombineHalves<std::plus<>>);
  table.Add("halfvec_sub", &CombineHalves<std::minus<>>);
  table.Add("halfvec_mul", &CombineHalves<std::multiplies<>>);
  table.Add("halfvec_concat", &ToHalves<OfHalves<ConcatenateVectors, 2>>);
  table.Add("halfvec_l2_normalize", &ToHalves<OfHalves<NormalizeVector, 1>>);
  table.Add("halfvec_subvector", &ToHalves<OfHalves<PartOfVector, 1>>);
  table.AddComparisons<CompareHalves>("halfvec_");
  table.AddCmp<CompareHalves>("halfvec_cmp");
  table.Add("halfvec_vector_dims", &OfHalves<CountDimensions, 1>);
  table.Add("halfvec_l2_norm", &OfHalves<MeasureNorm, 1>);
  table.Add("halfvec_binary_quantize", &OfHalves<BitsOfVector, 1>);
  table.Add("halfvec_to_float4", &OfHalves<ArrayOfVector, 1>);
  table.Add("halfvec_to_vector", &OfHalves<SameVector, 1>);
  table.Add("vector_to_halfvec", &ToHalves<SameVector>);
  table.Add("array_to_halfvec", &ToHalves<VectorOfArray>);
  table.Add("halfvec_send", [](EvalContext&, Args a, Datum* out) {
    std::string bytes;
    SendHalves(a[0], bytes);
    return SetText(bytes, out);
  });
  table.Add("hamming_distance", &MeasureBits<VectorMetric::kHamming>);
  table.Add("jaccard_distance", &MeasureBits<VectorMetric::kJaccard>);
}

std::vector<double> SumsOf(const VectorAggregate& state) {
  std::vector<double> sums(state.sums.size() / sizeof(double));
  if (!sums.empty()) std::memcpy(sums.data(), state.sums.data(), sums.size() * sizeof(double));
  return sums;
}

StatusOr<Datum> RoundedVector(Oid type, const std::vector<double>& values) {
  StatusOr<Datum> vector = PackVector({values.begin(), values.end()});
  if (vector.ok() && type == kHalfVector) vector = NarrowedVector(*vector);
  if (vector.ok()) return vector;
  return Status(Code::kOutOfRange, "22003", "value out of range: overflow");
}

std::vector<double> DoublesOf(Oid type, const Datum& value) {
  const std::vector<float> floats = FloatsOf(AsVector(type, value));
  return {floats.begin(), floats.end()};
}

Status AddToAggregate(std::vector<double> terms, int64_t count, VectorAggregate& state) {
  const std::vector<double> sums = SumsOf(state);
  if (state.count > 0 && sums.size() != terms.size()) {
    const std::string own = std::to_string(sums.size()), other = std::to_string(terms.size());
    if (state.is_average) return BadVector("expected " + own + " dimensions, not " + other);
    return BadVector("different " + std::string(TypeName(state.type)) + " dimensions " + own + " and " + other);
  }
  if (state.count > 0) std::ranges::transform(terms, sums, terms.begin(), std::plus<>());
  if (!state.is_average) {
    ASSIGN_OR_RETURN(const Datum rounded, RoundedVector(state.type, terms));
    terms = DoublesOf(state.type, rounded);
  }
  state.sums.assign(reinterpret_cast<const char*>(terms.data()), terms.size() * sizeof(double));
  state.count += count;
  return OkStatus();
}

}  // namespace

Status VectorAggregate::Add(std::span<const Datum> row) { return AddToAggregate(DoublesOf(type, row[0]), 1, *this); }

Status VectorAggregate::Merge(const VectorAggregate& other) {
  return other.count == 0 ? OkStatus() : AddToAggregate(SumsOf(other), other.count, *this);
}

Status VectorAggregate::Result(Datum* out) const {
  *out = Datum();
  if (count == 0) return OkStatus();
  std::vector<double> values = SumsOf(*this);
  for (double& value : values) value /= is_average ? double(count) : 1;
  ASSIGN_OR_RETURN(*out, RoundedVector(type, values));
  return OkStatus();
}

Datum AsVector(Oid type, const Datum& value) {
  if (type != oid::kBit) return type == kHalfVector ? WidenedVector(value) : value;
  const BitString bits = BitString::Of(value);
  std::vector<float> floats(std::min<size_t>(bits.size(), kVectorDimensionsMax));
  for (size_t i = 0; i < floats.size(); ++i) floats[i] = bits.Get(i) ? 1 : 0;
  return Datum::Bytes({reinterpret_cast<const char*>(floats.data()), floats.size() * sizeof(float)});
}

const TypeForms kHalfVectorForms = {
    .parse = &ParseHalves,
    .append_text = [](const Datum& value, std::string& out) { AppendEmbedding(WidenedVector(value), out); },
    .receive = &ReceiveHalves,
    .append_binary = &SendHalves,
    .is_valid = [](const Datum& value) { return value.as_bytes().size() >= sizeof(uint16_t); },
    .compare = &CompareHalves,
    .fit =
        [](int32_t typmod, CastContext context, Datum* value) {
          Datum vector = WidenedVector(*value);
          return FitVector(typmod, context, &vector);
        },
    .is_ordered = false,
};

const TypeForms kVectorForms = {
    .parse = &ParseEmbedding,
    .append_text = &AppendEmbedding,
    .receive = &ReceiveEmbedding,
    .append_binary = &SendEmbedding,
    .is_valid = [](const Datum& value) { return DimensionsOf(value) > 0; },
    .compare = &CompareVectors,
    .fit = &FitVector,
    .is_ordered = false,
};

ExtensionContents VectorContents() {
  return {kVectorExtension, kVectorFunctions, kVectorOperators, &RegisterVectorFunctions, kVectorCasts};
}

ExtensionContents HalfVectorContents() {
  return {kVectorExtension, kHalfVectorFunctions, kHalfVectorOperators, &RegisterHalfVectorFunctions, kHalfVectorCasts};
}

}  // namespace orrery::sql
