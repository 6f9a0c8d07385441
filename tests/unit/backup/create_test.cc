// Backups of a cluster whose catalog is the real one.
#include "cluster_fixture.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/client/protection.h"

namespace orrery::backup {
namespace {

using CreateTest = ClusterFixture;

TEST_F(CreateTest, HasAllThatWasCommittedBefore) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(MakeTable(context, "empty"));
    Rows rows;
    for (int i = 0; i < 300; ++i) rows["row" + std::to_string(i)] = std::string(20, char('a' + i % 26));
    RETURN_IF_ERROR(Write(context, "t", rows));
    RETURN_IF_ERROR(Write(context, "t", {{"row7", ""}, {"row8", "new"}}));
    ASSIGN_OR_RETURN(const Manifest full, Create(context, {}));
    EXPECT_EQ(CountsOf(full),
              (std::map<std::string, uint64_t>{{"postgres.public.empty", 0}, {"postgres.public.t", 299}}));
    RETURN_IF_ERROR(CheckTotals(context, full));

    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    ASSIGN_OR_RETURN(const Rows all, ReadAll(context, *repository, {full}, full.to));
    EXPECT_TRUE(all.contains(kv::ClusterKey(kv::kNextDescriptorId)));
    for (const auto& [key, value] : all) {
      EXPECT_FALSE(key.starts_with(kv::TablePrefix(sql::kLeaseTableId))) << "leases are not of the past";
    }
    return OkStatus();
  });
}

TEST_F(CreateTest, AnIncrementalOneHasWhatChangedAndKnowsTheWhole) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}, {"b", "2"}, {"c", "3"}}));
    ASSIGN_OR_RETURN(const Manifest first, Create(context, {.incremental = true}));
    EXPECT_EQ(first.kind, Kind::kFull) << "there is none yet";
    RETURN_IF_ERROR(Write(context, "t", {{"a", ""}, {"b", "changed"}, {"d", "4"}, {"e", "5"}}));
    RETURN_IF_ERROR(MakeTable(context, "u"));
    RETURN_IF_ERROR(Write(context, "u", {{"x", "1"}}));
    ASSIGN_OR_RETURN(const Manifest second, Create(context, {.incremental = true}));
    EXPECT_EQ(second.kind, Kind::kIncremental);
    EXPECT_EQ(second.parent, first.id);
    EXPECT_EQ(CountsOf(second), (std::map<std::string, uint64_t>{{"postgres.public.t", 4}, {"postgres.public.u", 1}}));
    RETURN_IF_ERROR(CheckTotals(context, second));
    RETURN_IF_ERROR(Write(context, "u", {{"x", ""}, {"y", "2"}}));
    ASSIGN_OR_RETURN(const Manifest third, Create(context, {.incremental = true}));
    EXPECT_EQ(third.parent, second.id);
    RETURN_IF_ERROR(CheckTotals(context, third));

    database_->collected = database_->Now();
    ASSIGN_OR_RETURN(const Manifest fourth, Create(context, {.incremental = true}));
    EXPECT_EQ(fourth.kind, Kind::kFull);
    EXPECT_NE(log_.find("the backup is a full one"), std::string::npos) << log_;
    return CheckTotals(context, fourth);
  });
}

TEST_F(CreateTest, AnIncrementalOneIsFullIfAnyFileOfItsParentsIsLost) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    for (size_t round = 0, files = 1; round < 2 * files; ++round) {
      for (const std::string& name : objects_.Names()) objects_.Remove(name);
      for (const char* const key : {"a", "b", "c"}) {
        RETURN_IF_ERROR(Write(context, "t", {{key, std::to_string(round)}}));
        RETURN_IF_ERROR(Create(context, {.incremental = true}).status());
      }
      files = objects_.Names().size();
      const std::string name = objects_.Names()[round / 2];
      round % 2 == 0 ? objects_.Remove(name) : objects_.Write(name, objects_.Read(name).substr(1));
      ASSIGN_OR_RETURN(const Manifest next, Create(context, {.incremental = true}));
      RETURN_IF_ERROR(CheckTotals(context, next).Annotate("without " + name));
    }
    return OkStatus();
  });
}

TEST_F(CreateTest, FailsIfAnObjectIsLostBeforeItsManifestIsWritten) {
  RunWithCatalog([&](const Context& context) -> Status {
    for (const char* const name : {"t", "u"}) {
      RETURN_IF_ERROR(MakeTable(context, name));
      RETURN_IF_ERROR(Write(context, name, {{"a", "1"}}));
    }
    ASSIGN_OR_RETURN(const std::string last, PrefixOf(context, "u"));
    RETURN_IF_ERROR(database_->Split(context, last));
    database_->before_export = [&](const kv::Span& span) {
      if (span.start != last) return OkStatus();
      Sleep(context, 1s);  // the other ranges are written meanwhile
      for (const std::string& name : objects_.Names()) objects_.Remove(name);
      return OkStatus();
    };
    EXPECT_EQ(Create(context, {}).status().code(), Code::kDataLoss);
    EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    return OkStatus();
  });
}

// A load writes rows before anybody can see the table that they are of.
TEST_F(CreateTest, AnIncrementalOneKnowsTheRowsOfALoadFromBeforeItsParent) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    sql::CreateTableCommand command;
    command.descriptor.name = "loaded";
    command.descriptor.columns = {
        {.id = 1, .name = "rowid", .type = sql::oid::kInt8, .not_null = true, .hidden = true}};
    command.descriptor.next_column_id = 2;
    command.descriptor.primary_key = {{.column_id = 1}};
    const auto changes = catalog_->BeginTxn();
    const auto txn = database_->Begin({});
    changes->SetTxn(txn.get());
    sql::DdlResult result;
    RETURN_IF_ERROR(changes->RunDdl(context, command, result));
    ASSIGN_OR_RETURN(const sql::TableUse table, changes->FindTable(context, "", "loaded"));
    const auto beside = [&](const std::string& key) {
      kv::Batch batch;
      batch.Put(table.table->key_prefix() + key, "row");
      return database_->Begin({})->RunAndCommit(context, batch);
    };
    RETURN_IF_ERROR(beside("a"));
    ASSIGN_OR_RETURN(const Manifest parent, Create(context, {}));
    EXPECT_EQ(parent.tables.size(), 1u);
    RETURN_IF_ERROR(beside("b"));
    RETURN_IF_ERROR(txn->Commit(context));
    changes->OnCommitted(context);
    ASSIGN_OR_RETURN(const Manifest next, Create(context, {.incremental = true}));
    EXPECT_EQ(CountsOf(next),
              (std::map<std::string, uint64_t>{{"postgres.public.loaded", 2}, {"postgres.public.t", 0}}));
    return CheckTotals(context, next);
  });
}

TEST_F(CreateTest, OneTable) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(MakeTable(context, "u"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}, {"b", "2"}}));
    RETURN_IF_ERROR(Write(context, "u", {{"a", "secret"}}));
    EXPECT_EQ(Create(context, {.table = "none"}).status().sqlstate(), "42P01");
    ASSIGN_OR_RETURN(const Manifest first, Create(context, {.table = "t"}));
    EXPECT_EQ(CountsOf(first), (std::map<std::string, uint64_t>{{"postgres.public.t", 2}}));
    RETURN_IF_ERROR(CheckTotals(context, first));
    RETURN_IF_ERROR(Write(context, "t", {{"a", ""}}));
    sql::TruncateTablesCommand truncate;
    truncate.tables = {{.name = "t"}};
    RETURN_IF_ERROR(RunDdl(context, truncate));
    RETURN_IF_ERROR(Write(context, "t", {{"c", "3"}}));
    ASSIGN_OR_RETURN(const Manifest second, Create(context, {.incremental = true, .table = "t"}));
    EXPECT_EQ(second.kind, Kind::kIncremental);
    EXPECT_EQ(CountsOf(second), (std::map<std::string, uint64_t>{{"postgres.public.t", 1}}));
    ASSIGN_OR_RETURN(const Manifest whole, Create(context, {.incremental = true}));
    EXPECT_EQ(whole.kind, Kind::kFull) << "a table's backup is no beginning of the whole";
    return OkStatus();
  });
}

TEST_F(CreateTest, OneDatabase) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(MakeTable(context, "u"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}, {"b", "2"}}));
    EXPECT_EQ(Create(context, {.database = "none"}).status().sqlstate(), "3D000");
    ASSIGN_OR_RETURN(const Manifest first, Create(context, {.database = "postgres"}));
    EXPECT_EQ(ExtentName(first), "postgres");
    EXPECT_EQ(CountsOf(first), (std::map<std::string, uint64_t>{{"postgres.public.t", 2}, {"postgres.public.u", 0}}));
    RETURN_IF_ERROR(CheckTotals(context, first));
    RETURN_IF_ERROR(MakeTable(context, "v"));
    RETURN_IF_ERROR(Write(context, "v", {{"a", "1"}}));
    RETURN_IF_ERROR(Write(context, "t", {{"a", ""}}));
    ASSIGN_OR_RETURN(const Manifest second, Create(context, {.incremental = true, .database = "postgres"}));
    EXPECT_EQ(second.parent, first.id);
    EXPECT_EQ(CountsOf(second)["postgres.public.v"], 1u);
    return CheckTotals(context, second);
  });
}

// A node is lost while it makes a backup: half of the objects are there, and it says nothing any more.
TEST_F(CreateTest, AnotherNodeGoesOn) {
  RunWithCatalog([&](const Context& context) -> Status {
    for (int i = 0; i < 12; ++i) {
      RETURN_IF_ERROR(MakeTable(context, "t" + std::to_string(i)));
      RETURN_IF_ERROR(Write(context, "t" + std::to_string(i), {{"a", std::string(300, 'x')}, {"b", "2"}}));
      RETURN_IF_ERROR(database_->Split(context, *PrefixOf(context, "t" + std::to_string(i))));
    }
    const auto lose = [&](const CreateOptions& options) {
      const Context::Cancellable node = context.WithCancel();
      int puts = 0;
      // What a lost node still asks for reaches nobody: neither the store nor the cluster.
      objects_.SetFault([&](runtime::MemoryObjects::Call call, std::string_view) {
        if (call == runtime::MemoryObjects::Call::kPut && ++puts == 8) database_->is_lost = true;
        return database_->is_lost ? CancelledError("the node is lost") : OkStatus();
      });
      EXPECT_FALSE(CreateBackup(node.context, Deps(context), options, nullptr).ok());
      objects_.SetFault(nullptr);
      database_->is_lost = false;
    };
    lose({});
    const size_t left = objects_.Names().size();
    EXPECT_GE(left, 4u);
    ASSIGN_OR_RETURN(const Manifest other, Create(context, {.resume = true}));
    EXPECT_EQ(log_.find("a backup goes on"), std::string::npos) << "it may still be alive";
    RETURN_IF_ERROR(Write(context, "t1", {{"c", "later"}}));
    Sleep(context, 1min);
    ASSIGN_OR_RETURN(const Manifest resumed, Create(context, {.resume = true}));
    EXPECT_NE(log_.find("a backup goes on that a lost node has begun"), std::string::npos) << log_;
    EXPECT_LT(resumed.to, other.to) << "it is as of when it was begun";
    EXPECT_EQ(CountsOf(resumed)["postgres.public.t1"], 2u);
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
    ASSIGN_OR_RETURN(const Rows rows, ReadAll(context, *repository, {resumed}, resumed.to));
    ASSIGN_OR_RETURN(const Rows same, ReadAll(context, *repository, {other}, resumed.to));
    EXPECT_EQ(rows.size(), same.size());
    // Nobody goes on with this one: the next backup there removes what it has left.
    RETURN_IF_ERROR(repository->Delete(context, resumed.id));
    RETURN_IF_ERROR(repository->Delete(context, other.id));
    lose({});
    EXPECT_FALSE(objects_.Names().empty());
    Sleep(context, 10min);
    ASSIGN_OR_RETURN(const Manifest last, Create(context, {}));
    RETURN_IF_ERROR(repository->Delete(context, last.id));
    EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    return OkStatus();
  });
}

TEST_F(CreateTest, AFailedOneLeavesNothing) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    objects_.LagFromNowOn();
    for (const std::string_view failing : {"data/", "backups/"}) {
      int puts = 0;
      objects_.SetFault([&, failing](runtime::MemoryObjects::Call call, std::string_view name) {
        const bool fails = call == runtime::MemoryObjects::Call::kPut && name.starts_with(failing) && ++puts != 2;
        return fails ? ResourceExhaustedError("no room") : OkStatus();
      });
      EXPECT_EQ(Create(context, {}).status().code(), Code::kResourceExhausted);
      EXPECT_EQ(objects_.Names(), std::vector<std::string>()) << failing;
    }
    return OkStatus();
  });
}

TEST_F(CreateTest, AnErrorAfterPublicationKeepsDependentBackups) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    StatusOr<Manifest> dependent = InternalError("no manifest was stored");
    objects_.LoseAnswer("backups/", [&] { dependent = Create(context, {.incremental = true}); });
    EXPECT_FALSE(Create(context, {}).ok());
    RETURN_IF_ERROR(dependent.status());
    EXPECT_EQ(dependent->kind, Kind::kIncremental);
    return VerifyBackup(context, *Repository::Open(context, {}).value(), dependent->id, nullptr);
  });
}

TEST_F(CreateTest, AnUnansweredManifestMayArriveLate) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    for (const bool arrives : {true, false}) {
      Rows held;
      HoldManifest("backups/", held);
      EXPECT_FALSE(Create(context, {}).ok());
      RETURN_IF_ERROR(Create(context, {}).status());
      if (arrives) objects_.Write(held.begin()->first, held.begin()->second);
      Sleep(context, 10min);
      RETURN_IF_ERROR(Create(context, {}).status());
      RETURN_IF_ERROR(VerifyBackup(context, *repository, "", nullptr));
      ASSIGN_OR_RETURN(const std::vector<Manifest> backups, repository->ListBackups(context));
      for (const Manifest& backup : backups) RETURN_IF_ERROR(repository->Delete(context, backup.id));
      EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    }
    return OkStatus();
  });
}

TEST_F(CreateTest, AManifestMayArriveAfterItsRetryWasRejected) {
  RunWithCatalog([&](const Context& context) -> Status {
    int puts = 0;
    objects_.SetFault([&](runtime::MemoryObjects::Call call, std::string_view name) {
      if (call != runtime::MemoryObjects::Call::kPut || !name.starts_with("backups/")) return OkStatus();
      ++puts;
      return puts == 1   ? UnavailableError("no answer")
             : puts == 2 ? Status(Code::kPermissionDenied, "the token has expired")
                         : OkStatus();
    });
    EXPECT_EQ(Create(context, {}).status().code(), Code::kPermissionDenied);
    EXPECT_FALSE(objects_.Names().empty()) << "the first request may still take effect";
    Sleep(context, 10min);
    ASSIGN_OR_RETURN(const Manifest next, Create(context, {}));
    RETURN_IF_ERROR(Repository::Open(context, {}).value()->Delete(context, next.id));
    EXPECT_EQ(objects_.Names(), std::vector<std::string>());
    objects_.SetFault(nullptr);
    return OkStatus();
  });
}

// W4. An incremental backup has the hash of its parent's manifest.
TEST_F(CreateTest, ALateManifestReplacesNoneOfAResumedBackup) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    Rows held;
    HoldManifest("backups/", held);
    EXPECT_FALSE(Create(context, {}).ok());
    Sleep(context, 1min);
    RETURN_IF_ERROR(Create(context, {.resume = true}).status());
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    ASSIGN_OR_RETURN(const Manifest dependent, Create(context, {.incremental = true}));
    EXPECT_EQ(dependent.kind, Kind::kIncremental);
    objects_.Write(held.begin()->first, held.begin()->second);
    RETURN_IF_ERROR(CheckTotals(context, dependent));
    return VerifyBackup(context, *Repository::Open(context, {}).value(), "", nullptr);
  });
}

// An earlier release could write a manifest twice.
TEST_F(CreateTest, VerificationFindsAReplacedParent) {
  RunWithCatalog([&](const Context& context) -> Status {
    ASSIGN_OR_RETURN(Manifest parent, Create(context, {}));
    ASSIGN_OR_RETURN(const Manifest dependent, Create(context, {.incremental = true}));
    ASSIGN_OR_RETURN(const auto repository, Repository::Open(context, {}));
    ++parent.finished_wall_ns;
    RETURN_IF_ERROR(repository->Publish(context, parent));
    EXPECT_EQ(repository->FindChain(context, dependent.to).status().code(), Code::kOutOfRange);
    EXPECT_EQ(VerifyBackup(context, *repository, "", nullptr).code(), Code::kDataLoss);
    EXPECT_EQ(VerifyBackup(context, *repository, dependent.id, nullptr).code(), Code::kDataLoss);
    return VerifyBackup(context, *repository, parent.id, nullptr);
  });
}

// W6. The node is cut off until its protection has lapsed, returns, and is then lost.
TEST_F(CreateTest, IsNotResumedOnceItsProtectionHasLapsed) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    Timestamp truncated;
    database_->before_export = [&](const kv::Span& span) -> Status {
      if (!span.Contains(prefix)) return OkStatus();
      if (!truncated.IsZero()) return CancelledError("the node is lost");
      truncated = database_->Now();
      sql::TruncateTablesCommand truncate;
      truncate.tables = {{.name = "t"}};
      RETURN_IF_ERROR(RunDdl(context, truncate));
      Sleep(context, 1s);
      database_->is_lost = true;
      Sleep(context, 6min);
      EXPECT_EQ(kv::ProtectedSince(context, *database_).value(), Timestamp::Max());
      RETURN_IF_ERROR(database_->ClearSpan(context, {prefix, ordered::PrefixEnd(prefix)}));
      database_->is_lost = false;
      Sleep(context, 1min);
      database_->is_lost = true;
      return CancelledError("the node is lost");
    };
    EXPECT_FALSE(Create(context, {}).ok());
    database_->before_export = nullptr;
    database_->is_lost = false;
    Sleep(context, 1min);
    ASSIGN_OR_RETURN(const Manifest next, Create(context, {.resume = true}));
    EXPECT_EQ(CountsOf(next)["postgres.public.t"], next.to < truncated ? 1U : 0U);
    return OkStatus();
  });
}

// Its rows stay until the backup has read them.
TEST_F(CreateTest, ATableThatIsEmptiedMeanwhileIsThereAsItWas) {
  RunWithCatalog([&](const Context& context) -> Status {
    RETURN_IF_ERROR(MakeTable(context, "t"));
    RETURN_IF_ERROR(Write(context, "t", {{"a", "1"}}));
    ASSIGN_OR_RETURN(const std::string prefix, PrefixOf(context, "t"));
    bool is_done = false;
    database_->before_export = [&](const kv::Span& span) -> Status {
      if (is_done || !span.Contains(prefix)) return OkStatus();
      is_done = true;
      sql::TruncateTablesCommand truncate;
      truncate.tables = {{.name = "t"}};
      RETURN_IF_ERROR(RunDdl(context, truncate));
      return context.runtime().scheduler().SleepFor(context, 10min);
    };
    ASSIGN_OR_RETURN(const Manifest manifest, Create(context, {}));
    EXPECT_TRUE(is_done);
    EXPECT_EQ(CountsOf(manifest), (std::map<std::string, uint64_t>{{"postgres.public.t", 1}}));
    return VerifyBackup(context, *Repository::Open(context, {}).value(), manifest.id, nullptr);
  });
}

TEST_F(CreateTest, OmitsOnlyStoragesThatWereDroppedBeforeItsTimestamp) {
  RunWithCatalog([&](const Context& context) -> Status {
    const auto truncate = [&](const std::string& name) {
      sql::TruncateTablesCommand command;
      command.tables = {{.name = name}};
      EXPECT_TRUE(RunDdl(context, command).ok());
      Sleep(context, 1s);
    };
    for (const char* name : {"early", "late"}) {
      RETURN_IF_ERROR(MakeTable(context, name));
      RETURN_IF_ERROR(Write(context, name, {{"a", "1"}}));
    }
    ASSIGN_OR_RETURN(const std::string early, PrefixOf(context, "early"));
    ASSIGN_OR_RETURN(const std::string late, PrefixOf(context, "late"));
    truncate("early");
    bool is_done = false;
    database_->before_export = [&](const kv::Span& span) {
      if (!std::exchange(is_done, true)) truncate("late");
      EXPECT_FALSE(span.Contains(early));
      return OkStatus();
    };
    ASSIGN_OR_RETURN(const Manifest manifest, Create(context, {}));
    ASSIGN_OR_RETURN(const Rows rows, RowsAt(context, late, manifest.to));
    EXPECT_EQ(rows.size(), 1U);
    return VerifyBackup(context, *Repository::Open(context, {}).value(), manifest.id, nullptr);
  });
}

}  // namespace
}  // namespace orrery::backup
