// What a batch isolates: the latches that NewPendingRequest makes of it.
#include <gtest/gtest.h>

#include <list>

#include "kv/replica/proposal.h"

namespace orrery::kv {
namespace {

const RangeDescriptor kRange{.range = RangeId(1), .start = "a", .end = "z"};

BatchRequest InTxn(std::string id) {
  BatchRequest batch;
  Transaction txn;
  txn.meta.id = std::move(id);
  txn.meta.anchor_key = "k";
  txn.meta.write_ts = txn.meta.min_ts = txn.read_ts = Timestamp{10, 0};
  batch.header.txn = txn;
  return batch;
}
BatchRequest CommitOf(std::vector<std::string> keys) {
  BatchRequest batch = InTxn("0123456789abcdef");
  EndTxnRequest end;
  for (const std::string& key : keys) {
    batch.requests.emplace_back(PutRequest{.key = key, .value = "v"});
    end.lock_spans.push_back({key, ""});
  }
  batch.requests.emplace_back(std::move(end));
  return batch;
}
BatchRequest Split() {
  BatchRequest batch = InTxn("fedcba9876543210");
  batch.requests.emplace_back(EndTxnRequest{.split = SplitTrigger{}});
  return batch;
}

class Sequenced : public testing::Test {
 protected:
  bool Proceeds(const BatchRequest& batch, EndTxnLatches latches, Timestamp writes_from = {}) {
    requests_.push_back(NewPendingRequest(batch, Timestamp{10, 0}, kRange, latches, writes_from));
    Woken woken;
    return concurrency_.Sequence(*requests_.back(), woken).kind == Outcome::Kind::kProceed;
  }
  std::vector<LatchSpan> LastLatches() const {
    const auto& latches = requests_.back()->spec().latches;
    return {latches.begin(), latches.end()};
  }
  void TearDown() override {
    Woken woken;
    for (const auto& request : requests_) concurrency_.Finish(*request, woken);
  }
  ConcurrencyManager concurrency_;
  std::vector<std::shared_ptr<PendingRequest>> requests_;
};

// Scans that wait for a commit hold up none that comes later: both commits go into the log together.
TEST_F(Sequenced, CommitsPassScansThatWait) {
  std::list<BatchRequest> scans;  // requests that only read point into their batches
  const auto scan = [&](int64_t ts) -> const BatchRequest& {
    BatchRequest& batch = scans.emplace_back(InTxn("a reader of " + std::to_string(ts) + "   "));
    batch.header.txn->read_ts = Timestamp{ts, 0};
    batch.header.txn->uncertainty_limit = Timestamp{ts + 1000, 0};
    batch.requests.emplace_back(ScanRequest{.span = {"a", "z"}});
    return batch;
  };
  const auto commit = [](const std::string& key) {
    BatchRequest batch = CommitOf({key});
    batch.header.txn->meta.id = "the commit of " + key + " ";
    return batch;
  };
  EXPECT_TRUE(Proceeds(commit("k"), EndTxnLatches::kAsWritten, Timestamp{20, 0}));
  EXPECT_TRUE(Proceeds(scan(19), EndTxnLatches::kOwn)) << "the commit is of later";
  EXPECT_FALSE(Proceeds(scan(30), EndTxnLatches::kOwn));
  EXPECT_TRUE(Proceeds(commit("m"), EndTxnLatches::kAsWritten, Timestamp{40, 0}));
  EXPECT_FALSE(Proceeds(commit("x"), EndTxnLatches::kAsWritten)) << "the scan is to see what is written at 10";
  Sequenced::TearDown();
  requests_.clear();
}

// Its writes are in a split's way, so the record needs no latch of its own for that.
TEST_F(Sequenced, OnePhaseCommitHasALatchForEachWriteAndOneForItsRecord) {
  EXPECT_TRUE(Proceeds(CommitOf({"k", "m"}), EndTxnLatches::kAsWritten));
  EXPECT_EQ(LastLatches().size(), 3u);
  EXPECT_FALSE(Proceeds(Split(), EndTxnLatches::kOwn)) << "the split waits for the commit";
}

TEST_F(Sequenced, OnePhaseCommitWaitsForASplit) {
  EXPECT_TRUE(Proceeds(Split(), EndTxnLatches::kOwn));
  EXPECT_FALSE(Proceeds(CommitOf({"m"}), EndTxnLatches::kAsWritten));
}

TEST_F(Sequenced, ALoadsCommitWaitsForASplit) {
  std::vector<std::string> keys;
  for (int i = 0; i < 1500; ++i) keys.push_back("k" + std::to_string(10000 + i));
  EXPECT_TRUE(Proceeds(Split(), EndTxnLatches::kOwn));
  EXPECT_FALSE(Proceeds(CommitOf(keys), EndTxnLatches::kAsWritten));
  EXPECT_EQ(LastLatches().size(), keys.size() + 1);
}

TEST_F(Sequenced, CommitWithoutOtherLatchesIsIsolatedByItself) {
  EXPECT_TRUE(Proceeds(Split(), EndTxnLatches::kOwn));
  EXPECT_FALSE(Proceeds(CommitOf({}), EndTxnLatches::kAsWritten));
  EXPECT_FALSE(Proceeds(CommitOf({}), EndTxnLatches::kOwn));
}

}  // namespace
}  // namespace orrery::kv
