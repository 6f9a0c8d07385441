#include "sql/session/commands/utility_runner.h"

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/routine_commands.h"
#include "orrery/sql/catalog/ddl/type_commands.h"
#include "orrery/sql/catalog/ddl/view_commands.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parsed_sessions.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parsed_types.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/extension_types.h"
#include "sql/session/commands/absent_objects.h"
#include "sql/session/commands/extension_commands.h"
#include "sql/session/commands/trigger_commands.h"
#include "sql/session/portals/cursor_runner.h"
#include "sql/session/portals/portal.h"
#include "sql/session/portals/portal_set.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/statement_compiler.h"
#include "sql/session/runner/statement_runner.h"
#include "sql/session/session_catalog.h"
#include "sql/session/session_locks.h"
#include "sql/session/session_names.h"
#include "sql/session/session_notifications.h"
#include "sql/session/session_roles.h"
#include "sql/session/session_sequences.h"
#include "sql/session/session_state.h"
#include "sql/session/settings/setting_commands.h"
#include "sql/session/stats/session_statistics.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/current_transaction.h"
#include "sql/session/transaction/transaction_controller.h"
#include "sql/session/transaction/two_phase_commit.h"

namespace orrery::sql {

namespace {

// The partitions' copies of a key have other names.
void AddWithPartitions(const std::vector<TablePtr>& tables, DeferredKeys::Mode mode,
                       std::vector<DeferredKeys::Mode>& out) {
  out.push_back(mode);
  for (const TablePtr& table : tables) {
    for (const IndexDescriptor& index : table->descriptor.indexes) {
      if (index.marks.parent != mode.key) continue;
      if (table->descriptor.is_partitioned()) AddWithPartitions(tables, {index.id, mode.deferred}, out);
      else out.push_back({index.id, mode.deferred});
    }
  }
}

bool ChangesSessionObjects(const ParsedNode& node) {
  if (const auto* const statement = std::get_if<SessionStatementPtr>(&node))
    return std::holds_alternative<Listen>((*statement)->action) ||
           std::holds_alternative<Unlisten>((*statement)->action);
  return std::holds_alternative<ParsedPrepare>(node) || std::holds_alternative<ParsedDeallocate>(node) ||
         std::holds_alternative<ParsedDiscard>(node) || std::holds_alternative<ParsedClose>(node);
}

// As in PostgreSQL, any one of these privileges is sufficient.
Privileges NeededFor(TableLockMode mode, Dialect dialect) {
  Privileges changes = privilege::kUpdate | privilege::kDelete | privilege::kTruncate;
  if (dialect == Dialect::k17) {
    changes |= privilege::kMaintain;
    if (mode <= TableLockMode::kRowExclusive) changes |= privilege::kInsert;
    return mode == TableLockMode::kAccessShare ? changes | privilege::kSelect : changes;
  }
  if (mode == TableLockMode::kAccessShare) return privilege::kSelect;
  return mode == TableLockMode::kRowExclusive ? changes | privilege::kInsert : changes;
}

}  // namespace

StatusOr<Progress> UtilityRunner::RunUtility(const CompiledStatement& compiled, std::span<const Datum> parameters,
                                             Commit commit, ResultSink& sink) {
  const ParsedNode& node = compiled.parsed->node;
  std::string tag(compiled.command);
  if (ChangesSessionObjects(node)) RETURN_IF_ERROR(state_.CheckUnrestricted("execute " + tag));
  Status status;
  if (const auto* t = std::get_if<ParsedTransaction>(&node)) {
    RETURN_IF_ERROR(RunTransactionCommand(*t, sink));
    return Progress::kDone;
  } else if (const auto* set = std::get_if<ParsedSet>(&node)) {
    // The change must be undone if a later statement of the pipeline fails.
    if (commit == Commit::kLater && transaction_.state() == SessionTransaction::State::kNone)
      transaction_.BeginTransaction(SessionTransaction::State::kImplicit);
    status = setting_commands_.RunSet(*set, sink);
    bool reset = set->kind == ParsedSet::Kind::kReset || set->kind == ParsedSet::Kind::kResetAll;
    tag = reset ? "RESET" : "SET";
  } else if (const auto* show = std::get_if<ParsedShow>(&node)) {
    status = setting_commands_.RunShow(*show, sink);
    tag = "SHOW";
  } else if (const auto* prepare = std::get_if<ParsedPrepare>(&node)) {
    status = RunPrepare(*prepare);
    tag = "PREPARE";
  } else if (const auto* deallocate = std::get_if<ParsedDeallocate>(&node)) {
    status = portal_set_.RunDeallocate(*deallocate);
    tag = deallocate->name.empty() ? "DEALLOCATE ALL" : "DEALLOCATE";
  } else if (std::holds_alternative<ParsedDeclareCursor>(node)) {
    status = cursors_.RunDeclare(compiled, parameters);
    tag = "DECLARE CURSOR";
  } else if (const auto* fetch = std::get_if<ParsedFetch>(&node)) {
    RETURN_IF_ERROR(cursors_.RunFetch(*fetch, sink));
    return Progress::kDone;
  } else if (const auto* close = std::get_if<ParsedClose>(&node)) {
    status = portal_set_.RunClose(*close);
    tag = close->cursor.empty() ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
  } else if (const auto* constraints = std::get_if<ParsedSetConstraints>(&node)) {
    status = SetConstraints(*constraints, sink);
  } else if (const auto* discard = std::get_if<ParsedDiscard>(&node)) {
    status = RunDiscard(*discard, sink);
  } else if (const auto* vacuum = std::get_if<ParsedVacuum>(&node)) {
    ASSIGN_OR_RETURN(tag, analyzer_.Run(*vacuum, sink));
  } else if (const auto* about = std::get_if<SessionStatementPtr>(&node)) {
    transaction_.NeedTransaction();
    status = RunSessionStatement(**about, sink);
  } else if (!std::holds_alternative<ParsedCheckpoint>(node)) {
    status = UnsupportedError(compiled.command);
  }
  RETURN_IF_ERROR(status);
  state_.SendNotes(sink);
  sink.CommandComplete(tag);
  return Progress::kDone;
}

Status UtilityRunner::RunTransactionCommand(const ParsedTransaction& node, ResultSink& sink) {
  using Kind = ParsedTransaction::Kind;
  switch (node.kind) {
    case Kind::kPrepare: return two_phase_.Prepare(node.prepared, sink);
    case Kind::kCommitPrepared:
    case Kind::kRollbackPrepared: return two_phase_.End(node, sink);
    default: return controller_.RunTransaction(node, sink);
  }
}

Status UtilityRunner::RunPrepare(const ParsedPrepare& node) {
  if (portal_set_.statements().contains(node.name)) {
    return {Code::kAlreadyExists, "42P05", "prepared statement \"" + node.name + "\" already exists"};
  }
  std::vector<Oid> declared;
  for (const ParsedTypeName& type : node.parameter_types) {
    const TypeInfo* info = type.names.empty() ? nullptr : FindTypeByName(type.names.back());
    if (!type.names.empty() && (info == nullptr || !ExtensionOfType(info->oid).empty())) {
      const std::string schema = type.names.size() > 1 ? type.names[type.names.size() - 2] : "";
      ASSIGN_OR_RETURN(const Oid made,
                       FindTypeNamed(state_.context, catalog_.Get(), roles_.acting(), schema, type.names.back()));
      if (made != oid::kInvalid) info = FindType(made);
    }
    if (info != nullptr && type.array_dimensions > 0 && info->element == oid::kInvalid)
      info = FindType(info->array_oid);
    if (info == nullptr) {
      return {Code::kNotFound, "42704",
              "type \"" + (type.names.empty() ? "" : type.names.back()) + "\" does not exist"};
    }
    declared.push_back(info->oid);
  }
  // The cache key is the text of the inner statement, not that of the PREPARE.
  std::string text(node.statement->text());
  ASSIGN_OR_RETURN(CompiledStatementPtr inner, compiler_.CompileParsed(node.statement, "PREPARE " + text, declared));
  ASSIGN_OR_RETURN(auto charge, state_.retained.Hold(inner->heap_bytes + node.statement->source->size()));
  portal_set_.BeforeChange(node.name);
  portal_set_.statements().emplace(node.name, Prepared{.compiled = std::move(inner),
                                                       .text = *node.statement->source,
                                                       .created = state_.eval.statement_time,
                                                       .from_sql = true,
                                                       .charge = std::move(charge)});
  return OkStatus();
}

Status UtilityRunner::RunDiscard(const ParsedDiscard& node, ResultSink& sink) {
  switch (node.kind) {
    case ParsedDiscard::Kind::kPlans:
      for (auto& [name, prepared] : portal_set_.statements()) {
        auto stale = std::make_shared<CompiledStatement>(*prepared.compiled);  // other sessions may share it
        stale->names.clear();
        prepared.compiled = std::move(stale);
      }
      return OkStatus();
    case ParsedDiscard::Kind::kSequences: sequences_.Discard(); return OkStatus();
    case ParsedDiscard::Kind::kTemp: return DiscardTemporary(sink);
    case ParsedDiscard::Kind::kAll: break;
  }
  if (transaction_.in_block() || state_.IsAmongOthers())
    return {Code::kFailedPrecondition, "25001", "DISCARD ALL cannot run inside a transaction block"};
  const bool is_own = transaction_.staleness.is_on() && !transaction_.in_block() && !state_.IsAmongOthers();
  if (transaction_.state() != SessionTransaction::State::kNone && !is_own)
    return {Code::kFailedPrecondition, "25001", "DISCARD ALL cannot be executed within a pipeline"};
  RETURN_IF_ERROR(state_.settings.Reset("session_authorization"));
  state_.settings.ResetAll();
  state_.AdoptFormat();
  RETURN_IF_ERROR(portal_set_.RunDeallocate(ParsedDeallocate{}));
  sequences_.Discard();
  RETURN_IF_ERROR(locks_.UnlockAll());
  RETURN_IF_ERROR(notifications_.Unlisten(""));
  notifications_.End(Timestamp());  // commits immediately
  state_.slot->TakeNotifications();
  RETURN_IF_ERROR(portal_set_.RunClose(ParsedClose{}));
  catalog_.ReleaseCatalog();
  return state_.shared.services.catalog.DropTemporary(state_.context, names_.temporary());
}

Status UtilityRunner::DiscardTemporary(ResultSink& sink) {
  if (!names_.temporary().id) return OkStatus();
  return controller_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) { return DropTemporaryRelations(); });
}

Status UtilityRunner::DropTemporaryRelations() {
  ASSIGN_OR_RETURN(const std::vector<TablePtr> relations, catalog_.Get().ListTables(state_.context));
  DropViewsCommand views{.views = {}, .materialized = false, .if_exists = true, .cascade = true};
  DropTablesCommand tables{.tables = {}, .if_exists = true, .cascade = true};
  DropSequencesCommand sequences{.sequences = {}, .if_exists = true, .cascade = true};
  for (const TablePtr& relation : relations) {
    if (!relation->descriptor.temporary) continue;
    auto& names = relation->is_view() ? views.views : relation->is_sequence() ? sequences.sequences : tables.tables;
    names.push_back({"pg_temp", relation->name()});
  }
  RETURN_IF_ERROR(portal_set_.CheckNotInUse(tables));
  std::vector<DdlCommand> commands;
  if (!views.views.empty()) commands.emplace_back(std::make_shared<const ViewCommand>(ViewCommand{std::move(views)}));
  if (!tables.tables.empty()) commands.emplace_back(std::move(tables));
  if (!sequences.sequences.empty()) commands.emplace_back(std::move(sequences));
  RoutineCommand routines{std::make_shared<const RoutineStatement>(RoutineStatement{
      "DROP ROUTINE", DropRoutines{.targets = {ParsedRoutineName()}, .if_exists = true, .cascade = true}})};
  ASSIGN_OR_RETURN(const AccessPtr access, catalog_.Get().FindAccess(state_.context));
  for (const RoutinePtr& routine : RoutinesOf(*access))
    if (routine->schema == names_.temporary().id && routine->kind != RoutineKind::kRowType &&
        !routine->Attribute("constructor"))
      routines.targets.push_back(routine->id);
  if (!routines.targets.empty()) commands.emplace_back(std::make_shared<const RoutineCommand>(std::move(routines)));
  DropTypes types{.types = {}, .if_exists = true, .cascade = true};
  for (const TypeDescriptor& type : access->types())
    if (type.schema == names_.temporary().id && type.kind != UserTypeKind::kMultirange)
      types.types.push_back({.names = {"pg_temp", type.name}});
  if (!types.types.empty()) {
    auto drop = std::make_shared<const TypeStatement>(TypeStatement{"DROP TYPE", false, {}, std::move(types)});
    commands.emplace_back(std::make_shared<const TypeCommand>(TypeCommand{std::move(drop)}));
  }
  CatalogTxn& catalog = catalog_.Get();
  catalog.SetRole(kRoleOid);  // the session owns them, whichever role created them; Get() resets this
  for (const DdlCommand& command : commands) {
    DdlResult unreported;
    RETURN_IF_ERROR(catalog.RunDdl(state_.context, command, unreported));
  }
  return OkStatus();
}

Status UtilityRunner::RunSessionStatement(const SessionStatement& statement, ResultSink& sink) {
  if (const auto* listen = std::get_if<Listen>(&statement.action)) return notifications_.Listen(listen->channel);
  if (const auto* unlisten = std::get_if<Unlisten>(&statement.action))
    return notifications_.Unlisten(unlisten->channel);
  if (const auto* notify = std::get_if<Notify>(&statement.action))
    return notifications_.Notify(notify->channel, notify->payload);
  if (const auto* triggers = std::get_if<SwitchTriggers>(&statement.action))
    return controller_.WithRetries(Commit::kLater, &sink, [&](kv::Txn&) {
      if (transaction_.IsReadOnly())
        return Status(Code::kFailedPrecondition, "25006", "cannot execute ALTER TABLE in a read-only transaction");
      RETURN_IF_ERROR(transaction_.CheckFence(CurrentTransaction::Change::kDefinition));
      const ScopedLocking locking(catalog_.Get(), {.mode = TableLockMode::kShareRowExclusive});
      return triggers_.Run(*triggers, sink);
    });
  if (const auto* lock = std::get_if<LockTables>(&statement.action)) return RunLockTables(*lock, sink);
  if (const auto* absent = std::get_if<DropAbsent>(&statement.action)) return absent_objects_.Drop(*absent, sink);
  return extensions_.Run(statement, sink);
}

Status UtilityRunner::LockRelationsOf(const TablePtr& view, TableLockMode mode) {
  CatalogTxn& catalog = *transaction_.catalog;  // Get() would reset the timeout of NOWAIT
  const Privileges any = NeededFor(mode, state_.eval.format.dialect);
  const auto lock = [&](DescriptorId id, RoleId role) -> StatusOr<TablePtr> {
    if (mode > TableLockMode::kRowExclusive) return catalog.LockTableById(state_.context, id, role, any);
    ASSIGN_OR_RETURN(const TableUse use, catalog.OpenTableById(state_.context, id, mode));
    if (!use.table || (use.table->descriptor.kind != RelationKind::kTable && !use.table->is_view())) return TablePtr();
    ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
    if ((TablePrivileges(*known, role, *use.table).held & any) != 0) return use.table;
    return PermissionDenied(KindName(*use.table), use.table->name());
  };
  std::set<DescriptorId> seen{view->id()};
  for (std::vector<TablePtr> pending{view}; !pending.empty();) {
    const TablePtr next = std::move(pending.back());
    pending.pop_back();
    const RoleId role = next->descriptor.view.security_invoker ? roles_.acting() : OwnerOf(next->descriptor);
    for (const DescriptorId id : RelationsNamedBy(next->descriptor.view.query_sql)) {
      ASSIGN_OR_RETURN(TablePtr relation, lock(id, role));
      if (relation && seen.insert(id).second) pending.push_back(std::move(relation));
    }
    for (const ChildTable& child : next->descriptor.children) {
      ASSIGN_OR_RETURN(TablePtr relation, lock(child.id, kRoleOid));  // the parent's privileges suffice
      if (relation && seen.insert(child.id).second) pending.push_back(std::move(relation));
    }
  }
  return OkStatus();
}

Status UtilityRunner::RunLockTables(const LockTables& node, ResultSink& sink) {
  constexpr Duration kNoPatience = 250ms;  // for NOWAIT: time for idle nodes to release their descriptor leases
  if (!transaction_.in_block() && !state_.IsAmongOthers()) {
    return {Code::kFailedPrecondition, "25P01", "LOCK TABLE can only be used in transaction blocks"};
  }
  if (node.mode > TableLockMode::kRowExclusive && state_.shared.services.catalog.is_standby())
    return {Code::kFailedPrecondition, "25006", "cannot execute LOCK TABLE in this mode on a standby"};
  const Privileges any = NeededFor(node.mode, state_.eval.format.dialect);
  const auto lock = [&](const ParsedTableName& name) -> StatusOr<TablePtr> {
    CatalogTxn& catalog = catalog_.Get();
    if (node.nowait) catalog.SetLockTimeout(kNoPatience);
    if (node.mode > TableLockMode::kRowExclusive) return catalog.LockTable(state_.context, name.schema, name.name, any);
    ASSIGN_OR_RETURN(const TableUse use, catalog.OpenTable(state_.context, name.schema, name.name, node.mode));
    if (!use.table) return TablePtr();
    ASSIGN_OR_RETURN(const Access* const known, roles_.Find());
    if ((TablePrivileges(*known, roles_.acting(), *use.table).held & any) != 0) return use.table;
    return PermissionDenied(KindName(*use.table), use.table->name());
  };
  const auto lock_all = [&]() -> Status {
    const ScopedLocking locking(catalog_.Get(), {.mode = std::max(node.mode, TableLockMode::kShareUpdateExclusive)});
    for (const ParsedTableName& name : node.tables) {
      StatusOr<TablePtr> table = lock(name);
      if (table.ok() && *table && ((*table)->is_view() || !name.only)) {
        if (Status locked = LockRelationsOf(*table, node.mode); !locked.ok()) table = std::move(locked);
      }
      if (!table.ok() && node.nowait && table.status().sqlstate() == "55P03") {
        return {Code::kAborted, "55P03", "could not obtain lock on relation \"" + name.name + "\""};
      }
      RETURN_IF_ERROR(table.status());
      const std::string full = name.schema.empty() ? name.name : name.schema + "." + name.name;
      if (!*table) return {Code::kNotFound, "42P01", "relation \"" + full + "\" does not exist"};
      if ((*table)->is_sequence()) {
        return Status(Code::kInvalidArgument, "42809", "cannot lock relation \"" + name.name + "\"")
            .WithDetail("This operation is not supported for sequences.");
      }
    }
    return OkStatus();
  };
  if (state_.frames.top().depth() == 0 && transaction_.leading_locks == transaction_.statements_run)
    ++transaction_.leading_locks;
  return controller_.WithRetries(
      Commit::kLater, &sink, [&](kv::Txn&) { return controller_.WithCurrentCatalog(catalog_.Get(), &sink, lock_all); });
}

Status UtilityRunner::SetConstraints(const ParsedSetConstraints& node, ResultSink& sink) {
  SessionTransaction& transaction = transaction_;
  if (!transaction.in_block() && !state_.IsAmongOthers())
    state_.Warn(sink, Severity::kWarning, "25P01", "SET CONSTRAINTS can only be used in transaction blocks");
  std::vector<DeferredKeys::Mode> modes;
  std::vector<TablePtr> tables;
  if (node.names.empty()) {
    modes.push_back({{}, node.deferred});
  } else {
    ASSIGN_OR_RETURN(tables, catalog_.Get().ListTables(state_.context));
  }
  for (const ParsedTableName& name : node.names) {
    bool is_found = false;
    const size_t before = modes.size();
    for (const TablePtr& table : tables) {
      if (!name.schema.empty() && name.schema != table->schema_name) continue;
      is_found = is_found || HasConstraint(table->descriptor, name.name);
      for (const TriggerDescriptor& trigger : table->descriptor.triggers) {
        if (!trigger.is_constraint || trigger.name != name.name) continue;
        is_found = true;
        if (trigger.deferrable) modes.push_back({DescriptorId(trigger.oid), node.deferred});
      }
      for (const ForeignKeyDescriptor& key : table->descriptor.foreign_keys)
        if (key.name == name.name && key.deferrable) modes.push_back({key.id, node.deferred});
      for (const IndexDescriptor& index : table->descriptor.indexes)
        if (index.name == name.name && (index.is_deferrable() || index.exclusion_deferrable))
          AddWithPartitions(tables, {index.id, node.deferred}, modes);
    }
    if (!is_found) return {Code::kNotFound, "42704", "constraint \"" + name.name + "\" does not exist"};
    if (node.deferred && modes.size() == before)
      return {Code::kInvalidArgument, "42809", "constraint \"" + name.name + "\" is not deferrable"};
  }
  if (transaction.state() == SessionTransaction::State::kNone) return OkStatus();
  auto& all = transaction.deferred.modes;
  all.insert(all.end(), modes.begin(), modes.end());
  if (node.deferred || transaction.deferred.empty()) return OkStatus();
  return controller_.WithRetries(Commit::kLater, nullptr, [&](kv::Txn&) {
    return runner_.foreign_keys().SettleDeferred(ForeignKeyEnforcer::Deferred::kNoMore);
  });
}

}  // namespace orrery::sql
