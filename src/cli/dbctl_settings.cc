// dbctl settings: what sessions begin with.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "cli/api_client.h"
#include "cli/operation/terminal_text.h"
#include "cli/table_printer.h"
#include "orrery/v1/admin.pb.h"

namespace orrery::cli {
namespace {

// All, or the one of that name.
int ShowSettings(const ApiSettings& settings, const std::string& name) {
  const auto answer = AskApi<v1::ListSettingsResponse>(settings, "Admin/ListSettings", v1::ListSettingsRequest());
  if (!answer.ok()) return Fail(answer.status());
  TablePrinter printer(settings.format);
  bool is_found = name.empty();
  for (const v1::Setting& setting : answer->settings()) {
    if (!name.empty() && !absl::EqualsIgnoreCase(setting.name(), name)) continue;
    if (!is_found && settings.format == "table") {
      std::printf("%s%s\n", setting.value().c_str(), setting.unit().c_str());
      return 0;
    }
    if (&setting == &answer->settings(0) || !is_found)
      printer.Begin({"name", "value", "unit", "source", "description"});
    is_found = true;
    v1::Row row;
    for (const std::string* const text :
         {&setting.name(), &setting.value(), &setting.unit(), &setting.source(), &setting.description()}) {
      row.add_values()->set_text(*text);
    }
    printer.Add(row);
  }
  if (!is_found) return Fail(NotFoundError("there is no setting \"" + name + "\""));
  printer.End();
  return 0;
}

struct Change {
  std::string name, value, user, database;
};

int SetSetting(const ApiSettings& settings, const Change& change, bool reset) {
  v1::SetSettingRequest request;
  request.set_name(change.name);
  if (!reset) request.set_value(change.value);
  request.set_user(change.user);
  request.set_database(change.database);
  const auto answer = AskApi<v1::SetSettingResponse>(settings, "Admin/SetSetting", request);
  if (!answer.ok()) return Fail(answer.status());
  // --database only says where to connect, and is easily mistaken for --in-database.
  const std::string done = "The change applies to new sessions of " +
                           (change.user.empty() ? "all users" : "user " + change.user) + " in " +
                           (change.database.empty() ? "all databases" : "database " + change.database) + ".";
  std::puts(settings.format == "json" ? "{}" : ForTerminal(done).c_str());
  return 0;
}

void AddChange(CLI::App& parent, const char* name, const char* help, bool reset) {
  auto change = std::make_shared<Change>();
  auto* command = AddApiCommand(parent, name, help, [change, reset](const ApiSettings& settings) {
    return SetSetting(settings, *change, reset);
  });
  command->add_option("name", change->name, "Name of the setting")->required();
  if (!reset) command->add_option("value", change->value, "New default value")->required();
  command->add_option("--for-user", change->user, "Only for this user");
  command->add_option("--in-database", change->database, "Only in this database");
}

}  // namespace

void AddSettingsCommands(CLI::App& app) {
  auto* settings = app.add_subcommand("settings", "Manage the default settings of sessions");
  settings->require_subcommand(1);
  AddApiCommand(*settings, "list", "List all settings", [](const ApiSettings& s) { return ShowSettings(s, ""); });
  auto name = std::make_shared<std::string>();
  auto* get = AddApiCommand(*settings, "get", "Show one setting",
                            [name](const ApiSettings& s) { return ShowSettings(s, *name); });
  get->add_option("name", *name, "Name of the setting")->required();
  AddChange(*settings, "set", "Set a default for the cluster, a user or a database", false);
  AddChange(*settings, "reset", "Remove a default", true);
}

}  // namespace orrery::cli
