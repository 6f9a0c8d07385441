// What a recovered cluster inherits of the former one's ties to the outside: feeds, slots, subscriptions, backups and
// cold objects. The former cluster may still be running, so none of them is used until an operator decides
// (docs/design/zones.md#salvage). The functions are thread-safe.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/services/data_sources.h"

namespace orrery::kv {
class Database;
}
namespace orrery::storage {
class Engine;
}

namespace orrery::server {

struct RecentRows;

struct InheritanceRequest {
  enum class Decision : uint8_t { kNone = 0, kTakeOver = 1, kAbandon = 2 };
  Decision decision = Decision::kNone;
  template <class V>
  void Visit(V& v) {
    v(1, decision);
  }
};

struct InheritanceResponse {
  std::vector<std::string> items;  // descriptions of what was suspended before the request
  template <class V>
  void Visit(V& v) {
    v(1, items);
  }
};

// While no node runs on the store, and before its cluster ID changes. Synced.
Status MarkStoreRecovered(storage::Engine& engine, RecentRows rows);
// Before the node starts jobs, schedules or sessions. The first marked store of a cluster suspends everything in one
// transaction, and each repairs the catalog. Without the mark, it does nothing.
Status SuspendInheritance(const runtime::Context& context, storage::Engine& engine, kv::Database& database,
                          const std::string& cluster_id);
// Atomic. A repeated decision finds nothing left to decide.
StatusOr<InheritanceResponse> DecideInheritance(const runtime::Context& context, kv::Database& database,
                                                const InheritanceRequest& request);

// Of a subscription's slot or of a directory of cold objects, by the name of its cluster record.
StatusOr<services::Ownership> OwnershipOf(const runtime::Context& context, kv::Database& database,
                                          const std::string& record);

}  // namespace orrery::server
