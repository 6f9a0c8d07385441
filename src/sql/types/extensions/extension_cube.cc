// The functions and operators of the extension cube.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "sql/types/extensions/cube.h"
#include "sql/types/extensions/extension_contents.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kCubeFunctions[] = {
    {kCubeMarkFunction, "cube_cmp", "cube_cmp", "14620 14620", 23, 'f', 'i', true, false, 0},
    {14631, "cube_eq", "cube_eq", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14632, "cube_ne", "cube_ne", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14633, "cube_lt", "cube_lt", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14634, "cube_le", "cube_le", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14635, "cube_gt", "cube_gt", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14636, "cube_ge", "cube_ge", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14637, "cube_contains", "cube_contains", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14638, "cube_contained", "cube_contained", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14639, "cube_overlap", "cube_overlap", "14620 14620", 16, 'f', 'i', true, false, 0},
    {14640, "cube_distance", "cube_distance", "14620 14620", 701, 'f', 'i', true, false, 0},
    {14641, "distance_taxicab", "distance_taxicab", "14620 14620", 701, 'f', 'i', true, false, 0},
    {14642, "distance_chebyshev", "distance_chebyshev", "14620 14620", 701, 'f', 'i', true, false, 0},
    {14643, "cube_coord", "cube_coord", "14620 23", 701, 'f', 'i', true, false, 0},
    {14644, "cube_coord_llur", "cube_coord_llur", "14620 23", 701, 'f', 'i', true, false, 0},
    {14645, "cube_ll_coord", "cube_ll_coord", "14620 23", 701, 'f', 'i', true, false, 0},
    {14646, "cube_ur_coord", "cube_ur_coord", "14620 23", 701, 'f', 'i', true, false, 0},
    {14647, "cube_dim", "cube_dim", "14620", 23, 'f', 'i', true, false, 0},
    {14648, "cube_is_point", "cube_is_point", "14620", 16, 'f', 'i', true, false, 0},
    {14649, "cube_size", "cube_size", "14620", 701, 'f', 'i', true, false, 0},
    {14650, "cube_union", "cube_union", "14620 14620", kCubeType, 'f', 'i', true, false, 0},
    {14651, "cube_inter", "cube_inter", "14620 14620", kCubeType, 'f', 'i', true, false, 0},
    {14652, "cube_enlarge", "cube_enlarge", "14620 701 23", kCubeType, 'f', 'i', true, false, 0},
    {14653, "cube_subset", "cube_subset", "14620 1007", kCubeType, 'f', 'i', true, false, 0},
    {14654, "cube", "cube_of_numbers", "701", kCubeType, 'f', 'i', true, false, 0},
    {14655, "cube", "cube_of_numbers", "701 701", kCubeType, 'f', 'i', true, false, 0},
    {14656, "cube", "cube_of_arrays", "1022", kCubeType, 'f', 'i', true, false, 0},
    {14657, "cube", "cube_of_arrays", "1022 1022", kCubeType, 'f', 'i', true, false, 0},
    {14658, "cube", "cube_extended", "14620 701", kCubeType, 'f', 'i', true, false, 0},
    {14659, "cube", "cube_extended", "14620 701 701", kCubeType, 'f', 'i', true, false, 0},
    {14660, "cube_send", "cube_send", "14620", 17, 'f', 'i', true, false, 0},
};
constexpr OperatorRow kCubeOperators[] = {
    {15040, "=", kCubeType, kCubeType, 16, 14631, 15040, 15041, false, true},
    {15041, "<>", kCubeType, kCubeType, 16, 14632, 15041, 15040, false, false},
    {15042, "<", kCubeType, kCubeType, 16, 14633, 15044, 15045, false, false},
    {15043, "<=", kCubeType, kCubeType, 16, 14634, 15045, 15044, false, false},
    {15044, ">", kCubeType, kCubeType, 16, 14635, 15042, 15043, false, false},
    {15045, ">=", kCubeType, kCubeType, 16, 14636, 15043, 15042, false, false},
    {15046, "@>", kCubeType, kCubeType, 16, 14637, 15047, 0, false, false},
    {15047, "<@", kCubeType, kCubeType, 16, 14638, 15046, 0, false, false},
    {15048, "&&", kCubeType, kCubeType, 16, 14639, 15048, 0, false, false},
    {15049, "<->", kCubeType, kCubeType, 701, 14640, 15049, 0, false, false},
    {15050, "<#>", kCubeType, kCubeType, 701, 14641, 15050, 0, false, false},
    {15051, "<=>", kCubeType, kCubeType, 701, 14642, 15051, 0, false, false},
    {15052, "->", kCubeType, 23, 701, 14643, 0, 0, false, false},
    {15053, "~>", kCubeType, 23, 701, 14644, 0, 0, false, false},
};

Status BadCubeElement(const std::string& message) { return {Code::kInvalidArgument, "2202E", message}; }

Status SetCube(const Cube& cube, Datum* out) {
  ASSIGN_OR_RETURN(*out, cube.Pack());
  return OkStatus();
}

Status SetCubeNumber(double value, Datum* out) {
  *out = Datum::Float(value);
  return OkStatus();
}

// The sides of both cubes, in each dimension that either has.
std::vector<std::pair<Cube::Side, Cube::Side>> PairedSides(const Datum& a, const Datum& b) {
  const Cube x = Cube::Unpack(a), y = Cube::Unpack(b);
  std::vector<std::pair<Cube::Side, Cube::Side>> pairs;
  for (size_t i = 0; i < std::max(x.sides.size(), y.sides.size()); ++i) pairs.emplace_back(x.side(i), y.side(i));
  return pairs;
}

// The dimensions that only the outer cube has do not count.
template <size_t kOuter>
Status CubeContains(EvalContext&, Args a, Datum* out) {
  const Cube outer = Cube::Unpack(a[kOuter]), inner = Cube::Unpack(a[1 - kOuter]);
  bool contains = true;
  for (size_t i = 0; i < inner.sides.size(); ++i)
    if (outer.side(i).low > inner.sides[i].low || outer.side(i).high < inner.sides[i].high) contains = false;
  *out = Datum::Bool(contains);
  return OkStatus();
}

Status CubesOverlap(EvalContext&, Args a, Datum* out) {
  const auto is_apart = [](const auto& sides) { return GapBetween(sides.first, sides.second) > 0; };
  *out = Datum::Bool(std::ranges::none_of(PairedSides(a[0], a[1]), is_apart));
  return OkStatus();
}

Status TaxicabDistance(EvalContext&, Args a, Datum* out) {
  double sum = 0;
  for (const auto& [x, y] : PairedSides(a[0], a[1])) sum += GapBetween(x, y);
  return SetCubeNumber(sum, out);
}

Status ChebyshevDistance(EvalContext&, Args a, Datum* out) {
  double largest = 0;
  for (const auto& [x, y] : PairedSides(a[0], a[1])) largest = std::max(largest, GapBetween(x, y));
  return SetCubeNumber(largest, out);
}

// Counts through the lower corner and then the upper one.
Status CubeCoordinate(EvalContext&, Args a, Datum* out) {
  const Cube cube = Cube::Unpack(a[0]);
  const int64_t number = a[1].as_int(), count = std::ssize(cube.sides);
  if (number < 1 || number > 2 * count)
    return BadCubeElement("cube index " + std::to_string(number) + " is out of bounds");
  return SetCubeNumber(number <= count ? cube.sides[number - 1].low : cube.sides[number - 1 - count].high, out);
}

// Counts through both ends of each side. A negative number negates the result.
Status CubeCoordinateBySide(EvalContext&, Args a, Datum* out) {
  const int64_t number = a[1].as_int();
  if (number == 0) return BadCubeElement("zero cube index is not defined");
  const auto index = size_t(std::abs(number) - 1);
  const Cube::Side side = Cube::Unpack(a[0]).side(index / 2);
  const double end = index % 2 == 0 ? side.low : side.high;
  return SetCubeNumber(number < 0 ? -end : end, out);
}

template <double Cube::Side::*kEnd>
Status EndOfSide(EvalContext&, Args a, Datum* out) {
  return SetCubeNumber(a[1].as_int() < 1 ? 0 : Cube::Unpack(a[0]).side(size_t(a[1].as_int() - 1)).*kEnd, out);
}

Status CubeVolume(EvalContext&, Args a, Datum* out) {
  const Cube cube = Cube::Unpack(a[0]);
  double volume = cube.IsPoint() ? 0 : 1;
  for (const Cube::Side& side : cube.sides) volume *= cube.IsPoint() ? 1 : side.high - side.low;
  return SetCubeNumber(volume, out);
}

Status CubeUnion(EvalContext&, Args a, Datum* out) {
  Cube cube;
  for (const auto& [x, y] : PairedSides(a[0], a[1]))
    cube.sides.push_back({std::min(x.low, y.low), std::max(x.high, y.high)});
  return SetCube(cube, out);
}

Status CubeIntersection(EvalContext&, Args a, Datum* out) {
  Cube cube;
  for (const auto& [x, y] : PairedSides(a[0], a[1]))
    cube.sides.push_back({std::max(x.low, y.low), std::min(x.high, y.high)});
  return SetCube(cube, out);
}

StatusOr<std::vector<Datum>> CubeArguments(const Datum& array) {
  std::vector<Datum> elements = Array::Unpack(array).elements;
  if (std::ranges::any_of(elements, &Datum::is_null)) return BadCubeElement("cannot work with arrays containing NULLs");
  return elements;
}

Status CubeSubset(EvalContext&, Args a, Datum* out) {
  const Cube whole = Cube::Unpack(a[0]);
  ASSIGN_OR_RETURN(const std::vector<Datum> numbers, CubeArguments(a[1]));
  Cube cube;
  for (const Datum& number : numbers) {
    if (number.as_int() < 1 || number.as_int() > std::ssize(whole.sides)) return BadCubeElement("Index out of bounds");
    cube.sides.push_back(whole.sides[number.as_int() - 1]);
  }
  return SetCube(cube, out);
}

Status CubeOfArrays(EvalContext&, Args a, Datum* out) {
  ASSIGN_OR_RETURN(const std::vector<Datum> first, CubeArguments(a.front()));
  ASSIGN_OR_RETURN(const std::vector<Datum> second, CubeArguments(a.back()));
  if (first.size() != second.size()) return BadCubeElement("UR and LL arrays must be of same length");
  Cube cube;
  for (size_t i = 0; i < first.size(); ++i) cube.sides.push_back({first[i].as_float(), second[i].as_float()});
  return SetCube(cube, out);
}

Status CubeWithSide(EvalContext&, Args a, Datum* out) {
  Cube cube = Cube::Unpack(a[0]);
  cube.sides.push_back({a[1].as_float(), a.back().as_float()});
  return SetCube(cube, out);
}

void RegisterCubeFunctions(EvaluatorTable& table) {
  table.AddComparisons<CompareCubes>("cube_");
  table.AddCmp<CompareCubes>("cube_cmp");
  table.Add("cube_contains", &CubeContains<0>);
  table.Add("cube_contained", &CubeContains<1>);
  table.Add("cube_overlap", &CubesOverlap);
  table.Add("cube_distance", [](EvalContext&, Args a, Datum* out) {
    return SetCubeNumber(CubeDistance(Cube::Unpack(a[0]), Cube::Unpack(a[1])), out);
  });
  table.Add("distance_taxicab", &TaxicabDistance);
  table.Add("distance_chebyshev", &ChebyshevDistance);
  table.Add("cube_coord", &CubeCoordinate);
  table.Add("cube_coord_llur", &CubeCoordinateBySide);
  table.Add("cube_ll_coord", &EndOfSide<&Cube::Side::low>);
  table.Add("cube_ur_coord", &EndOfSide<&Cube::Side::high>);
  table.Add("cube_dim",
            [](EvalContext&, Args a, Datum* out) { return SetInt(std::ssize(Cube::Unpack(a[0]).sides), out); });
  table.Add("cube_is_point", [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Bool(Cube::Unpack(a[0]).IsPoint());
    return OkStatus();
  });
  table.Add("cube_size", &CubeVolume);
  table.Add("cube_union", &CubeUnion);
  table.Add("cube_inter", &CubeIntersection);
  table.Add("cube_enlarge", [](EvalContext&, Args a, Datum* out) {
    return SetCube(EnlargedCube(Cube::Unpack(a[0]), a[1].as_float(), size_t(std::max<int64_t>(a[2].as_int(), 0))), out);
  });
  table.Add("cube_subset", &CubeSubset);
  table.Add("cube_of_numbers", [](EvalContext&, Args a, Datum* out) {
    return SetCube({.sides = {{a.front().as_float(), a.back().as_float()}}}, out);
  });
  table.Add("cube_of_arrays", &CubeOfArrays);
  table.Add("cube_extended", &CubeWithSide);
}

}  // namespace

ExtensionContents CubeContents() { return {kCubeExtension, kCubeFunctions, kCubeOperators, &RegisterCubeFunctions}; }

}  // namespace orrery::sql
