// A game day injects one fault into a practice cluster and watches the operator repair it.
#pragma once

#include <string>
#include <vector>

#include "cli/faults/local_cluster.h"

namespace orrery::cli {

struct GameDayOptions {
  LocalClusterOptions cluster;
  std::string fault;  // empty: a random one
  Duration baseline = 120s;
  bool prints_json = false;
};

std::vector<std::string> GameDayFaults();
// Reads the operator's commands from standard input. Returns when the fault is repaired and its alert is resolved.
Status RunGameDay(const runtime::Context& context, const GameDayOptions& options);

}  // namespace orrery::cli
