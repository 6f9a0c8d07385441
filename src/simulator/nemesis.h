// Nemesis: the faults of one run. The seed picks two or three kinds and their strength; combining them is what
// finds bugs (correctness.md, section 4).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/cluster.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {

inline constexpr NodeId kBystander{1};

struct FaultPlan {
  bool crash_one = false;
  bool crash_many = false;  // a majority, or all
  bool partitions = false;  // halves, isolation, bridges
  bool zones = false;       // nodes are in three zones, and one crashes or is cut off; never chosen by a seed
  bool one_way = false;     // cuts in one direction
  bool weather = false;     // loss, duplication, reordering, delay everywhere
  bool slow_links = false;
  bool late_calls = false;     // SimLinkOptions::late
  bool one_link = false;       // a single link is cut for a long time; chosen only by name
  bool starvation = false;     // one node at a time has too few CPUs
  bool clocks = false;         // jumps and drift within the bound
  bool clocks_broken = false;  // beyond the bound: isolation must hold, real time need not (I13)
  bool clock_leaps = false;    // all clocks are far ahead for a while, and then right again
  bool splits = false;
  bool merges = false;
  bool moves = false;          // of a range to other nodes
  bool lease_transfers = false;
  bool replica_changes = false;  // ranges lose voters, down to one, or change them for others; the queue adds what is missing
  bool stops = false;          // graceful: nothing is lost
  bool pauses = false;         // the process stands still for a while and does not know it (B52)
  Duration pause_max = 4s;
  // A node pauses with its clocks, so its leases outlast their time. Isolation must hold, real time need not. Chosen
  // only by name.
  bool suspensions = false;
  // Data on one node's disk cannot be read any more. Chosen by name alone, not part of "all".
  bool bad_blocks = false;
  // Crashes lose what was synced a moment ago. No database survives that: a run with it must fail, which proves
  // that the audit sees loss. Never chosen by a seed, not part of "all".
  bool lying_disk = false;
  // Once, a node comes back with an old copy of its disk; and then others may crash as ever. Whole nodes only: below SQL nobody
  // looks after it (A11). Never chosen by a seed, not part of "all".
  bool old_copy = false;
  // Once, a copy of a node is started beside it. Whole nodes only, and never chosen by a seed, not part of "all".
  bool twin = false;
  // One node at a time crashes, stops, pauses or is cut off, but never kBystander. To be combined only with changes of
  // ranges and clocks within their bound. Never chosen by a seed, and not part of "all".
  bool other_node = false;
  std::string ToString() const;  // "crash+clock", "none"
};
// Two to four kinds, by the seed. Changes of replicas are none of them: a cluster that grows adds them.
FaultPlan PlanFaults(uint64_t seed);
// What the seed chooses, and besides it what operators and machines do: an old copy of a disk, a twin, or bad blocks; and
// clocks that were all wrong and are corrected. Whole nodes only.
FaultPlan PlanFaultsOfOperation(uint64_t seed);
// "none", "all", or kinds by name, joined by commas. None if a name is unknown.
std::optional<FaultPlan> ParseFaults(std::string_view text);
// The names, joined by commas, for messages.
std::string FaultNames();

// Until `end` (true time) breaks and mends things. On a task of the driver.
Status RunNemesis(const runtime::Context& context, SimCluster& cluster, const FaultPlan& plan, MonoTime end);
// Mends everything, and starts what is down.
void HealAll(SimCluster& cluster);
// What a node's own administrator does under the plan, one step: splits, lease transfers. On a node's task.
void AdministerOnce(ClientEnv& env, SimCluster& cluster, const Workload& workload, const FaultPlan& plan);

}  // namespace orrery::cli
