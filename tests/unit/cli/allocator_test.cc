#include "cli/allocator.h"

#include <sys/resource.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"

extern "C" int mallctl(const char* name, void* old_value, size_t* old_bytes, void* new_value, size_t new_bytes);

namespace orrery::cli {
namespace {

constexpr size_t kBlockBytes = 10 << 20;  // as a load's command
constexpr size_t kPageBytes = 4096;

long FaultsOfThisThread() {
  rusage usage{};
  EXPECT_EQ(getrusage(RUSAGE_THREAD, &usage), 0);
  return usage.ru_minflt;
}

void UseBlock() {
  auto* const block = static_cast<volatile char*>(std::malloc(kBlockBytes));
  for (size_t i = 0; i < kBlockBytes; i += kPageBytes) block[i] = 1;
  std::free(const_cast<char*>(block));
}

// A COPY whose threads allocated in the first arena took twice as long as others: each block's pages were fetched anew.
TEST(Allocator, LargeBlocksAreUsedAgainInEveryArena) {
  KeepLargeBlocks();
  for (unsigned arena : {0U, 1U}) {
    ASSERT_EQ(mallctl("thread.arena", nullptr, nullptr, &arena, sizeof(arena)), 0);
    UseBlock();
    const long before = FaultsOfThisThread();
    for (int i = 0; i < 20; ++i) UseBlock();
    EXPECT_LT(FaultsOfThisThread() - before, long(kBlockBytes / kPageBytes)) << "arena " << arena;
  }
}

TEST(Allocator, FreedMemoryIsReturnedWhenAsked) {
  KeepLargeBlocks();
  UseBlock();
  const HeapBytes before = MeasureHeap();
  EXPECT_GE(before.resident, before.in_use + kBlockBytes / 2);
  ReturnFreedMemory();
  EXPECT_LT(MeasureHeap().resident, before.resident - kBlockBytes / 2);
}

// The first line of that name in a file of /proc/self, behind the line that begins the mapping of `address`, if any.
std::string LineOf(const std::string& file, const std::string& name, const void* address = nullptr) {
  std::ifstream lines("/proc/self/" + file);
  bool is_there = address == nullptr;
  for (std::string line; std::getline(lines, line);) {
    char* dash = nullptr;
    const uint64_t begin = std::strtoull(line.c_str(), &dash, 16);
    const auto at = reinterpret_cast<uintptr_t>(address);
    is_there = is_there || (*dash == '-' && begin <= at && at < std::strtoull(dash + 1, nullptr, 16));
    if (is_there && line.starts_with(name)) return line;
  }
  return {};
}

TEST(Allocator, TheHeapAsksForHugePagesUntilTheyAreForgone) {
  if (!std::filesystem::exists("/sys/kernel/mm/transparent_hugepage")) GTEST_SKIP() << "this kernel has none";
  void* const block = std::malloc(kBlockBytes);
  // Only where the system waits to be asked does the allocator ask.
  std::string policy;
  std::getline(std::ifstream("/sys/kernel/mm/transparent_hugepage/enabled"), policy);
  if (policy.find("[madvise]") != std::string::npos) {
    EXPECT_NE(LineOf("smaps", "VmFlags:", block).find(" hg"), std::string::npos);
  }
  std::free(block);
  ForgoHugePages();
  EXPECT_EQ(LineOf("status", "THP_enabled:"), "THP_enabled:\t0");
}

}  // namespace
}  // namespace orrery::cli
