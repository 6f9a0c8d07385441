#include "cli/join_certificate.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "orrery/runtime/threads_runtime.h"
#include "server/security/certificate_desk.h"

namespace orrery::cli {
namespace {

constexpr Duration kTimeout = 10s;

// What clients may call this machine.
std::vector<std::string> HostsOf(const StartSettings& settings) {
  std::vector<std::string> hosts;
  const auto add = [&](std::string host) {
    if (host.size() > 2 && host.front() == '[') host = host.substr(1, host.size() - 2);
    const bool is_any = host.empty() || host == "0.0.0.0" || host == "::";
    if (!is_any && std::ranges::count(hosts, host) == 0) hosts.push_back(std::move(host));
  };
  std::array<char, 256> name{};
  if (gethostname(name.data(), name.size() - 1) == 0) add(name.data());
  for (const std::string* address :
       {&settings.advertise_address, &settings.sql_address, &settings.rpc_address, &settings.http_address})
    add(address->substr(0, std::min(address->rfind(':'), address->size())));
  for (const char* own : {"localhost", "127.0.0.1"}) add(own);
  return hosts;
}

StatusOr<std::string> Ask(const std::string& address, const std::string& authority, runtime::Method method,
                          std::string_view request) {
  ASSIGN_OR_RETURN(const auto certificates, runtime::Certificates::WithoutOwn(authority));
  const auto runtime = runtime::ThreadsRuntime::Create({.certificates = certificates});
  auto answer =
      runtime->transport().CallAddress(runtime::Context(*runtime).WithTimeout(kTimeout), address, method, request);
  runtime->transport().Stop();
  return answer;
}

Status WriteCertificateFile(const std::string& folder, const std::string& name, std::string_view text) {
  const auto runtime = runtime::ThreadsRuntime::Create({});
  const std::string path = folder + "/" + name;
  Status written = runtime->file_system().CreateFolder(folder);
  if (written.ok()) written = runtime->file_system().WriteFileAtomic(path, text);
  if (!written.ok()) {
    return written.WithHint(
        "The --certs directory must belong to the node's account; under systemd it must also be "
        "among the service's ReadWritePaths.");
  }
  std::error_code ignored;  // the node itself can read the file
  if (name.ends_with(".crt")) {
    std::filesystem::permissions(path, std::filesystem::perms::group_read | std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add, ignored);
  }
  return OkStatus();
}

// The secret goes to nobody but a node of the token's authority: its certificate comes first, from whoever answers,
// and is known by its fingerprint; the next connection is checked by it.
Status FetchFrom(const std::string& address, const server::JoinToken& token, const StartSettings& settings) {
  ASSIGN_OR_RETURN(const std::string authority, Ask(address, "", runtime::Method::kAuthority, ""));
  ASSIGN_OR_RETURN(const runtime::CertificateFacts facts, runtime::ReadCertificate(authority));
  if (facts.fingerprint != token.fingerprint)
    return Status(Code::kPermissionDenied,
                  "the token was issued for a different certificate authority than this cluster's");
  ASSIGN_OR_RETURN(const std::string key, runtime::MakePrivateKey());
  // Before the token is spent, since these writes may fail.
  RETURN_IF_ERROR(WriteCertificateFile(settings.certs, "ca.crt", authority));
  RETURN_IF_ERROR(WriteCertificateFile(settings.certs, "node.key", key));
  server::CertificateRequest request{
      .token = token.name, .secret = token.secret, .public_key = {}, .hosts = HostsOf(settings)};
  ASSIGN_OR_RETURN(request.public_key, runtime::PublicKeyOf(key));
  ASSIGN_OR_RETURN(const std::string bytes,
                   Ask(address, authority, runtime::Method::kCertificate, wire::Encode(request)));
  server::CertificateResponse response;
  RETURN_IF_ERROR(wire::Decode(bytes, response));
  return WriteCertificateFile(settings.certs, "node.crt", response.certificate);
}

}  // namespace

Status FetchCertificate(const StartSettings& settings) {
  if (settings.token.empty()) return OkStatus();
  if (settings.certs.empty() || settings.join.empty())
    return InvalidArgumentError(
        "--token is for a new machine: it needs --join, and --certs for its certificate directory");
  {
    const auto runtime = runtime::ThreadsRuntime::Create({});
    ASSIGN_OR_RETURN(const bool exists, runtime->file_system().Exists(settings.certs + "/node.crt"));
    if (exists) return OkStatus();  // started again by the same command
  }
  ASSIGN_OR_RETURN(const server::JoinToken token, server::JoinToken::Parse(settings.token));
  Status first;  // the node that has the token is named first, so its refusal is the one that matters
  for (const std::string& address : settings.join) {
    const Status fetched = FetchFrom(address, token, settings);
    if (fetched.ok()) return OkStatus();
    if (first.ok()) first = fetched.Annotate("getting a certificate from " + address);
  }
  return first;
}

}  // namespace orrery::cli
