#include "cache/connection.h"

#include <algorithm>

#include "cache/commands/command_functions.h"
#include "cache/key_place.h"
#include "cache/namespace_maker.h"
#include "cache/pipelined_writes.h"
#include "cache/point_reads.h"
#include "orrery/base/ignore_error.h"
#include "orrery/sql/pgwire/plain_login.h"
#include "orrery/sql/session/front_end.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::cache {
namespace {

constexpr std::string_view kDefaultRole = "postgres";  // whom Redis calls "default"
constexpr size_t kOutputBytesMax = size_t{256} << 10;  // then it is sent, before the next request
constexpr size_t kSilentBytes = size_t{16} << 10;      // of a buffer that a silent client keeps
constexpr size_t kDatabasesMax = 8;                    // of one connection, each with a session
constexpr int kCommandStartsMax = 1000;                // after missing tables, or StartAgain
constexpr size_t kQueuedBytesMax = size_t{64} << 20;

// A client that begins so is about to say who it is: it needs no session as somebody else before.
bool IntroducesItself(std::string_view first_bytes) {
  constexpr size_t kLooked = 40;
  const std::string begin = Lowercase(first_bytes.substr(0, kLooked));
  return begin.find("auth") != std::string::npos || begin.find("hello") != std::string::npos;
}

// These commands work beyond a storage quota, so that a full queue can be drained.
bool FreesStorage(const Command& command) {
  static constexpr std::string_view kNames[] = {"blmpop",
                                                "blpop",
                                                "brpop",
                                                "bzmpop",
                                                "bzpopmax",
                                                "bzpopmin",
                                                "del",
                                                "expire",
                                                "expireat",
                                                "flushall",
                                                "flushdb",
                                                "getdel",
                                                "getex",
                                                "hdel",
                                                "lmpop",
                                                "lpop",
                                                "lrem",
                                                "ltrim",
                                                "pexpire",
                                                "pexpireat",
                                                "rpop",
                                                "spop",
                                                "srem",
                                                "unlink",
                                                "xack",
                                                "xdel",
                                                "xgroup|delconsumer",
                                                "xgroup|destroy",
                                                "xtrim",
                                                "zmpop",
                                                "zpopmax",
                                                "zpopmin",
                                                "zrem",
                                                "zremrangebylex",
                                                "zremrangebyrank",
                                                "zremrangebyscore"};
  static_assert(std::ranges::is_sorted(kNames));
  return std::ranges::binary_search(kNames, command.name);
}

// A browser that a page has sent here: Redis hangs up, too.
bool IsHttp(std::string_view command) {
  const std::string name = Lowercase(command.substr(0, 8));
  return name == "post" || name == "host:";
}

}  // namespace

std::vector<Parameter> Target::Key() const {
  std::vector<Parameter> parameters;
  for (const std::string& part : parts) parameters.push_back({part, is_string()});
  return parameters;
}

Connection::Connection(ServerState& state, std::unique_ptr<sql::pgwire::Visit> visit)
    : state_(state),
      visit_(std::move(visit)),
      entry_(state.clients.Add(visit_->peer(), state.services.runtime.clock().MonoNow())),
      memory_(state, entry_),
      reply_(output_, &memory_.account()),
      directory_(state.services.catalog),
      reads_(std::make_unique<PointReads>(*this)),
      writes_(std::make_unique<PipelinedWrites>(*this)) {
  reader_.SetKnown(false);
}

Connection::Connection(ServerState& state, sql::RedisCall& caller, SqlLink::Mode mode)
    : state_(state),
      entry_(std::make_shared<ClientEntry>(0, "", state.services.runtime.clock().MonoNow())),
      memory_(state, entry_),
      reply_(output_, &memory_.account()),
      directory_(state.services.catalog, &caller),
      user_(caller.user()),
      role_(caller.role()),
      claims_keys_(mode == SqlLink::Mode::kWrite && state.options.planted != PlantedBug::kSqlLeavesKeys) {
  directory_.set_client(role_);
  caller.WatchRemovals(is_removing_);
  only_link_ = (links_[caller.database()] = std::make_unique<SqlLink>(caller, memory_.account())).get();
}

Connection::~Connection() { state_.clients.Remove(entry_->id); }

int64_t Connection::WallNowUs() const { return sql::FromUnixUs(state_.services.runtime.clock().WallNowNs() / 1000); }

// ---- who it is ---------------------------------------------------------------------------------------------

Status Connection::Authenticate(const runtime::Context& context, std::string_view user,
                                std::optional<std::string_view> password) {
  const std::string role(user == "default" ? kDefaultRole : user);
  std::string name;
  {
    runtime::MutexLock lock(entry_->mutex);
    name = entry_->name;
  }
  auto result = sql::pgwire::LogInPlainly(
      context, state_.services.sessions, *visit_,
      {.user = role, .database = state_.options.database, .password = password, .tls = tls_, .client_name = name});
  RETURN_IF_ERROR(result.status());
  RETURN_IF_ERROR(sql::UseForCommands(*result->session, is_removing_));
  heads_ = {};
  links_.clear();
  user_ = role;
  role_ = result->role;
  directory_.set_client(role_);
  proof_ = result->proof;
  timeout_ = sql::StatementTimeoutOf(*result->session);
  must_log_in_ = false;
  if (waker_) result->session->SetWaker([waker = waker_] { waker->Wake(); });
  result->session->TakeReportedParameters();
  links_.emplace(state_.options.database, std::make_unique<SqlLink>(std::move(result->session), memory_.account()));
  reader_.SetKnown(true);
  runtime::MutexLock lock(entry_->mutex);
  entry_->user = user_;
  entry_->role = role_;
  return OkStatus();
}

Status Connection::EnterAsDefault(const runtime::Context& context) {
  if (is_known()) return OkStatus();
  if (!must_log_in_) {
    const Status entered = Authenticate(context, kDefaultRole, std::nullopt);
    if (entered.code() != Code::kPermissionDenied) return entered;
    must_log_in_ = true;
  }
  return Refusal("NOAUTH Authentication required.");
}

StatusOr<SqlLink*> Connection::LinkTo(const runtime::Context& context, const std::string& database) {
  auto found = links_.find(database);
  if (found == links_.end()) {
    if (is_in_sql()) return UnsupportedError("orrery.redis() on a key of another database (\"" + database + "\")");
    if (links_.size() >= kDatabasesMax) return Refusal("ERR too many databases for one connection");
    const sql::pgwire::PlainCredentials credentials{.user = user_,
                                                    .database = database,
                                                    .password = {},
                                                    .proof = proof_,
                                                    .tls = tls_,
                                                    .client_name = {},
                                                    .role = role_};
    auto result = sql::pgwire::LogInPlainly(context, state_.services.sessions, *visit_, credentials);
    RETURN_IF_ERROR(result.status());
    RETURN_IF_ERROR(sql::UseForCommands(*result->session, is_removing_));
    if (waker_) result->session->SetWaker([waker = waker_] { waker->Wake(); });
    found = links_.emplace(database, std::make_unique<SqlLink>(std::move(result->session), memory_.account())).first;
  }
  if (only_link_ != nullptr && only_link_ != found->second.get())
    return Refusal("ERR the keys of one transaction must be of one database");
  return found->second.get();
}

StatusOr<SqlLink*> Connection::LinkOfKeys(const runtime::Context& context, std::span<const std::string_view> keys) {
  if (only_link_ != nullptr) return only_link_;
  if (!keys.empty()) {
    if (const StatusOr<Target> first = FindAny(context, keys[0]); first.ok()) return first->link;
  }
  return LinkTo(context, state_.options.database);
}

void Connection::Reset() {
  tracking_.Stop();
  channels_.Stop();
  Select(0);
  transaction_ = {};
  heads_ = {};
  links_.clear();
  user_.clear();
  role_ = 0;
  proof_.clear();
  timeout_ = {};
  must_log_in_ = false;
  reader_.SetKnown(false);
  reply_.SetProtocol(Protocol::kResp2);
  entry_->protocol = 2;
  entry_->queued = -1;
  runtime::MutexLock lock(entry_->mutex);
  entry_->name.clear();
  entry_->user.clear();
  entry_->role = 0;
}

// ---- where keys lead ---------------------------------------------------------------------------------------

StatusOr<TableShapePtr> Connection::FindTable(const runtime::Context& context, const std::string& database,
                                              std::string_view schema, std::string_view table) {
  return directory_.Find(context, database, schema, table, "");
}

StatusOr<TableShapePtr> Connection::FindNamespace(const runtime::Context& context) {
  return cache::FindNamespace(context, state_, directory_, selected());
}

StatusOr<KeyPlace> Connection::Place(const runtime::Context& context, std::string_view key) {
  return PlaceOf(context, state_, directory_, key, selected());
}

StatusOr<bool> Connection::HasSchema(const runtime::Context& context, const std::string& database,
                                     std::string_view schema) {
  return directory_.HasSchema(context, database, schema);
}

bool Connection::MayUse(const Head& head) const {
  return head.link != nullptr && (only_link_ == nullptr || only_link_ == head.link);
}

std::optional<Target> Connection::FindLikeLast(std::string_view key) const {
  const Head& last = heads_.last;
  if (!MayUse(last) || !key.starts_with(last.text) || key.find('{') != key.npos) return std::nullopt;
  Target target{.table = last.table, .link = last.link, .parts = {}};
  const std::string_view rest = key.substr(last.text.size());
  if (target.is_string()) {
    target.parts.emplace_back(rest);
    return target;
  }
  auto parts = PartsOf(rest, target.table->key.size());
  if (!parts) return std::nullopt;
  target.parts = std::move(*parts);
  return target;
}

Target Connection::PlainTarget(std::string_view key) const {
  Target target{.table = heads_.plain.table, .link = heads_.plain.link, .parts = {}};
  target.parts.emplace_back(key);
  return target;
}

StatusOr<Target> Connection::FindAny(const runtime::Context& context, std::string_view key) {
  ASSIGN_OR_RETURN(const uint64_t version, directory_.Version(context));
  if (heads_.version != version) heads_ = {.version = version, .last = {}, .plain = {}};
  if (std::optional<Target> known = FindLikeLast(key)) return *std::move(known);
  if (!MayNameTable(key) && MayUse(heads_.plain) && !heads_.plain.table->is_absent) return PlainTarget(key);
  ASSIGN_OR_RETURN(KeyPlace place, Place(context, key));
  const bool names_table = place.row.has_value();
  // Creating a table does not change the directory's version.
  if (!names_table && MayUse(heads_.plain) && !heads_.plain.table->is_absent) return PlainTarget(key);
  // First: who may not come in learns of no table there.
  ASSIGN_OR_RETURN(SqlLink* const link, LinkTo(context, place.database));
  ASSIGN_OR_RETURN(KeyInTable found, FindInTable(context, state_, directory_, std::move(place), key));
  if (!names_table) heads_.plain = {.text = {}, .table = found.table, .link = link};
  else if (key.find('{') == key.npos) heads_.last = {std::string(key.substr(0, key.find(':') + 1)), found.table, link};
  return Target{.table = std::move(found.table), .link = link, .parts = std::move(found.parts)};
}

StatusOr<Target> Connection::Find(const runtime::Context& context, std::string_view key) {
  ASSIGN_OR_RETURN(Target target, FindAny(context, key));
  if (is_writing_ && !target.table->takes_writes) return ReadOnly();
  return target;
}

Status Connection::InTransaction(const runtime::Context& context, SqlLink& link, SqlLink::Mode mode,
                                 const std::function<Status()>& body) {
  if (only_link_ != nullptr) return link.InTransaction(context, mode, body);
  only_link_ = &link;
  Status status = link.InTransaction(context, mode, [&] {
    channels_.DiscardDeferred(0);
    return directory_.Pinned(context, body);
  });
  only_link_ = nullptr;
  if (status.ok()) channels_.PublishDeferred(timeout_ > Duration::zero() ? context.Detached() : context);
  channels_.DiscardDeferred(0);
  return status;
}

// ---- requests ----------------------------------------------------------------------------------------------

Status Connection::Queue(std::span<const std::string_view> words) {
  std::vector<std::string>& request = transaction_.requests.emplace_back(words.begin(), words.end());
  for (const std::string& word : request) transaction_.bytes += word.size() + sizeof(std::string);
  if (transaction_.bytes > kQueuedBytesMax) {
    transaction_.requests.clear();
    return Refusal("OOM the transaction is too large");
  }
  entry_->queued = int(transaction_.requests.size());
  reply_.Simple("QUEUED");
  return OkStatus();
}

Status Connection::Execute(const runtime::Context& context, std::span<const std::string_view> words,
                           const Command& command) {
  if (!command.Has(Command::kForAnybody)) RETURN_IF_ERROR(EnterAsDefault(context));
  if (transaction_.is_open && !command.Has(Command::kNeverQueued)) {
    if (command.Has(Command::kNotInMulti)) return Refusal("ERR Command not allowed inside a transaction");
    return Queue(words);
  }
  return Run(context, words, command);
}

Status Connection::Run(const runtime::Context& context, std::span<const std::string_view> words,
                       const Command& command) {
  // Within a transaction it has that of its own.
  const bool is_shared = only_link_ == nullptr && SharedWrites::Takes(command, words) &&
                         !(command.is_script() && tracking_.mode());  // its reads are tracked here
  const Status status = is_shared ? state_.shared_writes.Run(context, *this, command, words)
                                  : RunCommand(context, words, command, reply_);
  if (status.ok()) NoteHotKey(command, words);
  return status;
}

Status Connection::RunCommand(const runtime::Context& context, std::span<const std::string_view> words,
                              const Command& command, ReplyWriter& reply) {
  std::optional<runtime::Context> limited;
  if (timeout_ > Duration::zero() &&
      (command.Has(Command::kReads) || command.Has(Command::kWrites) || command.is_script()))
    limited = context.WithTimeout(timeout_);
  Call call{.context = limited ? *limited : context, .connection = *this, .reply = reply, .words = words};
  is_writing_ = command.Has(Command::kWrites) && !command.is_script();
  is_removing_ = is_writing_ && FreesStorage(command);
  if (is_writing_ && !is_removing_ && in_hand_) in_hand_->only_removes = false;
  const size_t mark = reply.mark();
  // The reply to a change is refused only within a transaction, which undoes the change.
  const bool may_refuse = !is_writing_ || only_link_ != nullptr;
  Status status = may_refuse ? reply.IfItFits([&] { return command.run(call); }) : command.run(call);
  // Within a transaction EXEC does that.
  for (int i = 0; !status.ok() && only_link_ == nullptr && i < kCommandStartsMax; ++i) {
    if (IsNeedOfTables(status)) status = MakeTables(context, *this, *wanted_);
    else if (status.sqlstate() == StartAgain().sqlstate()) status = OkStatus();
    if (!status.ok()) break;
    reply.Rewind(mark);
    status = command.run(call);
  }
  is_writing_ = is_removing_ = false;
  return status;
}

Status Connection::RunQueued(const runtime::Context& context, const std::vector<std::string>& request) {
  const std::vector<std::string_view> words(request.begin(), request.end());
  ASSIGN_OR_RETURN(const Command* const command, FindCommand(words));
  return Run(context, words, *command);
}

// One of its keys for all.
void Connection::NoteHotKey(const Command& command, std::span<const std::string_view> words) {
  if (!command.Has(Command::kReads) || command.first_key == 0) return;
  const size_t last = command.last_key < 0 ? words.size() - size_t(-command.last_key) : size_t(command.last_key);
  const size_t count = 1 + (last - size_t(command.first_key)) / size_t(command.key_step);
  const size_t chosen = size_t(command.first_key) + reads_noted_++ % count * size_t(command.key_step);
  const std::string_view key = words[chosen];
  const MonoTime now{entry_->last_ns};
  if (selected() == 0 || ParseRowKey(key)) return state_.hot_keys.Note(key, count, now);
  const std::string prefix = TablePrefix("", state_.namespace_schema, NamespaceName(state_, selected()));
  state_.hot_keys.Note(prefix + std::string(key), count, now);
}

void Connection::Note(const Command& command, std::span<const std::string_view> words, Duration took, bool is_ok,
                      size_t count) {
  entry_->last_command.store(&command.name, std::memory_order_relaxed);
  const bool writes = command.Has(Command::kWrites);
  (writes ? state_.writes : command.Has(Command::kReads) ? state_.reads : state_.others).Add(count);
  state_.UseOf(command).Add(took, is_ok, count);
  if (!is_ok) state_.errors.Add();
  for (size_t i = 0; i < count; ++i) state_.latency.Record(uint64_t(took.count()));
  if (took < SlowLog::kSlow || command.name == "auth" || command.name == "hello") return;
  SlowRequest request{.unix_s = state_.services.runtime.clock().WallNowNs() / 1'000'000'000,
                      .micros = took / 1us,
                      .words = {},
                      .peer = entry_->peer,
                      .client = {},
                      .user = user_};
  {
    runtime::MutexLock lock(entry_->mutex);
    request.client = entry_->name;
  }
  state_.slow_log.Add(std::move(request), words);
}

// Clients often repeat a command.
StatusOr<const Command*> Connection::CommandOf(std::span<const std::string_view> words) {
  if (last_command_ != nullptr && words[0] == last_name_ && last_command_->TakesWords(words.size()))
    return last_command_;
  ASSIGN_OR_RETURN(const Command* const command, FindCommand(words));
  if (command->name.size() == words[0].size() && !command->Has(Command::kHasParts)) {
    last_name_ = words[0];
    last_command_ = command;
  }
  return command;
}

void Connection::Handle(const runtime::Context& context, std::span<const std::string_view> words) {
  StatusOr<const Command*> command = CommandOf(words);
  if (!command.ok() && IsHttp(words[0])) return Finish();
  if (command.ok() && channels_.count() > 0) {
    if (Status allowed = channels_.CheckAllowed(**command); !allowed.ok()) command = std::move(allowed);
  }
  if (command.ok() && PipelinedWrites::IsBrief(**command, words)) {
    reads_->Answer(context);
    if (!is_finished_ && writes_->Add(context, **command, words)) return tracking_.ForgetChoice();
  }
  writes_->Answer(context);
  if (command.ok() && !transaction_.is_open) tracking_.NoteKeys(context, **command, words);
  if (command.ok() && reads_->Add(context, **command, words)) return tracking_.ForgetChoice();
  reads_->Answer(context);
  if (!is_finished_) AnswerRequest(context, words, command);
}

void Connection::AnswerWaiting(const runtime::Context& context) {
  reads_->Answer(context);
  writes_->Answer(context);
}

void Connection::AnswerRequest(const runtime::Context& context, std::span<const std::string_view> words,
                               const StatusOr<const Command*>& command) {
  runtime::Clock& clock = state_.services.runtime.clock();
  const MonoTime begun = clock.MonoNow();
  entry_->last_ns = begun.ns;
  const size_t mark = reply_.mark();
  const bool was_open = transaction_.is_open;
  Status status = command.ok() ? Execute(context, words, **command) : command.status();
  if (HasLostColumn(status) && command.ok() && (*command)->first_key > 0 && !was_open) {
    reply_.Rewind(mark);
    status = Execute(context, words, **command);
  }
  if (!status.ok() || reply_.mark() != mark) wait_.End();
  if (!status.ok()) {
    reply_.Rewind(mark);
    reply_.Error(ErrorText(status));
    if (was_open && !command.ok() && Lowercase(words[0]) == "exec") {
      transaction_ = {};
      entry_->queued = -1;
    } else if (was_open && (!command.ok() || !(*command)->Has(Command::kNeverQueued))) {
      transaction_.has_failed = true;  // what was not even queued spoils it
    }
  }
  if (!transaction_.is_open && !(command.ok() && (*command)->run == ClientCaching)) tracking_.ForgetChoice();
  if (command.ok()) Note(**command, words, clock.MonoNow() - begun, status.ok());
  else state_.errors.Add();
}

Status Connection::Consume(const runtime::Context& context, std::string_view bytes, runtime::ByteStream& stream) {
  stream_ = &stream;
  reader_.Append(bytes);
  if (!std::exchange(has_spoken_, true)) {
    if (reader_.BeginsWithTls() && visit_->address() && !tls_ && state_.services.runtime.network().has_tls()) {
      wants_tls_ = true;
      has_spoken_ = false;
      return OkStatus();
    }
    // The first request may be a large one, which only those may send who are known.
    if (!IntroducesItself(bytes)) IgnoreError(EnterAsDefault(context), "the first command reports it");
  }
  while (!is_finished_ && !wait_.is_on()) {
    const auto words = reader_.Next();
    if (!words.ok()) {
      AnswerWaiting(context);
      reply_.Error(ErrorText(Refusal("ERR " + std::string(words.status().message()))));
      state_.errors.Add();
      Finish();
      break;
    }
    if (!*words) break;
    Handle(context, **words);
    FlushIfLarge(context);
  }
  AnswerWaiting(context);
  if (const Status charged = ChargeInput(); !charged.ok()) {
    reply_.Error(ErrorText(charged));
    state_.errors.Add();
    Finish();
  }
  for (const auto& [database, link] : links_) link->session().OnAnswered();
  return OkStatus();
}

Status Connection::ChargeInput() {
  return memory_.ResizeInput(reader_.needed_bytes() + transaction_.bytes + transaction_.watched_bytes);
}

Status Connection::Flush(const runtime::Context& context, runtime::ByteStream& stream) {
  if (output_.empty()) return OkStatus();
  for (const auto& [database, link] : links_) link->ReleaseRows();
  Status sent = memory_.Send(context, stream, output_);
  reply_.Clear(2 * kOutputBytesMax);
  return sent;
}

bool Connection::FlushIfLarge(const runtime::Context& context) {
  if (output_.size() > kOutputBytesMax && !Flush(context, *stream_).ok()) Finish();
  return !is_finished_;
}

Status Connection::GoOn(const runtime::Context& context, runtime::ByteStream& stream) {
  if (!wait_.is_on()) return OkStatus();
  const size_t mark = reply_.mark();
  if (const Status status = wait_.RunAgain(context); !status.ok()) {
    reply_.Rewind(mark);
    reply_.Error(ErrorText(status));
  }
  return wait_.is_on() ? OkStatus() : Consume(context, "", stream);
}

// ---- the stream --------------------------------------------------------------------------------------------

void Connection::OnTls(const StatusOr<runtime::TlsPeer>& peer) {
  wants_tls_ = false;
  if (peer.ok()) {
    tls_ = *peer;
    return;
  }
  visit_->gate().Tell({.peer = visit_->peer(), .outcome = peer.status().Annotate("TLS")});
  Finish();
}

void Connection::SetWaker(const std::shared_ptr<runtime::StreamWaker>& waker) {
  waker_ = waker;
  runtime::MutexLock lock(entry_->mutex);
  entry_->waker = waker;
}

void Connection::OnWoken() {
  const auto has_ended = [](const auto& link) { return !link.second->session().end_reason().ok(); };
  if (entry_->is_killed || std::any_of(links_.begin(), links_.end(), has_ended)) Finish();
}

void Connection::Shrink() {
  reply_.Clear(kSilentBytes);
  reader_.Shrink(kSilentBytes);
}

Duration Connection::IdleTimeout() const {
  if (wait_.is_on() || channels_.count() > 0) return Duration(0);
  if (!is_known()) return std::max(Duration(1), visit_->deadline() - visit_->gate().Now());
  return links_.begin()->second->session().IdleTimeout(Duration::zero());  // as in Redis, a push ends a silence, too
}

std::optional<runtime::Keepalive> Connection::keepalive() const {
  if (!is_known()) return std::nullopt;
  return links_.begin()->second->session().keepalive();
}

}  // namespace orrery::cache
