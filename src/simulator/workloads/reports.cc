// Reports: sums run as fragments and shuffles, through both caches and column files, while transfers commit and nodes
// fail.
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kExactSumRule = "Q1 a report reads each row of its snapshot once";
constexpr std::string_view kFreshReportRule = "Q2 a report sees the transfers that were acknowledged before it began";
constexpr std::string_view kNotedReadRule = "T12 what a fragment has read holds until a serializable commit";
constexpr uint64_t kReportAccounts = 60;
constexpr std::string_view kReportTotals = "60 6000 ";

// Each returns the number of accounts, their total, and the number of transfers.
constexpr std::string_view kReportQueries[] = {
    "SELECT count(*)::text, sum(balance)::text, sum(debits)::text FROM accounts",
    ("SELECT count(DISTINCT owner)::text, sum(balance * rate)::text, sum(debits)::text FROM accounts "
     "JOIN branches b ON b.id = owner % 3"),
    ("SELECT sum(n)::text, sum(b)::text, sum(d)::text FROM (SELECT count(*) n, sum(balance) b, sum(debits) d "
     "FROM accounts GROUP BY owner % 7) s"),
    ("SELECT count(*)::text, sum(a.balance)::text, sum(b.debits)::text FROM accounts a "
     "JOIN accounts b ON b.owner + 1 = a.owner + 1"),
    ("SELECT count(n)::text, sum(balance)::text, sum(debits)::text FROM "
     "(SELECT *, row_number() OVER (PARTITION BY debits ORDER BY balance) n FROM accounts) s"),
};

class ReportsWorkload final : public Workload {
 public:
  ReportsWorkload(SimCluster& cluster, ClockPromise clocks)
      : report_(cluster.report()), checks_freshness_(clocks == ClockPromise::kWithinBound) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(
        client.Run("DROP TABLE IF EXISTS accounts, branches, tickets;"
                   "CREATE TABLE accounts (id int PRIMARY KEY, owner int UNIQUE, balance numeric, debits int);"
                   "CREATE TABLE branches (id int PRIMARY KEY, rate int);"
                   "CREATE TABLE tickets (token int PRIMARY KEY, n int);"
                   "INSERT INTO accounts SELECT g, g, 100, 0 FROM generate_series(0, 59) g;"
                   "INSERT INTO branches VALUES (0, 1), (1, 1), (2, 1)"));
    SqlAnswer table;
    RETURN_IF_ERROR(client.Run("SELECT 'accounts'::regclass::oid::int::text", table));
    accounts_ = DescriptorId(std::stoull(table.rows.at(0)));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    const uint64_t seed = 1 + env.rng.Below(1000);
    Status status = client.Run("SET orrery.execution_seed = " + std::to_string(seed) +
                               "; SET orrery.result_cache = " + (env.rng.Percent(50) ? "on" : "off"));
    const uint64_t choice = env.rng.Below(10);
    if (status.ok())
      status = choice < 2 ? Transfer(env, client) : choice < 3 ? TakeTicket(env, client) : Read(env, client);
    if (env.life->fenced) return;
    const std::string state(status.sqlstate());
    report_.Count(status.ok() ? "operations committed" : "operations that ended with " + state);
    if (state.starts_with("XX") || state.starts_with("42") || state.starts_with("2"))
      report_.Violate("a statement ends with an error that it may have", status.ToString());
    IgnoreError(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(0ms, 200ms)),
                "the run is over");
  }

  std::string SplitKey(Rng& rng) const override {
    if (!accounts_) return TestTable(0);
    std::string key = kv::TablePrefix(accounts_);
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(2 * kReportAccounts)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    SqlAnswer duplicates;
    const Status read = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) {
      return SqlClient(env).Run("SELECT n::text FROM tickets GROUP BY n HAVING count(*) > 1", duplicates);
    });
    if (!read.ok()) return report_.Violate("the tables can be read when all is quiet", read.ToString());
    for (const std::string& number : duplicates.rows)
      report_.Violate(kNotedReadRule, "ticket " + number + " was taken twice");
  }

 private:
  Status Transfer(ClientEnv& env, SqlClient& client) {
    const auto where = [&] { return " WHERE owner = " + std::to_string(env.rng.Below(kReportAccounts)); };
    RETURN_IF_ERROR(client.Run("BEGIN; UPDATE accounts SET balance = balance - 7, debits = debits + 1" + where()));
    const std::string moves = env.rng.Percent(30) ? ", id = (id + 60) % 120" : "";
    RETURN_IF_ERROR(client.Run("UPDATE accounts SET balance = balance + 7" + moves + where()));
    if (env.rng.Percent(30)) RETURN_IF_ERROR(Report(env, client, acknowledged_ + 1));
    if (env.rng.Percent(10)) return client.Run("ROLLBACK");
    RETURN_IF_ERROR(client.Run("COMMIT"));
    if (!env.life->fenced) ++acknowledged_;
    return OkStatus();
  }

  Status TakeTicket(ClientEnv& env, SqlClient& client) {
    SqlAnswer count;
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*)::text FROM tickets", count));
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(0ms, 100ms)));
    return client.Run("INSERT INTO tickets VALUES (" + std::to_string(tokens_++) + ", " + count.rows.at(0) +
                      "); COMMIT");
  }

  Status Read(ClientEnv& env, SqlClient& client) {
    const uint64_t before = acknowledged_;
    if (env.rng.Percent(70)) return Report(env, client, before);
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL REPEATABLE READ"));
    std::string first;
    std::string second;
    RETURN_IF_ERROR(Report(env, client, before, &first));
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(0ms, 1s)));
    RETURN_IF_ERROR(Report(env, client, before, &second));
    if (first != second && !env.life->fenced)
      report_.Violate(kExactSumRule, "one snapshot has " + first + " and " + second);
    return client.Run("COMMIT");
  }

  Status Report(ClientEnv& env, SqlClient& client, uint64_t transfers_min, std::string* result = nullptr) {
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run(std::string(kReportQueries[env.rng.Below(std::size(kReportQueries))]), answer));
    if (env.life->fenced) return OkStatus();
    const std::string& row = answer.rows.at(0);
    if (result != nullptr) *result = row;
    if (!row.starts_with(kReportTotals)) {
      report_.Violate(kExactSumRule, "accounts, total and transfers are " + row);
    } else if (checks_freshness_ && std::stoull(row.substr(kReportTotals.size())) < transfers_min) {
      report_.Violate(kFreshReportRule, row + " after " + std::to_string(transfers_min) + " transfers");
    }
    return OkStatus();
  }

  RunReport& report_;
  const bool checks_freshness_;
  DescriptorId accounts_;
  uint64_t acknowledged_ = 0;
  uint64_t tokens_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewReportsWorkload(SimCluster& cluster, ClockPromise clocks) {
  return std::make_unique<ReportsWorkload>(cluster, clocks);
}

}  // namespace orrery::cli
