// RespServer: the port where Redis clients read and write the rows of tables (docs/guide/redis.md). Each connection has
// a SQL session of its own, which decides what it may and sees. Thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/cache/key_tracker.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/exec/memory_pool.h"
#include "orrery/sql/pgwire/gatekeeper.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/session/redis_call.h"

namespace orrery::cache {

// A mistake that a simulated node makes on purpose (docs/design/simulation.md).
enum class PlantedBug : uint8_t { kNone, kScriptInSteps, kRepeatsPops, kSqlLeavesKeys };

struct ProcessUsage {
  uint64_t memory_bytes = 0;
  uint64_t memory_bytes_peak = 0;
  double user_seconds = 0;
  double system_seconds = 0;
};

struct RespOptions {
  std::string database = "postgres";  // of keys that name none
  // "[database.]schema.table": where keys go that name no table; its database replaces the one above. Empty: to
  // redis.keys, which the first of them creates.
  std::string default_namespace;
  size_t clients_max = 10'000;
  std::string version;           // of the product, for INFO
  bool is_cluster = false;       // clients are told of all nodes, as Redis Cluster tells them
  bool lists_own_slots = false;  // in a cluster: SCAN, KEYS and DBSIZE skip the slots of other nodes
  PlantedBug planted = PlantedBug::kNone;
};

// A node that serves Redis clients.
struct RespNode {
  uint64_t id = 0;
  std::string address;  // host:port, as clients reach it
  bool is_self = false;
};

// All outlive the server.
struct RespServices {
  runtime::Runtime& runtime;
  sql::SessionFactory& sessions;
  sql::pgwire::Gatekeeper& gate;
  sql::Catalog& catalog;
  observability::Registry& metrics;
  sql::MemoryPool& memory;                              // shared with SQL statements
  KeyTracker* tracker;                                  // never null: hears of what this node's replicas apply
  std::function<bool(std::string_view)> follows;        // whether one of them has the row with that key of the store
  std::function<std::vector<uint64_t>()> silent_nodes;  // those that nobody has heard of lately
  std::function<std::vector<RespNode>()> nodes = {};    // all that live; needed for a cluster
  std::function<bool()> is_cut_off = {};                // from most of the others: they may do without this node
  std::function<ProcessUsage()> usage = {};             // for INFO
  std::function<std::vector<NodeId>()> peers = {};      // other nodes that respond; they receive published messages
  std::function<bool()> is_upgraded = {};               // kv::Feature::kRedisStreams is active; empty: it is
  std::function<void(const std::string& role, std::string_view message)> log_script = {};  // redis.log
  std::function<void(const std::string& table, const Status& cause)> log_failed_sweep = {};
  // Whether the store has a key in that span. It does not wait for writers.
  std::function<StatusOr<bool>(const runtime::Context&, const std::string& start, const std::string& end)> has_rows =
      {};
};

// A key that clients read often.
struct HotKey {
  std::string name;
  uint64_t reads = 0;  // about, in the last one or two minutes
  std::string row;     // its key in the store; empty: it cannot be told
};

struct RespCounts {
  uint64_t clients = 0;
  uint64_t hits = 0;    // keys that were read and there, since the node's start
  uint64_t misses = 0;  // and not there
};

class RespServer {
 public:
  // Fails with InvalidArgument if an option makes no sense.
  static StatusOr<std::unique_ptr<RespServer>> Create(const RespServices& services, RespOptions options);
  virtual ~RespServer() = default;

  virtual Status Start(runtime::TaskGroup& group, std::string_view address) = 0;
  // No new connections; those open are ended. Any task, idempotent.
  virtual void Stop() = 0;
  virtual std::string address() const = 0;  // as bound
  virtual size_t connection_count() const = 0;
  virtual RespCounts counts() const = 0;
  virtual StatusOr<std::string> ServeChannels(std::string_view request) = 0;
  virtual StatusOr<std::string> ServeScripts(std::string_view request) = 0;
  // Runs a call of orrery.redis(), and returns the reply as JSON.
  virtual StatusOr<std::string> ServeSql(const runtime::Context& context, sql::RedisCall& call) = 0;
  // The hottest first. Looks their tables up, which may wait for the catalog.
  virtual std::vector<HotKey> HottestKeys(const runtime::Context& context, size_t count) = 0;
};

}  // namespace orrery::cache
