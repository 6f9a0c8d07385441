// dbctl sql: a statement, and its rows as a table, CSV or JSON.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "cli/api_client.h"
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
      std::fprintf(stderr, "%s: %s\n", notice.severity().c_str(), notice.message().message().c_str());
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

}  // namespace

void AddSqlCommand(CLI::App& app) {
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
