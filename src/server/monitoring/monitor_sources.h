// The parts of a node that its monitor observes. All of them outlive the monitor's tasks.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/api/lock_report.h"
#include "orrery/kv/api/range_admin.h"
#include "orrery/server/node.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/session/client_session.h"
#include "server/http/status_service.h"

namespace orrery::server {

// Null unless the node serves SQL.
struct SqlParts {
  sql::SessionFactory* sessions = nullptr;
  sql::Catalog* catalog = nullptr;
  sql::StatisticsBook* statistics = nullptr;
};

struct MonitorSources {
  runtime::Runtime& runtime;
  observability::Logger& log;
  observability::Registry& metrics;
  observability::Health& health;
  const storage::Engine& engine;
  const NodeOptions& options;
  const NodeHooks& hooks;
  std::function<StatusParts()> parts;
  std::function<SqlParts()> sql;
  std::function<bool(NodeId)> is_silent;  // although it should be running
  std::function<std::vector<kv::LockReport>(const runtime::Context&)> locks;
  kv::RangeAdmin ranges;
};

}  // namespace orrery::server
