// Commits that outlast the lease with which they began (T28), on each of the coordinator's paths.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/kv/api/errors.h"
#include "unit/kv_client/fixture.h"

namespace orrery::kv {
namespace {

constexpr Duration kLease = 20s;
constexpr Duration kStall = 30s;

enum class Path : uint8_t { kOnePhase, kParallel, kTwoPhases };
enum class Lease : uint8_t { kRenewed, kExpired };

class CommitDeadlineTest : public KvClientTest, public testing::WithParamInterface<Path> {
 protected:
  CommitDeadlineTest() { Reset(1 << 20, GetParam() == Path::kParallel); }

  Timestamp LeaseFromNow() { return {clock_.Now().wall_ns + kLease.count(), 0}; }

  std::unique_ptr<Txn> WriteRows() {
    auto txn = db_->Begin({});
    for (const std::string& key : keys_) {
      EXPECT_EQ(LockingGet(*txn, key), "-");
      EXPECT_TRUE(Put(*txn, key, "1").ok());
    }
    lease_end_ = LeaseFromNow();
    txn->LimitCommitToLease([this] { return lease_end_; });
    return txn;
  }

  // The first commit request is delayed past its deadline, and a reader then pushes the transaction to the present.
  void StallCommit(Lease lease) {
    cluster_.fate = [this, lease](const BatchRequest& batch) {
      if (!has_stalled_ && std::holds_alternative<EndTxnRequest>(batch.requests.back())) {
        has_stalled_ = true;
        runtime_.Advance(kStall);
        if (lease == Lease::kRenewed) lease_end_ = LeaseFromNow();
        cluster_.Push(batch.header.txn.value_or(Transaction()).meta, clock_.Now());
      } else if (has_stalled_ && std::holds_alternative<HeartbeatTxnRequest>(batch.requests.back())) {
        if (std::exchange(fails_over_, false)) cluster_.ForgetMarks();
      }
      return MiniCluster::Fate::kDeliver;
    };
  }

  std::string CommittedRows() { return Committed(keys_[0]) + Committed(keys_[1]); }

  const std::vector<std::string> keys_ = {"a", GetParam() == Path::kOnePhase ? "b" : "x"};
  Timestamp lease_end_;
  bool has_stalled_ = false;
  bool fails_over_ = false;  // after the stall, and before the transaction's record is created
};

TEST_P(CommitDeadlineTest, T28ARenewedLeaseAllowsALateCommit) {
  const auto txn = WriteRows();
  const Timestamp first_end = lease_end_;
  StallCommit(Lease::kRenewed);
  const Status status = txn->Commit(context_);
  ASSERT_TRUE(status.ok()) << status.ToString();
  EXPECT_GT(txn->commit_timestamp(), first_end);
  EXPECT_LT(txn->commit_timestamp(), lease_end_);
  EXPECT_EQ(CommittedRows(), "11");
}

TEST_P(CommitDeadlineTest, T16AFailoverDoesNotEndALateCommit) {
  const auto txn = WriteRows();
  fails_over_ = true;
  StallCommit(Lease::kRenewed);
  const Status status = txn->Commit(context_);
  ASSERT_TRUE(status.ok()) << status.ToString();
  EXPECT_EQ(fails_over_, GetParam() == Path::kTwoPhases) << "only that path has its record before the stall";
  EXPECT_EQ(CommittedRows(), "11");
  EXPECT_EQ(cluster_.intent_count(), 0U);
}

TEST_P(CommitDeadlineTest, T28AnExpiredLeaseRefusesIt) {
  const auto txn = WriteRows();
  StallCommit(Lease::kExpired);
  const Status status = txn->Commit(context_);
  const auto* const retry = GetError<TxnRetryError>(status);
  ASSERT_NE(retry, nullptr) << status.ToString();
  EXPECT_EQ(retry->reason, RetryReason::kDeadlineExceeded);
  ASSERT_TRUE(txn->Rollback(context_).ok());
  EXPECT_EQ(CommittedRows(), "--");
}

TEST_P(CommitDeadlineTest, ARenewalDoesNotExtendAFixedLimit) {
  const auto txn = WriteRows();
  txn->LimitCommit(lease_end_);
  StallCommit(Lease::kRenewed);
  const Status status = txn->Commit(context_);
  const auto* const retry = GetError<TxnRetryError>(status);
  ASSERT_NE(retry, nullptr) << status.ToString();
  EXPECT_EQ(retry->reason, RetryReason::kDeadlineExceeded);
  ASSERT_TRUE(txn->Rollback(context_).ok());
  EXPECT_EQ(CommittedRows(), "--");
}

INSTANTIATE_TEST_SUITE_P(Paths, CommitDeadlineTest,
                         testing::Values(Path::kOnePhase, Path::kParallel, Path::kTwoPhases));

}  // namespace
}  // namespace orrery::kv
