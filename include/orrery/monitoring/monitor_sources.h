// The parts of a node that its monitor observes. All of them outlive the monitor's tasks.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/api/lock_report.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/kv/cluster/membership.h"
#include "orrery/monitoring/alert_webhook.h"
#include "orrery/monitoring/node_parts.h"
#include "orrery/observability/health.h"
#include "orrery/observability/log.h"
#include "orrery/observability/metrics.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/storage/engine/lsm_statistics.h"

namespace orrery::monitoring {

// Null unless the node serves SQL.
struct SqlParts {
  sql::SessionFactory* sessions = nullptr;
  sql::Catalog* catalog = nullptr;
  sql::StatisticsBook* statistics = nullptr;
};

// The ranges that have fewer live, well-placed replicas than their rules demand.
struct ReplicaCensus {
  uint64_t stores = 0;
  uint64_t unreplicated = 0;  // they have a single replica, which is normal on a single node
  uint64_t lacking = 0;       // all others
  uint64_t outside = 0;       // strict ranges with a replica outside their regions, whether or not they lack one
};

struct MonitorSources {
  runtime::Runtime& runtime;
  observability::Logger& log;
  observability::Registry& metrics;
  observability::Health& health;
  storage::Engine& engine;
  std::string store_folder;
  Duration clock_offset_max;
  bool has_tls;
  std::function<NodeUsage()> usage;  // this and the next two may be empty
  std::function<storage::LsmStatistics()> lsm;
  AlertWebhook::Post post_alert;
  std::string (*public_reason)(std::string_view condition, std::string_view reason);  // without quoted errors
  std::function<StatusParts()> parts;
  std::function<SqlParts()> sql;
  std::function<bool(NodeId)> is_silent;  // although it should be running
  std::function<std::vector<kv::LockReport>(const runtime::Context&)> locks;
  kv::RangeAdmin ranges;
  // These two need a node that is ready. The probe writes, reads, and refreshes the node's conditions.
  std::function<Status(const runtime::Context&)> probe;
  std::function<StatusOr<ReplicaCensus>(const runtime::Context&)> census;
  size_t join_count;               // the addresses in --join
  AlertWebhook::Post post_traces;  // may be empty
};

}  // namespace orrery::monitoring
