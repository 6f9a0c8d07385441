// pgvector's type `vector` with its functions and operators. A value is its elements as little-endian floats, without
// negative zeros, so that equal vectors have equal bytes.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/errors.h"
#include "sql/types/extensions/extension_contents.h"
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

Status BadVector(const std::string& message) { return {Code::kInvalidArgument, "22000", message}; }
size_t DimensionsOf(const Datum& vector) { return vector.as_bytes().size() / sizeof(float); }

std::vector<float> FloatsOf(const Datum& vector) {
  std::vector<float> out(DimensionsOf(vector));
  std::memcpy(out.data(), vector.as_bytes().data(), out.size() * sizeof(float));
  return out;
}

StatusOr<Datum> PackVector(std::vector<float> floats) {
  if (floats.empty()) return BadVector("vector must have at least 1 dimension");
  if (floats.size() > kVectorDimensionsMax)
    return Status(Code::kOutOfRange, "54000", "vector cannot have more than 16000 dimensions");
  for (float& value : floats) {
    if (!std::isfinite(value))
      return BadVector(std::isnan(value) ? "NaN not allowed in vector" : "infinite value not allowed in vector");
    if (value == 0) value = 0;
  }
  return Datum::Bytes({reinterpret_cast<const char*>(floats.data()), floats.size() * sizeof(float)});
}

Status SetVector(std::vector<float> floats, Datum* out) {
  ASSIGN_OR_RETURN(*out, PackVector(std::move(floats)));
  return OkStatus();
}

StatusOr<Datum> ParseEmbedding(std::string_view text, const FormatContext&) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const size_t open = text.find_first_not_of(kBlanks), close = text.find_last_not_of(kBlanks);
  if (open == close || text[open] != '[' || text[close] != ']') return BadSyntax("vector", text);
  std::vector<float> floats;
  const bool is_empty = text.find_first_not_of(kBlanks, open + 1) == close;
  for (size_t at = open; !is_empty && at < close && floats.size() <= kVectorDimensionsMax;) {
    const size_t end = std::min(text.find(',', ++at), close);
    const auto value = ParseFloat(text.substr(at, end - at), oid::kFloat8);
    if (!value.ok()) return BadSyntax("vector", text);
    floats.push_back(float(*value));
    if (std::isinf(floats.back()) && !std::isinf(*value)) return ValueOutOfRange("vector", text.substr(at, end - at));
    at = end;
  }
  return PackVector(std::move(floats));
}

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
  table.Add("vector_dims", [](EvalContext&, Args a, Datum* out) { return SetInt(int64_t(DimensionsOf(a[0])), out); });
  table.Add("vector_norm", [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Float(NormOf(a[0]));
    return OkStatus();
  });
  table.Add("l2_normalize", [](EvalContext&, Args a, Datum* out) {
    std::vector<float> floats = FloatsOf(a[0]);
    if (const double norm = NormOf(a[0]); norm > 0)
      for (float& value : floats) value = float(value / norm);
    return SetVector(std::move(floats), out);
  });
  table.Add("vector_concat", [](EvalContext&, Args a, Datum* out) {
    return SetVector(FloatsOf(Datum::Bytes(std::string(a[0].as_bytes()).append(a[1].as_bytes()))), out);
  });
  table.Add("subvector", [](EvalContext&, Args a, Datum* out) {
    const std::vector<float> floats = FloatsOf(a[0]);
    const auto first = std::clamp<int64_t>(a[1].as_int() - 1, 0, std::ssize(floats));
    const auto end = std::clamp<int64_t>(a[1].as_int() - 1 + a[2].as_int(), first, std::ssize(floats));
    return SetVector({floats.begin() + first, floats.begin() + end}, out);
  });
  table.Add("binary_quantize", [](EvalContext& context, Args a, Datum* out) -> Status {
    std::string bits;
    for (const float value : FloatsOf(a[0])) bits += value > 0 ? '1' : '0';
    ASSIGN_OR_RETURN(*out, ParseText({oid::kBit}, bits, context.format));
    return OkStatus();
  });
  table.Add("vector_send", [](EvalContext&, Args a, Datum* out) {
    std::string bytes;
    SendEmbedding(a[0], bytes);
    return SetText(bytes, out);
  });
  table.Add("vector_to_float4", [](EvalContext&, Args a, Datum* out) {
    std::vector<Datum> elements;
    for (const float value : FloatsOf(a[0])) elements.push_back(Datum::Float(value));
    *out = Array::OfList(oid::kFloat4, std::move(elements)).Pack();
    return OkStatus();
  });
}

}  // namespace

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

}  // namespace orrery::sql
