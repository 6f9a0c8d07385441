// Row security, as PostgreSQL's rowsecurity.c combines policies.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/parser/parsed_grants.h"
#include "sql/binder/query/policy_binder.h"
#include "sql/binder/query/query_notes.h"
#include "sql/binder/schema_binder.h"

namespace orrery::sql {

namespace {

ExprPtr False() { return MakeConstant({oid::kBool}, Datum::Bool(false)); }

}  // namespace

StatusOr<bool> StatementBinder::Policies::Apply(const Table& table) const {
  const BinderOptions& options = binder_.options_;
  if (!table.descriptor.row_security) return false;
  binder_.policies_.made_for = options.role;
  const RoleId role = binder_.acting_role();
  if (options.role == 0) return false;
  ASSIGN_OR_RETURN(const AccessPtr access, options.catalog.FindAccess(binder_.context_));
  if (!IsUnderRowSecurity(*access, role, table.descriptor)) return false;
  if (options.row_security) return true;
  const Status refused(Code::kPermissionDenied, "42501",
                       "query would be affected by row-level security policy for table \"" + table.name() + "\"");
  if (!IsOwner(*access, role, OwnerOf(table.descriptor))) return refused;
  return refused.WithHint("To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.");
}

// In the policy's own words: nothing of the statement's is to be seen from there.
StatusOr<ExprPtr> StatementBinder::Policies::Condition(const std::string& sql, const TablePtr& table,
                                                       std::span<const ColumnId> row) const {
  StatementBinder& b = binder_;
  if (std::find(b.policies_.guarded.begin(), b.policies_.guarded.end(), table->id()) != b.policies_.guarded.end())
    return b.Error("42P17", "infinite recursion detected in policy for relation \"" + table->name() + "\"");
  ParsedExprPtr parsed;
  std::string alias = table->name();
  if (IsKeptQuery(sql)) {
    ASSIGN_OR_RETURN(const ParsedSelectPtr query, b.StoredQuery(sql));
    parsed = std::move(query->targets[0].expr);
    alias = query->from[0]->alias.name;
  } else {
    ASSIGN_OR_RETURN(parsed, ParseExpression(sql));
  }
  Scope scope = b.RowScope(table, alias, row);
  for (ScopeColumn& column : scope.columns) column.mention = 0;
  scope.clause = "policy expressions";
  CteFrame* const ctes = std::exchange(b.ctes_, nullptr);
  std::vector<const ParsedCte*> hidden = std::exchange(b.hidden_ctes_, {});
  const bool places = std::exchange(b.places_, false);
  const int outer_joins = std::exchange(b.outer_joins_, 0);
  QueryNotes* const notes = std::exchange(b.notes_, nullptr);
  std::string schema = std::exchange(b.policies_.schema, table->schema_name);
  b.policies_.guarded.push_back(table->id());
  auto bound = b.Bind(*parsed, scope);
  if (bound.ok()) bound = b.CoerceBool(*bound, "POLICY");
  b.policies_.guarded.pop_back();
  b.policies_.schema = std::move(schema);
  b.notes_ = notes;
  b.outer_joins_ = outer_joins;
  b.places_ = places;
  b.hidden_ctes_ = std::move(hidden);
  b.ctes_ = ctes;
  return bound;
}

StatusOr<StatementBinder::Policies::Conditions> StatementBinder::Policies::Of(const TablePtr& table,
                                                                              std::span<const ColumnId> row,
                                                                              PolicyCommand command,
                                                                              Clause clause) const {
  ASSIGN_OR_RETURN(const AccessPtr access, binder_.options_.catalog.FindAccess(binder_.context_));
  std::vector<const PolicyDescriptor*> policies;
  for (const PolicyDescriptor& policy : table->descriptor.policies) {
    const bool for_role =
        policy.roles.empty() || std::any_of(policy.roles.begin(), policy.roles.end(), [&](RoleId role) {
          return role == kEverybody || IsOwner(*access, binder_.acting_role(), role);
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
  for (const PolicyDescriptor* policy : policies) {
    const std::string& sql = sql_of(policy);
    if (sql.empty()) continue;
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

Status StatementBinder::Policies::AddConjuncts(const TablePtr& table, std::span<const ColumnId> row,
                                               PolicyCommand command, std::vector<ExprPtr>& out) const {
  ASSIGN_OR_RETURN(Conditions conditions, Of(table, row, command, Clause::kUsing));
  if (!conditions.permissive) {
    out.push_back(MakeGuard(False()));
    return OkStatus();
  }
  for (const auto& [name, condition] : conditions.restrictive) out.push_back(MakeGuard(condition));
  out.push_back(MakeGuard(conditions.permissive));
  return OkStatus();
}

StatusOr<RelationPtr> StatementBinder::Policies::Target(const RelationPtr& scan) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*scan->table));
  if (!apply) return scan;
  auto filter = std::make_shared<Relation>();
  filter->kind = Relation::Kind::kFilter;
  filter->columns = scan->columns;
  filter->inputs = {scan};
  return filter;
}

Status StatementBinder::Policies::Guard(Relation& target, const TablePtr& table, std::span<const ColumnId> row,
                                        Use use) const {
  if (target.kind != Relation::Kind::kFilter) return OkStatus();
  std::vector<ExprPtr> conjuncts;
  if (use == Use::kLock || use == Use::kUpdate)
    RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kUpdate, conjuncts));
  if (use == Use::kDelete) RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kDelete, conjuncts));
  const bool changes = use == Use::kUpdate || use == Use::kDelete;
  if (!changes || binder_.required_.Reads(binder_.required_.target()))
    RETURN_IF_ERROR(AddConjuncts(table, row, PolicyCommand::kSelect, conjuncts));
  target.condition = MakeAnd(std::move(conjuncts));
  return OkStatus();
}

StatusOr<RelationPtr> StatementBinder::Policies::Guarded(const RelationPtr& scan, Use use) const {
  ASSIGN_OR_RETURN(RelationPtr guarded, Target(scan));
  if (guarded == scan) return scan;
  std::vector<ColumnId> row(scan->table->columns().size());
  for (size_t i = 0; i < scan->columns.size(); ++i) row[scan->ordinals[i]] = scan->columns[i].id;
  RETURN_IF_ERROR(Guard(*guarded, scan->table, row, use));
  return guarded;
}

StatusOr<RelationPtr> StatementBinder::Policies::Columns(const TablePtr& table,
                                                         std::span<const uint32_t> ordinals) const {
  Scope scope;
  ASSIGN_OR_RETURN(const RelationPtr scan, binder_.ScanOf(table, table->name(), 0, scope));
  auto project = std::make_shared<Relation>();
  project->kind = Relation::Kind::kProject;
  for (const uint32_t ordinal : ordinals) {
    const RelationColumn& column = scan->columns[ordinal];
    project->columns.push_back({binder_.NewColumn(), column.name, column.type});
    project->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  }
  ASSIGN_OR_RETURN(RelationPtr seen, Guarded(scan, Use::kRead));
  project->inputs = {std::move(seen)};
  return project;
}

Status StatementBinder::Policies::AddChecksOf(const TablePtr& table, std::span<const ColumnId> row,
                                              PolicyCommand command, Clause clause, CheckKind kind,
                                              std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(Conditions conditions, Of(table, row, command, clause));
  out.push_back({conditions.permissive ? conditions.permissive : False(), "", kind});
  if (!conditions.permissive) return OkStatus();
  for (auto& [name, condition] : conditions.restrictive) out.push_back({std::move(condition), name, kind});
  return OkStatus();
}

// A row that the statement has to read, for RETURNING say, must be one that the role may see.
Status StatementBinder::Policies::AddChecks(const TablePtr& table, std::span<const ColumnId> row, PolicyCommand command,
                                            bool may_conflict, std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  if (!apply) return OkStatus();
  const bool reads = binder_.required_.Reads(binder_.required_.target());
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

Status StatementBinder::Policies::AddMatched(const TablePtr& table, std::span<const ColumnId> row,
                                             PolicyCommand command, std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  return apply ? AddChecksOf(table, row, command, Clause::kUsing, CheckKind::kMatched, out) : OkStatus();
}

Status StatementBinder::Policies::AddUnmatched(const TablePtr& table, std::span<const ColumnId> row,
                                               std::vector<BoundCheck>& out) const {
  ASSIGN_OR_RETURN(const bool apply, Apply(*table));
  if (!apply) return OkStatus();
  return AddChecksOf(table, row, PolicyCommand::kInsert, Clause::kWithCheck, CheckKind::kInserted, out);
}

// ---- CREATE POLICY

// In the binder's words where it has some: a subquery stays as it was written.
StatusOr<std::string> SchemaBinder::PolicySql(const ParsedExprPtr& condition, const std::string& written,
                                              const TablePtr& table) {
  if (!condition) return std::string();
  std::vector<ColumnId> row;
  for (size_t i = 0; i < table->columns().size(); ++i) row.push_back(NewColumn());
  Scope scope = RowScope(table, table->name(), row);
  scope.clause = "policy expressions";
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*condition, scope));
  ASSIGN_OR_RETURN(const ExprPtr test, CoerceBool(bound, "POLICY"));
  if (!HasSubquery(*test)) return StoredSql(test);
  // Kept as a view's query is, with its relations by id: no reader's search path may choose others.
  ASSIGN_OR_RETURN(ParsedExprPtr again, ParseExpression(written));
  QueryNotes notes;
  notes_ = &notes;
  const bool places = std::exchange(places_, false);
  const auto noted = Bind(*again, scope);
  notes_ = nullptr;
  places_ = places;
  RETURN_IF_ERROR(noted.status());
  RETURN_IF_ERROR(notes.WriteInto(again));
  const std::string from = QuoteIdentifier(kRelationsById) + "." + QuoteIdentifier(ToString(table->id()));
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ParseQuery("SELECT 1 FROM " + from));
  query->targets[0].expr = std::move(again);
  query->from[0]->alias.name = table->name();
  ASSIGN_OR_RETURN(std::string kept, WriteStoredQuery(*query, LookupIn(context_, options_.catalog), QueryForm::kIds));
  // What cannot be read again is refused now, and not with each statement on the table.
  const auto read = StoredQuery(kept);
  views_.emplace_back();  // for relations by id
  const bool is_sound = IsKeptQuery(kept) && read.ok() && Bind(*(*read)->targets[0].expr, scope).ok();
  views_.pop_back();
  if (!is_sound) return UnsupportedError("a part of this subquery in a policy");
  return kept;
}

StatusOr<BoundNode> SchemaBinder::Grants(const GrantStatementPtr& statement) {
  if (const auto* const grant = std::get_if<GrantPrivileges>(&statement->what)) {
    GrantPrivileges bound = *grant;
    RETURN_IF_ERROR(FindGranted(bound));
    return BoundNode(
        BoundDdl{std::make_shared<const GrantStatement>(GrantStatement{statement->command, std::move(bound)}), {}});
  }
  const auto* const policy = std::get_if<ChangePolicy>(&statement->what);
  if (!policy || (!policy->using_condition && !policy->with_check)) return BoundNode(BoundDdl{statement, {}});
  folds_ = false;
  ASSIGN_OR_RETURN(const TableUse use, options_.catalog.FindTable(context_, policy->table.schema, policy->table.name));
  if (!use.table || use.table->virtual_table) return BoundNode(BoundDdl{statement, {}});  // the catalog has the error
  ChangePolicy checked{.creates = policy->creates,
                       .name = policy->name,
                       .table = policy->table,
                       .policy_command = policy->policy_command,
                       .permissive = policy->permissive,
                       .roles = policy->roles};
  ASSIGN_OR_RETURN(checked.using_sql, PolicySql(policy->using_condition, policy->using_sql, use.table));
  ASSIGN_OR_RETURN(checked.with_check_sql, PolicySql(policy->with_check, policy->with_check_sql, use.table));
  auto bound = std::make_shared<const GrantStatement>(GrantStatement{statement->command, std::move(checked)});
  return BoundNode(BoundDdl{std::move(bound), {}});
}

}  // namespace orrery::sql
