// Connects placement rules, compression between zones and the state of a minority to a node.
#include <algorithm>
#include <memory>
#include <set>

#include "orrery/base/ignore_error.h"
#include "orrery/runtime/activity.h"
#include "orrery/runtime/wire_compression.h"
#include "orrery/sql/catalog/past_catalog.h"
#include "server/health/recovery_news.h"
#include "server/node.h"

namespace orrery::server {

Status SqlNodeNeedsUpgrade() {
  return FailedPreconditionError("--role=sql needs cluster version 19, because older nodes would give it replicas")
      .WithHint("Finish the cluster's upgrade, then start this node with an empty store.");
}

// T2: a node that tolerates less than another one does not expect all the offsets that can occur.
static void CompareClockOptions(const std::vector<kv::NodeState>& nodes, Duration own, observability::Health& health) {
  const auto other = std::ranges::find_if(nodes, [&](const kv::NodeState& node) {
    return node.live && node.load.max_clock_offset_ms > uint64_t(own / 1ms);
  });
  if (other == nodes.end()) return health.Clear("clock_option");
  health.Set("clock_option", observability::Health::Effect::kWarns,
             "--max-clock-offset is " + std::to_string(own / 1ms) + " here, but " +
                 std::to_string(other->load.max_clock_offset_ms) + " on node " + ToString(other->descriptor.node) +
                 ", so reads may be stale: use the same value on all nodes");
}

void NodeImpl::StartZones(runtime::TaskGroup& group) {
  metrics_.AddCallbackCounter("orrery_follower_reads_total", "Batches of reads served below a closed timestamp",
                              [this] { return store_->stale_reads().reads_served(); });
  metrics_.AddCallbackCounter("orrery_compression_saved_bytes_total",
                              "Bytes saved by compressing traffic to other zones",
                              [this] { return options_.compression ? options_.compression->bytes_saved() : 0; });
  metrics_.AddCallbackCounter("orrery_login_requests_total", "Catalog reads that logins have waited for",
                              [this] { return login_requests_.load(std::memory_order_relaxed); });
  group.Spawn({.name = "roles"}, [this](const runtime::Context& context) {
    if (options_.role != kv::NodeRole::kStorage) KeepRolesCurrent(context);
    return OkStatus();
  });
  group.Spawn({.name = "placement rules"}, [this](const runtime::Context& context) {
    rule_keeper_->Run(context);
    return OkStatus();
  });
  group.Spawn({.name = "zones"}, [this](const runtime::Context& context) {
    RecoveryNews news(*membership_, *store_, log_, options_.repair_delay);
    if (!new_cluster_) news.OnRestart(started_);
    while (runtime_.scheduler().SleepFor(context, 1s).ok()) {
      news.Look(runtime_.clock().MonoNow());
      CompareClockOptions(membership_->Nodes(), options_.store.max_clock_offset, health_);
      if (!options_.compression || !version_.IsActive(kv::Feature::kZones)) continue;
      std::set<NodeId> distant;
      for (const kv::NodeState& node : membership_->Nodes()) {
        if (node.descriptor.locality != options_.locality) distant.insert(node.descriptor.node);
      }
      options_.compression->SetPeers(std::move(distant));
    }
    return OkStatus();
  });
}

void NodeImpl::ShareZones(sql::SqlServices& services) {
  services.ranges = [this](const runtime::Context& c, const auto& request) { return AdministerRanges(c, request); };
  services.region = kv::Locality(options_.locality).Region();
  services.storage_regions = [this] {
    std::set<std::string> regions;
    for (const kv::NodeState& node : membership_->Nodes()) {
      if (node.retired || node.descriptor.role == kv::NodeRole::kSql) continue;
      regions.emplace(kv::Locality(node.descriptor.locality).Region());
    }
    regions.erase("");
    return std::vector(regions.begin(), regions.end());
  };
  services.stale_reads = &store_->stale_reads();
  services.is_cut_off = [this] { return IsCutOff(); };
  services.login_access = [this](const runtime::Context& c, DescriptorId database) {
    return FindLoginAccess(c, database);
  };
}

// The cache of roles is renewed only while it is used. Otherwise a login on an idle node would read the catalog, whose
// leaseholder may be in another region.
void NodeImpl::KeepRolesCurrent(const runtime::Context& context) {
  constexpr Duration kUseInterval = 500ms;
  const auto is_distant = [this](const kv::NodeState& node) { return membership_->IsDistant(node.descriptor.node); };
  while (runtime_.scheduler().SleepFor(context, kUseInterval).ok()) {
    if (!ready_ || std::ranges::none_of(membership_->Nodes(), is_distant)) continue;
    if (ORRERY_BUGGIFY(runtime_, "roles: an idle node does not renew its cache")) continue;
    IgnoreError(catalog_->FindAccessIn(context.WithTimeout(sql::pgwire::kAccessTimeout), sql::kDatabaseId).status(),
                "a login reads the catalog itself");
  }
}

StatusOr<sql::AccessPtr> NodeImpl::FindLoginAccess(const runtime::Context& context, DescriptorId database) {
  if (!options_.minority_logins || !IsCutOff()) {
    runtime::Context counted = context;
    counted.set_activity(std::make_shared<runtime::Activity>());
    StatusOr<sql::AccessPtr> access = catalog_->FindAccessIn(counted, database);
    login_requests_.fetch_add(counted.activity()->requests(), std::memory_order_relaxed);
    return access;
  }
  return sql::ReadLastKnownAccess(context, client_->database(), store_->stale_reads().Choose(context, {1, 0}), database,
                                  nullptr);
}

}  // namespace orrery::server
