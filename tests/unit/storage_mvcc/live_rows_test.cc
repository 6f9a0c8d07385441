#include "orrery/storage/mvcc/live_rows.h"

#include <string>

#include "gtest/gtest.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::storage {
namespace {

using namespace std::string_literals;

class LiveRowsTest : public testing::Test {
 protected:
  LiveRowsTest() {
    for (int wall = 1; wall <= 20; ++wall) Put("a", wall, std::to_string(wall));
    Put("a\0b"s, 3, "x");
    Put("b", 30, "y");
    Put("c", 1, "old");
    Put("c", 2, "");
    Put("d", 1, "z");
  }

  void Put(const std::string& user_key, int64_t wall, const std::string& payload) {
    const std::string key = VersionKey(user_key, {wall, 0});
    VersionValue value;
    value.tombstone = payload.empty();
    value.payload = payload;
    WriteBatch batch;
    batch.Put(ColumnFamily::kMvcc, key, EncodeVersionValue(key, value));
    ASSERT_TRUE(engine_->Write(batch, SyncMode::kNoSync).ok());
  }

  // The rows, their newest timestamp, and the key at which the copy has stopped.
  std::string Copy(const LiveRowLimits& limits) {
    const auto versions = engine_->NewIterator(ColumnFamily::kMvcc, {});
    versions->SeekToFirst();
    KvBlock rows;
    const LiveRowCounts counts = *CopyLiveRows(*versions, limits, rows);
    EXPECT_EQ(counts.rows, rows.count());
    std::string out;
    for (auto row = rows.Begin(); row.Next();) out.append(row.key()).append("=").append(row.value()).append(" ");
    std::string next;
    Timestamp ts;
    EXPECT_TRUE(DecodeVersionKey(versions->key(), next, ts));
    return out + "@" + std::to_string(counts.newest.wall_ns) + " " + next;
  }

  const std::unique_ptr<Engine> engine_ = std::make_unique<MemEngine>();
};

TEST_F(LiveRowsTest, StopsAtADeletedKey) { EXPECT_EQ(Copy({{30, 0}, 99, 99}), "a=20 a\0b=x b=y @30 c"s); }
TEST_F(LiveRowsTest, StopsAtANewerVersion) { EXPECT_EQ(Copy({{29, 0}, 99, 99}), "a=20 a\0b=x @20 b"s); }

TEST_F(LiveRowsTest, StopsAtOrAfterALock) {
  for (const char* const key : {"aa", "b"}) EXPECT_EQ(Copy({{30, 0}, 99, 99, IntentKey(key)}), "a=20 a\0b=x @20 b"s);
}

TEST_F(LiveRowsTest, StopsAtItsLimits) {
  EXPECT_EQ(Copy({{30, 0}, 1, 99}), "a=20 @20 a\0b"s);
  EXPECT_EQ(Copy({{30, 0}, 99, 4}), "a=20 a\0b=x @20 b"s);
}

}  // namespace
}  // namespace orrery::storage
