#include "sql/session/runner/privilege_checker.h"

#include <algorithm>
#include <span>

#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/exec/error_values.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_state.h"
#include "sql/session/transaction/current_transaction.h"

namespace orrery::sql {

namespace {

const Table* TableOf(const CompiledStatement& compiled, DescriptorId id) {
  for (const TableUse& use : compiled.uses)
    if (use.table && use.table->id() == id) return use.table.get();
  return nullptr;
}

// Deletions remain possible, with the actions of their foreign keys.
Status CheckStorageQuotas(SessionState& state, const CompiledStatement& compiled) {
  if (state.is_node) return OkStatus();
  const bool has_code = compiled.routines.runs_routines() || !compiled.before.empty() || !compiled.after.empty();
  if (state.is_removing != nullptr && *state.is_removing && state.IsTranslated() && !has_code) return OkStatus();
  for (const RequiredPrivilege& need : compiled.privileges) {
    const bool may_update = need.any_column || state.frames.top().is_server();  // FOR UPDATE assigns no column
    if ((need.needed & privilege::kInsert) == 0 && (may_update || (need.needed & privilege::kUpdate) == 0)) continue;
    if (const Table* const table = TableOf(compiled, need.object))
      RETURN_IF_ERROR(state.shared.teams->CheckStorage(OwnerOf(table->descriptor), state.slot->database()));
  }
  return OkStatus();
}

}  // namespace

RoleId PrivilegeChecker::planning_role() const { return state_.frames.top().is_server() ? 0 : roles_.acting(); }

bool PrivilegeChecker::HasRowSecurityOn() const { return state_.settings.Get("row_security") != "off"; }

// The bootstrap role is always a superuser, so one comparison settles most statements.
Status PrivilegeChecker::Check(const CompiledStatement& compiled) {
  if (state_.shared.teams->has_storage_quotas()) RETURN_IF_ERROR(CheckStorageQuotas(state_, compiled));
  const RoleId role = roles_.acting();
  // Privileges on the tables of a view are checked against the view's owner.
  const bool calls = role != kRoleOid && !compiled.functions.empty();
  const bool reads = std::ranges::any_of(
      compiled.privileges, [role](const RequiredPrivilege& need) { return role != kRoleOid || need.acting != 0; });
  if (!calls && !reads) return OkStatus();
  ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
  const bool is_superuser = known->IsSuperuser(role);
  for (const RequiredPrivilege& need : compiled.privileges) {
    if (need.acting != 0 ? known->IsSuperuser(need.acting) : is_superuser) continue;
    const Table* const table = TableOf(compiled, need.object);
    if (table == nullptr) return InternalError("a statement needs a privilege on a table that it does not use");
    if (!HasRequired(*known, role, *table, need)) return PermissionDenied(KindName(*table), table->name());
  }
  return calls && !is_superuser ? CheckCalls(*known, compiled.functions) : OkStatus();
}

Status PrivilegeChecker::CheckAction(const CompiledStatement& compiled) {
  const AccessPtr known = roles_.known();
  if (!compiled.routines.rules.is_replica.has_value())  // without rules, it uses no other table
    return state_.IsSuperuser() ? OkStatus() : CheckCalls(*known, compiled.functions);
  RETURN_IF_ERROR(Check(compiled));
  for (const RequiredPrivilege& need : compiled.privileges) {
    const Table* const table = TableOf(compiled, need.object);
    if (table == nullptr || table->id() == compiled.uses[0].table->id()) continue;
    if (IsUnderRowSecurity(*known, need.acting != 0 ? need.acting : roles_.acting(), table->descriptor))
      return UnsupportedError("row security in a rule that the action of a foreign key fires");
  }
  return OkStatus();
}

// The role that runs the statement needs EXECUTE, even if a view calls the function.
Status PrivilegeChecker::CheckCalls(const Access& known, std::span<const Oid> functions) {
  if (known.descriptor().built_ins.empty() && !known.descriptor().routines) return OkStatus();
  const RoleId role = roles_.acting();
  for (const Oid oid : functions) {
    if (FunctionPrivileges(known, role, catalog_.Get().database(), oid).held & privilege::kExecute) continue;
    if (const RoutinePtr routine = FindRoutine(known, oid))
      return PermissionDenied(RoutineKindName(routine->kind), routine->name);
    const Function* const function = catalog_.Functions().FindFunction(oid);
    if (function == nullptr) continue;  // its extension was dropped
    return PermissionDenied(function->kind == FunctionKind::kAggregate ? "aggregate" : "function", function->name);
  }
  return OkStatus();
}

// Row security makes a plan specific to one role, and name lookup depends on the role's schema privileges.
bool PrivilegeChecker::Fits(const CompiledStatement& compiled) {
  const RoleId role = planning_role();
  if (!compiled.made_for && (role == kRoleOid || role == 0)) return true;
  const auto known = roles_.Find();
  if (!known.ok()) return false;
  if (compiled.made_for &&
      (*compiled.made_for != role || compiled.made_with != (*known)->version() || !HasRowSecurityOn())) {
    return false;
  }
  if (role == 0 || (*known)->descriptor().schemas.empty()) return true;
  for (size_t i = 0; i < compiled.uses.size(); i += compiled.uses[i].group_size()) {
    const TableUse& use = compiled.uses[i];
    if (!use.table || use.group || use.table->descriptor.temporary) continue;  // descendants are not found by name
    if ((SchemaPrivileges(**known, role, use.table->descriptor.schema).held & privilege::kUsage) == 0) return false;
  }
  return true;
}

bool PrivilegeChecker::KnowsTypes(const CompiledStatement& compiled) {
  if (!compiled.names_types) return true;
  if (!transaction_.read_at.IsZero()) return false;                              // they may have been different then
  if (compiled.made_for && *compiled.made_for != planning_role()) return false;  // this role may lack USAGE on a schema
  const auto known = roles_.Find();
  return known.ok() && (*known)->version() == compiled.made_with;
}

Status PrivilegeChecker::WithoutHiddenValues(const Status& status, std::span<const RequiredPrivilege> statement) {
  if (!ShowsValues(status)) return status;
  const auto known = roles_.Find();
  if (!known.ok()) return status.WithDetail("").WithPayload(nullptr);
  return sql::WithoutHiddenValues(status, **known, roles_.acting(), statement);
}

}  // namespace orrery::sql
