// H9: each checker rejects a history that is wrong on purpose, and accepts its correct counterpart.
#include "orrery/checker/judge.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <set>
#include <sstream>
#include <utility>

#include "orrery/workload/rng.h"

namespace orrery::checker {
namespace {

using Operations = std::vector<Operation>;

// All transactions are concurrent, unless At says otherwise.
Operation Txn(std::vector<Step> steps, Outcome outcome = Outcome::kOk) {
  return {.node = 1, .outcome = outcome, .invoked = 1, .completed = 9, .name = "txn", .steps = std::move(steps)};
}
Operation Do(Verb verb, std::vector<int64_t> values, Outcome outcome = Outcome::kOk) {
  return Txn({{verb, 7, std::move(values)}}, outcome);
}
Operation At(int64_t time, Operation operation) {
  operation.invoked = 10 * time;
  operation.completed = 10 * time + 5;
  return operation;
}
Operation Final(Operation operation) {
  operation.name = kAudit;
  return At(1000, std::move(operation));
}
Step A(int64_t key, int64_t element) { return {Verb::kAppend, key, {element}}; }
Step R(int64_t key, std::vector<int64_t> elements) { return {Verb::kReadList, key, std::move(elements)}; }

History HistoryOf(Operations operations, Isolation level = Isolation::kSerializable) {
  return {.workloads = {{"test", level, level}}, .operations = std::move(operations)};
}

// The kinds of anomalies, after a round trip through the file format.
std::string KindsIn(const History& history) {
  std::stringstream file;
  WriteHistory(history, file);
  const Judgement judgement = Judge(*ReadHistory(file));
  std::set<std::string> kinds;
  for (const Anomaly& anomaly : judgement.workloads[0].anomalies) kinds.insert(anomaly.kind);
  EXPECT_EQ(judgement.verdict == Verdict::kFailed, !kinds.empty());
  std::string text;
  for (const std::string& kind : kinds) text += (text.empty() ? "" : ", ") + kind;
  return text;
}
std::string Kinds(const Operations& operations) { return KindsIn(HistoryOf(operations)); }
// At READ COMMITTED, REPEATABLE READ and SERIALIZABLE.
std::string ByLevel(const Operations& operations) {
  return KindsIn(HistoryOf(operations, Isolation::kReadCommitted)) + "|" +
         KindsIn(HistoryOf(operations, Isolation::kRepeatableRead)) + "|" + Kinds(operations);
}

TEST(ListAppend, JudgesByIsolationLevel) {
  EXPECT_EQ(ByLevel({Txn({A(1, 1), A(2, 1)}), Txn({A(1, 2), A(2, 2)}), Txn({R(1, {1, 2}), R(2, {2, 1})})}), "G0|G0|G0");
  EXPECT_EQ(ByLevel({Txn({A(1, 1)}, Outcome::kFailed), Txn({R(1, {1})})}), "G1a|G1a|G1a");
  EXPECT_EQ(ByLevel({Txn({A(1, 1), A(1, 2)}), Txn({R(1, {1})})}), "G1b|G1b|G1b");
  EXPECT_EQ(ByLevel({Txn({A(1, 1), R(2, {1})}), Txn({A(2, 1), R(1, {1})})}), "G1c|G1c|G1c");
  EXPECT_EQ(ByLevel({Txn({A(1, 1), A(2, 1)}), Txn({R(1, {}), R(2, {1})})}), "|G-single|G-single");
  EXPECT_EQ(ByLevel({Txn({A(1, 1)}), Txn({R(1, {}), A(1, 2)}), Txn({R(1, {1, 2})})}), "|G-single|G-single");
  EXPECT_EQ(ByLevel({Txn({A(1, 1)}), Txn({A(2, 1)}), Txn({R(1, {1}), R(2, {})}), Txn({R(1, {}), R(2, {1})})}),
            "|G-nonadjacent|G-nonadjacent");
  EXPECT_EQ(ByLevel({Txn({R(1, {}), A(2, 1)}), Txn({R(2, {}), A(1, 1)})}), "||G2");
}

TEST(StaleReads, AreSnapshotsWithinTheirBounds) {
  const auto kinds = [](std::vector<int64_t> read) {  // five seconds after a commit with the timestamp 100
    return Kinds({At(1, Do(Verb::kStamp, {1, 100})), At(500'000'000, Do(Verb::kSnapshot, std::move(read)))});
  };
  EXPECT_EQ(kinds({0, 99, 0, 9000, 0}), "");
  EXPECT_EQ(kinds({1, 101, 2000, 2000, 101}), "");
  EXPECT_EQ(kinds({0, 101, 0, 9000, 0}), "inconsistent snapshot");
  EXPECT_EQ(kinds({1, 99, 0, 9000, 0}), "inconsistent snapshot");
  EXPECT_EQ(kinds({0, 99, 0, 2000, 0}), "too stale");
  EXPECT_EQ(kinds({1, 101, 9000, 9000, 0}), "too fresh");
  EXPECT_EQ(kinds({0, 99, 0, 9000, 101}), "token ignored");
}

TEST(ListAppend, RejectsImpossibleLists) {
  EXPECT_EQ(Kinds({Txn({R(1, {4})})}), "garbage read");
  EXPECT_EQ(Kinds({Txn({A(1, 1)}), Txn({R(1, {1, 1})})}), "duplicate write");
  EXPECT_EQ(Kinds({Txn({A(1, 1)}), Txn({A(1, 2)}), Txn({R(1, {1, 2})}), Txn({R(1, {2})})}), "incompatible order");
  EXPECT_EQ(Kinds({Txn({A(1, 1), R(1, {})})}), "internal");
  EXPECT_EQ(Kinds({Txn({R(1, {1}), A(1, 1)})}), "internal");
  EXPECT_EQ(Kinds({Txn({A(1, 1)}), Final(Txn({R(1, {})}))}), "lost write");
}

TEST(ListAppend, UnknownOutcomesAreAtomic) {
  const Operation unknown = Txn({A(1, 1), A(2, 1)}, Outcome::kUnknown);
  EXPECT_EQ(Kinds({unknown, Final(Txn({R(1, {}), R(2, {})}))}), "");
  EXPECT_EQ(Kinds({unknown, At(1, Txn({R(1, {})})), Final(Txn({R(1, {1}), R(2, {1})}))}), "");
  EXPECT_EQ(Kinds({unknown, Final(Txn({R(1, {1}), R(2, {})}))}), "G-single");
}

TEST(ListAppend, OnlyBrokenClocksExcuseStaleReads) {
  History history = HistoryOf({Txn({A(1, 1)}), At(1, Txn({R(1, {})})), Final(Txn({R(1, {1})}))});
  history.faults.push_back({.name = "clock", .end = 20});
  EXPECT_EQ(KindsIn(history), "stale read");
  history.faults[0].breaks_clock_bound = true;
  EXPECT_EQ(KindsIn(history), "");
  history.operations[2] = Final(Txn({R(1, {})}));
  EXPECT_EQ(KindsIn(history), "lost write");
}

// Whether some order of the transactions, with the last one last, produces their reads.
bool HasSerialOrder(const Operations& operations) {
  std::vector<size_t> order(operations.size());
  std::iota(order.begin(), order.end(), 0);
  do {
    std::map<int64_t, std::vector<int64_t>> lists;
    bool matches = true;
    for (const size_t i : order) {
      for (const Step& step : operations[i].steps) {
        if (step.verb == Verb::kAppend) lists[step.key].push_back(step.values[0]);
        else matches = matches && lists[step.key] == step.values;
      }
    }
    if (matches) return true;
  } while (std::next_permutation(order.begin(), order.end() - 1));
  return false;
}

TEST(ListAppend, AgreesWithExhaustiveSearch) {
  int serializable = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    workload::Rng rng(seed, "interleaving");
    Operations operations(4, Txn({}));
    std::map<int64_t, std::vector<int64_t>> lists;
    for (int64_t element = 1; element <= 9; ++element) {
      const auto key = int64_t(rng.Below(3));
      const bool appends = rng.Percent(50);
      if (appends) lists[key].push_back(element);
      operations[rng.Below(4)].steps.push_back(appends ? A(key, element) : R(key, lists[key]));
    }
    operations.push_back(Final(Txn({R(0, lists[0]), R(1, lists[1]), R(2, lists[2])})));
    const bool expected = HasSerialOrder(operations);
    serializable += expected;
    ASSERT_EQ(Judge(HistoryOf(operations)).workloads[0].anomalies.empty(), expected) << seed;
  }
  EXPECT_GT(serializable, 100);
  EXPECT_LT(serializable, 900);
}

TEST(Registers, AViolationIsReducedToItsProof) {
  Operations operations;
  for (int64_t value = 1; value <= 20; ++value) {
    operations.push_back(At(2 * value, Do(Verb::kWrite, {value})));
    operations.push_back(At(2 * value + 1, Do(Verb::kRead, {value})));
  }
  EXPECT_EQ(Kinds(operations), "");
  operations[21].steps[0].values = {10};
  ASSERT_EQ(Kinds(operations), "not linearizable");
  EXPECT_EQ(Judge(HistoryOf(operations)).workloads[0].anomalies[0].witnesses.size(), 3u);
  EXPECT_EQ(Kinds({Do(Verb::kCompareAndSet, {0, 1}), Do(Verb::kCompareAndSet, {0, 2})}), "not linearizable");
  EXPECT_EQ(Kinds({Do(Verb::kWrite, {1}, Outcome::kUnknown), At(1, Do(Verb::kRead, {0})), At(2, Do(Verb::kRead, {1}))}),
            "");
}

TEST(Sets, ContainExactlyWhatWasAdded) {
  const Operation add = Do(Verb::kAdd, {1});
  EXPECT_EQ(Kinds({add, Do(Verb::kMembers, {}), Final(Do(Verb::kMembers, {1}))}), "");
  EXPECT_EQ(Kinds({add, Final(Do(Verb::kMembers, {}))}), "lost write");
  EXPECT_EQ(Kinds({add, At(1, Do(Verb::kMembers, {}))}), "stale read");
  EXPECT_EQ(Kinds({add, Do(Verb::kMembers, {1, 1, 2})}), "duplicate write, garbage read");
  EXPECT_EQ(Kinds({Do(Verb::kAdd, {1}, Outcome::kFailed), Do(Verb::kMembers, {1})}), "G1a");
  const Operation unknown = Do(Verb::kAdd, {1}, Outcome::kUnknown);
  EXPECT_EQ(Kinds({unknown, Final(Do(Verb::kMembers, {}))}), "");
  EXPECT_EQ(Kinds({unknown, Do(Verb::kMembers, {1}), Final(Do(Verb::kMembers, {}))}), "lost write");
}

TEST(LongFork, SnapshotsFormAChain) {
  EXPECT_EQ(Kinds({Do(Verb::kFork, {2, 1}), Do(Verb::kFork, {1}), Do(Verb::kFork, {})}), "");
  EXPECT_EQ(Kinds({Do(Verb::kFork, {2, 3}), Do(Verb::kFork, {1})}), "long fork");
}

TEST(Counters, OnlyRise) {
  const Operation first = Do(Verb::kIncrement, {1});
  EXPECT_EQ(Kinds({first, Do(Verb::kCounter, {0}), At(1, Do(Verb::kIncrement, {2}))}), "");
  EXPECT_EQ(Kinds({first, At(1, Do(Verb::kCounter, {0}))}), "not monotonic");
  EXPECT_EQ(Kinds({first, first}), "lost update");
  EXPECT_EQ(Kinds({first, Do(Verb::kCounter, {2})}), "duplicate write");
}

TEST(Constraints, OnlyOneRivalCommits) {
  for (const Outcome rival : {Outcome::kOk, Outcome::kFailed, Outcome::kUnknown}) {
    const bool both = rival == Outcome::kOk;
    EXPECT_EQ(Kinds({Do(Verb::kEnter, {1}), Do(Verb::kEnter, {1}, rival)}), both ? "mutual exclusion" : "");
    EXPECT_EQ(Kinds({Do(Verb::kClaim, {1}), Do(Verb::kClaim, {2}, rival)}), both ? "unique key" : "");
    EXPECT_EQ(Kinds({Do(Verb::kReference, {1}), Do(Verb::kRemove, {}, rival)}), both ? "foreign key" : "");
  }
  EXPECT_EQ(Kinds({Do(Verb::kBalances, {3, 4})}), "");
  EXPECT_EQ(Kinds({Do(Verb::kBalances, {3, 5})}), "wrong total");
}

TEST(Outcomes, AgreeWithTheRows) {
  const Operation lost = Txn({{Verb::kTakeId, 7}, {Verb::kAdd, 7, {7}}}, Outcome::kUnknown);
  const Operation present = Final(Do(Verb::kMembers, {7}));
  const Operation absent = Final(Do(Verb::kMembers, {}));
  EXPECT_EQ(Kinds({lost, Do(Verb::kStatus, {kReportedInProgress}), Do(Verb::kStatus, {kReportedCommitted}), present}),
            "");
  EXPECT_EQ(Kinds({lost, Do(Verb::kStatus, {kReportedAborted}), absent}), "");
  EXPECT_EQ(Kinds({lost, Do(Verb::kStatus, {kReportedAborted}), present}), "wrong outcome");
  EXPECT_EQ(Kinds({lost, Do(Verb::kStatus, {kReportedCommitted}), absent}), "wrong outcome");
  EXPECT_EQ(Kinds({lost, Do(Verb::kStatus, {kReportedNull}), absent}), "wrong outcome");
  EXPECT_EQ(Kinds({lost, Final(Do(Verb::kStatus, {kReportedInProgress})), absent}), "wrong outcome");
  EXPECT_EQ(Kinds({lost, lost, absent}), "duplicate transaction ID");
}

TEST(Judge, ReportsViolationsErrorsAndMinorityWrites) {
  EXPECT_EQ(Kinds({{.violation = "stock is negative"}}), "invariant");
  EXPECT_EQ(Kinds({{.outcome = Outcome::kFailed, .error = "XX000 internal"}}), "unexpected error");
  EXPECT_EQ(Kinds({{.outcome = Outcome::kFailed, .error = "40001 conflict"}}), "");
  History history = HistoryOf({Do(Verb::kAdd, {1})});
  history.faults.push_back({.end = 20, .isolated_node = 2});
  EXPECT_EQ(KindsIn(history), "");
  history.faults[0].isolated_node = 1;
  EXPECT_EQ(KindsIn(history), "minority write");
}

TEST(JudgeTest, ReadCommittedNeedsNoRetryInTheMajority) {
  History history = HistoryOf({{.node = 1, .outcome = Outcome::kFailed, .error = "40001 a lock was lost"}});
  history.lists_all_faults = true;
  EXPECT_EQ(KindsIn(history), "");
  history.workloads[0].isolation = Isolation::kReadCommitted;
  EXPECT_EQ(KindsIn(history), "error in the majority");
  history.faults.push_back({.bystanders = {2, 3}, .recovered = 20});
  EXPECT_EQ(KindsIn(history), "");
  history.faults[0].bystanders = {1, 3};
  EXPECT_EQ(KindsIn(history), "error in the majority");
  EXPECT_EQ(Judge(history).no_retries.errors, 1);
}

TEST(Judge, ARunThatProvesNothingIsInconclusive) {
  const auto verdict_after = [](void (*change)(History&)) {
    History history = HistoryOf(Operations(kCommittedMin, Txn({})));
    history.operations.push_back(Final(Txn({})));
    change(history);
    return NameOf(Judge(history).verdict);
  };
  EXPECT_EQ(verdict_after([](History&) {}), "passed");
  EXPECT_EQ(verdict_after([](History& h) { h.operations[0].outcome = Outcome::kUnknown; }), "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.operations.pop_back(); }), "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.operations.push_back(Txn({A(1, 1)}, Outcome::kFailed)); }),
            "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.faults.push_back({.name = "pause"}); }), "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.workloads[0].not_run = "0A000"; }), "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.incomplete = "interrupted"; }), "inconclusive");
  EXPECT_EQ(verdict_after([](History& h) { h.failures = {"a node crashed"}; }), "failed");
}

TEST(HistoryFile, RejectsMalformedLines) {
  const std::string head = R"({"type":"workload","name":"w","isolation":"serializable","expected":"serializable"})";
  const std::string ok = R"({"type":"ok","process":0,"f":"txn","invoked":1,)";
  for (const std::string& line : std::vector<std::string>{
           "{", "[]", R"({"type":"other"})", ok + R"("time":2,"workload":1,"value":[]})",
           ok + R"("time":0,"workload":0,"value":[]})", ok + R"("time":2,"workload":0,"value":[["append",1,null]]})"}) {
    std::istringstream file(head + "\n" + line);
    EXPECT_TRUE(ReadHistory(file).status().message().starts_with("line 2")) << line;
  }
  std::istringstream truncated(head);
  EXPECT_NE(ReadHistory(truncated)->incomplete, "");
}

}  // namespace
}  // namespace orrery::checker
