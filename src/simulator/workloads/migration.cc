// Migration: clients change the schema of a table online while others write it. Every write also goes to a twin table
// whose schema never changes. In every snapshot the two must be equal, and each index must agree with its table.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kMigratedIndexRule = "T37 an index that was built online agrees with its table";
constexpr std::string_view kMigratedRowsRule = "T38 a table that was copied online has the committed rows";
constexpr std::string_view kJobOutcomeRule = "T39 a job has one outcome";
constexpr std::string_view kMigrationErrorRule = "a statement ends with an error that it may have";
constexpr uint64_t kStockRows = 24;

constexpr std::string_view kMigrations[] = {
    "CREATE INDEX CONCURRENTLY IF NOT EXISTS by_amount ON stock (amount) INCLUDE (shelf)",
    "CREATE INDEX CONCURRENTLY IF NOT EXISTS by_shelf ON stock ((shelf + 1)) WHERE amount > 300",
    "CREATE UNIQUE INDEX CONCURRENTLY IF NOT EXISTS by_code ON stock (code)",
    "DROP INDEX CONCURRENTLY IF EXISTS by_amount",
    "DROP INDEX CONCURRENTLY IF EXISTS by_shelf",
    "DROP INDEX CONCURRENTLY IF EXISTS by_code",
    "REINDEX TABLE CONCURRENTLY stock",
    "ALTER TABLE stock ALTER amount TYPE numeric",
    "ALTER TABLE stock ALTER amount TYPE int",
    "ALTER TABLE stock ALTER id TYPE bigint",
    "ALTER TABLE stock ALTER id TYPE int",
    "ALTER TABLE stock ALTER shelf SET NOT NULL",
    "ALTER TABLE stock ALTER shelf DROP NOT NULL",
};

class MigrationWorkload final : public Workload {
 public:
  explicit MigrationWorkload(SimCluster& cluster) : report_(cluster.report()) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(client.Run(
        OnBoth("DROP TABLE IF EXISTS @; CREATE TABLE @ (id int PRIMARY KEY, amount int, shelf int, code int);"
               "CREATE INDEX ON @ (shelf); INSERT INTO @ SELECT g, g * 40, g % 5, g FROM generate_series(0, 19) g")));
    return FindStorage(client);
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    if (env.rng.Percent(8)) return IgnoreError(Audit(client), "faults may interrupt it");
    if (env.rng.Percent(2)) return Judge(env, client.Run(std::string(kCancelJobs)), "cancellations");
    if (migrations_ > (env.rng.Percent(3) ? 1 : 0)) return Judge(env, Write(env, client), "operations");
    ++migrations_;
    Judge(env, Migrate(env, client), "migrations");
    --migrations_;
  }

  bool Finish(ClientEnv& env) override {
    SqlAnswer running;
    return SqlClient(env)
               .Run("SELECT state FROM orrery.jobs WHERE state = 'running' AND kind <> 'change feed'", running)
               .ok() &&
           running.rows.empty();
  }

  std::string SplitKey(Rng& rng) const override {
    std::string key = kv::TablePrefix(DescriptorId(storage_));
    ordered::AppendUint(key, 1 + rng.Below(2));
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kStockRows)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel&) override {
    const Status checked = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) {
      SqlClient client(env);
      RETURN_IF_ERROR(Audit(client));
      return client.Run("ALTER TABLE stock ADD last int");  // waits forever if a change has lost its job
    });
    if (!checked.ok()) report_.Violate("the table can be read and altered when all is quiet", checked.ToString());
  }

 private:
  static constexpr std::string_view kCancelJobs =
      "SELECT orrery.cancel_job(job)::text FROM orrery.jobs WHERE state = 'running' AND kind <> 'change feed'";

  static std::string OnBoth(const std::string& statement) {
    return absl::StrReplaceAll(statement, {{"@", "stock"}}) + ";" + absl::StrReplaceAll(statement, {{"@", "twin"}});
  }

  static std::string RandomWrite(Rng& rng, const std::string& id) {
    const std::string amount = std::to_string(rng.Below(1000));
    const std::string shelf = rng.Percent(5) ? "NULL" : std::to_string(rng.Below(5));
    const std::string code = std::to_string(rng.Below(300));
    switch (rng.Below(5)) {
      case 0: return "DELETE FROM @ WHERE id = " + id;
      case 1: return "UPDATE @ SET amount = " + amount + " WHERE id = " + id;
      case 2: return "UPDATE @ SET shelf = " + shelf + ", code = " + code + " WHERE id = " + id;
      default:
        return "INSERT INTO @ VALUES (" + id + ", " + amount + ", " + shelf + ", " + code +
               ") ON CONFLICT (id) DO UPDATE SET amount = excluded.amount";
    }
  }

  // Under READ COMMITTED, two statements may find different rows, so one statement changes both tables.
  static Status Write(ClientEnv& env, SqlClient& client) {
    const bool has_snapshot = env.rng.Percent(40);
    RETURN_IF_ERROR(client.Run(has_snapshot ? "BEGIN ISOLATION LEVEL REPEATABLE READ" : "BEGIN"));
    for (uint64_t left = 1 + env.rng.Below(2); left > 0; --left) {
      const std::string write = RandomWrite(env.rng, std::to_string(env.rng.Below(kStockRows)));
      const std::string mirror = write.starts_with("DELETE")
                                     ? "DELETE FROM twin WHERE id IN (SELECT id FROM changed)"
                                     : "INSERT INTO twin SELECT * FROM changed ON CONFLICT (id) DO UPDATE SET "
                                       "amount = excluded.amount, shelf = excluded.shelf, code = excluded.code";
      RETURN_IF_ERROR(client.Run(has_snapshot ? OnBoth(write)
                                              : "WITH changed AS (" + absl::StrReplaceAll(write, {{"@", "stock"}}) +
                                                    " RETURNING *) " + mirror));
      const Duration pause = env.rng.Percent(5) ? env.rng.Between(200ms, 1s) : env.rng.Between(0ms, 20ms);
      RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, pause));
    }
    return client.Run(env.rng.Percent(90) ? "COMMIT" : "ROLLBACK");
  }

  Status Migrate(ClientEnv& env, SqlClient& client) {
    RETURN_IF_ERROR(client.Run("SET orrery.checkpoint_rows = " + std::to_string(3 + env.rng.Below(8))));
    RETURN_IF_ERROR(client.Run(std::string(kMigrations[env.rng.Below(std::size(kMigrations))])));
    RETURN_IF_ERROR(FindStorage(client));
    return Audit(client);
  }

  Status FindStorage(SqlClient& client) {
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT relfilenode::text FROM pg_class WHERE relname = 'stock'", answer));
    storage_ = std::stoull(answer.rows.at(0));
    return OkStatus();
  }

  void Judge(const ClientEnv& env, const Status& status, const std::string& what) {
    if (env.life->fenced) return;
    if (status.ok()) return report_.Count(what + " committed");
    const std::string state(status.sqlstate());
    report_.Count(what + " that ended with " + (state.empty() ? "no SQLSTATE" : state));
    if (state == "XX002") report_.Violate(kMigratedIndexRule, status.ToString());
    else if (state.starts_with("XX") || state.starts_with("42") || state.starts_with("22") || state == "2BP01")
      report_.Violate(kMigrationErrorRule, status.ToString());
  }

  Status Audit(SqlClient& client) {
    constexpr std::pair<std::string_view, std::string_view> kAudits[] = {
        {kMigratedIndexRule, "SELECT f::text FROM orrery.index_faults f"},
        {kMigratedRowsRule,
         "SELECT s::text, t::text FROM stock s FULL JOIN twin t USING (id) WHERE s::text IS DISTINCT FROM t::text"},
        {kJobOutcomeRule, "SELECT j::text FROM orrery.jobs j WHERE error LIKE '%no pending change%'"},
    };
    for (const auto& [rule, query] : kAudits) {
      SqlAnswer answer;
      RETURN_IF_ERROR(client.Run(std::string(query), answer));
      for (const std::string& row : answer.rows) report_.Violate(rule, row);
    }
    return OkStatus();
  }

  RunReport& report_;
  uint64_t storage_ = 0;
  int migrations_ = 0;  // that clients are waiting for
};

}  // namespace

std::unique_ptr<Workload> NewMigrationWorkload(SimCluster& cluster) {
  return std::make_unique<MigrationWorkload>(cluster);
}

}  // namespace orrery::cli
