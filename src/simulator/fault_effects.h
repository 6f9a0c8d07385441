// Checks that the faults of a range of seeds took effect, so that refused faults do not pass as survived ones (H4).
#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "simulator/nemesis.h"
#include "simulator/report.h"

namespace orrery::cli {

// Not thread-safe.
class FaultEffects {
 public:
  // `nemesis` is the value of --nemesis. A fault that it names must take effect. One that is left to chance must do so
  // if the cluster is large enough for it and so many runs planned it that chance does not explain its absence.
  FaultEffects(std::string_view nemesis, uint64_t nodes);

  void AddRun(const FaultPlan& plan, const RunReport& report);
  // The names of the faults that should have taken effect and have not.
  std::vector<std::string_view> Missing() const;

 private:
  struct Tally {
    uint64_t runs = 0;
    uint64_t effects = 0;
  };

  uint64_t nodes_;
  uint64_t runs_min_ = 1;
  std::map<std::string_view, Tally> tallies_;
};

}  // namespace orrery::cli
