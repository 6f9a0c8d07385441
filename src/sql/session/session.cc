#include "sql/session/session.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/exec/executor.h"
#include "orrery/sql/exec/key_reads.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/exec/memory.h"
#include "orrery/sql/parser/dialect.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/parser/long_identifiers.h"
#include "orrery/sql/parser/parsed_statement.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/session/replication_service.h"
#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/held_tables.h"
#include "sql/session/online/change_job.h"
#include "sql/session/other_sessions.h"
#include "sql/session/portals/portal.h"
#include "sql/session/routines/ddl_triggers.h"
#include "sql/session/runner/plan_cache.h"
#include "sql/session/scope.h"
#include "sql/session/session_roles.h"
#include "sql/session/settings/settings.h"
#include "sql/session/shared_sessions.h"
#include "sql/session/stats/statement_metrics.h"
#include "sql/session/transaction.h"
#include "sql/session/transaction/commit.h"
#include "sql/session/transaction/stale_reads.h"

namespace orrery::sql {

namespace {

Status NoStatement(std::string_view name) {
  std::string what = name.empty() ? "unnamed prepared statement" : "prepared statement \"" + std::string(name) + "\"";
  return {Code::kNotFound, "26000", what + " does not exist"};
}
Status NoPortal(std::string_view name) {
  return {Code::kNotFound, "34000", "portal \"" + std::string(name) + "\" does not exist"};
}

// EXPLAIN (GENERIC_PLAN) needs no values for its parameters.
bool ExplainsGenericPlan(const CompiledStatement& compiled) {
  const auto* const explain = compiled.bound ? std::get_if<BoundExplain>(&compiled.bound->node) : nullptr;
  return explain != nullptr && explain->options.generic_plan;
}

// Says which of Bind's parameters is wrong.
Status InParameter(const Status& status, std::string_view portal, size_t index, std::string_view shown) {
  ErrorFields fields = status.fields();
  if (!fields.where.empty()) fields.where += '\n';
  fields.where += portal.empty() ? "unnamed portal" : "portal \"" + std::string(portal) + "\"";
  const std::string number = std::to_string(index + 1);
  fields.where += " parameter $" + number + std::string(shown);
  if (status.message() != "incorrect binary data format") return status.WithFields(std::move(fields));
  const std::string message = std::string(status.message()) + " in bind parameter " + number;
  return Status(status.code(), status.sqlstate(), message).WithFields(std::move(fields));
}

// PostgreSQL looks into it only once it has a portal, whose name stays after an error.
bool IsReadInPortal(const ParsedNode& node) {
  return !(std::holds_alternative<ParsedSelectPtr>(node) || std::holds_alternative<ParsedInsert>(node) ||
           std::holds_alternative<ParsedUpdate>(node) || std::holds_alternative<ParsedDelete>(node) ||
           std::holds_alternative<MergeStatementPtr>(node) || std::holds_alternative<ParsedExplain>(node) ||
           std::holds_alternative<ParsedDeclareCursor>(node) || std::holds_alternative<ParsedUnsupported>(node));
}

}  // namespace

Session::Session(SharedSessions& shared, std::shared_ptr<CancelSlot> slot, const runtime::Context& context,
                 const SessionStart& start)
    : state_(shared, std::move(slot), context, start) {
  state_.slot->activity().Open(start, state_.slot->pid(), state_.WallNow(), state_.slot->database());
  state_.eval.volatile_source = &functions_;
  state_.eval.routines = state_.routines = routines_.get();
  state_.eval.format.session = &info_;
}

Session::~Session() {
  copy_.Abandon();  // its loader may be using the transaction
  portal_set_.ClosePortals();
  controller_.LeaveTransaction();
  if (transaction_.state() != SessionTransaction::State::kNone) state_.shared.metrics.Ended(/*committed=*/false);
  transaction_.Clear();
  locks_.Close();
  notifications_.Close();
  state_.slot->SetWaker(nullptr);
  state_.shared.services.catalog.EndTemporary(names_.temporary());
  runtime::MutexLock lock(state_.shared.mutex);
  state_.shared.slots.erase(state_.slot->pid());
}

Status Session::ApplyStart(const SessionStart& start, AccessPtr access) {
  names_.Enter(state_.slot->database(), state_.slot->pid());
  if (state_.shared.services.offers_tls) RETURN_IF_ERROR(state_.settings.SetDefault("ssl", "on"));
  if (const std::string& region = state_.shared.services.region; !region.empty())
    RETURN_IF_ERROR(state_.settings.SetDefault("orrery.gateway_region", region));
  const size_t sessions_max = std::min<size_t>(state_.shared.limits.sessions_max, INT32_MAX);
  RETURN_IF_ERROR(state_.settings.SetDefault("max_connections", std::to_string(sessions_max)));
  const RoleId role = access->Find(start.user)->id;
  state_.slot->activity().SetRole(role);
  roles_.Enter(role, std::move(access));
  for (const auto& [name, value] : start.parameters) {
    if (SessionRoles::IsIdentity(ToLower(name))) {
      RETURN_IF_ERROR(roles_.Set(ToLower(name), value, SettingScope::kDefault));
      continue;
    }
    RETURN_IF_ERROR(roles_.CheckMaySet(name));
    // Checked as SET would, kept as what RESET goes back to.
    RETURN_IF_ERROR(state_.settings.Set(name, value, SettingScope::kSession));
    RETURN_IF_ERROR(state_.settings.Reset(name));
    RETURN_IF_ERROR(state_.settings.SetDefault(name, value));
  }
  return OkStatus();
}

Status Session::FireLoginTriggers(ResultSink& sink) {
  if (state_.is_node || !HasLoginTrigger(*roles_.known(), state_.slot->database())) return OkStatus();
  Scope scope(*this, &sink);
  return scope.Finish(controller_.WithRetries(Commit::kWithStatement, &sink, [&](kv::Txn&) {
    RETURN_IF_ERROR(names_.Refresh());
    RETURN_IF_ERROR(DdlTriggers(state_, transaction_, roles_, catalog_).Fire({"login", "LOGIN"}));
    state_.SendNotes(sink);
    return controller_.CommitStatement();
  }));
}

Status Session::UseForCommands(const bool& is_removing) {
  state_.is_removing = &is_removing;
  state_.uses_built_in_names = true;
  if (std::ranges::count(state_.settings.hot().search_path, "pg_catalog") == 0) return OkStatus();  // it comes first
  return state_.settings.SetDefault("search_path", "pg_catalog, " + state_.settings.Get("search_path").value_or(""));
}

std::vector<std::pair<std::string, std::string>> Session::TakeReportedParameters() {
  const bool is_standby = state_.shared.services.catalog.is_standby();
  if (std::exchange(shows_standby_, is_standby) != is_standby)
    IgnoreError(state_.settings.SetDefault("in_hot_standby", is_standby ? "on" : "off"), "both values are valid");
  auto changed = state_.settings.TakeReported();
  for (const auto& [name, value] : changed) {
    if (name == "application_name") state_.slot->activity().SetApplicationName(value);
  }
  return changed;
}

std::vector<Notification> Session::TakeNotifications() {
  if (transaction_.state() != SessionTransaction::State::kNone) return {};
  notifications_.AwaitAnnounced(state_.context);
  return state_.slot->TakeNotifications();
}

void Session::OnAnswered() {
  const auto may_read = [&] {
    const auto is_running = [](const auto& named) { return named.second.running != nullptr; };
    return copy_.is_receiving() || transaction_.KeepsSnapshot() ||
           (transaction_.txn && std::ranges::any_of(portal_set_.portals(), is_running));
  };
  SessionActivity& activity = state_.slot->activity();
  if (transaction_.has_explicit_time) activity.SetSnapshotTime(FromUnixUs(transaction_.read_at.wall_ns / 1000));
  else if (!may_read()) activity.SetSnapshotTime(0);
  if (state_.settings.hot().tracks_activity) state_.slot->activity().Rest(transaction_.status(), state_.WallNow());
  else state_.slot->activity().Disable();
}

void Session::NoteStatement(std::string_view text) {
  state_.frames.top().notes().clear();
  statement_log_.Discard();
  if (transaction_.txn) transaction_.txn->ExpireCertainty();
  state_.query_text = text;
  if (!state_.settings.hot().tracks_activity) return state_.slot->activity().Disable();
  const bool begins = transaction_.state() == SessionTransaction::State::kNone;
  std::string shown;  // others see it, and logs have it
  if (MayHavePasswords(text)) text = shown = WithoutPasswords(text);
  state_.slot->activity().Run(text, state_.eval.statement_time,
                              begins ? state_.eval.statement_time : state_.eval.format.transaction_time);
}

void Session::NoteQueued(const ParsedStatement& next) {
  if (state_.query_text.empty()) state_.query_text = *next.source;  // the query continues after COPY
  if (!state_.settings.hot().logging.is_on) return;
  // A cached plan may have been parsed from another text.
  statement_log_.Begin(next, queue_.size() == 1 ? state_.query_text : next.text(), nullptr);
}

void Session::WarnOfLongIdentifiers(std::string_view text, ResultSink& sink) const {
  for (const LongIdentifier& identifier : FindLongIdentifiers(text)) {
    if (!CheckText(identifier.name).ok()) return;  // the query is refused
    state_.Warn(sink, Severity::kNotice, "42622",
                "identifier \"" + identifier.name + "\" will be truncated to \"" + identifier.truncated + "\"");
  }
}

Status Session::StandardizeStrings(std::string_view& text, std::string& storage, ResultSink& sink) const {
  const StringSyntax syntax = state_.settings.hot().strings;
  // The owner of a database must not be able to change the meaning of the node's own statements.
  if (syntax.is_default() || state_.is_node) return OkStatus();
  ASSIGN_OR_RETURN(StandardText standard, WithStandardStrings(text, syntax));
  if (state_.settings.Get("escape_string_warning") == "on") {
    for (const Status& warning : standard.warnings)
      state_.Warn(sink, Severity::kWarning, warning.sqlstate(), std::string(warning.message()));
  }
  storage = std::move(standard.sql);
  text = storage;
  return OkStatus();
}

StatusOr<Progress> Session::Timed(StatementKind kind, StatusOr<Progress> progress) {
  if (progress.ok() && *progress == Progress::kCopyIn) return progress;
  if (state_.stale_reads.needs_label && progress.ok() && transaction_.txn) LabelStaleRead(state_);
  const Duration duration = state_.runtime.clock().MonoNow() - statement_begun_;
  state_.recorder.End(duration, progress.status());
  if (!progress.ok() || *progress != Progress::kDone) return progress;
  state_.shared.metrics.Answered(kind, duration);
  if (statement_log_.is_pending()) statement_log_.End(duration);
  return progress;
}

void Session::Fail() {
  copy_.Abandon();
  controller_.Abort();
}

void Session::Abandon(const Status& reason) {
  state_.hooks = nullptr;
  state_.routine_depth = 0;
  copy_.Abandon();
  controller_.Rollback();
  state_.slot->End(reason);
}

Status Session::TranslateError(Status status) {
  status = ToSqlError(status);
  // A cancellation that a range reports has the payload of KV.
  if (status.code() == Code::kCancelled && (!status.has_payload() || kv::GetError<kv::OtherError>(status) != nullptr)) {
    if (Status reason = state_.slot->end_reason(); !reason.ok()) return reason;
    if (state_.slot->stopping())
      return {Code::kUnavailable, "57P01", "terminating connection due to administrator command"};
    return {Code::kCancelled, "57014", "canceling statement due to user request"};
  }
  if (const auto* deadlock = kv::GetError<kv::TxnRetryError>(status); deadlock && status.sqlstate() == "40P01")
    return WithDeadlockStatements(state_, status, deadlock->owners);
  const bool is_timeout = status.code() == Code::kDeadlineExceeded && status.sqlstate() == "57014";
  const bool of_transaction =
      transaction_deadline_ != MonoTime::Infinite() && state_.context.deadline() == transaction_deadline_;
  if (is_timeout && of_transaction) return TransactionTimeoutError();
  if (is_timeout) {
    return {Code::kDeadlineExceeded, "57014", "canceling statement due to statement timeout"};
  }
  return privileges_.WithoutHiddenValues(status);
}

StatusOr<Progress> Session::Query(const runtime::Context&, std::string_view text, ResultSink& sink) {
  std::string standard;
  Scope scope(*this, &sink);
  if (Status valid = StandardizeStrings(text, standard, sink); !valid.ok()) {
    Fail();
    return valid;
  }
  NoteStatement(text);
  WarnOfLongIdentifiers(text, sink);
  portal_set_.statements().erase("");
  queue_.clear();
  state_.query_size = 0;
  queue_next_ = 0;
  state_.in_query = true;
  queue_literals_.clear();
  AdoptStaleness(state_, transaction_, controller_);
  // Cached plans are for the present. Without a majority, a lookup would also delay a SET that allows stale reads.
  const SqlServices& services = state_.shared.services;
  const bool is_cached = !transaction_.staleness.is_on() && (services.catalog.IsCurrent(*roles_.known()) ||
                                                             !services.is_cut_off || !services.is_cut_off());
  queue_compiled_ = is_cached ? compiler_.FindPlan(compiler_.KeyOf(text, {})) : nullptr;
  if (queue_compiled_ == nullptr && is_cached) queue_compiled_ = literal_plans_.Find(text, queue_literals_);
  if (queue_compiled_ != nullptr) {
    queue_.push_back(queue_compiled_->parsed);
  } else {
    const Status valid = CheckText(text);
    const Dialect dialect = state_.eval.format.dialect;
    auto parsed = valid.ok() ? sql::Parse(text, {}, dialect) : StatusOr<std::vector<ParsedStatement>>(valid);
    if (!parsed.ok()) {
      Fail();
      state_.in_query = false;
      return WithoutPasswords(TranslateError(parsed.status()), text);
    }
    for (ParsedStatement& statement : *parsed) {
      queue_.push_back(std::make_shared<ParsedStatement>(std::move(statement)));
    }
  }
  state_.query_size = queue_.size();
  if (queue_.empty()) {
    if (transaction_.staleness.is_on() && !transaction_.in_block()) controller_.Rollback();
    state_.in_query = false;
    sink.EmptyQuery();
    return Progress::kDone;
  }
  return RunQueue(sink);
}

void Session::StartTimeouts() {
  const Settings::Hot& hot = state_.settings.hot();
  state_.context = *request_context_;
  transaction_deadline_ = transaction_.deadline;
  if (hot.transaction_timeout > Duration::zero() && transaction_.state() == SessionTransaction::State::kNone) {
    transaction_deadline_ = state_.runtime.clock().MonoNow() + hot.transaction_timeout;
  }
  if (transaction_deadline_ != MonoTime::Infinite())
    state_.context = state_.context.WithDeadline(transaction_deadline_);
  state_.untimed_context.reset();
  if (hot.statement_timeout > Duration::zero())
    state_.untimed_context = std::exchange(state_.context, state_.context.WithTimeout(hot.statement_timeout));
}

// The statements of a Query message, from where it stopped. They are one implicit transaction.
StatusOr<Progress> Session::RunQueue(ResultSink& sink) {
  const bool single = queue_.size() == 1;
  std::shared_ptr<const ParsedStatement> in_portal;
  CompiledStatementPtr started;
  uint64_t mark = 0;
  auto run_next = [&](const std::shared_ptr<const ParsedStatement>& parsed) -> StatusOr<Progress> {
    RETURN_IF_ERROR(transaction_.CheckNotFailed(parsed->node));
    if (IsReadInPortal(parsed->node)) in_portal = parsed;
    CompiledStatementPtr compiled = queue_compiled_;
    const bool is_fresh = !queue_literals_.empty();
    if (!is_fresh && (compiled == nullptr || !compiler_.IsStillValid(*compiled))) {
      // A statement out of the plan cache may have been compiled as one of several: then its source is the text of all.
      std::string_view key_text = queue_compiled_ != nullptr ? std::string_view(queue_compiled_->text)
                                  : single                   ? std::string_view(*parsed->source)
                                                             : parsed->text();
      ASSIGN_OR_RETURN(compiled, compiler_.CompileParsed(parsed, key_text, {}));
    }
    if (compiled->parameter_types.size() != queue_literals_.size() && !ExplainsGenericPlan(*compiled)) {
      return Status(Code::kNotFound, "42P02", "there is no parameter $1");
    }
    if (!single && transaction_.state() == SessionTransaction::State::kNone &&
        !std::holds_alternative<ParsedTransaction>(parsed->node)) {
      transaction_.OpenTxn();
    }
    RETURN_IF_ERROR(compiler_.CheckStart(*compiled, queue_literals_));
    portal_set_.portals().erase("");
    RETURN_IF_ERROR(cursors_.OpenOthers(*compiled, nullptr));
    in_portal = parsed;
    started = compiled;
    state_.recorder.Begin(compiled, statement_begun_);
    mark = sink.Mark();
    const FormatCodes formats = portal_set_.SimpleFormats(parsed->node);
    if (compiled->returns_rows()) {
      sink.Describe(compiled->result, formats);
      sink.StartRows(compiled->result, formats, state_.eval.format);
    }
    return Timed(TraitsOf(parsed->node).kind,
                 dispatcher_.RunCompiled(compiled, queue_literals_, formats,
                                         single ? Commit::kWithStatement : Commit::kLater, sink));
  };
  while (queue_next_ < queue_.size()) {
    in_portal = nullptr;
    started = nullptr;
    statement_begun_ = state_.runtime.clock().MonoNow();
    if (queue_next_ > 0) StartTimeouts();
    if (queue_next_ > 0) AdoptStaleness(state_, transaction_, controller_);
    NoteQueued(*queue_[queue_next_]);
    auto progress = run_next(queue_[queue_next_++]);
    if (progress.ok() && started) audit_.Tell(*started, OkStatus());
    if (!progress.ok()) {
      Status status = TranslateError(progress.status());
      if (started) audit_.Tell(*started, status);
      Fail();
      if (in_portal) portal_set_.LeaveFailedPortal(std::move(in_portal), started.get());
      // All but queries describe their rows when these are complete.
      if (started && started->returns_rows() && !RunsInPieces(*started)) sink.Rewind(mark);
      state_.in_query = false;
      return status;
    }
    if (*progress == Progress::kCopyIn) return Progress::kCopyIn;
  }
  state_.in_query = false;
  if (transaction_.state() == SessionTransaction::State::kImplicit) {
    RETURN_IF_ERROR(TranslateError(controller_.CommitTransaction()));
  } else if (transaction_.state() == SessionTransaction::State::kNone) {
    catalog_.ReleaseCatalog();
  }
  return Progress::kDone;
}

Status Session::Parse(const runtime::Context&, std::string_view name, std::string_view text,
                      std::span<const Oid> parameter_types, ResultSink& sink) {
  Scope scope(*this, &sink);
  WarnOfLongIdentifiers(text, sink);
  AdoptStaleness(state_, transaction_, controller_);
  auto parse = [&]() -> Status {
    if (name.empty()) portal_set_.statements().erase("");  // whatever becomes of the new one
    std::string standard;
    RETURN_IF_ERROR(StandardizeStrings(text, standard, sink));
    RETURN_IF_ERROR(CheckText(text));
    RETURN_IF_ERROR(info_.CheckTypesAreOfDatabase(parameter_types));
    const HeapGrowth growth;
    ASSIGN_OR_RETURN(CompiledStatementPtr compiled, compiler_.CompileText(text, parameter_types));
    if (!name.empty() && portal_set_.statements().contains(name)) {
      return {Code::kAlreadyExists, "42P05", "prepared statement \"" + std::string(name) + "\" already exists"};
    }
    RetainedMemory::Charge charge;
    if (!name.empty()) {
      // A plan from the cache may outlive its entry, so each of its users pays a part.
      const uint64_t bytes = std::max(growth.bytes(), compiled->heap_bytes / uint64_t(compiled.use_count()));
      ASSIGN_OR_RETURN(charge, state_.retained.Hold(bytes + sizeof(Prepared) + name.size() + text.size()));
    }
    portal_set_.statements().insert_or_assign(std::string(name),
                                              Prepared{.compiled = std::move(compiled),
                                                       .text = name.empty() ? "" : WithoutPasswords(text),
                                                       .created = state_.eval.statement_time,
                                                       .charge = std::move(charge)});
    return OkStatus();
  };
  return scope.Finish(parse());
}

Status Session::Bind(const runtime::Context&, std::string_view portal, std::string_view statement,
                     const BindParameters& parameters, FormatCodes result_formats, ResultSink&) {
  Scope scope(*this);
  AdoptStaleness(state_, transaction_, controller_);
  if (transaction_.txn) transaction_.txn->ExpireCertainty();
  auto bind = [&]() -> Status {
    const auto it = portal_set_.statements().find(statement);
    if (it == portal_set_.statements().end()) return NoStatement(statement);
    RETURN_IF_ERROR(CheckBind(*it->second.compiled, statement, parameters.values.size()));
    if (!portal.empty() && portal_set_.portals().contains(portal)) {
      return {Code::kAlreadyExists, "42P03", "cursor \"" + std::string(portal) + "\" already exists"};
    }
    Portal& target = portal_set_.portals()[std::string(portal)];
    const Status filled = FillPortal(target, portal, it->second, parameters, std::move(result_formats));
    // Its name is taken all the same, until the transaction ends.
    if (!filled.ok()) target = portal_set_.NewPortal(portal, std::make_shared<CompiledStatement>());
    return filled;
  };
  return scope.Finish(bind());
}

// What can be said before there is a portal.
Status Session::CheckBind(const CompiledStatement& compiled, std::string_view name, size_t value_count) const {
  if (value_count != compiled.parameter_types.size()) {
    return {Code::kInvalidArgument, "08P01",
            "bind message supplies " + std::to_string(value_count) + " parameters, but prepared statement \"" +
                std::string(name) + "\" requires " + std::to_string(compiled.parameter_types.size())};
  }
  if (transaction_.state() != SessionTransaction::State::kFailed) return OkStatus();
  return compiled.parsed ? transaction_.CheckNotFailed(compiled.parsed->node) : TransactionFailed();
}

Status Session::FillPortal(Portal& target, std::string_view name, Prepared& prepared, const BindParameters& parameters,
                           FormatCodes result_formats) {
  const HeapGrowth growth;
  target = portal_set_.NewPortal(name, prepared.compiled);
  target.parameters.resize(parameters.values.size());
  for (size_t i = 0; i < parameters.values.size(); ++i) {
    target.parameters[i] = Datum::Null();
    if (!parameters.values[i]) continue;
    const Type type = prepared.compiled->parameter_types[i];
    const Oid element = ElementTypeOf(type.oid);
    const Oid scalar = element == oid::kInvalid ? type.oid : element;
    // The input of these types may look up names, and a plan from the cache has not opened the catalog.
    if (IsOidType(scalar) || scalar == oid::kAclitem || scalar >= kFirstUserOid) catalog_.Get();
    std::string shown;
    auto value = compiler_.ReadParameter(type, *parameters.values[i], FormatOf(parameters.formats, i) == 0, &shown);
    if (!value.ok()) return InParameter(value.status(), name, i, shown);
    target.parameters[i] = std::move(*value);
  }
  RETURN_IF_ERROR(compiler_.Revalidate(prepared));
  target.compiled = prepared.compiled;
  // A FETCH returns the columns of the cursor that has the name now.
  if (const auto& parsed = prepared.compiled->parsed; parsed && std::holds_alternative<ParsedFetch>(parsed->node)) {
    ASSIGN_OR_RETURN(target.compiled, compiler_.CompileParsed(parsed, prepared.compiled->text, {}));
  }
  RETURN_IF_ERROR(compiler_.CheckParameters(*target.compiled, target.parameters));
  RETURN_IF_ERROR(compiler_.CheckStart(*target.compiled, target.parameters));
  const size_t columns = target.compiled->result.size();
  if (target.compiled->returns_rows() && result_formats.size() > 1 && result_formats.size() != columns) {
    return {Code::kInvalidArgument, "08P01",
            "bind message has " + std::to_string(result_formats.size()) + " result formats but query has " +
                std::to_string(columns) + " columns"};
  }
  target.formats = std::move(result_formats);
  if (!name.empty()) {
    ASSIGN_OR_RETURN(target.charge, state_.retained.Hold(growth.bytes() + sizeof(Portal) + sizeof(RunningPortal)));
  }
  // A portal with a name may have to wait for its first Execute while other statements run.
  const bool opens = !name.empty() && transaction_.state() == SessionTransaction::State::kBlock;
  return opens && RunsInPieces(*target.compiled) ? cursors_.OpenPortal(target) : OkStatus();
}

StatusOr<StatementDescription> Session::DescribeStatement(const runtime::Context&, std::string_view name) {
  Scope scope(*this);
  auto it = portal_set_.statements().find(name);
  if (it == portal_set_.statements().end()) return scope.Finish(NoStatement(name));
  AdoptStaleness(state_, transaction_, controller_);
  if (it->second.compiled->returns_rows()) {  // the types of parameters never change
    if (transaction_.state() == SessionTransaction::State::kFailed) return TransactionFailed();
    RETURN_IF_ERROR(scope.Finish(compiler_.Revalidate(it->second)));
    const ParsedNode& node = it->second.compiled->parsed->node;
    if (const auto* fetch = std::get_if<ParsedFetch>(&node); fetch && portal_set_.RowsOf(node) == nullptr)
      return scope.Finish(Status(Code::kNotFound, "34000", "cursor \"" + fetch->cursor + "\" does not exist"));
  }
  StatementDescription description;
  for (Type type : it->second.compiled->parameter_types) description.parameters.push_back(type.oid);
  description.columns = it->second.compiled->declared_result();
  description.returns_rows = it->second.compiled->returns_rows();
  return description;
}

StatusOr<StatementDescription> Session::DescribePortal(const runtime::Context&, std::string_view name,
                                                       FormatCodes& formats) {
  auto it = portal_set_.portals().find(name);
  if (it == portal_set_.portals().end()) return Scope(*this).Finish(NoPortal(name));
  if (transaction_.state() == SessionTransaction::State::kFailed && it->second.compiled->returns_rows()) {
    return TransactionFailed();
  }
  formats = it->second.formats;
  StatementDescription description;
  description.columns = it->second.compiled->result;
  description.returns_rows = it->second.compiled->returns_rows();
  return description;
}

StatusOr<Progress> Session::Execute(const runtime::Context&, std::string_view name, uint64_t row_limit,
                                    AfterExecute after, ResultSink& sink) {
  Scope scope(*this, &sink);
  auto it = portal_set_.portals().find(name);
  if (it == portal_set_.portals().end()) return scope.Finish(NoPortal(name));
  Portal& portal = it->second;
  const PortalSet::Executing executing(portal_set_, portal);
  // Statements between Bind and here may have changed its tables.
  if (!portal.is_open && transaction_.catalog && transaction_.catalog->has_changes()) {
    RETURN_IF_ERROR(scope.Finish(compiler_.Revalidate(portal.compiled)));
  }
  const CompiledStatement& compiled = *portal.compiled;
  NoteStatement(compiled.text);
  if (compiled.parsed == nullptr) {
    sink.EmptyQuery();
    return Progress::kDone;
  }
  statement_begun_ = state_.runtime.clock().MonoNow();
  const StatementKind kind = TraitsOf(compiled.parsed->node).kind;
  Status allowed = transaction_.CheckNotFailed(compiled.parsed->node);
  if (allowed.ok()) allowed = cursors_.OpenOthers(compiled, &portal);
  if (!allowed.ok()) return scope.Finish(allowed);
  if (state_.settings.hot().logging.is_on) statement_log_.Begin(*compiled.parsed, compiled.text, &portal);
  sink.StartRows(compiled.result, portal.formats, state_.eval.format);
  const CompiledStatementPtr told = portal.position == 0 ? portal.compiled : nullptr;  // once, not with each portion
  if (told) state_.recorder.Begin(told, statement_begun_);
  if (portal.is_open) return audit_.Tell(told, scope.Finish(Timed(kind, cursors_.RunPortal(portal, row_limit, sink))));
  const bool alone = after == AfterExecute::kSync && transaction_.state() == SessionTransaction::State::kNone;
  const Commit commit = alone ? Commit::kWithStatement : Commit::kLater;
  if (row_limit > 0 && compiled.returns_rows()) {
    auto progress = Timed(kind, RunsInPieces(compiled) ? cursors_.RunPortal(portal, row_limit, sink)
                                                       : dispatcher_.RunInPortions(portal, row_limit, commit, sink));
    return audit_.Tell(told, scope.Finish(std::move(progress)));
  }
  // The portal may be gone afterwards (COMMIT closes portals): hold what the run needs.
  CompiledStatementPtr held = portal.compiled;
  std::vector<Datum> parameters = std::move(portal.parameters);
  FormatCodes formats = portal.formats;
  portal.is_open = true;
  portal.has_failed = held->result.empty();  // as far as another Execute is concerned
  sink.StartRows(held->result, formats, state_.eval.format);
  return audit_.Tell(told, scope.Finish(Timed(kind, dispatcher_.RunCompiled(held, parameters, formats, commit, sink))));
}

StatusOr<bool> Session::ReadByKeys(const runtime::Context&, std::string_view statement,
                                   const BindParameters& parameters, size_t count, std::vector<bool>& found,
                                   ResultSink& sink) {
  if (transaction_.state() != SessionTransaction::State::kNone || count == 0) return false;
  const auto prepared = portal_set_.statements().find(statement);
  if (prepared == portal_set_.statements().end()) return false;
  Scope scope(*this);
  StatusOr<bool> done = ReadRows(prepared->second, parameters, count, found, sink);
  if (!done.ok()) return scope.Finish(done.status());
  catalog_.ReleaseCatalog();
  return done;
}

// Wrong values, and statements that an auditor wants to know of, are for Bind and Execute.
StatusOr<bool> Session::ReadRows(Prepared& prepared, const BindParameters& parameters, size_t count,
                                 std::vector<bool>& found, ResultSink& sink) {
  const AuditLog* const audit = state_.shared.services.audit;
  if (audit != nullptr && audit->Wants(AuditClass::kRead)) return false;
  std::optional<MonoTime> begun;
  if (parameters.values.size() == count && repeated_read_.Bind(prepared.compiled, parameters)) {
    begun = BeginKeyReads(prepared.compiled);
    ASSIGN_OR_RETURN(const bool is_done, repeated_read_.Run(found, sink));
    if (is_done) {
      EndKeyReads(*begun, found);
      return true;
    }
  }
  AccessPtr access = roles_.known();
  const uint64_t generation = state_.shared.services.catalog.generation();
  RETURN_IF_ERROR(compiler_.Revalidate(prepared));
  const CompiledStatementPtr compiled = prepared.compiled;
  if (!compiled->is_plan() || !ReadsByKey(PlanOf(*compiled->plan)) || !compiled->as_of.empty()) return false;
  const ConstantErrors& errors = compiled->constant_errors;
  if (!errors.first.ok() || !errors.with_parameters.empty()) return false;
  const std::vector<Type>& types = compiled->parameter_types;
  if (parameters.values.size() != types.size() * count) return false;
  std::vector<Datum> values(parameters.values.size(), Datum::Null());
  for (size_t i = 0; i < values.size(); ++i) {
    if (!parameters.values[i]) continue;
    const size_t place = i % types.size();
    auto value = compiler_.ReadParameter(types[place], *parameters.values[i], FormatOf(parameters.formats, place) == 0);
    if (!value.ok()) return false;
    values[i] = std::move(*value);
  }
  RETURN_IF_ERROR(privileges_.Check(*compiled));
  if (!begun) begun = BeginKeyReads(compiled);
  const SessionLocks::Statement locking(locks_);
  const uint64_t mark = sink.Mark();
  for (int attempt = 0;; ++attempt) {
    MemoryAccount memory = state_.NewStatementMemory();
    ExecEnv env = runner_.MakeEnv(values, nullptr, memory);
    sink.StartRows(compiled->result, {}, state_.eval.format);
    const Status status = RunKeyReads(state_.context, *compiled->plan, env, count, found, sink);
    if (status.ok()) break;
    const bool again = IsRetryable(status) && attempt < state_.shared.limits.retries_max && state_.context.Check().ok();
    if (!again || !sink.Rewind(mark)) return status;
    state_.recorder.NoteRetry();
    locks_.OnRerun(status);
  }
  if (const Status held = CheckStillHeld(transaction_.catalog.get(), state_.shared.services.database); !held.ok()) {
    if (sink.Rewind(mark)) return false;
    return held;
  }
  state_.SendNotes(sink);
  repeated_read_.Remember({compiled, std::move(access), generation, transaction_.catalog->CommitDeadline()});
  EndKeyReads(*begun, found);
  return true;
}

MonoTime Session::BeginKeyReads(const CompiledStatementPtr& compiled) {
  NoteStatement(compiled->text);
  const MonoTime begun = state_.runtime.clock().MonoNow();
  state_.recorder.Begin(compiled, begun);
  state_.recorder.NotePlan(*compiled, compiled->plan);
  return begun;
}

void Session::EndKeyReads(MonoTime begun, const std::vector<bool>& found) {
  const size_t count = found.size();
  const Duration took = state_.runtime.clock().MonoNow() - begun;
  state_.recorder.NoteRows(uint64_t(std::count(found.begin(), found.end(), true)));
  state_.recorder.End(took, OkStatus(), count);
  for (size_t i = 0; i < count; ++i) {  // statements for the client all the same, each in a transaction
    state_.shared.metrics.Answered(StatementKind::kSelect, took);
    state_.shared.metrics.Ended(/*committed=*/true);
  }
}

Status Session::CloseStatement(std::string_view name) {
  if (auto it = portal_set_.statements().find(name); it != portal_set_.statements().end())
    portal_set_.statements().erase(it);
  return OkStatus();
}

Status Session::ClosePortal(std::string_view name) {
  if (auto it = portal_set_.portals().find(name); it != portal_set_.portals().end()) portal_set_.portals().erase(it);
  return OkStatus();
}

Status Session::ResumeJob(jobs::Job& job) {
  constexpr Duration kUndoPatience = 1h;  // then it is adopted again
  Scope scope(*this);
  NoteStatement(job.record().description);
  const OnlineParts parts = schema_changes_.online_parts();
  return scope.Finish(ChangeJob(parts, job).Run(kUndoPatience));
}

StatusOr<std::shared_ptr<ReplicationSender>> Session::NewReplicationSender() {
  const AccessPtr access = roles_.known();
  const RoleDescriptor* const role = access->Find(info_.session_user());
  if (role == nullptr || !(role->superuser || role->replication))
    return Status(Code::kPermissionDenied, "42501", "must be superuser or replication role to start walsender");
  ReplicationService* const service = state_.shared.services.replication;
  const DatabaseDescriptor* const database = access->FindDatabase(names_.database());
  if (service == nullptr || database == nullptr) return ClientSession::NewReplicationSender();
  const auto timeout = [this] {
    const auto parsed = ParseText({oid::kInterval}, state_.settings.Get("wal_sender_timeout").value_or("0"), {});
    return parsed.ok() ? Duration(parsed->as_interval().micros * 1us + parsed->as_interval().days * 24h) : Duration(0);
  };
  const auto show = [this](std::string_view command) { state_.slot->activity().ShowSender(command); };
  show("");
  return service->NewSender({*this, [this] { return state_.settings.hot().format; }, timeout, show}, *database);
}

Status Session::RunInBlock(const std::function<Status(kv::Txn&)>& body) {
  if (transaction_.status() != TransactionStatus::kInBlock) return InternalError("there is no transaction block");
  Scope scope(*this);
  kv::Txn& txn = transaction_.OpenTxn();
  ++transaction_.statements_run;  // the transaction can no longer be restarted unnoticed
  state_.replay.is_possible = false;
  txn.ExpireCertainty();
  txn.BeginStatement();
  return scope.Finish(ToSqlError(body(txn)));
}

Status Session::Sync(const runtime::Context&) {
  copy_.Abandon();
  if (transaction_.state() == SessionTransaction::State::kImplicit) {
    Scope scope(*this);
    return scope.Finish(controller_.CommitTransaction());
  }
  if (!transaction_.in_block()) {
    portal_set_.ClosePortals();
    catalog_.ReleaseCatalog();
  }
  return OkStatus();
}

Status Session::CopyData(const runtime::Context&, std::string_view bytes) {
  Scope scope(*this);
  if (!copy_.is_receiving()) return OkStatus();
  const Status status = copy_.AppendInput(bytes);
  return status.ok() ? status : FailCopy(scope, status);
}

// Ends the Query it came in as well.
Status Session::FailCopy(Scope& scope, const Status& status) {
  const CompiledStatementPtr compiled = copy_.is_receiving() && state_.in_query ? copy_.statement() : nullptr;
  state_.in_query = false;
  const Status translated = scope.Finish(Timed(StatementKind::kCopy, status).status());
  if (compiled) portal_set_.LeaveFailedPortal(compiled->parsed, compiled.get());
  return translated;
}

StatusOr<Progress> Session::CopyDone(const runtime::Context&, ResultSink& sink) {
  Scope scope(*this, &sink);
  state_.SendNotes(sink);  // of triggers
  if (!copy_.is_receiving()) return Progress::kDone;
  const StatusOr<uint64_t> rows = copy_.FinishInput(sink);
  if (!rows.ok()) return FailCopy(scope, rows.status());
  const std::string tag = "COPY " + std::to_string(*rows);
  if (state_.in_query && queue_.size() == 1 && transaction_.state() == SessionTransaction::State::kImplicit) {
    // The tag means that the rows are there: commit before it is said.
    Status status = controller_.CommitTransaction();
    if (!status.ok()) return scope.Finish(std::move(status));
  }
  sink.CommandComplete(tag);
  state_.recorder.NoteRows(*rows);
  IgnoreError(Timed(StatementKind::kCopy, Progress::kDone), "it returns the outcome that it was given");
  if (!state_.in_query) return Progress::kDone;
  return RunQueue(sink);
}

Status Session::CopyFail(const runtime::Context&, std::string_view reason) {
  Scope scope(*this);
  const Status status(Code::kAborted, "57014", "COPY from stdin failed: " + std::string(reason));
  return FailCopy(scope, copy_.is_receiving() ? copy_.AtCurrentLine(status) : status);
}

// In a transaction, the earlier of its two timeouts.
Duration Session::IdleTimeout(Duration silent_for) const {
  Duration idle = transaction_.in_block() ? state_.settings.hot().idle_in_transaction_timeout
                  : transaction_.state() == SessionTransaction::State::kNone
                      ? state_.settings.hot().idle_session_timeout
                      : Duration::zero();
  if (idle != Duration::zero()) idle = std::max(Duration(1), idle - silent_for);
  if (transaction_.deadline == MonoTime::Infinite()) return idle;
  const Duration left = std::max(Duration(1), transaction_.deadline - state_.runtime.clock().MonoNow());
  return idle == Duration::zero() ? left : std::min(idle, left);
}

Status Session::IdleTimeoutError() const {
  if (state_.runtime.clock().MonoNow() >= transaction_.deadline) return TransactionTimeoutError();
  if (transaction_.in_block()) {
    return {Code::kDeadlineExceeded, "25P03", "terminating connection due to idle-in-transaction timeout"};
  }
  return {Code::kDeadlineExceeded, "57P05", "terminating connection due to idle-session timeout"};
}

Status Session::TransactionTimeoutError() {
  return {Code::kDeadlineExceeded, "25P04", "terminating connection due to transaction timeout"};
}

}  // namespace orrery::sql
