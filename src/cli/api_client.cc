#include "cli/api_client.h"

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <optional>
#include <sstream>
#include <utility>
#include <vector>

#include "cli/commands.h"
#include "orrery/runtime/rpc.h"
#include "orrery/sql/types/password.h"
#include "orrery/v1/sql.pb.h"
#include "server/administration.h"

namespace orrery::cli {
namespace {

StatusOr<std::string> ReadFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return NotFoundError("cannot read " + path);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

StatusOr<std::string> ReadPassword(const Settings& settings) {
  if (settings.password_file.empty()) {
    const char* const given = std::getenv("PGPASSWORD");
    return std::string(given == nullptr ? "" : given);
  }
  ASSIGN_OR_RETURN(std::string password, ReadFile(settings.password_file));
  while (password.ends_with('\n') || password.ends_with('\r')) password.pop_back();
  return password;
}

// The user's own certificate if the folder has it, or a node's, or none.
StatusOr<runtime::RpcClientOptions> MakeOptions(const Settings& settings, const std::string& database) {
  runtime::RpcClientOptions options{
      .address = settings.host, .authority = {}, .certificate = {}, .key = {}, .headers = {}};
  ASSIGN_OR_RETURN(const std::string password, ReadPassword(settings));
  options.headers = {{"authorization", "Basic " + sql::ToBase64(settings.user + ":" + password)},
                     {"database", database}};
  if (settings.certs.empty()) return options;
  ASSIGN_OR_RETURN(options.authority, ReadFile(settings.certs + "/ca.crt"));
  for (const std::string& name : {"client." + settings.user, std::string("node")}) {
    auto certificate = ReadFile(settings.certs + "/" + name + ".crt");
    if (!certificate.ok()) continue;
    auto key = ReadFile(settings.certs + "/" + name + ".key");
    if (!key.ok() && name == "node") break;  // other accounts use the node's folder for its ca.crt
    RETURN_IF_ERROR(key.status());
    options.certificate = std::move(*certificate);
    options.key = std::move(*key);
    break;
  }
  return options;
}

// With what the details of the call's status say.
Status Told(const Status& status, const std::string& details) {
  v1::ErrorStatus told;
  v1::Error error;
  if (!told.ParseFromString(details) || told.details_size() == 0 || !told.details(0).UnpackTo(&error) ||
      error.sqlstate().size() != 5) {
    return status;
  }
  ErrorFields fields;
  fields.detail = error.detail();
  fields.hint = error.hint();
  if (error.sqlstate() == "28P01" && fields.hint.empty())
    fields.hint = "Specify the role with --user, and its password with PGPASSWORD or --password-file.";
  return Status(status.code(), error.sqlstate(), error.message()).WithFields(std::move(fields));
}

}  // namespace

Status CallApi(const ApiSettings& settings, std::string_view method, const google::protobuf::Message& request,
               const TakeAnswer& take) {
  ASSIGN_OR_RETURN(auto options, MakeOptions(settings, settings.database));
  const auto client = runtime::NewRpcClient(std::move(options), std::chrono::seconds(settings.timeout_s));
  const runtime::RpcEnd end = client->Call("/orrery.v1." + std::string(method), request.SerializeAsString(), take);
  if (end.status.ok() || !end.details.empty()) return end.status.ok() ? OkStatus() : Told(end.status, end.details);
  return end.status.Annotate("request to the node at " + settings.host)
      .WithHint(
          "--host is a node's rpc address (--rpc-addr). If the cluster uses TLS, --certs names a directory with "
          "ca.crt.");
}

std::optional<StatusOr<std::string>> AskWithLogin(const Settings& settings, runtime::Method method,
                                                  std::string_view request) {
  using Answer = StatusOr<std::string>;
  // --database of these commands names what is backed up or restored, which may not exist.
  const char* const database = std::getenv("PGDATABASE");
  auto options = MakeOptions(settings, database == nullptr || *database == '\0' ? "postgres" : database);
  if (!options.ok()) return Answer(options.status());
  if (!settings.job_ticket.empty()) options->headers.emplace_back(server::kJobTicketHeader, settings.job_ticket);
  const auto client = runtime::NewRpcClient(std::move(*options), std::chrono::seconds(settings.timeout_s));
  std::vector<std::string> messages;  // the answer, and the ticket of a job that was started
  const runtime::RpcEnd end = client->Call(server::DbctlPathOf(method), request, [&](std::string_view bytes) {
    messages.emplace_back(bytes);
    return OkStatus();
  });
  if (end.status.code() == Code::kUnimplemented && end.status.message().starts_with("there is no method"))
    return std::nullopt;
  if (!end.status.ok())
    return Answer(Told(end.status, end.details).Annotate("request to the node at " + settings.host));
  if (messages.empty()) return Answer(DataLossError("the node at " + settings.host + " sent no response"));
  if (messages.size() > 1) settings.job_ticket = messages[1];
  return Answer(std::move(messages[0]));
}

CLI::App* AddApiCommand(CLI::App& parent, const char* name, const char* help,
                        std::function<int(const ApiSettings&)> run, const std::vector<std::string>& formats) {
  auto settings = std::make_shared<ApiSettings>();
  auto* command = parent.add_subcommand(name, help);
  AddOptions(*command, *settings, formats);
  command->add_option("--database", settings->database, "Database to connect to")
      ->envname("PGDATABASE")
      ->capture_default_str();
  command->callback([settings, run = std::move(run)] { SetExitCode(run(*settings)); });
  return command;
}

}  // namespace orrery::cli
