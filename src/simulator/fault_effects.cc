#include "simulator/fault_effects.h"

#include <array>

namespace orrery::cli {
namespace {

// A run injects only a few of the faults that it plans: about half of a seed's choice, and a fifth of all kinds.
constexpr uint64_t kRunsOfChosenFaultMin = 10;
constexpr uint64_t kRunsOfAllFaultsMin = 50;

struct FaultEvidence {
  std::string_view name;
  bool FaultPlan::*planned;
  uint64_t nodes_min;
  std::array<std::string_view, 2> counts;  // of a RunReport; either suffices
};

constexpr FaultEvidence kFaultEvidence[] = {
    {"crash", &FaultPlan::crash_one, 1, {"crashes of one node"}},
    {"crash-many", &FaultPlan::crash_many, 1, {"crashes of a majority or all"}},
    {"partition", &FaultPlan::partitions, 2, {"partitions"}},
    {"one-way", &FaultPlan::one_way, 2, {"one-way cuts"}},
    {"weather", &FaultPlan::weather, 2, {"unreliable networks"}},
    {"slow-link", &FaultPlan::slow_links, 2, {"slow links"}},
    {"late", &FaultPlan::late_calls, 2, {"networks with late calls"}},
    {"link", &FaultPlan::one_link, 3, {"single links cut"}},
    {"starve", &FaultPlan::starvation, 1, {"starved nodes"}},
    {"clock", &FaultPlan::clocks, 1, {"clock jumps"}},
    {"clock-broken", &FaultPlan::clocks_broken, 1, {"clock jumps"}},
    {"clock-leap", &FaultPlan::clock_leaps, 1, {"leaps of all clocks"}},
    {"zone", &FaultPlan::zones, 2, {"zones crashed", "zones cut off"}},
    {"split", &FaultPlan::splits, 1, {"splits asked for and done"}},
    {"lease-transfer", &FaultPlan::lease_transfers, 2, {"lease transfers asked for and done"}},
    {"merge", &FaultPlan::merges, 1, {"merges asked for and done"}},
    {"move", &FaultPlan::moves, 4, {"moves to a node without a replica"}},
    {"stop", &FaultPlan::stops, 1, {"graceful stops"}},
    {"pause", &FaultPlan::pauses, 1, {"pauses"}},
    {"suspend", &FaultPlan::suspensions, 1, {"suspensions"}},
    {"replicas", &FaultPlan::replica_changes, 3, {"replicas moved", "replicas taken away"}},
    {"lying-disk", &FaultPlan::lying_disk, 1, {"crashes"}},
    {"old-copy", &FaultPlan::old_copy, 3, {"old copies put back"}},
    {"twin", &FaultPlan::twin, 3, {"twins started"}},
    {"other-node", &FaultPlan::other_node, 3, {"losses of another node"}},
    {"bad-blocks", &FaultPlan::bad_blocks, 1, {"bad blocks"}},
};

}  // namespace

FaultEffects::FaultEffects(std::string_view nemesis, uint64_t nodes) : nodes_(nodes) {
  if (nemesis == "all") runs_min_ = kRunsOfAllFaultsMin;
  if (!ParseFaults(nemesis)) runs_min_ = kRunsOfChosenFaultMin;
}

void FaultEffects::AddRun(const FaultPlan& plan, const RunReport& report) {
  const bool is_named = runs_min_ == 1;
  for (const FaultEvidence& fault : kFaultEvidence) {
    if (!(plan.*fault.planned) || (!is_named && nodes_ < fault.nodes_min)) continue;
    Tally& tally = tallies_[fault.name];
    ++tally.runs;
    for (const std::string_view count : fault.counts) tally.effects += report.CountOf(count);
  }
}

std::vector<std::string_view> FaultEffects::Missing() const {
  std::vector<std::string_view> names;
  for (const auto& [name, tally] : tallies_) {
    if (tally.runs >= runs_min_ && tally.effects == 0) names.push_back(name);
  }
  return names;
}

}  // namespace orrery::cli
