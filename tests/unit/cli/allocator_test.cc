#include "cli/allocator.h"

#include <sys/prctl.h>
#include <sys/resource.h>

#include <cstddef>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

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

// What the system may take of the process when it needs memory.
size_t LazilyFreedBytes() {
  const std::string name = "LazyFree:";
  return std::stoul(LineOf("smaps_rollup", name).substr(name.size())) << 10;
}

// As if the ten seconds were over for which the allocator keeps what this thread has freed.
void LetDecay() {
  unsigned arena = 0;
  size_t bytes = sizeof(arena);
  ASSERT_EQ(mallctl("thread.arena", &arena, &bytes, nullptr, 0), 0);
  const std::string number = std::to_string(arena);
  const auto decay_within = [&](ssize_t ms) {
    ASSERT_EQ(mallctl(("arena." + number + ".dirty_decay_ms").c_str(), nullptr, nullptr, &ms, sizeof(ms)), 0);
  };
  decay_within(1);  // with none it gives all back for good
  bytes = sizeof(size_t);
  for (size_t kept = 1; kept > 0;) {
    ASSERT_EQ(mallctl(("arena." + number + ".decay").c_str(), nullptr, nullptr, nullptr, 0), 0);
    (void)MeasureHeap();  // renews the statistics
    ASSERT_EQ(mallctl(("stats.arenas." + number + ".pdirty").c_str(), &kept, &bytes, nullptr, 0), 0);
  }
  decay_within(10'000);
}

// A node that had loaded a table had half of its heap on small pages, and all that it had allocated first.
TEST(Allocator, OnlyWholeHugePagesAreLeftToTheSystem) {
  if (prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) != 0) GTEST_SKIP() << "this process gets no huge pages";
  constexpr size_t kPieceBytes = 256 << 10;
  ReturnFreedMemory();
  std::vector<std::string> pieces(128, std::string(kPieceBytes, 'x'));
  const size_t before = LazilyFreedBytes();
  for (size_t i = 0; i < pieces.size(); i += 2) std::string().swap(pieces[i]);
  LetDecay();
  EXPECT_LT(LazilyFreedBytes(), before + 16 * kPieceBytes);
  UseBlock();
  LetDecay();
  EXPECT_GE(LazilyFreedBytes(), before + kBlockBytes / 2);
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
  UseBlock();
  LetDecay();
  const bool had_them = prctl(PR_GET_THP_DISABLE, 0, 0, 0, 0) == 0;
  ForgoHugePages();
  EXPECT_TRUE(!had_them || LazilyFreedBytes() < kBlockBytes / 2) << "what the allocator does not count goes back";
  EXPECT_EQ(LineOf("status", "THP_enabled:"), "THP_enabled:\t0");
}

}  // namespace
}  // namespace orrery::cli
