// Ranges at rest, as their stores name them: what is named holds for good, and what was written to is not.
#include <gtest/gtest.h>

#include <algorithm>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

Timestamp PastMoment(const Context& context) {
  runtime::Runtime& runtime = context.runtime();
  (void)runtime.scheduler().SleepFor(context, 100ms).ok();
  const Timestamp now{runtime.clock().WallNowNs(), 0};
  (void)runtime.scheduler().SleepFor(context, 1s).ok();
  return now;
}

class Unchanged {
 public:
  explicit Unchanged(size_t ranges, PlantedBug planted = PlantedBug::kNone,
                     std::function<void(StoreOptions&, StoreDeps&)> adjust = {})
      : cluster(
            {.nodes = 3, .quiesce_after = 500ms, .planted = planted, .replication = 3, .adjust = std::move(adjust)}),
        ranges_(ranges) {}

  std::string Row(size_t range) const { return "\x10" + std::to_string(1000 + range); }
  // One range a row, on three nodes, and nothing going on.
  Status SetUp(const Context& context) {
    for (size_t i = 0; i < ranges_; ++i) {
      BatchRequest split;
      split.requests.push_back(AdminSplitRequest{Row(i)});
      // While a replica is added to the range, a split is refused.
      CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return !cluster.Send(context, split).error; }));
      RETURN_IF_ERROR(cluster.Put(context, Row(i), "0"));
    }
    CLUSTER_CHECK(cluster.Eventually(context, 300s, [&] { return AreSpread() && cluster.AllQuiet(); }));
    return OkStatus();
  }
  // By whichever node leads the range.
  bool IsNamed(const Context& context, const std::string& row, Timestamp from, Timestamp to) {
    bool is_named = false;
    for (const NodeId node : cluster.nodes()) {
      if (!cluster.store(node)) continue;
      for (const Span& span : cluster.store(node)->ResolveChanges(context, {from, to}).unchanged)
        is_named |= span.Contains(row);
    }
    return is_named;
  }
  size_t CountNamed(const Context& context, Timestamp from, Timestamp to) {
    std::vector<Span> all;
    for (const NodeId node : cluster.nodes()) {
      for (Span& span : cluster.store(node)->ResolveChanges(context, {from, to}).unchanged)
        all.push_back(std::move(span));
    }
    size_t count = 0;
    for (size_t i = 0; i < ranges_; ++i)
      count += std::ranges::any_of(all, [&](const Span& span) { return span.Contains(Row(i)); }) ? 1 : 0;
    return count;
  }

  Cluster cluster;

 private:
  bool AreSpread() {
    for (size_t i = 0; i < ranges_; ++i)
      if (!cluster.OnThreeVoters(Row(i))) return false;
    return true;
  }
  const size_t ranges_;
};

TEST(Unchanged, RangesAreNamedUnlessSomethingWasWritten) {
  Unchanged ranges(20);
  const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(ranges.SetUp(context));
    const Timestamp from = PastMoment(context);
    CLUSTER_CHECK(ranges.CountNamed(context, from, PastMoment(context)) == 20);
    RETURN_IF_ERROR(ranges.cluster.Put(context, ranges.Row(7), "1"));
    const Timestamp to = PastMoment(context);
    CLUSTER_CHECK(ranges.CountNamed(context, from, to) == 19);
    CLUSTER_CHECK(!ranges.IsNamed(context, ranges.Row(7), from, to));
    CLUSTER_CHECK(ranges.CountNamed(context, to, PastMoment(context)) == 20);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Unchanged, RangesThatSleepAreNotWoken) {
  Unchanged ranges(10);
  const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(ranges.SetUp(context));
    const auto times_quiet = [&] {
      uint64_t times = 0;
      for (const NodeId node : ranges.cluster.nodes()) times += ranges.cluster.store(node)->GetMetrics().times_quiet;
      return times;
    };
    const Timestamp from = PastMoment(context);
    const uint64_t before = times_quiet();
    CLUSTER_CHECK(ranges.CountNamed(context, from, PastMoment(context)) == 10);
    CLUSTER_CHECK(ranges.cluster.AllQuiet() && times_quiet() == before);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// Whoever leads later writes above what was named, whatever the clocks say: here it ends in the future.
StatusOr<bool> LaterLeaderWritesAbove(const Context& context, Unchanged& ranges) {
  RETURN_IF_ERROR(ranges.SetUp(context));
  const Timestamp from = PastMoment(context);
  const Timestamp to{context.runtime().clock().WallNowNs() + Duration(4s).count(), 0};
  CLUSTER_CHECK(ranges.IsNamed(context, ranges.Row(0), from, to));
  ranges.cluster.Crash(ranges.cluster.LeaseholderOf(ranges.Row(0)));
  BatchRequest write;
  write.requests.push_back(PutRequest{ranges.Row(0), "1"});
  const BatchResponse response = ranges.cluster.Send(context, write);
  CLUSTER_CHECK(!response.error);
  return response.ts > to;
}

TEST(Unchanged, LaterLeadersWriteAboveWhatIsNamed) {
  for (const PlantedBug planted : {PlantedBug::kNone, PlantedBug::kForgetsExports}) {
    Unchanged ranges(1, planted);
    const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
      ASSIGN_OR_RETURN(const bool is_above, LaterLeaderWritesAbove(context, ranges));
      CLUSTER_CHECK(is_above == (planted == PlantedBug::kNone));
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
}

// R6, B25: these successors ignore the read promise, and begin at the clock of the leaseholder, which may be behind.
TEST(Unchanged, SuccessorsByTransferOrSplitWriteAboveWhatIsNamed) {
  for (const bool splits : {false, true}) {
    Unchanged ranges(1);
    const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(ranges.SetUp(context));
      const std::string row = ranges.Row(1);
      const NodeId holder = ranges.cluster.LeaseholderOf(row);
      BatchRequest change;
      for (const auto& range : ranges.cluster.store(holder)->ListRanges()) {
        if (range.descriptor.ContainsKey(row)) change.header.range = range.descriptor.range;
      }
      if (splits) change.requests.emplace_back(AdminSplitRequest{row});
      else change.requests.emplace_back(AdminTransferLeaseRequest{NodeId(holder.value() % 3 + 1)});
      const Timestamp from = PastMoment(context);
      const Timestamp to{context.runtime().clock().WallNowNs() + Duration(450ms).count(), 0};
      // The first range is left out, because the transaction of a split would advance the clock there.
      const ResolveChangesRequest request{from, to, {{row, row + '\0'}}};
      CLUSTER_CHECK(!ranges.cluster.store(holder)->ResolveChanges(context, request).unchanged.empty());
      CLUSTER_CHECK(!ranges.cluster.store(holder)->Send(context, change).error);
      const BatchResponse written = ranges.cluster.Send(context, {{}, {PutRequest{row, "1"}}});
      CLUSTER_CHECK(!written.error && written.ts > to);
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << splits << ": " << status.ToString();
  }
}

// Of a transaction from before that may yet commit, nobody knows; and whoever is late writes above what was named.
TEST(Unchanged, WhatIsNamedStaysSo) {
  Unchanged ranges(3);
  const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(ranges.SetUp(context));
    Transaction late = ranges.cluster.NewTxn(ranges.Row(0), 0);
    BatchRequest first;
    first.header.txn = late;
    first.requests.push_back(PutRequest{ranges.Row(0), "late"});
    const BatchResponse open = ranges.cluster.Send(context, first);
    CLUSTER_CHECK(!open.error);
    const Timestamp from = PastMoment(context);
    const Timestamp to = PastMoment(context);
    CLUSTER_CHECK(!ranges.IsNamed(context, ranges.Row(0), from, to));
    CLUSTER_CHECK(ranges.IsNamed(context, ranges.Row(1), from, to));
    late = *open.txn;
    late.meta.sequence += 1;
    BatchRequest second;
    second.header.txn = late;
    second.requests.push_back(PutRequest{ranges.Row(1), "late"});
    const BatchResponse put = ranges.cluster.Send(context, second);
    CLUSTER_CHECK(!put.error && put.txn->meta.write_ts > to);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// The estimate of a large deletion leaves a count of no locks, although other keys of the range have some.
TEST(Unchanged, EstimatedStatisticsHideNoIntent) {
  Unchanged ranges(1, PlantedBug::kNone, [](StoreOptions& options, StoreDeps&) {
    options.versions_counted_max = 3;
    options.clean_up_interval = 1h;  // no recount
  });
  const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(ranges.SetUp(context));
    const std::string row = ranges.Row(0);
    for (const char last : std::string("abcdefgh")) RETURN_IF_ERROR(ranges.cluster.Put(context, row + last, "0"));
    BatchRequest write;
    write.header.txn = ranges.cluster.NewTxn(row, 0);
    write.requests.emplace_back(PutRequest{row, "open"});
    CLUSTER_CHECK(!ranges.cluster.Send(context, write).error);
    BatchRequest erase;
    erase.requests.emplace_back(ClearRangeRequest{{row + "a", row + "z"}});
    CLUSTER_CHECK(!ranges.cluster.Send(context, erase).error);
    CLUSTER_CHECK(ranges.cluster.Eventually(context, 60s, [&] { return ranges.cluster.AllQuiet(); }));
    const auto all = ranges.cluster.store(ranges.cluster.LeaseholderOf(row))->ListRanges();
    const auto range = std::ranges::find_if(all, [&](const auto& one) { return one.descriptor.ContainsKey(row); });
    CLUSTER_CHECK(range->stats_estimated && range->stats.lock_count == 0);
    const Timestamp from = PastMoment(context);
    CLUSTER_CHECK(!ranges.IsNamed(context, row, from, PastMoment(context)));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A node that stood still knows nothing of the leader that came after it.
TEST(Unchanged, AFormerLeaderNamesNothing) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Unchanged ranges(1);
    const Status status = ranges.cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(ranges.SetUp(context));
      const Timestamp from = PastMoment(context);
      const NodeId former = ranges.cluster.LeaseholderOf(ranges.Row(0));
      ranges.cluster.Crash(former);
      RETURN_IF_ERROR(ranges.cluster.Put(context, ranges.Row(0), "1"));
      ranges.cluster.Start(former);
      CLUSTER_CHECK(ranges.cluster.Eventually(context, 20s, [&] { return ranges.cluster.store(former) != nullptr; }));
      CLUSTER_CHECK(!ranges.IsNamed(context, ranges.Row(0), from, PastMoment(context)));
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << seed << ": " << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
