#include "cli/faults/server_connection.h"

#include <poll.h>

#include <algorithm>
#include <cstdlib>
#include <unordered_map>
#include <utility>
#include <vector>

#include "orrery/runtime/runtime.h"
#include "replication/libpq/late_libpq.h"

namespace orrery::cli {
namespace {

class ServerConnection final : public workload::Connection {
 public:
  explicit ServerConnection(Endpoint endpoint) : endpoint_(std::move(endpoint)) {}

  Status Execute(const runtime::Context& context, const std::string& sql, std::span<const std::string> parameters,
                 workload::Rows& rows) override {
    if (parameters.empty()) return Receive(context, PQsendQuery(pq_.get(), sql.c_str()), rows);
    auto statement = prepared_.find(sql);
    if (statement == prepared_.end()) {
      const std::string name = "s" + std::to_string(++statement_count_);
      RETURN_IF_ERROR(Receive(context, PQsendPrepare(pq_.get(), name.c_str(), sql.c_str(), 0, nullptr), rows));
      statement = prepared_.emplace(sql, name).first;
    }
    std::vector<const char*> values(parameters.size());
    std::ranges::transform(parameters, values.begin(), [](const std::string& value) { return value.c_str(); });
    const int sent = PQsendQueryPrepared(pq_.get(), statement->second.c_str(), int(values.size()), values.data(),
                                         nullptr, nullptr, 0);
    return Receive(context, sent, rows);
  }

  bool InTransaction() const override { return pq_ && PQtransactionStatus(pq_.get()) != PQTRANS_IDLE; }

  void Close() override {
    pq_.reset();
    prepared_.clear();
  }

 private:
  bool IsOpen() const override { return pq_ != nullptr; }

  Status Open(const runtime::Context& context) override {
    if (!PQconnectStartParams.IsThere()) return FailedPreconditionError("this command requires libpq (package libpq5)");
    const char* const keywords[] = {"dbname", "dbname", "fallback_application_name", nullptr};
    const char* const values[] = {endpoint_.url.c_str(), endpoint_.database.c_str(), "dbctl", nullptr};
    pq_.reset(PQconnectStartParams(keywords, values, /*expand_dbname=*/1));
    for (auto state = PGRES_POLLING_WRITING; state != PGRES_POLLING_OK; state = PQconnectPoll(pq_.get())) {
      if (state == PGRES_POLLING_FAILED || PQstatus(pq_.get()) == CONNECTION_BAD)
        return Lose(PQerrorMessage(pq_.get()));
      RETURN_IF_ERROR(Await(context, state == PGRES_POLLING_WRITING ? POLLOUT : POLLIN));
    }
    PQsetNoticeProcessor(
        pq_.get(), [](void*, const char*) {}, nullptr);
    return OkStatus();
  }

  Status Lose(std::string_view why) {
    const Status status(Code::kUnavailable, "08006", why.substr(0, why.find('\n')));
    Close();
    return status;
  }

  Status Await(const runtime::Context& context, int16_t events) {
    constexpr Duration kCancelCheckInterval = 200ms;
    for (;;) {
      const Duration left = context.deadline() - context.runtime().clock().MonoNow();
      if (context.cancelled()) return Lose("interrupted");
      if (left <= 0s) return Lose("no response in time");
      pollfd descriptor{.fd = PQsocket(pq_.get()), .events = events};
      const timespec timeout{.tv_nsec = std::min(left, kCancelCheckInterval).count()};
      if (ppoll(&descriptor, 1, &timeout, nullptr) > 0) return OkStatus();
    }
  }

  Status Receive(const runtime::Context& context, int sent, workload::Rows& rows) {
    Status status;
    while (sent == 1 && PQstatus(pq_.get()) == CONNECTION_OK) {
      if (PQisBusy(pq_.get()) == 1) {
        RETURN_IF_ERROR(Await(context, POLLIN));
        if (PQconsumeInput(pq_.get()) == 0) break;
        continue;
      }
      const PqResult result(PQgetResult(pq_.get()));
      if (!result) return status;
      if (PQresultStatus(result.get()) != PGRES_FATAL_ERROR) {
        rows = RowsOf(result.get());
        continue;
      }
      const char* const sqlstate = PQresultErrorField(result.get(), PG_DIAG_SQLSTATE);
      const char* const message = PQresultErrorField(result.get(), PG_DIAG_MESSAGE_PRIMARY);
      if (sqlstate == nullptr || message == nullptr || std::string_view(sqlstate).size() != 5) break;
      status = Status(Code::kAborted, sqlstate, message);
    }
    return Lose(PQerrorMessage(pq_.get()));
  }

  static workload::Rows RowsOf(PGresult* result) {
    workload::Rows rows{.affected = std::strtoull(PQcmdTuples(result), nullptr, 10)};
    const int width = PQnfields(result);
    const int height = PQntuples(result);
    rows.columns.reserve(width);
    rows.cells.reserve(size_t(width) * height);
    for (int column = 0; column < width; ++column) rows.columns.emplace_back(PQfname(result, column));
    for (int row = 0; row < height; ++row) {
      for (int column = 0; column < width; ++column) {
        auto& cell = rows.cells.emplace_back();
        if (PQgetisnull(result, row, column) == 0) cell = PQgetvalue(result, row, column);
      }
    }
    return rows;
  }

  const Endpoint endpoint_;
  PqConnection pq_;
  std::unordered_map<std::string, std::string> prepared_;  // from text to name
  uint64_t statement_count_ = 0;
};

}  // namespace

std::unique_ptr<workload::Connection> NewServerConnection(const Endpoint& endpoint) {
  return std::make_unique<ServerConnection>(endpoint);
}

Status WithClient(const runtime::Context& context, const Endpoint& endpoint, const std::string& schema,
                  const std::function<void(workload::Client&)>& body) {
  ServerConnection connection(endpoint);
  workload::Rng rng(0, "administration");
  workload::Client client(context, connection, rng, {.schema = schema});
  if (client.ok()) body(client);
  return client.status();
}

StatusOr<workload::Rows> QueryOnce(const runtime::Context& context, const Endpoint& endpoint, const std::string& sql) {
  workload::Rows rows;
  RETURN_IF_ERROR(WithClient(context, endpoint, "", [&](workload::Client& client) { rows = client.Query(sql); }));
  return rows;
}

}  // namespace orrery::cli
