#include "kv/replica/raft_log.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "kv/store/range_state.h"
#include "orrery/base/knobs.h"
#include "orrery/kv/store/recovery.h"
#include "orrery/storage/engine/mem_engine.h"

namespace orrery::kv {
namespace {

std::vector<raft::Entry> EntriesBeyondCache(RaftTerm term) {
  std::vector<raft::Entry> entries(3);
  for (size_t i = 0; i < entries.size(); ++i) {
    entries[i].term = term;
    entries[i].index = RaftIndex(i + 1);
    entries[i].payload = std::string(Knob("raft.log_cache_bytes_max"), 'x');
  }
  return entries;
}

// T31: other ranges decide their parts of a commit by these terms.
TEST(RaftLogTest, StagedEntriesHideThoseThatTheyReplace) {
  storage::MemEngine engine;
  LogCacheBudget budget{};
  RaftLog log(engine, RangeId(1), budget);
  for (const RaftTerm term : {RaftTerm(1), RaftTerm(2)}) {
    storage::WriteBatch batch;
    log.StageEntries(batch, EntriesBeyondCache(term));
    const StatusOr<RaftTerm> staged = log.Term(RaftIndex(1));
    ASSERT_TRUE(staged.ok());
    EXPECT_EQ(*staged, term);
    ASSERT_TRUE(engine.Write(batch, storage::SyncMode::kNoSync).ok());
    log.OnWritten();
    EXPECT_LT(budget.bytes.load(), 2 * Knob("raft.log_cache_bytes_max"));
  }
}

TEST(RaftLogTest, ARecoveredStoreKeepsItsUnappliedWritesButNoChangeOfMembership) {
  storage::MemEngine engine;
  InitialRange initial;
  initial.self = ReplicaId(1);
  initial.descriptor.range = RangeId(1);
  initial.descriptor.end = kMaxKey;
  for (const uint64_t id : {1, 2}) initial.descriptor.replicas.push_back({NodeId(id), StoreId(id), ReplicaId(id)});
  storage::WriteBatch batch;
  StageInitialRange(batch, initial);
  ASSERT_TRUE(engine.Write(batch, storage::SyncMode::kNoSync).ok());
  LogCacheBudget budget{};
  RaftLog log(engine, RangeId(1), budget);
  ASSERT_TRUE(log.Load({}).ok());
  const RaftIndex first = log.LastIndex().Next();
  std::vector<raft::Entry> tail{{RaftTerm(9), first, raft::EntryKind::kConfChange, std::string("a third voter")},
                                {RaftTerm(9), first.Next(), raft::EntryKind::kNormal, std::string("a write")}};
  log.StageEntries(batch, tail);
  ASSERT_TRUE(engine.Write(batch, storage::SyncMode::kNoSync).ok());
  log.OnWritten();

  ASSERT_TRUE(LeaveOtherStores(engine, NodeId(1), StoreId(1)).ok());
  log.ForgetCache();
  const auto recovered = log.Entries(first, log.LastIndex().Next(), SIZE_MAX);
  ASSERT_TRUE(recovered.ok());
  tail[0] = {RaftTerm(9), first, raft::EntryKind::kNormal, {}};
  EXPECT_TRUE(*recovered == tail);
}

TEST(RaftLogTest, ARecoveredStoreDoesNotInstallTheFormerMembershipLater) {
  storage::MemEngine engine;
  const RangeId range(1);
  InitialRange initial;
  initial.self = ReplicaId(1);
  initial.descriptor.range = range;
  initial.descriptor.end = kMaxKey;
  for (const uint64_t id : {1, 2}) initial.descriptor.replicas.push_back({NodeId(id), StoreId(id), ReplicaId(id)});
  storage::WriteBatch batch;
  StageInitialRange(batch, initial);
  const std::string key = local_keys::StagedChunk(range, 0);
  const std::string chunk = SealRecord(key, batch.bytes());
  batch.Put(storage::ColumnFamily::kState, key, chunk);
  PutRecord(batch, storage::ColumnFamily::kState, local_keys::InstallMarker(range),
            InstallMarkerRecord{1, initial.self, {}});
  ASSERT_TRUE(engine.Write(batch, storage::SyncMode::kNoSync).ok());

  ASSERT_TRUE(LeaveOtherStores(engine, NodeId(1), StoreId(1)).ok());
  ASSERT_TRUE(CompleteInstalls(engine, 0).ok());  // as the next start does
  EXPECT_EQ(InstalledDescriptor(engine, range).value().replicas.size(), 1U);
}

}  // namespace
}  // namespace orrery::kv
