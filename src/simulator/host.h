// NodeHost: how a node is put together for one life in a simulation: as the whole server::Node, or from the
// parts below SQL, which start faster.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "orrery/kv/client/database.h"
#include "orrery/kv/store/store.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/session/client_session.h"
#include "orrery/storage/engine/engine.h"

namespace orrery::cli {

enum class NodeStack : uint8_t { kServer, kKv };

struct HostOptions {
  NodeId node;
  uint64_t nodes = 3;  // it is told of the nodes 1 to this
  NodeStack stack = NodeStack::kServer;
  kv::StoreOptions store;  // limits
  uint32_t understands = kv::kNewestClusterVersion;  // NodeStack::kServer: plays an older release
  std::optional<bool> parallel_commits = {};         // none: of most lives
  bool without_witness = false;                      // NodeStack::kServer: that file is gone
  bool serves_redis = false;                         // NodeStack::kServer: at RespAddress
  bool has_zone = false;                             // NodeStack::kServer: ZoneOf is its locality
};
struct HostHooks {
  std::function<void(kv::Database&, kv::Store&)> on_ready;
  // NodeStack::kServer: before that.
  std::function<void(sql::SessionFactory&)> on_sql = {};
  // Before its parts are taken apart (ready or not): nobody may use them after this returns.
  std::function<void()> on_stop;
  // NodeStack::kServer: the node's store is to be replaced by an empty one (server::Node::store_is_outdated).
  std::function<void()> on_outdated = {};
  // A line of its log, warnings and worse.
  std::function<void(std::string_view)> log;
};

inline std::string ZoneOf(NodeId node) { return "region=r" + std::to_string(node.value() % 3); }
// Where Redis clients reach the node.
std::string RespAddress(NodeId node);

// The identity of the store and its first ranges, before its first life: `nodes` make the cluster.
Status PrepareStore(storage::Engine& engine, NodeId node, uint64_t nodes, Timestamp ts,
                    uint32_t cluster_version = kv::kNewestClusterVersion);
// One life: until the context is cancelled (OK), or the node cannot go on (why).
Status HostNode(const runtime::Context& context, storage::Engine& engine, const HostOptions& options, const HostHooks& hooks);

}  // namespace orrery::cli
