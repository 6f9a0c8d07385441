#include "orrery/sql/catalog/row_types.h"

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/type_names.h"

namespace orrery::sql {

namespace {

// Every table and view has four consecutive ids. System catalogs do not, so their types are numbered from here.
constexpr Oid kCatalogRowTypes = 0x3FF0'0000;

UserTypePtr RowTypeFrom(Oid oid, const std::string& name, std::string_view schema, std::vector<TypeAttribute> fields) {
  TypeDescriptor descriptor;
  descriptor.id = DescriptorId(oid);
  descriptor.array = DescriptorId(oid - 1);
  descriptor.name = name;
  descriptor.array_name = "_" + name;
  descriptor.kind = UserTypeKind::kComposite;
  descriptor.attributes = std::move(fields);
  const std::shared_ptr<UserType> type = MakeUserType(descriptor, schema);
  type->relation = Oid(RelationOfRowType(oid).value());
  return type;
}

void RegisterIfChanged(const UserTypePtr& type) {
  const UserType* const known = FindUserType(type->info.oid);
  const auto same = [](const UserType::Field& a, const UserType::Field& b) {
    return a.name == b.name && a.type == b.type;
  };
  if (known == nullptr || known->sql_name != type->sql_name || !std::ranges::equal(known->fields, type->fields, same))
    RegisterUserType(type);
}

}  // namespace

Oid RowTypeOf(DescriptorId relation) {
  const auto id = Oid(relation.value());
  return (id < kFirstUserOid ? kCatalogRowTypes + 4 * id : id) + 2;
}

DescriptorId RelationOfRowType(Oid type) {
  return DescriptorId(type >= kCatalogRowTypes ? (type - kCatalogRowTypes) / 4 : type - 2);
}

UserTypePtr MakeRowType(const Table& relation) {
  std::vector<TypeAttribute> fields;
  for (const ColumnDescriptor& column : relation.columns()) {
    if (column.hidden) continue;
    if (fields.size() < column.id) fields.resize(column.id, {"", oid::kInt4, -1, true});
    fields[column.id - 1] = {column.name, column.type, column.typmod, false, column.collation};
  }
  return RowTypeFrom(RowTypeOf(relation.id()), relation.name(), relation.schema_name, std::move(fields));
}

Oid KnowRowType(const Table& relation) {
  RegisterIfChanged(MakeRowType(relation));
  return RowTypeOf(relation.id());
}

void KnowRowType(const RoutineDescriptor& stored, std::string_view schema) {
  RegisterIfChanged(RowTypeFrom(stored.id, stored.name, schema, stored.fields));
}

void RefreshRowType(const Table& relation) {
  const UserType* const known = FindUserType(RowTypeOf(relation.id()));
  if (known != nullptr && known->relation == relation.id().value()) KnowRowType(relation);
}

RoutinePtr StoredRowType(const UserType& type, DescriptorId database, DescriptorId schema) {
  RoutineDescriptor out;
  out.id = type.info.oid;
  out.kind = RoutineKind::kRowType;
  if (type.relation >= kFirstUserOid) out.database = database;
  out.schema = schema;
  out.name = type.name;
  for (const UserType::Field& field : type.fields)
    out.fields.push_back({field.name, field.type.oid, field.type.typmod, field.dropped, field.type.collation});
  return MakeRoutine(std::move(out));
}

bool IsCompositeType(Oid type) { return type >= kFirstUserOid && RepresentedAs(type) == oid::kRecord; }

std::vector<RowColumn> ColumnsOfComposite(Oid type) {
  std::vector<RowColumn> out;
  if (!IsCompositeType(type)) return out;
  for (const UserType::Field& field : FindUserType(BaseTypeOf(type))->fields)
    if (!field.dropped) out.push_back({field.name, field.type});
  return out;
}

}  // namespace orrery::sql
