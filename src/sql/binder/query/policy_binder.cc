// Row security, as PostgreSQL's rowsecurity.c combines policies.
#include "sql/binder/query/policy_binder.h"

#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

namespace {

ExprPtr False() { return MakeConstant({oid::kBool}, Datum::Bool(false)); }

}  // namespace

StatusOr<bool> PolicyBinder::Apply(const Table& table) const {
  const BinderOptions& options = context_.options();
  if (!table.descriptor.row_security) return false;
  context_.policies().made_for = options.role;
  const RoleId role = context_.acting_role();
  if (options.role == 0) return false;
  ASSIGN_OR_RETURN(const AccessPtr access, options.catalog.FindAccess(context_.runtime_context()));
  if (!IsUnderRowSecurity(*access, role, table.descriptor)) return false;
  if (options.row_security) return true;
  const Status refused(Code::kPermissionDenied, "42501",
                       "query would be affected by row-level security policy for table \"" + table.name() + "\"");
  if (!IsOwner(*access, role, OwnerOf(table.descriptor))) return refused;
  return refused.WithHint("To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.");
}

// In the policy's own words: nothing of the statement's is to be seen from there.
StatusOr<ExprPtr> PolicyBinder::Condition(const std::string& sql, const TablePtr& table,
                                          std::span<const ColumnId> row) const {
  if (std::find(context_.policies().guarded.begin(), context_.policies().guarded.end(), table->id()) !=
      context_.policies().guarded.end())
    return context_.Error("42P17", "infinite recursion detected in policy for relation \"" + table->name() + "\"");
  ParsedExprPtr parsed;
  std::string alias = table->name();
  if (IsKeptQuery(sql)) {
    ASSIGN_OR_RETURN(const ParsedSelectPtr query, catalog_.StoredQuery(sql));
    parsed = std::move(query->targets[0].expr);
    alias = query->from[0]->alias.name;
  } else {
    ASSIGN_OR_RETURN(parsed, ParseExpression(sql));
  }
  Scope scope = tables_.RowScope(table, alias, row);
  for (ScopeColumn& column : scope.columns) column.mention = 0;
  scope.clause = "policy expressions";
  CteFrame* const ctes = std::exchange(context_.nesting().ctes, nullptr);
  std::vector<const ParsedCte*> hidden = std::exchange(context_.nesting().hidden_ctes, {});
  const bool places = std::exchange(context_.mode().places, false);
  const int outer_joins = std::exchange(context_.nesting().outer_joins, 0);
  QueryNotes* const notes = std::exchange(context_.mode().notes, nullptr);
  std::string schema = std::exchange(context_.policies().schema, table->schema_name);
  context_.policies().guarded.push_back(table->id());
  auto bound = expressions_.Bind(*parsed, scope);
  if (bound.ok()) bound = coercer_.CoerceBool(*bound, "POLICY");
  context_.policies().guarded.pop_back();
  context_.policies().schema = std::move(schema);
  context_.mode().notes = notes;
  context_.nesting().outer_joins = outer_joins;
  context_.mode().places = places;
  context_.nesting().hidden_ctes = std::move(hidden);
  context_.nesting().ctes = ctes;
  return bound;
}

StatusOr<PolicyBinder::Conditions> PolicyBinder::Of(const TablePtr& table, std::span<const ColumnId> row,
                                                    PolicyCommand command, Clause clause) const {
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  std::vector<const PolicyDescriptor*> policies;
  for (const PolicyDescriptor& policy : table->descriptor.policies) {
    const bool for_role =
        policy.roles.empty() || std::any_of(policy.roles.begin(), policy.roles.end(), [&](RoleId role) {
          return role == kEverybody || IsOwner(*access, context_.acting_role(), role);
        });
    if (for_role && (policy.command == PolicyCommand::kAll || policy.command == command)) policies.push_back(&policy);
  }
  std::stable_sort(policies.begin(), policies.end(),
                   [](const PolicyDescriptor* a, const PolicyDescriptor* b) { return a->name < b->name; });
  Conditions out;
  std::vector<ExprPtr> any;
  const auto sql_of = [clause](const PolicyDescriptor* policy) -> const std::string& {
    return clause == Clause::kWithCheck && !policy->with_check_sql.empty() ? policy->with_check_sql : policy->using_sql;
  };
  // Where nothing is permitted nothing is restricted either, and nobody needs the right to read what that would.
  const auto permits = [&](const PolicyDescriptor* policy) { return !policy->restrictive && !sql_of(policy).empty(); };
  if (std::ranges::none_of(policies, permits)) return out;
  const bool permits_all =
      std::ranges::any_of(policies, [&](const auto* policy) { return permits(policy) && sql_of(policy) == "true"; });
  for (const PolicyDescriptor* policy : policies) {
    const std::string& sql = sql_of(policy);
    if (sql.empty()) continue;
    if (permits_all && !policy->restrictive && sql != "true") {  // it is never evaluated, and needs no privileges
      const Requirements::Unused unused(context_.required());
      RETURN_IF_ERROR(Condition(sql, table, row).status());
      continue;
    }
    ASSIGN_OR_RETURN(ExprPtr condition, Condition(sql, table, row));
    if (policy->restrictive) out.restrictive.emplace_back(policy->name, std::move(condition));
    else any.push_back(std::move(condition));
  }
  if (any.size() == 1) out.permissive = std::move(any[0]);
  if (any.size() > 1) {
    auto either = New(Expr::Kind::kOr, {oid::kBool}, -1);
    either->args = std::move(any);
    out.permissive = std::move(either);
  }
  return out;
}

Status PolicyBinder::AddConjuncts(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                                  std::vector<ExprPtr>& out) const {
  ASSIGN_OR_RETURN(Conditions conditions, Of(table, row, command, Clause::kUsing));
  if (!conditions.permissive) {
    out.push_back(MakeGuard(False()));
    return OkStatus();
  }
  for (const auto& [name, condition] : conditions.restrictive) out.push_back(MakeGuard(condition));
  out.push_back(MakeGuard(conditions.permissive));
  return OkStatus();
}

StatusOr<RelationPtr> PolicyBinder::Target(const RelationPtr& scan) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*scan->table));
  if (!apply) return scan;
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = scan->columns;
  filter->inputs = {scan};
  return filter;
}

Status PolicyBinder::Guard(Relation& target, const TablePtr& table, std::span<const ColumnId> row, Use use) const {
  if (target.kind != Relation::Kind::kFilter) return OkStatus();
  std::vector<ExprPtr> conjuncts;
  if (use == Use::kLock || use == Use::kUpdate)
    RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kUpdate, conjuncts));
  if (use == Use::kDelete) RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kDelete, conjuncts));
  const bool changes = use == Use::kUpdate || use == Use::kDelete;
  if (!changes || context_.required().Reads(context_.required().target()))
    RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kSelect, conjuncts));
  target.condition = MakeAnd(std::move(conjuncts));
  return OkStatus();
}

StatusOr<RelationPtr> PolicyBinder::Guarded(const RelationPtr& scan, Use use) const {
  ASSIGN_OR_RETURN(RelationPtr guarded, Target(scan));
  if (guarded == scan) return scan;
  std::vector<ColumnId> row(scan->table->columns().size());
  for (size_t i = 0; i < scan->columns.size(); ++i) row[scan->ordinals[i]] = scan->columns[i].id;
  RETURN_IF_ERROR(Guard(*guarded, scan->table, row, use));
  return guarded;
}

StatusOr<RelationPtr> PolicyBinder::Columns(const TablePtr& table, std::span<const uint32_t> ordinals) const {
  Scope scope;
  ASSIGN_OR_RETURN(const RelationPtr scan, tables_.ScanOf(table, table->name(), 0, scope));
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  for (const uint32_t ordinal : ordinals) {
    const RelationColumn& column = scan->columns[ordinal];
    project->columns.push_back({context_.NewColumn(), column.name, column.type});
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  }
  ASSIGN_OR_RETURN(RelationPtr seen, Guarded(scan, Use::kRead));
  project->inputs = {std::move(seen)};
  return project;
}

Status PolicyBinder::AddChecksOf(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                                 Clause clause, CheckKind kind, std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(Conditions conditions, Of(table, row, command, clause));
  out.push_back({conditions.permissive ? conditions.permissive : False(), "", kind});
  if (!conditions.permissive) return OkStatus();
  for (auto& [name, condition] : conditions.restrictive) out.push_back({std::move(condition), name, kind});
  return OkStatus();
}

// A row that the statement has to read, for RETURNING say, must be one that the role may see.
Status PolicyBinder::AddChecks(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                               bool may_conflict, std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  if (!apply) return OkStatus();
  const bool reads = context_.required().Reads(context_.required().target());
  const CheckKind kind = command == PolicyCommand::kInsert ? CheckKind::kInserted : CheckKind::kUpdated;
  RETURN_IF_ERROR(AddChecksOf(table, row, command, Clause::kWithCheck, kind, out));
  if (reads) RETURN_IF_ERROR(AddChecksOf(table, row, PolicyCommand::kSelect, Clause::kUsing, kind, out));
  if (!may_conflict) return OkStatus();
  RETURN_IF_ERROR(AddChecksOf(table, row, PolicyCommand::kUpdate, Clause::kUsing, CheckKind::kExisting, out));
  if (reads) {
    RETURN_IF_ERROR(AddChecksOf(table, row, PolicyCommand::kSelect, Clause::kUsing, CheckKind::kExisting, out));
  }
  RETURN_IF_ERROR(AddChecksOf(table, row, PolicyCommand::kUpdate, Clause::kWithCheck, CheckKind::kUpdated, out));
  return reads ? AddChecksOf(table, row, PolicyCommand::kSelect, Clause::kUsing, CheckKind::kUpdated, out) : OkStatus();
}

Status PolicyBinder::AddMatched(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                                std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  return apply ? AddChecksOf(table, row, command, Clause::kUsing, CheckKind::kMatched, out) : OkStatus();
}

Status PolicyBinder::AddUnmatched(const TablePtr& table, std::span<const ColumnId> row,
                                  std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  if (!apply) return OkStatus();
  return AddChecksOf(table, row, PolicyCommand::kInsert, Clause::kWithCheck, CheckKind::kInserted, out);
}

}  // namespace orrery::sql
