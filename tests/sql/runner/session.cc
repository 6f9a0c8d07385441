#include "session.h"

#include <poll.h>

#include <stdexcept>

namespace sqllogic {
namespace {

struct Clear {
  void operator()(PGresult* r) const { PQclear(r); }
};
using Result = std::unique_ptr<PGresult, Clear>;

// pg_type's names of the types that tests use (pg_type.dat).
std::string TypeName(Oid oid) {
  static const std::map<Oid, std::string> kNames = {
      {16, "bool"}, {17, "bytea"}, {18, "char"}, {19, "name"}, {20, "int8"}, {21, "int2"}, {23, "int4"}, {25, "text"},
      {26, "oid"}, {700, "float4"}, {701, "float8"}, {1042, "bpchar"}, {1043, "varchar"}, {1082, "date"}, {1083, "time"},
      {1114, "timestamp"}, {1184, "timestamptz"}, {1186, "interval"}, {1700, "numeric"}, {2205, "regclass"},
      {2206, "regtype"}, {2278, "void"}, {2950, "uuid"}};
  constexpr Oid kFirstMade = 14400;  // of a type that the file or an extension has made
  if (oid >= kFirstMade) return "made";
  const auto it = kNames.find(oid);
  return it == kNames.end() ? "oid" + std::to_string(oid) : it->second;
}

std::string FormatValue(const PGresult* result, int row, int column) {
  if (PQgetisnull(result, row, column)) return "NULL";
  const std::string value(PQgetvalue(result, row, column), PQgetlength(result, row, column));
  if (value.empty()) return "(empty)";
  std::string out;
  for (const char c : value) {
    if (c == '\n') {
      out += "\\n";
    } else {
      if (c == '\\' || c == '|') out += '\\';
      out += c;
    }
  }
  return out;
}

void AddResult(const PGresult* result, Answer& answer) {
  if (PQresultStatus(result) == PGRES_FATAL_ERROR) {
    const auto field = [&](int code) {
      const char* text = PQresultErrorField(result, code);
      return std::string(text ? text : "");
    };
    answer.error = true;
    answer.sqlstate = field(PG_DIAG_SQLSTATE);
    answer.message = field(PG_DIAG_MESSAGE_PRIMARY);
    answer.detail = field(PG_DIAG_MESSAGE_DETAIL);
    if (answer.sqlstate.empty()) answer.message = PQresultErrorMessage(result);
    return;
  }
  answer.tag = PQcmdStatus(const_cast<PGresult*>(result));
  answer.types.clear();
  answer.rows.clear();
  for (int c = 0; c < PQnfields(result); ++c) answer.types += (c ? "," : "") + TypeName(PQftype(result, c));
  for (int r = 0; r < PQntuples(result); ++r) {
    std::string row;
    for (int c = 0; c < PQnfields(result); ++c) row += (c ? "|" : "") + FormatValue(result, r, c);
    answer.rows.push_back(row);
  }
}

// Has a time limit, so that a statement that hangs is reported with its file and line.
Result NextResult(PGconn* connection) {
  constexpr int kSilenceSecondsMax = 240;
  while (PQisBusy(connection)) {
    pollfd answer{.fd = PQsocket(connection), .events = POLLIN, .revents = 0};
    if (poll(&answer, 1, kSilenceSecondsMax * 1000) == 0)
      throw std::runtime_error("no response within " + std::to_string(kSilenceSecondsMax) + " seconds");
    if (!PQconsumeInput(connection)) break;  // the result has the error
  }
  return Result(PQgetResult(connection));
}

}  // namespace

void Sessions::Connect(const std::string& url, const std::string& name, Connection& connection) {
  // The first dbname may be a whole URL, the last one counts.
  const size_t at = name.find('@');
  const char* const keywords[] = {"dbname", at == std::string::npos ? nullptr : "dbname", nullptr};
  const char* const values[] = {url.c_str(), at == std::string::npos ? nullptr : name.c_str() + at + 1, nullptr};
  connection.reset(PQconnectdbParams(keywords, values, /*expand_dbname=*/1));
  if (PQstatus(connection.get()) != CONNECTION_OK) {
    throw std::runtime_error("connecting to " + url + ": " + PQerrorMessage(connection.get()));
  }
  PQsetNoticeProcessor(connection.get(), [](void*, const char*) {}, nullptr);
  PQclear(PQexec(connection.get(), "SET TIME ZONE 'UTC'"));
}

PGconn* Sessions::Get(const std::string& name) {
  Connection& connection = connections_[name];
  if (!connection) Connect(urls_[next_++ % urls_.size()], name, connection);
  return connection.get();
}

void Sessions::Settle(const std::string& name) {
  constexpr int kLooksMax = 100;
  constexpr int kLookMs = 10;
  PGconn* const connection = Get(name);
  if (!watcher_) Connect(urls_[0], "", watcher_);
  const std::string waits =
      "SELECT FROM pg_catalog.pg_locks WHERE NOT granted AND pid = " + std::to_string(PQbackendPID(connection));
  // pg_locks also shows a statement that is still reading its snapshot past another transaction's writes.
  // On several nodes, it also sees commits that follow its start within the maximum clock offset if a lease moves.
  const int waiting_looks_min = urls_.size() > 1 ? 65 : 30;
  int waiting_looks = 0;
  for (int i = 0; i < kLooksMax; ++i) {
    pollfd answer{.fd = PQsocket(connection), .events = POLLIN, .revents = 0};
    poll(&answer, 1, kLookMs);
    if (!PQconsumeInput(connection) || !PQisBusy(connection)) return;
    const Result found(PQexec(watcher_.get(), waits.c_str()));
    if (PQntuples(found.get()) > 0 && ++waiting_looks == waiting_looks_min) return;
  }
}

void Sessions::Send(const std::string& name, const std::string& sql, bool extended) {
  PGconn* connection = Get(name);
  const int sent = extended ? PQsendQueryParams(connection, sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0)
                            : PQsendQuery(connection, sql.c_str());
  if (!sent) throw std::runtime_error(std::string("sending: ") + PQerrorMessage(connection));
}

Answer Sessions::Await(const std::string& name) {
  PGconn* connection = Get(name);
  Answer answer;
  while (const Result result = NextResult(connection)) {
    const auto status = PQresultStatus(result.get());
    if (status == PGRES_COPY_IN) throw std::runtime_error("COPY FROM is not for SQL logic files");
    if (status == PGRES_COPY_OUT) {  // only its effects and its command tag are compared
      for (char* line = nullptr; PQgetCopyData(connection, &line, /*async=*/0) > 0;) PQfreemem(line);
      continue;
    }
    if (!answer.error) AddResult(result.get(), answer);
  }
  return answer;
}

void Sessions::DropTables() {
  DropAll("MATERIALIZED VIEW", "SELECT matviewname FROM pg_catalog.pg_matviews WHERE schemaname = 'public'");
  DropAll("VIEW", "SELECT viewname FROM pg_catalog.pg_views WHERE schemaname = 'public'");
  DropAll("TABLE", "SELECT tablename FROM pg_catalog.pg_tables WHERE schemaname = 'public'");
  DropAll("SEQUENCE", "SELECT sequencename FROM pg_catalog.pg_sequences WHERE schemaname = 'public'");
  DropAll("TYPE",
          "SELECT typname FROM pg_catalog.pg_type t LEFT JOIN pg_catalog.pg_class c ON c.oid = t.typrelid "
          "WHERE t.typnamespace = 'public'::regnamespace AND (t.typtype IN ('e', 'd') OR c.relkind = 'c')");
}

// `names`: a query for them.
void Sessions::DropAll(const std::string& kind, const char* names) {
  PGconn* connection = Get("");
  Result tables(PQexec(connection, names));
  if (PQresultStatus(tables.get()) != PGRES_TUPLES_OK) {
    throw std::runtime_error(std::string("listing what there is: ") + PQerrorMessage(connection));
  }
  for (int r = 0; r < PQntuples(tables.get()); ++r) {
    const std::string drop = "DROP " + kind + " IF EXISTS \"" + PQgetvalue(tables.get(), r, 0) + "\" CASCADE";
    Result dropped(PQexec(connection, drop.c_str()));
    if (PQresultStatus(dropped.get()) != PGRES_COMMAND_OK) {
      throw std::runtime_error(drop + ": " + PQerrorMessage(connection));
    }
  }
}

}  // namespace sqllogic
