// T36, in virtual time.
#include "sql/session/transaction/outcome_log.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>

#include "orrery/base/ordered_encoding.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

// Two nodes that cannot reach each other. Their time begins 800 million seconds after the year 2000.
struct TwoLogs {
  const runtime::Context& context;
  const MonoTime start = context.runtime().clock().MonoNow();
  const std::unique_ptr<kv::Database> database = kv::MakeFakeDatabase(
      [this] { return (946'684'800s + 800'000'000s + (context.runtime().clock().MonoNow() - start)).count(); });
  const std::unique_ptr<Catalog> catalog = NewCatalog(context, *database, {.node = NodeId(1)});
  const std::shared_ptr<const FunctionCatalog> functions = BuildFunctionCatalog();
  kv::ClusterVersion version{};
  const SqlServices first_node{*database, *catalog, *functions, nullptr, NodeId(1), &version};
  const SqlServices second_node{*database, *catalog, *functions, nullptr, NodeId(2), &version};
  OutcomeLog first{first_node};
  OutcomeLog second{second_node};

  uint64_t Commit() {
    const auto id = *first.Assign(context);
    EXPECT_TRUE(id->Commit(context, *database->Begin({})).ok());
    return id->value();
  }
  TransactionOutcome Find(uint64_t id) { return *second.Find(context, id); }
  KvBlock Records() {
    kv::Batch batch;
    batch.Scan({kv::TablePrefix(DescriptorId(9)), kv::TablePrefix(DescriptorId(10))});
    EXPECT_TRUE(database->Read(context, batch).ok());
    return std::get<kv::ScanResponse>(batch.responses[0]).rows;
  }
};

void WithLogs(const std::function<void(TwoLogs&)>& body) {
  runtime::SimulatorOptions options;
  options.time_max = 100h;
  const Status status = runtime::Simulator(1, options).Run([&](const runtime::Context& context) {
    TwoLogs logs{context};
    body(logs);
    return OkStatus();
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(OutcomeLog, IdsOfOneInstantDiffer) {
  WithLogs([](TwoLogs& logs) {
    std::set<uint64_t> ids;
    for (int i = 0; i < 100; ++i) ids.insert((*(i % 2 == 0 ? logs.first : logs.second).Assign(logs.context))->value());
    EXPECT_EQ(ids.size(), 100u);
    EXPECT_GT(*ids.begin(), uint64_t{800'000'000'000'000 - 1} << 12 | 0xfff) << "an ID of an earlier release";
  });
}

TEST(OutcomeLog, RecordsOnlyAfterTheUpgrade) {
  WithLogs([](TwoLogs& logs) {
    logs.version.Raise(uint32_t(kv::Feature::kTransactionOutcomes) - 1);
    const uint64_t before = logs.Commit();
    EXPECT_EQ(logs.Records().count(), 0u);
    logs.version.Raise(uint32_t(kv::Feature::kTransactionOutcomes));
    const uint64_t after = logs.Commit();
    EXPECT_EQ(logs.Find(before), TransactionOutcome::kForgotten);
    EXPECT_EQ(logs.Find(after), TransactionOutcome::kCommitted);

    // The stored form: docs/formats/catalog.md.
    EXPECT_EQ(after, uint64_t{100'000'000'000'001} << 15 | 1 << 14 | 1);
    std::string key = kv::TablePrefix(DescriptorId(9));
    ordered::AppendUint(key, 5);
    ordered::AppendUint(key, after);
    const KvBlock records = logs.Records();
    auto record = records.Begin();
    ASSERT_TRUE(record.Next());  // the horizon
    ASSERT_TRUE(record.Next());
    EXPECT_EQ(record.key(), key);
    EXPECT_EQ(record.value(), "c");
  });
}

TEST(OutcomeLog, CountsAboveTheTimedIds) {
  WithLogs([](TwoLogs& logs) {
    kv::ClusterVersion unaware;
    for (auto* version : {&logs.version, &unaware}) version->Raise(uint32_t(kv::Feature::kOrderedCounters) - 1);
    const uint64_t timed = logs.Commit();
    logs.version.Raise(uint32_t(kv::Feature::kOrderedCounters));
    const uint64_t counted = logs.Commit();
    EXPECT_GT(counted, timed);
    EXPECT_EQ((*logs.second.Assign(logs.context))->value(), counted + 1);
    const SqlServices third_node{*logs.database, *logs.catalog, *logs.functions, nullptr, NodeId(3), &unaware};
    OutcomeLog third(third_node);
    EXPECT_EQ((*third.Assign(logs.context))->value(), counted + 2);
    EXPECT_EQ(logs.Find(timed), TransactionOutcome::kCommitted);
    EXPECT_EQ(logs.Find(counted), TransactionOutcome::kCommitted);
    EXPECT_EQ(logs.Find(counted + 1), TransactionOutcome::kAborted);
    EXPECT_EQ(logs.second.Find(logs.context, counted + 3).status().sqlstate(), "22023");
  });
}

TEST(OutcomeLog, AReportedAbortPreventsTheCommit) {
  WithLogs([](TwoLogs& logs) {
    logs.version.Raise(kv::kNewestClusterVersion);
    const auto id = *logs.first.Assign(logs.context);
    EXPECT_EQ(logs.Find(id->value()), TransactionOutcome::kAborted);
    EXPECT_EQ(id->Commit(logs.context, *logs.database->Begin({})).sqlstate(), "40001");
  });
}

TEST(OutcomeLog, AnswersForADayAndIsThenErased) {
  WithLogs([](TwoLogs& logs) {
    logs.version.Raise(kv::kNewestClusterVersion);
    const uint64_t committed = logs.Commit();
    const uint64_t aborted = (*logs.first.Assign(logs.context))->value();
    (void)logs.first.Run(logs.context.WithTimeout(24h + 1min));
    EXPECT_EQ(logs.Find(committed), TransactionOutcome::kCommitted);
    EXPECT_EQ(logs.Find(aborted), TransactionOutcome::kAborted);
    const uint64_t recent = logs.Commit();
    (void)logs.first.Run(logs.context.WithTimeout(3h));
    EXPECT_EQ(logs.Find(committed), TransactionOutcome::kForgotten);
    EXPECT_EQ(logs.Find(recent), TransactionOutcome::kCommitted);
    EXPECT_EQ(logs.Records().count(), 4u) << "the horizon, the recent outcome, the counter and one slot";
  });
}

}  // namespace
}  // namespace orrery::sql
