// Statements that need no plan: transaction control, SET and SHOW, PREPARE and EXECUTE, cursors, DISCARD.
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/as_of.h"
#include "orrery/sql/types/cluster_settings.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/session_foreign_keys.h"
#include "sql/session/runner/session_prepared_call.h"
#include "sql/session/session_past.h"
#include "sql/session/set_authentication_rules.h"
#include "sql/session/stats/session_statistics.h"
#include "sql/session/transaction/session_temporaries.h"
#include "sql/session/transaction/session_two_phase.h"

namespace orrery::sql {

using State = SessionTransaction::State;

void Session::Warn(ResultSink& sink, Severity severity, std::string_view sqlstate, std::string_view message,
                   std::string_view detail) const {
  if (severity < settings_.hot().client_min_messages) return;
  const Status notice(Code::kInternal, sqlstate, message);
  sink.SendNotice({severity, detail.empty() ? notice : notice.WithDetail(detail)});
}

StatusOr<Progress> Session::RunUtility(const CompiledStatement& compiled, const FormatCodes& formats, Commit commit,
                                       ResultSink& sink) {
  const ParsedNode& node = compiled.parsed->node;
  if (const auto* execute = std::get_if<ParsedExecute>(&node)) return RunExecute(*execute, formats, commit, sink);
  std::string tag(compiled.command);
  Status status;
  if (const auto* t = std::get_if<ParsedTransaction>(&node)) {
    return [&]() -> StatusOr<Progress> {
      RETURN_IF_ERROR(RunTransaction(*t, sink));
      return Progress::kDone;
    }();
  } else if (const auto* set = std::get_if<ParsedSet>(&node)) {
    // What follows in the pipeline may fail, and takes this along.
    if (commit == Commit::kLater && transaction_.state() == State::kNone) BeginTransaction(State::kImplicit);
    status = RunSet(*set, sink);
    bool reset = set->kind == ParsedSet::Kind::kReset || set->kind == ParsedSet::Kind::kResetAll;
    tag = reset ? "RESET" : "SET";
  } else if (const auto* show = std::get_if<ParsedShow>(&node)) {
    status = RunShow(*show, formats, sink);
    tag = "SHOW";
  } else if (const auto* prepare = std::get_if<ParsedPrepare>(&node)) {
    status = RunPrepare(*prepare, compiled);
    tag = "PREPARE";
  } else if (const auto* deallocate = std::get_if<ParsedDeallocate>(&node)) {
    status = RunDeallocate(*deallocate);
    tag = deallocate->name.empty() ? "DEALLOCATE ALL" : "DEALLOCATE";
  } else if (const auto* declare = std::get_if<ParsedDeclareCursor>(&node)) {
    status = RunDeclare(*declare);
    tag = "DECLARE CURSOR";
  } else if (const auto* fetch = std::get_if<ParsedFetch>(&node)) {
    RETURN_IF_ERROR(RunFetch(*fetch, sink));
    return Progress::kDone;
  } else if (const auto* close = std::get_if<ParsedClose>(&node)) {
    status = RunClose(*close);
    tag = close->cursor.empty() ? "CLOSE CURSOR ALL" : "CLOSE CURSOR";
  } else if (const auto* constraints = std::get_if<ParsedSetConstraints>(&node)) {
    status = ForeignKeys(*this).SetConstraints(*constraints, sink);
  } else if (const auto* discard = std::get_if<ParsedDiscard>(&node)) {
    status = RunDiscard(*discard, sink);
  } else if (const auto* vacuum = std::get_if<ParsedVacuum>(&node)) {
    ASSIGN_OR_RETURN(tag, Analysis(*this).Run(*vacuum, sink));
  } else if (const auto* about = std::get_if<SessionStatementPtr>(&node)) {
    NeedTransaction();
    status = RunSessionStatement(**about, sink);
  } else if (!std::holds_alternative<ParsedCheckpoint>(node)) {
    status = UnsupportedError(compiled.command);
  }
  RETURN_IF_ERROR(status);
  SendNotes(sink);
  sink.CommandComplete(tag);
  return Progress::kDone;
}

Status Session::RunTransaction(const ParsedTransaction& node, ResultSink& sink) {
  using Kind = ParsedTransaction::Kind;
  switch (node.kind) {
    case Kind::kBegin:
      if (transaction_.in_block()) {
        Warn(sink, Severity::kWarning, "25001", "there is already a transaction in progress");
      } else {
        if (transaction_.state() == State::kImplicit) {
          transaction_.BecomeBlock();
        } else {
          BeginTransaction(State::kBlock);
        }
        RETURN_IF_ERROR(ApplyModes(node.modes));
      }
      sink.CommandComplete(node.start_transaction ? "START TRANSACTION" : "BEGIN");
      return OkStatus();
    case Kind::kCommit:
    case Kind::kRollback: {
      bool commit = node.kind == Kind::kCommit && transaction_.state() != State::kFailed;
      if (!transaction_.in_block()) {
        if (node.chain) {
          return {Code::kFailedPrecondition, "25P01",
                  std::string(commit ? "COMMIT" : "ROLLBACK") + " AND CHAIN can only be used in transaction blocks"};
        }
        Warn(sink, Severity::kWarning, "25P01", "there is no transaction in progress");
      }
      const SessionTransaction::Modes modes = transaction_.modes();
      if (commit) {
        RETURN_IF_ERROR(CommitTransaction());
      } else {
        ClosePortals();
        LeaveTransaction();
        EndTransaction(false);
      }
      if (node.chain) {
        eval_.format.transaction_time = eval_.statement_time;
        BeginTransaction(State::kBlock);
        transaction_.Begin(modes, eval_.statement_time, State::kBlock);
      }
      sink.CommandComplete(commit ? "COMMIT" : "ROLLBACK");
      return OkStatus();
    }
    case Kind::kPrepare: return TwoPhase(*this).Prepare(node.prepared, sink);
    case Kind::kCommitPrepared:
    case Kind::kRollbackPrepared: return TwoPhase(*this).End(node, sink);
    default:
      RETURN_IF_ERROR(RunSavepoint(node));
      sink.CommandComplete(node.kind == Kind::kSavepoint ? "SAVEPOINT"
                           : node.kind == Kind::kRelease ? "RELEASE"
                                                         : "ROLLBACK");
      return OkStatus();
  }
}

Status Session::RunSavepoint(const ParsedTransaction& node) {
  using Kind = ParsedTransaction::Kind;
  if (!transaction_.in_block()) {
    std::string command = node.kind == Kind::kSavepoint ? "SAVEPOINT"
                          : node.kind == Kind::kRelease ? "RELEASE SAVEPOINT"
                                                        : "ROLLBACK TO SAVEPOINT";
    return {Code::kFailedPrecondition, "25P01", command + " can only be used in transaction blocks"};
  }
  if (node.kind == Kind::kSavepoint) {
    kv::Txn& txn = OpenTxn();
    transaction_.savepoints.push_back(
        {.name = node.savepoint,
         .kv = txn.CreateSavepoint(kv::SavepointUse::kClient),
         .catalog_changes = transaction_.catalog ? transaction_.catalog->change_count() : 0,
         .settings = settings_.CreateSavepoint(),
         .number = ++transaction_.savepoint_count,
         .read_only = transaction_.read_only,
         .deferred = transaction_.deferred.savepoint(),
         .advisory_locks = locks_.savepoint(),
         .notifications = notifications_.savepoint()});
    return OkStatus();
  }
  int at = transaction_.FindSavepoint(node.savepoint);
  if (at < 0) return {Code::kNotFound, "3B001", "savepoint \"" + node.savepoint + "\" does not exist"};
  if (node.kind == Kind::kRelease) {
    transaction_.savepoints.resize(size_t(at));
    return OkStatus();
  }
  transaction_.savepoints.resize(size_t(at) + 1);
  ClosePortalsSince(transaction_.savepoints.back());
  RETURN_IF_ERROR(RollBackTo(context_, transaction_.savepoints.back()));
  transaction_.Recover();
  return OkStatus();
}

Status Session::RollBackTo(const runtime::Context& context, const SessionSavepoint& savepoint) {
  if (transaction_.catalog && transaction_.catalog->has_changes()) roles_.ForgetOwn();
  if (transaction_.catalog) transaction_.catalog->RollBackChanges(savepoint.catalog_changes);
  names_.NextEpoch();
  transaction_.deferred.RollBackTo(savepoint.deferred);
  locks_.RollBackTo(savepoint.advisory_locks);
  notifications_.RollBackTo(savepoint.notifications);
  settings_.RollbackTo(*savepoint.settings);
  AdoptFormat();
  transaction_.read_only = savepoint.read_only;
  return ToSqlError(transaction_.txn->RollbackTo(context, savepoint.kv, kv::SavepointUse::kClient));
}

namespace {

Status TooLate(std::string_view what) { return {Code::kFailedPrecondition, "25001", what}; }

}  // namespace

Status Session::ApplyModes(const std::vector<ParsedOption>& modes) {
  const bool in_savepoint = !transaction_.savepoints.empty();
  for (const ParsedOption& mode : modes) {
    if (mode.name == "transaction_isolation") {
      auto level = ParseIsolation(mode.value);
      if (!level) {
        return {Code::kInvalidArgument, "22023",
                "invalid value for parameter \"transaction_isolation\": \"" + mode.value + "\""};
      }
      if (*level == transaction_.isolation && transaction_.statements_run == 0) {
        transaction_.isolation_name = IsolationName(mode.value);
      }
      if (*level == transaction_.isolation) continue;
      if (transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION ISOLATION LEVEL must be called before any query");
      }
      if (in_savepoint) return TooLate("SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction");
      LeaveTransaction();  // one of the other level, if any, that has done nothing
      transaction_.isolation = *level;
      transaction_.isolation_name = IsolationName(mode.value);
    } else if (mode.name == "transaction_read_only") {
      const bool read_only = ParseBoolSetting(mode.value).value_or(true);
      if (!read_only && transaction_.read_only) {
        if (in_savepoint) return TooLate("cannot set transaction read-write mode inside a read-only transaction");
        if (transaction_.statements_run > 0) return TooLate("transaction read-write mode must be set before any query");
      }
      transaction_.read_only = read_only;
    } else if (mode.name == "transaction_deferrable") {
      if (in_savepoint) return TooLate("SET TRANSACTION [NOT] DEFERRABLE cannot be called within a subtransaction");
      if (transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION [NOT] DEFERRABLE must be called before any query");
      }
      transaction_.deferrable = ParseBoolSetting(mode.value).value_or(true);
    } else if (mode.name == kSnapshotMode) {
      if (in_savepoint || transaction_.statements_run > 0)
        return TooLate("SET TRANSACTION SNAPSHOT must be called before any query");
      if (transaction_.isolation == kv::IsolationLevel::kReadCommitted) {
        return {Code::kUnimplemented, "0A000",
                "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ"};
      }
      ASSIGN_OR_RETURN(const Timestamp at, Past::ReadSnapshot(*this, mode.value));
      LeaveTransaction();
      transaction_.read_at = at;
      transaction_.read_only = true;
    } else if (mode.name == kAsOfMode) {
      if (in_savepoint || transaction_.statements_run > 0) {
        return TooLate("SET TRANSACTION AS OF SYSTEM TIME must be called before any query");
      }
      ASSIGN_OR_RETURN(const Timestamp at, Past::Read(*this, mode.value));
      LeaveTransaction();  // one of the present, if any, that has done nothing
      transaction_.read_at = at;
      transaction_.read_only = true;
    }
  }
  return OkStatus();
}

Status Session::RunSet(const ParsedSet& node, ResultSink& sink) {
  SettingScope scope = node.local ? SettingScope::kLocal : SettingScope::kSession;
  const bool in_block = transaction_.in_block() || IsAmongOthers();
  if (node.local && !in_block) {
    Warn(sink, Severity::kWarning, "25P01", "SET LOCAL can only be used in transaction blocks");
    if (transaction_.state() == State::kNone) return OkStatus();
  }
  switch (node.kind) {
    case ParsedSet::Kind::kTransaction:
      if (!in_block) {
        Warn(sink, Severity::kWarning, "25P01", "SET TRANSACTION can only be used in transaction blocks");
        return OkStatus();
      }
      return ApplyModes(node.modes);
    case ParsedSet::Kind::kSessionCharacteristics:
      for (const ParsedOption& mode : node.modes) {
        RETURN_IF_ERROR(settings_.Set("default_" + mode.name, mode.value, SettingScope::kSession));
      }
      return OkStatus();
    case ParsedSet::Kind::kResetAll: settings_.ResetAll(); break;
    case ParsedSet::Kind::kReset:
    case ParsedSet::Kind::kDefault:
      RETURN_IF_ERROR(roles_.CheckMaySet(node.name));
      RETURN_IF_ERROR(settings_.Reset(node.name));
      break;
    case ParsedSet::Kind::kValue: {
      std::string value;
      for (const std::string& part : node.values) {
        if (!value.empty()) value += ", ";
        value += part;
      }
      return SetParameter(node.name, value, scope);
    }
  }
  AdoptFormat();
  return OkStatus();
}

Status Session::SetParameter(const std::string& name, const std::string& value, SettingScope scope) {
  if (name == "transaction_isolation" || name == "transaction_read_only" || name == "transaction_deferrable") {
    if (transaction_.state() == State::kNone) return settings_.Check(name, value);
    return ApplyModes({{.name = name, .value = value, .has_value = true}});
  }
  if (SessionRoles::IsIdentity(name)) return roles_.Set(name, value, scope);
  RETURN_IF_ERROR(roles_.CheckMaySet(name));
  RETURN_IF_ERROR(settings_.Set(name, value, scope));
  NoteIfIgnored(name, value);
  if (name == "transaction_timeout") AdoptTransactionTimeout();
  AdoptFormat();
  return OkStatus();
}

// Within a transaction: it counts from now, unless it counts already.
void Session::AdoptTransactionTimeout() {
  if (transaction_.state() == State::kNone) return;
  const Duration timeout = settings_.hot().transaction_timeout;
  if (timeout == Duration::zero()) {
    transaction_.deadline = MonoTime::Infinite();
  } else if (transaction_.deadline == MonoTime::Infinite()) {
    transaction_.deadline = runtime_.clock().MonoNow() + timeout;
  }
}

// What is running keeps now(); the rest of its formats follow at once, as in PostgreSQL.
void Session::AdoptFormat() {
  const TimestampUs transaction_time = eval_.format.transaction_time;
  eval_.format = settings_.hot().format;
  eval_.format.session = this;
  eval_.format.transaction_time = transaction_time;
}

StatusOr<std::string> Session::ChangeSetting(std::string_view name, std::string_view value, SettingReach reach) {
  if (name == kAuthenticationRules) {
    const bool has_changes = transaction_.catalog && transaction_.catalog->has_changes();  // it would wait for itself
    const Status set = has_changes
                           ? Status(Code::kFailedPrecondition, "25001",
                                    "the rules of authentication cannot change after the schema in one transaction")
                           : SetAuthenticationRules(context_, shared_.services, current_user(), value);
    audit_.TellPart(AuditClass::kRole, name, set);
    if (!set.ok()) return set;
    return std::string(value);
  }
  NeedTransaction();  // the statement may still fail, and takes this along
  const auto scope = reach == SettingReach::kTransaction ? SettingScope::kLocal : SettingScope::kSession;
  RETURN_IF_ERROR(SetParameter(ToLower(name), std::string(value), scope));
  audit_.TellPart(AuditClass::kSetting, "set_config", OkStatus());
  return ShowValue(name);
}

StatusOr<std::string> Session::Administer(std::string_view command, std::string_view arguments) {
  ASSIGN_OR_RETURN(const AccessPtr access, shared_.services.catalog.FindAccess(context_));
  const RoleDescriptor* const role = access->Find(current_user());
  if (role == nullptr || !role->superuser)
    return Status(Code::kPermissionDenied, "42501", "must be superuser to administer the cluster");
  if (!shared_.services.administer) return UnsupportedError("administration of the cluster by this node");
  return shared_.services.administer(context_, command, arguments);
}

StatusOr<std::string> Session::ShowValue(std::string_view name) const {
  std::string lower = ToLower(name);
  bool open = transaction_.state() != State::kNone;
  if (lower == "transaction_isolation") {
    if (open) return std::string(transaction_.isolation_name);
    return settings_.Get("default_transaction_isolation").value_or("read committed");
  }
  if (lower == "transaction_read_only") {
    return std::string((open ? transaction_.read_only : settings_.hot().default_read_only) ? "on" : "off");
  }
  if (lower == "transaction_deferrable") {
    return std::string((open ? transaction_.deferrable : settings_.hot().default_deferrable) ? "on" : "off");
  }
  auto value = settings_.Get(lower);
  if (!value) {
    return Status(Code::kNotFound, "42704", "unrecognized configuration parameter \"" + std::string(name) + "\"");
  }
  return *value;
}

Status Session::RunShow(const ParsedShow& node, const FormatCodes&, ResultSink& sink) {
  if (node.name == "all") {
    for (const Settings::Row& row : settings_.All()) {
      Datum cells[3] = {Datum::Bytes(row.definition->name), Datum::Bytes(row.value),
                        Datum::Bytes(row.definition->description)};
      RETURN_IF_ERROR(sink.Row(std::span<const Datum>(cells, 3)));
    }
    return OkStatus();
  }
  ASSIGN_OR_RETURN(std::string value, ShowValue(node.name));
  Datum cell = Datum::Bytes(value);
  return sink.Row(std::span<const Datum>(&cell, 1));
}

Status Session::RunPrepare(const ParsedPrepare& node, const CompiledStatement& compiled) {
  if (statements_.contains(node.name)) {
    return {Code::kAlreadyExists, "42P05", "prepared statement \"" + node.name + "\" already exists"};
  }
  std::vector<Oid> declared;
  for (const ParsedTypeName& type : node.parameter_types) {
    const TypeInfo* info = type.names.empty() ? nullptr : FindTypeByName(type.names.back());
    if (info == nullptr && !type.names.empty()) {
      const std::string schema = type.names.size() > 1 ? type.names[type.names.size() - 2] : "";
      ASSIGN_OR_RETURN(const Oid made, FindTypeNamed(context_, Catalog(), acting_role(), schema, type.names.back()));
      info = FindType(made);
    }
    if (info != nullptr && type.array_dimensions > 0 && info->element == oid::kInvalid)
      info = FindType(info->array_oid);
    if (info == nullptr) {
      return {Code::kNotFound, "42704",
              "type \"" + (type.names.empty() ? "" : type.names.back()) + "\" does not exist"};
    }
    declared.push_back(info->oid);
  }
  // Not under the text of the PREPARE: the plan is of the statement inside.
  std::string text(node.statement->text());
  (void)compiled;
  ASSIGN_OR_RETURN(CompiledStatementPtr inner, CompileParsed(node.statement, "PREPARE " + text, declared));
  statements_.emplace(node.name, Prepared{.compiled = std::move(inner),
                                          .text = *node.statement->source,
                                          .created = eval_.statement_time,
                                          .from_sql = true});
  return OkStatus();
}

StatusOr<Progress> Session::RunExecute(const ParsedExecute& node, const FormatCodes& formats, Commit commit, ResultSink& sink) {
  ASSIGN_OR_RETURN(const PreparedCall call, PreparedCall::Of(*this, node));
  RETURN_IF_ERROR(CheckStart(*call.compiled(), call.parameters()));
  return RunCompiled(call.compiled(), call.parameters(), formats, commit, sink);
}

Status Session::RunDeallocate(const ParsedDeallocate& node) {
  if (node.name.empty()) {
    statements_.clear();
    return OkStatus();
  }
  if (statements_.erase(node.name) > 0) return OkStatus();
  return {Code::kNotFound, "26000", "prepared statement \"" + node.name + "\" does not exist"};
}

Status Session::RunDiscard(const ParsedDiscard& node, ResultSink& sink) {
  switch (node.kind) {
    case ParsedDiscard::Kind::kPlans:
      for (auto& [name, prepared] : statements_) {
        auto stale = std::make_shared<CompiledStatement>(*prepared.compiled);  // other sessions may share it
        stale->names.clear();
        prepared.compiled = std::move(stale);
      }
      return OkStatus();
    case ParsedDiscard::Kind::kSequences: sequences_.Discard(); return OkStatus();
    case ParsedDiscard::Kind::kTemp: return Temporaries(*this).Discard(sink);
    case ParsedDiscard::Kind::kAll: break;
  }
  if (transaction_.in_block() || IsAmongOthers())
    return {Code::kFailedPrecondition, "25001", "DISCARD ALL cannot run inside a transaction block"};
  if (transaction_.state() != State::kNone)
    return {Code::kFailedPrecondition, "25001", "DISCARD ALL cannot be executed within a pipeline"};
  RETURN_IF_ERROR(settings_.Reset("session_authorization"));
  settings_.ResetAll();
  AdoptFormat();
  statements_.clear();
  sequences_.Discard();
  RETURN_IF_ERROR(locks_.UnlockAll());
  RETURN_IF_ERROR(notifications_.Unlisten(""));
  notifications_.End(context_, Timestamp());  // it commits at once
  (void)slot_->TakeNotifications();
  RETURN_IF_ERROR(RunClose(ParsedClose{}));
  ReleaseCatalog();
  return shared_.services.catalog.DropTemporary(context_, names_.temporary());
}

}  // namespace orrery::sql
