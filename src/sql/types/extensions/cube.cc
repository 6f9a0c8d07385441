#include "sql/types/extensions/cube.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <utility>

#include "sql/types/binary_reader.h"
#include "sql/types/scalar_io.h"

namespace orrery::sql {
namespace {

constexpr uint32_t kPointFlag = uint32_t{1} << 31;  // in the binary form's header

// NaN is equal to itself and greater than any number.
std::strong_ordering CompareCoordinates(double a, double b) {
  if (std::isnan(a) || std::isnan(b)) return std::isnan(a) <=> std::isnan(b);
  return a < b ? std::strong_ordering::less : a > b ? std::strong_ordering::greater : std::strong_ordering::equal;
}

void PutCoordinate(double value, std::string& out) {
  PutBig(std::bit_cast<uint64_t>(std::isnan(value) ? std::numeric_limits<double>::quiet_NaN() : value + 0.0), out);
}

double TakeCoordinate(BinaryReader& in) { return std::bit_cast<double>(in.Take<uint64_t>()); }

// Reads "1, 2", "(1, 2)", "(1, 2), (3, 4)" and "[(1, 2), (3, 4)]".
class CubeReader {
 public:
  explicit CubeReader(std::string_view text) : rest_(text) {}

  StatusOr<Cube> Read() {
    const bool has_brackets = Accept('[');
    const bool has_parentheses = Accept('(');
    ASSIGN_OR_RETURN(const std::vector<double> first, has_parentheses ? Corner() : Numbers());
    std::vector<double> second = first;
    if (has_brackets || (has_parentheses && !TrimSpace(rest_).empty())) {
      if (!has_parentheses || !Accept(',') || !Accept('(')) return Unexpected();
      ASSIGN_OR_RETURN(second, Corner());
    }
    if ((has_brackets && !Accept(']')) || !TrimSpace(rest_).empty()) return Unexpected();
    if (first.size() != second.size()) return Invalid("The corners have different dimensions.");
    Cube cube;
    for (size_t i = 0; i < first.size(); ++i) cube.sides.push_back({first[i], second[i]});
    return cube;
  }

 private:
  static Status Invalid(const std::string& detail) {
    return Status(Code::kInvalidArgument, "22P02", "invalid input syntax for cube").WithDetail(detail);
  }
  Status Unexpected() const {
    return Invalid(rest_.empty() ? "The input ends too early." : "Unexpected input \"" + std::string(rest_) + "\".");
  }

  bool Accept(char c) {
    rest_ = TrimSpace(rest_);
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  // After its opening parenthesis.
  StatusOr<std::vector<double>> Corner() {
    if (Accept(')')) return std::vector<double>();
    ASSIGN_OR_RETURN(std::vector<double> numbers, Numbers());
    if (!Accept(')')) return Unexpected();
    return numbers;
  }

  StatusOr<std::vector<double>> Numbers() {
    std::vector<double> numbers;
    do {
      if (numbers.size() == kCubeDimensionsMax) return Invalid("A cube cannot have more than 100 dimensions.");
      const std::string_view word = rest_.substr(0, rest_.find_first_of(",()[]"));
      const StatusOr<double> number = ParseFloat(TrimSpace(word), oid::kFloat8);
      if (!number.ok()) return number.status().sqlstate() == "22P02" ? Unexpected() : number.status();
      numbers.push_back(*number);
      rest_.remove_prefix(word.size());
    } while (Accept(','));
    return numbers;
  }

  std::string_view rest_;
};

void AppendCorner(const Cube& cube, double Cube::Side::*end, std::string& out) {
  out += '(';
  for (size_t i = 0; i < cube.sides.size(); ++i) {
    if (i > 0) out += ", ";
    AppendFloat8(cube.sides[i].*end, 1, out);
  }
  out += ')';
}

// Compares the low ends of the dimensions [from, to), and then the high ends.
std::strong_ordering CompareSides(const Cube& a, const Cube& b, size_t from, size_t to) {
  for (const auto end : {&Cube::Side::low, &Cube::Side::high})
    for (size_t i = from; i < to; ++i)
      if (const auto order = CompareCoordinates(a.side(i).*end, b.side(i).*end); std::is_neq(order)) return order;
  return std::strong_ordering::equal;
}

}  // namespace

bool Cube::IsPoint() const {
  return std::ranges::all_of(sides,
                             [](const Side& side) { return std::is_eq(CompareCoordinates(side.low, side.high)); });
}

StatusOr<Datum> Cube::Pack() const {
  if (sides.size() > kCubeDimensionsMax)
    return Status(Code::kResourceExhausted, "54000", "a cube cannot have more than 100 dimensions");
  std::string bytes(1, char(sides.size()));
  for (Side side : sides) {
    if (std::is_gt(CompareCoordinates(side.low, side.high))) std::swap(side.low, side.high);
    PutCoordinate(side.low, bytes);
    PutCoordinate(side.high, bytes);
  }
  return Datum::Bytes(bytes);
}

Cube Cube::Unpack(const Datum& value) {
  BinaryReader in(value.as_bytes());
  Cube cube{std::vector<Side>(in.Take<uint8_t>())};
  for (Side& side : cube.sides) side = {TakeCoordinate(in), TakeCoordinate(in)};
  return cube;
}

std::strong_ordering CompareCubes(const Datum& a, const Datum& b) {
  const Cube x = Cube::Unpack(a), y = Cube::Unpack(b);
  const size_t common = std::min(x.sides.size(), y.sides.size());
  std::strong_ordering order = CompareSides(x, y, 0, common);
  if (std::is_eq(order)) order = CompareSides(x, y, common, std::max(x.sides.size(), y.sides.size()));
  return std::is_eq(order) ? x.sides.size() <=> y.sides.size() : order;
}

StatusOr<Datum> ParseCube(std::string_view text, const FormatContext&) {
  ASSIGN_OR_RETURN(const Cube cube, CubeReader(text).Read());
  return cube.Pack();
}

void AppendCube(const Datum& value, std::string& out) {
  const Cube cube = Cube::Unpack(value);
  AppendCorner(cube, &Cube::Side::low, out);
  if (cube.IsPoint()) return;
  out += ',';
  AppendCorner(cube, &Cube::Side::high, out);
}

StatusOr<Datum> ReceiveCube(BinaryReader& in) {
  const auto header = in.Take<uint32_t>();
  if ((header & ~kPointFlag) > kCubeDimensionsMax) return BadBinary("a cube cannot have more than 100 dimensions");
  Cube cube{std::vector<Cube::Side>(header & ~kPointFlag)};
  for (Cube::Side& side : cube.sides) side.low = TakeCoordinate(in);
  for (Cube::Side& side : cube.sides) side.high = (header & kPointFlag) != 0 ? side.low : TakeCoordinate(in);
  RETURN_IF_ERROR(in.fault());
  return cube.Pack();
}

void SendCube(const Datum& value, std::string& out) {
  const Cube cube = Cube::Unpack(value);
  PutBig(uint32_t(cube.sides.size()) | (cube.IsPoint() ? kPointFlag : 0), out);
  for (const Cube::Side& side : cube.sides) PutCoordinate(side.low, out);
  if (cube.IsPoint()) return;
  for (const Cube::Side& side : cube.sides) PutCoordinate(side.high, out);
}

bool IsValidCube(const Datum& value) {
  const std::string_view bytes = value.as_bytes();
  return !bytes.empty() && uint8_t(bytes[0]) <= kCubeDimensionsMax &&
         bytes.size() == 1 + 2 * sizeof(double) * uint8_t(bytes[0]);
}

const TypeForms kCubeForms = {
    .parse = &ParseCube,
    .append_text = &AppendCube,
    .receive = &ReceiveCube,
    .append_binary = &SendCube,
    .is_valid = &IsValidCube,
    .compare = &CompareCubes,
    .is_ordered = false,
};

double GapBetween(Cube::Side a, Cube::Side b) {
  return a.high < b.low ? b.low - a.high : b.high < a.low ? a.low - b.high : 0;
}

double CubeDistance(const Cube& a, const Cube& b) {
  double sum = 0;
  for (size_t i = 0; i < std::max(a.sides.size(), b.sides.size()); ++i) {
    const double gap = GapBetween(a.side(i), b.side(i));
    sum += gap * gap;
  }
  return std::sqrt(sum);
}

Cube EnlargedCube(Cube cube, double radius, size_t dimensions) {
  if (radius > 0) cube.sides.resize(std::max(cube.sides.size(), std::min(dimensions, kCubeDimensionsMax)));
  for (Cube::Side& side : cube.sides) {
    side = {side.low - radius, side.high + radius};
    if (side.low > side.high) side.low = side.high = (side.low + side.high) / 2;
  }
  return cube;
}

}  // namespace orrery::sql
