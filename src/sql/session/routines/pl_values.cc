#include "sql/session/routines/pl_values.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/types/collation.h"

namespace orrery::sql {

namespace {

bool HasShape(const UserType& type, const RowShape& shape) {
  size_t next = 0;
  for (size_t i = 0; i < type.fields.size(); ++i) {
    const UserType::Field& field = type.fields[i];
    if (field.dropped) continue;
    if (next == shape.columns.size() || shape.positions[next] != i || shape.columns[next].type != field.type ||
        shape.columns[next].name != field.name)
      return false;
    ++next;
  }
  return next == shape.columns.size();
}

}  // namespace

int RowShape::Find(std::string_view name) const {
  const auto found = std::ranges::find(columns, name, &RowColumn::name);
  return found == columns.end() ? -1 : int(found - columns.begin());
}

RowShapePtr ShapeOfResult(std::span<const ResultColumn> columns) {
  auto shape = std::make_shared<RowShape>();
  for (const ResultColumn& column : columns)
    shape->columns.push_back(
        {column.name, {column.type.oid, column.type.typmod, column.type.collation & ~kExplicitCollation}});
  return shape;
}

PlValue RowValue(RowShapePtr shape, std::span<const Datum> fields) {
  const Type type{shape->type};
  PlValue out{.type = type, .is_row = true, .is_null_row = false, .shape = std::move(shape)};
  out.fields.resize(out.shape->columns.size());
  for (size_t i = 0; i < fields.size() && i < out.fields.size(); ++i) out.fields[i] = fields[i].Owned();
  return out;
}

RowShapePtr PlValues::ShapeOf(Oid composite) {
  constexpr size_t kShapesMax = 4096;
  if (shapes_.size() >= kShapesMax) shapes_.clear();
  const UserType* const type = FindUserType(BaseTypeOf(composite));
  if (type == nullptr) return std::make_shared<RowShape>();
  RowShapePtr& known = shapes_[type->info.oid];
  if (known && HasShape(*type, *known)) return known;
  RowShape shape{type->info.oid, {}, {}};
  for (size_t i = 0; i < type->fields.size(); ++i) {
    if (type->fields[i].dropped) continue;
    shape.columns.push_back({type->fields[i].name, type->fields[i].type});
    shape.positions.push_back(i);
  }
  return known = std::make_shared<RowShape>(std::move(shape));
}

PlValue PlValues::Null(Type type) {
  PlValue out{.type = type, .is_row = RepresentedAs(type.oid) == oid::kRecord};
  if (!out.is_row || type.oid == oid::kRecord) return out;
  out.shape = ShapeOf(type.oid);
  out.fields.resize(out.shape->columns.size());
  return out;
}

StatusOr<PlValue> PlValues::Unpack(const Datum& value, Type type) {
  PlValue out = Null(type);
  if (!out.is_row) out.scalar = value.Owned();
  if (!out.is_row || value.is_null()) return out;
  out.is_null_row = false;
  std::vector<RowField> fields = FieldsOf(value);
  if (out.shape) {
    for (size_t i = 0; i < out.fields.size() && out.shape->positions[i] < fields.size(); ++i) {
      RowField& field = fields[out.shape->positions[i]];
      out.fields[i] = std::move(field.value);
      if (!out.fields[i].is_null())
        RETURN_IF_ERROR(sql_.Convert(out.fields[i], {field.type}, {out.shape->columns[i].type.oid}));
    }
    return out;
  }
  auto shape = std::make_shared<RowShape>();
  for (RowField& field : fields) {
    out.fields.push_back(std::move(field.value));
    shape->columns.push_back({field.name.empty() ? "f" + std::to_string(out.fields.size()) : field.name, {field.type}});
  }
  out.shape = std::move(shape);
  return out;
}

StatusOr<Datum> PlValues::Pack(const PlValue& value) {
  if (!value.is_row || value.is_null_row) return value.scalar;
  const RowShape& shape = *value.shape;
  std::vector<RowField> fields;
  const UserType* const type = FindUserType(shape.type);
  fields.reserve(shape.columns.size());
  if (type == nullptr) {
    for (size_t i = 0; i < shape.columns.size(); ++i)
      fields.push_back({shape.columns[i].type.oid, value.fields[i], shape.columns[i].name});
    return PackFields(fields);
  }
  for (const UserType::Field& field : type->fields) fields.push_back({field.type.oid, Datum()});
  for (size_t i = 0; i < shape.columns.size(); ++i) {
    const size_t at = shape.positions[i];
    if (at >= fields.size() || type->fields[at].dropped) continue;
    if (fields[at].type != shape.columns[i].type.oid)
      return Status(Code::kInvalidArgument, "42804", "type " + type->name + " has changed since the row was assigned");
    fields[at].value = value.fields[i];
  }
  return PackFields(fields);
}

StatusOr<Datum> PlValues::As(const PlValue& value, Type type) {
  if (value.is_row && IsCompositeType(type.oid) && BaseTypeOf(value.actual_type().oid) != BaseTypeOf(type.oid)) {
    PlValue row = Null(type);
    RETURN_IF_ERROR(Assign(row, value));
    return Pack(row);
  }
  ASSIGN_OR_RETURN(Datum out, Pack(value));
  RETURN_IF_ERROR(sql_.Convert(out, value.actual_type(), type));
  return out;
}

Status PlValues::Assign(PlValue& target, PlValue value) {
  const Type declared = target.type;
  if (!target.is_row) {
    ASSIGN_OR_RETURN(target.scalar, As(value, declared));
    return OkStatus();
  }
  if (value.is_null()) {
    if (declared.oid != oid::kRecord || !value.is_row) value = Null(declared);
  } else if (!value.is_row) {
    ASSIGN_OR_RETURN(const Datum converted, As(value, declared));
    ASSIGN_OR_RETURN(value, Unpack(converted, declared));
  } else if (declared.oid != oid::kRecord && value.shape != target.shape) {
    const std::vector<RowColumn>& given = value.shape->columns;
    RowShapePtr shape = ShapeOf(declared.oid);
    value.fields.resize(shape->columns.size());
    for (size_t i = 0; i < value.fields.size(); ++i)
      RETURN_IF_ERROR(sql_.Convert(value.fields[i], i < given.size() ? given[i].type : Type{oid::kUnknown},
                                   shape->columns[i].type));
    value.shape = std::move(shape);
  }
  value.type = {BaseTypeOf(declared.oid)};
  if (value.type.oid != declared.oid) RETURN_IF_ERROR(As(value, declared).status());  // the constraints of a domain
  target = std::move(value);
  target.type = declared;
  return OkStatus();
}

}  // namespace orrery::sql
