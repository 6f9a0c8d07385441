#include "runtime/threads/objects/s3_credential_cache.h"

#include <algorithm>

#include "orrery/runtime/runtime.h"

namespace orrery::runtime {
namespace {

// The instance metadata service has new credentials at least this long before the old ones expire.
constexpr Duration kRenewalMargin = 300s;
constexpr Duration kRereadInterval = 60s;  // of credentials without an expiration, whose file may be replaced
constexpr Duration kRenewalRetry = 10s;
constexpr Duration kRenewalPauseMin = 1s;

Duration TimeUntilRenewal(const FetchedCredentials& fetched, int64_t now_ns) {
  if (!fetched.expires_wall_ns) return kRereadInterval;
  const Duration left(*fetched.expires_wall_ns - now_ns);
  return std::max({left - kRenewalMargin, left / 2, kRenewalPauseMin});
}

}  // namespace

bool S3CredentialCache::IsValidAt(int64_t wall_ns) const {
  return current_ && wall_ns < current_->expires_wall_ns.value_or(INT64_MAX);
}

StatusOr<S3Credentials> S3CredentialCache::Get(const Context& context) {
  const Clock& clock = context.runtime().clock();
  {
    const MutexLock lock(mutex_);
    RETURN_IF_ERROR(WaitUntil(context, mutex_, fetched_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
      return !is_fetching_ || IsValidAt(clock.WallNowNs());
    }));
    if (current_ && (is_fetching_ || clock.WallNowNs() < renew_wall_ns_)) return current_->credentials;
    is_fetching_ = true;
  }
  const StatusOr<FetchedCredentials> fetched = fetch_(context);
  const MutexLock lock(mutex_);
  is_fetching_ = false;
  fetched_.NotifyAll();
  const int64_t now_ns = clock.WallNowNs();
  if (fetched.ok()) {
    current_ = *fetched;
    renew_wall_ns_ = now_ns + TimeUntilRenewal(*fetched, now_ns).count();
    return fetched->credentials;
  }
  if (!current_ || !IsValidAt(now_ns)) return fetched.status();
  renew_wall_ns_ = std::min(now_ns + kRenewalRetry.count(), current_->expires_wall_ns.value_or(INT64_MAX));
  return current_->credentials;
}

void S3CredentialCache::Reject(const S3Credentials& credentials) {
  const MutexLock lock(mutex_);
  if (current_ && current_->credentials == credentials) current_.reset();
}

}  // namespace orrery::runtime
