// Conflicts of transactions as one store sees them: newer versions, uncertainty, queues of locks.
#include <gtest/gtest.h>

#include "unit/kv_store/cluster.h"

namespace orrery::kv {
namespace {

using runtime::Context;

BatchRequest InTxn(const Transaction& txn, std::vector<Request> requests) {
  BatchRequest batch;
  batch.header.txn = txn;
  batch.requests = std::move(requests);
  return batch;
}

const TxnRetryError* RetryOf(const BatchResponse& response) {
  return response.error ? std::get_if<TxnRetryError>(&response.error->detail) : nullptr;
}

// Now, not when it began.
Status Commit(Cluster& cluster, const Context& context, Transaction txn, const std::vector<std::string>& keys) {
  txn.meta.write_ts.Forward({context.runtime().clock().WallNowNs(), 0});
  EndTxnRequest end;
  for (const std::string& key : keys) end.lock_spans.push_back({key, ""});
  txn.meta.sequence += 10;
  const BatchResponse response = cluster.Send(context, InTxn(txn, {end}));
  return response.error ? ToStatus(*response.error) : OkStatus();
}

// Not over the wire, where an answer takes its time and may be lost.
BatchResponse SendToStore(Cluster& cluster, const Context& context, BatchRequest batch) {
  for (const auto& range : cluster.store(NodeId(1))->ListRanges()) {
    if (!range.descriptor.ContainsKey("\x10k")) continue;
    batch.header.range = range.descriptor.range;
    batch.header.generation = range.descriptor.generation;
  }
  return cluster.store(NodeId(1))->Send(context, batch);
}

const GetRequest kLockK{"\x10k", LockStrength::kExclusive, LockDurability::kReplicated};

// The intent of a write that was rolled back is no conflict for its own transaction.
TEST(Conflicts, AnInsertionOverItsOwnIntentFindsTheNewerRow) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10m", "up"));
    Transaction txn = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    txn.uncertainty_limit = txn.read_ts;
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "new"));
    Transaction later = txn;
    later.read_ts = later.meta.write_ts = later.uncertainty_limit = cluster.NewTxn("\x10k").read_ts;
    later.meta.sequence = 1;
    CLUSTER_CHECK(!cluster.Send(context, InTxn(later, {PutRequest{"\x10k", "undone"}})).error);
    txn.meta.sequence = 2;
    txn.ignored.push_back({1, 1});
    const BatchResponse response = cluster.Send(context, InTxn(txn, {ConditionalPutRequest{"\x10k", "mine"}}));
    CLUSTER_CHECK(response.error && std::holds_alternative<ConditionFailedError>(response.error->detail));
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// B35: what another transaction commits on a node after a reader has read that node's clock is no uncertainty.
TEST(Conflicts, CommitsAfterTheNodesClockWasReadAreNotUncertain) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
    RETURN_IF_ERROR(cluster.Put(context, "\x10m", "old"));
    Transaction here = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    here.gateway = NodeId(1);
    here.started = here.read_ts;
    Transaction elsewhere = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    elsewhere.gateway = NodeId(7);
    Transaction late = elsewhere;
    auto response = cluster.Send(context, InTxn(elsewhere, {GetRequest{"\x10m"}}));
    CLUSTER_CHECK(!response.error && response.txn->observed.size() == 1);
    elsewhere = *response.txn;
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "new"));
    for (const Transaction& reader : {here, elsewhere}) {
      response = cluster.Send(context, InTxn(reader, {GetRequest{"\x10k"}, ScanRequest{Span{"\x10k", "\x10l"}}}));
      if (response.error) return ToStatus(*response.error);
      CLUSTER_CHECK(std::get<GetResponse>(response.responses[0]).value == "old");
      auto row = std::get<ScanResponse>(response.responses[1]).rows.Begin();
      CLUSTER_CHECK(row.Next() && row.value() == "old");
    }
    // Who comes to the node only now cannot know.
    response = cluster.Send(context, InTxn(late, {GetRequest{"\x10k"}}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kUncertainty);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// B35, cockroach#36431: an intent below the reading, whose transaction commits above it, may have been
// acknowledged before the reader began.
TEST(Conflicts, AMovedIntentStaysUncertain) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
    Transaction writer = cluster.NewTxn("\x10k", 0);
    auto response = cluster.Send(context, InTxn(writer, {PutRequest{"\x10k", "new"}}));
    if (response.error) return ToStatus(*response.error);
    writer = *response.txn;
    Transaction reader = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    reader.gateway = NodeId(1);
    reader.started = reader.read_ts;
    writer.meta.write_ts.wall_ns = reader.read_ts.wall_ns + 100'000'000;  // by another range, with a clock ahead
    RETURN_IF_ERROR(Commit(cluster, context, writer, {"\x10k"}));
    response = cluster.Send(context, InTxn(reader, {GetRequest{"\x10k"}}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kUncertainty);
    response = cluster.Send(context, InTxn(reader, {ScanRequest{Span{"\x10k", "\x10l"}}}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kUncertainty);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T11: what is pending when it is met was not committed when the reader began.
TEST(Conflicts, APendingIntentIsNoUncertainty) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
    Transaction reader = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    reader.gateway = NodeId(7);  // has read no clock of this node
    Transaction writer = cluster.NewTxn("\x10k", 0);
    auto response = cluster.Send(context, InTxn(writer, {PutRequest{"\x10k", "new"}}));
    if (response.error) return ToStatus(*response.error);
    writer = *response.txn;
    response = cluster.Send(context, InTxn(reader, {GetRequest{"\x10k"}, ScanRequest{Span{"\x10k", "\x10l"}}}));
    if (response.error) return ToStatus(*response.error);
    CLUSTER_CHECK(std::get<GetResponse>(response.responses[0]).value == "old");
    RETURN_IF_ERROR(Commit(cluster, context, writer, {"\x10k"}));
    response = cluster.Send(context, InTxn(reader, {GetRequest{"\x10k"}}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kUncertainty);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A statement that has read nothing yet reads later instead of coming back, and keeps its place in the queue.
TEST(Conflicts, AWaiterReadsLaterAndInTurn) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "0"));
    Transaction holder = cluster.NewTxn("\x10k", 0);
    auto locked = cluster.Send(context, InTxn(holder, {kLockK, PutRequest{"\x10k", "holder"}}));
    if (locked.error) return ToStatus(*locked.error);
    std::string order;
    runtime::TaskGroup group(context, "waiters");
    for (int i = 0; i < 5; ++i) {
      group.Spawn({.name = "waiter"}, [&, i](const Context& c) -> Status {
        Transaction txn = cluster.NewTxn("\x10k", 0);
        RETURN_IF_ERROR(c.runtime().scheduler().SleepFor(c, 20ms * (i + 1)));
        BatchRequest batch = InTxn(txn, {kLockK});
        batch.header.can_forward_read = 1;
        auto response = cluster.Send(c, batch);
        if (response.error) return ToStatus(*response.error);
        CLUSTER_CHECK(response.txn->read_ts > txn.read_ts);
        txn = *response.txn;
        order += std::get<GetResponse>(response.responses[0]).value.value_or("-") + " ";
        txn.meta.sequence += 5;
        response = cluster.Send(c, InTxn(txn, {PutRequest{"\x10k", std::to_string(i)}}));
        if (response.error) return ToStatus(*response.error);
        return Commit(cluster, c, *response.txn, {"\x10k"});
      });
    }
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 700ms));
    const MonoTime begin = context.runtime().clock().MonoNow();
    RETURN_IF_ERROR(Commit(cluster, context, *locked.txn, {"\x10k"}));
    RETURN_IF_ERROR(group.Join());
    CLUSTER_CHECK(order == "holder 0 1 2 3 ");
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 500ms);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T24: under READ COMMITTED a statement that has read already takes the newest version of what it locks, writes above
// it, and notices a version that is newer than what it has seen.
TEST(Conflicts, ReadCommittedLocksTheNewestVersion) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
    Transaction txn = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kReadCommitted));
    Transaction strict = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kRepeatableRead));
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "new"));
    const GetRequest lock{"\x10k", LockStrength::kExclusive, LockDurability::kUnreplicated};
    auto response = cluster.Send(context, InTxn(strict, {lock}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kWriteTooOld);
    response = cluster.Send(context, InTxn(txn, {lock}));
    if (response.error) return ToStatus(*response.error);
    const auto seen = std::get<GetResponse>(response.responses[0]);
    CLUSTER_CHECK(seen.value == "new" && seen.newer > txn.read_ts);
    CLUSTER_CHECK(response.txn->read_ts == txn.read_ts && response.txn->meta.write_ts > seen.newer);
    txn = *response.txn;
    txn.meta.sequence = 5;
    response = cluster.Send(context, InTxn(txn, {PutRequest{"\x10k", "lost"}}));
    CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kWriteTooOld);
    txn.meta.sequence = 6;
    response = cluster.Send(context, InTxn(txn, {PutRequest{.key = "\x10k", .value = "newest", .seen = seen.newer}}));
    if (response.error) return ToStatus(*response.error);
    // A condition is about the newest value, too.
    RETURN_IF_ERROR(cluster.Put(context, "\x10m", "1"));
    txn = *response.txn;
    txn.meta.sequence = 7;
    response = cluster.Send(context, InTxn(txn, {ConditionalPutRequest{"\x10m", "2", "1"}}));
    if (response.error) return ToStatus(*response.error);
    return Commit(cluster, context, *response.txn, {"\x10k", "\x10m"});
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// T24: a row that has gone meanwhile counts, too: what follows from that must not be older than the deletion.
TEST(Conflicts, ReadCommittedCommitsAboveADeletionThatItHasMet) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (const bool skips : {false, true}) {
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
      const Transaction txn = cluster.NewTxn("\x10k", uint8_t(IsolationLevel::kReadCommitted));
      BatchRequest deletion;
      deletion.requests = {DeleteRequest{"\x10k"}};
      auto response = cluster.Send(context, deletion);
      if (response.error) return ToStatus(*response.error);
      BatchRequest look = InTxn(txn, {GetRequest{"\x10k", LockStrength::kKeyShared, LockDurability::kUnreplicated}});
      if (skips) look.header.wait = WaitPolicy::kSkip;
      response = cluster.Send(context, look);
      if (response.error) return ToStatus(*response.error);
      const auto seen = std::get<GetResponse>(response.responses[0]);
      CLUSTER_CHECK(!seen.value && seen.newer > txn.read_ts);
      CLUSTER_CHECK(response.txn->meta.write_ts > seen.newer);
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// SKIP LOCKED leaves out what a transaction at work holds, at once and whatever the lock's kind; not what a finished
// one has left behind.
TEST(Conflicts, SkipLockedAsksWhoIsAtWork) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    const std::vector<std::string> keys = {"\x10k1", "\x10k2", "\x10k3", "\x10k4"};
    for (const std::string& key : keys) RETURN_IF_ERROR(cluster.Put(context, key, "old"));
    CLUSTER_CHECK(!cluster.Send(context, {{}, {AdminSplitRequest{"\x11"}}}).error);
    RETURN_IF_ERROR(cluster.Put(context, "\x10z", "0"));
    const auto locked = [&](const std::string& key, LockDurability durability) {
      const GetRequest lock{key, LockStrength::kExclusive, durability};
      return cluster.Send(context, InTxn(cluster.NewTxn(key, 0), {lock}));
    };
    const auto in_memory = locked(keys[0], LockDurability::kUnreplicated);
    const auto on_disk = locked(keys[1], LockDurability::kReplicated);
    const std::vector<Request> puts = {PutRequest{"\x10z", "1"}, PutRequest{keys[2], "new"}};
    auto done = cluster.Send(context, InTxn(cluster.NewTxn("\x10z", 0), puts));
    CLUSTER_CHECK(!in_memory.error && !on_disk.error && !done.error);
    done.txn->meta.sequence += 5;
    // The span on another range keeps the record.
    const EndTxnRequest end{.lock_spans = {{"\x10z", ""}, {"\x11z", ""}}};
    const auto ended = cluster.Send(context, InTxn(*done.txn, {end}));
    CLUSTER_CHECK(!ended.error);  // and nobody has resolved the intent on k3

    const MonoTime begin = context.runtime().clock().MonoNow();
    std::vector<Request> wanted;
    for (const std::string& key : keys) {
      wanted.push_back(GetRequest{key, LockStrength::kExclusive, LockDurability::kReplicated});
    }
    BatchRequest batch = InTxn(cluster.NewTxn(keys[3], 0), std::move(wanted));
    batch.header.wait = WaitPolicy::kSkip;
    batch.header.can_forward_read = 1;
    const auto response = cluster.Send(context, batch);
    if (response.error) return ToStatus(*response.error);
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 40ms);  // less than anybody waits before it pushes
    std::string seen;
    for (const Response& r : response.responses) seen += std::get<GetResponse>(r).value.value_or("-") + " ";
    CLUSTER_CHECK(seen == "- - new old ");
    RETURN_IF_ERROR(Commit(cluster, context, *in_memory.txn, {keys[0]}));
    RETURN_IF_ERROR(Commit(cluster, context, *on_disk.txn, {keys[1]}));
    return Commit(cluster, context, *response.txn, {keys[2], keys[3]});
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// The next job of a queue: one request passes by what others hold, and sends none to ask for each of them.
TEST(Conflicts, TheFirstFreeOfManyKeysAreLocked) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    std::vector<std::string> keys;
    for (int i = 0; i < 40; ++i) keys.push_back("\x10k" + std::to_string(100 + i));
    for (const std::string& key : keys) RETURN_IF_ERROR(cluster.Put(context, key, "job"));
    // The numbers of the keys that were locked.
    const auto take = [&](const Transaction& txn, size_t from, uint64_t wanted = 1) {
      BatchRequest batch = InTxn(txn, {});
      for (size_t i = from; i < keys.size(); ++i) {
        batch.requests.emplace_back(GetRequest{keys[i], LockStrength::kExclusive, LockDurability::kUnreplicated});
      }
      batch.header.wait = WaitPolicy::kSkip;
      batch.header.max_keys = wanted;
      const BatchResponse response = cluster.Send(context, batch);
      std::vector<size_t> taken;
      for (size_t i = 0; i < response.responses.size(); ++i) {
        if (std::get<GetResponse>(response.responses[i]).value) taken.push_back(from + i);
      }
      return response.error || response.responses.size() != keys.size() - from ? std::vector<size_t>{999} : taken;
    };
    using Numbers = std::vector<size_t>;
    std::vector<Transaction> workers;
    const uint64_t sent = cluster.sent_by_stores();
    for (size_t i = 0; i < 30; ++i) {
      workers.push_back(cluster.NewTxn(keys[0], 0));
      CLUSTER_CHECK(take(workers.back(), 0) == Numbers{i});
    }
    CLUSTER_CHECK(cluster.sent_by_stores() == sent);
    // Nothing but the one key was locked; and who gives his back gives it to the next.
    CLUSTER_CHECK(take(cluster.NewTxn(keys[0], 0), 31) == Numbers{31});
    RETURN_IF_ERROR(Commit(cluster, context, workers[7], {keys[7]}));
    CLUSTER_CHECK((take(cluster.NewTxn(keys[0], 0), 0, 2) == Numbers{7, 30}));
    // On disk, too, and what has no value is not locked.
    const GetRequest lock{keys[32], LockStrength::kExclusive, LockDurability::kReplicated};
    CLUSTER_CHECK(!cluster.Send(context, InTxn(cluster.NewTxn(keys[32], 0), {lock})).error);
    BatchRequest deletion;
    deletion.requests.emplace_back(DeleteRequest{keys[33]});
    CLUSTER_CHECK(!cluster.Send(context, deletion).error);
    CLUSTER_CHECK(take(cluster.NewTxn(keys[0], 0), 31) == Numbers{34});
    const MonoTime begin = context.runtime().clock().MonoNow();
    RETURN_IF_ERROR(cluster.Put(context, keys[33], "another job"));
    CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 40ms);
    CLUSTER_CHECK((take(cluster.NewTxn(keys[0], 0), 34, 9) == Numbers{35, 36, 37, 38, 39}));
    CLUSTER_CHECK(take(cluster.NewTxn(keys[0], 0), 34).empty());
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A worker has locked a row in memory that turned out to be done: its commit is one of one phase all the same. Not so if the
// lock is on disk.
TEST(Conflicts, LocksInMemoryGoWithACommitInOnePhase) {
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    for (const char* key : {"\x10k1", "\x10k2"}) RETURN_IF_ERROR(cluster.Put(context, key, "job"));
    for (const auto durability : {LockDurability::kUnreplicated, LockDurability::kReplicated}) {
      Transaction txn = cluster.NewTxn("\x10k1", 0);
      const GetRequest lock{"\x10k1", LockStrength::kExclusive, durability};
      BatchResponse response = cluster.Send(context, InTxn(txn, {lock}));
      if (response.error) return ToStatus(*response.error);
      txn = *response.txn;
      txn.meta.sequence += 5;
      const EndTxnRequest end{.lock_spans = {{"\x10k1", ""}, {"\x10k2", ""}}};
      response = cluster.Send(context, InTxn(txn, {PutRequest{"\x10k2", "done"}, end}));
      if (response.error) return ToStatus(*response.error);
      const bool in_memory = durability == LockDurability::kUnreplicated;
      CLUSTER_CHECK(std::get<EndTxnResponse>(response.responses[1]).one_phase == (in_memory ? 1 : 0));
      const MonoTime begin = context.runtime().clock().MonoNow();
      RETURN_IF_ERROR(cluster.Put(context, "\x10k1", "free"));
      CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 40ms);
    }
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// C claims k while it waits for j; A pushes C. When C comes back for k (its statement starts anew), it waits for A:
// no deadlock, as A waits for nobody any more.
TEST(Conflicts, AClaimThatEndedIsNoDeadlock) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Cluster cluster({.seed = seed});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      const GetRequest lock_j{"\x10j", LockStrength::kExclusive, LockDurability::kReplicated};
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "0"));
      Transaction on_k = cluster.NewTxn("\x10k", 0);
      Transaction on_j = cluster.NewTxn("\x10j", 0);
      auto k = cluster.Send(context, InTxn(on_k, {kLockK, PutRequest{"\x10k", "1"}}));
      auto j = cluster.Send(context, InTxn(on_j, {lock_j}));
      CLUSTER_CHECK(!k.error && !j.error);
      runtime::TaskGroup group(context, "waiters");
      const MonoTime begin = context.runtime().clock().MonoNow();
      group.Spawn({.name = "C"}, [&](const Context& c) -> Status {
        Transaction txn = cluster.NewTxn("\x10y", uint8_t(IsolationLevel::kRepeatableRead));
        auto response = cluster.Send(c, InTxn(txn, {kLockK, lock_j}));
        CLUSTER_CHECK(RetryOf(response) && RetryOf(response)->reason == RetryReason::kWriteTooOld);
        txn.read_ts.Forward(RetryOf(response)->retry_ts);
        txn.read_ts.wall_ns += 100'000'000;
        txn.meta.write_ts.Forward(txn.read_ts);
        txn.meta.sequence = 20;
        response = cluster.Send(c, InTxn(txn, {kLockK}));
        if (response.error) return ToStatus(*response.error);
        return Commit(cluster, c, *response.txn, {"\x10k"});
      });
      group.Spawn({.name = "A"}, [&](const Context& c) -> Status {
        RETURN_IF_ERROR(c.runtime().scheduler().SleepFor(c, 20ms));
        Transaction txn = cluster.NewTxn("\x10z", 0);
        BatchRequest batch = InTxn(txn, {kLockK});
        batch.header.can_forward_read = 1;
        const auto response = cluster.Send(c, batch);
        if (response.error) return ToStatus(*response.error);
        return Commit(cluster, c, *response.txn, {"\x10k"});
      });
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 60ms));
      RETURN_IF_ERROR(Commit(cluster, context, *k.txn, {"\x10k"}));
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 150ms));
      RETURN_IF_ERROR(Commit(cluster, context, *j.txn, {"\x10j"}));
      RETURN_IF_ERROR(group.Join());
      CLUSTER_CHECK(context.runtime().clock().MonoNow() - begin < 600ms);
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
  }
}

// Out of time while it waits for a lock: the request has certainly done nothing, whatever became of its push, so SQL may
// say 55P03 and not "unknown".
TEST(Conflicts, TimeThatRunsOutInAQueueIsNoAmbiguity) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Cluster cluster({.seed = seed});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "0"));
      auto locked = cluster.Send(context, InTxn(cluster.NewTxn("\x10k", 0), {kLockK, PutRequest{"\x10k", "1"}}));
      if (locked.error) return ToStatus(*locked.error);
      for (const Duration patience : {1ms, 49ms, 51ms, 60ms, 300ms}) {
        const auto late =
            SendToStore(cluster, context.WithTimeout(patience), InTxn(cluster.NewTxn("\x10k", 0), {kLockK}));
        if (!late.error) return InternalError("got the lock");
        const Status said = ToStatus(*late.error);
        if (said.code() != Code::kDeadlineExceeded) return said.Annotate("after " + std::to_string(patience.count()));
      }
      return Commit(cluster, context, *locked.txn, {"\x10k"});
    });
    EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
  }
}

// T11, G1: outside transactions the leaseholder chooses the timestamp. A transaction that has committed elsewhere, by a
// clock ahead of this one, was acknowledged before the reader began: its intent here may be resolved, to above the
// timestamp chosen, between the choice and the look.
TEST(Conflicts, ReadsOutsideTransactionsMissNoCommitOfAClockAhead) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Cluster cluster({.seed = seed});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
      Transaction writer = cluster.NewTxn("\x10k", 0);
      const auto written = cluster.Send(context, InTxn(writer, {PutRequest{"\x10k", "new"}}));
      if (written.error) return ToStatus(*written.error);
      BatchRequest resolve;
      ResolveIntentRequest committed{.span = {"\x10k", ""}, .txn = written.txn->meta, .status = TxnStatus::kCommitted};
      committed.txn.write_ts.wall_ns += 200'000'000;
      resolve.header.now = committed.txn.write_ts;
      resolve.requests = {committed};
      BatchRequest read;
      read.requests = {GetRequest{"\x10k"}};
      if (seed % 2 == 0) read.requests.push_back(ScanRequest{Span{"\x10k", "\x10l"}});  // no short cut
      runtime::TaskGroup group(context, "acknowledged");
      const auto spawn = [&](const BatchRequest& batch, bool reads) {
        const Duration after(int64_t(context.runtime().random().Next() % 20'000));
        group.Spawn({.name = "request"}, [&cluster, batch, reads, after](const Context& c) -> Status {
          RETURN_IF_ERROR(c.runtime().scheduler().SleepFor(c, after));
          const auto response = SendToStore(cluster, c, batch);
          if (response.error) return ToStatus(*response.error);
          if (reads) CLUSTER_CHECK(std::get<GetResponse>(response.responses[0]).value == "new");
          return OkStatus();
        });
      };
      spawn(resolve, false);
      for (int i = 0; i < 6; ++i) spawn(read, true);
      return group.Join();
    });
    EXPECT_TRUE(status.ok()) << "seed " << seed << ": " << status.ToString();
  }
}

// A batch that meets one lock of a finished transaction meets its others next: they are resolved together, and nobody
// else's.
TEST(Conflicts, LocksOfAFinishedTransactionAreResolvedOverTheWholeRequest) {
  Cluster cluster({});
  const auto key = [](int i) { return "\x10k" + std::to_string(100 + i); };
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, key(0), "old"));
    std::vector<Request> puts, reads;
    for (int i = 0; i < 60; ++i) {
      puts.push_back(PutRequest{key(i), "new"});
      if (i >= 5 && i < 50) reads.push_back(GetRequest{key(i)});
    }
    auto written = SendToStore(cluster, context, InTxn(cluster.NewTxn(key(0), 0), std::move(puts)));
    if (written.error) return ToStatus(*written.error);
    const auto other = SendToStore(cluster, context, InTxn(cluster.NewTxn("\x10k120x", 0), {PutRequest{"\x10k120x", "1"}}));
    if (other.error) return ToStatus(*other.error);
    written.txn->meta.sequence += 100;
    RETURN_IF_ERROR(Commit(cluster, context, *written.txn, {key(0), "\x10z"}));  // resolves the first, leaves a record
    const auto commands = [&] { return cluster.store(NodeId(1))->GetMetrics().commands_applied; };

    const uint64_t before = commands();
    Transaction reader = cluster.NewTxn(key(0), 0);
    reader.read_ts.wall_ns += 400'000'000;
    reader.meta.write_ts = reader.read_ts;
    const auto read = SendToStore(cluster, context, InTxn(reader, std::move(reads)));
    if (read.error) return ToStatus(*read.error);
    for (const Response& response : read.responses) CLUSTER_CHECK(std::get<GetResponse>(response).value == "new");
    CLUSTER_CHECK(commands() - before < 5);  // not one a key

    // What lies beyond the request's keys waits for whoever comes there.
    const uint64_t then = commands();
    for (const int i : {4, 50}) {
      const auto single = SendToStore(cluster, context, InTxn(reader, {GetRequest{key(i)}}));
      CLUSTER_CHECK(!single.error && std::get<GetResponse>(single.responses[0]).value == "new");
    }
    CLUSTER_CHECK(commands() - then >= 2);
    return Commit(cluster, context, *other.txn, {"\x10k120x"});  // its intent still stands
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A scan over what a large update has left behind, or is still writing, does not look again for each few locks.
TEST(Conflicts, AScanResolvesTheLocksAheadOfIt) {
  constexpr int kRows = 3000;
  const auto key = [](int i) { return "\x10k" + std::to_string(10'000 + i); };
  Cluster cluster({});
  const Status status = cluster.Run([&](const Context& context) -> Status {
    RETURN_IF_ERROR(cluster.Put(context, "\x10k", "1"));  // once there is a leaseholder
    const auto write = [&](const std::string& value) {
      std::vector<Request> puts;
      for (int i = 0; i < kRows; ++i) puts.push_back(PutRequest{key(i), value});
      return SendToStore(cluster, context, InTxn(cluster.NewTxn(key(0), 0), std::move(puts)));
    };
    const auto scan = [&](const std::string& wanted) {
      Transaction reader = cluster.NewTxn(key(0), 0);
      reader.read_ts.wall_ns += 200'000'000;  // twice that is within the clocks' offset
      reader.meta.write_ts = reader.read_ts;
      const uint64_t before = cluster.store(NodeId(1))->GetMetrics().commands_applied;
      const auto read = SendToStore(cluster, context, InTxn(reader, {ScanRequest{.span = {key(0), "\x10z"}}}));
      if (read.error) return ToStatus(*read.error);
      int found = 0;
      for (auto row = std::get<ScanResponse>(read.responses[0]).rows.Begin(); row.Next();) found += row.value() == wanted;
      CLUSTER_CHECK(found == kRows);
      CLUSTER_CHECK(cluster.store(NodeId(1))->GetMetrics().commands_applied - before < 5);
      return OkStatus();
    };
    const auto first = write("old");
    if (first.error) return ToStatus(*first.error);
    RETURN_IF_ERROR(Commit(cluster, context, *first.txn, {key(0), "\x10z"}));  // leaves all others
    RETURN_IF_ERROR(scan("old"));
    const auto second = write("new");
    if (second.error) return ToStatus(*second.error);
    return scan("old");  // pushes it away
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

// A foreign key's check and an update of other columns pass each other, whichever comes first; a deletion passes
// neither.
TEST(Conflicts, KeyShareGoesWithAWriteThatKeepsTheKey) {
  for (const LockDurability durability : {LockDurability::kUnreplicated, LockDurability::kReplicated}) {
    Cluster cluster({});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "old"));
      const auto waits = [&] { return cluster.store(NodeId(1))->GetMetrics().lock_waits; };
      const auto failing = [&](LockStrength lock) {
        BatchRequest batch = InTxn(cluster.NewTxn("\x10k", 0), {GetRequest{"\x10k", lock, durability}});
        batch.header.wait = WaitPolicy::kError;
        const BatchResponse response = cluster.Send(context, batch);
        return response.error && std::holds_alternative<LockConflictError>(response.error->detail);
      };
      const GetRequest key_share{"\x10k", LockStrength::kKeyShared, durability};
      Transaction first = cluster.NewTxn("\x10k", 0);
      BatchResponse response = cluster.Send(context, InTxn(first, {key_share}));
      if (response.error) return ToStatus(*response.error);
      CLUSTER_CHECK(failing(LockStrength::kExclusive));

      const uint64_t before = waits();
      Transaction writer = cluster.NewTxn("\x10k", 0);
      response = cluster.Send(context, InTxn(writer, {GetRequest{"\x10k", LockStrength::kNoKeyExclusive, durability},
                                                      PutRequest{"\x10k", "new", KeyColumns::kKept}}));
      if (response.error) return ToStatus(*response.error);
      CLUSTER_CHECK(waits() == before);
      CLUSTER_CHECK(failing(LockStrength::kShared) && failing(LockStrength::kNoKeyExclusive));

      response = cluster.Send(context, InTxn(cluster.NewTxn("\x10k", 0), {key_share}));  // the write is still open
      if (response.error) return ToStatus(*response.error);
      CLUSTER_CHECK(std::get<GetResponse>(response.responses[0]).value == "old");
      return OkStatus();
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
}

// What pg_locks shows: locks in memory, those on disk, and who waits.
TEST(Conflicts, LocksAndWaitersAreListed) {
  for (const LockDurability durability : {LockDurability::kUnreplicated, LockDurability::kReplicated}) {
    Cluster cluster({});
    const Status status = cluster.Run([&](const Context& context) -> Status {
      RETURN_IF_ERROR(cluster.Put(context, "\x10k", "1"));
      const Transaction holder = cluster.NewTxn("\x10k", 0);
      const Transaction waiter = cluster.NewTxn("\x10k", 0);
      const BatchResponse locked =
          cluster.Send(context, InTxn(holder, {GetRequest{"\x10k", LockStrength::kShared, durability}}));
      if (locked.error) return ToStatus(*locked.error);
      runtime::TaskGroup group(context, "waiter");
      group.Spawn({.name = "waiter"}, [&](const Context& c) -> Status {
        (void)cluster.Send(c, InTxn(waiter, {GetRequest{"\x10k", LockStrength::kNoKeyExclusive, durability}}));
        return OkStatus();
      });
      std::vector<LockReport> locks;
      CLUSTER_CHECK(cluster.Eventually(context, 10s, [&] {
        locks = cluster.store(NodeId(1))->ListLocks(100).locks;
        return locks.size() == 2;
      }));
      const size_t held = locks[0].granted != 0 ? 0 : 1;
      CLUSTER_CHECK(locks[held].txn.id == holder.meta.id && locks[held].strength == LockStrength::kShared);
      CLUSTER_CHECK(locks[held].granted == 1 && locks[held].durability == durability && locks[held].key == "\x10k");
      CLUSTER_CHECK(locks[1 - held].txn.id == waiter.meta.id && locks[1 - held].granted == 0);
      CLUSTER_CHECK(locks[1 - held].strength == LockStrength::kNoKeyExclusive);
      CLUSTER_CHECK(cluster.store(NodeId(1))->ListLocks(1).locks.size() == 1);
      group.Cancel();
      return group.Join();
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
}

}  // namespace
}  // namespace orrery::kv
