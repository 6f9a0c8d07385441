#include "cache/stalled_clients.h"

#include <utility>

namespace orrery::cache {

StalledClients::Wait::Wait(StalledClients& clients, uint64_t bytes, std::function<void()> disconnect)
    : clients_(clients) {
  const runtime::MutexLock lock(clients.mutex_);
  while (!clients.holders_.empty() && clients.held_bytes_ + bytes > clients.budget_bytes_) {
    const auto oldest = clients.holders_.begin();
    oldest->second.disconnect();
    clients.held_bytes_ -= oldest->second.bytes;
    clients.holders_.erase(oldest);
  }
  number_ = clients.next_number_++;
  clients.holders_.emplace(number_, Holder{bytes, std::move(disconnect)});
  clients.held_bytes_ += bytes;
}

StalledClients::Wait::~Wait() {
  const runtime::MutexLock lock(clients_.mutex_);
  const auto found = clients_.holders_.find(number_);
  if (found == clients_.holders_.end()) return;
  clients_.held_bytes_ -= found->second.bytes;
  clients_.holders_.erase(found);
}

}  // namespace orrery::cache
