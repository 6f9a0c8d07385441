// ALTER TYPE … ADD, DROP and ALTER ATTRIBUTE. Values in tables stay as they are: what they lack is NULL, and an
// attribute that was dropped keeps its place.
#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/relation_names.h"
#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {

namespace {

// Refuses an attribute of type `member` if that contains `composite`, through attributes, domains or arrays.
Status CheckNotMemberOfItself(const std::vector<TypeDescriptor>& types, const TypeDescriptor& composite, Oid member,
                              const std::string& name) {
  std::set<Oid> seen;
  for (std::vector<Oid> rest = {member}; !rest.empty();) {
    const Oid oid = rest.back();
    rest.pop_back();
    if (oid < kFirstUserOid || !seen.insert(oid).second) continue;
    const auto found = std::ranges::find_if(
        types, [&](const TypeDescriptor& type) { return type.id.value() == oid || type.array.value() == oid; });
    if (found == types.end()) continue;
    if (found->id == composite.id)
      return {Code::kInvalidArgument, "42P16", "composite type " + name + " cannot be made a member of itself"};
    if (found->kind == UserTypeKind::kDomain) rest.push_back(found->base);
    for (const TypeAttribute& attribute : found->attributes)
      if (!attribute.dropped) rest.push_back(attribute.type);
  }
  return OkStatus();
}

}  // namespace

Status TypeDdl::DropAttribute(TypeDescriptor& type, size_t position, WithDependents behavior) {
  const PartId attribute{Oid(type.id.value()), uint32_t(position + 1)};
  const std::string object = "column " + type.attributes[position].name + " of composite type " +
                             TypeNameOnPath(attribute.object, ddl_.schemas.SearchPath());
  const bool cascade = behavior == WithDependents::kCascade;
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
  Dependents dependents(ddl_, cascade);
  RETURN_IF_ERROR(dependents.AddOfAttribute(attribute, object, tables));
  for (TypeDescriptor& domain : types_) {
    if (domain.default_sql && NamesPart(*domain.default_sql, attribute)) {
      if (cascade)
        return UnsupportedError("DROP ATTRIBUTE … CASCADE where the default of domain " + domain.name + " uses it");
      dependents.Add({"type " + NameOf(domain), object}, domain.id);
    }
    const size_t dropped = std::erase_if(domain.checks, [&](const DomainCheck& check) {
      if (!NamesPart(check.sql, attribute)) return false;
      dependents.Add({"constraint " + check.name, object}, DescriptorId(check.oid));
      return true;
    });
    if (dropped > 0) ++domain.version;
  }
  RETURN_IF_ERROR(dependents.Drop(object, ddl_.result));
  type.attributes[position].dropped = true;
  return OkStatus();
}

Status TypeDdl::CheckMayRetype(const TypeDescriptor& type, size_t position) {
  const PartId attribute{Oid(type.id.value()), uint32_t(position + 1)};
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl_.lookup.ListTables(ddl_.context));
  for (const TablePtr& table : tables) {
    for (const ColumnDescriptor& c : table->columns()) {
      if (table->is_view() || !UsesType(c.type, attribute.object)) continue;
      return {
          Code::kUnimplemented, "0A000",
          "cannot alter type \"" + type.name + "\" because column \"" + table->name() + "." + c.name + "\" uses it"};
    }
  }
  const auto in_use = [&](const std::string& how, const std::string& user) {
    return Status(Code::kUnimplemented, "0A000", "cannot alter type of a column used " + how)
        .WithDetail(user + " depends on column \"" + type.attributes[position].name + "\"");
  };
  Dependents dependents(ddl_, false);
  RETURN_IF_ERROR(dependents.AddOfAttribute(attribute, "", tables));
  if (const std::vector<Dependent> told = dependents.Told(); !told.empty()) {
    const std::string& user = told[0].object;
    if (user.starts_with("view ") || user.starts_with("materialized view "))
      return in_use("by a view or rule", "rule _RETURN on " + user);
    return in_use(user.starts_with("policy ") ? "in a policy definition" : "in a stored expression", user);
  }
  for (TypeDescriptor& domain : types_)
    for (const std::string* const sql : DefinitionsOf(domain))
      if (NamesPart(*sql, attribute)) return in_use("in a stored expression", "type " + NameOf(domain));
  return OkStatus();
}

Status TypeDdl::Apply(const AlterAttributes& action) {
  using Kind = ParsedAlterTable::Kind;
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kComposite));
  size_t next = 0;  // of command_.made.attributes
  for (const ParsedAlterTable::Command& command : action.commands) {
    const auto found = std::find_if(type->attributes.begin(), type->attributes.end(),
                                    [&](const TypeAttribute& a) { return !a.dropped && a.name == command.name; });
    const std::string column = "column \"" + command.name + "\" of relation \"" + type->name + "\"";
    if (command.kind == Kind::kAddColumn) {
      if (found != type->attributes.end()) return {Code::kAlreadyExists, "42701", column + " already exists"};
      RETURN_IF_ERROR(CheckNotMemberOfItself(types_, *type, command_.made.attributes[next].type, NameOf(*type)));
      type->attributes.push_back(command_.made.attributes[next++]);
      continue;
    }
    if (found == type->attributes.end()) {
      if (!command.if_exists) return {Code::kNotFound, "42703", column + " does not exist"};
      ddl_.result.notices.push_back(Skipping("00000", column + " does not exist"));
      continue;
    }
    RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(type->id));
    const auto position = size_t(found - type->attributes.begin());
    if (command.kind == Kind::kDropColumn) {
      RETURN_IF_ERROR(
          DropAttribute(*type, position, command.cascade ? WithDependents::kCascade : WithDependents::kRestrict));
      continue;
    }
    const TypeAttribute& changed = command_.made.attributes[next++];
    RETURN_IF_ERROR(CheckNotMemberOfItself(types_, *type, changed.type, NameOf(*type)));
    RETURN_IF_ERROR(CheckMayRetype(*type, position));
    found->type = changed.type;
    found->typmod = changed.typmod;
  }
  return OkStatus();
}

}  // namespace orrery::sql
