// What operators watch of the node itself: uptime, memory, disk, clock. docs/guide/metrics.md lists all metrics.
#include "orrery/runtime/relay.h"
#include "server/node.h"

namespace orrery::server {

using observability::FamilyKind;
using observability::Sample;

namespace {
double Seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }
void RegisterCapacityMetrics(auto& metrics, const kv::Store& store) {
  using kv::StoreMetrics;
  const auto add = [&](const std::string& name, const char* help, uint64_t StoreMetrics::*field, double unit = 1) {
    const FamilyKind kind = name.ends_with("_total") ? FamilyKind::kCounter : FamilyKind::kGauge;
    metrics.AddCallbackFamily(name, help, kind, [&store, field, unit] {
      return std::vector<Sample>{{{}, double(store.GetMetrics().*field) * unit}};
    });
  };
  add("orrery_kv_garbage_bytes", "Old versions in the ranges that this node leads, including retained history.",
      &StoreMetrics::garbage_bytes);
  add("orrery_kv_garbage_overdue_seconds", "Longest time for which a range has been due for garbage collection.",
      &StoreMetrics::garbage_overdue_seconds);
  add("orrery_kv_garbage_failures_total", "Garbage collections that failed.", &StoreMetrics::garbage_failures);
  add("orrery_kv_range_memory_bytes", "Estimated memory of replicas and their caches.",
      &StoreMetrics::range_memory_bytes);
  add("orrery_kv_leases_expired_total", "Leases that were not renewed in time.", &StoreMetrics::leases_expired);
  add("orrery_kv_admission_queued", "Writes that are waiting for admission.", &StoreMetrics::writes_queued);
  add("orrery_kv_admission_refusals_total", "Writes that failed with 53000.", &StoreMetrics::writes_refused);
  add("orrery_kv_admission_wait_seconds_total", "Time for which writes waited for admission.",
      &StoreMetrics::admission_wait_us, 1e-6);
  add("orrery_kv_backlog_ratio", "Backlog of flushes and compactions; above 1, writes are slowed.",
      &StoreMetrics::backlog_percent, 0.01);
  add("orrery_kv_log_pressure_ratio", "Time that large writes wait for the disk; from 1 on, writes are slowed.",
      &StoreMetrics::log_pressure_percent, 0.01);
  add("orrery_kv_admission_limit_bytes", "Bytes a second that may be written to the slowest store; 0: no limit.",
      &StoreMetrics::write_rate_limit);
}

}  // namespace

void NodeImpl::RegisterNodeMetrics() {
  RegisterCapacityMetrics(metrics_, *store_);
  metrics_.AddCallbackGauge(
      "orrery_kv_under_replicated_ranges",
      "Ranges with fewer sound voters on live nodes than there should be; each is counted by one node.",
      [this] { return double(store_->CountTrouble().under_replicated); });
  metrics_.AddCallbackGauge("orrery_kv_unavailable_ranges",
                            "Ranges without a live majority; each is counted by one node.",
                            [this] { return double(store_->CountTrouble().unavailable); });
  backups_->RegisterMetrics(metrics_);
  metrics_.AddCallbackGauge("orrery_node_uptime_seconds", "Time since the node started.",
                            [this] { return Seconds(runtime_.clock().MonoNow() - started_); });
  const auto usage = [this](const char* name, const char* help, uint64_t monitoring::NodeUsage::*field) {
    metrics_.AddCallbackGauge(name, help, [this, field] { return hooks_.usage ? double(hooks_.usage().*field) : 0; });
  };
  usage("orrery_node_memory_bytes", "Memory used by the process.", &monitoring::NodeUsage::memory_bytes);
  usage("orrery_node_disk_free_bytes", "Free space on the store's disk.", &monitoring::NodeUsage::disk_free_bytes);
  usage("orrery_node_disk_used_bytes", "Used space on the store's disk, including other files.",
        &monitoring::NodeUsage::disk_used_bytes);
  metrics_.AddCallbackGauge("orrery_node_relayed_peers", "Nodes that this one reaches only through a third.",
                            [this] { return double(runtime::RelayedPeers(runtime_.transport()).size()); });
  metrics_.AddCallbackFamily("orrery_node_peer_silent", "1 while the other node does not respond.", FamilyKind::kGauge,
                             [this] {
                               std::vector<Sample> peers;
                               for (const kv::NodeState& node : membership_->Nodes()) {
                                 const NodeId id = node.descriptor.node;
                                 if (id != self_.node)
                                   peers.push_back({{{"peer", ToString(id)}}, silence_news_.IsSilent(id) ? 1.0 : 0.0});
                               }
                               return peers;
                             });
  metrics_.AddCallbackFamily(
      "orrery_node_clock_offset_seconds", "The other node's clock minus this one's.", FamilyKind::kGauge, [this] {
        std::vector<Sample> offsets;
        for (const kv::NodeState& node : membership_->Nodes()) {
          if (!node.clock_offset || !node.live || node.descriptor.node == self_.node) continue;
          offsets.push_back({{{"peer", ToString(node.descriptor.node)}}, Seconds(*node.clock_offset)});
        }
        return offsets;
      });
}

}  // namespace orrery::server
