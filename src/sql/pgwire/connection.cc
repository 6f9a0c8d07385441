#include "orrery/sql/pgwire/connection.h"

#include <algorithm>
#include <utility>

#include "orrery/runtime/client_hello.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/session/front_end.h"
#include "orrery/sql/session/replication_service.h"
#include "orrery/sql/types/encoding.h"
#include "sql/pgwire/codec.h"
#include "sql/pgwire/errors.h"
#include "sql/pgwire/function_call.h"
#include "sql/pgwire/login.h"
#include "sql/pgwire/message_sink.h"

namespace orrery::sql::pgwire {
namespace {

enum class Phase : uint8_t {
  kStartup,       // before the start-up packet: SSLRequest, GSSENCRequest, CancelRequest may come first
  kTls,           // the stream is to shake hands
  kLogin,         // the client is asked who it is
  kReady,         // messages are executed
  kSkipToSync,    // extended protocol after an error
  kCopyInSimple,  // COPY FROM STDIN within Query
  kCopyInExtended,
  kReplicating,  // CopyBoth, after START_REPLICATION
  kFinished,
};

constexpr size_t kKeptBytes = 16 << 10;  // of a buffer, while the client is silent
constexpr size_t kCopyBytes = 64 << 10;  // of CopyData messages, most of which are one line, for the session at once

constexpr std::string_view kFaultHint =
    "This is a fault of the server. Please report it with this message, the statement if you may share it, and the "
    "answer of SELECT version().";

}  // namespace

class Connection::Impl {
 public:
  Impl(SessionFactory& sessions, ConnectionLimits limits, std::string peer, std::unique_ptr<Visit> visit)
      : sessions_(sessions), reader_(limits), sink_(output_, limits.output_bytes_max), visit_(std::move(visit)) {
    start_.peer = std::move(peer);
  }

  Status Consume(const runtime::Context& context, std::string_view bytes, Flusher& flusher) {
    sink_.Attach(context, flusher);
    reader_.Append(bytes);
    while (phase_ == Phase::kStartup && ReadStartup(context)) {
    }
    while (phase_ == Phase::kLogin && ReadAnswer(context)) {
    }
    while (phase_ >= Phase::kReady && phase_ != Phase::kFinished) {
      auto message = reader_.Next();
      if (!message.ok()) {
        Fatal(message.status());
        break;
      }
      if (!*message) break;
      HandleMessage(context, **message);
      RETURN_IF_ERROR(sink_.flush_status());
    }
    if (std::exchange(answered_, false)) session_->OnAnswered();
    return OkStatus();
  }

  std::string_view output() const { return output_; }
  void ClearOutput() {
    sink_.OnOutputTaken(output_.size());
    output_.clear();
  }
  void Shrink() {
    if (output_.capacity() > kKeptBytes) output_ = std::string();
    reader_.Shrink(kKeptBytes);
  }
  bool finished() const { return phase_ == Phase::kFinished; }

  bool wants_tls() const { return phase_ == Phase::kTls; }
  std::string TakeReceived() { return reader_.TakeRest(); }
  void OnTls(const StatusOr<runtime::TlsPeer>& peer) {
    phase_ = peer.ok() ? Phase::kStartup : Phase::kFinished;  // a client without TLS would not understand why
    if (peer.ok()) start_.tls = *peer;
    else visit_->gate().Tell({.peer = visit_->peer(), .outcome = peer.status().Annotate("TLS")});
  }

  Duration IdleTimeout(Duration silent_for) const {
    if (phase_ < Phase::kReady && visit_) return std::max(Duration(1), visit_->deadline() - visit_->gate().Now());
    return session_ && phase_ == Phase::kReady ? session_->IdleTimeout(silent_for) : Duration::zero();
  }
  void Fatal(const Status& status) {
    sessions_.OnError(status);
    AppendError(output_, Severity::kFatal, status, session_ ? session_->client_encoding() : Encoding::kUtf8);
    phase_ = Phase::kFinished;
  }
  void OnIdleTimeout() {
    if (session_) return Fatal(session_->IdleTimeoutError());
    if (login_) return EndLogin({Code::kDeadlineExceeded, "57014", "canceling authentication due to timeout"});
    phase_ = Phase::kFinished;  // it has not said a whole word
  }
  const ClientSession* session() const { return session_.get(); }
  void SetWaker(std::function<void()> wake) { wake_ = std::move(wake); }
  void OnWoken() {
    if (!session_) return;
    if (const Status reason = session_->end_reason(); !reason.ok()) return Fatal(reason);
    if (phase_ == Phase::kReady) AppendNotifications();
    if (phase_ == Phase::kReplicating) AppendReplicated();
  }

 private:
  // These two: false, nothing more can be done with what has come.
  bool ReadStartup(const runtime::Context& context);
  bool ReadAnswer(const runtime::Context& context);
  bool CanStartTls(const runtime::Context& context) const;
  void HandleStartup(const runtime::Context& context, std::string_view body);
  void BeginTls();
  void BeginDirectTls();
  Status ReadParameters(StartupPacket packet);
  void GoOn(const runtime::Context& context, const StatusOr<Login::Step>& step);
  void EndLogin(const Status& status);
  void OpenSession(const runtime::Context& context);
  void HandleMessage(const runtime::Context& context, const MessageReader::Message& message);
  void HandleCopyMessage(const runtime::Context& context, const MessageReader::Message& message);
  Status PassCopyData(const runtime::Context& context);
  bool RunReplicationCommand(const runtime::Context& context, std::string_view text);  // false: it is SQL
  void HandleReplicationMessage(const MessageReader::Message& message);
  void AppendReplicated();
  void EndReplication(const Status& status);
  void HandleQuery(const runtime::Context& context, std::string_view body);
  Status HandleExtended(const runtime::Context& context, char type, std::string_view body);
  Status HandleParse(const runtime::Context& context, std::string_view body);
  Status HandleBind(const runtime::Context& context, std::string_view body);
  Status HandleDescribe(const runtime::Context& context, std::string_view body);
  void AppendColumns(const StatementDescription& description, const FormatCodes& formats);
  Status HandleExecute(const runtime::Context& context, std::string_view body);
  Status HandleClose(std::string_view body);
  void HandleSync(const runtime::Context& context);
  void RefuseTooLong(const runtime::Context& context, const MessageReader::Message& message);
  void FinishSimple(StatusOr<Progress> progress);
  void ReportError(const Status& status, Phase next);
  Status ToUtf8(std::string_view& text, std::string& storage) const;
  void AppendNotifications();
  void ReadyForQuery();

  SessionFactory& sessions_;
  MessageReader reader_;
  std::string output_;
  MessageSink sink_;
  const std::unique_ptr<Visit> visit_;  // null: everybody is believed
  SessionStart start_;                  // until there is a session
  std::optional<Login> login_;
  std::function<void()> wake_;
  std::unique_ptr<ClientSession> session_;
  std::shared_ptr<ReplicationSender> sender_;  // null for an ordinary connection
  bool wants_replication_ = false;
  Phase phase_ = Phase::kStartup;
  bool has_spoken_ = false;  // the client: a packet of its own
  bool answered_ = false;  // since the client was last silent
  std::string copy_data_;  // not yet given to the session
  BindMessage bind_;  // kept for its vectors' memory
  std::string name_;  // of a statement or portal, as UTF-8, while a message is handled
  std::string text_;
};

bool Connection::Impl::CanStartTls(const runtime::Context& context) const {
  return visit_ && visit_->address() && !start_.tls && context.runtime().network().has_tls();
}

bool Connection::Impl::ReadStartup(const runtime::Context& context) {
  if (!has_spoken_ && reader_.BeginsWithTls() && CanStartTls(context)) {
    BeginDirectTls();
    return false;
  }
  const auto packet = reader_.NextStartup();
  if (packet.ok() && !*packet) return false;
  has_spoken_ = true;
  if (packet.ok()) HandleStartup(context, **packet);
  else Fatal(packet.status());
  return packet.ok();
}

bool Connection::Impl::ReadAnswer(const runtime::Context& context) {
  const auto answer = reader_.NextAnswer(login_->expected());
  if (answer.ok() && !*answer) return false;
  if (answer.ok()) GoOn(context, login_->Answer(context, **answer, output_));
  else EndLogin(answer.status());
  return answer.ok();
}

// What came before the handshake may be anybody's: it must not be taken for something that was said inside.
void Connection::Impl::BeginTls() {
  if (reader_.buffered_bytes() > 0) {
    return Fatal(ProtocolViolation("received unencrypted data after SSL request")
                     .WithDetail("This could be either a client-software bug or evidence of an attempted "
                                 "man-in-the-middle attack."));
  }
  output_ += 'S';
  phase_ = Phase::kTls;
}

// Without an SSLRequest, only ALPN shows that the client has not been misdirected from another protocol, such as HTTPS.
void Connection::Impl::BeginDirectTls() {
  constexpr std::string_view kNoApplicationProtocol{"\x15\x03\x03\x00\x02\x02\x78", 7};  // an alert (RFC 7301)
  const std::string_view received = reader_.PeekRest();
  if (received.size() < std::max(runtime::kTlsHeaderBytes, runtime::HelloBytes(received))) return;
  if (runtime::OffersProtocol(received, "postgresql")) {
    phase_ = Phase::kTls;
    return;
  }
  output_ += kNoApplicationProtocol;
  OnTls(ProtocolViolation("a direct connection requires the ALPN protocol \"postgresql\""));
}

void Connection::Impl::HandleStartup(const runtime::Context& context, std::string_view body) {
  FieldReader in(body);
  uint32_t code = uint32_t(in.Int32());
  if (code == kSslRequestCode && CanStartTls(context)) return BeginTls();
  if (code == kSslRequestCode || code == kGssEncRequestCode) {
    output_ += 'N';
    return;
  }
  if (code == kCancelRequestCode) {
    int32_t pid = in.Int32();
    int32_t secret = in.Int32();
    if (in.ok()) sessions_.Cancel(context, pid, secret);
    phase_ = Phase::kFinished;  // no answer, by the protocol
    return;
  }
  auto packet = DecodeStartup(body);
  if (packet.ok() && packet->protocol >> 16 != 3) {
    packet = Status(Code::kUnimplemented, "0A000",
                    "unsupported frontend protocol " + std::to_string(packet->protocol >> 16) + "." +
                        std::to_string(packet->protocol & 0xffff) + ": server supports 3.0 to 3.0");
  }
  if (!packet.ok()) return Fatal(packet.status());
  if (const Status read = ReadParameters(std::move(*packet)); !read.ok()) return Fatal(read);
  if (!visit_) return OpenSession(context);
  phase_ = Phase::kLogin;
  login_.emplace(*visit_, start_);
  GoOn(context, login_->Begin(context, output_));
}

void Connection::Impl::GoOn(const runtime::Context& context, const StatusOr<Login::Step>& step) {
  if (!step.ok()) return EndLogin(step.status());
  if (*step != Login::Step::kDone) return;
  start_.role = login_->role();  // another role may have been given the name while the client delayed its password
  start_.system_user = login_->SystemUser();
  OpenSession(context);
}

void Connection::Impl::EndLogin(const Status& status) {
  if (login_) login_->Tell(status);
  login_.reset();
  if (!status.ok()) Fatal(status);
}

Status Connection::Impl::ReadParameters(StartupPacket packet) {
  std::vector<std::string> unknown_options;
  for (auto& [name, value] : packet.parameters) {
    if (name == "user") {
      start_.user = value;
    } else if (name == "database") {
      start_.database = value;
    } else if (name == "options") {
      ASSIGN_OR_RETURN(auto settings, DecodeOptions(value));
      for (auto& setting : settings) start_.parameters.push_back(std::move(setting));
    } else if (name == "replication") {
      wants_replication_ = value == "database";
      if (!wants_replication_ && value != "false" && value != "off" && value != "0" && value != "no") {
        return UnsupportedError("physical replication");
      }
    } else if (name.starts_with("_pq_.")) {
      unknown_options.push_back(name);
    } else {
      start_.parameters.emplace_back(std::move(name), std::move(value));
    }
  }
  if (start_.user.empty()) {
    return {Code::kInvalidArgument, "28000", "no PostgreSQL user name specified in startup packet"};
  }
  if (start_.database.empty()) start_.database = start_.user;
  if ((packet.protocol & 0xffff) != 0 || !unknown_options.empty()) {
    size_t m = BeginMessage(output_, 'v');  // NegotiateProtocolVersion
    AppendInt32(output_, int32_t(kProtocolVersion3));
    AppendInt32(output_, int32_t(unknown_options.size()));
    for (const std::string& option : unknown_options) AppendString(output_, option);
    EndMessage(output_, m);
  }
  return OkStatus();
}

void Connection::Impl::OpenSession(const runtime::Context& context) {
  if (visit_) visit_->LeaveGate();  // a session that waits for a standby must not keep that standby out
  auto session = sessions_.Open(context, start_);
  if (session.ok() && wants_replication_) {
    auto sender = (*session)->NewReplicationSender();
    if (!sender.ok()) return EndLogin(sender.status());
    sender_ = std::move(*sender);
  }
  EndLogin(session.status());
  if (!session.ok()) return;
  session_ = std::move(*session);
  start_ = SessionStart();
  sink_.AttachSession(*session_);
  if (wake_) session_->SetWaker(wake_);
  size_t ok = BeginMessage(output_, 'R');  // AuthenticationOk
  AppendInt32(output_, 0);
  EndMessage(output_, ok);
  for (const auto& [name, value] : session_->TakeReportedParameters()) AppendParameterStatus(output_, name, value);
  size_t key = BeginMessage(output_, 'K');
  AppendInt32(output_, session_->backend_pid());
  AppendInt32(output_, session_->cancel_secret());
  EndMessage(output_, key);
  session_->SendLoginNotices(sink_);
  phase_ = Phase::kReady;
  ReadyForQuery();
}

void Connection::Impl::HandleMessage(const runtime::Context& context, const MessageReader::Message& message) {
  if (message.type == 'X') {
    phase_ = Phase::kFinished;
    return;
  }
  if (phase_ == Phase::kCopyInSimple || phase_ == Phase::kCopyInExtended) {
    return HandleCopyMessage(context, message);
  }
  if (phase_ == Phase::kReplicating) return HandleReplicationMessage(message);
  if (phase_ == Phase::kSkipToSync && message.type != 'S') return;
  if (message.too_long) return RefuseTooLong(context, message);
  switch (message.type) {
    case 'Q':
      return HandleQuery(context, message.body);
    case 'S':
      return HandleSync(context);
    case 'd':
    case 'c':
    case 'f':
      return;  // what a client still sends after a failed COPY: ignored, as PostgreSQL does
    case 'F': {
      const Status status = RunFunctionCall(context, *session_, message.body, output_);
      if (status.ok()) return ReadyForQuery();
      session_->FailTransaction(context);
      return FinishSimple(status);
    }
    case 'p':
      return Fatal(ProtocolViolation("unexpected password message"));
    default: {
      Status status = HandleExtended(context, message.type, message.body);
      if (!status.ok()) ReportError(status, Phase::kSkipToSync);
    }
  }
}

void Connection::Impl::RefuseTooLong(const runtime::Context& context, const MessageReader::Message& message) {
  session_->FailTransaction(context);
  const bool is_simple = message.type == 'Q' || message.type == 'F';
  ReportError(Status(Code::kResourceExhausted, "54000",
                     "message of " + std::to_string(message.skipped_bytes) + " bytes exceeds the server's limit")
                  .WithHint("Send large data with COPY, or in several statements."),
              is_simple ? Phase::kReady : Phase::kSkipToSync);
  if (is_simple) ReadyForQuery();
}

// transaction_timeout ends the session, whatever it is doing; so may others.
void Connection::Impl::ReportError(const Status& status, Phase next) {
  if (status.sqlstate() == "25P04") return Fatal(status);
  if (const Status reason = session_->end_reason(); !reason.ok()) return Fatal(reason);
  sink_.OnError();
  sessions_.OnError(status);
  // PostgreSQL has that state for some faults of statements, too.
  const bool is_theirs = status.code() == Code::kInvalidArgument || status.code() == Code::kNotFound;
  const bool fault = status.sqlstate() == "XX000" && status.fields().hint.empty() && !is_theirs;
  AppendError(output_, Severity::kError, fault ? status.WithHint(kFaultHint) : status, session_->client_encoding());
  phase_ = next;
}

// Text of a client with another encoding is replaced; `storage` keeps it.
Status Connection::Impl::ToUtf8(std::string_view& text, std::string& storage) const {
  const Encoding client = session_->client_encoding();
  if (client == Encoding::kUtf8 || text.empty()) return OkStatus();
  ASSIGN_OR_RETURN(storage, DecodeText(text, client));
  text = storage;
  return OkStatus();
}

void Connection::Impl::AppendNotifications() {
  for (const Notification& notification : session_->TakeNotifications())
    AppendNotification(output_, notification, session_->client_encoding());
}

void Connection::Impl::ReadyForQuery() {
  AppendNotifications();
  for (const auto& [name, value] : session_->TakeReportedParameters()) AppendParameterStatus(output_, name, value);
  AppendReadyForQuery(output_, session_->transaction_status());
  answered_ = true;
}

void Connection::Impl::FinishSimple(StatusOr<Progress> progress) {
  if (progress.ok() && *progress == Progress::kCopyIn) {
    phase_ = Phase::kCopyInSimple;
    return;
  }
  phase_ = Phase::kReady;
  if (!progress.ok()) ReportError(progress.status(), Phase::kReady);
  if (phase_ == Phase::kReady) ReadyForQuery();
}

void Connection::Impl::HandleQuery(const runtime::Context& context, std::string_view body) {
  FieldReader in(body);
  std::string_view text = in.String();
  if (!in.AtEnd()) {
    session_->FailTransaction(context);
    return FinishSimple(ProtocolViolation("invalid message format"));
  }
  if (Status status = ToUtf8(text, text_); !status.ok()) {
    session_->FailTransaction(context);
    return FinishSimple(status);
  }
  sink_.SendPending();  // of a pipeline: each answer leaves at once, as PostgreSQL's
  if (sender_ && RunReplicationCommand(context, text)) return;
  FinishSimple(session_->Query(context, text, sink_));
}

bool Connection::Impl::RunReplicationCommand(const runtime::Context& context, std::string_view text) {
  const auto outcome = sender_->Run(context, text, sink_, wake_);
  if (!outcome.ok()) {
    session_->FailTransaction(context);
    FinishSimple(outcome.status());
  } else if (*outcome == ReplicationSender::Outcome::kDone) {
    ReadyForQuery();
  } else if (*outcome == ReplicationSender::Outcome::kStreams) {
    const size_t response = BeginMessage(output_, 'W');  // CopyBothResponse: text, without columns
    output_.append(3, '\0');
    EndMessage(output_, response);
    phase_ = Phase::kReplicating;
  }
  return !outcome.ok() || *outcome != ReplicationSender::Outcome::kIsSql;
}

void Connection::Impl::HandleReplicationMessage(const MessageReader::Message& message) {
  if (message.type == 'c') return EndReplication(OkStatus());
  if (message.type != 'd' || message.too_long) return Fatal(ProtocolViolation("invalid standby message"));
  if (const Status status = sender_->Receive(message.body); !status.ok()) EndReplication(status);
}

void Connection::Impl::AppendReplicated() {
  const auto messages = sender_->TakeMessages();
  if (!messages.ok()) return EndReplication(messages.status());
  for (const std::string& body : *messages) {
    const size_t message = BeginMessage(output_, 'd');
    output_ += body;
    EndMessage(output_, message);
  }
}

void Connection::Impl::EndReplication(const Status& status) {
  sender_->EndStream();
  if (!status.ok()) return FinishSimple(status);
  sink_.FinishCopyOut();
  sink_.CommandComplete("COPY 0");
  sink_.CommandComplete("START_REPLICATION");
  FinishSimple(Progress::kDone);
}

void Connection::Impl::HandleSync(const runtime::Context& context) {
  const Status status = session_->Sync(context);
  phase_ = Phase::kReady;
  if (!status.ok()) ReportError(status, Phase::kReady);
  if (phase_ == Phase::kReady) ReadyForQuery();
}

Status Connection::Impl::PassCopyData(const runtime::Context& context) {
  const Status status = copy_data_.empty() ? OkStatus() : session_->CopyData(context, copy_data_);
  copy_data_.clear();
  return status;
}

void Connection::Impl::HandleCopyMessage(const runtime::Context& context, const MessageReader::Message& message) {
  const bool simple = phase_ == Phase::kCopyInSimple;
  Status error;
  switch (message.type) {
    case 'd':
      if (message.too_long) {
        error = PassCopyData(context);
        if (!error.ok()) break;
        error = session_->CopyFail(context, "CopyData message exceeds the server's limit")
                    .WithSqlState("54000");
      } else {
        copy_data_.append(message.body);
        if (copy_data_.size() >= kCopyBytes) error = PassCopyData(context);
      }
      if (error.ok()) return;
      break;
    case 'c': {
      error = PassCopyData(context);
      if (!error.ok()) break;
      copy_data_ = std::string();
      auto progress = session_->CopyDone(context, sink_);
      if (simple) return FinishSimple(std::move(progress));
      if (progress.ok()) {
        phase_ = Phase::kReady;
        return;
      }
      error = progress.status();
      break;
    }
    case 'f': {
      error = PassCopyData(context);  // an error in it comes first
      if (!error.ok()) break;
      FieldReader in(message.body);
      error = session_->CopyFail(context, in.String());
      break;
    }
    case 'H':
    case 'S':
      return;  // allowed while copying and without meaning there (PostgreSQL: CopyGetData)
    default:
      error = PassCopyData(context);
      if (!error.ok()) break;
      error = session_->CopyFail(context, "");
      error = ProtocolViolation("unexpected message type 0x" + std::string(1, "0123456789ABCDEF"[uint8_t(message.type) >> 4]) +
                                std::string(1, "0123456789ABCDEF"[uint8_t(message.type) & 15]) +
                                " during COPY from stdin")
                  .WithFields(error.fields());
  }
  if (simple) return FinishSimple(std::move(error));
  ReportError(error, Phase::kSkipToSync);
}

Status Connection::Impl::HandleExtended(const runtime::Context& context, char type, std::string_view body) {
  switch (type) {
    case 'P': return HandleParse(context, body);
    case 'B': return HandleBind(context, body);
    case 'D': return HandleDescribe(context, body);
    case 'E': return HandleExecute(context, body);
    case 'C': return HandleClose(body);
    case 'H': return OkStatus();  // Flush: everything is sent when the input is used up
    default: return ProtocolViolation("unexpected message type");
  }
}

Status Connection::Impl::HandleParse(const runtime::Context& context, std::string_view body) {
  auto message = DecodeParse(body);
  Status status = message.status();
  if (status.ok()) status = ToUtf8(message->name, name_);
  if (status.ok()) status = ToUtf8(message->text, text_);
  if (!status.ok()) {
    session_->FailTransaction(context);
    return status;
  }
  RETURN_IF_ERROR(session_->Parse(context, message->name, message->text, message->parameter_types, sink_));
  AppendEmptyMessage(output_, '1');
  return OkStatus();
}

Status Connection::Impl::HandleBind(const runtime::Context& context, std::string_view body) {
  Status status = DecodeBind(body, bind_);
  if (status.ok()) status = ToUtf8(bind_.statement, name_);
  if (status.ok()) status = ToUtf8(bind_.portal, text_);
  if (!status.ok()) {
    session_->FailTransaction(context);
    return status;
  }
  RETURN_IF_ERROR(session_->Bind(context, bind_.portal, bind_.statement, bind_.parameters,
                                 bind_.result_formats, sink_));
  AppendEmptyMessage(output_, '2');
  return OkStatus();
}

Status Connection::Impl::HandleDescribe(const runtime::Context& context, std::string_view body) {
  auto message = DecodeTarget(body);
  if (message.ok() && message->kind != 'S' && message->kind != 'P') {
    message = ProtocolViolation("invalid DESCRIBE message subtype " + std::to_string(uint8_t(message->kind)));
  }
  Status status = message.status();
  if (status.ok()) status = ToUtf8(message->name, name_);
  if (!status.ok()) {
    session_->FailTransaction(context);
    return status;
  }
  FormatCodes formats;
  if (message->kind == 'S') {
    ASSIGN_OR_RETURN(const StatementDescription statement, session_->DescribeStatement(context, message->name));
    AppendParameterDescription(output_, statement.parameters);
    AppendColumns(statement, formats);
  } else {
    ASSIGN_OR_RETURN(const StatementDescription portal, session_->DescribePortal(context, message->name, formats));
    AppendColumns(portal, formats);
  }
  return OkStatus();
}

void Connection::Impl::AppendColumns(const StatementDescription& description, const FormatCodes& formats) {
  if (description.returns_rows) {
    AppendRowDescription(output_, description.columns, formats);
  } else {
    AppendEmptyMessage(output_, 'n');
  }
}

Status Connection::Impl::HandleExecute(const runtime::Context& context, std::string_view body) {
  auto message = DecodeExecute(body);
  Status status = message.status();
  if (status.ok()) status = ToUtf8(message->portal, name_);
  if (!status.ok()) {
    session_->FailTransaction(context);
    return status;
  }
  AfterExecute after = reader_.PeekType() == 'S' ? AfterExecute::kSync : AfterExecute::kUnknown;
  uint64_t row_limit = message->row_limit > 0 ? uint64_t(message->row_limit) : 0;
  auto progress = session_->Execute(context, message->portal, row_limit, after, sink_);
  if (!progress.ok()) return progress.status();
  if (*progress == Progress::kSuspended) AppendEmptyMessage(output_, 's');
  if (*progress == Progress::kCopyIn) phase_ = Phase::kCopyInExtended;
  return OkStatus();
}

Status Connection::Impl::HandleClose(std::string_view body) {
  auto message = DecodeTarget(body);
  if (!message.ok()) return message.status();
  RETURN_IF_ERROR(ToUtf8(message->name, name_));
  if (message->kind == 'S') {
    RETURN_IF_ERROR(session_->CloseStatement(message->name));
  } else if (message->kind == 'P') {
    RETURN_IF_ERROR(session_->ClosePortal(message->name));
  } else {
    return ProtocolViolation("invalid CLOSE message subtype " + std::to_string(uint8_t(message->kind)));
  }
  AppendEmptyMessage(output_, '3');
  return OkStatus();
}

Connection::Connection(SessionFactory& sessions, ConnectionLimits limits, std::string peer)
    : impl_(std::make_unique<Impl>(sessions, limits, std::move(peer), nullptr)) {}
Connection::Connection(SessionFactory& sessions, ConnectionLimits limits, std::unique_ptr<Visit> visit) {
  std::string peer = visit->peer();
  impl_ = std::make_unique<Impl>(sessions, limits, std::move(peer), std::move(visit));
}
Connection::~Connection() = default;

Status Connection::Consume(const runtime::Context& context, std::string_view bytes, Flusher& flusher) {
  return impl_->Consume(context, bytes, flusher);
}
std::string_view Connection::output() const { return impl_->output(); }
void Connection::ClearOutput() { impl_->ClearOutput(); }
bool Connection::wants_tls() const { return impl_->wants_tls(); }
std::string Connection::TakeReceived() { return impl_->TakeReceived(); }
void Connection::OnTls(const StatusOr<runtime::TlsPeer>& peer) { impl_->OnTls(peer); }
runtime::Context Connection::OutputContext(const runtime::Context& context) const {
  return OutputContextOf(impl_->session(), context);
}
void Connection::Shrink() { impl_->Shrink(); }
bool Connection::finished() const { return impl_->finished(); }
Duration Connection::IdleTimeout(Duration silent_for) const { return impl_->IdleTimeout(silent_for); }
void Connection::OnIdleTimeout() { impl_->OnIdleTimeout(); }
std::optional<runtime::Keepalive> Connection::keepalive() const {
  return impl_->session() ? std::optional(impl_->session()->keepalive()) : std::nullopt;
}
void Connection::SetWaker(std::function<void()> wake) { impl_->SetWaker(std::move(wake)); }
void Connection::OnWoken() { impl_->OnWoken(); }
void Connection::Shutdown(const Status& error) { impl_->Fatal(error); }

std::string FatalMessage(const Status& status) {
  std::string message;
  AppendError(message, Severity::kFatal, status);
  return message;
}

}  // namespace orrery::sql::pgwire
