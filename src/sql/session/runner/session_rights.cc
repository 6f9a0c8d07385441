#include "sql/session/runner/session_rights.h"

#include <algorithm>
#include <span>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/error_values.h"

namespace orrery::sql {

namespace {

const Table* TableOf(const CompiledStatement& compiled, DescriptorId id) {
  for (const TableUse& use : compiled.uses)
    if (use.table && use.table->id() == id) return use.table.get();
  return nullptr;
}

}  // namespace

// The first role is a superuser for ever: most statements end their check with that comparison.
Status Session::Rights::Check(const CompiledStatement& compiled) {
  const RoleId role = session_.acting_role();
  // What views need of tables is asked of their owners, whoever reads the view.
  const bool calls = role != kRoleOid && !compiled.functions.empty();
  const bool reads = std::ranges::any_of(
      compiled.privileges, [role](const RequiredPrivilege& need) { return role != kRoleOid || need.acting != 0; });
  if (!calls && !reads) return OkStatus();
  ASSIGN_OR_RETURN(const Access* const known, session_.access());
  const bool is_superuser = known->IsSuperuser(role);
  for (const RequiredPrivilege& need : compiled.privileges) {
    if (need.acting != 0 ? known->IsSuperuser(need.acting) : is_superuser) continue;
    const Table* const table = TableOf(compiled, need.object);
    if (table == nullptr) return InternalError("a statement needs a privilege on a table that it does not use");
    if (!HasRequired(*known, role, *table, need)) return PermissionDenied(KindName(*table), table->name());
  }
  return calls && !is_superuser ? CheckCalls(*known, compiled.functions) : OkStatus();
}

// Whoever runs the statement must have EXECUTE, also where a view calls the function.
Status Session::Rights::CheckCalls(const Access& known, std::span<const Oid> functions) {
  if (known.descriptor().built_ins.empty()) return OkStatus();
  const RoleId role = session_.acting_role();
  for (const Oid oid : functions) {
    if (FunctionPrivileges(known, role, session_.Catalog().database(), oid).held & privilege::kExecute) continue;
    const Function* const function = session_.Functions().FindFunction(oid);
    if (function == nullptr) continue;  // its extension has gone
    return PermissionDenied(function->kind == FunctionKind::kAggregate ? "aggregate" : "function", function->name);
  }
  return OkStatus();
}

// Row security makes plans for one role, and names are looked up in the schemas that a role may use.
bool Session::Rights::Fits(const CompiledStatement& compiled) {
  const RoleId role = planning_role();
  if (!compiled.made_for && (role == kRoleOid || role == 0)) return true;
  const auto known = session_.access();
  if (!known.ok()) return false;
  if (compiled.made_for &&
      (*compiled.made_for != role || compiled.made_with != (*known)->version() || !HasRowSecurityOn())) {
    return false;
  }
  if (role == 0 || (*known)->descriptor().schemas.empty()) return true;
  return std::all_of(compiled.uses.begin(), compiled.uses.end(), [&](const TableUse& use) {
    return !use.table || use.table->descriptor.temporary ||
           (SchemaPrivileges(**known, role, use.table->descriptor.schema).held & privilege::kUsage) != 0;
  });
}

bool Session::Rights::KnowsTypes(const CompiledStatement& compiled) {
  if (!compiled.names_types) return true;
  if (!session_.transaction_.read_at.IsZero()) return false;  // they may have been different then
  if (compiled.made_for && *compiled.made_for != planning_role()) return false;  // this role may lack USAGE on a schema
  const auto known = session_.access();
  return known.ok() && (*known)->version() == compiled.made_with;
}

Status Session::Rights::WithoutHiddenValues(const Status& status, std::span<const RequiredPrivilege> statement) {
  if (!ShowsValues(status)) return status;
  const auto known = session_.access();
  if (!known.ok()) return status.WithDetail("").WithPayload(nullptr);
  return sql::WithoutHiddenValues(status, **known, session_.acting_role(), statement);
}

// A plan for one role stands under the role's own key too: else two that take turns would always plan anew.
PlanKey Session::Rights::KeyOfRole(PlanKey key) const {
  key.settings += '\0' + std::to_string(planning_role());
  return key;
}

CompiledStatementPtr Session::Rights::FindPlan(const PlanKey& key) {
  CompiledStatementPtr found = session_.shared_.plans.Find(key);
  if (found == nullptr || !found->made_for || *found->made_for == planning_role()) return found;
  CompiledStatementPtr own = session_.shared_.plans.Find(KeyOfRole(key));
  return own != nullptr ? own : found;
}

void Session::Rights::KeepPlan(const PlanKey& key, const CompiledStatementPtr& compiled) {
  session_.shared_.plans.Insert(key, compiled);
  if (compiled->made_for) session_.shared_.plans.Insert(KeyOfRole(key), compiled);
}

}  // namespace orrery::sql
