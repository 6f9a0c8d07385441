// dbctl cert: keys and certificates of a cluster's nodes and clients, as files in a folder. It asks no node.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "cli/commands.h"
#include "cli/dbctl.h"
#include "cli/dbctl_account.h"
#include "cli/operation/operation.h"
#include "orrery/base/json_dump.h"
#include "orrery/runtime/certificate_authority.h"
#include "orrery/runtime/threads_runtime.h"
#include "server/security/certificate_desk.h"

namespace orrery::cli {
namespace {

using runtime::CertificateKind;
using runtime::KeyAndCertificate;

constexpr int64_t kDayS = 86'400;
constexpr int64_t kEarlierS = 3'600;  // other machines' clocks may be behind

struct CertSettings {
  std::string folder = "certs";
  std::string out;  // empty: the same
  std::string format = "table";
  uint64_t days = 365;
  bool force = false;
  bool replaces_authority = false;
  bool is_dry_run = false;
};

// The folders of a command, and what time it is.
class CertFiles {
 public:
  explicit CertFiles(const CertSettings& settings) : settings_(settings) {}

  int64_t now_s() const { return runtime_->clock().WallNowNs() / 1'000'000'000; }
  runtime::CertificateLife Life() const { return {now_s() - kEarlierS, now_s() + int64_t(settings_.days) * kDayS}; }
  std::string OutFolder() const { return settings_.out.empty() ? settings_.folder : settings_.out; }

  StatusOr<KeyAndCertificate> ReadAuthority() {
    auto certificate = files().ReadFile(settings_.folder + "/ca.crt");
    auto key = files().ReadFile(settings_.folder + "/ca.key");
    for (const auto* one : {&certificate, &key}) {
      if (!one->ok())
        return one->status().WithHint("Create a CA with dbctl cert create-ca, and specify its directory with --certs.");
    }
    return KeyAndCertificate{*key, *certificate};
  }
  Status CheckMayWrite(const std::string& stem) {
    for (const std::string& path : {stem + ".key", stem + ".crt"}) {
      ASSIGN_OR_RETURN(const bool exists, files().Exists(path));
      if (exists && !settings_.force) return AlreadyExistsError(path + " exists").WithHint("--force replaces it.");
    }
    return OkStatus();
  }
  // NAME.key, which only its owner can read, and NAME.crt. Both are on the disk before either replaces a file, because
  // a node cannot start with half of a pair.
  Status Write(const std::string& folder, const std::string& name, const KeyAndCertificate& made) {
    const std::string stem = folder + "/" + name;
    RETURN_IF_ERROR(CheckMayWrite(stem));
    RETURN_IF_ERROR(files().CreateFolder(folder));
    RETURN_IF_ERROR(files().WriteFileAtomic(stem + ".key.next", made.key));
    RETURN_IF_ERROR(WritePublic(stem + ".crt.next", made.certificate));
    for (const std::string& path : {stem + ".key", stem + ".crt"}) {
      std::error_code error;
      std::filesystem::rename(path + ".next", path, error);
      if (error) return InternalError("replacing " + path + ": " + error.message());
    }
    return WritePublic(stem + ".crt", made.certificate);  // this syncs the directory
  }
  Status WritePublic(const std::string& path, const std::string& text) {
    RETURN_IF_ERROR(files().WriteFileAtomic(path, text));
    using std::filesystem::perms;
    std::error_code error;
    std::filesystem::permissions(path, perms::owner_read | perms::owner_write | perms::group_read | perms::others_read,
                                 error);
    return error ? InternalError("setting read permissions on " + path + ": " + error.message()) : OkStatus();
  }
  runtime::FileSystem& files() { return runtime_->file_system(); }

 private:
  const CertSettings& settings_;
  const std::unique_ptr<runtime::ThreadsRuntime> runtime_ = runtime::ThreadsRuntime::Create({});
};

std::string DateText(int64_t seconds) {
  const time_t time = seconds;
  std::tm parts{};
  gmtime_r(&time, &parts);
  char text[32];
  std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
  return text;
}

const char* NameOf(CertificateKind kind) {
  switch (kind) {
    case CertificateKind::kAuthority: return "authority";
    case CertificateKind::kNode: return "node";
    case CertificateKind::kClient: return "client";
    case CertificateKind::kOther: break;
  }
  return "other";
}

int PrintMade(const CertSettings& settings, const std::string& path, const std::string& certificate) {
  const auto facts = runtime::ReadCertificate(certificate);
  if (!facts.ok()) return Fail(facts.status());
  const std::string expires = DateText(facts->life.to_s);
  if (settings.format == "json") {
    std::printf(
        "%s\n",
        DumpJson(nlohmann::json{{"certificate", path + ".crt"}, {"key", path + ".key"}, {"expires", expires}}).c_str());
  } else {
    std::printf("Created %s.crt and %s.key, valid until %s.\n", path.c_str(), path.c_str(), expires.c_str());
  }
  return 0;
}

int CreateAuthority(const CertSettings& settings, const std::string& name) {
  CertFiles files(settings);
  const auto made = runtime::MakeAuthority(name, files.Life());
  if (!made.ok()) return Fail(made.status());
  if (const Status written = files.Write(settings.folder, "ca", *made); !written.ok()) return Fail(written);
  return PrintMade(settings, settings.folder + "/ca", made->certificate);
}

// All certificates of a file. There is at least one.
StatusOr<std::vector<runtime::CertificateFacts>> ReadCertificates(CertFiles& files, const std::string& path) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----";
  ASSIGN_OR_RETURN(const std::string text, files.files().ReadFile(path));
  std::vector<runtime::CertificateFacts> all;
  for (size_t at = std::min(text.find(kBegin), text.size()); at != std::string::npos; at = text.find(kBegin, at + 1)) {
    ASSIGN_OR_RETURN(all.emplace_back(), runtime::ReadCertificate(text.substr(at)));
  }
  return all;
}

// While the CA is being changed, ca.crt has both, and must keep them.
Status PlanTrust(const CertSettings& settings, CertFiles& files, const std::string& authority, Operation& operation) {
  ASSIGN_OR_RETURN(const runtime::CertificateFacts issuer, runtime::ReadCertificate(authority));
  operation.Identify("CA", issuer.subject + " (" + issuer.fingerprint + ")");
  const std::string path = files.OutFolder() + "/ca.crt";
  ASSIGN_OR_RETURN(const bool exists, files.files().Exists(path));
  if (exists && !settings.replaces_authority) {
    const auto trusted = ReadCertificates(files, path);
    if (!trusted.ok()) return trusted.status().Annotate(path).WithHint("--replace-ca replaces the file.");
    const auto is_trusted = [&](const auto& one) {
      return std::ranges::count(*trusted, one.fingerprint, &runtime::CertificateFacts::fingerprint) > 0;
    };
    ASSIGN_OR_RETURN(const auto bundle, ReadCertificates(files, settings.folder + "/ca.crt"));
    const auto known = size_t(std::ranges::count_if(bundle, is_trusted));
    if (known == bundle.size()) {
      if (known < trusted->size()) ReportStep("notice: " + path + " keeps its other CAs; --replace-ca removes them");
      return OkStatus();
    }
    const bool only_adds = known == trusted->size() && is_trusted(issuer);
    if (!only_adds && std::ranges::any_of(*trusted, [&](const auto& one) { return one.life.to_s > files.now_s(); })) {
      return FailedPreconditionError(path + " has another CA, so the other nodes may not trust this one")
          .WithHint("Append the new CA to every ca.crt first. For another cluster, use --replace-ca.");
    }
  }
  operation.Add({"Write " + path, [&files, path, authority] { return files.WritePublic(path, authority); }});
  return OkStatus();
}

// `name`: of the files.
int Create(const CertSettings& settings, const std::string& name, runtime::CertificateWish wish) {
  CertFiles files(settings);
  const auto authority = files.ReadAuthority();
  if (!authority.ok()) return Fail(authority.status());
  if (const Status free = files.CheckMayWrite(files.OutFolder() + "/" + name); !free.ok()) return Fail(free);
  KeyAndCertificate made;
  const auto issue = [&]() -> Status {
    ASSIGN_OR_RETURN(made.key, runtime::MakePrivateKey());
    ASSIGN_OR_RETURN(wish.public_key, runtime::PublicKeyOf(made.key));
    ASSIGN_OR_RETURN(made.certificate, runtime::IssueCertificate(*authority, wish, files.Life()));
    return files.Write(files.OutFolder(), name, made);
  };
  Operation operation;
  operation.Add({"Write " + files.OutFolder() + "/" + name + ".key and .crt", issue});
  if (const Status planned = PlanTrust(settings, files, authority->certificate, operation); !planned.ok())
    return Fail(planned);
  if (settings.is_dry_run) {
    operation.PrintPlan(settings.format);
    return 0;
  }
  const Status done = operation.Run();
  return done.ok() ? PrintMade(settings, files.OutFolder() + "/" + name, made.certificate) : Fail(done);
}

int CreateNode(const CertSettings& settings, const std::vector<std::string>& hosts) {
  constexpr size_t kNameBytesMax = 64;  // X.520, ub-common-name
  return Create(
      settings, "node",
      {.kind = CertificateKind::kNode, .common_name = hosts.front().substr(0, kNameBytesMax), .hosts = hosts});
}

int CreateClient(const CertSettings& settings, const std::string& user) {
  if (user.empty() || user.find('/') != std::string::npos)
    return Fail(InvalidArgumentError("\"" + user + "\" cannot be used in a file name"));
  return Create(settings, "client." + user, {.kind = CertificateKind::kClient, .common_name = user});
}

int Show(const CertSettings& settings) {
  CertFiles files(settings);
  const auto names = files.files().List(settings.folder);
  if (!names.ok()) return Fail(names.status());
  auto all = nlohmann::json::array();
  if (settings.format != "json") std::printf("%-24s %-9s %-21s %s\n", "file", "kind", "expires", "for");
  int status = 0;
  std::vector<std::pair<std::string, runtime::CertificateFacts>> certificates;
  for (const std::string& name : *names) {
    if (!name.ends_with(".crt")) continue;
    const auto read = ReadCertificates(files, settings.folder + "/" + name);
    if (!read.ok()) {
      status = Fail(read.status().Annotate(name));
      continue;
    }
    for (const runtime::CertificateFacts& facts : *read) certificates.emplace_back(name, facts);
  }
  for (const auto& [name, facts] : certificates) {
    const std::string expires = DateText(facts.life.to_s);
    all.push_back({{"file", name},
                   {"kind", NameOf(facts.kind)},
                   {"subject", facts.subject},
                   {"issuer", facts.issuer},
                   {"serial", facts.serial},
                   {"hosts", facts.hosts},
                   {"fingerprint", facts.fingerprint},
                   {"from", DateText(facts.life.from_s)},
                   {"expires", expires},
                   {"expired", facts.life.to_s <= files.now_s()}});
    if (settings.format == "json") continue;
    std::string whom = facts.subject;
    for (const std::string& host : facts.hosts) whom += " " + host;
    std::printf("%-24s %-9s %-21s %s%s\n", name.c_str(), NameOf(facts.kind), expires.c_str(), whom.c_str(),
                facts.life.to_s <= files.now_s() ? " (expired)" : "");
  }
  if (settings.format == "json") std::printf("%s\n", DumpJson(all).c_str());
  return status;
}

// On the machine of the node that will be asked: it has the authority's key in its folder.
int CreateToken(const CertSettings& settings, uint64_t hours) {
  if (const Status became = BecomeOwnerOfTokens(settings.folder); !became.ok()) return Fail(became);
  CertFiles files(settings);
  const int64_t expires_at_s = files.now_s() + int64_t(hours) * 60 * 60;
  const auto token = server::MakeJoinToken(files.files(), settings.folder, expires_at_s);
  if (!token.ok()) return Fail(token.status());
  if (const auto is_node = files.files().Exists(settings.folder + "/node.crt"); is_node.ok() && !*is_node) {
    std::fprintf(stderr,
                 "dbctl: warning: %s has no node.crt; only a node started with this directory accepts the token\n",
                 settings.folder.c_str());
  }
  if (settings.format == "json") {
    std::printf("%s\n",
                DumpJson(nlohmann::json{{"token", token->ToString()}, {"expires", DateText(expires_at_s)}}).c_str());
  } else {
    std::printf("%s\n", token->ToString().c_str());
  }
  return 0;
}

CLI::App* AddCert(CLI::App& parent, const char* name, const char* help, uint64_t days,
                  std::function<int(const CertSettings&)> run) {
  auto settings = std::make_shared<CertSettings>();
  settings->days = days;
  auto* command = parent.add_subcommand(name, help);
  command->add_option("--certs", settings->folder, "Directory that contains the CA's files")
      ->envname("ORRERY_CERTS")
      ->capture_default_str();
  command->add_option("--format", settings->format, "table or json")
      ->check(CLI::IsMember({"table", "json"}))
      ->capture_default_str();
  if (days > 0) {
    command->add_option("--days", settings->days, "Validity period")
        ->check(CLI::Range(1, 36500))
        ->capture_default_str();
    command->add_flag("--force", settings->force, "Replace files that exist");
  }
  command->callback([settings, run = std::move(run)] { SetExitCode(run(*settings)); });
  return command;
}

// With --out, which the authority's own files do not have.
CLI::App* AddIssue(CLI::App& parent, const char* name, const char* help, std::function<int(const CertSettings&)> run) {
  auto own = std::make_shared<CertSettings>();
  auto* command = AddCert(parent, name, help, 365, [own, run = std::move(run)](CertSettings settings) {
    settings.out = own->out;
    settings.replaces_authority = own->replaces_authority;
    settings.is_dry_run = own->is_dry_run;
    return run(settings);
  });
  command->add_option("--out", own->out, "Directory for the new files, with a copy of ca.crt (default: --certs)");
  command->add_flag("--replace-ca", own->replaces_authority, "Replace a ca.crt there that has other CAs");
  command->add_flag("--dry-run", own->is_dry_run, kDryRunHelp);
  return command;
}

}  // namespace

void AddTokenCommands(CLI::App& app) {
  auto* token = app.add_subcommand("token", "Manage the join tokens with which new nodes obtain a certificate");
  token->require_subcommand(1);
  auto hours = std::make_shared<uint64_t>(24);
  auto* create = AddCert(*token, "create", "Create a token for `dbserver start --join HOST --token TOKEN`", 0,
                         [hours](const CertSettings& settings) { return CreateToken(settings, *hours); });
  create->add_option("--hours", *hours, "Validity period")->check(CLI::Range(1, 24 * 365))->capture_default_str();
}

void AddCertCommands(CLI::App& app) {
  auto* cert = app.add_subcommand("cert", "Keys and certificates for TLS");
  cert->require_subcommand(1);

  auto name = std::make_shared<std::string>("OrreryDB authority");
  auto* authority = AddCert(*cert, "create-ca", "Create a certificate authority (CA)", 3650,
                            [name](const CertSettings& settings) { return CreateAuthority(settings, *name); });
  authority->add_option("--name", *name, "Name of the CA")->capture_default_str();

  auto hosts = std::make_shared<std::vector<std::string>>();
  auto* node = AddIssue(*cert, "create-node", "Create a node's key and certificate: node.key, node.crt",
                        [hosts](const CertSettings& settings) { return CreateNode(settings, *hosts); });
  node->add_option("hosts", *hosts, "Host names and addresses that clients use to connect to the node")->required();

  auto user = std::make_shared<std::string>();
  auto* client =
      AddIssue(*cert, "create-client", "Create a client's key and certificate: client.USER.key, client.USER.crt",
               [user](const CertSettings& settings) { return CreateClient(settings, *user); });
  client->add_option("user", *user, "Role name; a certificate for postgres also works for dbctl")->required();

  AddCert(*cert, "show", "List the certificates in a directory and their expiration dates", 0, Show);
}

}  // namespace orrery::cli
