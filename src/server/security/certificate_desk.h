// CertificateDesk: makes certificates for machines that show a token. Tokens are files beside the authority's key, so
// only the node that has both can do it, and a token is good there alone, once. Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/observability/log.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"
#include "orrery/server/certificate_messages.h"

namespace orrery::server {

// How a token is written for people: "NAME.SECRET.FINGERPRINT", the last of the authority's certificate.
struct JoinToken {
  std::string name;
  std::string secret;
  std::string fingerprint;

  std::string ToString() const { return name + "." + secret + "." + fingerprint; }
  static StatusOr<JoinToken> Parse(std::string_view text);
};

// Makes a token that is good until then; `folder` has ca.crt and ca.key.
StatusOr<JoinToken> MakeJoinToken(runtime::FileSystem& files, const std::string& folder, int64_t expires_at_s);

class CertificateDesk {
 public:
  // `folder`: of the node's certificates.
  CertificateDesk(runtime::Runtime& runtime, observability::Logger& log, std::string folder)
      : runtime_(runtime), log_(log), folder_(std::move(folder)) {}

  void Serve(runtime::Transport& transport);

 private:
  StatusOr<std::string> Issue(std::string_view bytes);
  // PermissionDenied: it is unknown, used or expired. Else it is used from now on.
  Status Use(const CertificateRequest& request);

  runtime::Runtime& runtime_;
  observability::Logger& log_;
  const std::string folder_;
  runtime::Mutex mutex_{"certificate desk"};  // tokens are used one at a time
};

}  // namespace orrery::server
