// ALTER TYPE … ADD, DROP and ALTER ATTRIBUTE. Values in tables stay as they are: what they lack is NULL, and an
// attribute that was dropped keeps its place.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/type_names.h"
#include "sql/catalog/type_changes.h"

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

Status CatalogTxnImpl::TypeChanges::Apply(const AlterAttributes& action) {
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
      result_.notices.push_back(Skipping("00000", column + " does not exist"));
      continue;
    }
    if (command.kind == Kind::kDropColumn) {
      found->dropped = true;
      continue;
    }
    const TypeAttribute& changed = command_.made.attributes[next++];
    RETURN_IF_ERROR(CheckNotMemberOfItself(types_, *type, changed.type, NameOf(*type)));
    const Oid oid = Oid(type->id.value());
    ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, txn_.ListTables(context_));
    for (const TablePtr& table : tables) {
      for (const ColumnDescriptor& c : table->columns()) {
        if (!UsesType(c.type, oid)) continue;
        return {
            Code::kUnimplemented, "0A000",
            "cannot alter type \"" + type->name + "\" because column \"" + table->name() + "." + c.name + "\" uses it"};
      }
    }
    found->type = changed.type;
    found->typmod = changed.typmod;
  }
  return OkStatus();
}

}  // namespace orrery::sql
