#include <CLI/CLI.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "cli/api_client.h"
#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/operation/terminal_text.h"
#include "orrery/runtime/threads_runtime.h"
#include "server/administration.h"

namespace orrery::cli {

int Fail(const Status& status) {
  std::fprintf(stderr, "dbctl: %s\n", MessageForTerminal(status.message()).c_str());
  if (!status.fields().hint.empty())
    std::fprintf(stderr, "hint: %s\n", MessageForTerminal(status.fields().hint).c_str());
  return 1;
}

std::string CountText(uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

namespace {

constexpr Duration kProbeTimeout = 1s;
constexpr const char* kRpcHint =
    "--host is a node's rpc address (--rpc-addr): dbserver prints it when it starts, by default 127.0.0.1:15532.";

// What whoever listens there answers to `question`; empty: nothing in time.
std::string Probe(runtime::Runtime& runtime, const std::string& address, std::string_view question) {
  const runtime::Context context = runtime::Context(runtime).WithTimeout(kProbeTimeout);
  auto stream = runtime.network().Connect(context, address);
  if (!stream.ok() || !(*stream)->Write(context, question).ok()) return "";
  char answer[16];
  const auto size = (*stream)->Read(context, answer, sizeof answer);
  return size.ok() ? std::string(answer, *size) : "";
}

// Why a question got no answer, where it is the address that is wrong: nobody listens, or another of a node's ports.
Status Explain(runtime::Runtime& runtime, const std::string& address, const Status& failure) {
  const runtime::Context context = runtime::Context(runtime).WithTimeout(kProbeTimeout);
  if (const auto stream = runtime.network().Connect(context, address); !stream.ok()) {
    return UnavailableError("no node answers at " + address + ": " + std::string(stream.status().message()))
        .WithHint("Is the node running? " + std::string(kRpcHint));
  }
  constexpr std::string_view kSslRequest("\0\0\0\x08\x04\xd2\x16\x2f", 8);  // PostgreSQL documentation, 55.7
  if (const std::string answer = Probe(runtime, address, kSslRequest); answer == "N" || answer == "S") {
    return InvalidArgumentError(address + " is an address for PostgreSQL clients, not for dbctl").WithHint(kRpcHint);
  }
  if (Probe(runtime, address, "GET /healthz HTTP/1.0\r\n\r\n").starts_with("HTTP/")) {
    return InvalidArgumentError(address + " is an address for browsers and metrics (HTTP), not for dbctl")
        .WithHint(kRpcHint);
  }
  return failure.Annotate("request to the node at " + address)
      .WithHint(
          "If the cluster uses TLS, --certs names a directory with ca.crt and a node's or the administrator's "
          "certificate.");
}

// "host:port", "[::1]:port".
std::string CheckHost(const std::string& address) {
  const size_t colon = address.rfind(':');
  const std::string port = colon == std::string::npos ? "" : address.substr(colon + 1);
  const bool is_number = !port.empty() && port.size() <= 5 && port.find_first_not_of("0123456789") == std::string::npos;
  if (is_number && colon > 0 && std::stoi(port) <= 65535) return "";
  return "\"" + address + "\" is not an address with a port. " + kRpcHint;
}

// A node's own, or the administrator's.
StatusOr<std::shared_ptr<runtime::Certificates>> OpenCertificates(const std::string& folder) {
  std::error_code error;
  const bool is_node = std::filesystem::exists(folder + "/node.crt", error);
  return runtime::Certificates::Open({.folder = folder, .name = is_node ? "node" : "client.postgres"});
}

}  // namespace

StatusOr<std::string> AskBytes(const Settings& settings, runtime::Method method, std::string_view request) {
  std::shared_ptr<runtime::Certificates> certificates;
  if (!settings.certs.empty()) {
    auto opened = OpenCertificates(settings.certs);
    // A login needs only ca.crt.
    if (!opened.ok()) return AskWithLogin(settings, method, request).value_or(opened.status());
    certificates = std::move(*opened);
  }
  auto runtime = runtime::ThreadsRuntime::Create({.certificates = certificates});
  const runtime::Context context = runtime::Context(*runtime).WithTimeout(std::chrono::seconds(settings.timeout_s));
  auto bytes = runtime->transport().CallAddress(context, settings.host, method, request);
  runtime->transport().Stop();
  if (bytes.ok()) return bytes;
  if (bytes.status().sqlstate() == server::kLoginRequiredState)
    return AskWithLogin(settings, method, request).value_or(bytes.status());
  const Code code = bytes.status().code();
  if (code == Code::kUnavailable || code == Code::kDeadlineExceeded)
    return Explain(*runtime, settings.host, bytes.status());
  return bytes.status().Annotate("request to the node at " + settings.host);
}

void AddOptions(CLI::App& command, Settings& settings, const std::vector<std::string>& formats) {
  std::string names;
  for (const std::string& format : formats)
    names += (names.empty() ? "" : format == formats.back() ? " or " : ", ") + format;
  command.add_option("--host", settings.host, "A node's rpc address")
      ->envname("ORRERY_HOST")
      ->check(CheckHost)
      ->capture_default_str();
  command.add_option("--certs", settings.certs, "Certificate directory, if the cluster uses TLS")
      ->envname("ORRERY_CERTS");
  command.add_option("--user", settings.user, "Role to connect as")->envname("PGUSER")->capture_default_str();
  command.add_option("--password-file", settings.password_file,
                     "File that contains the password (default: PGPASSWORD)");
  command.add_option("--format", settings.format, names)->check(CLI::IsMember(formats))->capture_default_str();
  command.add_option("--timeout", settings.timeout_s, "Seconds to wait for a response")->capture_default_str();
}

CLI::App* AddCommand(CLI::App& parent, const char* name, const char* help, std::function<int(const Settings&)> run) {
  auto settings = std::make_shared<Settings>();
  auto* command = parent.add_subcommand(name, help);
  AddOptions(*command, *settings, {"table", "json"});
  command->callback([settings, run = std::move(run)] { SetExitCode(run(*settings)); });
  return command;
}

}  // namespace orrery::cli
