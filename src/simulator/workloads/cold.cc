// Cold: a table moves between the nodes and an object store that fails, while clients write it and a twin that stays
// local. In every snapshot the two must be equal.
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_replace.h"
#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/store_outages.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kColdRule = "W31 a move to or from cold storage keeps every committed row";
constexpr uint64_t kColdRows = 24;

class ColdWorkload final : public Workload {
 public:
  explicit ColdWorkload(SimCluster& cluster)
      : report_(cluster.report()), outages_(cluster, {.failure = 20, .listing_lag_max = 0s}) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(
        client.Run(OnBoth("DROP TABLE IF EXISTS @; CREATE TABLE @ (id int PRIMARY KEY, amount int, note text); CREATE "
                          "INDEX ON @ (amount);"
                          "INSERT INTO @ SELECT g, g * 40, repeat('x', g * g * 40) FROM generate_series(0, 19) g")));
    return FindStorage(client);
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    if (env.rng.Percent(1)) return outages_.Once(env, 1s);
    if (env.rng.Percent(5) && Now(env) >= next_move_) return Judge(env, Move(env, client), "move requests");
    if (env.rng.Percent(3)) return Judge(env, Audit(client), "audits");
    Judge(env, Now(env) < quiet_from_ ? Write(env.rng, client) : AuditRow(env.rng, client), "operations");
  }

  bool Finish(ClientEnv& env) override {
    outages_.End();
    SqlAnswer running;
    return SqlClient(env).Run(kRunningJobs, running).ok() && running.rows.empty();
  }

  std::string SplitKey(Rng& rng) const override {
    std::string key = kv::TablePrefix(DescriptorId(storage_));
    ordered::AppendUint(key, 1 + rng.Below(2));
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kColdRows)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel&) override {
    const Status checked = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) {
      SqlClient client(env);
      SqlAnswer jobs;
      RETURN_IF_ERROR(client.Run("SELECT state FROM orrery.jobs", jobs));
      for (const std::string& state : jobs.rows) report_.Count("jobs: " + state);
      return Audit(client);
    });
    if (!checked.ok()) report_.Violate("the table can be read when all is quiet", checked.ToString());
  }

 private:
  static constexpr const char* kRunningJobs = "SELECT state FROM orrery.jobs WHERE state = 'running'";

  static MonoTime Now(const ClientEnv& env) { return env.context.runtime().clock().MonoNow(); }

  static std::string OnBoth(const std::string& statement) {
    return absl::StrReplaceAll(statement, {{"@", "moved"}}) + ";" + absl::StrReplaceAll(statement, {{"@", "twin"}});
  }

  static Status Write(Rng& rng, SqlClient& client) {
    const std::string id = std::to_string(rng.Below(kColdRows));
    const std::string amount = std::to_string(rng.Below(1000));
    const std::string write = rng.Percent(20) ? "DELETE FROM @ WHERE id = " + id
                                              : "INSERT INTO @ VALUES (" + id + ", " + amount +
                                                    ") ON CONFLICT (id) DO UPDATE SET amount = excluded.amount";
    return client.Run("BEGIN ISOLATION LEVEL SERIALIZABLE;" + OnBoth(write) + "; COMMIT");
  }

  // A move succeeds only without writes, so they pause from some moment of its first attempt until it ends.
  Status Move(ClientEnv& env, SqlClient& client) {
    SqlAnswer running;
    RETURN_IF_ERROR(client.Run(kRunningJobs, running));
    RETURN_IF_ERROR(FindStorage(client));
    if (running.rows.size() > (env.rng.Percent(5) ? 1U : 0U)) return OkStatus();
    if (running.rows.empty() && quiet_from_ != MonoTime::Infinite()) {
      quiet_from_ = MonoTime::Infinite();
      next_move_ = Now(env) + env.rng.Between(100ms, 500ms);
      return OkStatus();
    }
    next_move_ = Now(env) + 200ms;
    SqlAnswer cold;
    RETURN_IF_ERROR(client.Run("SELECT url FROM orrery.cold_tables", cold));
    RETURN_IF_ERROR(client.Run(cold.rows.empty() ? "SELECT orrery.move_to_cold('moved', 's3://copies/cold')::text"
                                                 : "SELECT orrery.move_to_local('moved')::text"));
    quiet_from_ = Now(env) + env.rng.Between(0ms, 150ms);
    return OkStatus();
  }

  Status FindStorage(SqlClient& client) {
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT relfilenode::text FROM pg_class WHERE relname = 'moved'", answer));
    storage_ = std::stoull(answer.rows.at(0));
    return OkStatus();
  }

  void Judge(const ClientEnv& env, const Status& status, const std::string& what) {
    if (env.life->fenced) return;
    if (status.ok()) return report_.Count(what + " committed");
    const std::string state(status.sqlstate());
    report_.Count(what + " that ended with " + (state.empty() ? "no SQLSTATE" : state));
    if (state.starts_with("XX") || state.starts_with("42") || state.starts_with("22"))
      report_.Violate("a statement ends with an error that it may have", status.ToString());
  }

  Status ExpectNoRows(SqlClient& client, const std::string& query) {
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run(query, answer));
    for (const std::string& row : answer.rows) report_.Violate(kColdRule, "a row differs: " + row);
    return OkStatus();
  }

  Status Audit(SqlClient& client) {
    RETURN_IF_ERROR(ExpectNoRows(
        client, "SELECT id::text FROM moved m FULL JOIN twin t USING (id) WHERE m::text IS DISTINCT FROM t::text"));
    return ExpectNoRows(client, "SELECT f::text FROM orrery.index_faults f");
  }

  Status AuditRow(Rng& rng, SqlClient& client) {
    return ExpectNoRows(client, absl::StrReplaceAll("SELECT '@' WHERE (SELECT m::text FROM moved m WHERE id = @) "
                                                    "IS DISTINCT FROM (SELECT t::text FROM twin t WHERE id = @)",
                                                    {{"@", std::to_string(rng.Below(kColdRows))}}));
  }

  RunReport& report_;
  StoreOutages outages_;
  uint64_t storage_ = 0;
  MonoTime quiet_from_ = MonoTime::Infinite();
  MonoTime next_move_;
};

}  // namespace

std::unique_ptr<Workload> NewColdWorkload(SimCluster& cluster) { return std::make_unique<ColdWorkload>(cluster); }

}  // namespace orrery::cli
