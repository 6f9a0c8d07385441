#include <algorithm>

#include "orrery/sql/catalog/catalog_functions.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/exec/kv_errors.h"
#include "orrery/sql/parser/hidden_passwords.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/client_text.h"
#include "orrery/sql/types/quoted_identifiers.h"
#include "orrery/sql/types/text_io.h"
#include "sql/session/portals/session_parts.h"
#include "sql/session/runner/session_literals.h"
#include "sql/session/runner/session_rights.h"
#include "sql/session/scope.h"
#include "sql/session/stats/session_statement_log.h"

namespace orrery::sql {

void CancelSlot::Cancel() {
  runtime::MutexLock lock(mutex_);
  State running = State::kRunning;
  if (state_.compare_exchange_strong(running, State::kCancelled)) scope_.Cancel();
}
const runtime::Context& CancelSlot::Start() {
  state_.store(State::kRunning);
  if (ends_) Cancel();
  return scope_.context;
}
bool CancelSlot::Finish() {
  if (state_.exchange(State::kIdle) != State::kCancelled) return false;
  runtime::MutexLock lock(mutex_);  // Cancel is through with the old scope
  scope_ = base_.WithCancel();
  return true;
}

void CancelSlot::End(const Status& reason) {
  {
    runtime::MutexLock lock(mutex_);
    if (end_reason_.ok()) end_reason_ = reason;
  }
  ends_ = true;
  Cancel();
  Wake();
}
Status CancelSlot::end_reason() const {
  if (!ends_) return OkStatus();
  runtime::MutexLock lock(mutex_);
  return end_reason_;
}
void CancelSlot::SetWaker(std::function<void()> wake) {
  runtime::MutexLock lock(mutex_);
  wake_ = std::move(wake);
}
void CancelSlot::Wake() {
  runtime::MutexLock lock(mutex_);
  if (wake_) wake_();
}

int64_t SharedSessions::NextRowId(runtime::Clock& clock) {
  constexpr int kNodeBits = 15;
  int64_t now = clock.WallNowNs() / 10'000;
  int64_t last = last_row_id.load(std::memory_order_relaxed);
  int64_t next = 0;
  do {
    next = std::max(now, last + 1);
  } while (!last_row_id.compare_exchange_weak(last, next));
  return int64_t(uint64_t(next) << kNodeBits | (services.node.value() & ((1u << kNodeBits) - 1)));
}

std::vector<ActivityRow> SharedSessions::Activity() {
  std::vector<std::shared_ptr<CancelSlot>> all;
  {
    runtime::MutexLock lock(mutex);
    for (const auto& [pid, slot] : slots) all.push_back(slot);
  }
  std::vector<ActivityRow> rows;
  for (const auto& slot : all) rows.push_back(slot->activity().Row());
  return rows;
}

std::shared_ptr<CancelSlot> SharedSessions::Find(int32_t pid) {
  runtime::MutexLock lock(mutex);
  const auto found = slots.find(pid);
  return found == slots.end() ? nullptr : found->second;
}

std::string SharedSessions::StatementOf(int32_t pid) {
  const std::shared_ptr<CancelSlot> slot = Find(pid);
  return slot ? slot->activity().Row().query : std::string();
}

namespace {

// A label forks the same stream each time: every session needs one of its own, or all make the same row ids.
std::unique_ptr<runtime::Random> NewSessionRandom(runtime::Random& random) {
  return random.Fork("session " + std::to_string(random.Next()));
}

}  // namespace

Session::Session(SharedSessions& shared, std::shared_ptr<CancelSlot> slot, const runtime::Context& context,
                 const SessionStart& start)
    : shared_(shared),
      slot_(std::move(slot)),
      runtime_(context.runtime()),
      context_(context),
      random_(NewSessionRandom(context.runtime().random())),
      database_(start.database),
      memory_(MemoryPool::kUnlimited, shared.services.memory),
      settings_(shared.services.time_zones) {
  is_node_ = start.is_node;
  slot_->activity().Open(start, slot_->pid(), WallNow(), slot_->database());
  eval_.volatile_source = this;
  eval_.cache = &eval_cache_;
  // Values are made before anybody can account for them: an eighth of the memory for one, but what a row may have.
  constexpr uint64_t kTextBytesMin = uint64_t{64} << 20;
  if (const MemoryPool* const memory = shared.services.memory) {
    eval_cache_.set_text_bytes_max(std::max(kTextBytesMin, memory->limit_bytes() / 8));
  }
}

Session::~Session() {
  copy_in_.reset();  // its loader may be using the transaction
  ClosePortals();
  LeaveTransaction();
  if (transaction_.state() != SessionTransaction::State::kNone) shared_.metrics.Ended(/*committed=*/false);
  transaction_.Clear();
  locks_.Close();
  notifications_.Close();
  slot_->SetWaker(nullptr);
  shared_.services.catalog.EndTemporary(names_.temporary());
  runtime::MutexLock lock(shared_.mutex);
  shared_.slots.erase(slot_->pid());
}

uint64_t SharedSessions::SessionsIn(uint64_t database) {
  runtime::MutexLock lock(mutex);
  return uint64_t(std::count_if(slots.begin(), slots.end(),
                                [&](const auto& entry) { return entry.second->database().value() == database; }));
}

Status Session::ApplyStart(const SessionStart& start, AccessPtr access) {
  names_.Enter(slot_->database(), slot_->pid());
  if (shared_.services.offers_tls) RETURN_IF_ERROR(settings_.SetDefault("ssl", "on"));
  const RoleId role = access->Find(start.user)->id;
  slot_->activity().SetRole(role);
  roles_.Enter(role, std::move(access));
  for (const auto& [name, value] : start.parameters) {
    if (SessionRoles::IsIdentity(ToLower(name))) {
      RETURN_IF_ERROR(roles_.Set(ToLower(name), value, SettingScope::kDefault));
      continue;
    }
    RETURN_IF_ERROR(roles_.CheckMaySet(name));
    // Checked as SET would, kept as what RESET goes back to.
    RETURN_IF_ERROR(settings_.Set(name, value, SettingScope::kSession));
    RETURN_IF_ERROR(settings_.Reset(name));
    RETURN_IF_ERROR(settings_.SetDefault(name, value));
  }
  return OkStatus();
}

std::vector<std::pair<std::string, std::string>> Session::TakeReportedParameters() {
  auto changed = settings_.TakeReported();
  for (const auto& [name, value] : changed) {
    if (name == "application_name") slot_->activity().SetApplicationName(value);
  }
  return changed;
}

void Session::OnAnswered() {
  if (settings_.hot().tracks_activity) slot_->activity().Rest(transaction_.status(), WallNow());
  else slot_->activity().Disable();
}

void Session::NoteStatement(std::string_view text) {
  notes_.clear();
  pending_log_.reset();
  query_text_ = text;
  if (!settings_.hot().tracks_activity) return slot_->activity().Disable();
  const bool begins = transaction_.state() == SessionTransaction::State::kNone;
  std::string shown;  // others see it, and logs have it
  if (MayHavePasswords(text)) text = shown = WithoutPasswords(text);
  slot_->activity().Run(text, eval_.statement_time, begins ? eval_.statement_time : eval_.format.transaction_time);
}

void Session::NoteQueued(const ParsedStatement& next) {
  if (query_text_.empty()) query_text_ = *next.source;  // the query continues after COPY
  if (!settings_.hot().logging.is_on) return;
  // A cached plan may have been parsed from another text.
  StatementLog(*this).Begin(next, queue_.size() == 1 ? query_text_ : next.text(), nullptr);
}

StatusOr<Progress> Session::Timed(StatementKind kind, StatusOr<Progress> progress) {
  if (!progress.ok() || *progress != Progress::kDone) return progress;
  const Duration duration = runtime_.clock().MonoNow() - statement_begun_;
  shared_.metrics.Answered(kind, duration);
  if (pending_log_) StatementLog(*this).End(duration);
  return progress;
}

StatusOr<Progress> Session::Query(const runtime::Context&, std::string_view text, ResultSink& sink) {
  Scope scope(*this);
  NoteStatement(text);
  WarnOfLongIdentifiers(text, sink);
  statements_.erase("");
  queue_.clear();
  queue_next_ = 0;
  in_query_ = true;
  queue_literals_.clear();
  queue_compiled_ = Rights(*this).FindPlan(KeyOf(text, {}));
  if (queue_compiled_ == nullptr) queue_compiled_ = Literals(*this).Find(text, queue_literals_);
  if (queue_compiled_ != nullptr) {
    queue_.push_back(queue_compiled_->parsed);
  } else {
    const Status valid = CheckText(text);
    auto parsed = valid.ok() ? sql::Parse(text) : StatusOr<std::vector<ParsedStatement>>(valid);
    if (!parsed.ok()) {
      Fail();
      in_query_ = false;
      return WithoutPasswords(parsed.status(), text);
    }
    for (ParsedStatement& statement : *parsed) {
      queue_.push_back(std::make_shared<ParsedStatement>(std::move(statement)));
    }
  }
  if (queue_.empty()) {
    in_query_ = false;
    sink.EmptyQuery();
    return Progress::kDone;
  }
  return RunQueue(sink);
}

Status Session::Parse(const runtime::Context&, std::string_view name, std::string_view text,
                      std::span<const Oid> parameter_types, ResultSink& sink) {
  Scope scope(*this);
  WarnOfLongIdentifiers(text, sink);
  auto parse = [&]() -> Status {
    if (name.empty()) statements_.erase("");  // whatever becomes of the new one
    RETURN_IF_ERROR(CheckText(text));
    ASSIGN_OR_RETURN(CompiledStatementPtr compiled, CompileText(text, parameter_types));
    if (!name.empty() && statements_.contains(name)) {
      return {Code::kAlreadyExists, "42P05", "prepared statement \"" + std::string(name) + "\" already exists"};
    }
    statements_.insert_or_assign(std::string(name), Prepared{.compiled = std::move(compiled),
                                                             .text = name.empty() ? "" : WithoutPasswords(text),
                                                             .created = eval_.statement_time});
    return OkStatus();
  };
  return scope.Finish(parse());
}

namespace {

Status NoStatement(std::string_view name) {
  std::string what = name.empty() ? "unnamed prepared statement" : "prepared statement \"" + std::string(name) + "\"";
  return {Code::kNotFound, "26000", what + " does not exist"};
}
Status NoPortal(std::string_view name) {
  return {Code::kNotFound, "34000", "portal \"" + std::string(name) + "\" does not exist"};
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

}  // namespace

Status Session::Bind(const runtime::Context&, std::string_view portal, std::string_view statement,
                     const BindParameters& parameters, FormatCodes result_formats, ResultSink&) {
  Scope scope(*this);
  auto bind = [&]() -> Status {
    const auto it = statements_.find(statement);
    if (it == statements_.end()) return NoStatement(statement);
    RETURN_IF_ERROR(CheckBind(*it->second.compiled, statement, parameters.values.size()));
    if (!portal.empty() && portals_.contains(portal)) {
      return {Code::kAlreadyExists, "42P03", "cursor \"" + std::string(portal) + "\" already exists"};
    }
    Portal& target = portals_[std::string(portal)];
    const Status filled = FillPortal(target, portal, it->second, parameters, std::move(result_formats));
    // Its name is taken all the same, until the transaction ends.
    if (!filled.ok()) target = NewPortal(portal, std::make_shared<CompiledStatement>());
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
  return compiled.parsed ? CheckNotFailed(compiled.parsed->node) : TransactionFailed();
}

Status Session::FillPortal(Portal& target, std::string_view name, Prepared& prepared, const BindParameters& parameters,
                           FormatCodes result_formats) {
  target = NewPortal(name, prepared.compiled);
  target.parameters.resize(parameters.values.size());
  for (size_t i = 0; i < parameters.values.size(); ++i) {
    target.parameters[i] = Datum::Null();
    if (!parameters.values[i]) continue;
    const Type type = prepared.compiled->parameter_types[i];
    const Oid element = ElementTypeOf(type.oid);
    // A plan from the cache may have asked for no names yet.
    if (IsOidType(element == oid::kInvalid ? type.oid : element)) (void)Catalog();
    std::string shown;
    auto value = ReadParameter(type, *parameters.values[i], FormatOf(parameters.formats, i) == 0, &shown);
    if (!value.ok()) return InParameter(value.status(), name, i, shown);
    target.parameters[i] = std::move(*value);
  }
  RETURN_IF_ERROR(Revalidate(prepared.compiled));
  target.compiled = prepared.compiled;
  RETURN_IF_ERROR(CheckStart(*target.compiled, target.parameters));
  const size_t columns = target.compiled->result.size();
  if (target.compiled->returns_rows() && result_formats.size() > 1 && result_formats.size() != columns) {
    return {Code::kInvalidArgument, "08P01",
            "bind message has " + std::to_string(result_formats.size()) + " result formats but query has " +
                std::to_string(columns) + " columns"};
  }
  target.formats = std::move(result_formats);
  // A portal with a name may have to wait for its first Execute while other statements run.
  const bool opens = !name.empty() && transaction_.state() == SessionTransaction::State::kBlock;
  return opens && RunsInPieces(*target.compiled) ? OpenPortal(target) : OkStatus();
}

StatusOr<Datum> Session::ReadParameter(Type type, std::string_view bytes, bool is_text, std::string* shown) const {
  const Encoding client = client_encoding();
  std::string utf8;
  if (client != Encoding::kUtf8) {
    ASSIGN_OR_RETURN(
        utf8, is_text ? DecodeText(bytes, client) : RecodeBinary(type.oid, bytes, client, TextDirection::kFromClient));
    bytes = utf8;
  }
  if (!is_text) return ReceiveBinary(type, bytes);
  RETURN_IF_ERROR(CheckText(bytes));
  auto value = ParseText(type, bytes, eval_.format);
  if (!value.ok() && shown) {
    *shown =
        " = " + ShownParameter(bytes, std::atoll(Setting("log_parameter_max_length_on_error").value_or("0").c_str()));
  }
  return value;
}

StatusOr<StatementDescription> Session::DescribeStatement(const runtime::Context&, std::string_view name) {
  Scope scope(*this);
  auto it = statements_.find(name);
  if (it == statements_.end()) return scope.Finish(NoStatement(name));
  if (transaction_.state() != SessionTransaction::State::kFailed) {
    RETURN_IF_ERROR(scope.Finish(Revalidate(it->second.compiled)));
  } else if (it->second.compiled->returns_rows()) {
    return TransactionFailed();
  }
  StatementDescription description;
  for (Type type : it->second.compiled->parameter_types) description.parameters.push_back(type.oid);
  description.columns = it->second.compiled->declared_result();
  description.returns_rows = it->second.compiled->returns_rows();
  return description;
}

StatusOr<StatementDescription> Session::DescribePortal(const runtime::Context&, std::string_view name,
                                                       FormatCodes& formats) {
  auto it = portals_.find(name);
  if (it == portals_.end()) return Scope(*this).Finish(NoPortal(name));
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
  Scope scope(*this);
  auto it = portals_.find(name);
  if (it == portals_.end()) return scope.Finish(NoPortal(name));
  Portal& portal = it->second;
  // Statements between Bind and here may have changed its tables.
  if (!portal.is_open && transaction_.catalog && transaction_.catalog->has_changes()) {
    RETURN_IF_ERROR(scope.Finish(Revalidate(portal.compiled)));
  }
  const CompiledStatement& compiled = *portal.compiled;
  NoteStatement(compiled.text);
  if (compiled.parsed == nullptr) {
    sink.EmptyQuery();
    return Progress::kDone;
  }
  statement_begun_ = runtime_.clock().MonoNow();
  const StatementKind kind = KindOfCommand(compiled.command);
  Status allowed = CheckNotFailed(compiled.parsed->node);
  if (!allowed.ok()) return scope.Finish(allowed);
  if (settings_.hot().logging.is_on) StatementLog(*this).Begin(*compiled.parsed, compiled.text, &portal);
  sink.StartRows(compiled.result, portal.formats, eval_.format);
  const CompiledStatementPtr told = portal.position == 0 ? portal.compiled : nullptr;  // once, not with each portion
  if (portal.is_open) return audit_.Tell(told, scope.Finish(Timed(kind, RunPortal(portal, row_limit, sink))));
  const bool alone = after == AfterExecute::kSync && transaction_.state() == SessionTransaction::State::kNone;
  const Commit commit = alone ? Commit::kWithStatement : Commit::kLater;
  if (row_limit > 0 && compiled.returns_rows()) {
    auto progress = Timed(kind, RunsInPieces(compiled) ? RunPortal(portal, row_limit, sink)
                                                       : RunInPortions(portal, row_limit, commit, sink));
    return audit_.Tell(told, scope.Finish(std::move(progress)));
  }
  // The portal may be gone afterwards (COMMIT closes portals): hold what the run needs.
  CompiledStatementPtr held = portal.compiled;
  std::vector<Datum> parameters = std::move(portal.parameters);
  FormatCodes formats = portal.formats;
  portal.is_open = true;
  portal.has_failed = held->result.empty();  // as far as another Execute is concerned
  sink.StartRows(held->result, formats, eval_.format);
  return audit_.Tell(told, scope.Finish(Timed(kind, RunCompiled(held, parameters, formats, commit, sink))));
}

Status Session::CloseStatement(std::string_view name) {
  if (auto it = statements_.find(name); it != statements_.end()) statements_.erase(it);
  return OkStatus();
}
Status Session::ClosePortal(std::string_view name) {
  if (auto it = portals_.find(name); it != portals_.end()) portals_.erase(it);
  return OkStatus();
}

Status Session::Sync(const runtime::Context&) {
  copy_in_.reset();
  if (transaction_.state() == SessionTransaction::State::kImplicit) {
    Scope scope(*this);
    return scope.Finish(CommitTransaction());
  }
  if (!transaction_.in_block()) {
    ClosePortals();
    ReleaseCatalog();
  }
  return OkStatus();
}

// In a transaction, the earlier of its two timeouts.
Duration Session::IdleTimeout(Duration silent_for) const {
  Duration idle = transaction_.in_block() ? settings_.hot().idle_in_transaction_timeout
                  : transaction_.state() == SessionTransaction::State::kNone ? settings_.hot().idle_session_timeout
                                                                             : Duration::zero();
  if (idle != Duration::zero()) idle = std::max(Duration(1), idle - silent_for);
  if (transaction_.deadline == MonoTime::Infinite()) return idle;
  const Duration left = std::max(Duration(1), transaction_.deadline - runtime_.clock().MonoNow());
  return idle == Duration::zero() ? left : std::min(idle, left);
}
Status Session::IdleTimeoutError() const {
  if (runtime_.clock().MonoNow() >= transaction_.deadline) return TransactionTimeoutError();
  if (transaction_.in_block()) {
    return {Code::kDeadlineExceeded, "25P03", "terminating connection due to idle-in-transaction timeout"};
  }
  return {Code::kDeadlineExceeded, "57P05", "terminating connection due to idle-session timeout"};
}
Status Session::TransactionTimeoutError() {
  return {Code::kDeadlineExceeded, "25P04", "terminating connection due to transaction timeout"};
}

std::string_view Session::current_schema() const {
  (void)names_.Refresh().ok();  // or else as it was
  return names_.current_schema();
}

std::optional<std::string> Session::Setting(std::string_view name) const {
  auto value = ShowValue(name);
  if (!value.ok()) return std::nullopt;
  return *value;
}

TimestampUs Session::WallNow() { return FromUnixUs(runtime_.clock().WallNowNs() / 1000); }

static CatalogInfo::Connection ConnectionOf(const SharedSessions& shared, const ActivityRow& session) {
  constexpr int64_t kNsPerUs = 1000;
  CatalogInfo::Connection out;
  out.server_started = FromUnixUs(shared.started.wall_ns / kNsPerUs);
  if (session.client_address.empty()) return out;
  out.client = {session.client_address, session.client_port};
  const std::string& address = shared.services.sql_address;
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos) return out;
  out.server = {address.substr(0, colon), std::atoi(address.c_str() + colon + 1)};
  return out;
}

CatalogInfo* Session::catalog_info() const {
  if (catalog_info_ || !transaction_.catalog) return catalog_info_.get();
  SizeSources sizes{.database = &shared_.services.database, .ranges = shared_.services.range_sizes};
  sizes.tables = [this](const runtime::Context& context, DescriptorId database) {
    if (database == transaction_.catalog->database()) return transaction_.catalog->ListTables(context);
    const std::unique_ptr<CatalogTxn> other = shared_.services.catalog.BeginTxn();
    other->SetDatabase(database);
    auto tables = other->ListTables(context);
    other->OnRolledBack(CatalogTxn::End::kRolledBack);
    return tables;
  };
  catalog_info_ = NewCatalogInfo(context_, *transaction_.catalog, Functions(), std::move(sizes),
                                 {.connection = [this] { return ConnectionOf(shared_, slot_->activity().Row()); },
                                  .blockers = [this](int32_t pid) -> std::vector<int32_t> {
                                    const auto& list_locks = shared_.services.list_locks;
                                    if (!list_locks) return {};
                                    return FindBlockers(list_locks(context_), pid);
                                  },
                                  .export_snapshot = [this] { return ExportSnapshot(); },
                                  .query = [this] { return query_text_; }});
  return catalog_info_.get();
}

std::vector<std::string> Session::SearchPath() const {
  if (!transaction_.catalog) return SessionInfo::SearchPath();
  std::vector<std::string> path = transaction_.catalog->SearchPath();
  std::erase_if(path, [&](const std::string& schema) { return !transaction_.catalog->FindSchema(schema); });
  return path;
}

std::shared_ptr<const UserType> Session::TypeAsChanged(Oid type) const {
  const auto access =
      transaction_.catalog ? transaction_.catalog->FindAccess(context_) : shared_.services.catalog.FindAccess(context_);
  if (!access.ok()) return nullptr;
  if (changed_type_ && changed_type_of_ == *access && changed_type_->info.oid == type) return changed_type_;
  const TypeDescriptor* const found = (*access)->FindType(DescriptorId(type));
  if (found == nullptr) return nullptr;
  const SchemaDescriptor* const schema = (*access)->FindSchema(found->schema);
  changed_type_ = MakeUserType(*found, schema == nullptr ? std::string_view() : schema->name);
  changed_type_of_ = *access;
  return changed_type_;
}

std::optional<std::string> Session::RegName(Oid reg_type, Oid value) const {
  std::optional<std::string> name;
  if (reg_type != oid::kRegclass) {
    name = Names().NameOf(reg_type, value);
  } else if (CatalogInfo* const catalog = catalog_info()) {
    if (auto found = catalog->RelationName(value); found.ok()) name = std::move(*found);
  }
  return name && settings_.hot().quotes_all_identifiers ? WithAllIdentifiersQuoted(*name) : name;
}

StatusOr<Oid> Session::RegLookup(Oid reg_type, std::string_view name) const { return Names().Find(reg_type, name); }

ObjectNames Session::Names() const {
  return {context_, transaction_.catalog.get(), Functions(), database_, acting_role()};
}

Status Session::Sleep(Duration duration) { return runtime_.scheduler().SleepFor(context_, duration); }

Status Session::SendNotification(std::string_view channel, std::string_view payload) {
  return notifications_.Notify(channel, payload);
}

}  // namespace orrery::sql
