// dbctl cache: what Redis clients need beside tables that are there anyway.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/table_file/load.h"
#include "orrery/cache/namespace_sql.h"
#include "replication/libpq/late_libpq.h"

namespace orrery::cli {
namespace {

struct NamespaceSettings {
  std::string name;
  std::string url = "postgresql://postgres@127.0.0.1:15432/postgres";
  bool as_text = false;
  bool only_shows = false;
};

Status Execute(const std::string& url, const std::string& sql) {
  const PqConnection connection(PQconnectdb(url.c_str()));
  const bool is_connected = PQstatus(connection.get()) == CONNECTION_OK;
  const PqResult result(is_connected ? PQexec(connection.get(), sql.c_str()) : nullptr);
  if (is_connected && PQresultStatus(result.get()) == PGRES_COMMAND_OK) return OkStatus();
  std::string message = PQerrorMessage(connection.get());
  while (!message.empty() && message.back() == '\n') message.pop_back();
  const Status status = InvalidArgumentError(message);
  if (is_connected) return status;
  return status.WithHint("--url takes a connection URI: postgresql://user@host:port/database.");
}

Status MakeNamespace(const NamespaceSettings& settings) {
  const std::string sql = cache::NamespaceSql(QuotedParts(settings.name), settings.as_text ? "text" : "bytea");
  if (settings.only_shows) {
    std::printf("%s;\n", sql.c_str());
    return OkStatus();
  }
  RETURN_IF_ERROR(Execute(settings.url, sql));
  std::printf(
      "%s is now a namespace for Redis keys. Nodes started with --resp-namespace and its name (schema.table) "
      "use it for all keys that do not name a table.\n",
      settings.name.c_str());
  return OkStatus();
}

}  // namespace

void AddCacheCommands(CLI::App& app) {
  auto* cache = app.add_subcommand("cache", "Manage the tables used by Redis clients");
  cache->require_subcommand(1);
  auto settings = std::make_shared<NamespaceSettings>();
  auto* command = cache->add_subcommand("namespace", "Create the tables that store Redis keys");
  command->add_option("name", settings->name, "Table name in SQL syntax, such as public.cache")->required();
  command->add_option("--url", settings->url, "PostgreSQL connection URI")
      ->envname("DATABASE_URL")
      ->capture_default_str();
  command->add_flag("--text", settings->as_text,
                    "Store values as text, which is easier to query; values that are not valid text are rejected");
  command->add_flag("--show", settings->only_shows, "Only print the SQL");
  command->callback([settings] {
    const Status status = MakeNamespace(*settings);
    SetExitCode(status.ok() ? 0 : Fail(status));
  });
}

}  // namespace orrery::cli
