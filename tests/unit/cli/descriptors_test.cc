#include "cli/descriptors.h"

#include <gtest/gtest.h>

namespace orrery::cli {
namespace {

TEST(DescriptorsTest, WhatTheNodeAsksForSuffices) {
  for (const uint64_t connections : {1, 10, 100, 10'000, 100'000}) {
    const DescriptorShares shares = ShareDescriptors(DescriptorsFor(connections), connections);
    EXPECT_EQ(shares.sessions, connections);
    EXPECT_GT(shares.streams, connections);
    EXPECT_EQ(shares.shortage, "");
  }
}

TEST(DescriptorsTest, AFewAreSharedOut) {
  for (const uint64_t limit : {64, 128, 256, 1024, 4096}) {
    const DescriptorShares shares = ShareDescriptors(limit, 10'000);
    EXPECT_LT(shares.sessions, shares.streams) << limit;  // there is room to refuse
    EXPECT_GE(shares.sessions, limit / 4) << limit;
    EXPECT_LE(shares.store_files + shares.streams + std::min<uint64_t>(200, limit * 3 / 8), limit) << limit;
    EXPECT_NE(shares.shortage.find("ulimit -n"), std::string::npos);
  }
}

TEST(DescriptorsTest, TheStoreGetsWhatConnectionsLeave) {
  const DescriptorShares shares = ShareDescriptors(65'536, 10'000);
  EXPECT_EQ(shares.sessions, 10'000U);
  EXPECT_GT(shares.store_files, 50'000U);
}

}  // namespace
}  // namespace orrery::cli
