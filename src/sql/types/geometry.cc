// The geometric types, with the functions that locating points takes. A value is its coordinates as doubles; a path has
// one more, which is 1 if it is closed.
#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <numbers>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/name_byte.h"
#include "orrery/sql/types/stored_types.h"
#include "sql/types/errors.h"
#include "sql/types/evaluators.h"
#include "sql/types/scalar_io.h"
#include "sql/types/type_forms.h"

namespace orrery::sql {
namespace {

using Coordinates = std::vector<double>;

constexpr double kShapeTolerance = 1e-6;
bool AreClose(double a, double b) { return a == b || std::abs(a - b) <= kShapeTolerance; }

// Of shapes and numbers, one after another.
Coordinates CoordinatesOf(Args values) {
  Coordinates out;
  for (const Datum& value : values) {
    if (value.kind() == Datum::Kind::kFloat) {
      out.push_back(value.as_float());
      continue;
    }
    for (BinaryReader in(value.as_bytes()); in.size() >= sizeof(double);)
      out.push_back(std::bit_cast<double>(in.Take<uint64_t>()));
  }
  return out;
}

bool HasCoordinates(Oid type, size_t count) {
  switch (type) {
    case kPointType: return count == 2;
    case kLineType:
    case kCircleType: return count == 3;
    case kPathType: return count > 2 && count % 2 == 1;
    case kPolygonType: return count > 0 && count % 2 == 0;
    default: return count == 4;
  }
}

bool IsShape(Oid type, const Coordinates& c) {
  return HasCoordinates(type, c.size()) && !(type == kCircleType && c[2] < 0) &&
         !(type == kLineType && AreClose(c[0], 0) && AreClose(c[1], 0));
}

// A box has its upper right corner first.
Datum PackShape(Oid type, Coordinates c) {
  for (size_t i = 0; type == kBoxType && i < 2; ++i)
    if (c[i] < c[i + 2]) std::swap(c[i], c[i + 2]);
  std::string bytes;
  for (const double value : c) PutBig(std::bit_cast<uint64_t>(value), bytes);
  return Datum::Bytes(bytes);
}

Coordinates LineThrough(const Coordinates& c) {
  if (AreClose(c[0], c[2])) return {AreClose(c[1], c[3]) ? 0.0 : -1.0, 0, c[0]};
  const double slope = AreClose(c[1], c[3]) ? 0 : (c[1] - c[3]) / (c[0] - c[2]);
  return {slope, -1, c[1] - slope * c[0]};
}

// `outline` is a text with "n" for each number.
bool IsOutlineOf(Oid type, std::string_view outline) {
  if (outline.starts_with('{')) return type == kLineType && outline == "{n,n,n}";
  std::string points;
  while (!outline.empty()) {
    const size_t size = outline.starts_with("(n,n)") ? 5 : outline.starts_with("n,n") ? 3 : 1;
    points += size > 1 ? 'p' : outline[0];
    outline.remove_prefix(size);
    if (size > 1 && outline.starts_with(',') && type != kPointType) outline.remove_prefix(1);
  }
  if (type == kPointType || points.size() < 2) return points == "p";
  const std::string brackets = {points.front(), points.back()};
  const bool may_be_open = type == kPathType || type == kSegmentType || type == kLineType;
  if (brackets == "()" || (brackets == "[]" && may_be_open) || (brackets == "<>" && type == kCircleType))
    points = points.substr(1, points.size() - 2);
  return type == kCircleType ? points == "pn" : points.find_first_not_of('p') == std::string::npos;
}

StatusOr<Datum> ParseShape(Oid type, std::string_view text) {
  std::string outline;
  Coordinates c;
  for (std::string_view in = text; !in.empty();) {
    const std::string_view number = in.substr(0, in.find_first_of("()[]<>{}, \t\r\n"));
    if (in[0] > ' ' || !number.empty()) outline += number.empty() ? in[0] : 'n';
    in.remove_prefix(std::max<size_t>(number.size(), 1));
    if (number.empty()) continue;
    const auto value = ParseFloat(number, oid::kFloat8);
    if (!value.ok())
      return value.status().code() == Code::kOutOfRange ? value.status() : BadSyntax(TypeName(type), text);
    c.push_back(*value);
  }
  if (type == kPathType) c.push_back(outline.starts_with('[') ? 0 : 1);
  if (type == kLineType && c.size() == 4) c = LineThrough(c);
  if (!IsOutlineOf(type, outline) || !IsShape(type, c)) return BadSyntax(TypeName(type), text);
  return PackShape(type, std::move(c));
}

void AppendShape(Oid type, const Datum& value, std::string& out) {
  Coordinates c = CoordinatesOf({&value, 1});
  std::string_view brackets = type == kLineType ? "{}" : type == kCircleType ? "<>" : type == kSegmentType ? "[]" : "";
  if (type == kPolygonType || type == kPathType) brackets = type == kPathType && c.back() == 0 ? "[]" : "()";
  if (type == kPathType) c.pop_back();
  out += brackets.substr(0, 1);
  for (size_t i = 0; i < c.size(); ++i) {
    const bool is_of_point = type != kLineType && (i | 1) < c.size();
    if (i > 0) out += ',';
    if (is_of_point && i % 2 == 0) out += '(';
    AppendFloat8(c[i], 1, out);
    if (is_of_point && i % 2 == 1) out += ')';
  }
  if (!brackets.empty()) out += brackets[1];
}

StatusOr<Datum> ReceiveShape(Oid type, BinaryReader& in) {
  const bool is_closed = type == kPathType && in.Take<uint8_t>() != 0;
  const size_t size = type == kPathType || type == kPolygonType ? 2 * sizeof(double) * in.Take<uint32_t>() : in.size();
  const Datum bytes = Datum::Borrowed(in.TakeBytes(size - size % sizeof(double)));
  Coordinates c = CoordinatesOf({&bytes, 1});
  if (type == kPathType) c.push_back(is_closed ? 1 : 0);
  if (!IsShape(type, c)) return BadBinary();
  return PackShape(type, std::move(c));
}

void SendShape(Oid type, const Datum& value, std::string& out) {
  const Coordinates c = CoordinatesOf({&value, 1});
  if (type == kPathType) out += char(c.back() != 0);
  if (type == kPathType || type == kPolygonType) PutBig(uint32_t(c.size() / 2), out);
  out += value.as_bytes().substr(0, (c.size() - (type == kPathType ? 1 : 0)) * sizeof(double));
}

template <Oid kType>
constexpr TypeForms kShapeForms = {
    .parse = [](std::string_view text, const FormatContext&) { return ParseShape(kType, text); },
    .append_text = [](const Datum& value, std::string& out) { AppendShape(kType, value, out); },
    .receive = [](BinaryReader& in) { return ReceiveShape(kType, in); },
    .append_binary = [](const Datum& value, std::string& out) { SendShape(kType, value, out); },
    .is_valid = [](const Datum& value) { return HasCoordinates(kType, value.as_bytes().size() / sizeof(double)); },
    .is_ordered = false,
};

// The function gets the coordinates of all arguments, and gives a truth, a number or the coordinates of a `kType`.
template <Oid kType = kPointType, class Body>
void AddShapeFunction(EvaluatorTable& table, std::string_view symbol, Body) {
  table.Add(symbol, [](EvalContext&, Args a, Datum* out) {
    auto result = Body()(CoordinatesOf(a));
    if constexpr (std::is_same_v<decltype(result), bool>) *out = Datum::Bool(result);
    else if constexpr (std::is_same_v<decltype(result), double>) *out = Datum::Float(result);
    else if constexpr (std::is_same_v<decltype(result), size_t>) *out = Datum::Int(int64_t(result));
    else *out = PackShape(kType, std::move(result));
    return OkStatus();
  });
}

using ShapeView = std::span<const double>;

double PointDistance(ShapeView a, ShapeView b) { return std::hypot(a[0] - b[0], a[1] - b[1]); }
bool BoxHas(ShapeView box, ShapeView p) { return p[0] <= box[0] && p[1] <= box[1] && p[0] >= box[2] && p[1] >= box[3]; }
bool CircleHas(ShapeView circle, ShapeView p) { return PointDistance(circle, p) <= circle[2]; }

// By the winding number; the border belongs to the polygon.
bool PolygonHas(ShapeView polygon, ShapeView p) {
  int winding = 0;
  for (size_t i = 0; i < polygon.size(); i += 2) {
    const ShapeView to = polygon.subspan((i + 2) % polygon.size());
    const double ax = polygon[i] - p[0], ay = polygon[i + 1] - p[1], bx = to[0] - p[0], by = to[1] - p[1];
    const double side = ax * by - ay * bx;
    if (AreClose(side, 0) && ax * bx + ay * by <= 0) return true;
    if ((ay > 0) != (by > 0) && (side > 0) == (by > 0)) winding += by > 0 ? 1 : -1;
  }
  return winding != 0;
}

// The same vertices in the same cyclic order, in either direction.
Status AreSamePolygons(EvalContext&, Args a, Datum* out) {
  const Coordinates x = CoordinatesOf(a.first(1)), y = CoordinatesOf(a.last(1));
  const size_t size = x.size();
  const auto is_same = [](double p, double q) { return AreClose(p, q) || (std::isnan(p) && std::isnan(q)); };
  const auto matches = [&](size_t start, size_t step) {
    size_t i = 0;
    for (size_t at = start; i < size && is_same(x[i], y[at]) && is_same(x[i + 1], y[at + 1]); at = (at + step) % size)
      i += 2;
    SpendWork(4 * i);
    return i == size;
  };
  bool found = false;
  for (size_t start = 0; start < size && size == y.size() && !found; start += 2)
    found = matches(start, 2) || matches(start, size - 2);
  *out = Datum::Bool(found);
  return OkStatus();
}

Status CoordinateOfPoint(EvalContext&, Args a, Datum* out) {
  const auto at = size_t(a[1].as_int());
  *out = at < 2 ? Datum::Float(CoordinatesOf(a.first(1))[at]) : Datum();
  return OkStatus();
}

template <bool (*kHas)(ShapeView, ShapeView)>
void AddContainment(EvaluatorTable& table, std::string_view contains, std::string_view is_contained) {
  AddShapeFunction(table, contains, [](ShapeView c) { return kHas(c.first(c.size() - 2), c.last(2)); });
  AddShapeFunction(table, is_contained, [](ShapeView c) { return kHas(c.subspan(2), c); });
}

}  // namespace

const Function& PointCoordinate() {
  static const Function kFunction = [] {
    Function f;
    f.name = "point_coordinate";
    f.arguments = {kPointType, oid::kInt4};
    f.result = oid::kFloat8;
    f.evaluate = &CoordinateOfPoint;
    return f;
  }();
  return kFunction;
}

const TypeForms* FindShapeForms(Oid type) {
  switch (type) {
    case kPointType: return &kShapeForms<kPointType>;
    case kSegmentType: return &kShapeForms<kSegmentType>;
    case kPathType: return &kShapeForms<kPathType>;
    case kBoxType: return &kShapeForms<kBoxType>;
    case kPolygonType: return &kShapeForms<kPolygonType>;
    case kLineType: return &kShapeForms<kLineType>;
    case kCircleType: return &kShapeForms<kCircleType>;
    default: return nullptr;
  }
}

void RegisterShapeFunctions(EvaluatorTable& table) {
  const auto same = [](Coordinates c) { return c; };
  AddShapeFunction(table, "construct_point", same);
  AddShapeFunction<kSegmentType>(table, "lseg_construct", same);
  AddShapeFunction<kBoxType>(table, "points_box", same);
  AddShapeFunction<kCircleType>(table, "cr_circle", same);
  AddShapeFunction(table, "point_add", [](ShapeView c) { return Coordinates{c[0] + c[2], c[1] + c[3]}; });
  AddShapeFunction(table, "point_sub", [](ShapeView c) { return Coordinates{c[0] - c[2], c[1] - c[3]}; });
  AddShapeFunction(table, "point_eq", [](ShapeView c) { return AreClose(c[0], c[2]) && AreClose(c[1], c[3]); });
  AddShapeFunction(table, "point_ne", [](ShapeView c) { return !AreClose(c[0], c[2]) || !AreClose(c[1], c[3]); });
  for (const char* symbol : {"point_distance", "lseg_length"})
    AddShapeFunction(table, symbol, [](ShapeView c) { return PointDistance(c, c.last(2)); });
  for (const char* symbol : {"box_center", "lseg_center"})
    AddShapeFunction(table, symbol, [](ShapeView c) { return Coordinates{(c[0] + c[2]) / 2, (c[1] + c[3]) / 2}; });
  for (const char* symbol : {"path_npoints", "poly_npoints"})
    AddShapeFunction(table, symbol, [](ShapeView c) { return c.size() / 2; });
  AddShapeFunction(table, "box_width", [](ShapeView c) { return c[0] - c[2]; });
  AddShapeFunction(table, "box_height", [](ShapeView c) { return c[1] - c[3]; });
  AddShapeFunction(table, "box_area", [](ShapeView c) { return (c[0] - c[2]) * (c[1] - c[3]); });
  AddShapeFunction(table, "box_overlap", [](ShapeView c) {
    return std::max({c[2] - c[4], c[3] - c[5], c[6] - c[0], c[7] - c[1]}) <= kShapeTolerance;
  });
  AddShapeFunction(table, "circle_center", [](ShapeView c) { return Coordinates{c[0], c[1]}; });
  AddShapeFunction(table, "circle_radius", [](ShapeView c) { return c[2]; });
  AddShapeFunction(table, "circle_area", [](ShapeView c) { return c[2] * c[2] * std::numbers::pi; });
  AddShapeFunction(table, "circle_overlap",
                   [](ShapeView c) { return PointDistance(c, c.last(3)) <= c[2] + c[5] + kShapeTolerance; });
  table.Add("poly_same", &AreSamePolygons);
  AddContainment<BoxHas>(table, "box_contain_pt", "on_pb");
  AddContainment<CircleHas>(table, "circle_contain_pt", "pt_contained_circle");
  AddContainment<PolygonHas>(table, "poly_contain_pt", "pt_contained_poly");
}

}  // namespace orrery::sql
