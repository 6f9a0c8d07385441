#include "kv/replica/raft_log.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/knobs.h"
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

}  // namespace
}  // namespace orrery::kv
