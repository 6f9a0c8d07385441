// What SQL logic files cannot observe of routines: the audit log, memory limits and COPY.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

struct AuditedCommands final : AuditLog {
  bool Wants(AuditClass) const override { return true; }
  void Write(const AuditRecord& record) override { commands.emplace_back(record.command); }
  std::vector<std::string> commands;
};

struct GuardedSession {
  // Returns the SQLSTATE of an error, or "ok".
  std::string Run(const std::string& text) {
    const Status status = session.Query(context, text, sink).status();
    return status.ok() ? "ok" : std::string(status.sqlstate());
  }
  const runtime::Context& context;
  ClientSession& session;
  AuditedCommands& audit;
  Numbers sink = {};
};

void WithGuardedSession(const std::function<void(GuardedSession&)>& test) {
  runtime::Simulator simulator(1, {});
  const Status ran = simulator.Run([&](const runtime::Context& context) -> Status {
    const auto database = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
    const auto functions = BuildFunctionCatalog();
    const auto catalog = NewCatalog(context, *database, {.node = NodeId(1)});
    RETURN_IF_ERROR(catalog->Start(context));
    AuditedCommands audit;
    MemoryPool memory(uint64_t{16} << 20);
    const auto sessions = NewSessionManager(
        {.database = *database, .catalog = *catalog, .functions = *functions, .memory = &memory, .audit = &audit});
    ASSIGN_OR_RETURN(auto session, sessions->Open(context, {.user = "postgres", .database = "postgres"}));
    GuardedSession guarded{context, *session, audit};
    test(guarded);
    session.reset();
    catalog->Stop();
    return OkStatus();
  });
  EXPECT_TRUE(ran.ok()) << ran.ToString();
}

TEST(RoutineGuards, StatementsInsideRoutinesAreAudited) {
  WithGuardedSession([](GuardedSession& s) {
    EXPECT_EQ(s.Run("CREATE TABLE t (n int) WITH (audit = on)"), "ok");
    EXPECT_EQ(s.Run("DO $$DECLARE c refcursor; BEGIN DELETE FROM t; OPEN c FOR SELECT n FROM t; CLOSE c; "
                    "EXECUTE 'CREATE ROLE r'; ALTER TABLE t SET (audit = off); DELETE FROM t; END$$"),
              "ok");
    EXPECT_EQ(s.audit.commands,
              (std::vector<std::string>{"CREATE TABLE", "DELETE", "SELECT", "CREATE ROLE", "ALTER TABLE"}));
  });
}

TEST(RoutineGuards, ALargeBodyCountsTowardsMemory) {
  WithGuardedSession([](GuardedSession& s) {
    std::string body = "$$DECLARE x int; BEGIN ";
    for (int i = 0; i < 50'000; ++i) body += "x:=1;";
    body += " END$$";
    EXPECT_EQ(s.Run("DO " + body), "53200");
    EXPECT_EQ(s.Run("CREATE PROCEDURE p() LANGUAGE plpgsql AS " + body), "53200");
    EXPECT_EQ(s.Run("DO $$BEGIN" + std::string(body.size(), ' ') + "END$$"), "ok");
  });
}

TEST(RoutineGuards, CopyFiresTheTriggerOfAView) {
  WithGuardedSession([](GuardedSession& s) {
    EXPECT_EQ(s.Run("CREATE TABLE t (n int); CREATE VIEW v AS TABLE t; CREATE FUNCTION f() RETURNS trigger "
                    "LANGUAGE plpgsql AS 'BEGIN INSERT INTO t VALUES (NEW.n * 2); RETURN NEW; END'; "
                    "CREATE TRIGGER g INSTEAD OF INSERT ON v FOR EACH ROW EXECUTE FUNCTION f()"),
              "ok");
    EXPECT_EQ(s.Run("COPY v FROM STDIN"), "ok");
    EXPECT_TRUE(s.session.CopyData(s.context, "4\n").ok());
    EXPECT_TRUE(s.session.CopyDone(s.context, s.sink).ok());
    EXPECT_EQ(s.Run("TABLE t"), "ok");
    EXPECT_EQ(s.sink.rows, std::vector<int64_t>{8});
  });
}

}  // namespace
}  // namespace orrery::sql
