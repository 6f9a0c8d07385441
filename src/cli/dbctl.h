// What the commands of dbctl share: options, the question to a node, errors in plain words.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/base/wire.h"
#include "orrery/runtime/transport.h"

namespace CLI {
class App;
}

namespace orrery::cli {

struct Settings {
  std::string host = "127.0.0.1:15532";
  std::string format = "table";
  uint64_t timeout_s = 30;
  std::string certs;  // a folder; empty: without TLS
  std::string user = "postgres";
  std::string password_file;  // empty: PGPASSWORD has it, or there is none
  // From a node that requires a login, for the job that this command has started there.
  mutable std::string job_ticket;
};

// Says what went wrong; the exit status.
int Fail(const Status& status);

// "1 table", "2 tables".
std::string CountText(uint64_t count, std::string_view noun);

// One question to one node, with a login if the node requires one. Errors say what is wrong with --host, where it is
// that.
StatusOr<std::string> AskBytes(const Settings& settings, runtime::Method method, std::string_view request);
template <class Request, class Response>
Status Ask(const Settings& settings, runtime::Method method, const Request& request, Response& response) {
  ASSIGN_OR_RETURN(const std::string bytes, AskBytes(settings, method, wire::Encode(request)));
  return wire::Decode(bytes, response);
}

void AddOptions(CLI::App& command, Settings& settings, const std::vector<std::string>& formats);
// With the options that all commands have.
CLI::App* AddCommand(CLI::App& parent, const char* name, const char* help, std::function<int(const Settings&)> run);
// The first line of dbctl doctor.
void PrintVerdict(const Settings& settings);
// Adds the same to a JSON object, as "doctor".
std::string WithVerdict(const Settings& settings, const std::string& object);
void AddMembershipCommands(CLI::App& node);
void AddEventsCommand(CLI::App& app);
void AddPlacementCommands(CLI::App& range);
void AddUpgradeCommands(CLI::App& app);
void AddBackupCommands(CLI::App& app);
void AddDrCommands(CLI::App& app);
void AddCertCommands(CLI::App& app);
void AddTokenCommands(CLI::App& app);
void AddImportCommand(CLI::App& app);
void AddCheckSchemaCommand(CLI::App& app);
void AddMigrationCommands(CLI::App& app);
void AddStandbyCommands(CLI::App& app);
void AddCacheCommands(CLI::App& app);
void AddMonitoringCommands(CLI::App& app);
void AddSqlCommand(CLI::App& app);
void AddUserCommands(CLI::App& app);
void AddSettingsCommands(CLI::App& app);
void AddExtensionCommands(CLI::App& app);
void AddWorkloadCommands(CLI::App& app);
void AddFaultsCommands(CLI::App& app);
// Appends examples to the help of the commands, which must all have been added.
void AddExamples(CLI::App& app);

}  // namespace orrery::cli
