// StatusService: what `dbctl node status` and `dbctl range list` show, for this node or, by asking the others,
// for the cluster. Thread-safe.
#pragma once

#include <functional>

#include "orrery/kv/cluster/membership.h"
#include "orrery/kv/store/store.h"
#include "orrery/monitoring/node_parts.h"
#include "orrery/observability/health.h"
#include "orrery/server/admin_messages.h"
#include "orrery/sql/exec/memory_pool.h"

namespace orrery::server {

struct StatusSources {
  runtime::Runtime& runtime;
  const observability::Health& health;
  const kv::ClusterVersion& version;
  MonoTime started;
  std::function<monitoring::StatusParts()> parts;
  const sql::MemoryPool& sql_memory;
};

class StatusService {
 public:
  explicit StatusService(StatusSources sources) : sources_(std::move(sources)) {}
  StatusResponse Collect(const runtime::Context& context, const StatusRequest& request);

 private:
  NodeReport Local(const monitoring::StatusParts& parts, const StatusRequest& request);
  NodeReport Ask(const runtime::Context& context, const kv::NodeState& node, const StatusRequest& request);

  StatusSources sources_;
};

// The same as JSON, for `--format json` and the HTTP port.
std::string StatusToJson(const StatusResponse& status);

}  // namespace orrery::server
