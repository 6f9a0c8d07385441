// Roles and rights are the same on every node once a change has been acknowledged, under the simulator's clock.
#include <gtest/gtest.h>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/parser/parsed_roles.h"
#include "sql/catalog/access/access_cache.h"
#include "support/fake_kv.h"

namespace orrery::sql {
namespace {

using runtime::Context;

class AccessHold : public testing::Test {
 protected:
  void Run(const std::function<Status(const Context&)>& body) {
    const Status status = sim_.Run([&](const Context& context) -> Status {
      db_ = kv::MakeFakeDatabase([&context] { return context.runtime().clock().WallNowNs(); });
      return body(context);
    });
    EXPECT_TRUE(status.ok()) << status.ToString();
  }
  std::unique_ptr<Catalog> StartCatalog(const Context& context, uint64_t node) {
    auto catalog = NewCatalog(context, *db_, {.node = NodeId(node)});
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
  static Status Create(const Context& context, Session& session, std::string name) {
    DdlResult result;
    return session.catalog->RunDdl(context,
                                   std::make_shared<const RoleStatement>(RoleStatement{
                                       .command = "CREATE ROLE", .action = CreateRole{.name = std::move(name)}}),
                                   result);
  }
  static Status Commit(const Context& context, Session& session) {
    RETURN_IF_ERROR(session.txn->Commit(context));
    session.catalog->OnCommitted(context);
    return OkStatus();
  }
  Status CreateAlone(const Context& context, Catalog& catalog, std::string name) {
    Session session = Begin(catalog);
    RETURN_IF_ERROR(Create(context, session, std::move(name)));
    return Commit(context, session);
  }
  // A copy that the node may use without a look.
  static StatusOr<AccessPtr> Hold(const Context& context, Catalog& catalog) {
    constexpr int kLooksMax = 1000;
    for (int i = 0; i < kLooksMax; ++i) {
      ASSIGN_OR_RETURN(AccessPtr access, catalog.FindAccess(context));
      if (catalog.IsCurrent(*access)) return access;
      Sleep(context, 1ms);
    }
    return NotFoundError("no copy to hold");
  }
  static void Sleep(const Context& context, Duration time) {
    (void)context.runtime().scheduler().SleepFor(context, time).ok();
  }

  runtime::Simulator sim_{1, {}};
  std::unique_ptr<kv::Database> db_;
};

TEST_F(AccessHold, AChangeIsInForceOnceItIsCommittedAndNotBefore) {
  Run([&](const Context& context) -> Status {
    const auto catalog = StartCatalog(context, 1);
    ASSIGN_OR_RETURN(const AccessPtr before, Hold(context, *catalog));
    EXPECT_EQ(before->Find("ann"), nullptr);
    Session session = Begin(*catalog);
    RETURN_IF_ERROR(Create(context, session, "ann"));
    ASSIGN_OR_RETURN(const AccessPtr own, session.catalog->FindAccess(context));
    EXPECT_NE(own->Find("ann"), nullptr);
    EXPECT_GE(own->Find("ann")->id, kFirstUserDescriptorId);
    EXPECT_TRUE(catalog->IsCurrent(*before)) << "others wait for no open transaction";
    RETURN_IF_ERROR(Commit(context, session));
    EXPECT_FALSE(catalog->IsCurrent(*before));
    ASSIGN_OR_RETURN(const AccessPtr after, catalog->FindAccess(context));
    EXPECT_NE(after->Find("ann"), nullptr);
    catalog->Stop();
    return OkStatus();
  });
}

TEST_F(AccessHold, ASilentNodeIsWaitedForUntilItsCopyIsVoid) {
  Run([&](const Context& context) -> Status {
    const auto silent = StartCatalog(context, 2);  // no call reaches it
    const auto catalog = StartCatalog(context, 1);
    ASSIGN_OR_RETURN(const AccessPtr before, Hold(context, *silent));
    const Timestamp begin = db_->Now();
    RETURN_IF_ERROR(CreateAlone(context, *catalog, "ann"));
    EXPECT_FALSE(silent->IsCurrent(*before)) << "acknowledged while a node knew nothing of it";
    EXPECT_LE(db_->Now().wall_ns - begin.wall_ns, (kAccessHoldDuration + 1s).count());
    ASSIGN_OR_RETURN(const AccessPtr after, silent->FindAccess(context));
    EXPECT_NE(after->Find("ann"), nullptr);
    silent->Stop();
    catalog->Stop();
    return OkStatus();
  });
}

TEST_F(AccessHold, NobodyWaitsForANodeThatHasLongBeenSilent) {
  Run([&](const Context& context) -> Status {
    const auto silent = StartCatalog(context, 2);
    const auto catalog = StartCatalog(context, 1);
    RETURN_IF_ERROR(Hold(context, *silent).status());
    Sleep(context, 3 * kAccessHoldDuration);
    const Timestamp begin = db_->Now();
    RETURN_IF_ERROR(CreateAlone(context, *catalog, "ann"));
    EXPECT_LT(db_->Now().wall_ns - begin.wall_ns, Duration(1s).count());
    silent->Stop();
    catalog->Stop();
    return OkStatus();
  });
}

// Whoever committed may die before it has told the others: they find out when they renew.
TEST_F(AccessHold, ACopyIsUsedNoLongerThanItsTimeWithoutALook) {
  Run([&](const Context& context) -> Status {
    const auto unaware = StartCatalog(context, 2);
    const auto catalog = StartCatalog(context, 1);
    ASSIGN_OR_RETURN(const AccessPtr before, Hold(context, *unaware));
    Session session = Begin(*catalog);
    RETURN_IF_ERROR(Create(context, session, "ann"));
    RETURN_IF_ERROR(session.txn->Commit(context));  // and no OnCommitted
    const Timestamp begin = db_->Now();
    while (unaware->IsCurrent(*before)) Sleep(context, 100ms);  // statements, which make it renew
    EXPECT_LE(db_->Now().wall_ns - begin.wall_ns, kAccessHoldDuration.count());
    ASSIGN_OR_RETURN(const AccessPtr after, unaware->FindAccess(context));
    EXPECT_NE(after->Find("ann"), nullptr);
    session.catalog->OnCommitted(context);
    unaware->Stop();
    catalog->Stop();
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::sql
