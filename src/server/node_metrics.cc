// What operators watch of the node itself: uptime, memory, disk, clock. docs/guide/metrics.md lists all metrics.
#include "server/node.h"

namespace orrery::server {

using observability::FamilyKind;
using observability::Sample;

namespace {
double Seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }
}  // namespace

void NodeImpl::RegisterNodeMetrics() {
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
