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
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/relation_names.h"
#include "sql/catalog/ddl/composite_users.h"
#include "sql/catalog/ddl/latest_tables.h"
#include "sql/catalog/ddl/type_ddl.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/access_writer.h"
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

Status CheckNoKeyUses(const DdlContext& ddl, const TypeDescriptor& type) {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, TablesKeyedBy(ddl, type));
  return tables.empty() ? OkStatus() : KeyUsesType(*tables[0], type);
}

}  // namespace

// As in PostgreSQL, these come before the statement's other actions. Each publishes its changes.
Status TypeDdl::DropAttributes(const AlterAttributes& action) {
  for (const ParsedAlterTable::Command& command : action.commands) {
    if (command.kind != ParsedAlterTable::Kind::kDropColumn) continue;
    ASSIGN_OR_RETURN(const TypeDescriptor* const type, TargetOf(UserTypeKind::kComposite));
    const auto found = std::ranges::find_if(
        type->attributes, [&](const TypeAttribute& a) { return !a.dropped && a.name == command.name; });
    if (found == type->attributes.end()) {
      const std::string message = "column \"" + command.name + "\" of relation \"" + type->name + "\" does not exist";
      if (!command.if_exists) return {Code::kNotFound, "42703", message};
      ddl_.NoteSkipped("00000", message);
      continue;
    }
    const ObjectAddress attribute(ObjectClass::kAttribute, type->id, size_t(found - type->attributes.begin()) + 1);
    RETURN_IF_ERROR(DropObjects(ddl_, {{attribute}, command.cascade}));
    ASSIGN_OR_RETURN(access_, AccessWriter(ddl_).FindAccessForChange());
    types_ = access_->types();
  }
  return OkStatus();
}

Status TypeDdl::CheckMayRetype(const TypeDescriptor& type, size_t position) {
  const PartId attribute{Oid(type.id.value()), uint32_t(position + 1)};
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, LatestTablesOfDatabase(ddl_));
  for (const TablePtr& table : tables) {
    for (const ColumnDescriptor& c : table->columns()) {
      if (table->is_view() || !UsesType(c.type, attribute.object)) continue;
      return {
          Code::kUnimplemented, "0A000",
          "cannot alter type \"" + type.name + "\" because column \"" + table->name() + "." + c.name + "\" uses it"};
    }
  }
  return CheckTypeMayChange(ddl_, {ObjectClass::kAttribute, type.id, attribute.number}, type.attributes[position].name,
                            nullptr);
}

Status TypeDdl::Apply(const AlterAttributes& action) {
  using Kind = ParsedAlterTable::Kind;
  ASSIGN_OR_RETURN(const TypeDescriptor* const before, TargetOf(UserTypeKind::kComposite));
  const bool cascade = std::ranges::all_of(action.commands, &ParsedAlterTable::Command::cascade);
  RETURN_IF_ERROR(CheckHasNoTypedTable(ddl_, *before, cascade));
  RETURN_IF_ERROR(DropAttributes(action));
  ASSIGN_OR_RETURN(TypeDescriptor* const type, TargetOf(UserTypeKind::kComposite));
  size_t next = 0;  // of command_.made.attributes
  for (const ParsedAlterTable::Command& command : action.commands) {
    if (command.kind == Kind::kDropColumn) continue;
    const auto found = std::find_if(type->attributes.begin(), type->attributes.end(),
                                    [&](const TypeAttribute& a) { return !a.dropped && a.name == command.name; });
    const std::string column = "column \"" + command.name + "\" of relation \"" + type->name + "\"";
    if (command.kind == Kind::kAddColumn) {
      if (found != type->attributes.end()) return {Code::kAlreadyExists, "42701", column + " already exists"};
      RETURN_IF_ERROR(CheckNotMemberOfItself(types_, *type, command_.made.attributes[next].type, NameOf(*type)));
      const TypeAttribute& added = command_.made.attributes[next];
      if (!IsIndexedType(added.type) || NondeterministicCollation(added.collation) != 0)
        RETURN_IF_ERROR(CheckNoKeyUses(ddl_, *type));
      type->attributes.push_back(command_.made.attributes[next++]);
      continue;
    }
    if (found == type->attributes.end()) return {Code::kNotFound, "42703", column + " does not exist"};
    RETURN_IF_ERROR(DependencyLocks(ddl_).Exclude(type->id));
    const auto position = size_t(found - type->attributes.begin());
    const TypeAttribute& changed = command_.made.attributes[next++];
    RETURN_IF_ERROR(CheckNotMemberOfItself(types_, *type, changed.type, NameOf(*type)));
    RETURN_IF_ERROR(CheckMayRetype(*type, position));
    RETURN_IF_ERROR(CheckNoKeyUses(ddl_, *type));
    found->type = changed.type;
    found->typmod = changed.typmod;
    found->collation = changed.collation;
  }
  return OkStatus();
}

}  // namespace orrery::sql
