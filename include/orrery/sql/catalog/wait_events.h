// The wait events that pg_stat_activity reports and pg_wait_events lists. Constant data.
#pragma once

#include <array>
#include <string_view>

namespace orrery::sql {

struct ShownWaitEvent {
  std::string_view type, name, description;
};

// The first ones are in the order of runtime::WaitEvent.
inline constexpr std::array<ShownWaitEvent, 10> kShownWaitEvents = {{
    {"Lock", "transactionid", "Waiting for the transaction that has locked or written a row"},
    {"Timeout", "PgSleep", "Waiting in pg_sleep"},
    {"IPC", "RangeLease", "Waiting for a range to have a leaseholder"},
    {"LWLock", "Latch", "Waiting for an earlier request on the same keys"},
    {"IPC", "SyncRep", "Waiting for a majority of the replicas to store a write"},
    {"IPC", "RemoteRequest", "Waiting for the response of another node"},
    {"Lock", "advisory", "Waiting for an advisory lock"},
    {"Lock", "relation", "Waiting for a table lock"},
    {"Client", "ClientRead", "Waiting for the next request of the client"},
    {"Activity", "WalSenderMain", "Serving a replication connection"},
}};

}  // namespace orrery::sql
