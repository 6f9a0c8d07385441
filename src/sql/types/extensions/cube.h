// Cube: a value of the extension cube, which is a box in up to 100 dimensions. The type earth holds such values too.
#pragma once

#include <compare>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/oid.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {

inline constexpr Oid kCubeType = 14620;
inline constexpr Oid kEarthType = 14622;
inline constexpr Oid kCubeMarkFunction = 14630;  // see ExtensionType::function
inline constexpr Oid kEarthMarkFunction = 14680;
inline constexpr size_t kCubeDimensionsMax = 100;

struct Cube {
  // Both are 0 in the dimensions that a cube does not have.
  struct Side {
    double low = 0;
    double high = 0;
  };
  std::vector<Side> sides;

  Side side(size_t dimension) const { return dimension < sides.size() ? sides[dimension] : Side(); }
  bool IsPoint() const;

  // A datum is the number of dimensions in one byte, and both ends of each side as big-endian doubles. Pack orders the
  // ends, and unifies zeros and NaNs, so that equal cubes have equal bytes. It returns 54000 for too many dimensions.
  StatusOr<Datum> Pack() const;
  static Cube Unpack(const Datum& value);
};

std::strong_ordering CompareCubes(const Datum& a, const Datum& b);

extern const TypeForms kCubeForms;   // cube.cc
extern const TypeForms kEarthForms;  // extension_earthdistance.cc

// The parts of kCubeForms.
StatusOr<Datum> ParseCube(std::string_view text, const FormatContext& context);
void AppendCube(const Datum& value, std::string& out);
StatusOr<Datum> ReceiveCube(BinaryReader& in);
void SendCube(const Datum& value, std::string& out);
bool IsValidCube(const Datum& value);

// 0 if the sides overlap.
double GapBetween(Cube::Side a, Cube::Side b);
// The Euclidean distance between the nearest points.
double CubeDistance(const Cube& a, const Cube& b);
// Moves each side outwards by `radius`. A positive radius first adds dimensions up to `dimensions`.
Cube EnlargedCube(Cube cube, double radius, size_t dimensions);

}  // namespace orrery::sql
