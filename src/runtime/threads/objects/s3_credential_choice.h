// Which source has a node's credentials for S3, according to the variables and files that AWS documents for its tools.
// Reads files and makes no request.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/file_system.h"
#include "runtime/threads/objects/http_client.h"
#include "runtime/threads/objects/s3_signer.h"

namespace orrery::runtime {

struct S3Environment {
  std::vector<std::string> variables;  // "NAME=value" each
  bool instance_metadata = false;      // whether that service may be asked
};

struct WebIdentitySource {
  std::string endpoint;  // of the Security Token Service
  std::string role;
  std::string session_name;
  std::string token_file;
};
struct ContainerSource {
  std::string url;
  std::string token;
  std::string token_file;  // takes precedence over `token`
};
struct InstanceSource {
  std::string endpoint;
};
// std::monostate: there is none. S3Credentials: the keys of a profile.
using S3CredentialSource =
    std::variant<std::monostate, S3Credentials, WebIdentitySource, ContainerSource, InstanceSource>;

// The first of: web identity, the profile in the shared files, the container, the instance. A source that is named but
// unusable is an error, since the next one would be another identity.
StatusOr<S3CredentialSource> ChooseCredentialSource(const S3Environment& environment, FileSystem& files);

// The proxies and the CA bundle that the same variables and files name.
HttpSettings FindHttpSettings(const S3Environment& environment, FileSystem& files);

}  // namespace orrery::runtime
