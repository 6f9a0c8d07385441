// The extension earthdistance: places on a spherical Earth, as points of the type cube in metres from its centre.
// PostgreSQL's earth is a domain over cube. Here it is a type with the same checks, and implicit casts in both ways.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <string>
#include <string_view>

#include "sql/types/binary_reader.h"
#include "sql/types/extensions/cube.h"
#include "sql/types/extensions/extension_contents.h"

namespace orrery::sql {
namespace {

constexpr FunctionRow kEarthFunctions[] = {
    {kEarthMarkFunction, "earth", "earth_radius", "", 701, 'f', 'i', false, false, 0},
    {14681, "sec_to_gc", "sec_to_gc", "701", 701, 'f', 'i', true, false, 0},
    {14682, "gc_to_sec", "gc_to_sec", "701", 701, 'f', 'i', true, false, 0},
    {14683, "ll_to_earth", "ll_to_earth", "701 701", kEarthType, 'f', 'i', true, false, 0},
    {14684, "latitude", "earth_latitude", "14622", 701, 'f', 'i', true, false, 0},
    {14685, "longitude", "earth_longitude", "14622", 701, 'f', 'i', true, false, 0},
    {14686, "earth_distance", "earth_distance", "14622 14622", 701, 'f', 'i', true, false, 0},
    {14687, "earth_box", "earth_box", "14622 701", kCubeType, 'f', 'i', true, false, 0},
    {14688, "geo_distance", "geo_distance", "600 600", 701, 'f', 'i', true, false, 0},
    {14689, "earth", "earth_of_cube", "14620", kEarthType, 'f', 'i', true, false, 0},
};
constexpr OperatorRow kEarthOperators[] = {{15060, "<@>", 600, 600, 701, 14688, 15060, 0, false, false}};
constexpr CastRowData kEarthCasts[] = {{kEarthType, kCubeType, 0, 'i', 'b'}, {kCubeType, kEarthType, 14689, 'i', 'f'}};

constexpr double kEarthMetres = 6'378'168;
constexpr double kEarthMiles = 3958.747716;
constexpr double kRadiansPerDegree = std::numbers::pi / 180;

StatusOr<Datum> CheckedEarth(const StatusOr<Datum>& value) {
  constexpr double kTolerance = 1e-6;
  RETURN_IF_ERROR(value.status());
  const Cube cube = Cube::Unpack(*value);
  const bool is_on_surface = std::abs(CubeDistance(cube, {}) / kEarthMetres - 1) < kTolerance;
  const std::string failed = cube.sides.size() > 3 ? "not_3d"
                             : !cube.IsPoint()     ? "not_point"
                             : !is_on_surface      ? "on_surface"
                                                   : "";
  if (failed.empty()) return value;
  return Status(Code::kInvalidArgument, "23514", "value for domain earth violates check constraint \"" + failed + "\"");
}

double ArcOfChord(double chord) {
  return chord < 0 ? 0 : 2 * kEarthMetres * std::asin(std::min(chord / (2 * kEarthMetres), 1.0));
}

double ChordOfArc(double arc) {
  if (arc / kEarthMetres > std::numbers::pi) return 2 * kEarthMetres;
  return arc < 0 ? 0 : 2 * kEarthMetres * std::sin(arc / (2 * kEarthMetres));
}

Status PlaceOnEarth(EvalContext&, Args a, Datum* out) {
  if (std::isinf(a[0].as_float()) || std::isinf(a[1].as_float()))
    return {Code::kOutOfRange, "22003", "input is out of range"};
  const double latitude = a[0].as_float() * kRadiansPerDegree, longitude = a[1].as_float() * kRadiansPerDegree;
  const double from_axis = kEarthMetres * std::cos(latitude);
  Cube point;
  for (const double coordinate :
       {from_axis * std::cos(longitude), from_axis * std::sin(longitude), kEarthMetres * std::sin(latitude)})
    point.sides.push_back({coordinate, coordinate});
  ASSIGN_OR_RETURN(*out, CheckedEarth(point.Pack()));
  return OkStatus();
}

double LatitudeOfPlace(Args a) {
  return std::asin(std::clamp(Cube::Unpack(a[0]).side(2).low / kEarthMetres, -1.0, 1.0)) / kRadiansPerDegree;
}

double LongitudeOfPlace(Args a) {
  const Cube point = Cube::Unpack(a[0]);
  return std::atan2(point.side(1).low, point.side(0).low) / kRadiansPerDegree;
}

// By the haversine formula. A point is a longitude and a latitude.
double MilesBetweenPoints(Args a) {
  const auto angle = [&](size_t point, size_t coordinate) {
    BinaryReader in(a[point].as_bytes().substr(coordinate * sizeof(double)));
    return std::bit_cast<double>(in.Take<uint64_t>()) * kRadiansPerDegree;
  };
  const double east = std::sin((angle(0, 0) - angle(1, 0)) / 2), north = std::sin((angle(0, 1) - angle(1, 1)) / 2);
  const double sine = std::sqrt(north * north + std::cos(angle(0, 1)) * std::cos(angle(1, 1)) * east * east);
  return 2 * kEarthMiles * std::asin(std::min(sine, 1.0));
}

template <class Body>
void AddEarthMeasure(EvaluatorTable& table, std::string_view symbol, Body) {
  table.Add(symbol, [](EvalContext&, Args a, Datum* out) {
    *out = Datum::Float(Body()(a));
    return OkStatus();
  });
}

void RegisterEarthFunctions(EvaluatorTable& table) {
  AddEarthMeasure(table, "earth_radius", [](Args) { return kEarthMetres; });
  AddEarthMeasure(table, "sec_to_gc", [](Args a) { return ArcOfChord(a[0].as_float()); });
  AddEarthMeasure(table, "gc_to_sec", [](Args a) { return ChordOfArc(a[0].as_float()); });
  AddEarthMeasure(table, "earth_latitude", [](Args a) { return LatitudeOfPlace(a); });
  AddEarthMeasure(table, "earth_longitude", [](Args a) { return LongitudeOfPlace(a); });
  AddEarthMeasure(table, "earth_distance",
                  [](Args a) { return ArcOfChord(CubeDistance(Cube::Unpack(a[0]), Cube::Unpack(a[1]))); });
  AddEarthMeasure(table, "geo_distance", [](Args a) { return MilesBetweenPoints(a); });
  table.Add("ll_to_earth", &PlaceOnEarth);
  table.Add("earth_box", [](EvalContext&, Args a, Datum* out) -> Status {
    ASSIGN_OR_RETURN(*out, EnlargedCube(Cube::Unpack(a[0]), ChordOfArc(a[1].as_float()), 3).Pack());
    return OkStatus();
  });
  table.Add("earth_of_cube", [](EvalContext&, Args a, Datum* out) -> Status {
    ASSIGN_OR_RETURN(*out, CheckedEarth(a[0].Owned()));
    return OkStatus();
  });
}

}  // namespace

const TypeForms kEarthForms = {
    .parse = [](std::string_view text, const FormatContext& context) { return CheckedEarth(ParseCube(text, context)); },
    .append_text = &AppendCube,
    .receive = [](BinaryReader& in) { return CheckedEarth(ReceiveCube(in)); },
    .append_binary = &SendCube,
    .is_valid = &IsValidCube,
    .compare = &CompareCubes,
    .is_ordered = false,
};

ExtensionContents EarthDistanceContents() {
  return {kEarthDistanceExtension, kEarthFunctions, kEarthOperators, &RegisterEarthFunctions, kEarthCasts};
}

}  // namespace orrery::sql
