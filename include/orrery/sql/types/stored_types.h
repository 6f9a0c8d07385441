// The geometric types and xml. They are mainly there to be stored, and have neither an order nor an equality to group
// by. Constant data.
#pragma once

#include "orrery/sql/types/oid.h"

namespace orrery::sql {

inline constexpr Oid kXmlType = 142;
inline constexpr Oid kPointType = 600;
inline constexpr Oid kSegmentType = 601;
inline constexpr Oid kPathType = 602;
inline constexpr Oid kBoxType = 603;
inline constexpr Oid kPolygonType = 604;
inline constexpr Oid kLineType = 628;
inline constexpr Oid kCircleType = 718;

constexpr bool IsGeometricOrXml(Oid type) {
  return (type >= kPointType && type <= kPolygonType) || type == kLineType || type == kCircleType || type == kXmlType;
}

}  // namespace orrery::sql
