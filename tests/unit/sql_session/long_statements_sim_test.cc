// Statements that outlast their node's lease on tables (T28): under the simulator, so that minutes pass at once.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

using runtime::Context;

constexpr Duration kLease = 20s;
constexpr Duration kSlow = 60s;  // as long as slow() takes

struct Outcome {
  Status status;
  Duration took{0};
  std::vector<int64_t> sum;  // of t.n afterwards
};

// `sql` by itself, on a node whose table t has one row, (1, 5). Half way through, the node stands still for `stall`.
Outcome RunAlone(std::string sql, Duration stall = {}) {
  constexpr std::string_view kCall = "slow()";
  sql.replace(sql.find(kCall), kCall.size(), "(1 + length(pg_sleep(60)::text))");
  Outcome outcome;
  runtime::Simulator simulator(1, {});
  const Status ran = simulator.Run([&](const Context& context) -> Status {
    const runtime::Clock& clock = context.runtime().clock();
    const MonoTime half_way = clock.MonoNow() + kSlow / 2;
    const auto database =
        kv::MakeFakeDatabase([&] { return clock.WallNowNs() + (clock.MonoNow() < half_way ? 0 : stall.count()); });
    const auto functions = BuildFunctionCatalog();
    const auto catalog = NewCatalog(context, *database, {.node = NodeId(1), .lease_duration = kLease});
    RETURN_IF_ERROR(catalog->Start(context));
    const auto sessions = NewSessionManager({.database = *database, .catalog = *catalog, .functions = *functions});
    ASSIGN_OR_RETURN(
        auto session,
        sessions->Open(context, {.user = "postgres", .database = "postgres", .is_node = true, .role = sql::kRoleOid}));
    Numbers sink;
    const auto run = [&](std::string_view text) { return session->Query(context, text, sink).status(); };
    EXPECT_TRUE(run("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 5)").ok());
    const MonoTime begin = clock.MonoNow();
    outcome.status = run(sql);
    outcome.took = clock.MonoNow() - begin;
    sink.rows.clear();
    EXPECT_TRUE(run("SELECT coalesce(sum(n), 0) FROM t").ok());
    outcome.sum = sink.rows;
    session.reset();
    catalog->Stop();
    return OkStatus();
  });
  EXPECT_TRUE(ran.ok()) << ran.ToString();
  return outcome;
}

TEST(LongStatements, T28TheyRunOnceAndCommit) {
  const std::pair<const char*, int64_t> cases[] = {
      {"UPDATE t SET n = n + slow()", 6},
      {"UPDATE t SET n = n + slow() WHERE id = 1", 6},
      {"UPDATE t SET n = n + slow() RETURNING n", 6},
      {"INSERT INTO t VALUES (2, slow())", 6},
      {"INSERT INTO t SELECT id + 1, slow() FROM t", 6},
      {"INSERT INTO t VALUES (1, slow()) ON CONFLICT (id) DO UPDATE SET n = excluded.n", 1},
      {"DELETE FROM t WHERE id = 1 RETURNING slow()", 0},
      {"WITH gone AS (DELETE FROM t RETURNING n) SELECT n + slow() FROM gone", 0},
      {"MERGE INTO t USING (VALUES (1)) s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET n = slow()", 1},
      {"SELECT slow() FROM t", 5},
      {"SELECT slow() FROM t FOR UPDATE", 5},
      {"CREATE TABLE u AS SELECT slow() FROM t", 5},
      {"BEGIN; UPDATE t SET n = n + slow(); COMMIT", 6},
  };
  for (const auto& [sql, sum] : cases) {
    const Outcome outcome = RunAlone(sql);
    EXPECT_TRUE(outcome.status.ok()) << sql << ": " << outcome.status.ToString();
    EXPECT_GE(outcome.took, kSlow) << sql;
    EXPECT_LT(outcome.took, 2 * kSlow) << sql;
    EXPECT_EQ(outcome.sum, std::vector<int64_t>{sum}) << sql;
  }
}

// The first two commit with their write, the last one behind it.
TEST(LongStatements, T28NoneCommitsBehindALeaseThatHasRunOut) {
  for (const char* sql : {"UPDATE t SET n = n + slow() WHERE id = 1", "INSERT INTO t VALUES (2, slow())",
                          "UPDATE t SET n = n + slow()"}) {
    const Outcome outcome = RunAlone(sql, 2 * kLease);
    EXPECT_EQ(outcome.status.sqlstate(), "40001") << sql;
    EXPECT_EQ(outcome.sum, std::vector<int64_t>{5}) << sql;
    EXPECT_LT(outcome.took, 2 * kSlow) << sql;
  }
}

}  // namespace
}  // namespace orrery::sql
