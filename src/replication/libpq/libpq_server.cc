#include "replication/libpq/libpq_server.h"

#include <poll.h>

#include <sstream>

#include "orrery/replication/database_fence.h"
#include "orrery/runtime/kernel_wait.h"
#include "orrery/runtime/runtime.h"
#include "replication/libpq/late_libpq.h"

namespace orrery::replication {
namespace {

constexpr Duration kCancellationPoll = 100ms;

class LibpqServer final : public RemoteServer {
 public:
  // Unless it is empty, `kind` replaces the address's target_session_attrs.
  Status Connect(const runtime::Context& context, const RemoteAddress& address, const char* kind) {
    // The connection string overrides what precedes it. Empty values are ignored.
    const char* const keys[] = {
        "connect_timeout", "keepalives_idle", "keepalives_interval", "fallback_application_name", "dbname",
        "replication",     "client_encoding", "application_name",    "target_session_attrs",      nullptr};
    const char* const values[] = {"5",
                                  "30",
                                  "5",
                                  address.application.c_str(),
                                  address.connection.c_str(),
                                  address.is_replication ? "database" : "false",
                                  "UTF8",
                                  IsPeerApplication(address.application) ? address.application.c_str() : "",
                                  kind,
                                  nullptr};
    {
      const runtime::KernelWait waiting;  // only this blocking call moves on from a silent host to the next
      connection_.reset(PQconnectdbParams(keys, values, 1));
    }
    if (PQstatus(connection()) != CONNECTION_OK || PQsetnonblocking(connection(), 1) != 0) return NotConnected();
    PQsetNoticeProcessor(
        connection(), [](void*, const char*) {}, nullptr);
    return Run(context,
               "SET search_path = ''; SET standard_conforming_strings = on; SET DateStyle = ISO; "
               "SET IntervalStyle = postgres; SET extra_float_digits = 3; SET TimeZone = 'UTC'; "
               "SET bytea_output = hex; SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0; "
               "SET default_transaction_read_only = off; "
               "SELECT set_config(name, '0', false) FROM pg_settings WHERE name = 'transaction_timeout'");
  }

  // A fence makes a server read-only, and must not hide it from those who finish or undo the switch. A physical replica
  // of PostgreSQL is another server, and stays excluded.
  Status ConnectDespiteFence(const runtime::Context& context, const RemoteAddress& address) {
    Status status = Connect(context, address, "");
    const auto has_met = [&](std::string_view cause) {
      return !status.ok() && std::string_view(PQerrorMessage(connection())).find(cause) != std::string_view::npos;
    };
    if (has_met("session is read-only")) status = Connect(context, address, "primary");
    if (!has_met("is in hot standby mode")) return status;
    RETURN_IF_ERROR(Connect(context, address, "any"));
    ASSIGN_OR_RETURN(const std::string is_own, Value(context, "SELECT version() LIKE '%OrreryDB%'"));
    return is_own == "t" ? OkStatus() : status;
  }

  StatusOr<Rows> Query(const runtime::Context& context, const std::string& text, size_t columns) override {
    if (PQsendQuery(connection(), text.c_str()) == 0) return Broken();
    RETURN_IF_ERROR(Flush(context));
    ASSIGN_OR_RETURN(Rows rows, Results(context));
    if (!rows.empty() && rows[0].size() < columns)
      return Status(Code::kInvalidArgument, "08P01", "the server's result lacks columns");
    return rows;
  }

  StatusOr<Received> Receive(const runtime::Context& context, Duration wait, std::string& data) override {
    for (;; wait -= kCancellationPoll) {
      char* bytes = nullptr;
      const int size = PQgetCopyData(connection(), &bytes, 1);
      if (size > 0) {
        data.assign(bytes, size_t(size));
        PQfreemem(bytes);
        return Received::kData;
      }
      if (size < -1) return Broken();
      if (size == -1) break;
      if (wait <= Duration(0)) return Received::kNothing;
      RETURN_IF_ERROR(Await(context, POLLIN, std::min(wait, kCancellationPoll)));
    }
    RETURN_IF_ERROR(Results(context).status());
    return Received::kEnd;
  }

  Status Send(const runtime::Context& context, std::string_view data) override {
    return PQputCopyData(connection(), data.data(), int(data.size())) == 1 ? Flush(context) : Broken();
  }

  int version() const override { return PQserverVersion(connection()); }

 private:
  PGconn* connection() const { return connection_.get(); }

  Status Broken() const {
    const std::string_view message = PQerrorMessage(connection());
    return {Code::kUnavailable, "08006", message.substr(0, message.find('\n'))};
  }

  // libpq reports each host in a line, with indented hints. A host that has responded matters most.
  Status NotConnected() const {
    std::istringstream lines(PQerrorMessage(connection()));
    for (std::string line; std::getline(lines, line);) {
      if (!line.empty() && !line.starts_with('\t') && !IsSilence(line)) return {Code::kUnavailable, "08006", line};
    }
    return Broken();
  }

  Status Await(const runtime::Context& context, int16_t events, Duration wait) {
    RETURN_IF_ERROR(context.Check());
    pollfd socket{PQsocket(connection()), events, 0};
    const runtime::KernelWait waiting;
    poll(&socket, 1, int(wait / 1ms));
    return PQconsumeInput(connection()) == 1 ? OkStatus() : Broken();
  }

  Status Flush(const runtime::Context& context) {
    for (int left = 0; (left = PQflush(connection())) != 0;)
      RETURN_IF_ERROR(left < 0 ? Broken() : Await(context, POLLIN | POLLOUT, kCancellationPoll));
    return OkStatus();
  }

  StatusOr<Rows> RowsOf(const PGresult* result) const {
    if (PQresultStatus(result) == PGRES_FATAL_ERROR) {
      const char* const state = PQresultErrorField(result, PG_DIAG_SQLSTATE);
      const char* const message = PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
      if (state == nullptr || message == nullptr || std::string_view(state).size() != 5) return Broken();
      return Status(Code::kFailedPrecondition, state, message);
    }
    Rows rows(static_cast<size_t>(PQntuples(result)));
    for (size_t row = 0; row < rows.size(); ++row) {
      for (int column = 0; column < PQnfields(result); ++column)
        rows[row].emplace_back(PQgetvalue(result, int(row), column));
    }
    return rows;
  }

  StatusOr<Rows> Results(const runtime::Context& context) {
    for (StatusOr<Rows> rows = Rows();;) {
      while (PQisBusy(connection()) != 0) RETURN_IF_ERROR(Await(context, POLLIN, kCancellationPoll));
      const PqResult result(PQgetResult(connection()));
      const ExecStatusType kind = PQresultStatus(result.get());
      if (!result || kind == PGRES_COPY_OUT || kind == PGRES_COPY_IN || kind == PGRES_COPY_BOTH) return rows;
      if (rows.ok()) rows = RowsOf(result.get());
    }
  }

  PqConnection connection_;
};

}  // namespace

StatusOr<std::map<std::string, std::string>> ParseConnectionString(const std::string& text) {
  std::map<std::string, std::string> options;
  if (text.find('=') == std::string::npos && text.find("://") == std::string::npos) {
    if (!text.empty()) options["dbname"] = text;
    return options;
  }
  PQconninfoOption* const parsed = PQconninfoParse(text.c_str(), nullptr);  // its message may quote the password
  bool is_valid = parsed != nullptr;
  for (const PQconninfoOption* option = parsed; is_valid && option->keyword != nullptr; ++option) {
    if (option->val == nullptr) continue;
    const std::string_view name = option->keyword, value = option->val;
    // An unencoded "@" or "/" moves a part of the password into these, which errors then quote.
    if (name == "port") is_valid = value.find_first_not_of("0123456789, ") == std::string_view::npos;
    if (name == "host" && text.find("://") < text.find('='))
      is_valid = value.starts_with('/') || value.find('@', 1) == std::string_view::npos;
    options.emplace(name, value);
  }
  PQconninfoFree(parsed);
  if (is_valid) return options;
  return Status(Code::kInvalidArgument, "42601", "invalid connection string syntax")
      .WithHint("Percent-encode special characters in a URL. Otherwise, quote values that contain spaces.");
}

StatusOr<std::unique_ptr<RemoteServer>> ConnectWithLibpq(const runtime::Context& context,
                                                         const RemoteAddress& address) {
  if (PQfinish.IsThere()) RETURN_IF_ERROR(ParseConnectionString(address.connection).status());
  if (address.checks_only) return std::unique_ptr<RemoteServer>();
  if (!PQfinish.IsThere()) return FailedPreconditionError("libpq.so.5 is not installed");
  auto server = std::make_unique<LibpqServer>();
  RETURN_IF_ERROR(server->ConnectDespiteFence(context, address));
  return std::unique_ptr<RemoteServer>(std::move(server));
}

}  // namespace orrery::replication
