#include "orrery/kv/changes/recent_writes.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "orrery/storage/mvcc/keys.h"

namespace orrery::kv {
namespace {

// Timestamps are out of order, lists are trimmed and forgotten, and recording stops between rare reads.
TEST(RecentWrites, ListsAllKeysOrNone) {
  RecentWrites recent(8000);
  std::mt19937 random(1);  // NOLINT(cert-msc32-c, cert-msc51-cpp)
  std::vector<std::pair<std::string, Timestamp>> all;
  Timestamp newest;
  int known = 0, unknown = 0;
  for (int64_t now = 1000; now < 6000; ++now) {
    const auto& [key, ts] = all.emplace_back(std::to_string(random() % 500), Timestamp{now - int(random() % 20), 0});
    std::string version;
    storage::AppendKeyPrefix(version, key);
    storage::AppendVersionSuffix(version, ts);
    storage::WriteBatch effects;
    effects.Put(storage::ColumnFamily::kMvcc, version, "");
    if (random() % 500 == 0) recent.Forget(RangeId(1));
    else recent.Add(RangeId(1), effects, newest);
    newest.Forward(ts);
    if (now % 1000 > 700) continue;
    const Timestamp from{now - int(random() % 150), 0}, to{from.wall_ns + 40, 0};
    const Span span{"2", "7"};
    std::set<std::string> wanted;
    for (const auto& [written, at] : std::span(all).last(std::min<size_t>(all.size(), 200)))
      if (at > from && at <= to && span.Contains(written)) wanted.insert(written);
    const auto found = recent.Find(RangeId(1), span, from, to);
    ++(found ? known : unknown);
    ASSERT_TRUE(!found || std::ranges::equal(*found, wanted)) << "at " << now;
  }
  EXPECT_GT(known, 500);
  EXPECT_GT(unknown, 500);
}

}  // namespace

}  // namespace orrery::kv
