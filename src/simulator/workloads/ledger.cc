// Ledger: clients take the lock of one row, read the highest number in a ledger and append the next one, while nodes
// fail. The lock is all that keeps two of them from committing the same number (T33).
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kOneHolderRule = "T33 of two transactions that hold one lock, at most one commits";
constexpr std::string_view kAdvisoryRule = "T35 a session that has lost an advisory lock does not commit";
constexpr std::string_view kLedgerEntryRule = "I11 the ledger has the entries that were committed";
constexpr std::string_view kLedgerErrorRule = "a statement ends with an error that it may have";

// Ways to lock the row. None changes its value, so only its version or the lock itself can reveal a rival.
constexpr std::string_view kMutexLocks[] = {
    "UPDATE mutex SET x = x WHERE id = 1",
    "UPDATE mutex SET x = 0 WHERE x = 0",
    "INSERT INTO mutex VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET x = excluded.x",
    "SELECT FROM mutex WHERE id = 1 FOR UPDATE",
    "INSERT INTO mutex VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET x = 1 WHERE false",
    "INSERT INTO mutex SELECT * FROM mutex ON CONFLICT (id) DO UPDATE SET x = 1 WHERE false",
};
// A trigger skips these changes. Only some runs have it, because it rules out the direct path.
constexpr std::string_view kSkippedChanges[] = {
    "UPDATE mutex SET x = 1 WHERE id = 1",
    "DELETE FROM mutex",
    "MERGE INTO mutex USING (SELECT) AS s ON id = 1 WHEN MATCHED THEN UPDATE SET x = 1",
    "INSERT INTO mutex VALUES (1, 0) ON CONFLICT (id) DO UPDATE SET x = 1",
};
constexpr std::string_view kSkippingTrigger =
    "CREATE OR REPLACE FUNCTION skip_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN IF new.x > 1 THEN "
    "INSERT INTO ledger SELECT coalesce(max(n), 0) + 1, new.x - 2 FROM ledger; PERFORM pg_sleep(new.x % 4); END IF; "
    "RETURN NULL; END';"
    "CREATE TRIGGER skips BEFORE UPDATE OR DELETE ON mutex FOR EACH ROW EXECUTE FUNCTION skip_row()";
constexpr std::string_view kAdvisoryLocks[] = {"SELECT FROM pg_advisory_lock(1)",
                                               "SELECT FROM pg_advisory_xact_lock(1)"};

class LedgerWorkload final : public Workload {
 public:
  explicit LedgerWorkload(SimCluster& cluster)
      : report_(cluster.report()),
        is_advisory_(Rng(cluster.options().seed, "advisory").Percent(30)),
        has_trigger_(Rng(cluster.options().seed, "trigger").Percent(30)),
        lock_kinds_(1 + Rng(cluster.options().seed, "ledger").Below(std::size(kMutexLocks))) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(
        client.Run("DROP TABLE IF EXISTS mutex, ledger, visits;"
                   "CREATE TABLE mutex (id int PRIMARY KEY, x int);"
                   "CREATE TABLE ledger (n int, token int, PRIMARY KEY (n, token));"
                   "CREATE TABLE visits (token int PRIMARY KEY);"
                   "INSERT INTO mutex VALUES (1, 0)"));
    if (has_trigger_) RETURN_IF_ERROR(client.Run(std::string(kSkippingTrigger)));
    SqlAnswer answer;
    RETURN_IF_ERROR(
        client.Run("SELECT 'mutex'::regclass::oid::int::text UNION ALL "
                   "SELECT 'ledger'::regclass::oid::int::text",
                   answer));
    tables_.clear();
    for (const std::string& row : answer.rows) tables_.emplace_back(std::stoull(row));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    const size_t token = outcomes_.size();
    outcomes_.push_back(Outcome::kNotCommitted);
    Status status = AppendEntry(env, client, token);
    if (status.ok()) {
      outcomes_[token] = Outcome::kUnknown;
      status = client.Run("COMMIT");
    }
    if (env.life->fenced) return;
    const std::string state(status.sqlstate());
    if (status.ok()) outcomes_[token] = Outcome::kCommitted;
    if (state == "40001") outcomes_[token] = Outcome::kNotCommitted;
    report_.Count(status.ok() ? "operations committed" : "operations that ended with " + state);
    if (state.starts_with("XX") || state.starts_with("42") || state.starts_with("2"))
      report_.Violate(kLedgerErrorRule, status.ToString());
  }

  // Also just before the locked row, which then goes to the right half.
  std::string SplitKey(Rng& rng) const override {
    if (tables_.empty()) return TestTable(0);
    std::string key = kv::TablePrefix(tables_[rng.Below(tables_.size())]);
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(20)) - 10);
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    SqlAnswer duplicates;
    SqlAnswer tokens;
    const Status read = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) -> Status {
      SqlClient client(env);
      RETURN_IF_ERROR(client.Run("SELECT n::text FROM ledger GROUP BY n HAVING count(*) > 1", duplicates));
      return client.Run("SELECT token::text FROM ledger", tokens);
    });
    if (!read.ok()) return report_.Violate("the tables can be read when all is quiet", read.ToString());
    for (const std::string& number : duplicates.rows)
      report_.Violate(is_advisory_ ? kAdvisoryRule : kOneHolderRule, "number " + number + " was committed twice");
    std::vector<bool> is_present(outcomes_.size(), false);
    for (const std::string& token : tokens.rows) is_present.at(std::stoull(token)) = true;
    for (size_t token = 0; token < outcomes_.size(); ++token) {
      if (outcomes_[token] != (is_present[token] ? Outcome::kNotCommitted : Outcome::kCommitted)) continue;
      report_.Violate(kLedgerEntryRule,
                      "token " + std::to_string(token) + (is_present[token] ? " is present" : " is missing"));
    }
  }

 private:
  std::string_view ChooseLock(Rng& rng) const {
    if (is_advisory_) return kAdvisoryLocks[rng.Below(std::size(kAdvisoryLocks))];
    return has_trigger_ ? kSkippedChanges[rng.Below(std::size(kSkippedChanges))] : kMutexLocks[rng.Below(lock_kinds_)];
  }

  Status AppendEntry(ClientEnv& env, SqlClient& client, size_t token) const {
    RETURN_IF_ERROR(client.Run("BEGIN"));
    // With a record, and perhaps on another range, the transaction keeps its ID when the row's range fails over.
    if (env.rng.Percent(30)) {
      RETURN_IF_ERROR(client.Run("INSERT INTO visits VALUES (" + std::to_string(token) + ");" +
                                 "SELECT FROM visits WHERE token = " + std::to_string(token) + " FOR UPDATE"));
    }
    if (has_trigger_ && !is_advisory_ && env.rng.Percent(30))  // the trigger itself appends the entry
      return client.Run("UPDATE mutex SET x = " + std::to_string(token + 2));
    RETURN_IF_ERROR(client.Run(std::string(ChooseLock(env.rng))));
    SqlAnswer next;
    RETURN_IF_ERROR(client.Run("SELECT (coalesce(max(n), 0) + 1)::text FROM ledger", next));
    RETURN_IF_ERROR(client.Run("INSERT INTO ledger VALUES (" + next.rows.at(0) + ", " + std::to_string(token) + ")"));
    // Sometimes long enough for another node to take the range over.
    const Duration pause = env.rng.Percent(20) ? env.rng.Between(500ms, 4s) : env.rng.Between(0ms, 100ms);
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, pause));
    // A second lock must not pass for the first.
    return !is_advisory_ && env.rng.Percent(30) ? client.Run(std::string(ChooseLock(env.rng))) : OkStatus();
  }

  RunReport& report_;
  const bool is_advisory_;
  const bool has_trigger_;
  const uint64_t lock_kinds_;  // how many of kMutexLocks this run uses
  std::vector<DescriptorId> tables_;
  std::vector<Outcome> outcomes_;  // by token
};

}  // namespace

std::unique_ptr<Workload> NewLedgerWorkload(SimCluster& cluster) { return std::make_unique<LedgerWorkload>(cluster); }

}  // namespace orrery::cli
