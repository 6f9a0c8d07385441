// GRANT and REVOKE on functions, languages and types, which the binder has found.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/grant_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/access_writer.h"

namespace orrery::sql {

Status GrantDdl::ChangeBuiltIn(const Change& change, BuiltInGrants::Kind kind, const GrantedObject& object) {
  const bool is_function = kind == BuiltInGrants::Kind::kFunction;
  const ObjectKind of = is_function                              ? ObjectKind::kFunction
                        : kind == BuiltInGrants::Kind::kLanguage ? ObjectKind::kLanguage
                                                                 : ObjectKind::kType;
  const std::string_view kind_name = is_function ? "function" : of == ObjectKind::kLanguage ? "language" : "type";
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  const std::optional<Grants>& stored = GrantsOfBuiltIn(*access, ddl_.scope.database(), kind, object.oid);
  std::vector<Grant> grants = GrantsInForce(of, kRoleOid, stored);
  const std::vector<Grant> before = grants;
  const Object changed{of, kRoleOid, kind_name, object.name, ""};
  RETURN_IF_ERROR(Apply(change, change.all ? AllPrivileges(of) : change.privileges, changed, {}, grants));
  if (stored && grants == before) return OkStatus();
  std::string name = is_function                   ? object.signature
                     : of == ObjectKind::kLanguage ? object.name
                                                   : FormatType({object.oid, -1});
  return StoreBuiltIn({ddl_.scope.database(), kind, object.oid, Grants{std::move(grants)}, std::move(name)});
}

Status GrantDdl::StoreBuiltIn(const BuiltInGrants& changed) {
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) {
    const auto key = [](const BuiltInGrants& b) { return std::tuple(b.database, b.kind, b.oid); };
    const auto at = std::ranges::lower_bound(after.built_ins, key(changed), {}, key);
    if (at == after.built_ins.end() || key(*at) != key(changed)) after.built_ins.insert(at, changed);
    else *at = changed;
  });
}

Status GrantDdl::ChangeCatalog(const Change& change, Privileges privileges, const Table& table) {
  if (table.descriptor.schema == kOrrerySchemaId) return UnsupportedError("changing privileges in schema orrery");
  if (!change.of_columns.empty()) return UnsupportedError("a privilege on a column of a system catalog");
  if (!change.revoke && privileges != privilege::kSelect)
    return UnsupportedError("a privilege other than SELECT on a system catalog");
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const std::vector<Grant> before = GrantsInForce(*access, table);
  std::vector<Grant> grants = before;
  const Object object{ObjectKind::kTable, kRoleOid, KindName(table), table.name(), "", &table};
  RETURN_IF_ERROR(Apply(change, privileges, object, {}, grants));
  if (grants == before) return OkStatus();
  constexpr uint64_t kOfSuperusers[] = {1260, 2619, 12005};  // pg_authid, pg_statistic, pg_shadow hide from others
  if (!change.revoke && std::ranges::count(kOfSuperusers, table.id().value()) > 0)
    return UnsupportedError("a privilege on " + table.name()).WithHint("Use a SECURITY DEFINER function.");
  if (!ddl_.scope.catalog().has_version_26()) return AwaitsUpgrade("a privilege on a system catalog");
  return StoreBuiltIn({ddl_.scope.database(), BuiltInGrants::Kind::kCatalog, Oid(table.id().value()),
                       Grants{std::move(grants)}, table.name()});
}

Status GrantDdl::ChangeType(const Change& change, const GrantPrivileges& statement, const GrantedObject& object) {
  if (ElementTypeOf(object.oid) != oid::kInvalid) {
    return Status(Code::kInvalidArgument, "0LP01", "cannot set privileges of array types")
        .WithHint("Set the privileges of the element type instead.");
  }
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindAccessForChange());
  const TypeDescriptor* const made = access->FindType(DescriptorId(object.oid));
  if (statement.word == "domain" && (made == nullptr || made->kind != UserTypeKind::kDomain))
    return {Code::kInvalidArgument, "42809", "\"" + object.name + "\" is not a domain"};
  if (made == nullptr) return ChangeBuiltIn(change, BuiltInGrants::Kind::kType, object);
  std::vector<TypeDescriptor> types = access->types();
  TypeDescriptor& type = *std::ranges::find(types, made->id, &TypeDescriptor::id);
  const RoleId owner = type.owner == 0 ? kRoleOid : type.owner;
  std::vector<Grant> grants = GrantsInForce(ObjectKind::kType, owner, type.grants);
  const Object changed{ObjectKind::kType, owner, "type", type.name, ""};
  const Privileges privileges = change.all ? AllPrivileges(ObjectKind::kType) : change.privileges;
  RETURN_IF_ERROR(Apply(change, privileges, changed, {}, grants));
  if (type.grants && type.grants->list == grants) return OkStatus();
  type.grants = Grants{std::move(grants)};
  ++type.version;
  return AccessWriter(ddl_).PublishAccess(*access, access->descriptor(), std::move(types));
}

Status GrantDdl::ChangeObjects(const GrantPrivileges& statement) {
  const bool is_type = statement.target == GrantTarget::kType;
  const bool is_language = statement.target == GrantTarget::kLanguage;
  const ObjectKind of = is_type ? ObjectKind::kType : is_language ? ObjectKind::kLanguage : ObjectKind::kFunction;
  if (statement.all_in_schema) {
    for (const ParsedTableName& schema : statement.objects)
      if (!ddl_.schemas.FindSchema(schema.name)) return NoSuchSchema(schema.name);
  }
  ASSIGN_OR_RETURN(const Change change, Read(statement, of));
  if (!ddl_.scope.catalog().has_built_in_rights()) {
    return Status(Code::kFailedPrecondition, "55000",
                  "privileges on functions, types and languages have to wait until every node runs this release")
        .WithHint("A node of an older release would not ask for them.");
  }
  if (of == ObjectKind::kFunction) RETURN_IF_ERROR(ChangeUserRoutines(change, statement));
  for (const GrantedObject& object : statement.found) {
    if (of == ObjectKind::kFunction && object.oid >= kFirstUserOid) continue;
    if (is_type) {
      RETURN_IF_ERROR(ChangeType(change, statement, object));
      continue;
    }
    const auto kind = is_language ? BuiltInGrants::Kind::kLanguage : BuiltInGrants::Kind::kFunction;
    if (is_language && object.name != "sql" && object.name != "plpgsql") {
      return Status(Code::kInvalidArgument, "42809", "language \"" + object.name + "\" is not trusted")
          .WithDetail(
              "GRANT and REVOKE are not allowed on untrusted languages, because only superusers can use "
              "untrusted languages.");
    }
    RETURN_IF_ERROR(ChangeBuiltIn(change, kind, object));
  }
  return OkStatus();
}

Status GrantDdl::ChangeUserRoutines(const Change& change, const GrantPrivileges& statement) {
  const auto is_meant = [&](const RoutinePtr& routine) {
    if (!statement.all_in_schema) return std::ranges::count(statement.found, routine->id, &GrantedObject::oid) > 0;
    const bool is_of_kind =
        statement.word == "routine" || (statement.word == "procedure") == (routine->kind == RoutineKind::kProcedure);
    return routine->is_callable() && is_of_kind &&
           std::ranges::any_of(statement.objects, [&](const ParsedTableName& schema) {
             return ddl_.schemas.FindSchema(schema.name) == routine->schema;
           });
  };
  ASSIGN_OR_RETURN(AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  if (std::ranges::none_of(RoutinesOf(*access), is_meant)) return OkStatus();
  ASSIGN_OR_RETURN(access, AccessWriter(ddl_).FindAccessForChange());
  std::vector<RoutinePtr> changed;
  for (const RoutinePtr& routine : RoutinesOf(*access)) {
    if (!is_meant(routine)) continue;
    std::vector<Grant> grants = GrantsInForce(ObjectKind::kFunction, routine->owner, routine->grants);
    RETURN_IF_ERROR(Apply(change, privilege::kExecute,
                          {ObjectKind::kFunction, routine->owner, "function", routine->name, ""}, {}, grants));
    RoutineDescriptor after = *routine;
    after.grants = Grants{std::move(grants)};
    changed.push_back(MakeRoutine(std::move(after)));
  }
  return AccessWriter(ddl_).ChangeAccess([&](AccessDescriptor& after) { AddRoutines(after, changed); });
}

}  // namespace orrery::sql
