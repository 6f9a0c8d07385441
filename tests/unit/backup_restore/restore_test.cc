#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "backup/restore_job.h"
#include "orrery/backup/corrected_entries.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/runtime/threads_runtime.h"
#include "orrery/sql/session/index_check.h"
#include "orrery/sql/session/session_manager.h"
#include "support/fake_kv.h"
#include "unit/backup_restore/memory_repository.h"

namespace orrery::backup {
namespace {

class TextSink final : public sql::ResultSink {
 public:
  Status Row(std::span<const sql::Datum> values) override {
    for (const sql::Datum& value : values)
      text += (text.empty() || text.back() == ' ' ? "" : "|") + value.DebugString();
    text += " ";
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  void Describe(std::span<const sql::ResultColumn>, const sql::FormatCodes&) override {}
  void StartRows(std::span<const sql::ResultColumn>, const sql::FormatCodes&, const sql::FormatContext&) override {}
  void CommandComplete(std::string_view) override {}
  void EmptyQuery() override {}
  void SendNotice(const sql::ClientNotice&) override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  uint64_t Mark() const override { return text.size(); }
  bool Rewind(uint64_t mark) override {
    text.resize(mark);
    return true;
  }
  std::string text;
};

// One node over a database in memory.
class Cluster {
 public:
  explicit Cluster(const runtime::Context& context) : context_(context) {
    catalog_ = sql::NewCatalog(context_, *db_, {.node = NodeId(1)});
    EXPECT_TRUE(catalog_->Start(context_).ok());
    sessions_ = sql::NewSessionManager({.database = *db_, .catalog = *catalog_, .functions = *functions_});
    auto session =
        sessions_->Open(context_, {.user = "postgres", .database = "postgres", .is_node = true, .role = sql::kRoleOid});
    EXPECT_TRUE(session.ok()) << session.status().ToString();
    session_ = std::move(*session);
  }
  ~Cluster() {
    session_.reset();
    catalog_->Stop();
  }

  std::unique_ptr<sql::ClientSession> Open(const std::string& database) {
    auto session =
        sessions_->Open(context_, {.user = "postgres", .database = database, .is_node = true, .role = sql::kRoleOid});
    EXPECT_TRUE(session.ok()) << session.status().ToString();
    return session.ok() ? std::move(*session) : nullptr;
  }
  // Rows one after the other, or the error.
  std::string Run(std::string_view statements) { return RunIn(*session_, statements); }
  std::string RunIn(sql::ClientSession& session, std::string_view statements) {
    TextSink sink;
    const auto done = session.Query(context_, statements, sink);
    if (!done.ok()) return std::string(done.status().sqlstate()) + " " + std::string(done.status().message());
    if (!sink.text.empty()) sink.text.pop_back();
    return sink.text;
  }
  ServiceDeps deps() {
    return {.runtime = context_.runtime(),
            .database = *db_,
            .catalog = *catalog_,
            .log = log_,
            .cluster_id = "test",
            .node = NodeId(1),
            .lost_after = 3s,  // a busy machine renews late
            .noted_every = 1ms,
            .check_table = [this](const runtime::Context& context, sql::CatalogTxn& catalog, const sql::TablePtr& table,
                                  bool may_be_stale) -> Status {
              const auto computed = may_be_stale ? sql::ComputedEntries::kRecompute : sql::ComputedEntries::kCheck;
              RETURN_IF_ERROR(CheckIndexes(context, *db_, *functions_, nullptr, catalog, table, computed));
              return CheckForeignKeys(context, *db_, catalog, table);
            }};
  }
  kv::Database& db() { return *db_; }
  // Of user's tables, whoever may address them.
  uint64_t CountKeys() {
    kv::Batch read;
    read.Scan({kv::TablePrefix(DescriptorId(100)), std::string(kv::kMaxKey)});
    EXPECT_TRUE(db_->Read(context_, read).ok());
    return std::get<kv::ScanResponse>(read.responses[0]).rows.count();
  }

 private:
  runtime::Context context_;
  // Its time passes: who is silent for long enough is taken for lost.
  const std::unique_ptr<kv::Database> db_ =
      kv::MakeFakeDatabase([this] { return context_.runtime().clock().WallNowNs(); });
  const std::shared_ptr<const sql::FunctionCatalog> functions_ = sql::BuildFunctionCatalog();
  const std::unique_ptr<observability::LogSink> lines_ = observability::NewCallbackSink([](auto, auto) {});
  observability::Logger log_{context_.runtime().clock(), *lines_, observability::LogFormat::kText,
                             observability::LogLevel::kError};
  std::unique_ptr<sql::Catalog> catalog_;
  std::unique_ptr<sql::SessionFactory> sessions_;
  std::unique_ptr<sql::ClientSession> session_;
};

class RestoreTest : public testing::Test {
 protected:
  RestoreTest() {
    EXPECT_EQ(from_.Run("CREATE TABLE customers (id int PRIMARY KEY, name text);"
                        "INSERT INTO customers SELECT i, 'c' || i FROM generate_series(1, 20) i;"
                        "CREATE TABLE orders (id serial PRIMARY KEY, customer int REFERENCES customers, total numeric,"
                        "  note varchar DEFAULT 'none', CHECK (total > 0));"
                        "CREATE INDEX orders_by_total ON orders (total DESC, upper(note)) WHERE total > 3;"
                        "INSERT INTO orders (customer, total) SELECT i, i * 1.50 FROM generate_series(1, 20) i;"
                        "COMMENT ON TABLE orders IS 'what they want';"
                        "COMMENT ON COLUMN orders.total IS 'in euros'"),
              "");
  }
  StatusOr<RestoreReport> Restore(Cluster& to, const RestoreOptions& options) {
    return RestoreJob(context_, to.deps(), backup_, options, nullptr).Run();
  }
  static std::string Told(const StatusOr<RestoreReport>& report) {
    if (!report.ok()) return std::string(report.status().sqlstate()) + " " + std::string(report.status().message());
    std::string out;
    for (const TableTotals& table : report->tables)
      out += table.database + "." + table.schema + "." + table.name + ":" + std::to_string(table.rows) + " ";
    for (const std::string& notice : report->notices) out += "\n" + notice;
    return out;
  }

  std::unique_ptr<runtime::ThreadsRuntime> runtime_ = runtime::ThreadsRuntime::Create();
  runtime::Context context_{*runtime_};
  Cluster from_{context_};
  MemoryRepository backup_;
};

TEST_F(RestoreTest, AClusterComesBackWithAllThatItHad) {
  EXPECT_EQ(from_.Run("CREATE ROLE reader; GRANT SELECT ON orders TO reader; CREATE SCHEMA shop;"
                      "CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TABLE shop.moods (m mood PRIMARY KEY);"
                      "INSERT INTO shop.moods VALUES ('happy');"
                      "CREATE VIEW shop.big AS SELECT * FROM orders WHERE total > 28"),
            "");
  const std::string ids = from_.Run("SELECT oid, relname FROM pg_class WHERE oid > 16383 ORDER BY oid");
  backup_.Take(context_, from_.db());
  Cluster to(context_);
  EXPECT_EQ(Told(Restore(to, {})), "postgres.public.customers:20 postgres.public.orders:20 postgres.shop.moods:1 ");
  EXPECT_EQ(to.Run("SELECT oid, relname FROM pg_class WHERE oid > 16383 ORDER BY oid"), ids);
  EXPECT_EQ(to.Run("SELECT count(*), sum(total) FROM orders"), from_.Run("SELECT count(*), sum(total) FROM orders"));
  EXPECT_EQ(to.Run("SELECT id FROM orders WHERE total > 28 AND upper(note) = 'NONE' ORDER BY total DESC"), "20 19");
  EXPECT_EQ(to.Run("SELECT count(*) FROM shop.big"), "2");
  EXPECT_EQ(to.Run("SELECT m FROM shop.moods"), from_.Run("SELECT m FROM shop.moods"));
  EXPECT_EQ(to.Run("SELECT obj_description('orders'::regclass), has_table_privilege('reader', 'orders', 'SELECT')"),
            "'what they want'|true");
  EXPECT_EQ(to.Run("INSERT INTO orders (customer, total) VALUES (99, 1)").substr(0, 5), "23503");
  EXPECT_EQ(to.Run("INSERT INTO orders (customer, total) VALUES (1, 1) RETURNING id > 20"), "true");
  EXPECT_EQ(to.Run("CREATE TABLE later (a int); SELECT 'later'::regclass::oid > max(oid) FROM pg_class"
                   " WHERE relname <> 'later' AND oid < 1000000"),
            "true");
}

TEST_F(RestoreTest, AClusterComesBackIntoANewOneAlone) {
  backup_.Take(context_, from_.db());
  EXPECT_EQ(Told(Restore(from_, {})), "55000 the cluster is not new: there is table public.customers");
  Cluster to(context_);
  EXPECT_EQ(to.Run("CREATE ROLE reader"), "");
  EXPECT_EQ(Told(Restore(to, {})), "55000 the cluster is not new: there is role reader");
}

// A table that somebody has emptied by mistake comes back beside it.
TEST_F(RestoreTest, ATableComesBackBesideWhatIsThere) {
  backup_.Take(context_, from_.db());
  EXPECT_EQ(from_.Run("DELETE FROM orders; CREATE SCHEMA old"), "");
  RestoreOptions options{.table = "orders"};
  EXPECT_EQ(Told(Restore(from_, options)), "42P07 relation \"orders\" already exists in schema \"public\"");
  options.to_schema = "old";
  EXPECT_EQ(Told(Restore(from_, options)),
            "postgres.old.orders:20 \nforeign key orders_customer_fkey: omitted, because the table is restored "
            "under another name");
  EXPECT_EQ(from_.Run("SELECT count(*), sum(total) FROM old.orders"), "20|315.00");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM orders"), "0");
  EXPECT_EQ(from_.Run("SELECT obj_description('old.orders'::regclass), col_description('old.orders'::regclass, 3)"),
            "'what they want'|'in euros'");
  EXPECT_EQ(from_.Run("INSERT INTO old.orders (customer, total) VALUES (1, 1) RETURNING id > 20, note"), "true|'none'");
  options.to_schema = "public";
  options.to_name = "orders_again";
  EXPECT_TRUE(Restore(from_, options).ok());
  EXPECT_EQ(from_.Run("SELECT count(*) FROM orders_again WHERE total > 3 AND total < 5"), "1");
  EXPECT_EQ(from_.Run("DROP TABLE orders CASCADE"), "");
  EXPECT_TRUE(Restore(from_, {.table = "orders"}).ok());
  EXPECT_EQ(from_.Run("ALTER TABLE orders VALIDATE CONSTRAINT orders_customer_fkey"), "");
  EXPECT_EQ(from_.Run("DELETE FROM customers WHERE id = 3").substr(0, 5), "23503");
}

TEST_F(RestoreTest, ADroppedTableComesBackWithoutWhatIsGone) {
  EXPECT_EQ(from_.Run("CREATE ROLE reader; GRANT SELECT ON orders TO reader; CREATE SEQUENCE numbers;"
                      "ALTER TABLE orders ADD COLUMN number int DEFAULT nextval('numbers')"),
            "");
  backup_.Take(context_, from_.db());
  EXPECT_EQ(from_.Run("DROP TABLE orders, customers; DROP SEQUENCE numbers; DROP ROLE reader"), "");
  EXPECT_EQ(Told(Restore(from_, {.table = "orders"})),
            "postgres.public.orders:20 \nrights of role reader: there is no such role"
            "\nforeign key orders_customer_fkey: the table that it refers to is not here as it was"
            "\ndefault of column number: the sequence that it asks is not here");
  EXPECT_EQ(from_.Run("SELECT count(*), sum(number) FROM orders"), "20|210");
  EXPECT_EQ(from_.Run("SELECT conname FROM pg_constraint WHERE conrelid = 'orders'::regclass ORDER BY 1"),
            "'orders_pkey' 'orders_total_check'");
}

class PartitionedRestoreTest : public RestoreTest {
 protected:
  static constexpr std::string_view kPlaces = "SELECT tableoid::regclass::text, count(*) FROM ";
  PartitionedRestoreTest() {
    EXPECT_EQ(from_.Run(R"(
      CREATE SCHEMA far; CREATE TABLE seen (id int);
      CREATE TABLE log (id serial, day int, customer int REFERENCES customers, up int, note text CHECK (note <> ''),
                        PRIMARY KEY (id, day), FOREIGN KEY (up, day) REFERENCES log) PARTITION BY RANGE (day);
      CREATE TABLE log_old PARTITION OF log FOR VALUES FROM (0) TO (10) PARTITION BY HASH (id);
      CREATE TABLE log_old_0 PARTITION OF log_old FOR VALUES WITH (MODULUS 2, REMAINDER 0);
      CREATE TABLE far.odd PARTITION OF log_old FOR VALUES WITH (MODULUS 2, REMAINDER 1);
      CREATE TABLE log_rest (note text CONSTRAINT log_note_check CHECK (note <> ''), up int, customer int,
                             day int NOT NULL, id int NOT NULL);
      ALTER TABLE log ATTACH PARTITION log_rest DEFAULT;
      CREATE INDEX log_by_note ON log (upper(note)); COMMENT ON TABLE log_rest IS 'the rest';
      INSERT INTO log (day, customer, note) SELECT i, i, 'n' || i FROM generate_series(1, 20) i;
      CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen VALUES (1); RETURN NULL; END';
      CREATE TRIGGER sees AFTER INSERT ON log FOR EACH ROW EXECUTE FUNCTION see())"),
              "");
    backup_.Take(context_, from_.db());
  }
  std::string Tree(const std::string& table) {
    return from_.Run("SELECT string_agg(relid::text, ' ' ORDER BY relid::text) FROM pg_partition_tree('" + table +
                     "')");
  }
  std::string Places(const std::string& table) {
    return from_.Run(std::string(kPlaces) + table + " GROUP BY 1 ORDER BY 1");
  }
};

TEST_F(PartitionedRestoreTest, ADroppedTableComesBackWithItsPartitions) {
  const std::string tree = Tree("log");
  const std::string indexes = Tree("log_by_note");
  const std::string places = Places("log");
  EXPECT_EQ(from_.Run("DROP TABLE log"), "");
  const std::string planned = Told(Restore(from_, {.table = "log", .dry_run = true}));
  EXPECT_EQ(Told(Restore(from_, {.table = "log"})), planned);
  EXPECT_EQ(Tree("log"), tree);
  EXPECT_EQ(Tree("log_by_note"), indexes);
  EXPECT_EQ(Places("log"), places);
  EXPECT_EQ(from_.Run("SELECT obj_description('log_rest'::regclass)"), "'the rest'");
  EXPECT_EQ(from_.Run("INSERT INTO log_old (day, customer, note) VALUES (3, 1, 'x') RETURNING id > 20"), "true");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM seen"), "1");
  EXPECT_EQ(from_.Run("INSERT INTO log (day, customer) VALUES (30, 99)").substr(0, 5), "23503");
  EXPECT_EQ(from_.Run("INSERT INTO log (day, up) VALUES (3, 999)").substr(0, 5), "23503");
  EXPECT_EQ(from_.Run("DELETE FROM orders"), "");
  EXPECT_EQ(from_.Run("DELETE FROM customers WHERE id = 15").substr(0, 5), "23503");
  EXPECT_EQ(from_.Run("ALTER TABLE log VALIDATE CONSTRAINT log_customer_fkey"), "");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM pg_constraint WHERE NOT convalidated"), "0");
  EXPECT_EQ(
      from_.Run("ALTER TABLE log DETACH PARTITION log_rest; DROP TABLE log_rest, log; DROP TABLE customers CASCADE"),
      "");
}

TEST_F(PartitionedRestoreTest, ValidationFindsOrphansInPartitions) {
  EXPECT_EQ(from_.Run("DROP TABLE log; DELETE FROM orders; DELETE FROM customers WHERE id = 4"), "");
  EXPECT_TRUE(Restore(from_, {.table = "log"}).ok());
  EXPECT_EQ(from_.Run("ALTER TABLE log VALIDATE CONSTRAINT log_customer_fkey").substr(0, 5), "23503");
}

TEST_F(PartitionedRestoreTest, PartitionsFollowANewNameOrSchema) {
  const std::string places = Places("log");
  ASSERT_TRUE(Restore(from_, {.table = "log", .to_name = "was"}).ok());
  EXPECT_EQ(Tree("was"), "'far.was_odd was was_old was_old_0 was_rest'");
  ASSERT_TRUE(Restore(from_, {.table = "log", .to_schema = "kept"}).ok());
  EXPECT_EQ(Tree("kept.log"), "'kept.log kept.log_old kept.log_old_0 kept.log_rest kept.odd'");
  for (const std::string table : {"was", "kept.log"}) {
    EXPECT_EQ(from_.Run("SELECT count(*) FROM (TABLE log INTERSECT TABLE " + table + ") t"), "20");
    EXPECT_EQ(from_.Run("INSERT INTO " + table + " (day, customer) VALUES (3, 99) RETURNING id > 20"), "true");
    EXPECT_EQ(from_.Run("DROP TABLE " + table), "");
  }
  EXPECT_EQ(from_.Run("SELECT count(*) FROM seen"), "0");
  EXPECT_EQ(Places("log"), places);
}

TEST_F(PartitionedRestoreTest, ADetachedPartitionKeepsItsName) {
  EXPECT_EQ(from_.Run("ALTER TABLE log DETACH PARTITION log_rest; DROP TABLE log CASCADE; DROP SCHEMA far"), "");
  const std::string told = Told(Restore(from_, {.table = "log"}));
  EXPECT_NE(told.find("partition log_rest: restored as log_rest_1"), std::string::npos) << told;
  EXPECT_NE(told.find("partition odd: schema far does not exist"), std::string::npos) << told;
  EXPECT_EQ(Tree("log"), "'log log_old log_old_0 log_rest_1 odd'");
}

TEST_F(PartitionedRestoreTest, APartitionedPartitionBecomesARoot) {
  EXPECT_EQ(from_.Run("DROP TABLE log_old CASCADE"), "");
  const StatusOr<RestoreReport> report = Restore(from_, {.table = "log_old"});
  ASSERT_TRUE(report.ok()) << report.status().ToString();
  EXPECT_EQ(Tree("log_old"), "'far.odd log_old log_old_0'");
  EXPECT_EQ(from_.Run("INSERT INTO log_old (day) VALUES (50); SELECT count(*) FROM log_old"), "10");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM seen"), "0");
  EXPECT_EQ(from_.Run("DROP TABLE log_old"), "");
}

TEST_F(RestoreTest, ADatabaseComesBackUnderAnotherName) {
  EXPECT_EQ(from_.Run("CREATE SCHEMA shop; CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE SEQUENCE numbers START 5;"
                      "CREATE TABLE shop.moods (m mood PRIMARY KEY, n int DEFAULT nextval('numbers'));"
                      "INSERT INTO shop.moods VALUES ('happy'); CREATE MATERIALIZED VIEW shop.sums AS"
                      " SELECT sum(total) AS s FROM orders;"
                      "CREATE VIEW shop.big AS SELECT o.id, c.name FROM orders o JOIN customers c ON c.id = o.customer"
                      " WHERE o.total > 28"),
            "");
  backup_.Take(context_, from_.db());
  EXPECT_EQ(from_.Run("DELETE FROM orders; DELETE FROM customers"), "");
  const RestoreOptions options{.database = "postgres", .to_database = "before"};
  EXPECT_EQ(Told(Restore(from_, options)),
            "before.public.customers:20 before.public.orders:20 before.shop.moods:1 before.shop.sums:1 ");
  EXPECT_EQ(Told(Restore(from_, options)), "42P04 database \"before\" already exists");
  auto before = from_.Open("before");
  ASSERT_NE(before, nullptr);
  const auto run = [&](std::string_view statements) { return from_.RunIn(*before, statements); };
  EXPECT_EQ(run("SELECT count(*), sum(total) FROM orders"), "20|315.00");
  EXPECT_EQ(run("SELECT id, name FROM shop.big ORDER BY id"), "19|'c19' 20|'c20'");
  EXPECT_EQ(run("SELECT s FROM shop.sums"), "315.00");
  EXPECT_EQ(run("SELECT count(*) FROM shop.moods WHERE m = 'happy' AND n = 5"), "1");
  EXPECT_EQ(run("SELECT obj_description('orders'::regclass)"), "'what they want'");
  EXPECT_EQ(run("INSERT INTO orders (customer, total) VALUES (99, 1)").substr(0, 5), "23503");
  EXPECT_EQ(run("DELETE FROM customers WHERE id = 3").substr(0, 5), "23503");
  EXPECT_EQ(run("INSERT INTO orders (customer, total) VALUES (1, 1) RETURNING id > 20"), "true");
  EXPECT_EQ(run("INSERT INTO shop.moods VALUES ('sad') RETURNING n > 5"), "true");
  EXPECT_EQ(run("DROP TABLE orders").substr(0, 5), "2BP01") << "a view reads it";
  EXPECT_EQ(from_.Run("SELECT count(*) FROM orders"), "0");
  before.reset();
  EXPECT_EQ(from_.Run("DROP DATABASE before"), "");

  backup_.readable = backup_.objects().size() - 1;
  EXPECT_EQ(Told(Restore(from_, options)).substr(0, 5), "XX001");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM pg_database WHERE datname = 'before'"), "0");
}

TEST_F(RestoreTest, ARestoredDatabaseHasTypesOfItsOwn) {
  const auto run = [&](const char* database, std::string_view statements) {
    return from_.RunIn(*from_.Open(database), statements);
  };
  EXPECT_EQ(from_.Run("CREATE DATABASE shop"), "");
  EXPECT_EQ(run("shop",
                "CREATE TYPE mood AS ENUM ('sad'); CREATE COLLATION german (provider = icu, locale = 'de');"
                "CREATE TABLE moods (m mood[]); INSERT INTO moods VALUES ('{sad}')"),
            "");
  backup_.Take(context_, from_.db());
  constexpr std::string_view kRead = "SELECT count(*) FROM moods WHERE m[1] = 'sad'::mood AND 'ä' < 'z' COLLATE german";
  ASSERT_EQ(Told(Restore(from_, {.database = "shop", .to_database = "beside"})), "beside.public.moods:1 ");
  EXPECT_EQ(run("shop", "DROP TABLE moods; DROP TYPE mood"), "");
  EXPECT_EQ(run("beside", kRead), "1");
  EXPECT_EQ(from_.Run("DROP DATABASE shop"), "");
  EXPECT_EQ(run("beside", kRead), "1");
  EXPECT_EQ(run("beside", "ALTER TYPE mood RENAME VALUE 'sad' TO 'low'"), "");
  EXPECT_EQ(from_.Run("DROP DATABASE beside"), "");
  ASSERT_EQ(Told(Restore(from_, {.database = "shop", .to_database = "shop"})), "shop.public.moods:1 ");
  EXPECT_EQ(run("shop", kRead), "1");
}

TEST_F(RestoreTest, ASequenceOrAViewComesBackAlone) {
  EXPECT_EQ(from_.Run("CREATE SEQUENCE numbers; CREATE VIEW big AS SELECT id FROM orders WHERE total > 28;"
                      "CREATE MATERIALIZED VIEW sums AS SELECT sum(total) AS s FROM orders;"
                      "SELECT nextval('numbers') + nextval('numbers')"),
            "3");
  backup_.Take(context_, from_.db());
  EXPECT_EQ(from_.Run("DROP SEQUENCE numbers; DROP VIEW big; DROP MATERIALIZED VIEW sums"), "");
  EXPECT_EQ(Told(Restore(from_, {.table = "numbers"})), "");
  EXPECT_EQ(from_.Run("SELECT nextval('numbers') > 2"), "true");
  EXPECT_EQ(Told(Restore(from_, {.table = "big"})), "");
  EXPECT_EQ(from_.Run("SELECT count(*) FROM big"), "2");
  EXPECT_EQ(Told(Restore(from_, {.table = "sums"})), "postgres.public.sums:1 ");
  EXPECT_EQ(from_.Run("SELECT s FROM sums"), "315.00");
  EXPECT_EQ(from_.Run("DROP TABLE orders").substr(0, 5), "2BP01") << "views read it";
  EXPECT_EQ(from_.Run("DROP TABLE orders CASCADE"), "");
  EXPECT_EQ(Told(Restore(from_, {.table = "big"})), "42P01 view \"big\" reads table public.orders, which is not here");
}

// Whoever makes a table while a cluster comes back has taken its id before, and ends before; or takes one after all of
// the backup's.
TEST_F(RestoreTest, ATableThatIsJustBeingMadeGetsNoIdOfTheBackup) {
  for (int i = 0; i < 20; ++i) EXPECT_EQ(from_.Run("CREATE TABLE t" + std::to_string(i) + " (a int)"), "");
  const uint64_t last = std::stoul(from_.Run("SELECT 't19'::regclass::oid::int8"));
  backup_.Take(context_, from_.db());
  Cluster to(context_);
  EXPECT_EQ(to.Run("BEGIN; CREATE TABLE early (a int)"), "");
  const runtime::Context impatient = context_.WithTimeout(300ms);
  EXPECT_FALSE(RestoreJob(impatient, to.deps(), backup_, {}, nullptr).Run().ok());
  EXPECT_EQ(to.Run("COMMIT; CREATE TABLE later (a int)"), "");
  EXPECT_LT(std::stoul(to.Run("SELECT 'later'::regclass::oid::int8")), last) << "ids were raised beside a new table";
  EXPECT_EQ(Told(Restore(to, {})), "55000 the cluster is not new: there is table public.early");
}

// Whatever fails leaves the cluster as it was, and nothing in the way of the next try.
TEST_F(RestoreTest, AFailedRestoreLeavesNothingBehind) {
  backup_.Take(context_, from_.db());
  Cluster to(context_);
  backup_.readable = backup_.objects().size() - 1;
  EXPECT_EQ(Told(Restore(to, {})).substr(0, 5), "XX001");
  for (int i = 0; i < 1'000'000 && to.CountKeys() > 0; ++i) {  // the catalog's task clears them
  }
  EXPECT_EQ(to.CountKeys(), 0U);
  EXPECT_EQ(to.Run("SELECT count(*) FROM pg_class WHERE oid > 16383 AND oid < 1000000"), "0");
  backup_.readable = SIZE_MAX;
  EXPECT_TRUE(Restore(to, {}).ok());
  EXPECT_EQ(to.Run("SELECT count(*) FROM orders"), "20");
}

class InterruptedRestoreTest : public RestoreTest {
 protected:
  // More rows than are read at once.
  InterruptedRestoreTest() {
    EXPECT_EQ(from_.Run("CREATE TABLE large (id int PRIMARY KEY, filling text);"
                        "INSERT INTO large SELECT i, repeat('x', 1000) FROM generate_series(1, 20000) i"),
              "");
    backup_.Take(context_, from_.db());
  }
  // The store goes away when two thirds are read.
  void Interrupt(Cluster& to, const RestoreOptions& options) {
    backup_.readable = backup_.objects().size() * 2 / 3;
    backup_.failure = Code::kUnavailable;
    EXPECT_EQ(Restore(to, options).status().code(), Code::kUnavailable);
    EXPECT_GT(to.CountKeys(), 1000U) << "nothing of it has stayed";
    EXPECT_EQ(to.Run("SELECT count(*) FROM pg_class WHERE relname = 'large'"), "0");
    backup_.readable = SIZE_MAX;
    backup_.reads = 0;
  }
  std::vector<UnfinishedRestore> Unfinished(Cluster& to) {
    return ListUnfinished<UnfinishedRestore>(context_, to.db()).value();
  }
};

TEST_F(InterruptedRestoreTest, GoesOnWhereItWas) {
  Cluster to(context_);
  Interrupt(to, {});
  const StatusOr<RestoreReport> report = Restore(to, {});
  EXPECT_EQ(Told(report), "postgres.public.customers:20 postgres.public.orders:20 postgres.public.large:20000 ");
  EXPECT_LT(backup_.reads, backup_.objects().size() * 2 / 3) << "all is read again";
  EXPECT_EQ(to.Run("SELECT count(*), sum(id), min(length(filling)) FROM large"), "20000|200010000|1000");
  EXPECT_TRUE(Unfinished(to).empty());
}

TEST_F(InterruptedRestoreTest, KeepsTheDatabaseThatWasMadeForIt) {
  Cluster to(context_);
  const RestoreOptions options{.database = "postgres", .to_database = "before"};
  Interrupt(to, options);
  EXPECT_TRUE(Restore(to, options).ok());
  EXPECT_LT(backup_.reads, backup_.objects().size() * 2 / 3) << "all is read again";
  auto before = to.Open("before");
  ASSERT_NE(before, nullptr);
  EXPECT_EQ(to.RunIn(*before, "SELECT count(*), sum(id) FROM large"), "20000|200010000");
}

TEST_F(InterruptedRestoreTest, LeavesNothingIfNobodyGoesOn) {
  Cluster to(context_);
  Interrupt(to, {.database = "postgres", .to_database = "before"});
  EXPECT_TRUE(DiscardAbandonedRestores(context_, to.deps()).ok());
  ASSERT_EQ(Unfinished(to).size(), 1U) << "somebody may still go on";
  EXPECT_TRUE(kv::EndProtection(context_, to.db(), Unfinished(to)[0].owner).ok());  // as if hours had gone by
  EXPECT_TRUE(DiscardAbandonedRestores(context_, to.deps()).ok());
  EXPECT_TRUE(Unfinished(to).empty());
  EXPECT_EQ(to.CountKeys(), 0U);
  EXPECT_EQ(to.Run("SELECT count(*) FROM pg_database WHERE datname = 'before'"), "0");
}

TEST_F(RestoreTest, WhatIsNotAsItWasBackedUpIsRefused) {
  backup_.Take(context_, from_.db());
  Cluster to(context_);
  const StatusOr<RestoreReport> looked = Restore(to, {.dry_run = true});
  ASSERT_TRUE(looked.ok()) << looked.status().ToString();
  EXPECT_EQ(to.CountKeys(), 0U);
  backup_.manifest().tables = looked->tables;
  EXPECT_TRUE(Restore(to, {.dry_run = true}).ok());
  backup_.manifest().tables[0].rows = 21;
  EXPECT_EQ(Told(Restore(to, {.dry_run = true})),
            "XX001 table public.customers was backed up with 21 rows, and 20 rows were restored");
  backup_.manifest().tables[0].rows = 20;
  ++backup_.manifest().tables[0].checksum;
  EXPECT_EQ(Told(Restore(to, {})),
            "XX001 table public.customers was backed up with 20 rows, and 20 rows of other values were restored");
  backup_.manifest().tables.clear();
  backup_.manifest().spans.front().end = kv::TablePrefix(DescriptorId(16'385));
  EXPECT_EQ(Told(Restore(to, {})), "XX001 backup full has a gap in what is to be restored");
}

// An index that lacks an entry would hide a row.
TEST_F(RestoreTest, IndexesAreComparedWithTheirTables) {
  const uint64_t orders = std::stoul(from_.Run("SELECT 'orders'::regclass::oid::int8"));
  std::string prefix = kv::TablePrefix(DescriptorId(orders));
  kv::Batch read;
  read.Scan({prefix, kv::TablePrefix(DescriptorId(orders + 1))}, kv::Direction::kReverse);
  ASSERT_TRUE(from_.db().Read(context_, read).ok());
  auto last = std::get<kv::ScanResponse>(read.responses[0]).rows.Begin();
  ASSERT_TRUE(last.Next());
  kv::Batch erase;
  erase.Delete(last.key());
  ASSERT_TRUE(from_.db().Begin({})->RunAndCommit(context_, erase).ok());
  backup_.Take(context_, from_.db());
  Cluster upgraded(context_);
  EXPECT_TRUE(Restore(upgraded, {}).ok());  // an older release may have evaluated the predicate differently
  backup_.manifest().entries_version = uint32_t(kLatestResults);
  Cluster to(context_);
  EXPECT_EQ(Told(Restore(to, {})).substr(0, 58), "XX001 index orders_by_total of table public.orders: Key (i");
  EXPECT_TRUE(Restore(to, {.verify = false}).ok());
}

TEST_F(RestoreTest, ForeignKeysAreComparedWithTheirTables) {
  EXPECT_EQ(from_.Run("CREATE TABLE parts (o int REFERENCES orders, c int REFERENCES customers);"
                      "INSERT INTO parts VALUES (1, 1), (1, 2), (NULL, 3)"),
            "");
  backup_.Take(context_, from_.db());
  {
    Cluster to(context_);
    EXPECT_TRUE(Restore(to, {}).ok());
  }
  kv::Batch customers;
  const uint64_t id = std::stoul(from_.Run("SELECT 'customers'::regclass::oid::int8"));
  const std::string prefix = kv::TablePrefix(DescriptorId(id));
  customers.Scan({prefix, ordered::PrefixEnd(prefix)});
  ASSERT_TRUE(from_.db().Read(context_, customers).ok());
  auto first = std::get<kv::ScanResponse>(customers.responses[0]).rows.Begin();
  ASSERT_TRUE(first.Next());
  kv::Batch erase;
  erase.Delete(first.key());
  ASSERT_TRUE(from_.db().Begin({})->RunAndCommit(context_, erase).ok());
  MemoryRepository without_it;
  without_it.Take(context_, from_.db());
  Cluster to(context_);
  const auto restore = [&](const RestoreOptions& options) {
    return RestoreJob(context_, to.deps(), without_it, options, nullptr).Run().status();
  };
  EXPECT_EQ(restore({}).sqlstate(), "23503") << restore({}).ToString();
  EXPECT_TRUE(restore({.verify = false}).ok());
}

TEST_F(PartitionedRestoreTest, ForeignKeysAreComparedWithPartitions) {
  EXPECT_EQ(from_.Run("CREATE TABLE notes (id int8, day int2, FOREIGN KEY (day, id) REFERENCES log (day, id));"
                      "INSERT INTO notes SELECT id, day FROM log; UPDATE log SET up = id"),
            "");
  const auto restore = [&] {
    MemoryRepository backup;
    backup.Take(context_, from_.db());
    Cluster to(context_);
    return RestoreJob(context_, to.deps(), backup, {}, nullptr).Run().status();
  };
  EXPECT_EQ(restore().ToString(), OkStatus().ToString());
  // An orphan in a nested partition, in the default one, and of a partition that refers to its own root.
  for (const std::string orphan : {"INSERT INTO notes VALUES (99, 3)", "INSERT INTO notes VALUES (3, 15)",
                                   "UPDATE log SET up = 99 WHERE day = 15"}) {
    EXPECT_EQ(from_.Run("SET LOCAL session_replication_role = replica;" + orphan), "");
    EXPECT_EQ(restore().sqlstate(), "23503") << orphan;
    EXPECT_EQ(from_.Run("DELETE FROM notes; UPDATE log SET up = id"), "");
  }
}

}  // namespace
}  // namespace orrery::backup
