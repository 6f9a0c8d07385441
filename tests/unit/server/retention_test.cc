// Which versions a range keeps.
#include "server/retention.h"

#include <gtest/gtest.h>

namespace orrery::server {
namespace {

kv::Span StoragesFrom(uint64_t first, uint64_t count = 1) {
  return {kv::TablePrefix(DescriptorId(first)), kv::TablePrefix(DescriptorId(first + count))};
}

Duration KeptFor(const kv::Span& range, const std::vector<kv::Protection>& protections = {}) {
  constexpr Timestamp kNow{Duration(100h).count(), 0};
  const std::vector<sql::TableHistory> tables = {{StoragesFrom(20'000), 1min, DescriptorId(1), {DescriptorId(2)}},
                                                 {StoragesFrom(20'001), 2min, DescriptorId(2)},
                                                 {StoragesFrom(20'002), 0s, DescriptorId(3)},
                                                 {StoragesFrom(20'003), 1min}};
  const Retention retention(std::make_shared<const std::vector<sql::TableHistory>>(tables), protections, kNow, 4h);
  return Duration(kNow.wall_ns - retention.KeptSince(range).wall_ns);
}

TEST(Retention, ARangeKeepsTheLongestHistoryOfItsTables) {
  EXPECT_EQ(KeptFor(StoragesFrom(20'000)), 1min);
  EXPECT_EQ(KeptFor(StoragesFrom(20'000, 3)), 2min);
  EXPECT_EQ(KeptFor(StoragesFrom(20'002)), kHistoryMin);
  EXPECT_EQ(KeptFor(StoragesFrom(19'999, 2)), 4h);
}

TEST(Retention, AProtectionSparesOnlyOtherTables) {
  const kv::Protection feed{.since = {}, .tables = {DescriptorId(1)}};
  EXPECT_EQ(KeptFor(StoragesFrom(20'000), {feed}), 100h);
  EXPECT_EQ(KeptFor(StoragesFrom(20'001), {feed}), 100h) << "a partition";
  EXPECT_EQ(KeptFor(StoragesFrom(20'002), {feed}), kHistoryMin);
  EXPECT_EQ(KeptFor(StoragesFrom(20'003), {feed}), 100h) << "a former storage";
  EXPECT_EQ(KeptFor(StoragesFrom(20'004), {feed}), 100h) << "a future storage";
  EXPECT_EQ(KeptFor(StoragesFrom(20'002), {kv::Protection()}), 100h);
}

TEST(Retention, TheThresholdStaysBelowAProtectedMoment) {
  const auto tables = std::make_shared<const std::vector<sql::TableHistory>>();
  for (const Timestamp since : {Timestamp{1000, 0}, Timestamp{1000, 7}}) {
    const Retention retention(tables, {{.since = since}}, {Duration(100h).count(), 0}, 4h);
    EXPECT_LT(retention.KeptSince(StoragesFrom(20'000)), since) << "a read at the threshold is refused";
  }
}

}  // namespace
}  // namespace orrery::server
