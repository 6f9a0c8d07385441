// The protection of a change feed, over a database in memory. The feed has no tables, so it ends when it first reads.
#include "orrery/feeds/feed_job.h"

#include <gtest/gtest.h>

#include <atomic>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/catalog/catalog.h"
#include "support/fake_kv.h"
#include "support/memory_objects.h"

namespace orrery::feeds {
namespace {

using runtime::Context;

// Two owners run the feed in turn, as if the first had died before it could record the outcome.
Status RunTwice(const Context& context, Duration delay, Code expected) {
  const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
  const auto catalog = sql::NewCatalog(context, *database, {.node = NodeId(1)});
  jobs::Registry registry(context, *database, {.node = NodeId(1)});
  const FeedSpec spec{.sink = {.url = "file:///feed"}, .lag_ns_max = Duration(1h).count()};
  const Timestamp start = database->Now();
  jobs::Record record;
  record.kind = kFeedJobs;
  record.checkpoint = wire::Encode(FeedCheckpoint{start, start});
  RETURN_IF_ERROR(registry.Reserve(context, record));
  RETURN_IF_ERROR(BeginFeedProtection(context, *database, record.id, start));
  RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, delay));
  RETURN_IF_ERROR(
      database->RunTxn(context, "test", [&](kv::Txn& txn) { return registry.Create(context, txn, record); }));
  ASSIGN_OR_RETURN(const auto sink, OpenFeedSink(context.runtime(), spec.sink, nullptr));
  const FeedSources sources{*database, *catalog, 500ms, nullptr};
  RETURN_IF_ERROR(catalog->Start(context));
  for (int owner = 1; owner <= 2; ++owner) {
    jobs::Job job(context, registry, record);
    std::atomic<int64_t> needed_ns = 0;
    const Status status = FeedJob(sources, job, spec, *sink, needed_ns).Run();
    EXPECT_EQ(status.code(), expected) << "owner " << owner << ": " << status.ToString();
  }
  catalog->Stop();
  return OkStatus();
}

TEST(FeedJob, NoOwnerContinuesAfterTheProtectionHasEnded) {
  runtime::Simulator simulator(1, {.time_max = 24h});
  runtime::MemoryObjects objects;
  const Status status = simulator.Run([&](const Context& driver) -> Status {
    runtime::RuntimeWithObjects runtime(driver.runtime(), objects);
    RETURN_IF_ERROR(RunTwice(Context(runtime), 1s, Code::kOk));
    return RunTwice(Context(runtime), 10min, Code::kAborted);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

}  // namespace
}  // namespace orrery::feeds
