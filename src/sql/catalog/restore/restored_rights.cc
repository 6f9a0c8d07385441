#include "sql/catalog/restore/restored_rights.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/granted_columns.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {

namespace {

std::vector<std::string_view> ExpressionsOf(const TableDescriptor& table) {
  std::vector<std::string_view> out;
  for (const ColumnDescriptor& column : table.columns)
    if (column.default_sql) out.emplace_back(*column.default_sql);
  for (const CheckDescriptor& check : table.checks) out.emplace_back(check.sql);
  for (const IndexDescriptor& index : table.indexes) {
    out.emplace_back(index.predicate_sql);
    for (const IndexPart& part : index.parts) out.emplace_back(part.expression_sql);
  }
  for (const PolicyDescriptor& policy : table.policies) {
    out.emplace_back(policy.using_sql);
    out.emplace_back(policy.with_check_sql);
  }
  for (const RuleDescriptor& rule : table.rules) {
    out.emplace_back(rule.condition_sql);
    for (const RuleCommand& command : rule.commands) out.emplace_back(command.sql);
  }
  for (const IndexPart& part : table.partition_key) out.emplace_back(part.expression_sql);
  out.emplace_back(table.view.query_sql);
  return out;
}

// What values of the type depend on, whatever it is called and whoever has it.
std::string MeaningOf(TypeDescriptor type) {
  type.name.clear();
  type.array_name.clear();
  type.schema = {};
  type.owner = 0;
  type.grants.reset();
  type.version = 1;
  type.relation = {};
  return wire::Encode(type);
}

// Labels may have come since: those of before have kept their places.
bool HasLabelsOf(const TypeDescriptor& now, const TypeDescriptor& before) {
  return std::all_of(before.labels.begin(), before.labels.end(), [&](const EnumLabel& old) {
    return std::any_of(now.labels.begin(), now.labels.end(),
                       [&](const EnumLabel& label) { return label.order == old.order && label.name == old.name; });
  });
}

}  // namespace

// ---- types

Status RestoredRights::CheckType(const TypeDescriptor& type) const {
  const TypeDescriptor* const now = now_->FindType(type.id);
  if (now == nullptr) {
    return Status(Code::kNotFound, "42704", "type \"" + type.name + "\", which the table uses, is not here")
        .WithHint("A table comes back where its types are. A new cluster can have the whole backup.");
  }
  const bool is_same = type.kind == UserTypeKind::kEnum ? now->kind == type.kind && HasLabelsOf(*now, type)
                                                        : MeaningOf(*now) == MeaningOf(type);
  if (is_same) return OkStatus();
  return {Code::kFailedPrecondition, "55000",
          "type \"" + type.name + "\", which the table uses, has changed since the backup"};
}

Status RestoredRights::CheckTypes(const TableDescriptor& table) const {
  for (const CollationDescriptor& old : backup_.access->descriptor().collations) {
    const auto is_same = [&](const CollationDescriptor& now) { return now.id == old.id && now.locale == old.locale; };
    const auto names_it = [&](std::string_view sql) { return NamesCollation(sql, Oid(old.id.value())); };
    if (std::ranges::any_of(now_->descriptor().collations, is_same)) continue;
    if (std::ranges::any_of(ExpressionsOf(table), names_it)) {
      return Status(Code::kNotFound, "42704", "collation \"" + old.name + "\", which the table uses, does not exist")
          .WithHint("Restore the whole backup into a new cluster.");
    }
  }
  std::set<DescriptorId> used;
  std::vector<DescriptorId> open;  // of those, not looked at yet
  const auto use = [&](DescriptorId type) {
    if (used.insert(type).second) open.push_back(type);
  };
  const auto note = [&](uint32_t type) {
    for (const TypeDescriptor& made : backup_.access->types())
      if (made.id.value() == type || made.array.value() == type) use(made.id);
  };
  for (const ColumnDescriptor& column : table.columns) note(column.type);
  for (const TypeDescriptor& made : backup_.access->types()) {  // as stored expressions name it
    const std::string id = "\"" + ToString(made.id) + "\"";
    for (const std::string_view sql : ExpressionsOf(table))
      if (sql.find(id) != std::string_view::npos) use(made.id);
  }
  while (!open.empty()) {
    const TypeDescriptor& type = *backup_.access->FindType(open.back());
    open.pop_back();
    RETURN_IF_ERROR(CheckType(type));
    note(type.base);
    for (const TypeAttribute& attribute : type.attributes) note(attribute.type);
  }
  return OkStatus();
}

// ---- roles

std::optional<RoleId> RestoredRights::RoleNow(RoleId old) {
  if (old == kEverybody) return old;
  const auto [known, is_new] = roles_.try_emplace(old);
  if (!is_new) return known->second;
  const std::string name = backup_.access->NameOf(old);
  if (const RoleDescriptor* const role = now_->Find(name)) {
    known->second = role->id;
  } else if (owners_.contains(old)) {
    known->second = self_;
    Note("owner " + name + ": there is no such role, " + now_->NameOf(self_) + " takes its place");
  } else {
    Note("rights of role " + name + ": there is no such role");
  }
  return known->second;
}

void RestoredRights::SettleGrants(std::optional<Grants>& grants) {
  if (!grants) return;
  std::vector<Grant> list;
  for (Grant grant : grants->list) {
    const std::optional<RoleId> grantee = RoleNow(grant.grantee);
    const std::optional<RoleId> grantor = RoleNow(grant.grantor);
    if (!grantee || !grantor) continue;
    grant.grantee = *grantee;
    grant.grantor = *grantor;
    list.push_back(grant);
  }
  grants->list = std::move(list);
}

void RestoredRights::SettlePolicies(std::vector<PolicyDescriptor>& policies) {
  std::vector<PolicyDescriptor> out;
  for (PolicyDescriptor& policy : policies) {
    std::vector<RoleId> roles;
    for (const RoleId old : policy.roles)
      if (const std::optional<RoleId> role = RoleNow(old)) roles.push_back(*role);
    // Without any role it would be for everybody.
    if (roles.empty() && !policy.roles.empty()) {
      Note("policy " + policy.name + ": none of its roles is here");
      continue;
    }
    policy.roles = std::move(roles);
    out.push_back(std::move(policy));
  }
  policies = std::move(out);
}

// A view or rule acts with its owner's privileges. Those of a substitute must not be lent to the former grantees.
void RestoredRights::Settle(TableDescriptor& relation) {
  if (!Exists(OwnerOf(relation)) && (relation.kind == RelationKind::kView || !relation.rules.empty())) {
    bool had_grants = std::exchange(relation.grants, std::nullopt).has_value();
    for (ColumnDescriptor* const column : GrantableColumns(relation))
      had_grants |= std::exchange(column->grants, std::nullopt).has_value();
    if (had_grants) Note("privileges on " + relation.name + ": they would lend those of its new owner");
  }
  relation.owner = OwnerNow(OwnerOf(relation));
  SettleGrants(relation.grants);
  for (ColumnDescriptor* const column : GrantableColumns(relation)) SettleGrants(column->grants);
  SettlePolicies(relation.policies);
}

RoutineDescriptor RestoredRights::WithoutMissingDefiner(RoutineDescriptor routine) {
  if (!routine.security_definer || Exists(routine.owner == 0 ? kRoleOid : routine.owner)) return routine;
  routine.security_definer = false;
  Note("SECURITY DEFINER of routine " + routine.name + ": it would lend the privileges of its new owner");
  return routine;
}

}  // namespace orrery::sql
