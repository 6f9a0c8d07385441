#include "orrery/sql/catalog/type_names.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/txn/schema_lookup.h"

namespace orrery::sql {

Oid FindTypeNamed(const Access& access, DescriptorId schema, std::string_view name) {
  for (const TypeDescriptor& type : access.types()) {
    if (type.schema != schema) continue;
    if (type.name == name) return Oid(type.id.value());
    if (type.array_name == name) return Oid(type.array.value());
  }
  return oid::kInvalid;
}

namespace {

// `Schemas` is CatalogReader or SchemaLookup.
template <class Schemas>
StatusOr<Oid> FindTypeInSchemas(const runtime::Context& context, Schemas& catalog, RoleId role, std::string_view schema,
                                std::string_view name) {
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context));
  const auto may_use = [&](DescriptorId id) {
    const bool is_temporary = catalog.temporary() != nullptr && catalog.temporary()->id == id;
    return role == kRoleOid || is_temporary || (SchemaPrivileges(*access, role, id).held & privilege::kUsage) != 0;
  };
  if (!schema.empty()) {
    const DescriptorId id = catalog.FindSchema(schema);
    if (!id) return Status(Code::kNotFound, "3F000", "schema \"" + std::string(schema) + "\" does not exist");
    if (!may_use(id)) return PermissionDenied("schema", schema);
    return FindTypeNamed(*access, id, name);
  }
  if (access->types().empty()) return Oid{oid::kInvalid};
  for (const std::string& candidate : catalog.SearchPath()) {
    const DescriptorId id = catalog.FindSchema(candidate);
    if (const Oid found = id && may_use(id) ? FindTypeNamed(*access, id, name) : oid::kInvalid) return found;
  }
  return Oid{oid::kInvalid};
}

}  // namespace

StatusOr<Oid> FindTypeNamed(const runtime::Context& context, CatalogReader& catalog, RoleId role,
                            std::string_view schema, std::string_view name) {
  return FindTypeInSchemas(context, catalog, role, schema, name);
}

StatusOr<Oid> SchemaLookup::FindType(const runtime::Context& context, std::string_view schema, std::string_view name) {
  return FindTypeInSchemas(context, *this, scope_.role(), schema, name);
}

// Each composite type is visited once, because the paths to it can double at each level.
static bool ReachesType(Oid column, Oid type, std::set<Oid>& visited) {
  for (int depth = 0; column >= kFirstUserOid && depth < 100; ++depth) {
    const UserType* const made = FindUserType(column);
    if (made == nullptr) return false;
    if (made->info.oid == type) return true;
    if (made->info.kind == 'c') {
      if (!visited.insert(made->info.oid).second) return false;
      return std::any_of(made->fields.begin(), made->fields.end(), [&](const UserType::Field& field) {
        return !field.dropped && ReachesType(field.type.oid, type, visited);
      });
    }
    if (made->info.kind != 'd' || made->info.oid != column) return false;
    column = made->below;
  }
  return false;
}

bool UsesType(Oid column, Oid type) {
  std::set<Oid> visited;
  return ReachesType(column, type, visited);
}

namespace {

// PostgreSQL's input and output functions.
void SetEnum(const TypeDescriptor& descriptor, UserType& out) {
  out.info.length = 4;
  out.info.by_value = true;
  out.info.alignment = 'i';
  out.info.kind = 'e';
  out.info.category = 'E';
  out.info.input = 3506;
  out.info.output = 3507;
  out.info.receive = 3532;
  out.info.send = 3533;
  out.form = oid::kInt8;
  std::vector<UserType::Label> labels;
  for (const EnumLabel& label : descriptor.labels) labels.push_back({label.order, label.name, label.is_new});
  out.SetLabels(std::move(labels));
}

void SetDomain(const TypeDescriptor& descriptor, UserType& out) {
  const TypeInfo* const below = FindType(descriptor.base);
  if (below != nullptr) {
    out.info.length = below->length;
    out.info.by_value = below->by_value;
    out.info.alignment = below->alignment;
    out.info.category = below->category;
    out.info.output = below->output;
    out.info.send = below->send;
    out.info.has_collation = below->has_collation;
    out.info.element = below->element;
  }
  out.info.kind = 'd';
  out.info.input = 2597;
  out.info.receive = 2598;
  out.base = {descriptor.base, descriptor.base_typmod};
  out.below = descriptor.base;
  if (const UserType* const domain = FindUserType(descriptor.base);
      domain != nullptr && domain->info.oid == descriptor.base && domain->info.kind == 'd') {
    out.base = domain->base;
  }
  out.form = RepresentedAs(descriptor.base);
}

void SetRange(const TypeDescriptor& descriptor, UserType& out) {
  const bool is_range = descriptor.kind == UserTypeKind::kRange;
  const Oid own = out.form = out.info.oid;
  const Oid other = Oid(descriptor.counterpart.value());
  out.info = *FindType(is_range ? RangeTypes()[0].range : RangeTypes()[0].multirange);
  out.info.oid = own;
  out.info.array_oid = Oid(descriptor.array.value());
  out.range = {.range = is_range ? own : other, .multirange = is_range ? other : own, .element = descriptor.base};
}

void SetComposite(const TypeDescriptor& descriptor, UserType& out) {
  out.info.length = -1;
  out.info.alignment = 'd';
  out.info.kind = 'c';
  out.info.category = 'C';
  out.info.input = 2290;
  out.info.output = 2291;
  out.info.receive = 2402;
  out.info.send = 2403;
  out.form = oid::kRecord;
  for (const TypeAttribute& attribute : descriptor.attributes)
    out.fields.push_back({attribute.name, {attribute.type, attribute.typmod, attribute.collation}, attribute.dropped});
}

}  // namespace

std::shared_ptr<UserType> MakeUserType(const TypeDescriptor& descriptor, std::string_view schema) {
  auto out = std::make_shared<UserType>();
  out->name = descriptor.name;
  out->schema = schema;
  out->sql_name =
      (out->schema == "public" || out->schema.starts_with("pg_temp") ? "" : QuoteIdentifier(out->schema) + ".") +
      QuoteIdentifier(descriptor.name);
  out->array_name = descriptor.array_name;
  out->array_sql_name = out->sql_name + "[]";
  out->version = descriptor.version;
  out->info = {};
  out->info.oid = Oid(descriptor.id.value());
  out->info.array_oid = Oid(descriptor.array.value());
  out->base = {out->info.oid, -1};
  if (descriptor.kind == UserTypeKind::kEnum) SetEnum(descriptor, *out);
  if (descriptor.kind == UserTypeKind::kDomain) SetDomain(descriptor, *out);
  if (descriptor.kind == UserTypeKind::kComposite) SetComposite(descriptor, *out);
  if (descriptor.counterpart) SetRange(descriptor, *out);
  out->info.name = out->name;
  out->info.sql_name = out->sql_name;
  out->array = {};
  out->array.oid = out->info.array_oid;
  out->array.name = out->array_name;
  out->array.sql_name = out->array_sql_name;
  out->array.length = -1;
  out->array.alignment = out->info.alignment == 'd' ? 'd' : 'i';
  out->array.kind = 'b';
  out->array.category = 'A';
  out->array.input = 750;
  out->array.output = 751;
  out->array.receive = 2400;
  out->array.send = 2401;
  out->array.has_collation = out->info.has_collation;
  out->array.element = out->info.oid;
  return out;
}

void KnowTypes(const Access* before, const Access& access) {
  for (const RoutinePtr& type : RoutinesOf(access)) {
    if (type->kind != RoutineKind::kRowType) continue;
    const SchemaDescriptor* const schema = access.FindSchema(type->schema);
    const UserType* const known = FindUserType(type->id);
    // An unchanged copy must not replace the type of a relation that a transaction is altering.
    const RoutinePtr old = before != nullptr ? FindRoutine(*before, type->id) : type;
    const bool has_changed = !old || old->fingerprint != type->fingerprint;
    if (known == nullptr || has_changed || (schema != nullptr && known->schema != schema->name))
      KnowRowType(*type, schema != nullptr ? schema->name : "pg_temp");
  }
  for (const TypeDescriptor& type : access.types()) {  // by id: what a type is made of comes before it
    const UserType* const known = FindUserType(Oid(type.id.value()));
    const SchemaDescriptor* const found = access.FindSchema(type.schema);
    const std::string_view schema = found == nullptr ? std::string_view("pg_temp") : found->name;
    if (known == nullptr || known->is_own || known->version != type.version || known->schema != schema)
      RegisterUserType(MakeUserType(type, schema));
  }
  if (before == nullptr) return;
  for (const TypeDescriptor& type : before->types())
    if (access.FindType(type.id) == nullptr) ForgetUserType(Oid(type.id.value()));
}

}  // namespace orrery::sql
