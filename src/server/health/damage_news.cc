#include "server/health/damage_news.h"

#include <string>
#include <utility>

namespace orrery::server {

using observability::Health;

namespace {

constexpr size_t kRangesNamedMax = 8;

std::string Reason(const std::vector<kv::DamagedReplica>& all) {
  std::string ranges;
  std::string last;  // of which no other node has a better replica
  for (size_t i = 0; i < all.size(); ++i) {
    if (all[i].serves) last += (last.empty() ? "" : ", ") + ToString(all[i].range);
    if (i < kRangesNamedMax) ranges += (i == 0 ? "" : ", ") + ToString(all[i].range);
    if (i == kRangesNamedMax) ranges += ", …";
  }
  const std::string text = "this node's disk has corrupt data in ranges " + ranges + ". ";
  if (last.empty()) return text + "Their replicas are replaced once a majority can do without them. Check the disk";
  return text + "No other node can serve range " + last +
         " at present: start the nodes that are down, or restore a backup. Until then it is served as far as it can be "
         "read";
}

}  // namespace

void DamageNews::Tell(const std::vector<kv::DamagedReplica>& all) {
  std::map<RangeId, kv::DamagedReplica> now;
  for (const kv::DamagedReplica& damaged : all) {
    now[damaged.range] = damaged;
    const auto before = told_.find(damaged.range);
    const bool is_new =
        before == told_.end() || before->second.replica != damaged.replica || before->second.health != damaged.health;
    if (is_new) {
      log_.Error("a replica is damaged", {{"range", damaged.range},
                                          {"replica", damaged.replica},
                                          {"how", kv::HealthText(damaged.health)},
                                          {"cause", damaged.why}});
    }
    if (damaged.serves && (is_new || !before->second.serves)) {
      log_.Error("a damaged replica goes on serving: there is no better one", {{"range", damaged.range}});
    }
  }
  for (const auto& [range, damaged] : std::exchange(told_, std::move(now))) {
    if (!told_.contains(range))
      log_.Event("a damaged replica is gone", {{"range", range}, {"replica", damaged.replica}});
  }
  if (all.empty()) return health_.Clear("damaged_replicas");
  health_.Set("damaged_replicas", Health::Effect::kWarns, Reason(all), {{"count", all.size()}});
}

void DamageNews::TellDifference(const kv::DifferingReplicas& found) {
  std::string nodes;
  for (const NodeId node : found.differing) nodes += (nodes.empty() ? "" : ", ") + ToString(node);
  if (!nodes.empty()) {
    return log_.Error("replicas have different data; the minority is replaced",
                      {{"range", found.range}, {"nodes", nodes}});
  }
  log_.Error("replicas have different data, and no majority says who is right: compare them with a backup",
             {{"range", found.range}});
}

void DamageNews::TellDamagedFile() {
  health_.Set("damaged_file", Health::Effect::kWarns,
              "a file of the store is corrupt and blocks compactions: reads are correct, but writes gradually become "
              "slower. Stop the node, move the store's directory away and start it with an empty one: it gets its "
              "replicas from the others");
}

void DamageNews::TellSlowDisk(Duration sync) {
  if (sync == Duration(0)) return health_.Clear("slow_disk");
  const int64_t ms = sync.count() / 1'000'000;
  health_.Set(
      "slow_disk", Health::Effect::kWarns,
      "the store's disk took " + std::to_string(ms) +
          " ms for a synced write: until the disk recovers, this node leads only ranges that no other node can lead",
      {{"ms", ms}});
}

}  // namespace orrery::server
