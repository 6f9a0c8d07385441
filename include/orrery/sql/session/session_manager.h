// SessionManager: opens sessions for the wire protocol and finds them again to cancel them. One a node; it
// holds what sessions share: the database, the catalog, the functions, and the cache of plans.
// Thread-safe. Everything in SqlServices must outlive it, and it all its sessions.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/base/ids.h"
#include "orrery/kv/api/cluster_version.h"
#include "orrery/kv/api/lock_report.h"
#include "orrery/kv/api/planted_bug.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/kv/api/stale_reads.h"
#include "orrery/kv/client/database.h"
#include "orrery/observability/metrics.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/relation_sizes.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/exec/memory_pool.h"
#include "orrery/sql/session/audit.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/time_zone.h"

namespace orrery::jobs {
class Registry;
}  // namespace orrery::jobs

namespace orrery::sql {

class QueryEngine;
class RedisCall;
class ReplicationService;
class StatementStatistics;
class Teams;

// What log_statement, log_duration and their kin ask for. Valid during the call.
struct LoggedStatement {
  int32_t pid = 0;
  std::string_view user;
  std::string_view database;
  std::string_view statement;        // without passwords; empty: only the duration is logged
  std::string_view parameters;       // "$1 = '7', $2 = NULL"
  std::optional<Duration> duration;  // absent: the statement is about to run
};

struct SqlServices {
  kv::Database& database;
  Catalog& catalog;
  const FunctionCatalog& functions;
  const TimeZoneDatabase* time_zones = nullptr;  // null: UTC only
  NodeId node{1};                                // in the high bits of backend pids
  const kv::ClusterVersion* version = nullptr;   // null: every node is of this release
  // Takes a cancel request to another node (its id stands in the pid). May be empty: such requests are lost.
  std::function<void(const runtime::Context&, NodeId node, int32_t pid, int32_t secret)> cancel_elsewhere;
  // To a session of another node: SessionFactory::Signal there. May be empty: no other node is known.
  std::function<StatusOr<bool>(const runtime::Context&, NodeId node, const SessionSignal&)> signal_elsewhere = {};
  // Takes SessionFactory::OnNotified to all other nodes. May be empty: there are none.
  std::function<void(Timestamp committed)> tell_notified = {};
  // Row locks of the whole cluster, and who waits for them, for pg_locks. May be empty: none are known.
  std::function<std::vector<kv::LockReport>(const runtime::Context&)> list_locks = {};
  // Where clients come in, "127.0.0.1:26257"; empty: it is not known.
  std::string sql_address = {};
  // What the ranges of the cluster take, for pg_table_size() and its kind. May be empty: it is not known.
  std::function<std::vector<RangeSize>(const runtime::Context&)> range_sizes = {};
  // For SPLIT AT and SCATTER. May be empty: they are not supported.
  kv::RangeAdmin ranges = {};
  // Null: bounded staleness reads the present.
  kv::StaleReads* stale_reads = nullptr;
  // Whether the node reaches no majority. May be empty; otherwise it needs `stale_reads`.
  std::function<bool()> is_cut_off = {};
  // The roles that a new session is checked against. May be empty: the catalog's.
  std::function<StatusOr<AccessPtr>(const runtime::Context&, DescriptorId database)> login_access = {};
  // The sessions of all other nodes, for pg_stat_activity. May be empty: there are none.
  std::function<std::vector<ActivityRow>(const runtime::Context&)> activity_elsewhere = {};
  // What a session of another node runs: StatementOf there. May be empty: it is not known.
  std::function<std::string(const runtime::Context&, NodeId node, int32_t pid)> statement_elsewhere = {};
  // How many sessions of other nodes are in the database of that id. May be empty: none are known.
  std::function<uint64_t(const runtime::Context&, uint64_t database)> sessions_elsewhere = {};
  // VolatileSource::Administer, for a superuser. May be empty: nothing can be done.
  std::function<StatusOr<std::string>(const runtime::Context&, std::string_view command, std::string_view arguments)>
      administer = {};
  // A client is told that its transaction was a deadlock's victim: a line of the log. May be empty.
  std::function<void(const Status& deadlock, std::string_view statement)> on_deadlock = {};
  // Where statements are counted and timed. May be null: nobody looks.
  observability::Registry* metrics = nullptr;
  // What all statements draw from. Null: each is bounded by SessionLimits alone.
  MemoryPool* memory = nullptr;
  // Null: nobody wants to know.
  AuditLog* audit = nullptr;
  // What ANALYZE finds, and plans are made by. Null: nothing is known of any table.
  StatisticsBook* statistics = nullptr;
  // Null: statements are not recorded.
  StatementStatistics* statements = nullptr;
  // Of all nodes. May be empty.
  std::function<std::vector<ScanCount>(const runtime::Context&)> scans = {};
  // Null: schema changes are never made online.
  jobs::Registry* jobs = nullptr;
  // Writes a line of the log. May be empty.
  std::function<void(const LoggedStatement&)> log_statement = {};
  bool offers_tls = false;  // SHOW ssl
  std::string region = {};  // of this node's locality, if it has one
  // The regions of the nodes that can hold replicas. May be empty: there are none.
  std::function<std::vector<std::string>()> storage_regions = {};
  // For the planner's cost of network round trips. May be empty: there is one node.
  std::function<size_t()> node_count = {};
  // Null: queries run row by row on this node, and in memory only.
  QueryEngine* query_engine = nullptr;
  // Null: there are no slots or subscriptions.
  ReplicationService* replication = nullptr;
  // Runs orrery.redis(), and returns the reply as JSON. May be empty.
  std::function<StatusOr<std::string>(const runtime::Context&, RedisCall&)> redis = {};
  // Null: no view shows their usage.
  std::shared_ptr<Teams> teams = {};
};

struct SessionLimits {
  size_t sessions_max = 10'000;                          // more: 53300
  std::string sessions_max_reason = {};                  // what else than the operator's wish bounds them
  uint64_t statement_memory_bytes = uint64_t{512} << 20;  // unless a session sets orrery.statement_memory
  size_t cached_plans_max = 4096;
  int retries_max = 100;                                 // automatic restarts of one statement (T24)
  kv::PlantedBug planted = kv::PlantedBug::kNone;
  Duration statistics_tick = 5s;  // automatic ANALYZE checks loaded tables this often, and others every 12 ticks
};

// PostgreSQL's pid is an int32: the node id above, a counter below.
inline constexpr int kPidCounterBits = 20;
inline NodeId NodeOfPid(int32_t pid) { return NodeId(uint64_t(uint32_t(pid)) >> kPidCounterBits); }

std::unique_ptr<SessionFactory> NewSessionManager(const SqlServices& services, const SessionLimits& limits = {});

}  // namespace orrery::sql
