// CREATE TYPE … AS RANGE. The constructors are SQL functions that are dropped with their types.
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {
namespace {

std::string DefaultMultirangeName(std::string name) {
  const size_t at = name.find("range");
  return at == std::string::npos ? name + "_multirange" : name.insert(at, "multi");
}

std::vector<RoutineDescriptor> RangeConstructors(const TypeDescriptor& range, const TypeDescriptor& multirange) {
  std::vector<RoutineDescriptor> out;
  const auto add = [&](const TypeDescriptor& type, std::vector<RoutineParameter> parameters, const std::string& value) {
    out.push_back({.schema = type.schema,
                   .name = type.name,
                   .parameters = std::move(parameters),
                   .result = Oid(type.id.value()),
                   .body = "SELECT " + value,
                   .strict = &type == &multirange,
                   .attributes = {"constructor=on"}});
  };
  const auto cast = [](const TypeDescriptor& type) {
    return "::" + std::string(kTypesByOid) + ".\"" + ToString(type.id) + "\"";
  };
  const RoutineParameter bound{"", range.base};
  add(range, {bound, bound}, "pg_catalog.make_range(NULL" + cast(range) + ", $1, $2, '[)')");
  add(range, {bound, bound, {"", oid::kText}}, "pg_catalog.make_range(NULL" + cast(range) + ", $1, $2, $3)");
  add(multirange, {}, "'{}'" + cast(multirange));
  add(multirange, {{"", Oid(range.id.value())}}, "pg_catalog.multirange($1)");
  add(multirange, {{"", Oid(range.array.value()), ParameterMode::kVariadic}},
      "pg_catalog.make_multirange(NULL" + cast(multirange) + ", $1)");
  return out;
}

}  // namespace

Status TypeDdl::Apply(const CreateRange& action) {
  if (!ddl_.scope.catalog().has_partitions()) return AwaitsUpgrade("a range type");
  RETURN_IF_ERROR(Create(command_.statement->type));
  ParsedTypeName name = action.multirange;
  if (name.names.empty())
    name.names = {ddl_.schemas.SchemaNameOf(types_.back().schema), DefaultMultirangeName(types_.back().name)};
  RETURN_IF_ERROR(Create(name));
  TypeDescriptor& range = types_[types_.size() - 2];
  TypeDescriptor& multirange = types_.back();
  multirange.kind = UserTypeKind::kMultirange;
  multirange.counterpart = range.id;
  range.counterpart = multirange.id;
  std::vector<RoutinePtr> routines;
  for (RoutineDescriptor& routine : RangeConstructors(range, multirange)) {
    for (const RoutinePtr& other : RoutinesOf(*access_)) {
      if (other->schema == routine.schema && other->name == routine.name && other->InputTypes() == routine.InputTypes())
        return {Code::kAlreadyExists, "42723",
                "function \"" + routine.name + "\" already exists with same argument types"};
    }
    ASSIGN_OR_RETURN(const DescriptorId id, ddl_.scope.NewId(ddl_.context));
    routine.id = Oid(id.value());
    routine.database = ddl_.scope.database();
    routine.owner = kRoleOid;
    routines.push_back(MakeRoutine(std::move(routine)));
  }
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& access) { AddRoutines(access, routines); });
}

}  // namespace orrery::sql
