// Requests that arrive after their transaction has ended or rolled them back (T47).
#include <gtest/gtest.h>

#include "orrery/kv/concurrency/request_fence.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

class LateRequestsTest : public testing::Test {
 protected:
  static constexpr const char* kOther = "\x10o";

  // The body begins with an open transaction that has written "first" to kKey under sequence number 1.
  Status Run(PlantedBug planted, const std::function<Status()>& body) {
    cluster_ = std::make_unique<Cluster>(ClusterOptions{.planted = planted});
    Status status = cluster_->Run([&](const runtime::Context& context) -> Status {
      context_ = &context;
      RETURN_IF_ERROR(cluster_->Put(context, kKey, "old"));
      txn_ = cluster_->NewTxn(kKey, uint8_t(IsolationLevel::kReadCommitted));
      RETURN_IF_ERROR(Send(1, PutRequest{kKey, "first"}));
      RETURN_IF_ERROR(Send(1, HeartbeatTxnRequest{}));
      return body();
    });
    cluster_.reset();
    return status;
  }

  Status Send(uint32_t sequence, Request request) {
    txn_.meta.sequence = sequence;
    return StatusOf(cluster_->Send(*context_, {{.txn = txn_}, {std::move(request)}}));
  }
  static Status StatusOf(const BatchResponse& response) {
    return response.error ? ToStatus(*response.error) : OkStatus();
  }
  Timestamp Now() const { return {context_->runtime().clock().WallNowNs(), 0}; }
  Status Commit() { return Send(9, EndTxnRequest{.lock_spans = {{kKey, ""}, {kOther, ""}}}); }
  Status Restart() {
    cluster_->Crash(NodeId(1));
    cluster_->Start(NodeId(1));
    return cluster_->Put(*context_, "\x10z", "");
  }
  // Sends the request as another node would have at that time, without repeating it.
  Status SendFrom(Timestamp sent, Request request) {
    Store& store = *cluster_->store(NodeId(1));
    BatchHeader header{.txn = txn_, .now = sent, .gateway = NodeId(2)};
    for (const auto& range : store.ListRanges()) {
      if (range.descriptor.ContainsKey(kKey)) header.range = range.descriptor.range;
    }
    return StatusOf(store.Send(*context_, {header, {std::move(request)}}));
  }

  std::unique_ptr<Cluster> cluster_;
  const runtime::Context* context_ = nullptr;
  Transaction txn_;
};

TEST_F(LateRequestsTest, AreRefusedAfterTheEnd) {
  const auto body = [&]() -> Status {
    RETURN_IF_ERROR(Commit());
    CLUSTER_CHECK(GetError<TxnRetryError>(Send(1, PutRequest{kKey, "first"})));
    CLUSTER_CHECK(GetError<TxnRetryError>(Send(2, GetRequest{kOther, LockStrength::kExclusive})));
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
  EXPECT_FALSE(Run(PlantedBug::kAcceptsLateWrites, body).ok());
}

TEST_F(LateRequestsTest, QueueForNoLock) {
  const auto body = [&]() -> Status {
    RETURN_IF_ERROR(Commit());
    const Transaction ended = std::exchange(txn_, cluster_->NewTxn(kOther));
    RETURN_IF_ERROR(Send(1, PutRequest{kOther, "held"}));
    txn_ = ended;
    CLUSTER_CHECK(GetError<TxnRetryError>(SendFrom(Now(), PutRequest{kOther, "late"})));
    CLUSTER_CHECK(cluster_->store(NodeId(1))->GetMetrics().lock_waits == 0);
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
}

TEST(RequestFence, OutlastsTheWaitOfItsRequest) {
  RequestFence fence;
  const TxnMeta late{.id = std::string(16, 'l')}, timely{.id = std::string(16, 't')};
  const RequestFence::Ticket tickets[] = {fence.BeginWait(late), fence.BeginWait(timely)};
  fence.Set(late.id, 1, {1, 0});
  fence.ForgetUpTo(Timestamp::Max());
  EXPECT_FALSE(fence.Refuses(late));
  for (const auto& ticket : tickets) fence.EndWait(ticket, {2, 0});
  EXPECT_TRUE(fence.Refuses(late));
  EXPECT_FALSE(fence.Refuses(timely));
}

TEST_F(LateRequestsTest, TakeNoLockThatWasGivenBack) {
  const auto body = [&]() -> Status {
    ResolveIntentRequest give_back{.span = {kOther, ""}, .txn = txn_.meta, .ignored = {{2, 3}}};
    give_back.txn.write_ts = {};
    RETURN_IF_ERROR(StatusOf(cluster_->Send(*context_, {{}, {give_back}})));
    const GetRequest lock{kOther, LockStrength::kExclusive, LockDurability::kReplicated};
    CLUSTER_CHECK(GetError<TxnRetryError>(Send(2, lock)));
    return Send(4, lock);
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
  EXPECT_FALSE(Run(PlantedBug::kAcceptsLateWrites, body).ok());
}

TEST_F(LateRequestsTest, MustBeSentAgainUnderANewLease) {
  const auto body = [&]() -> Status {
    const Timestamp before = Now();
    RETURN_IF_ERROR(Restart());
    CLUSTER_CHECK(GetError<NotLeaseholderError>(SendFrom(before, PutRequest{kOther, "v"})));
    return SendFrom(cluster_->Send(*context_, {{}, {GetRequest{kOther}}}).now, PutRequest{kOther, "v"});
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
  EXPECT_FALSE(Run(PlantedBug::kAcceptsLateWrites, body).ok());
}

TEST_F(LateRequestsTest, DoNotPassAForgottenFenceByWaitingForALock) {
  const auto body = [&]() -> Status {
    runtime::Scheduler& scheduler = context_->runtime().scheduler();
    const auto send_as = [&](const Transaction& txn, Request request) {
      return StatusOf(cluster_->Send(*context_, {{.txn = txn}, {std::move(request)}}));
    };
    const EndTxnRequest rollback{.outcome = TxnStatus::kAborted, .lock_spans = {{kOther, ""}}};
    const Timestamp sent = Now();
    Transaction rival;
    for (int i = 0; i < 4; ++i) {  // later fences displace the earlier ones
      if (i > 0) RETURN_IF_ERROR(send_as(rival, rollback));
      RETURN_IF_ERROR(scheduler.SleepFor(*context_, 11s));
      rival = cluster_->NewTxn(kOther, uint8_t(IsolationLevel::kReadCommitted));
      RETURN_IF_ERROR(send_as(rival, GetRequest{kOther, LockStrength::kExclusive}));
    }
    runtime::TaskGroup late(*context_, "late");
    late.Spawn({.name = "late"}, [&](const runtime::Context&) { return SendFrom(sent, PutRequest{kOther, "v"}); });
    RETURN_IF_ERROR(scheduler.SleepFor(*context_, 20ms));
    RETURN_IF_ERROR(send_as(rival, rollback));
    CLUSTER_CHECK(GetError<NotLeaseholderError>(late.Join()));
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
  EXPECT_FALSE(Run(PlantedBug::kAcceptsLateWrites, body).ok());
}

// A store of an older release may hold such an intent.
TEST_F(LateRequestsTest, ACopyAboveTheCommitIsRemoved) {
  const auto body = [&]() -> Status {
    RETURN_IF_ERROR(Commit());
    RETURN_IF_ERROR(Send(1, PutRequest{kKey, "first"}));
    CLUSTER_CHECK(*cluster_->Get(*context_, kKey) == "first");
    return cluster_->Put(*context_, kKey, "later");
  };
  EXPECT_EQ(Run(PlantedBug::kCommitsLateWrites, body).ToString(), OkStatus().ToString());
}

TEST_F(LateRequestsTest, NoWriteCountsOnceTheRecordIsErased) {
  const auto body = [&]() -> Status {
    RETURN_IF_ERROR(Commit());
    const BatchResponse pushed = cluster_->Send(*context_, {{}, {PushTxnRequest{.pushee = txn_.meta}}});
    RETURN_IF_ERROR(StatusOf(pushed));
    const TxnRecord& record = std::get<PushTxnResponse>(pushed.responses[0]).pushee;
    CLUSTER_CHECK(record.status == TxnStatus::kCommitted && storage::IsIgnored(2, record.ignored));
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
  EXPECT_FALSE(Run(PlantedBug::kCommitsLateWrites, body).ok());
}

// The coordinator never learns the timestamp of a write whose response is lost.
TEST_F(LateRequestsTest, ARolledBackWriteDoesNotHideAnEarlierOneFromReaders) {
  const auto body = [&]() -> Status {
    const BatchRequest read{{.ts = Now()}, {GetRequest{kKey}}};
    const Timestamp known = std::exchange(txn_.meta.write_ts, read.header.ts.Next());
    RETURN_IF_ERROR(Send(2, PutRequest{kKey, "second"}));
    txn_.meta.write_ts = known;
    txn_.ignored = {{2, 2}};
    CLUSTER_CHECK(std::get<GetResponse>(cluster_->Send(*context_, read).responses.at(0)).value == "old");
    RETURN_IF_ERROR(Commit());
    CLUSTER_CHECK(std::get<GetResponse>(cluster_->Send(*context_, read).responses.at(0)).value == "old");
    CLUSTER_CHECK(*cluster_->Get(*context_, kKey) == "first");
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
}

TEST_F(LateRequestsTest, ARefreshFromBelowTheGcThresholdFails) {
  const auto body = [&]() -> Status {
    const RefreshRequest refresh{.span = {kOther, ""}, .from = txn_.read_ts};
    RETURN_IF_ERROR(Send(2, refresh));
    const GcRequest collect{.keys = {{kOther, txn_.read_ts}}, .threshold = Now()};
    RETURN_IF_ERROR(StatusOf(cluster_->Send(*context_, {{}, {collect}})));
    txn_.read_ts = txn_.meta.write_ts = Now();
    CLUSTER_CHECK(GetError<TxnRetryError>(Send(2, refresh)));
    return OkStatus();
  };
  EXPECT_EQ(Run(PlantedBug::kNone, body).ToString(), OkStatus().ToString());
}

}  // namespace
}  // namespace orrery::kv
