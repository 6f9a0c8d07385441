#include "server/security/certificate_desk.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "orrery/runtime/certificate_authority.h"

namespace orrery::server {
namespace {

constexpr int64_t kLifeS = int64_t{365} * 86'400;
constexpr int64_t kEarlierS = 3'600;  // other machines' clocks may be behind
constexpr size_t kNameBytes = 8;
constexpr size_t kHostsMax = 64;

bool IsHexadecimal(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::string PathOf(const std::string& folder, std::string_view token) {
  return folder + "/tokens/" + std::string(token);
}

// Takes as long whatever is wrong.
bool AreEqual(std::string_view a, std::string_view b) {
  unsigned difference = a.size() != b.size();
  for (size_t i = 0; i < std::min(a.size(), b.size()); ++i) difference |= static_cast<unsigned char>(a[i] ^ b[i]);
  return difference == 0;
}

}  // namespace

StatusOr<JoinToken> JoinToken::Parse(std::string_view text) {
  const size_t first = text.find('.'), last = text.rfind('.');
  if (first != last) {
    JoinToken token{std::string(text.substr(0, first)), std::string(text.substr(first + 1, last - first - 1)),
                    std::string(text.substr(last + 1))};
    if (IsHexadecimal(token.name) && IsHexadecimal(token.secret) && IsHexadecimal(token.fingerprint)) return token;
  }
  return InvalidArgumentError("invalid token")
      .WithHint("`dbctl token create` prints one: three hexadecimal numbers with dots between them.");
}

StatusOr<JoinToken> MakeJoinToken(runtime::FileSystem& files, const std::string& folder, int64_t expires_at_s) {
  for (const char* file : {"/ca.key", "/ca.crt"}) {
    const auto text = files.ReadFile(folder + file);
    if (text.status().code() == Code::kPermissionDenied)
      return text.status().WithHint("The node's account must be able to read the file: chown it to that account.");
    if (!text.ok()) {
      return text.status().WithHint(
          "--certs names the directory of the node that the new machine will contact. Copy the authority's ca.key into "
          "it.");
    }
  }
  ASSIGN_OR_RETURN(const std::string authority, files.ReadFile(folder + "/ca.crt"));
  ASSIGN_OR_RETURN(const runtime::CertificateFacts facts, runtime::ReadCertificate(authority));
  ASSIGN_OR_RETURN(const std::string name, runtime::MakeSecret());
  JoinToken token{.name = name.substr(0, kNameBytes), .secret = {}, .fingerprint = facts.fingerprint};
  ASSIGN_OR_RETURN(token.secret, runtime::MakeSecret());
  RETURN_IF_ERROR(files.CreateFolder(folder + "/tokens"));
  RETURN_IF_ERROR(files.WriteFileAtomic(PathOf(folder, token.name), token.secret + " " + std::to_string(expires_at_s)));
  return token;
}

void CertificateDesk::Serve(runtime::Transport& transport) {
  transport.Serve(runtime::Method::kAuthority, [this](const runtime::Context&, NodeId, std::string_view) {
    return runtime_.file_system().ReadFile(folder_ + "/ca.crt");
  });
  transport.Serve(runtime::Method::kCertificate,
                  [this](const runtime::Context&, NodeId, std::string_view bytes) { return Issue(bytes); });
}

Status CertificateDesk::Use(const CertificateRequest& request) {
  const Status unknown(Code::kPermissionDenied, "the token is not known here, or has been used");
  if (!IsHexadecimal(request.token)) return unknown;
  const std::string path = PathOf(folder_, request.token);
  const runtime::MutexLock lock(mutex_);
  const auto kept = runtime_.file_system().ReadFile(path);
  if (kept.status().code() == Code::kPermissionDenied) {
    return {Code::kPermissionDenied,
            "the node cannot read its tokens: chown the directory \"tokens\" next to its "
            "certificate, and the files in it, to the node's account"};
  }
  if (!kept.ok()) return unknown;
  const size_t space = kept->find(' ');
  if (space == std::string::npos || !AreEqual(kept->substr(0, space), request.secret)) return unknown;
  int64_t expires_at_s = 0;
  std::from_chars(kept->data() + space + 1, kept->data() + kept->size(), expires_at_s);
  if (const Status removed = runtime_.file_system().Remove(path); !removed.ok())
    return removed.Annotate("the node must be able to remove a used token (under systemd: ReadWritePaths)");
  if (runtime_.clock().WallNowNs() / 1'000'000'000 < expires_at_s) return OkStatus();
  return Status(Code::kPermissionDenied, "the token has expired");
}

StatusOr<std::string> CertificateDesk::Issue(std::string_view bytes) {
  CertificateRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  if (request.hosts.empty() || request.hosts.size() > kHostsMax)
    return InvalidArgumentError("a node has 1 to 64 names");
  runtime::FileSystem& files = runtime_.file_system();
  const auto key = files.ReadFile(folder_ + "/ca.key");
  if (key.status().code() == Code::kPermissionDenied)
    return FailedPreconditionError("this node cannot read the authority's key: chown ca.key to the node's account");
  if (!key.ok())
    return FailedPreconditionError(
        "this node does not have the authority's key: use the node where the token was created");
  if (const Status used = Use(request); !used.ok()) {
    log_.Warning("a machine asks for a certificate: refused",
                 {{"host", request.hosts.front()}, {"cause", used.message()}});
    return used;
  }
  ASSIGN_OR_RETURN(const std::string authority, files.ReadFile(folder_ + "/ca.crt"));
  const int64_t now_s = runtime_.clock().WallNowNs() / 1'000'000'000;
  CertificateResponse response;
  ASSIGN_OR_RETURN(response.certificate, runtime::IssueCertificate({*key, authority},
                                                                   {.kind = runtime::CertificateKind::kNode,
                                                                    .common_name = "node",
                                                                    .hosts = request.hosts,
                                                                    .public_key = request.public_key},
                                                                   {now_s - kEarlierS, now_s + kLifeS}));
  log_.Event("a machine got its certificate for a token", {{"host", request.hosts.front()}});
  return wire::Encode(response);
}

}  // namespace orrery::server
