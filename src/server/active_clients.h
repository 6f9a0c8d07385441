// ActiveClients: how many of a node's connections have said something lately. Other nodes hear of it, so that leases
// can go to where the clients are (docs/design/commits.md, "Led together"). Idle connections cost it nothing.
//
// Thread-safe. It outlives the handlers that it counts.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "orrery/base/time.h"
#include "orrery/runtime/stream_server.h"
#include "orrery/runtime/sync.h"

namespace orrery::server {

class ActiveClients {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(1);

  // A handler that does what `handler` does, and counts as a client while its stream has input.
  std::unique_ptr<runtime::StreamHandler> Counted(std::unique_ptr<runtime::StreamHandler> handler);
  // Those of this period or of the one before, whichever has more. A period ends with the first call after kPeriod.
  uint64_t Count(MonoTime now);

 private:
  class Client;

  // `counted_in`: the client's own note of the last period in which it was counted.
  void Add(uint64_t& counted_in);
  void Remove(uint64_t counted_in);

  std::atomic<uint64_t> period_{1};  // changed under the mutex
  runtime::Mutex mutex_{"active_clients"};
  MonoTime period_end_ ABSL_GUARDED_BY(mutex_);
  uint64_t count_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t count_before_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace orrery::server
