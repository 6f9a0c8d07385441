// Descriptor leases and time (T28): under the simulator, so that minutes pass at once.
#include <gtest/gtest.h>

#include <vector>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/catalog/catalog.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

using runtime::Context;

constexpr Duration kLease = 20s;

CreateTableCommand CreateT() {
  CreateTableCommand out;
  out.descriptor.name = "t";
  out.descriptor.columns = {{.id = 1, .name = "a", .type = oid::kInt4},
                            {.id = 2, .name = "rowid", .type = oid::kInt8, .not_null = true, .hidden = true}};
  out.descriptor.next_column_id = 3;
  out.descriptor.primary_key = {{.column_id = 2}};
  return out;
}

// Nodes with a catalog each over one database whose clock is the simulation's.
class LeaseRenewal : public testing::Test {
 protected:
  void Run(const std::function<Status(const Context&)>& body) {
    const Status status = sim_.Run([&](const Context& context) -> Status {
      db_ = kv::MakeFakeDatabase([&] { return context.runtime().clock().WallNowNs() + (worked_ += step_).count(); });
      return body(context);
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
  std::unique_ptr<Catalog> StartCatalog(const Context& context, uint64_t node) {
    auto catalog = NewCatalog(context, *db_, {.node = NodeId(node), .lease_duration = kLease});
    EXPECT_TRUE(catalog->Start(context).ok());
    return catalog;
  }
  struct Session {
    std::unique_ptr<CatalogTxn> catalog;
    std::unique_ptr<kv::Txn> txn;
  };
  Session Begin(Catalog& catalog) {
    Session out{catalog.BeginTxn(), db_->Begin({})};
    out.catalog->SetTxn(out.txn.get());
    return out;
  }
  static Status Commit(const Context& context, Session& session) {
    session.txn->LimitCommit(session.catalog->CommitDeadline());
    RETURN_IF_ERROR(session.txn->Commit(context));
    session.catalog->OnCommitted(context);
    return OkStatus();
  }
  Status RunDdl(const Context& context, Catalog& catalog, const DdlCommand& command) {
    Session session = Begin(catalog);
    DdlResult result;
    RETURN_IF_ERROR(session.catalog->RunDdl(context, command, result));
    return Commit(context, session);
  }
  // A transaction that has used the table and written something.
  StatusOr<Session> Use(const Context& context, Catalog& catalog) {
    Session session = Begin(catalog);
    ASSIGN_OR_RETURN(const TableUse use, session.catalog->FindTable(context, "", "t"));
    if (!use.table) return NotFoundError("no table");
    kv::Batch batch;
    batch.Put("row", "1");
    RETURN_IF_ERROR(session.txn->Run(context, batch));
    return session;
  }
  static void Sleep(const Context& context, Duration time) {
    (void)context.runtime().scheduler().SleepFor(context, time).ok();
  }

  Duration step_{0};    // what each step of the database takes
  Duration worked_{0};  // by these, its clock is so far ahead
  runtime::Simulator sim_{1, {}};
  std::unique_ptr<kv::Database> db_;
};

// One statement, a COPY say, may take longer than the lease: nothing asks for the table meanwhile.
TEST_F(LeaseRenewal, AStatementMayBeLongerThanTheLease) {
  Run([&](const Context& context) -> Status {
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(RunDdl(context, *catalog, CreateT()));
    ASSIGN_OR_RETURN(Session session, Use(context, *catalog));
    for (int i = 0; i < 20; ++i) {
      Sleep(context, kLease / 4);
      EXPECT_GT(session.catalog->CommitDeadline(), db_->Now()) << "after " << i + 1 << " quarters of a lease";
    }
    RETURN_IF_ERROR(Commit(context, session));
    catalog->Stop();
    return OkStatus();
  });
}

// The task that renews the lease also tidies up behind schema changes.
TEST_F(LeaseRenewal, TheLeaseIsRenewedAmongOtherWork) {
  Run([&](const Context& context) -> Status {
    constexpr int kTables = 500;
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(RunDdl(context, *catalog, CreateT()));
    DropTablesCommand drop;
    for (int i = 0; i < kTables; ++i) {
      CreateTableCommand create = CreateT();
      create.descriptor.name += std::to_string(i);
      RETURN_IF_ERROR(RunDdl(context, *catalog, create));
      drop.tables.push_back({"", create.descriptor.name});
    }
    ASSIGN_OR_RETURN(Session session, Use(context, *catalog));
    RETURN_IF_ERROR(RunDdl(context, *catalog, drop));
    step_ = 100ms;
    Sleep(context, 1s);
    step_ = {};
    EXPECT_GT(worked_, 2 * kLease);
    EXPECT_TRUE(Commit(context, session).ok());
    catalog->Stop();
    return OkStatus();
  });
}

class WrappedDatabase : public kv::Database {
 public:
  explicit WrappedDatabase(std::unique_ptr<kv::Database> real) : real_(std::move(real)) {}

  Status Split(const Context& context, std::string_view key) override { return real_->Split(context, key); }
  Status Read(const Context& context, kv::Batch& batch, Timestamp* read_ts) override {
    return real_->Read(context, batch, read_ts);
  }
  std::unique_ptr<kv::Txn> Begin(const kv::TxnOptions& options) override { return real_->Begin(options); }
  Status RunTxn(const Context& context, std::string_view name, const std::function<Status(kv::Txn&)>& body) override {
    return real_->RunTxn(context, name, body);
  }
  StatusOr<uint64_t> AllocateIds(const Context& context, std::string_view counter, uint64_t count) override {
    return real_->AllocateIds(context, counter, count);
  }
  Status ClearSpan(const Context& context, const kv::Span& span) override { return real_->ClearSpan(context, span); }
  Timestamp Now() override { return real_->Now(); }
  StatusOr<std::vector<kv::RangeDescriptor>> ListRanges(const Context& context, const kv::Span& span) override {
    return real_->ListRanges(context, span);
  }

 private:
  const std::unique_ptr<kv::Database> real_;
};

class SlowSplits final : public WrappedDatabase {
 public:
  using WrappedDatabase::WrappedDatabase;

  Status Split(const Context& context, std::string_view /*key*/) override {
    return context.runtime().scheduler().SleepFor(context, 3 * kLease);
  }
};

// Counts the attempts of each renewal, and lets the first attempt of the second renewal outlast the lease.
class SlowRenewal final : public WrappedDatabase {
 public:
  SlowRenewal(std::unique_ptr<kv::Database> real, std::vector<int>& attempts)
      : WrappedDatabase(std::move(real)), attempts_(attempts) {}

  Status RunTxn(const Context& context, std::string_view name, const std::function<Status(kv::Txn&)>& body) override {
    if (name != "renew descriptor lease") return WrappedDatabase::RunTxn(context, name, body);
    attempts_.push_back(0);
    return WrappedDatabase::RunTxn(context, name, [&](kv::Txn& txn) {
      RETURN_IF_ERROR(body(txn));
      const bool stalls = ++attempts_.back() == 1 && attempts_.size() == 2;
      return stalls ? context.runtime().scheduler().SleepFor(context, kLease) : OkStatus();
    });
  }

 private:
  std::vector<int>& attempts_;
};

// All statements of the node wait for that renewal, and each attempt costs them round trips to the catalog.
TEST_F(LeaseRenewal, ARenewalThatComesTooLateTakesANewLease) {
  std::vector<int> attempts;
  Run([&](const Context& context) -> Status {
    db_ = std::make_unique<SlowRenewal>(std::move(db_), attempts);
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(RunDdl(context, *catalog, CreateT()));
    ASSIGN_OR_RETURN(Session old, Use(context, *catalog));
    Sleep(context, 2 * kLease);
    EXPECT_FALSE(Commit(context, old).ok()) << "T28: the lease had a gap";
    old.catalog->OnRolledBack();
    RETURN_IF_ERROR(old.txn->Rollback(context));
    ASSIGN_OR_RETURN(Session fresh, Use(context, *catalog));
    EXPECT_TRUE(Commit(context, fresh).ok());
    catalog->Stop();
    return OkStatus();
  });
  ASSERT_GE(attempts.size(), 2U);
  EXPECT_EQ(attempts[1], 2);
}

TEST_F(LeaseRenewal, TheLeaseIsRenewedWhileASplitWaits) {
  Run([&](const Context& context) -> Status {
    db_ = std::make_unique<SlowSplits>(std::move(db_));
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(RunDdl(context, *catalog, CreateT()));
    ASSIGN_OR_RETURN(Session session, Use(context, *catalog));
    Sleep(context, 2 * kLease);
    EXPECT_TRUE(Commit(context, session).ok());
    catalog->Stop();
    return OkStatus();
  });
}

// A lease lives as long as its node: what a schema change waits for beyond that would never be heard of.
TEST_F(LeaseRenewal, TheLeaseOfANodeThatIsGoneEnds) {
  Run([&](const Context& context) -> Status {
    auto gone = StartCatalog(context, 1);
    const auto other = StartCatalog(context, 2);
    RETURN_IF_ERROR(RunDdl(context, *gone, CreateT()));
    ASSIGN_OR_RETURN(Session session, Use(context, *gone));
    Sleep(context, 3 * kLease);
    const Timestamp deadline = session.catalog->CommitDeadline();
    gone->Stop();  // nobody renews it any more, and nobody answers for it
    const Timestamp begin = db_->Now();
    RETURN_IF_ERROR(RunDdl(context, *other, DropTablesCommand{{{"", "t"}}}));
    EXPECT_GE(db_->Now(), deadline) << "the table was dropped under its user";
    EXPECT_LT(db_->Now().wall_ns - begin.wall_ns, (kLease + 10s).count());
    EXPECT_FALSE(Commit(context, session).ok()) << "T28: beyond the end of the lease";
    session.catalog->OnRolledBack();
    other->Stop();
    return OkStatus();
  });
}

// Cached plans stay good on a node that does nothing for a while.
TEST_F(LeaseRenewal, AnIdleNodeKeepsItsTables) {
  Run([&](const Context& context) -> Status {
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(RunDdl(context, *catalog, CreateT()));
    {
      ASSIGN_OR_RETURN(Session session, Use(context, *catalog));
      RETURN_IF_ERROR(Commit(context, session));
    }
    const uint64_t generation = catalog->generation();
    Sleep(context, 10 * kLease);
    EXPECT_EQ(catalog->generation(), generation);
    catalog->Stop();
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::sql
