// Loans of reads (docs/design/read_loans.md): a replica that was lent reads answers them itself, and never beside a write.
#include <gtest/gtest.h>

#include "kv/replica/requests/read_loans.h"
#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

// In the same range as kKey, and another part of it.
const std::string kOtherTable = "\x11k";

// The range of the key, as a gateway deals with it.
class Gateway {
 public:
  Gateway(Cluster& cluster, NodeId node) : cluster_(cluster), node_(node) {}
  NodeId node() const { return node_; }

  BatchRequest Read() const {
    BatchRequest batch;
    batch.requests.push_back(GetRequest{kKey});
    batch.header.gateway = node_;
    for (const auto& status : cluster_.store(node_)->ListRanges()) {
      if (!status.descriptor.ContainsKey(kKey)) continue;
      batch.header.range = status.descriptor.range;
      batch.header.generation = status.descriptor.generation;
    }
    return batch;
  }
  struct Answer {
    std::optional<ReadLoan> loan;
    MonoTime asked_at;
  };
  Answer Ask(const Context& context, Borrower borrower = Borrower::kReplica) const {
    BatchRequest batch = Read();
    batch.header.may_borrow = uint8_t(borrower);
    const MonoTime asked_at = context.runtime().clock().MonoNow();
    return {cluster_.Send(context, batch).loan, asked_at};
  }
  void Accept(const Answer& answer) const {
    cluster_.store(node_)->AcceptLoan(Read().header.range, LentPartOf(kKey), *answer.loan, answer.asked_at);
  }
  // Asks until it may read by itself.
  bool Borrow(const Context& context) const {
    return cluster_.Eventually(context, 3s, [&] {
      if (const Answer answer = Ask(context); answer.loan) Accept(answer);
      return MayRead();
    });
  }
  std::optional<BatchResponse> ReadLent() const {
    BatchResponse response;
    if (!cluster_.store(node_)->ReadLent(Read(), response)) return std::nullopt;
    return response;
  }
  bool MayRead() const { return ReadLent().has_value(); }

 private:
  Cluster& cluster_;
  const NodeId node_;
};

std::optional<std::string> ValueOf(const BatchResponse& response) { return std::get<GetResponse>(response.responses[0]).value; }

// With the key written, on three voters, and a gateway that is not the leaseholder.
void OnThreeNodes(const std::function<Status(Cluster&, const Context&, const Gateway&)>& body) {
  Cluster cluster({.nodes = 3, .replication = 3});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, kKey, "1"));
    CLUSTER_CHECK(cluster.Eventually(context, 60s, [&] { return cluster.OnThreeVoters(kKey); }));
    RETURN_IF_ERROR(cluster.Put(context, kKey, "2"));
    return body(cluster, context, Gateway(cluster, NodeId(cluster.LeaseholderOf(kKey).value() % 3 + 1)));
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

uint64_t Sum(Cluster& cluster, uint64_t StoreMetrics::*field) {
  uint64_t sum = 0;
  for (const NodeId node : cluster.nodes()) sum += cluster.store(node) ? cluster.store(node)->GetMetrics().*field : 0;
  return sum;
}

TEST(Loans, ABorrowerReadsByItself) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    CLUSTER_CHECK(!gateway.Ask(context).loan);  // the range was written a moment ago
    CLUSTER_CHECK(gateway.Borrow(context));
    CLUSTER_CHECK(ValueOf(*gateway.ReadLent()) == "2");
    BatchRequest locks = gateway.Read();
    CLUSTER_CHECK(IsPlainRead(locks));
    locks.header.wait = WaitPolicy::kSkip;
    CLUSTER_CHECK(!IsPlainRead(locks));
    CLUSTER_CHECK(cluster.Eventually(context, 2 * kLoanMax, [&] { return !gateway.MayRead(); }));  // it ends by itself
    CLUSTER_CHECK(Sum(cluster, &StoreMetrics::loans_recalled) == 0);
    return cluster.CheckReplicasAgree(context);
  });
}

// T6: the write lies above what the borrower has read, whose clock is its own.
TEST(Loans, AWriteRecallsThem) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    cluster.SetClock(gateway.node(), 60ms);
    CLUSTER_CHECK(gateway.Borrow(context));
    const auto read = gateway.ReadLent();
    CLUSTER_CHECK(read.has_value());
    BatchRequest put;
    put.requests.push_back(PutRequest{kKey, "3"});
    const MonoTime begin = context.runtime().clock().MonoNow();
    const BatchResponse written = cluster.Send(context, put);
    CLUSTER_CHECK(!written.error);
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < kLoanMax / 2);  // it did not wait for the end of the loan
    CLUSTER_CHECK(read->ts < written.ts);
    CLUSTER_CHECK(!gateway.MayRead());
    CLUSTER_CHECK(Sum(cluster, &StoreMetrics::loans_recalled) == 1 && Sum(cluster, &StoreMetrics::loans_waited_out) == 0);
    CLUSTER_CHECK(!gateway.Ask(context).loan);
    CLUSTER_CHECK(gateway.Borrow(context));  // later
    CLUSTER_CHECK(ValueOf(*gateway.ReadLent()) == "3");
    return OkStatus();
  });
}

TEST(Loans, AWriteToAnotherTableLeavesThem) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    CLUSTER_CHECK(LentPartOf(kOtherTable) != LentPartOf(kKey));
    CLUSTER_CHECK(gateway.Borrow(context));
    RETURN_IF_ERROR(cluster.Put(context, kOtherTable, "1"));
    CLUSTER_CHECK(gateway.MayRead());
    const MonoTime end = context.runtime().clock().MonoNow() + 3s;
    while (context.runtime().clock().MonoNow() < end) {  // and it is lent on and on
      RETURN_IF_ERROR(cluster.Put(context, kOtherTable, "2"));
      if (const Gateway::Answer answer = gateway.Ask(context); answer.loan) gateway.Accept(answer);
      CLUSTER_CHECK(gateway.MayRead());
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 20ms));
    }
    CLUSTER_CHECK(Sum(cluster, &StoreMetrics::loans_recalled) == 0);
    BatchRequest both;
    both.requests = {PutRequest{kOtherTable, "3"}, PutRequest{kKey, "3"}};
    CLUSTER_CHECK(!cluster.Send(context, both).error);
    CLUSTER_CHECK(!gateway.MayRead());
    return OkStatus();
  });
}

// They would read all of the range under it.
TEST(Loans, OlderReleasesAreLentNothing) {
  OnThreeNodes([](Cluster&, const Context& context, const Gateway& gateway) -> Status {
    CLUSTER_CHECK(gateway.Borrow(context));
    CLUSTER_CHECK(!gateway.Ask(context, Borrower(1)).loan && !gateway.Ask(context, Borrower(2)).loan);
    CLUSTER_CHECK(gateway.Ask(context, Borrower::kRowKeeper).loan);
    return OkStatus();
  });
}

// The answer that lends and the message that recalls may overtake each other.
TEST(Loans, OneThatItsRecallHasOvertakenIsNotTaken) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    Gateway::Answer late;
    CLUSTER_CHECK(cluster.Eventually(context, 3s, [&] { return (late = gateway.Ask(context)).loan.has_value(); }));
    RETURN_IF_ERROR(cluster.Put(context, kKey, "3"));
    CLUSTER_CHECK(Sum(cluster, &StoreMetrics::loans_recalled) == 1);
    gateway.Accept(late);
    CLUSTER_CHECK(!gateway.MayRead());
    return OkStatus();
  });
}

TEST(Loans, AWriteWaitsOutWhoDoesNotAnswer) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    CLUSTER_CHECK(gateway.Borrow(context));
    cluster.sim().Isolate(gateway.node());
    const MonoTime begin = context.runtime().clock().MonoNow();
    BatchRequest put = gateway.Read();
    put.requests = {PutRequest{kKey, "3"}};
    const BatchResponse written = cluster.store(cluster.LeaseholderOf(kKey))->Send(context, put);
    CLUSTER_CHECK(!written.error);
    CLUSTER_CHECK(!gateway.MayRead());
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 2 * kLoanMax);
    CLUSTER_CHECK(Sum(cluster, &StoreMetrics::loans_waited_out) == 1);
    cluster.sim().HealAll();
    return OkStatus();
  });
}

// R6: a lease that moves on purpose takes no reader by surprise.
TEST(Loans, ALeaseLeavesWhenTheyAreOver) {
  OnThreeNodes([](Cluster& cluster, const Context& context, const Gateway& gateway) -> Status {
    const NodeId from = cluster.LeaseholderOf(kKey);
    const NodeId to{6 - from.value() - gateway.node().value()};
    CLUSTER_CHECK(gateway.Borrow(context));
    BatchRequest move;
    move.header.range = gateway.Read().header.range;
    move.requests.push_back(AdminTransferLeaseRequest{to});
    bool moved = false;
    const auto task = context.runtime().scheduler().Spawn(context, {.name = "move"}, [&](const Context& c) {
      moved = !cluster.store(from)->Send(c, move).error;
    });
    bool both = false;
    const bool arrived = cluster.Eventually(context, 5s, [&] {
      const bool leads = cluster.LeaseholderOf(kKey) == to;
      both = both || (leads && gateway.MayRead());
      return leads;
    });
    task->Join();
    CLUSTER_CHECK(moved && arrived && !both);
    return cluster.Put(context, kKey, "3");
  });
}

TEST(Loans, APartKeepsItsStateUntilItIsWritten) {
  constexpr LentPart kThis = 2;
  constexpr LentPart kThat = 3;
  LentReads lent;
  const auto state = [&](LentPart part, uint64_t lease, uint64_t applied) {
    return lent.StateOf(part, LeaseSequence(lease), RaftIndex(applied)).value();
  };
  EXPECT_EQ(state(kThis, 1, 10), 10U);
  EXPECT_EQ(state(kThis, 1, 11), 10U);
  lent.NoteWrite(kThat, MonoTime{5});
  EXPECT_EQ(state(kThis, 1, 12), 10U);
  EXPECT_EQ(lent.SinceWrite(kThat, MonoTime{7}), Duration(2));
  EXPECT_EQ(lent.SinceWrite(kThis, MonoTime{7}), Duration(7));
  lent.NoteWrite(kThis, MonoTime{8});
  EXPECT_EQ(state(kThis, 1, 13), 13U);
  EXPECT_EQ(state(kThis, 2, 14), 14U);  // others may have written under the leases between
  lent.NoteWrite(std::nullopt, MonoTime{9});
  EXPECT_EQ(state(kThis, 2, 15), 15U);
  EXPECT_EQ(lent.SinceWrite(kThis, MonoTime{9}), Duration(0));
  lent.Add(kThis, NodeId(2), MonoTime{20}, {});
  EXPECT_TRUE(lent.IsLent(kThis) && lent.IsLent(std::nullopt) && !lent.IsLent(kThat));
}

TEST(Loans, ManyPartsAreWrittenAsAll) {
  LentReads lent;
  const MonoTime begin = MonoTime{} + 100s;
  for (LentPart part = 1; part <= 1000; ++part) lent.NoteWrite(part, begin + part * 1ms);
  EXPECT_EQ(lent.SinceWrite(1000, begin + 1s), Duration(0));
  EXPECT_LT(lent.SinceWrite(5000, begin + 1s), 1s);  // nobody knows of it any more
  lent.NoteWrite(1, begin + 60s);
  EXPECT_EQ(lent.SinceWrite(1000, begin + 60s), 59s);
}

TEST(Loans, APartIsAnIndex) {
  const std::string table = TablePrefix(DescriptorId(16'384));
  const std::string key = table + "\x01\x01";
  const std::string index = table + "\x01\x02";
  EXPECT_EQ(LentPartOf(key + "a"), LentPartOf(key + "b"));
  EXPECT_NE(LentPartOf(key + "a"), LentPartOf(index + "a"));
  EXPECT_EQ(LentPartOf(key + "a", key + "b"), LentPartOf(key));
  EXPECT_EQ(LentPartOf(key + "a", index + "a"), std::nullopt);
  EXPECT_EQ(LentPartOf(TablePrefix(DescriptorId(99)) + "\x01\x01k"), kNeverLent);
  EXPECT_EQ(LentPartOf("\x01record"), kNeverLent);
  EXPECT_NE(LentPartOf(TablePrefix(DescriptorId(100))), kNeverLent);
  BatchRequest read;
  read.requests = {GetRequest{key + "a"}, GetRequest{key + "b"}};
  EXPECT_EQ(LentPartOf(read), LentPartOf(key));
  read.requests.emplace_back(GetRequest{index + "b"});
  EXPECT_EQ(LentPartOf(read), kNeverLent);
}

TEST(Loans, WhatABorrowerNeeds) {
  constexpr LentPart kPart = 2;
  BorrowedReads borrowed(MonoTime{0});
  const ReadLoan loan{LeaseSequence(4), RaftIndex(10), Timestamp{1000, 0}, 1'000'000};
  EXPECT_FALSE(borrowed.Allows(kPart, {1, 0}, MonoTime{0}, LeaseSequence(4), RaftIndex(10)));
  ASSERT_TRUE(borrowed.Take(kPart, loan, MonoTime{500}));
  const MonoTime in_time{500 + 999'999};
  EXPECT_TRUE(borrowed.Allows(kPart, {1000, 0}, in_time, LeaseSequence(4), RaftIndex(11)));
  EXPECT_FALSE(borrowed.Allows(kPart, {1000, 1}, in_time, LeaseSequence(4), RaftIndex(11)));  // above what may be read
  EXPECT_FALSE(borrowed.Allows(kPart, {1000, 0}, in_time, LeaseSequence(5), RaftIndex(11)));  // another lease
  EXPECT_FALSE(borrowed.Allows(kPart, {1000, 0}, in_time, LeaseSequence(4), RaftIndex(9)));   // not all is applied here
  EXPECT_FALSE(borrowed.Allows(kPart, {1000, 0}, in_time + Duration(1), LeaseSequence(4), RaftIndex(10)));
  // A peer that lends for ever is not believed.
  ReadLoan endless = loan;
  endless.duration_ns = ~uint64_t{0} >> 1;
  ASSERT_TRUE(borrowed.Take(kPart, endless, MonoTime{500}));
  EXPECT_TRUE(borrowed.until() == MonoTime{500} + kLoanMax);
  EXPECT_FALSE(borrowed.Take(kPart, loan, MonoTime{600}));  // shorter than what it has
  EXPECT_FALSE(borrowed.Allows(kPart + 1, {1000, 0}, in_time, LeaseSequence(4), RaftIndex(10)));
  borrowed.GiveBack(MonoTime{700});
  EXPECT_FALSE(borrowed.Take(kPart, endless, MonoTime{700}));
  EXPECT_TRUE(borrowed.Take(kPart, endless, MonoTime{701}));
}

}  // namespace
}  // namespace orrery::kv
