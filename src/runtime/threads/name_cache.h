// NameCache resolves the addresses of peers in the background. A caller waits for the name server only if a name has
// never been resolved, and then no longer than its context allows. Thread-safe.
//
// The last address of a name stays in use while lookups fail. That is safe, because a connection begins with a check of
// the peer's identity.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "orrery/runtime/context.h"
#include "orrery/runtime/sync.h"
#include "runtime/threads/socket_address.h"

namespace orrery::runtime {

class NameCache {
 public:
  using Lookup = std::function<StatusOr<SocketAddress>(std::string_view address)>;

  // `lookup` may block, and may still be running after the cache is destroyed. A lookup is presumed lost after
  // `patience` times the number of those that are running for its name, which keeps their threads few.
  explicit NameCache(Lookup lookup = ParseSocketAddress, Duration patience = 500ms)
      : lookup_(std::move(lookup)), patience_(patience) {}

  // Also starts a lookup, so that a later call finds a peer that has moved, unless the last one may yet be answered.
  StatusOr<SocketAddress> Resolve(const Context& context, std::string_view address);

 private:
  struct Name;
  std::shared_ptr<Name> Find(std::string_view address);

  const Lookup lookup_;
  const Duration patience_;
  Mutex mutex_{"name_cache"};
  std::map<std::string, std::shared_ptr<Name>> names_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace orrery::runtime
