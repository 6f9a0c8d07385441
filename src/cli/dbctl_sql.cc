// dbctl sql: a statement, and its rows as a table, CSV or JSON.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli/api_client.h"
#include "cli/operation/terminal_text.h"
#include "cli/table_printer.h"
#include "orrery/v1/sql.pb.h"

namespace orrery::cli {
namespace {

int RunSql(const ApiSettings& settings, const std::string& statement, const std::vector<std::string>& parameters) {
  v1::QueryRequest request;
  request.set_statement(statement);
  for (const std::string& parameter : parameters) request.add_parameters()->set_text(parameter);
  TablePrinter printer(settings.format);
  bool has_rows = false;
  const Status asked = CallApi(settings, "Sql/Query", request, [&](std::string_view bytes) -> Status {
    v1::QueryResponse answer;
    if (!answer.ParseFromArray(bytes.data(), int(bytes.size()))) return DataLossError("malformed response");
    for (const v1::Notice& notice : answer.notices())
      std::fprintf(stderr, "%s: %s\n", notice.severity().c_str(),
                   MessageForTerminal(notice.message().message()).c_str());
    if (answer.columns_size() > 0) {
      std::vector<std::string> names;
      for (const v1::Column& column : answer.columns()) names.push_back(column.name());
      printer.Begin(std::move(names));
      has_rows = true;
    }
    for (const v1::Row& row : answer.rows()) printer.Add(row);
    printer.EndPortion();
    if (!has_rows && answer.has_completion()) std::fprintf(stderr, "%s\n", answer.completion().command().c_str());
    return OkStatus();
  });
  if (has_rows) printer.End();
  return asked.ok() ? 0 : Fail(asked);
}

void AddJobControl(CLI::App& parent, const char* verb, const char* help) {
  auto job = std::make_shared<uint64_t>();
  auto* command = AddApiCommand(parent, verb, help, [verb, job](const ApiSettings& settings) {
    return RunSql(settings, std::string("SELECT orrery.") + verb + "_job($1) AS accepted", {std::to_string(*job)});
  });
  command->add_option("job", *job, "Number of the job")->required();
}

void AddJobCommands(CLI::App& app) {
  auto* job = app.add_subcommand("job", "List and control schema changes, backups and restores");
  job->require_subcommand(1);
  AddApiCommand(*job, "list", "List running and recent jobs", [](const ApiSettings& settings) {
    return RunSql(settings,
                  "SELECT job, node, kind, state, phase, rows_done, bytes_done, started, "
                  "CASE WHEN description OPERATOR(pg_catalog.<>) '' THEN description ELSE url END AS description, "
                  "error FROM orrery.jobs ORDER BY job",
                  {});
  });
  AddJobControl(*job, "pause", "Pause a job");
  AddJobControl(*job, "resume", "Resume a paused job");
  AddJobControl(*job, "cancel", "Cancel a job");
}

}  // namespace

void AddSqlCommand(CLI::App& app) {
  AddJobCommands(app);
  auto statement = std::make_shared<std::string>();
  auto parameters = std::make_shared<std::vector<std::string>>();
  auto* command = AddApiCommand(
      app, "sql", "Run an SQL statement",
      [statement, parameters](const ApiSettings& settings) { return RunSql(settings, *statement, *parameters); },
      {"table", "csv", "json"});
  command->add_option("statement", *statement, "One statement; $1, $2 stand for the parameters")->required();
  command->add_option("parameters", *parameters, "Values of $1, $2, …");
}

}  // namespace orrery::cli
