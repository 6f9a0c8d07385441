// Database::Export over several ranges, in parts.
#include "orrery/kv/api/export.h"

#include <random>

#include "orrery/kv/client/halved_export.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

class ExportTest : public KvClientTest {
 protected:
  void Write(const std::vector<std::string>& keys) {
    for (const std::string& key : keys) ASSERT_TRUE(AutoCommit({{key, "value"}}).ok());
    runtime_.Advance(1s);
  }
  // Keys, a "/" behind each part.
  std::string Read(ExportOptions options) {
    std::string out;
    std::optional<Span> rest = Span{K("a"), K("z")};
    while (rest) {
      const auto part = db_->Export(context_, *rest, options);
      if (!part.ok()) return part.status().ToString();
      for (auto row = part->versions.Begin(); row.Next();) out += row.key().substr(1);
      out += '/';
      rest = part->resume;
    }
    return out;
  }
  Timestamp Past() { return {runtime_.clock().WallNowNs() - 1, 0}; }
};

TEST_F(ExportTest, AnswersOfSeveralRangesAreOnePart) {
  Write({"b", "c", "n", "p"});
  EXPECT_EQ(Read({.to = Past()}), "bcnp/");
}

TEST_F(ExportTest, APartEndsWhereItsLimitIsReached) {
  Write({"b", "c", "n", "p"});
  EXPECT_EQ(Read({.to = Past(), .bytes_max = 1}), "b/c/n/p/");
  EXPECT_EQ(Read({.to = Past(), .bytes_max = 60}), "bcn/p/");
}

TEST_F(ExportTest, ASplitThatNobodyHasToldOfIsFollowed) {
  Write({"b", "c", "n", "p"});
  EXPECT_EQ(Read({.to = Past()}), "bcnp/");
  cluster_.Split(K("c"), NodeId(3));
  EXPECT_EQ(Read({.to = Past()}), "bcnp/");
  cluster_.Split(K("o"), NodeId(3));
  EXPECT_EQ(Read({.to = Past(), .bytes_max = 1}), "b/c/n/p/");
}

TEST_F(ExportTest, TheVersionsOfAKeyMayExceedAMessage) {
  const Timestamp from = Past();
  const ResolvedInterval source(*db_);
  std::mt19937 random(1);
  for (int i = 0; i < 200; ++i) Write({std::string(1, "bcddddddefnnnnp"[random() % 15])});
  const auto read_all = [&](uint64_t bytes_max) {
    std::vector<std::pair<std::string, std::string>> rows;
    for (std::optional<Span> rest = Span{K("a"), K("z")}; rest;) {
      const auto part =
          ExportInHalves(context_, source, *rest, {from, Past(), ExportedVersions::kAll, bytes_max}).value();
      for (auto row = part.versions.Begin(); row.Next();) rows.emplace_back(row.key(), row.value());
      rest = part.resume;
    }
    return rows;
  };
  const auto wanted = read_all(1 << 20);
  ASSERT_EQ(wanted.size(), 200U);
  for (const size_t limit : {30, 100, 1000}) {
    cluster_.exported_bytes_max = limit;
    for (const uint64_t bytes_max : {1, 50, 300, 1 << 20})
      EXPECT_EQ(read_all(bytes_max), wanted) << limit << ", " << bytes_max;
  }
  cluster_.exported_bytes_max = 1;
  EXPECT_FALSE(ExportInHalves(context_, source, {K("a"), K("z")}, {from, Past(), ExportedVersions::kAll}).ok());
}

TEST_F(ExportTest, IsOfThePast) {
  EXPECT_NE(Read({.to = {clock_.Now().wall_ns + 1'000'000'000, 0}}).find("of the past"), std::string::npos);
}

}  // namespace
}  // namespace orrery::kv
