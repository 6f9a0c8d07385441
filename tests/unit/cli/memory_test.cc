#include "cli/memory.h"

#include <unistd.h>

#include <fstream>
#include <string>

#include "gtest/gtest.h"

namespace orrery::cli {
namespace {

class MemoryTest : public testing::Test {
 protected:
  MemoryTest() : root_(std::filesystem::path(testing::TempDir()) / ("memory_test_" + std::to_string(getpid()))) {}
  ~MemoryTest() override { std::filesystem::remove_all(root_); }

  void Write(const std::string& file, const std::string& text) {
    std::filesystem::create_directories((root_ / file).parent_path());
    std::ofstream(root_ / file) << text;
  }

  const std::filesystem::path root_;
};

TEST_F(MemoryTest, WithoutAControlGroupIsTheMachines) {
  const uint64_t machine = UsableMemoryBytes(root_);
  EXPECT_GT(machine, 100U << 20);
  Write("proc/self/cgroup", "0::/\n");
  Write("sys/fs/cgroup/memory.max", "max\n");
  EXPECT_EQ(UsableMemoryBytes(root_), machine);
}

TEST_F(MemoryTest, TheLowestLimitAboveAServiceCounts) {
  Write("proc/self/cgroup", "0::/system.slice/orrery.service\n");
  Write("sys/fs/cgroup/system.slice/orrery.service/memory.max", "max\n");
  Write("sys/fs/cgroup/system.slice/memory.max", "50000000\n");
  Write("sys/fs/cgroup/memory.max", "60000000\n");
  EXPECT_EQ(UsableMemoryBytes(root_), 50'000'000U);
  Write("sys/fs/cgroup/system.slice/orrery.service/memory.high", "40000000\n");
  EXPECT_EQ(UsableMemoryBytes(root_), 40'000'000U);
}

TEST_F(MemoryTest, TheLowestCpuQuotaCounts) {
  Write("proc/self/cgroup", "0::/pod/node\n");
  Write("sys/fs/cgroup/pod/node/cpu.max", "max 100000\n");
  EXPECT_EQ(CpuQuota(root_), std::nullopt);
  Write("sys/fs/cgroup/cpu.max", "400000 100000\n");
  EXPECT_EQ(CpuQuota(root_), 4U);
  Write("sys/fs/cgroup/pod/cpu.max", "150000 100000\n");
  EXPECT_EQ(CpuQuota(root_), 2U);
}

TEST_F(MemoryTest, ACpuQuotaOfVersion1Counts) {
  Write("proc/self/cgroup", "3:cpuset:/\n2:cpu,cpuacct:/docker/node\n");
  Write("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  Write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  EXPECT_EQ(CpuQuota(root_), std::nullopt);
  Write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "250000\n");
  EXPECT_EQ(CpuQuota(root_), 3U);
}

// A container sees its own group as the root, and may be told of a path around it.
TEST_F(MemoryTest, AContainersLimitIsFoundAtTheRoot) {
  Write("proc/self/cgroup", "3:cpu,cpuacct:/docker/1f\n2:memory:/docker/1f\n0::/docker/1f\n");
  Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "70000000\n");
  EXPECT_EQ(UsableMemoryBytes(root_), 70'000'000U);
}

constexpr uint64_t kMib = uint64_t{1} << 20;

void ExpectWithin(const MemoryShares& shares) {
  EXPECT_LE(shares.block_cache + shares.version_cache + shares.column_cache + shares.memtables + shares.statements +
                shares.all / 8,
            shares.all);
}

TEST(MemorySharesTest, AContainerIsNotFilled) {
  const auto shares = ShareMemory(1536 * kMib, {.block_cache = 64});
  ASSERT_TRUE(shares);
  EXPECT_EQ(shares->all, 1152 * kMib);
  EXPECT_EQ(shares->version_cache, 192 * kMib);
  EXPECT_EQ(shares->column_cache, 148 * kMib);
  EXPECT_EQ(shares->statements, 476 * kMib);
  ExpectWithin(*shares);
}

TEST(MemorySharesTest, TheCacheGrowsWithTheMachine) {
  const auto shares = ShareMemory(64'000 * kMib, {.block_cache = 64});
  ASSERT_TRUE(shares);
  EXPECT_EQ(shares->version_cache, 8000 * kMib);
  ExpectWithin(*shares);
}

TEST(MemorySharesTest, ALargeBlockCacheLeavesRoomForStatements) {
  const auto shares = ShareMemory(0, {.all = 64'000, .block_cache = 55'000});
  ASSERT_TRUE(shares);
  EXPECT_EQ(shares->version_cache, 512 * kMib);
  ExpectWithin(*shares);
}

constexpr uint64_t kLargeDisk = 1'000'000 * kMib;

TEST(MemorySharesTest, MemtablesGrowWithMemoryAndDisk) {
  const auto memtables_mib = [](uint64_t all_mib, uint64_t disk) {
    const MemoryShares shares = ShareMemory(0, {.all = all_mib, .block_cache = 64}, disk).value_or(MemoryShares());
    ExpectWithin(shares);
    return shares.memtables / kMib;
  };
  EXPECT_EQ(memtables_mib(512, kLargeDisk), 64U);
  EXPECT_EQ(memtables_mib(4096, kLargeDisk), 128U);
  EXPECT_EQ(memtables_mib(8192, kLargeDisk), 256U);
  EXPECT_EQ(memtables_mib(16'384, kLargeDisk), 512U);
  EXPECT_EQ(memtables_mib(640'000, kLargeDisk), 512U);
  EXPECT_EQ(memtables_mib(640'000, 16'384 * kMib), 256U);
  EXPECT_EQ(memtables_mib(640'000, 500 * kMib), 128U);
  EXPECT_EQ(memtables_mib(640'000, 0), 128U);
}

// Options that a node starts with on a small disk hold on a large one, too.
TEST(MemorySharesTest, LargeMemtablesTakeNothingFromCachesAndLittleFromStatements) {
  for (uint64_t block_cache = 0; block_cache <= 64'000; block_cache += 50) {
    const MemoryWishes wishes{.all = 64'000, .block_cache = block_cache};
    const auto small = ShareMemory(0, wishes, 0);
    const auto large = ShareMemory(0, wishes, kLargeDisk);
    ASSERT_EQ(small.has_value(), large.has_value()) << block_cache;
    if (!small || !large) continue;
    EXPECT_EQ(large->version_cache, small->version_cache) << block_cache;
    EXPECT_GE(large->statements, small->statements / 16 * 15) << block_cache;
    ExpectWithin(*large);
  }
}

TEST_F(MemoryTest, AFolderThatIsYetToBeMadeHasTheDiskOfItsParent) {
  Write("file", "");
  EXPECT_EQ(DiskBytes(root_ / "new" / "store"), std::filesystem::space(root_).capacity);
  EXPECT_EQ(DiskBytes("no-such-folder"), std::filesystem::space(".").capacity);
}

TEST(MemorySharesTest, AWishIsKeptOrRefused) {
  const auto small = ShareMemory(64'000 * kMib, {.all = 300, .block_cache = 64});
  ASSERT_TRUE(small);
  EXPECT_EQ(small->all, 300 * kMib);
  ExpectWithin(*small);
  EXPECT_FALSE(ShareMemory(64'000 * kMib, {.all = 300, .block_cache = 64, .version_cache = 200}));
  EXPECT_FALSE(ShareMemory(64'000 * kMib, {.all = 0, .block_cache = 64}));
}

TEST(MemorySharesTest, WithoutAWishASmallMachineStarts) {
  EXPECT_EQ(ShareMemory(100 * kMib, {.block_cache = 64})->statements, kStatementBytesMin);
  EXPECT_GT(ShareMemory(0, {.block_cache = 64})->statements, 1024 * kMib);
}

TEST(MemorySharesTest, TheBlockCacheGrowsWithTheMachineButRefusesNoWish) {
  EXPECT_EQ(ShareMemory(0, {.all = 300})->block_cache, 64 * kMib);
  EXPECT_EQ(ShareMemory(0, {.all = 64'000})->block_cache, 8000 * kMib);
  const auto tight = ShareMemory(0, {.all = 64'000, .version_cache = 55'000});
  ASSERT_TRUE(tight);
  ExpectWithin(*tight);
}

}  // namespace
}  // namespace orrery::cli
