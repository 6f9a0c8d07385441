// StalledClients: the connections that hold memory while they wait for their client, either to read a reply or to send
// the rest of a request. If together they exceed a budget, those that have waited longest are disconnected, so that
// they cannot deprive other clients of memory (docs/design/cache.md, "Memory"). Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "orrery/runtime/sync.h"

namespace orrery::cache {

class StalledClients {
 public:
  // One wait of one connection. Not thread-safe.
  class Wait {
   public:
    // `disconnect` must not block. It is called at most once, by any task, and never after the destructor.
    Wait(StalledClients& clients, uint64_t bytes, std::function<void()> disconnect);
    ~Wait();
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;

   private:
    StalledClients& clients_;
    uint64_t number_ = 0;
  };

  explicit StalledClients(uint64_t budget_bytes) : budget_bytes_(budget_bytes) {}

 private:
  struct Holder {
    uint64_t bytes = 0;
    std::function<void()> disconnect;
  };

  const uint64_t budget_bytes_;
  runtime::Mutex mutex_;
  std::map<uint64_t, Holder> holders_;  // oldest first
  uint64_t held_bytes_ = 0;
  uint64_t next_number_ = 0;
};

}  // namespace orrery::cache
