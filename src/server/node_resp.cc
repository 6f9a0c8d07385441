// The node's port for Redis clients.
#include "orrery/kv/api/errors.h"
#include "server/node.h"

namespace orrery::server {

namespace {

cache::PlantedBug PlantedInCache(kv::PlantedBug bug) {
  if (bug == kv::PlantedBug::kScriptInSteps) return cache::PlantedBug::kScriptInSteps;
  if (bug == kv::PlantedBug::kRepeatsPops) return cache::PlantedBug::kRepeatsPops;
  return bug == kv::PlantedBug::kSqlLeavesKeys ? cache::PlantedBug::kSqlLeavesKeys : cache::PlantedBug::kNone;
}

}  // namespace

// Each connection has a SQL session: there cannot be more of them than of those.
Status NodeImpl::StartResp(runtime::TaskGroup& group) {
  if (options_.resp_address.empty()) return OkStatus();
  const auto is_upgraded = [this] { return version_.IsActive(kv::Feature::kRedisStreams); };
  const auto log_script = [this](const std::string& role, std::string_view message) {
    log_.Info("a script has logged a message", {{"role", role}, {"text", message}});
  };
  const auto log_failed_sweep = [this](const std::string& table, const Status& cause) {
    log_.Warning("expired keys could not be deleted", {{"table", table}, {"cause", cause}});
  };
  const auto has_rows = [this](const runtime::Context& context, const std::string& start,
                               const std::string& end) -> StatusOr<bool> {
    kv::Batch read;
    read.Scan(kv::Span{start, end});
    read.max_bytes = 1;
    read.wait = kv::WaitPolicy::kError;
    const Status status = client_->database().Read(context, read);
    if (kv::GetError<kv::LockConflictError>(status) != nullptr) return true;
    RETURN_IF_ERROR(status);
    return std::get<kv::ScanResponse>(read.responses[0]).rows.Begin().Next();
  };
  const auto usage = [this] {
    const monitoring::NodeUsage used = hooks_.usage ? hooks_.usage() : monitoring::NodeUsage();
    return cache::ProcessUsage{used.memory_bytes, used.memory_bytes_peak, used.cpu_seconds - used.system_seconds,
                               used.system_seconds};
  };
  ASSIGN_OR_RETURN(resp_, cache::RespServer::Create({.runtime = runtime_,
                                                     .sessions = *client_sessions_,
                                                     .gate = *gate_,
                                                     .catalog = *catalog_,
                                                     .metrics = metrics_,
                                                     .memory = sql_memory_,
                                                     .tracker = &tracked_keys_,
                                                     .follows = [this](auto key) { return store_->Follows(key); },
                                                     .silent_nodes = [this] { return SilentNodes(); },
                                                     .nodes = [this] { return RespNodes(); },
                                                     .is_cut_off = [this] { return IsCutOff(); },
                                                     .usage = usage,
                                                     .peers = [this] { return OtherLiveNodes(); },
                                                     .is_upgraded = is_upgraded,
                                                     .log_script = log_script,
                                                     .log_failed_sweep = log_failed_sweep,
                                                     .has_rows = has_rows},
                                                    {.default_namespace = options_.resp_namespace,
                                                     .clients_max = options_.sql_connections_max,
                                                     .version = options_.version,
                                                     .is_cluster = options_.resp_cluster,
                                                     .lists_own_slots = options_.resp_own_slots,
                                                     .planted = PlantedInCache(options_.store.planted)}));
  return resp_->Start(group, options_.resp_address).Annotate("--resp-addr");
}

bool NodeImpl::IsCutOff() const {
  const auto first = membership_->FirstRange();
  return first && membership_->QuorumSilence(*first) > kv::kSilenceMax;
}

std::vector<uint64_t> NodeImpl::SilentNodes() const {
  std::vector<uint64_t> nodes;
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (node.silent_for > kv::kSilenceMax) nodes.push_back(node.descriptor.node.value());
  }
  return nodes;
}

std::vector<cache::RespNode> NodeImpl::RespNodes() const {
  std::vector<cache::RespNode> nodes;
  for (const kv::NodeState& node : membership_->Nodes()) {
    if (!node.live || node.load.resp_address.empty()) continue;
    nodes.push_back({.id = node.descriptor.node.value(),
                     .address = node.load.resp_address,
                     .is_self = node.descriptor.node == self_.node});
  }
  return nodes;
}

}  // namespace orrery::server
