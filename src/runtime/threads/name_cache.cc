#include "runtime/threads/name_cache.h"

#include <algorithm>
#include <system_error>
#include <thread>
#include <utility>

#include "orrery/runtime/runtime.h"

namespace orrery::runtime {
namespace {

bool NeedsNameServer(std::string_view address) {
  const bool is_ipv4 = address.find_first_not_of("0123456789.:") == std::string_view::npos;
  return !is_ipv4 && !address.starts_with('[') && !address.starts_with("unix:");
}

}  // namespace

// The lookups of a name are numbered from 1, and may end in any order.
struct NameCache::Name {
  void OnLookupEnded(uint64_t number, StatusOr<SocketAddress> found) {
    const MutexLock lock(mutex);
    --running;
    last_ended = std::max(last_ended, number);
    if (!result.ok() || (found.ok() && number > result_of)) {
      result = std::move(found);
      result_of = number;
    }
    resolved.NotifyAll();
  }

  Mutex mutex{"name_cache.name"};
  CondVar resolved;
  uint64_t last_started ABSL_GUARDED_BY(mutex) = 0;
  uint64_t last_ended ABSL_GUARDED_BY(mutex) = 0;
  int64_t running ABSL_GUARDED_BY(mutex) = 0;
  MonoTime started_at ABSL_GUARDED_BY(mutex){};
  uint64_t result_of ABSL_GUARDED_BY(mutex) = 0;
  StatusOr<SocketAddress> result ABSL_GUARDED_BY(mutex) = UnavailableError("the name is not resolved yet");
};

std::shared_ptr<NameCache::Name> NameCache::Find(std::string_view address) {
  const MutexLock lock(mutex_);
  std::shared_ptr<Name>& name = names_[std::string(address)];
  if (!name) name = std::make_shared<Name>();
  return name;
}

StatusOr<SocketAddress> NameCache::Resolve(const Context& context, std::string_view address) {
  if (!NeedsNameServer(address)) return ParseSocketAddress(address);
  const std::shared_ptr<Name> name = Find(address);
  const MonoTime now = context.runtime().clock().MonoNow();
  const MutexLock lock(name->mutex);
  // The resolver repeats a lost query only after its own timeout, which is five seconds or more.
  if (name->last_ended == name->last_started || now - name->started_at >= patience_ * name->running) {
    try {
      // getaddrinfo() cannot be cancelled, so a task of the scheduler would delay the node's shutdown.
      std::thread([name, number = name->last_started + 1, lookup = lookup_, text = std::string(address)] {
        name->OnLookupEnded(number, lookup(text));
      }).detach();
      ++name->last_started;
      ++name->running;
      name->started_at = now;
    } catch (const std::system_error& error) {
      if (!name->result.ok()) return UnavailableError("resolving " + std::string(address) + ": " + error.what());
    }
  }
  const uint64_t awaited = name->last_started;
  while (name->last_ended < awaited && !name->result.ok())
    RETURN_IF_ERROR(name->resolved.Wait(context, name->mutex).Annotate("resolving " + std::string(address)));
  return name->result;
}

}  // namespace orrery::runtime
