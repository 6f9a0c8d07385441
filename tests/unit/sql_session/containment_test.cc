#include "orrery/base/containment.h"

#include <gtest/gtest.h>

#include <csignal>
#include <string>
#include <vector>

#include "orrery/base/task_state.h"
#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

std::string PlantedAssertion() { return std::string(Datum::Int(1).as_bytes()); }

// orrery.pause_job() fails an assertion.
Status FailOneOfTwoSessions(const runtime::Context& context, const std::string& statement) {
  const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
  const auto functions = BuildFunctionCatalog();
  const auto catalog = NewCatalog(context, *database, {.node = NodeId(1)});
  RETURN_IF_ERROR(catalog->Start(context));
  SqlServices services{.database = *database, .catalog = *catalog, .functions = *functions};
  services.administer = [](const auto&, auto, auto) { return PlantedAssertion(); };
  const auto sessions = NewSessionManager(services);
  const SessionStart start{.user = "postgres", .database = "postgres", .is_node = true, .role = kRoleOid};
  ASSIGN_OR_RETURN(auto failing, sessions->Open(context, start));
  ASSIGN_OR_RETURN(auto other, sessions->Open(context, start));
  Numbers sink;
  const auto run = [&](ClientSession& session, const std::string& text) {
    return session.Query(context, text, sink).status();
  };
  EXPECT_TRUE(run(*other, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 5)").ok());
  EXPECT_TRUE(run(*failing, "BEGIN; LOCK t; UPDATE t SET n = 100; SAVEPOINT s").ok());
  EXPECT_EQ(run(*failing, statement).sqlstate(), "XX000");
  EXPECT_EQ(failing->end_reason().sqlstate(), "XX000");
  EXPECT_EQ(run(*failing, "COMMIT").sqlstate(), "XX000");
  EXPECT_TRUE(run(*other, "SET lock_timeout = '1s'; UPDATE t SET n = n + 1 RETURNING n").ok());
  EXPECT_EQ(sink.rows, std::vector<int64_t>{6});
  failing.reset();
  other.reset();
  catalog->Stop();
  return OkStatus();
}

TEST(Containment, AnAssertionEndsOneSessionAndReleasesItsLocks) {
  for (const std::string statement :
       {"SELECT orrery.pause_job(n) FROM t", "UPDATE t SET n = 7 RETURNING orrery.pause_job(n)",
        "DECLARE c CURSOR FOR SELECT orrery.pause_job(n) FROM t; FETCH c",
        "DO $$BEGIN DELETE FROM t; PERFORM orrery.pause_job(1); EXCEPTION WHEN OTHERS THEN NULL; END$$"}) {
    SCOPED_TRACE(statement);
    std::vector<InternalFailure> reported;
    const Containment containment([&](const InternalFailure& failure) { reported.push_back(failure); });
    const uint64_t before = ContainedFailureCount();
    runtime::Simulator simulator(1, {});
    const Status ran = simulator.Run([&](const runtime::Context& c) { return FailOneOfTwoSessions(c, statement); });
    EXPECT_TRUE(ran.ok()) << ran.ToString();
    EXPECT_EQ(ContainedFailureCount(), before + 1);
    ASSERT_EQ(reported.size(), 1U);
    EXPECT_NE(reported[0].stack.find("PlantedAssertion"), std::string::npos) << reported[0].stack;
    EXPECT_NE(reported[0].statement, 0U);
  }
}

TEST(ContainmentDeathTest, OtherAssertionsEndTheProcess) {
  EXPECT_DEATH((void)Contain([] { PlantedAssertion(); }), "not a byte string");
  const Containment containment([](const InternalFailure&) {});
  EXPECT_DEATH(PlantedAssertion(), "not a byte string");
  EXPECT_DEATH((void)Contain([] { AssertionFailed("src/raft/log.cc", 1, "false", "planted"); }), "planted");
  const auto throws = [] { return std::vector<int>().at(0); };
  EXPECT_EQ(Contain([&] { throws(); }).sqlstate(), "XX000");
  EXPECT_DEATH((void)Contain([&] { Uncontained(throws); }), "unexpected exception");
}

TEST(ContainmentDeathTest, ACrashNamesItsStatementAndStack) {
  const auto crash = [] {
    ReportCrashes();
    CurrentTask().statement = 42;
    PlantedAssertion();
  };
  EXPECT_EXIT(crash(), ::testing::KilledBySignal(SIGABRT), "fingerprint=42.*PlantedAssertion");
}

}  // namespace
}  // namespace orrery::sql
