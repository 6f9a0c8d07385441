// The parts of the transaction coordinator, each by itself.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kv/client/locks/lock_times.h"
#include "kv/client/newer_versions.h"
#include "kv/client/read_set.h"
#include "kv/client/savepoints.h"

namespace orrery::kv {
namespace {

std::string Listed(const std::vector<Span>& spans) {
  std::string text;
  for (const Span& span : spans) text += "[" + span.start + span.end + "]";
  return text;
}

BatchHeader HeaderAt(int64_t read_ns) {
  BatchHeader header;
  header.txn.emplace().read_ts = {read_ns, 0};
  header.txn->uncertainty_limit = {read_ns + 100, 0};
  return header;
}

TEST(ReadSet, RefreshesWhatWasSeenAndIsNotKeptByALock) {
  const std::vector<Request> requests = {
      GetRequest{"a"}, ScanRequest{{"c", "k"}}, PutRequest{"m"}, ConditionalPutRequest{"p"},
      GetRequest{.key = "r", .lock = LockStrength::kKeyShared, .mode = GetMode::kNewest}};
  const std::vector<Response> responses = {GetResponse{}, ScanResponse{{}, Span{"f", "k"}}, EmptyResponse{},
                                           EmptyResponse{}, GetResponse{"1"}};
  ReadSet reads(1000);
  EXPECT_TRUE(reads.Note(HeaderAt(10), IsolationLevel::kSerializable, requests, responses));
  EXPECT_EQ(Listed(reads.spans()), "[a][cf][p]");
  reads.Clear();
  EXPECT_TRUE(reads.Note(HeaderAt(10), IsolationLevel::kReadCommitted, requests, responses));
  EXPECT_EQ(Listed(reads.spans()), "");
  EXPECT_FALSE(reads.Note(HeaderAt(10), IsolationLevel::kSerializable, {&requests[2], 1}, {}));
}

TEST(ReadSet, KnowsASecondReadOnlyAtTheSameTimestamp) {
  const std::vector<Request> scan = {ScanRequest{{"c", "k"}}};
  const std::vector<Request> inside = {GetRequest{"d"}};
  const std::vector<Request> locking = {GetRequest{"d", LockStrength::kExclusive}};
  const std::vector<Request> outside = {GetRequest{"d"}, GetRequest{"x"}};
  ReadSet reads(1000);
  reads.Note(HeaderAt(10), IsolationLevel::kRepeatableRead, scan, {});
  EXPECT_TRUE(reads.WasReadBefore(*HeaderAt(10).txn, inside));
  EXPECT_FALSE(reads.WasReadBefore(*HeaderAt(11).txn, inside));
  EXPECT_FALSE(reads.WasReadBefore(*HeaderAt(10).txn, locking));
  EXPECT_FALSE(reads.WasReadBefore(*HeaderAt(10).txn, outside));
}

TEST(NewerVersions, LetsAStatementReplaceOnlyWhatItHasSeen) {
  const std::vector<Request> locks = {GetRequest{"a"}, GetRequest{"b"}};
  const std::vector<Response> found = {GetResponse{"1", {20, 0}}, GetResponse{"2", {30, 0}}};
  NewerVersions newer;
  newer.Note(locks, found);
  std::vector<Request> writes = {PutRequest{"a"}, DeleteRequest{"c"}, PutRequest{.key = "i", .is_entry = true}};
  newer.MarkWrites(writes);
  EXPECT_EQ(std::get<PutRequest>(writes[0]).seen.wall_ns, 20);
  EXPECT_TRUE(std::get<DeleteRequest>(writes[1]).seen.IsZero());
  EXPECT_EQ(std::get<PutRequest>(writes[2]).seen.wall_ns, 30);
  newer.EndStatement();
  EXPECT_TRUE(newer.empty());
  EXPECT_EQ(newer.newest().wall_ns, 30);
}

TEST(LockTimes, MarkRequestsWithTheFirstLockOfTheirKey) {
  LockTimes times;
  for (uint32_t i = 1; i <= 40; ++i)
    times.Add(std::vector<ClaimedLock>{{std::to_string(i % 20), LockStrength::kExclusive, i}}, {i, 0});
  times.RollBackTo(15);
  std::vector<Request> requests = {GetRequest{"3", LockStrength::kShared}, PutRequest{"15"}, DeleteRequest{"16"},
                                   GetRequest{"3"}};
  times.Mark(requests);
  EXPECT_EQ(std::get<GetRequest>(requests[0]).locked_at.wall_ns, 3);
  EXPECT_EQ(std::get<PutRequest>(requests[1]).locked_at.wall_ns, 15);
  EXPECT_TRUE(std::get<DeleteRequest>(requests[2]).locked_at.IsZero());
  EXPECT_TRUE(std::get<GetRequest>(requests[3]).locked_at.IsZero());
}

TEST(Savepoints, KnowTheLocksAfterThoseOfAClient) {
  SpanSet all(1000);
  all.Add("a", "z");
  Savepoints savepoints(300);
  savepoints.Create(0, SavepointUse::kStatement);
  savepoints.NoteLocked("a", "", 1);
  savepoints.Create(1, SavepointUse::kClient);
  savepoints.NoteLocked("b", "", 2);
  savepoints.Create(2, SavepointUse::kClient);
  savepoints.NoteLocked("c", "e", 3);
  EXPECT_EQ(Listed(savepoints.LockedAfter(1, all).Normalised()), "[b][ce]");
  EXPECT_EQ(Listed(savepoints.LockedAfter(2, all).Normalised()), "[ce]");
  savepoints.NoteLocked(std::string(300, 'k'), "", 4);
  savepoints.ForgetLockedAfter(2);
  EXPECT_EQ(Listed(savepoints.LockedAfter(2, all).Normalised()), "[az]") << "it has stopped noting locks";
  savepoints.Release(1);
  EXPECT_FALSE(savepoints.has_client());
  EXPECT_EQ(savepoints.all(), std::vector<uint32_t>{0});
}

}  // namespace
}  // namespace orrery::kv
