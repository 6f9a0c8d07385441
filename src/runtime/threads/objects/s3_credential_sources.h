// S3CredentialSources: fetches credentials for S3 from the source that the environment names. It keeps nothing, so that
// files of keys and tokens can be replaced while the node runs. Thread-safe.
#pragma once

#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/runtime/file_system.h"
#include "runtime/threads/objects/http_client.h"
#include "runtime/threads/objects/s3_credential_cache.h"
#include "runtime/threads/objects/s3_credential_choice.h"

namespace orrery::runtime {

class S3CredentialSources {
 public:
  // `files` and `client` outlive it.
  S3CredentialSources(S3Environment environment, FileSystem& files, HttpClient& client)
      : environment_(std::move(environment)), files_(files), client_(client) {}

  // Makes no request.
  StatusOr<bool> HasAny() const;
  // Unavailable if another attempt may succeed, otherwise PermissionDenied or the context's error. Never NotFound,
  // which the callers of a store would take for a missing object.
  StatusOr<FetchedCredentials> Fetch(const Context& context) const;

 private:
  StatusOr<FetchedCredentials> FetchFromChosen(const Context& context) const;
  StatusOr<FetchedCredentials> FetchFrom(const Context& context, const WebIdentitySource& source) const;
  StatusOr<FetchedCredentials> FetchFrom(const Context& context, const ContainerSource& source) const;
  StatusOr<FetchedCredentials> FetchFrom(const Context& context, const InstanceSource& source) const;
  // The body of a successful answer.
  StatusOr<std::string> Call(const Context& context, HttpRequest request) const;

  const S3Environment environment_;
  FileSystem& files_;
  HttpClient& client_;
};

}  // namespace orrery::runtime
