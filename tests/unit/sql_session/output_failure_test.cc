// Converting a value to text cannot fail, but reading the name of a regclass can.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/session/session_manager.h"
#include "sql/catalog/records.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

// Fails the scans of the descriptors while `fails` is set.
class UnreadableDescriptors final : public kv::Database {
 public:
  using Context = runtime::Context;
  UnreadableDescriptors(kv::Database& inner, const bool& fails) : inner_(inner), fails_(fails) {}

  Status Read(const Context& context, kv::Batch& batch, Timestamp* read_ts) override {
    for (const kv::Request& request : batch.requests) {
      const auto* const scan = std::get_if<kv::ScanRequest>(&request);
      if (fails_ && scan != nullptr && AllDescriptors().Contains(scan->span.start)) return DataLossError("planted");
    }
    return inner_.Read(context, batch, read_ts);
  }
  std::unique_ptr<kv::Txn> Begin(const kv::TxnOptions& options) override { return inner_.Begin(options); }
  Status RunTxn(const Context& context, std::string_view name, const std::function<Status(kv::Txn&)>& body) override {
    return inner_.RunTxn(context, name, body);
  }
  StatusOr<uint64_t> AllocateIds(const Context& context, std::string_view counter, uint64_t count) override {
    return inner_.AllocateIds(context, counter, count);
  }
  Status Split(const Context& context, std::string_view key) override { return inner_.Split(context, key); }
  Status ClearSpan(const Context& context, const kv::Span& span) override { return inner_.ClearSpan(context, span); }
  Timestamp Now() override { return inner_.Now(); }
  StatusOr<std::vector<kv::RangeDescriptor>> ListRanges(const Context& context, const kv::Span& span) override {
    return inner_.ListRanges(context, span);
  }

 private:
  kv::Database& inner_;
  const bool& fails_;
};

Status RunWithoutRelationNames(const runtime::Context& context, const std::string& statement) {
  const auto inner = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs(); });
  bool fails = false;
  UnreadableDescriptors database(*inner, fails);
  const auto functions = BuildFunctionCatalog();
  const auto catalog = NewCatalog(context, database, {.node = NodeId(1)});
  RETURN_IF_ERROR(catalog->Start(context));
  const auto sessions = NewSessionManager({.database = database, .catalog = *catalog, .functions = *functions});
  ASSIGN_OR_RETURN(auto session, sessions->Open(context, {.user = "postgres", .database = "postgres"}));
  Numbers sink;
  const auto run = [&](const std::string& text) { return session->Query(context, text, sink).status(); };
  EXPECT_TRUE(run("CREATE TABLE t (id int PRIMARY KEY, r regclass, name text); INSERT INTO t VALUES (1, 't')").ok());
  fails = true;
  EXPECT_EQ(run(statement).sqlstate(), "XX001");
  sink.rows.clear();
  EXPECT_TRUE(run("SELECT count(name) FROM t").ok());
  EXPECT_EQ(sink.rows, std::vector<int64_t>{0});
  fails = false;
  EXPECT_TRUE(run(statement).ok());
  session.reset();
  catalog->Stop();
  return OkStatus();
}

TEST(OutputFailure, ARegclassWithoutItsNameFailsTheStatement) {
  for (const char* const statement :
       {"SELECT length(r::text) FROM t", "UPDATE t SET name = r WHERE id = 1",
        "INSERT INTO t SELECT 2, r, to_json(t) FROM t",
        "DO $$DECLARE v regclass := r FROM t; BEGIN EXECUTE format('UPDATE %s SET name = 1', v); END$$"}) {
    SCOPED_TRACE(statement);
    runtime::Simulator simulator(1, {});
    const Status ran = simulator.Run([&](const runtime::Context& c) { return RunWithoutRelationNames(c, statement); });
    EXPECT_TRUE(ran.ok()) << ran.ToString();
  }
}

}  // namespace
}  // namespace orrery::sql
