// The pure parts of follower reads and of disaster recovery.
#include <gtest/gtest.h>

#include "kv/replica/replica_applier.h"
#include "kv/replica/requests/lease_state.h"
#include "kv/store/closed_timestamps.h"
#include "orrery/kv/store/salvage.h"

namespace orrery::kv {
namespace {

TEST(LeaseState, ARenewalEndsOnlyWithAValidLease) {
  LeaseState lease;
  lease.BeginRenewal();
  EXPECT_FALSE(lease.is_renewing());
  lease.SetOwned(true);
  lease.BeginRenewal();
  EXPECT_FALSE(lease.Extend({20}, {10}, {}));
  EXPECT_TRUE(lease.Extend({20}, {30}, {}));
  EXPECT_TRUE(lease.IsValidAt({29}) && !lease.IsValidAt({30}) && !lease.is_renewing());
  lease.Expire();
  EXPECT_TRUE(lease.is_serving() && !lease.IsValidAt({20}));
}

TEST(ReplicaApplier, AdmitsACommandOnceAndUnderItsLease) {
  ReplicaApplier applier(RangeId(2));
  const Command command{
      .lease_sequence = LeaseSequence(4), .lease_applied_index = 1, .write_ts = {7, 0}, .erases = true};
  EXPECT_FALSE(applier.Admits(command, {LeaseSequence(5)}));
  ASSERT_TRUE(applier.Admits(command, {LeaseSequence(4)}));
  applier.Apply(command, RaftIndex(11));
  EXPECT_FALSE(applier.Admits(command, {LeaseSequence(4)}));
  ReplicaApplier left(RangeId(1));
  left.Absorb(applier.state(), RaftIndex(12));
  EXPECT_EQ(left.state().erased_at, command.write_ts);
}

TEST(ClosedHistory, ALaggingFollowerKeepsWhatItCanUse) {
  ClosedHistory history;
  for (int64_t i = 1; i <= 100; ++i) history.Add({RangeId(2), RaftIndex(10 * i), {i, 0}}, RaftIndex(25));
  EXPECT_EQ(history.At(RaftIndex(25)).wall_ns, 2);
  EXPECT_LT(history.At(RaftIndex(999)).wall_ns, 100);
  EXPECT_EQ(history.At(RaftIndex(1000)).wall_ns, 100);
}

SurvivingReplica Survivor(uint64_t range, const Span& span, uint64_t generation, uint64_t term, uint64_t index) {
  return {
      {RangeId(range), span.start, span.end, {{NodeId(1)}, {NodeId(2)}, {NodeId(3)}}, {}, RangeGeneration(generation)},
      RaftTerm(term),
      RaftIndex(index)};
}

TEST(Salvage, TakesTheNewestCopyOfEveryKey) {
  // Node 1 has a longer log of an older term, and has missed a split of range 2 and the merge of ranges 4 and 5.
  const StoreSurvey one{
      NodeId(1),
      {},
      {Survivor(1, {"", "a"}, 1, 6, 90), Survivor(2, {"a", "c"}, 1, 6, 20), Survivor(5, {"d", "e"}, 3, 9, 99)}};
  const StoreSurvey two{
      NodeId(2),
      {},
      {Survivor(1, {"", "a"}, 1, 7, 80), Survivor(2, {"a", "b"}, 2, 6, 30), Survivor(4, {"c", "e"}, 4, 6, 20)}};
  std::string text;
  for (const auto& [range, source, loss] : PlanSalvage({one, two}))
    text += range.start + ToString(range.replicas[0].node) + "=?!"[size_t(loss)] + " ";
  EXPECT_EQ(text, "2= a2= b1? c2? e1! ");
  EXPECT_FALSE(CheckSalvageable(PlanSalvage({{NodeId(1)}})).ok());
}

}  // namespace
}  // namespace orrery::kv
