// Which idle sessions hold back garbage collection (T25).
#include <gtest/gtest.h>

#include <string_view>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

bool HasSnapshotAfter(std::string_view statements) {
  bool has_snapshot = false;
  const Status ran = runtime::Simulator(1, {}).Run([&](const runtime::Context& context) -> Status {
    const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
    const auto functions = BuildFunctionCatalog();
    const auto catalog = NewCatalog(context, *database, {.node = NodeId(1)});
    RETURN_IF_ERROR(catalog->Start(context));
    const auto sessions = NewSessionManager({.database = *database, .catalog = *catalog, .functions = *functions});
    const SessionStart start{.user = "postgres", .database = "postgres", .is_node = true, .role = kRoleOid};
    ASSIGN_OR_RETURN(auto session, sessions->Open(context, start));
    Numbers sink;
    EXPECT_TRUE(session->Query(context, "CREATE TABLE t (n int); INSERT INTO t VALUES (1), (2)", sink).ok());
    EXPECT_TRUE(sessions->SnapshotTimes().empty()) << "also without OnAnswered, which internal callers omit";
    EXPECT_TRUE(session->Query(context, statements, sink).ok()) << statements;
    session->OnAnswered();
    has_snapshot = !sessions->SnapshotTimes().empty();
    session.reset();
    catalog->Stop();
    return OkStatus();
  });
  EXPECT_TRUE(ran.ok()) << ran.ToString();
  return has_snapshot;
}

TEST(SnapshotTimes, ReadCommittedKeepsNoneBetweenReads) {
  EXPECT_FALSE(HasSnapshotAfter("BEGIN; TABLE t"));
  EXPECT_TRUE(HasSnapshotAfter("BEGIN; DELETE FROM t"));
  EXPECT_TRUE(HasSnapshotAfter("BEGIN; DECLARE c CURSOR FOR TABLE t"));
  EXPECT_TRUE(HasSnapshotAfter("BEGIN; SELECT length(pg_export_snapshot())"));
}

TEST(SnapshotTimes, RepeatableReadKeepsItsSnapshotUntilItEnds) {
  EXPECT_TRUE(HasSnapshotAfter("BEGIN ISOLATION LEVEL REPEATABLE READ; SET track_activities = off; TABLE t"));
  EXPECT_TRUE(HasSnapshotAfter("BEGIN; SET TRANSACTION AS OF SYSTEM TIME '-1s'"));
  EXPECT_FALSE(HasSnapshotAfter("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t; COMMIT"));
}

}  // namespace
}  // namespace orrery::sql
