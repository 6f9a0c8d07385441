// A session that does what the query says, and the messages of a client, for tests of the protocol.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/pgwire/connection.h"
#include "orrery/sql/session/client_session.h"
#include "sql/pgwire/codec.h"

namespace orrery::sql::pgwire {

// Answers every query with one row "1"; "error", "copy" and "big" do what they say.
class ScriptedSession final : public ClientSession {
 public:
  explicit ScriptedSession(std::vector<std::string>& calls) : calls_(calls) {
    columns_.push_back({.name = "c", .type = {oid::kInt4, -1}});
  }
  StatusOr<Progress> Query(const runtime::Context&, std::string_view text, ResultSink& sink) override {
    calls_.push_back("query " + std::string(text.substr(0, 20)));
    if (text == "error") return Status(Code::kInvalidArgument, "42601", "syntax error").WithPosition(3);
    if (text.starts_with("say ")) {
      const ResultColumn said[] = {{.name = "s\u00e4id", .type = {oid::kText, -1}}};
      sink.Describe(said, formats_);
      sink.StartRows(said, formats_, format_);
      const Datum value = Datum::Bytes(text.substr(4));
      RETURN_IF_ERROR(sink.Row(std::span<const Datum>(&value, 1)));
      return Status(Code::kInvalidArgument, "22023", "said " + std::string(text.substr(4)));
    }
    if (text == "copy") {
      sink.StartCopyIn(1, 0);
      return Progress::kCopyIn;
    }
    sink.Describe(columns_, formats_);
    sink.StartRows(columns_, formats_, format_);
    uint64_t mark = sink.Mark();
    for (int i = 0; i < (text == "big" ? 100'000 : 1); ++i) {
      Datum one = Datum::Int(1);
      RETURN_IF_ERROR(sink.Row(std::span<const Datum>(&one, 1)));
    }
    rewindable = sink.Rewind(mark);
    sink.CommandComplete("SELECT 1");
    return Progress::kDone;
  }
  Status Parse(const runtime::Context&, std::string_view, std::string_view text, std::span<const Oid>,
               ResultSink&) override {
    calls_.push_back("parse");
    return text == "error" ? Status(Code::kInvalidArgument, "42601", "bad") : OkStatus();
  }
  Status Bind(const runtime::Context&, std::string_view, std::string_view, const BindParameters&, FormatCodes,
              ResultSink&) override {
    calls_.push_back("bind");
    return OkStatus();
  }
  StatusOr<StatementDescription> DescribeStatement(const runtime::Context&, std::string_view) override {
    return StatementDescription{.parameters = {oid::kInt4}, .columns = columns_, .returns_rows = true};
  }
  StatusOr<StatementDescription> DescribePortal(const runtime::Context&, std::string_view, FormatCodes&) override {
    return StatementDescription{};
  }
  StatusOr<Progress> Execute(const runtime::Context&, std::string_view, uint64_t row_limit, AfterExecute after,
                             ResultSink& sink) override {
    calls_.push_back(after == AfterExecute::kSync ? "execute, then sync" : "execute");
    if (row_limit > 0) return Progress::kSuspended;
    sink.CommandComplete("SELECT 0");
    return Progress::kDone;
  }
  Status CloseStatement(std::string_view) override { return OkStatus(); }
  Status ClosePortal(std::string_view) override { return OkStatus(); }
  Status Sync(const runtime::Context&) override { return OkStatus(); }
  Status CopyData(const runtime::Context&, std::string_view bytes) override {
    calls_.push_back("data " + std::string(bytes));
    return bytes.starts_with("bad") ? Status(Code::kInvalidArgument, "22P04", "extra data") : OkStatus();
  }
  StatusOr<Progress> CopyDone(const runtime::Context&, ResultSink& sink) override {
    sink.CommandComplete("COPY 1");
    return Progress::kDone;
  }
  Status CopyFail(const runtime::Context&, std::string_view reason) override {
    return {Code::kAborted, "57014", "COPY from stdin failed: " + std::string(reason)};
  }
  void FailTransaction(const runtime::Context&) override { calls_.push_back("fail"); }
  TransactionStatus transaction_status() const override { return TransactionStatus::kIdle; }
  Encoding client_encoding() const override { return encoding; }
  std::vector<std::pair<std::string, std::string>> TakeReportedParameters() override { return {}; }
  Duration IdleTimeout(Duration) const override { return Duration::zero(); }
  Status IdleTimeoutError() const override { return {Code::kDeadlineExceeded, "25P03", "idle"}; }
  runtime::Keepalive keepalive() const override { return {}; }
  int32_t backend_pid() const override { return 7; }
  int32_t cancel_secret() const override { return 8; }
  bool rewindable = true;
  Encoding encoding = Encoding::kUtf8;

 private:
  std::vector<std::string>& calls_;
  std::vector<ResultColumn> columns_;
  FormatCodes formats_;
  FormatContext format_;
};

class Factory final : public SessionFactory {
 public:
  StatusOr<std::unique_ptr<ClientSession>> Open(const runtime::Context&, const SessionStart& start) override {
    if (start.database == "nope") return Status(Code::kNotFound, "3D000", "database \"nope\" does not exist");
    auto session = std::make_unique<ScriptedSession>(calls);
    last = session.get();
    return std::unique_ptr<ClientSession>(std::move(session));
  }
  void Cancel(const runtime::Context&, int32_t pid, int32_t secret) override {
    calls.push_back("cancel " + std::to_string(pid) + " " + std::to_string(secret));
  }
  std::vector<std::string> calls;
  ScriptedSession* last = nullptr;
};

class CountingFlusher final : public Flusher {
 public:
  Status Flush(const runtime::Context&, std::string_view bytes) override {
    flushed += bytes.size();
    return OkStatus();
  }
  size_t flushed = 0;
};

inline std::string Startup(std::string_view database = "postgres", std::string_view user = "postgres") {
  std::string body;
  AppendInt32(body, 0);
  AppendInt32(body, int32_t(kProtocolVersion3));
  for (std::string_view s : {std::string_view("user"), user, std::string_view("database")}) AppendString(body, s);
  AppendString(body, database);
  body += '\0';
  std::string length;
  AppendInt32(length, int32_t(body.size()));
  body.replace(0, 4, length);
  return body;
}
inline std::string Message(char type, std::string_view body = "") {
  std::string out;
  size_t m = BeginMessage(out, type);
  out += body;
  EndMessage(out, m);
  return out;
}
inline std::string Query(std::string_view text) { return Message('Q', std::string(text) + '\0'); }

}  // namespace orrery::sql::pgwire
