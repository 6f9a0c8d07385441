// The automatic ANALYZE, under the simulator so that a table can take minutes.
#include "sql/session/stats/statistics_keeper.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/runtime/scheduler.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

// Tables are analyzed in the order of their creation. Only the first is large enough for ANALYZE to list its ranges.
constexpr std::string_view kOwnedTables = R"(
    CREATE USER ann; CREATE USER bob;
    CREATE TABLE t1 (n int); CREATE TABLE t2 (n int); CREATE TABLE t3 (n int);
    ALTER TABLE t1 OWNER TO ann; ALTER TABLE t2 OWNER TO ann; ALTER TABLE t3 OWNER TO bob)";
constexpr std::string_view kOwnedRows = R"(
    INSERT INTO t1 SELECT generate_series(1, 2000);
    INSERT INTO t2 SELECT generate_series(1, 600);
    INSERT INTO t3 SELECT generate_series(1, 600))";
constexpr std::string_view kAnalyzedTables =
    "SELECT substr(relname, 2)::int FROM pg_class WHERE relname IN ('t1', 't2', 't3') AND reltuples > 0 ORDER BY 1";

Status CheckOwners(const runtime::Context& context, SqlServices services) {
  bool is_slow = false;
  services.range_sizes = [&](const runtime::Context& c) {
    if (std::exchange(is_slow, false)) {
      EXPECT_TRUE(c.runtime().scheduler().SleepFor(c, 10min).ok());
    }
    return std::vector<RangeSize>();
  };
  const auto sessions = NewSessionManager(services);
  ASSIGN_OR_RETURN(
      const auto session,
      sessions->Open(context, {.user = "postgres", .database = "postgres", .is_node = true, .role = kRoleOid}));
  const auto run = [&](std::string_view text) {
    Numbers sink;
    const Status status = session->Query(context, text, sink).status();
    EXPECT_TRUE(status.ok()) << status.ToString();
    return sink.rows;
  };
  run(kOwnedTables);
  run(kOwnedRows);
  is_slow = true;
  runtime::TaskGroup keeper(context, "keeper");
  keeper.Spawn({.name = "statistics"},
               [&](const runtime::Context& c) { return KeepStatistics(c, services, *sessions, 5s); });
  run("SELECT 1 FROM pg_sleep(300)");
  EXPECT_EQ(run(kAnalyzedTables), std::vector<int64_t>{3});
  run("SELECT 1 FROM pg_sleep(600)");
  EXPECT_EQ(run(kAnalyzedTables), (std::vector<int64_t>{1, 2, 3}));
  keeper.Cancel();
  EXPECT_EQ(keeper.Join().code(), Code::kCancelled);
  return OkStatus();
}

TEST(StatisticsKeeper, ASlowTableDelaysOnlyTheTablesOfItsOwner) {
  runtime::Simulator simulator(1, {});
  const Status ran = simulator.Run([&](const runtime::Context& context) -> Status {
    const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
    const auto functions = BuildFunctionCatalog();
    const auto catalog = NewCatalog(context, *database, {.node = NodeId(1)});
    RETURN_IF_ERROR(catalog->Start(context));
    const auto book = NewStatisticsBook(*database);
    Status status = CheckOwners(
        context, {.database = *database, .catalog = *catalog, .functions = *functions, .statistics = book.get()});
    catalog->Stop();
    return status;
  });
  EXPECT_TRUE(ran.ok()) << ran.ToString();
}

}  // namespace
}  // namespace orrery::sql
