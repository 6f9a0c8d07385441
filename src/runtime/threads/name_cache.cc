#include "runtime/threads/name_cache.h"

#include <system_error>
#include <thread>
#include <utility>

namespace orrery::runtime {
namespace {

bool NeedsNameServer(std::string_view address) {
  const bool is_ipv4 = address.find_first_not_of("0123456789.:") == std::string_view::npos;
  return !is_ipv4 && !address.starts_with('[') && !address.starts_with("unix:");
}

}  // namespace

struct NameCache::Name {
  Mutex mutex{"name_cache.name"};
  CondVar resolved;
  bool is_resolving ABSL_GUARDED_BY(mutex) = false;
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
  const auto look_up = [name, lookup = lookup_, text = std::string(address)] {
    StatusOr<SocketAddress> found = lookup(text);
    const MutexLock lock(name->mutex);
    if (found.ok() || !name->result.ok()) name->result = std::move(found);
    name->is_resolving = false;
    name->resolved.NotifyAll();
  };
  const MutexLock lock(name->mutex);
  try {
    // getaddrinfo() cannot be cancelled, so a task of the scheduler would delay the node's shutdown.
    if (!name->is_resolving) std::thread(look_up).detach();
    name->is_resolving = true;
  } catch (const std::system_error& error) {
    if (!name->result.ok()) return UnavailableError("resolving " + std::string(address) + ": " + error.what());
  }
  while (name->is_resolving && !name->result.ok())
    RETURN_IF_ERROR(name->resolved.Wait(context, name->mutex).Annotate("resolving " + std::string(address)));
  return name->result;
}

}  // namespace orrery::runtime
