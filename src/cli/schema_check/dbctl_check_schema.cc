// dbctl check-schema: runs the definitions of a dump on a temporary node and lists those that are refused.
#include <absl/strings/match.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/faults/interruptible.h"
#include "cli/faults/local_cluster.h"
#include "cli/schema_check/dump_reader.h"
#include "cli/schema_check/exposures.h"
#include "replication/libpq/late_libpq.h"

namespace orrery::cli {
namespace {

constexpr int kSomeAreRefused = 3;

struct Refusal {
  std::string state, message, hint;
};

std::string WayRound(const Refusal& refusal) {
  // By a part of the message.
  static constexpr std::pair<const char*, const char*> kWays[] = {
      {"RULE", "Use CREATE VIEW for a rule ON SELECT."},
      {"FOREIGN", "Copy the data into a table, with dbctl import or COPY."},
      {"SERVER", "Copy the data into a table, with dbctl import or COPY."},
      {"TEXT SEARCH", "Use the built-in parser and dictionaries, or unaccent."},
      {"publication", "Dump with --no-publications."},
      {"ablespace", "Dump with --no-tablespaces."},
      {"language", "Rewrite the routine in SQL or PL/pgSQL."},
      {"extension", "Remove the extension and what uses it. pg_available_extensions lists those that exist."},
  };
  for (const auto& way : kWays)
    if (absl::StrContains(refusal.message, way.first)) return way.second;
  if (absl::StrContains(refusal.message, "does not exist"))
    return "If its definition was refused above, fix that first.";
  return refusal.hint.empty() ? "Remove or rewrite the statement; see docs/guide/postgresql.md." : refusal.hint;
}

std::optional<Refusal> TryStatement(PGconn* connection, const std::string& sql) {
  const PqResult result(PQexec(connection, sql.c_str()));
  if (PQresultStatus(result.get()) != PGRES_FATAL_ERROR) return std::nullopt;
  const auto field = [&](int code) {
    const char* const text = PQresultErrorField(result.get(), code);
    return std::string(text == nullptr ? "" : text);
  };
  return Refusal{field(PG_DIAG_SQLSTATE), field(PG_DIAG_MESSAGE_PRIMARY), field(PG_DIAG_MESSAGE_HINT)};
}

// A dump of one database names roles without creating them.
bool CreatesMissingRole(PGconn* connection, const Refusal& refusal) {
  const std::string& message = refusal.message;
  return refusal.state == "42704" && message.starts_with("role \"") && std::ranges::count(message, '"') == 2 &&
         !TryStatement(connection, "CREATE " + message.substr(0, message.rfind('"') + 1));
}

// A check must not create or consume a slot of a live server.
bool MayContactPublisher(const DumpStatement& statement) {
  std::istringstream words(statement.text);
  std::string verb, object;
  return (words >> verb >> object) && absl::EqualsIgnoreCase(object, "subscription");
}

Status PrintExposures(PGconn* connection) {
  if (const auto refusal = TryStatement(connection, "RESET ALL")) return UnavailableError(refusal->message);
  const PqResult result(PQexec(connection, kExposuresQuery));
  if (PQresultStatus(result.get()) != PGRES_TUPLES_OK) return UnavailableError(PQerrorMessage(connection));
  for (int row = 0; row < PQntuples(result.get()); ++row)
    std::printf("warning: %s: %s\n", PQgetvalue(result.get(), row, 0), PQgetvalue(result.get(), row, 1));
  return OkStatus();
}

int CheckStatements(LocalCluster& node, std::istream& in, const std::string& file) {
  const PqConnection connection(PQconnectdb(node.EndpointOf(1).url.c_str()));
  PQsetNoticeProcessor(
      connection.get(), [](void*, const char*) {}, nullptr);
  // In a transaction, one refusal would fail all that follows.
  const std::set<std::string> skipped = {"copy", "insert", "begin", "start", "commit", "end"};
  uint64_t tried = 0, refused = 0;
  DumpReader reader(in);
  while (const auto statement = reader.Next()) {
    if (statement->verb == "pgdmp" || statement->text.find('\0') != std::string::npos)
      return Fail(InvalidArgumentError(file + " is not SQL text").WithHint("Convert it with pg_restore -s -f FILE."));
    if (const Status going = node.context().Check(); !going.ok()) return Fail(going);
    if (skipped.contains(statement->verb)) continue;
    if (MayContactPublisher(*statement)) continue;
    ++tried;
    auto refusal = TryStatement(connection.get(), statement->text);
    while (refusal && CreatesMissingRole(connection.get(), *refusal))
      refusal = TryStatement(connection.get(), statement->text);
    if (PQstatus(connection.get()) != CONNECTION_OK) return Fail(UnavailableError(PQerrorMessage(connection.get())));
    if (!refusal) continue;
    ++refused;
    std::printf("%s:%zu: %s (%s)\n  %s\n  Way round: %s\n", file.c_str(), statement->line, refusal->message.c_str(),
                refusal->state.c_str(), statement->text.substr(0, statement->text.find('\n')).c_str(),
                WayRound(*refusal).c_str());
  }
  if (in.bad()) return Fail(InvalidArgumentError("cannot read " + file));
  if (const Status printed = PrintExposures(connection.get()); !printed.ok())
    std::printf("warning: differences were not checked: %s\n", std::string(printed.message()).c_str());
  std::printf("%s tried, %s refused\n", CountText(tried, "statement").c_str(), std::to_string(refused).c_str());
  return refused == 0 ? 0 : kSomeAreRefused;
}

int CheckSchema(const runtime::Context& context, const std::string& file, std::string program) {
  std::ifstream in(file);
  if (!in) return Fail(NotFoundError("cannot open " + file));
  std::error_code ignored;
  if (program.empty()) program = std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("dbserver");
  std::string directory = std::filesystem::temp_directory_path(ignored) / "orrery-check-XXXXXX";
  if (mkdtemp(directory.data()) == nullptr) return Fail(UnavailableError("cannot create " + directory));
  LocalCluster node(context, {.program = program, .directory = directory, .nodes = 1});
  if (const Status started = node.Launch(); !started.ok()) return Fail(started);  // which refers to the log
  const int status = CheckStatements(node, in, file);
  node.KillAll();
  std::filesystem::remove_all(directory, ignored);
  return status;
}

}  // namespace

void AddCheckSchemaCommand(CLI::App& app) {
  const auto file = std::make_shared<std::string>();
  const auto program = std::make_shared<std::string>();
  CLI::App* const command = app.add_subcommand(
      "check-schema", "List the unsupported definitions in a PostgreSQL dump. Exit status 3: there are some");
  command->add_option("file", *file, "Plain output of pg_dump; its data is skipped")->required();
  command->add_option("--dbserver", *program, "Path of dbserver (default: next to dbctl)");
  command->callback([file, program] {
    SetExitCode(
        RunInterruptibly([&](const runtime::Context& context) { return CheckSchema(context, *file, *program); }));
  });
}

}  // namespace orrery::cli
