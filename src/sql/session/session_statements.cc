// LOCK TABLE, LISTEN, UNLISTEN and NOTIFY.
#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/session/commands/session_absent.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/commands/session_extensions.h"
#include "sql/session/session_triggers.h"

namespace orrery::sql {

using State = SessionTransaction::State;

Status Session::RunSessionStatement(const SessionStatement& statement, ResultSink& sink) {
  if (const auto* listen = std::get_if<Listen>(&statement.action)) return notifications_.Listen(listen->channel);
  if (const auto* unlisten = std::get_if<Unlisten>(&statement.action))
    return notifications_.Unlisten(unlisten->channel);
  if (const auto* notify = std::get_if<Notify>(&statement.action))
    return notifications_.Notify(notify->channel, notify->payload);
  if (const auto* triggers = std::get_if<SwitchTriggers>(&statement.action)) return Triggers(*this).Run(*triggers);
  if (const auto* lock = std::get_if<LockTables>(&statement.action)) return RunLockTables(*lock, sink);
  if (const auto* absent = std::get_if<DropAbsent>(&statement.action)) return AbsentObjects(*this).Drop(*absent, sink);
  return Extensions(*this).Run(statement, sink);
}

std::vector<Notification> Session::TakeNotifications() {
  if (transaction_.state() != State::kNone) return {};
  return slot_->TakeNotifications();
}

namespace {

// PostgreSQL's: one of these is needed.
Privileges NeededFor(TableLockMode mode) {
  if (mode == TableLockMode::kAccessShare) return privilege::kSelect;
  const Privileges changes = privilege::kUpdate | privilege::kDelete | privilege::kTruncate;
  return mode == TableLockMode::kRowExclusive ? changes | privilege::kInsert : changes;
}

}  // namespace

// What a transaction uses is there until its end: that is what the first three modes are for. The others have the table
// to themselves, as nobody can be told apart who only reads it.
Status Session::RunLockTables(const LockTables& node, ResultSink& sink) {
  constexpr Duration kNoPatience = 250ms;  // for NOWAIT: nodes that hold the table and do not use it have to be asked
  if (!transaction_.in_block() && !IsAmongOthers()) {
    return {Code::kFailedPrecondition, "25P01", "LOCK TABLE can only be used in transaction blocks"};
  }
  const Privileges any = NeededFor(node.mode);
  const auto lock = [&](const ParsedTableName& name) -> StatusOr<TablePtr> {
    CatalogTxn& catalog = Catalog();
    if (node.nowait) catalog.SetLockTimeout(kNoPatience);
    if (node.mode > TableLockMode::kRowExclusive) return catalog.LockTable(context_, name.schema, name.name, any);
    ASSIGN_OR_RETURN(const TableUse use, catalog.FindTable(context_, name.schema, name.name));
    if (!use.table) return TablePtr();
    ASSIGN_OR_RETURN(const Access* const known, access());
    if ((TablePrivileges(*known, acting_role(), *use.table).held & any) != 0) return use.table;
    return PermissionDenied(KindName(*use.table), use.table->name());
  };
  return WithRetries(Commit::kLater, &sink, [&](kv::Txn&) -> Status {
    for (const ParsedTableName& name : node.tables) {
      const StatusOr<TablePtr> table = lock(name);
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
  });
}

}  // namespace orrery::sql
