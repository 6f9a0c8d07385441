// Statistics of ranges that are too large to be counted while others wait: estimates first, exact soon (I19).
#include <gtest/gtest.h>

#include <algorithm>

#include "orrery/storage/mvcc.h"
#include "support/repetitions.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

std::string Key(int i) { return "\x10k" + std::to_string(1000 + i); }

// Of the range that holds the key.
RangeStatus StatusOf(Cluster& cluster, const std::string& key) {
  for (const auto& range : cluster.store(NodeId(1))->ListRanges()) {
    if (range.descriptor.ContainsKey(key)) return range;
  }
  return {};
}

bool IsExact(Cluster& cluster, const std::string& key) {
  const RangeStatus range = StatusOf(cluster, key);
  const auto held = storage::MvccComputeStats(cluster.engine(NodeId(1)), range.descriptor.start, range.descriptor.end);
  return held.ok() && *held == range.stats;
}

Status Send(Cluster& cluster, const Context& context, Request request) {
  BatchRequest batch;
  batch.requests.push_back(std::move(request));
  const BatchResponse response = cluster.Send(context, batch);
  return response.error ? ToStatus(*response.error) : OkStatus();
}

Status PutMany(Cluster& cluster, const Context& context, int from, int to) {
  for (int i = from; i < to; ++i) RETURN_IF_ERROR(cluster.Put(context, Key(i), std::string(i % 50, 'x')));
  return OkStatus();
}

TEST(Statistics, OfAFewRowsAreCountedByTheSplitItself) {
  Cluster cluster({.versions_counted_max = 30});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(PutMany(cluster, context, 0, 100));
    RETURN_IF_ERROR(Send(cluster, context, AdminSplitRequest{Key(80)}));
    for (const auto& key : {Key(0), Key(99)}) {
      CLUSTER_CHECK(!StatusOf(cluster, key).stats_estimated);
      CLUSTER_CHECK(IsExact(cluster, key));
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Statistics, OfManyRowsAreEstimatedAndThenCountedWhileTheyAreWritten) {
  Cluster cluster({.versions_counted_max = 30});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(PutMany(cluster, context, 0, 200));
    RETURN_IF_ERROR(Send(cluster, context, AdminSplitRequest{Key(40)}));
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats_estimated);
    CLUSTER_CHECK(StatusOf(cluster, Key(40)).stats_estimated);
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats.live_count == 100);  // half of them
    int written = 200;
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] {
      const int next = written + 1;
      if (!PutMany(cluster, context, written, next).ok() || !cluster.Put(context, Key(next % 40), "changed").ok()) return false;
      written = next;
      return !StatusOf(cluster, Key(0)).stats_estimated && !StatusOf(cluster, Key(40)).stats_estimated;
    }));
    CLUSTER_CHECK(IsExact(cluster, Key(0)));
    CLUSTER_CHECK(IsExact(cluster, Key(40)));
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats.live_count == 40);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Statistics, AfterALargeDeletionAreCountedAnew) {
  Cluster cluster({.versions_counted_max = 30});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(PutMany(cluster, context, 0, 100));
    RETURN_IF_ERROR(Send(cluster, context, ClearRangeRequest{{Key(90), Key(100)}}));  // a few
    CLUSTER_CHECK(!StatusOf(cluster, Key(0)).stats_estimated);
    CLUSTER_CHECK(IsExact(cluster, Key(0)));
    RETURN_IF_ERROR(Send(cluster, context, ClearRangeRequest{{Key(10), Key(90)}}));
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats_estimated);
    RETURN_IF_ERROR(Send(cluster, context, ClearRangeRequest{{Key(8), Key(10)}}));  // from an estimate of nothing
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats.TotalBytes() >= 0);
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return !StatusOf(cluster, Key(0)).stats_estimated; }));
    CLUSTER_CHECK(IsExact(cluster, Key(0)));
    CLUSTER_CHECK(StatusOf(cluster, Key(0)).stats.live_count == 8);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// What was counted of the whole range is no correction for its left half.
TEST(Statistics, ASplitOutrunsTheRecount) {
  static constexpr int kStarts[] = {0, 40, 120, 180};
  for (uint64_t seed = 1; seed <= Repetitions(200); ++seed) {
    Cluster cluster({.seed = seed, .versions_counted_max = 30, .buggify = true});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(PutMany(cluster, context, 0, 200));
      RETURN_IF_ERROR(Send(cluster, context, AdminSplitRequest{Key(120)}));  // both halves are estimated
      // The left one's recount has begun, and takes up to two seconds in some of these runs.
      CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return cluster.store(NodeId(1))->GetMetrics().recounts > 0; }));
      RETURN_IF_ERROR(Send(cluster, context, AdminSplitRequest{Key(40)}));   // both are estimated again
      RETURN_IF_ERROR(Send(cluster, context, AdminSplitRequest{Key(180)}));  // its right half is counted
      CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] {
        return std::ranges::none_of(kStarts, [&](int start) { return StatusOf(cluster, Key(start)).stats_estimated; });
      }));
      for (const int start : kStarts) CLUSTER_CHECK(IsExact(cluster, Key(start)));
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
