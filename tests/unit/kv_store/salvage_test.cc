#include "orrery/kv/store/salvage.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "kv/replica/raft_log.h"
#include "kv/store/range_state.h"
#include "orrery/storage/engine/mem_engine.h"
#include "orrery/storage/engine/overlay_batch.h"
#include "orrery/storage/mvcc.h"

namespace orrery::kv {
namespace {

// The store of node 1, which has replicas of ranges with two voters.
class LoneSalvageTest : public testing::Test {
 protected:
  static std::string Key(const char* name) { return UserDataStart() + name; }

  static storage::WriteBatch RangeRecords(uint64_t id, const std::string& start, const std::string& end) {
    InitialRange initial;
    initial.self = ReplicaId(1);
    initial.descriptor = {.range = RangeId(id), .start = start, .end = end};
    for (const uint64_t n : {1, 2}) initial.descriptor.replicas.push_back({NodeId(n), StoreId(n), ReplicaId(n)});
    storage::WriteBatch batch;
    StageInitialRange(batch, initial);
    return batch;
  }

  void Store(const storage::WriteBatch& batch) { ASSERT_TRUE(engine_.Write(batch, storage::SyncMode::kSync).ok()); }

  // Every write has the same timestamp, so that the order of the replay decides what remains.
  Command Write(const std::string& key, const std::string& value) {
    Command command{.write_ts = {100, 0}};
    storage::OverlayBatch batch(engine_);
    EXPECT_TRUE(storage::MvccPut(batch, key, command.write_ts, value, {}).ok());
    command.effects = batch.TakeBatch().bytes();
    return command;
  }

  void Append(uint64_t range, raft::EntryKind kind, const std::string& payload) {
    LogCacheBudget budget{};
    RaftLog log(engine_, RangeId(range), budget);
    ASSERT_TRUE(log.Load({}).ok());
    storage::WriteBatch batch;
    log.StageEntries(batch, std::vector<raft::Entry>{{RaftTerm(9), log.LastIndex().Next(), kind, payload}});
    Store(batch);
  }

  void Append(uint64_t range, Command command) {
    command.lease_applied_index = ++commands_;
    Append(range, raft::EntryKind::kNormal, wire::Encode(command));
  }

  // Returns the states of the ranges by their starts, having checked that no range can wait for the lost node.
  std::map<std::string, AppliedStateRecord> Recover() {
    const auto plan = PlanSalvageOfStore(engine_, NodeId(1), StoreId(1)).value();
    EXPECT_TRUE(ApplySalvage(engine_, NodeId(1), plan, {}).ok());
    EXPECT_TRUE(CompleteInstalls(engine_, 0).ok());  // as the next start does
    std::map<std::string, AppliedStateRecord> states;
    const StoreSurvey survey = SurveyStore(engine_, NodeId(1), StoreId(1)).value();
    for (const SurvivingReplica& replica : survey.replicas) {
      AppliedStateRecord& state = states[replica.descriptor.start];
      const std::string key = local_keys::AppliedState(replica.descriptor.range);
      EXPECT_TRUE(ReadRecord(engine_, storage::ColumnFamily::kState, key, state).value());
      EXPECT_EQ(replica.descriptor.replicas.size(), 1U);
      EXPECT_EQ(replica.last_index, state.index) << "an unapplied entry could bring the lost voter back";
    }
    return states;
  }

  std::string Read(const std::string& key) {
    const auto found = storage::MvccGet(engine_, key, Timestamp::Max(), {}).value();
    return found ? found->value : "(none)";
  }

  storage::Engine& engine() { return engine_; }

 private:
  storage::MemEngine engine_;
  uint64_t commands_ = 0;
};

TEST_F(LoneSalvageTest, KeepsUnappliedWritesButNoSplitOrChangeOfMembership) {
  Store(RangeRecords(1, "", std::string(kMaxKey)));
  Append(1, raft::EntryKind::kConfChange, "a third voter");
  Append(1, Write(Key("z"), "before"));
  Append(1, Command{.split = SplitTrigger{.left = {.end = Key("m")}, .right = {.start = Key("m")}}});
  Append(1, Write(Key("a"), "after"));
  EXPECT_EQ(Recover().size(), 1U);
  EXPECT_EQ(Read(Key("z")), "before");
  EXPECT_EQ(Read(Key("a")), "after");
}

TEST_F(LoneSalvageTest, KeepsTheWritesAfterAnUnappliedMerge) {
  Store(RangeRecords(1, "", Key("m")));
  Store(RangeRecords(2, Key("m"), Key("t")));
  Store(RangeRecords(3, Key("t"), std::string(kMaxKey)));
  Append(2, Write(Key("n"), "before"));
  Append(1, Command{.merge = MergeTrigger{.merged = {.end = Key("t")}, .right = RangeId(2)}});
  Append(1, Write(Key("n"), "after"));
  Append(1, Command{.gc_threshold = {50, 0}});
  const auto states = Recover();
  EXPECT_EQ(Read(Key("n")), "after");
  EXPECT_EQ(states.at(Key("m")).gc_threshold.wall_ns, 50);
  EXPECT_EQ(states.at(Key("t")).gc_threshold.wall_ns, 0);
}

TEST_F(LoneSalvageTest, StopsAtAMergeIfOtherStoresMayProvideRanges) {
  Store(RangeRecords(1, "", Key("m")));
  Store(RangeRecords(2, Key("m"), std::string(kMaxKey)));
  Append(1, Write(Key("a"), "before"));
  Append(1, Command{.merge = MergeTrigger{.merged = {.end = std::string(kMaxKey)}, .right = RangeId(2)}});
  Append(1, Write(Key("n"), "after"));
  const auto plan = PlanSalvage({SurveyStore(engine(), NodeId(1), StoreId(1)).value()});
  ASSERT_TRUE(ApplySalvage(engine(), NodeId(1), plan, {}).ok());
  EXPECT_EQ(Read(Key("a")), "before");
  EXPECT_EQ(Read(Key("n")), "(none)");
}

TEST_F(LoneSalvageTest, CompletesAnInterruptedSnapshot) {
  storage::WriteBatch batch = RangeRecords(1, "", std::string(kMaxKey));
  const std::string key = local_keys::StagedChunk(RangeId(1), 0);
  const std::string chunk = SealRecord(key, batch.bytes());
  batch.Put(storage::ColumnFamily::kState, key, chunk);
  PutRecord(batch, storage::ColumnFamily::kState, local_keys::InstallMarker(RangeId(1)),
            InstallMarkerRecord{1, ReplicaId(1), {}});
  Store(batch);
  EXPECT_EQ(Recover().size(), 1U);
}

TEST_F(LoneSalvageTest, AcceptsARangeThatCannotBeCounted) {
  Store(RangeRecords(1, "", Key("m")));
  Store(RangeRecords(2, Key("m"), std::string(kMaxKey)));
  std::string corrupt = Write(Key("n"), "value").effects;
  corrupt.back() ^= 1;
  Store(storage::WriteBatch::FromBytes(std::move(corrupt)).value());
  const auto states = Recover();
  EXPECT_FALSE(states.at("").estimated_at);
  EXPECT_TRUE(states.at(Key("m")).estimated_at);
}

TEST_F(LoneSalvageTest, RefusesAStoreThatLacksARange) {
  Store(RangeRecords(1, "", Key("m")));
  EXPECT_EQ(PlanSalvageOfStore(engine(), NodeId(1), StoreId(1)).status().code(), Code::kFailedPrecondition);
}

}  // namespace
}  // namespace orrery::kv
