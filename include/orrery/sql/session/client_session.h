// ClientSession: what the wire protocol asks of a session, and ResultSink: what a session answers through.
// One client's requests come one at a time; a method returns when its effect is done or it needs more bytes.
//
// Errors: a method that returns an error has already done what the error means for the transaction (block
// failed, implicit transaction rolled back); the caller reports it. Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "orrery/base/status_or.h"
#include "orrery/base/timestamp.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/sql/catalog/virtual_table.h"
#include "orrery/sql/exec/result.h"
#include "orrery/sql/types/encoding.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::kv {
class Txn;
}  // namespace orrery::kv

namespace orrery::sql {

class ReplicationSender;  // replication_service.h

// ReadyForQuery's indicator.
enum class TransactionStatus : char { kIdle = 'I', kInBlock = 'T', kFailed = 'E' };

enum class Severity : uint8_t { kDebug, kLog, kInfo, kNotice, kWarning, kError, kFatal };

// Where PostgreSQL's source reports an error: the payload of those errors that clients know by it.
class ReportedAt : public ErrorPayload {
 public:
  ReportedAt(std::string_view f, int l, std::string_view r) : file(f), line(l), routine(r) {}
  std::string DebugString() const override { return std::string(routine); }
  const std::string_view file;
  const int line;
  const std::string_view routine;
};

// A message beside the results. `status` carries SQLSTATE, text and fields; its code says nothing.
struct ClientNotice {
  Severity severity = Severity::kNotice;
  Status status;
};

// Format codes as Bind has them: none (all text), one (for all columns), or one a column.
using FormatCodes = absl::InlinedVector<int16_t, 8>;
inline int16_t FormatOf(const FormatCodes& codes, size_t column) {
  return codes.empty() ? int16_t{0} : codes.size() == 1 ? codes[0] : codes[column];
}

// NotificationResponse.
struct Notification {
  int32_t pid = 0;  // who has said NOTIFY
  std::string channel;
  std::string payload;
};

// Implemented by the protocol: turns a session's answers into messages.
class ResultSink : public RowSink {
 public:
  // RowDescription.
  virtual void Describe(std::span<const ResultColumn> columns, const FormatCodes& formats) = 0;
  // How the rows to come are encoded. The arguments live until the statement ends.
  virtual void StartRows(std::span<const ResultColumn> columns, const FormatCodes& formats,
                         const FormatContext& format) = 0;
  virtual void CommandComplete(std::string_view tag) = 0;
  virtual void EmptyQuery() = 0;
  virtual void SendNotice(const ClientNotice& notice) = 0;
  // Sends what has been buffered to the client now. It can no longer be rewound.
  virtual Status Deliver() { return OkStatus(); }
  // `format`: 0 for text and CSV, 1 for binary.
  virtual void StartCopyIn(size_t column_count, int16_t format) = 0;
  virtual void StartCopyOut(size_t column_count, int16_t format) = 0;
  virtual void FinishCopyOut() = 0;
  // B40: all that was answered after a mark can be taken back as long as none of it has left the server.
  virtual uint64_t Mark() const = 0;
  // False, and nothing changes, if some of it has left.
  virtual bool Rewind(uint64_t mark) = 0;
  // Until EndHold, rows stay in the server, and Row fails if they become too many. BeginHold returns false
  // if the sink cannot do that, and EndHold if a row was refused. The defaults suit a sink that sends nothing early.
  virtual bool BeginHold() { return true; }
  virtual bool EndHold() { return true; }
};

// Parameters of a portal as they stand in a Bind message.
struct BindParameters {
  FormatCodes formats;
  std::vector<std::optional<std::string_view>> values;
};

// What Execute's caller can see in its input buffer: when nothing else can come before the Sync, the
// implicit transaction may commit with the statement.
enum class AfterExecute : uint8_t { kUnknown, kSync };

enum class Progress : uint8_t {
  kDone,       // all of it is answered
  kSuspended,  // Execute: the row limit was reached; the portal can go on
  kCopyIn,     // the statement wants the client's data: CopyData…, then CopyDone or CopyFail
};

struct StatementDescription {
  std::vector<Oid> parameters;
  std::span<const ResultColumn> columns;  // valid until the session is used again
  bool returns_rows = false;
};

class ClientSession {
 public:
  virtual ~ClientSession() = default;
  // Sends the notices that login triggers have raised while the session was opened.
  virtual void SendLoginNotices(ResultSink&) {}

  // Simple protocol: all statements of `text`. After kCopyIn the rest follows within CopyDone.
  virtual StatusOr<Progress> Query(const runtime::Context& context, std::string_view text, ResultSink& sink) = 0;

  // Extended protocol. Empty names are the unnamed statement and portal.
  virtual Status Parse(const runtime::Context& context, std::string_view name, std::string_view text,
                       std::span<const Oid> parameter_types, ResultSink& sink) = 0;
  virtual Status Bind(const runtime::Context& context, std::string_view portal, std::string_view statement,
                      const BindParameters& parameters, FormatCodes result_formats, ResultSink& sink) = 0;
  virtual StatusOr<StatementDescription> DescribeStatement(const runtime::Context& context,
                                                           std::string_view name) = 0;
  // Answers with RowDescription or NoData's absence: `returns_rows` and the formats of the portal.
  virtual StatusOr<StatementDescription> DescribePortal(const runtime::Context& context, std::string_view name,
                                                        FormatCodes& formats) = 0;
  virtual StatusOr<Progress> Execute(const runtime::Context& context, std::string_view portal, uint64_t row_limit,
                                     AfterExecute after, ResultSink& sink) = 0;
  // As Bind and Execute of a prepared statement that reads one row by its key, `count` times, as one read outside of a
  // transaction; `parameters` are those of all runs, one after the other. `found` tells which have given a row to the
  // sink. False: the session would not do it so, and nothing has happened. An error may be of any run.
  virtual StatusOr<bool> ReadByKeys(const runtime::Context&, std::string_view /*statement*/,
                                    const BindParameters& /*parameters*/, size_t /*count*/,
                                    std::vector<bool>& /*found*/, ResultSink&) {
    return false;
  }
  virtual Status CloseStatement(std::string_view name) = 0;
  virtual Status ClosePortal(std::string_view name) = 0;
  // Ends the implicit transaction of a pipeline.
  virtual Status Sync(const runtime::Context& context) = 0;

  // COPY FROM STDIN, after kCopyIn. An error ends the copy.
  virtual Status CopyData(const runtime::Context& context, std::string_view bytes) = 0;
  virtual StatusOr<Progress> CopyDone(const runtime::Context& context, ResultSink& sink) = 0;
  virtual Status CopyFail(const runtime::Context& context, std::string_view reason) = 0;

  // For a connection with replication=database. 42501 unless the role may replicate.
  virtual StatusOr<std::shared_ptr<ReplicationSender>> NewReplicationSender() {
    return UnsupportedError("replication connection");
  }
  // Lets the node add its own KV operations to the open transaction block. After an error, roll the block back.
  virtual Status RunInBlock(const std::function<Status(kv::Txn&)>&) { return UnsupportedError("KV operations"); }

  // The caller repeats transactions that fail with 40001, so the session need not spend anything on avoiding that.
  virtual void ExpectRetries() {}
  // A request that never reached a method above was refused (malformed message): fails the block.
  virtual void FailTransaction(const runtime::Context& context) = 0;
  virtual TransactionStatus transaction_status() const = 0;
  // What the client reads and writes. Text given to a session is UTF-8 all the same, but for the values of Bind and
  // CopyData: only the session knows what they are.
  virtual Encoding client_encoding() const { return Encoding::kUtf8; }
  // So many bytes wait in the connection for its client to take them; 0: it has. 53200: they are too many.
  virtual Status HoldOutput(uint64_t) { return OkStatus(); }
  // Parameters to report whose value changed since the last call (all of them, the first time).
  virtual std::vector<std::pair<std::string, std::string>> TakeReportedParameters() = 0;
  // ReadyForQuery is on its way, and nothing else has come: the client has the word.
  virtual void OnAnswered() {}
  // How the connection is woken while its client is silent; any task may call it until the session is destroyed. Then the
  // connection asks the two below.
  virtual void SetWaker(std::function<void()>) {}
  // Why the conversation ends, whatever the client says; OK: it goes on.
  virtual Status end_reason() const { return OkStatus(); }
  // For the client, in order. None while it is in a transaction.
  virtual std::vector<Notification> TakeNotifications() { return {}; }
  // How long from now on a client may be silent that has been so for `silent_for`, and the error that ends it then
  // (25P03). Zero: for ever.
  virtual Duration IdleTimeout(Duration silent_for) const = 0;
  virtual Status IdleTimeoutError() const = 0;
  // How the connection finds out that the client has gone without a word.
  virtual runtime::Keepalive keepalive() const = 0;
  // BackendKeyData.
  virtual int32_t backend_pid() const = 0;
  virtual int32_t cancel_secret() const = 0;
};

// The start-up packet.
struct SessionStart {
  std::string user;
  std::string database;  // defaults to the user's name
  std::vector<std::pair<std::string, std::string>> parameters;  // all others, "options" already taken apart
  std::string peer;
  std::optional<runtime::TlsPeer> tls = {};  // absent: whoever stands between can read along
  // The client is the node itself (NodeSessionStart). It must state `role`, which need not be allowed to connect.
  bool is_node = false;
  uint32_t role = 0;  // unless zero, the ID of the session's role, whatever `user` names by now
  std::string system_user = {};  // SessionInfo::system_user
};

// pg_cancel_backend() and pg_terminate_backend(), on their way to the node that has the session.
struct SessionSignal {
  enum class Kind : uint8_t { kCancel = 0, kEnd = 1, kLook = 2 };  // kLook: whether it is there
  int32_t pid = 0;
  Kind kind = Kind::kCancel;
  uint32_t role = 0;  // whose rights count
  uint64_t transaction = 0;  // with kLook, instead of a pid: the ID of the session's transaction
  template <class V> void Visit(V& v) { v(1, pid); v(2, kind); v(3, role); v(4, transaction); }
};

// Opens sessions. Thread-safe.
class SessionFactory {
 public:
  virtual ~SessionFactory() = default;
  // 3D000, 28000, 53300, 57P03, or an invalid parameter: the client gets it as FATAL.
  virtual StatusOr<std::unique_ptr<ClientSession>> Open(const runtime::Context& context,
                                                        const SessionStart& start) = 0;
  // CancelRequest: by pid and secret, on this node or another. Never says whether it found anything.
  virtual void Cancel(const runtime::Context& context, int32_t pid, int32_t secret) = 0;
  // To a session of this node. False: there is none of that pid. 42501: it is none of the role's.
  virtual StatusOr<bool> Signal(const runtime::Context&, const SessionSignal&) { return false; }
  // A transaction with NOTIFY has committed on another node. Does not wait.
  virtual void OnNotified(Timestamp) {}
  // What sessions need done beside them, until the context ends. One task a node.
  virtual Status Run(const runtime::Context&) { return OkStatus(); }
  // The sessions of this node.
  virtual std::vector<ActivityRow> Activity() { return {}; }
  // For each session of this node that has a snapshot, a time that is not later than it.
  virtual std::vector<TimestampUs> SnapshotTimes() { return {}; }
  // What a session of this node runs, or ran last; empty: there is none of that pid.
  virtual std::string StatementOf(int32_t) { return {}; }
  // How many sessions of this node are in the database of that id.
  virtual uint64_t SessionsIn(uint64_t /*database*/) { return 0; }
  // A client is told this error.
  virtual void OnError(const Status&) {}
};

}  // namespace orrery::sql
