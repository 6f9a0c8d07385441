// S3CredentialCache: a node's credentials for S3, fetched when a request needs them and again before they expire.
// Thread-safe; one task fetches at a time, and the others use the old credentials for as long as those are valid.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"
#include "runtime/threads/objects/s3_signer.h"

namespace orrery::runtime {

struct FetchedCredentials {
  S3Credentials credentials;
  std::optional<int64_t> expires_wall_ns;  // none: they are valid until they are replaced
};

class S3CredentialCache {
 public:
  using Fetch = std::function<StatusOr<FetchedCredentials>(const Context&)>;
  explicit S3CredentialCache(Fetch fetch) : fetch_(std::move(fetch)) {}

  // Fails only if there are no valid credentials and none can be fetched.
  StatusOr<S3Credentials> Get(const Context& context);
  // The service has refused these: the next Get fetches, unless they have been replaced already.
  void Reject(const S3Credentials& credentials);

 private:
  bool IsValidAt(int64_t wall_ns) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Fetch fetch_;
  Mutex mutex_{"s3 credentials"};
  CondVar fetched_;
  bool is_fetching_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<FetchedCredentials> current_ ABSL_GUARDED_BY(mutex_);
  int64_t renew_wall_ns_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::runtime
