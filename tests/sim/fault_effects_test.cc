#include "simulator/fault_effects.h"

#include <algorithm>
#include <string>

#include "gtest/gtest.h"

namespace orrery::cli {
namespace {

using FaultList = std::vector<std::string_view>;

TEST(FaultEffects, RefusedFaultsAreMissing) {
  const FaultPlan plan = *ParseFaults("split,merge,move");
  FaultEffects effects("split,merge,move", 4);
  RunReport report;
  for (const char* count : {"splits refused", "merges refused", "moves refused"}) report.Count(count);
  effects.AddRun(plan, report);
  EXPECT_EQ(effects.Missing(), (FaultList{"merge", "move", "split"}));
  report.Count("splits asked for and done");
  effects.AddRun(plan, report);
  EXPECT_EQ(effects.Missing(), (FaultList{"merge", "move"}));
}

TEST(FaultEffects, EveryKindOfFaultIsChecked) {
  const std::string names = FaultNames();
  FaultEffects effects(names, 5);
  effects.AddRun(*ParseFaults(names), {});
  EXPECT_EQ(std::ssize(effects.Missing()), std::ranges::count(names, ',') + 1);
}

TEST(FaultEffects, ChosenFaultsNeedEnoughRunsAndNodes) {
  FaultEffects effects("seed", 1);
  for (int run = 0; run < 10; ++run) {
    EXPECT_TRUE(effects.Missing().empty());
    effects.AddRun(*ParseFaults("split,partition"), {});
  }
  EXPECT_EQ(effects.Missing(), FaultList{"split"});
}

}  // namespace
}  // namespace orrery::cli
