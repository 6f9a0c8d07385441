#include "cli/program_pages.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <string>

namespace orrery::cli {
namespace {

struct Mapping {
  uintptr_t begin = 0;
  uintptr_t end = 0;
  std::string rights;
  std::string file;
};

Mapping MappingOf(uintptr_t address) {
  std::ifstream maps("/proc/self/maps");
  for (std::string line; std::getline(maps, line);) {
    Mapping mapping;
    char dash = 0;
    std::string skipped;
    std::istringstream(line) >> std::hex >> mapping.begin >> dash >> mapping.end >> mapping.rights >> skipped >>
        skipped >> skipped >> mapping.file;
    if (mapping.begin <= address && address < mapping.end) return mapping;
  }
  return {};
}

// This test is linked as dbserver is. Whether the kernel then has huge pages for it is the machine's matter.
TEST(ProgramPages, TheCodeFillsWholeHugePagesOfItsFile) {
  const auto code = reinterpret_cast<uintptr_t>(&AskForHugeProgramPages);
  const Mapping before = MappingOf(code);
  ASSERT_NE(before.end % kHugePageBytes, 0U);
  EXPECT_GE(AskForHugeProgramPages(), 2 * kHugePageBytes);  // constants and code
  const Mapping after = MappingOf(code);
  EXPECT_EQ(after.begin % kHugePageBytes, 0U);
  EXPECT_EQ(after.end % kHugePageBytes, 0U);
  EXPECT_EQ(after.rights, "r-xp");
  EXPECT_EQ(after.file, before.file);  // debuggers and profilers find it, and other processes share it

  (void)AskForHugeProgramPages();
  EXPECT_EQ(MappingOf(code).end, after.end);
}

}  // namespace
}  // namespace orrery::cli
