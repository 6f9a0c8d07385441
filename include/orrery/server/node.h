// Node: one dbserver, put together. It opens nothing of its own: runtime, engine and log are given, so that the
// same node runs in production and in a simulation. docs/design/server.md tells the order of starting and
// stopping. Run is called once; RequestStop and the accessors by any task.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/client/kv_client.h"
#include "orrery/kv/store/store.h"
#include "orrery/monitoring/node_parts.h"
#include "orrery/observability/log.h"
#include "orrery/replication/remote_server.h"
#include "orrery/runtime/certificates.h"
#include "orrery/runtime/rpc.h"
#include "orrery/runtime/runtime.h"
#include "orrery/runtime/wire_compression.h"
#include "orrery/sql/exec/memory_pool.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/dialect.h"
#include "orrery/storage/engine/engine.h"
#include "orrery/storage/engine/lsm_statistics.h"

namespace orrery::server {

struct NodeOptions {
  Status unreadable_store;              // why the engine could not be opened, if an empty one stands in for it
  std::string store_folder;             // beside the engine's files: peers, bootstrap plan
  std::string sql_address = "127.0.0.1:15432";
  std::string rpc_address = "127.0.0.1:15532";
  std::string http_address = "127.0.0.1:15632";  // empty: none
  std::string resp_address;             // for Redis clients (cache/resp_server.h); empty: none
  bool resp_cluster = false;            // they are told of all nodes that have this, as Redis Cluster tells them
  bool resp_own_slots = false;          // each node then lists only the keys of its slots
  std::string resp_namespace;           // where their keys go that name no table: schema.table; empty: nowhere
  std::string advertise_address;        // where other nodes reach this one, if not at rpc_address (server/told_address.h)
  std::vector<std::string> join;        // rpc addresses of other nodes
  std::string cluster;                  // name or id of the only cluster that it may be part of; empty: one without a name
  std::string locality;
  kv::NodeRole role = kv::NodeRole::kAll;
  bool minority_logins = false;  // without a majority, logins are checked against the last known roles
  std::shared_ptr<runtime::WireCompression> compression;  // the runtime's; null: none
  std::string version;
  bool init_alone = false;              // a store without identity becomes a cluster of one
  bool auto_init = false;           // or all nodes of `join` make one, once they are up (server/identity.h)
  kv::StoreOptions store;               // node and store ids are filled in
  size_t sql_connections_max = 10'000;
  size_t sql_streams_max = 11'100;      // connections, those included that are told that they are too many
  std::string descriptor_shortage;      // why there are no more; empty: nobody wants more
  uint64_t sql_memory_bytes = sql::MemoryPool::kUnlimited;  // of all statements together
  uint64_t column_cache_bytes = uint64_t{16} << 20;
  uint64_t column_file_bytes = uint64_t{64} << 20;
  uint64_t cold_cache_bytes = uint64_t{16} << 20;
  size_t query_workers = 2;
  bool trusts_others = false;           // of other machines, without TLS and password, until somebody sets rules
  bool requires_login = false;          // no client is trusted, on any port (docs/guide/security.md)
  std::string first_password;           // of `postgres`, at the cluster's first start: a verifier; empty: none
  bool serves_console = true;
  std::vector<std::string> console_hosts;  // in addition to the node's own names
  std::string audit_log;                // a file, or "log" for the node's own; empty: none
  std::string audit_classes;            // "login,role"
  kv::TableRanges table_ranges = kv::TableRanges::kShared;
  sql::Dialect default_dialect = sql::Dialect::k15;  // of new databases
  bool parallel_commits = false;  // KvClientOptions
  bool holds_upgrade = false;     // kv::VersionKeeper::HoldAtStart
  Duration repair_delay = std::chrono::minutes(5);  // a node that is silent for longer has its replicas replaced
  std::shared_ptr<runtime::Certificates> certificates;  // the runtime's; null: no TLS
  std::string certificate_folder;                       // theirs
  std::shared_ptr<runtime::RpcPort> rpc;  // the runtime's, for programs (server/api); null: none
  Duration statistics_tick = 5s;          // sql::SessionLimits
  uint64_t restless_seed = 0;             // for tests; if not 0, ranges change all the time (server/restless.h)
  Duration drain_wait = 10s;              // for the repair of ranges that have no majority without this node
  uint32_t understands = kv::kNewestClusterVersion;  // a test's node may play an older release
};

// What operators are told once the node serves.
struct NodeReadyInfo {
  NodeId node;
  std::string cluster_id;
  bool new_cluster = false;
  std::string sql_address, rpc_address, http_address;  // as bound
  std::string resp_address = {};                       // likewise; empty: none
};

struct NodeHooks {
  std::function<void()> on_waiting;                       // no identity yet: waits for `dbctl init` or a cluster
  std::function<void(const NodeReadyInfo&)> on_ready;
  std::function<monitoring::NodeUsage()> usage = {};
  std::function<void()> return_freed_memory;              // to the system: statements need it (sql::MemoryPool)
  std::function<storage::LsmStatistics()> lsm = {};
  std::function<Status(const runtime::Context&, const std::string& json)> post_alert = {};  // AlertWebhook::Post
  decltype(post_alert) post_traces = {};
  std::function<Status(const runtime::Context&, const std::string& url, std::vector<std::string> headers,
                       std::string_view body)>
      post = {};  // of change feeds
  replication::ConnectToServer connect = {};                              // of subscriptions
  std::function<std::string()> store_key = [] { return std::string(); };  // its ID; empty: the store is not encrypted
};

class Node {
 public:
  static std::unique_ptr<Node> Create(runtime::Runtime& runtime, storage::Engine& engine, observability::Logger& log,
                                      NodeOptions options, NodeHooks hooks);
  virtual ~Node() = default;

  // Starts, serves, and returns when stopped (OK) or when the node cannot go on (why). Cancelling the context
  // stops it as a crash would; RequestStop drains first.
  virtual Status Run(const runtime::Context& context) = 0;
  virtual void RequestStop() = 0;
  // After Run: the store has forgotten what it had confirmed, and the cluster has given the node another place. Whoever runs
  // the node moves the engine's files and the witness away and starts it anew.
  virtual bool store_is_outdated() const = 0;
  // After Run: it has ended because its machine's clock is wrong (T2). Another Node on the same store waits until it is
  // right, and goes on.
  virtual bool waits_for_clock() const = 0;
  // Null until ready.
  virtual kv::Database* database() = 0;
  virtual kv::Store* store() = 0;
  virtual sql::SessionFactory* sessions() = 0;
};

}  // namespace orrery::server
