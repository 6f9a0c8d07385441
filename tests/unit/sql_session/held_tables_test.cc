// A node that stands still while it reads: its hold on the table runs out, and others may have changed it.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "orrery/runtime/threads_runtime.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/sql_session/numbers.h"

namespace orrery::sql {
namespace {

using runtime::Context;

constexpr std::string_view kUsersTables = "\x08\x02";  // their numbers have two bytes

// A database in whose node time passes when a row of a user's table has been read. Others read, too, at any time: the
// catalog its own.
class StallingDatabase final : public kv::Database {
 public:
  void StallReads(int count) { stalls_ = count; }

  Status Read(const Context& context, kv::Batch& batch, Timestamp* read_ts) override {
    const Status status = real_->Read(context, batch, read_ts);
    const auto* const get = std::get_if<kv::GetRequest>(batch.requests.data());
    if (get != nullptr && get->key >= kUsersTables && stalls_-- > 0) passed_ns_ += Duration(30s).count();
    return status;
  }
  std::unique_ptr<kv::Txn> Begin(const kv::TxnOptions& options) override { return real_->Begin(options); }
  Status RunTxn(const Context& context, std::string_view name, const std::function<Status(kv::Txn&)>& body) override {
    return real_->RunTxn(context, name, body);
  }
  StatusOr<uint64_t> AllocateIds(const Context& context, std::string_view counter, uint64_t count) override {
    return real_->AllocateIds(context, counter, count);
  }
  Status Split(const Context& context, std::string_view key) override { return real_->Split(context, key); }
  Status ClearSpan(const Context& context, const kv::Span& span) override { return real_->ClearSpan(context, span); }
  Timestamp Now() override { return real_->Now(); }
  StatusOr<std::vector<kv::RangeDescriptor>> ListRanges(const Context& context, const kv::Span& span) override {
    return real_->ListRanges(context, span);
  }

 private:
  std::atomic<int> stalls_{0};
  std::atomic<int64_t> passed_ns_{1'800'000'000'000'000'000};  // later than where the fake one begins by itself
  const std::unique_ptr<kv::Database> real_ = kv::MakeFakeDatabase([this] { return passed_ns_.load(); });
};

TEST(HeldTables, AReadLongerThanTheHoldIsNoAnswer) {
  const auto runtime = runtime::ThreadsRuntime::Create();
  const Context context(*runtime);
  StallingDatabase database;
  const auto functions = BuildFunctionCatalog();
  const auto catalog = NewCatalog(context, database, {.node = NodeId(1), .lease_duration = 20s});
  ASSERT_TRUE(catalog->Start(context).ok());
  const auto sessions = NewSessionManager({.database = database, .catalog = *catalog, .functions = *functions});
  auto session =
      sessions->Open(context, {.user = "postgres", .database = "postgres", .is_node = true, .role = sql::kRoleOid});
  ASSERT_TRUE(session.ok());
  Numbers sink;
  const auto state = [&](std::string_view sql) {
    const auto done = (*session)->Query(context, sql, sink);
    return done.ok() ? std::string() : std::string(done.status().sqlstate());
  };
  ASSERT_EQ(state("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 5)"), "");
  ASSERT_EQ(state("SELECT n FROM t WHERE id = 1"), "");
  database.StallReads(1);
  EXPECT_EQ(state("SELECT n FROM t WHERE id = 1"), "40001");
  sink.rows.clear();
  EXPECT_EQ(state("SELECT n FROM t WHERE id = 1"), "");
  EXPECT_EQ(sink.rows, std::vector<int64_t>{5});

  // Reads of Redis clients are run anew.
  const BindParameters parameters{.formats = {}, .values = {"1"}};
  std::vector<bool> found;
  ASSERT_TRUE((*session)->Parse(context, "read", "SELECT n FROM t WHERE id = $1", {}, sink).ok());
  const auto read_by_key = [&] {
    sink.rows.clear();
    const auto done = (*session)->ReadByKeys(context, "read", parameters, 1, found, sink);
    EXPECT_TRUE(done.ok()) << done.status().ToString();
    EXPECT_EQ(sink.rows.size(), done.ok() && *done ? 1U : 0U);
    return done.ok() && *done;
  };
  EXPECT_TRUE(read_by_key());
  database.StallReads(2);  // the repeated read, and then the general path
  EXPECT_FALSE(read_by_key());
  session->reset();
  catalog->Stop();
}

}  // namespace
}  // namespace orrery::sql
