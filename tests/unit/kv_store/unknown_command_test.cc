// A command of a later release: whoever skipped what it does not know would have another range from then on.
#include <gtest/gtest.h>

#include "kv/replica/local_keys.h"
#include "kv/replica/records.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

struct LaterCommand : Command {
  uint64_t of_a_later_release = 7;
  template <class V>
  void Visit(V& v) {
    Command::Visit(v);
    v(900, of_a_later_release);
  }
};

TEST(UnknownCommand, StopsTheNodeThatMeetsIt) {
  Status told;
  Cluster cluster({.on_unknown_command = [&](const Status& status) { told = status; }});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "1"));
    RangeStatus range;
    for (const auto& known : cluster.store(NodeId(1))->ListRanges()) {
      if (known.descriptor.ContainsKey("\x10k")) range = known;
    }
    // As a leader of the later release would have appended it.
    raft::Entry entry;
    entry.index = range.raft.last_index.Next();
    entry.term = range.raft.term;
    storage::WriteBatch batch;
    PutRecord(batch, storage::ColumnFamily::kRaft, local_keys::LogEntry(range.descriptor.range, entry.index), entry);
    entry.index = entry.index.Next();  // behind an empty entry, which is applied in the same cycle
    entry.payload = wire::Encode(LaterCommand());
    PutRecord(batch, storage::ColumnFamily::kRaft, local_keys::LogEntry(range.descriptor.range, entry.index), entry);
    RETURN_IF_ERROR(cluster.engine(NodeId(1)).Write(batch, storage::SyncMode::kSync));
    cluster.Crash(NodeId(1));
    cluster.Start(NodeId(1));
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] { return !told.ok(); }));
    EXPECT_EQ(told.message(), "command " + ToString(entry.index) + " of range " + ToString(range.descriptor.range) +
                                  " is of a later release: field 900 is not known");
    EXPECT_EQ(told.fields().hint, "Start the node with the release that the other nodes run; it goes on from here.");
    for (const auto& known : cluster.store(NodeId(1))->ListRanges()) {
      if (known.descriptor.range == range.descriptor.range) CLUSTER_CHECK(known.raft.applied < entry.index);
    }
    // A3: the later release must not apply the earlier entries again.
    CLUSTER_CHECK(cluster.Eventually(context, 30s, [&] {
      AppliedStateRecord applied;
      const std::string key = local_keys::AppliedState(range.descriptor.range);
      return ReadRecord(cluster.engine(NodeId(1)), storage::ColumnFamily::kState, key, applied).ok() &&
             applied.index.Next() == entry.index;
    }));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::kv
