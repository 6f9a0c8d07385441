// Spans: nodes build indexes, back up a table and restore it, while clients move money between its rows. The table has
// several ranges, so the jobs are shared among the nodes that fail. Each index must agree with its table, and each
// restored table must have all accounts and all the money (W36).
#include <memory>
#include <string>

#include "orrery/backup_jobs/backup_messages.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kSharedJobRule = "W36 a job that nodes have shared has done all of its work once";
constexpr uint64_t kSharedRows = 240;
constexpr uint64_t kSharedRanges = 8;

constexpr std::string_view kIndexChanges[] = {
    "CREATE INDEX IF NOT EXISTS by_amount ON shares (amount)",
    "CREATE UNIQUE INDEX IF NOT EXISTS by_code ON shares ((id * 7 % 241)) INCLUDE (amount)",
    "CREATE INDEX CONCURRENTLY IF NOT EXISTS by_rest ON shares (amount, (id % 5))",
    "REINDEX TABLE CONCURRENTLY shares",
    "CREATE UNIQUE INDEX never ON shares ((id % 239))",
    "DROP INDEX IF EXISTS by_amount, by_code, by_rest",
};

class SpansWorkload final : public Workload {
 public:
  explicit SpansWorkload(SimCluster& cluster) : report_(cluster.report()) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    const std::string last = std::to_string(kSharedRows - 1);
    RETURN_IF_ERROR(
        client.Run("DROP TABLE IF EXISTS shares; CREATE TABLE shares (id int PRIMARY KEY, amount int, "
                   "filling text); INSERT INTO shares SELECT g, 0, repeat('x', 100) FROM "
                   "generate_series(0, " +
                   last + ") g"));
    RETURN_IF_ERROR(client.Run("ALTER TABLE shares SPLIT AT SELECT generate_series(0, " + last + ", " +
                               std::to_string(kSharedRows / kSharedRanges) + ")"));
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT relfilenode::text FROM pg_class WHERE relname = 'shares'", answer));
    storage_ = std::stoull(answer.rows.at(0));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    if (jobs_ > 0) {
      const std::string from = std::to_string(env.rng.Below(kSharedRows / 2));
      const std::string to = std::to_string(kSharedRows / 2 + env.rng.Below(kSharedRows / 2));
      return Judge(env,
                   client.Run("UPDATE shares SET amount = amount + CASE id WHEN " + from +
                              " THEN -1 ELSE 1 END WHERE id IN (" + from + ", " + to + ")"),
                   "operations");
    }
    ++jobs_;
    if (env.rng.Percent(50))
      Judge(env, client.Run(std::string(kIndexChanges[env.rng.Below(std::size(kIndexChanges))])), "index changes");
    else Judge(env, BackUpAndRestore(env), "restores");
    --jobs_;
    IgnoreError(Audit(env), "faults may interrupt it");
  }

  bool Finish(ClientEnv& env) override {
    SqlAnswer running;
    return SqlClient(env).Run("SELECT state FROM orrery.jobs WHERE state = 'running'", running).ok() &&
           running.rows.empty();
  }

  std::string SplitKey(Rng& rng) const override {
    std::string key = kv::TablePrefix(DescriptorId(storage_));
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kSharedRows)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel&) override {
    const Status checked = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) { return Audit(env); });
    if (!checked.ok()) report_.Violate("the tables can be read when all is quiet", checked.ToString());
  }

 private:
  // As dbctl does it.
  static Status RunJob(const ClientEnv& env, const backup_jobs::StartJobRequest& request) {
    const runtime::Context context = env.context.WithTimeout(40s);
    runtime::Transport& transport = context.runtime().transport();
    backup_jobs::StartJobResponse started;
    RETURN_IF_ERROR(
        runtime::CallMessage(transport, context, env.life->identity, runtime::Method::kStartJob, request, started));
    while (true) {
      RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 200ms));
      backup_jobs::JobReport job;
      RETURN_IF_ERROR(runtime::CallMessage(transport, context, env.life->identity, runtime::Method::kJob,
                                           backup_jobs::JobRequest{.job = started.job}, job));
      if (job.state != backup_jobs::JobState::kRunning) return backup_jobs::StatusOf(job.error);
    }
  }

  Status BackUpAndRestore(ClientEnv& env) {
    const backup::Place place{.address = {.url = "s3://copies/shares"}};
    if (!has_backup_ || env.rng.Percent(50))
      RETURN_IF_ERROR(RunJob(env, {.create = {.place = place, .incremental = env.rng.Percent(50)}}));
    if (!has_backup_) {  // until listings show it
      const Duration lag = runtime::SimObjectStoreWeather().listing_lag_max;
      RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, lag));
    }
    has_backup_ = true;
    const std::string name = "restored_" + std::to_string(++restores_);
    return RunJob(
        env, {.kind = backup_jobs::JobKind::kRestore, .restore = {.place = place, .table = "shares", .to_name = name}});
  }

  // A restore verifies its totals, and reports a difference as data loss.
  void Judge(const ClientEnv& env, const Status& status, const std::string& what) {
    if (env.life->fenced) return;
    if (status.ok()) return report_.Count(what + " committed");
    const std::string state(status.sqlstate());
    report_.Count(what + " that ended with " + (state.empty() ? "no SQLSTATE" : state));
    const bool is_false_duplicate = state == "23505" && status.message().find("never") == std::string_view::npos;
    if (status.code() == Code::kDataLoss || is_false_duplicate) report_.Violate(kSharedJobRule, status.ToString());
  }

  Status Audit(ClientEnv& env) {
    SqlClient client(env);
    SqlAnswer faults;
    SqlAnswer tables;
    RETURN_IF_ERROR(client.Run("SELECT relname::text FROM pg_class WHERE relname ~ '^restored_\\d+$'", tables));
    RETURN_IF_ERROR(
        client.Run("SELECT f::text FROM orrery.index_faults f UNION ALL SELECT 'a duplicate was indexed' "
                   "FROM pg_class WHERE relname = 'never'",
                   faults));
    for (const std::string& table : tables.rows) {
      RETURN_IF_ERROR(client.Run("SELECT concat(count(*), ' rows with ', sum(amount)) FROM " + table +
                                     " HAVING count(*) <> " + std::to_string(kSharedRows) + " OR sum(amount) <> 0",
                                 faults));
    }
    for (const std::string& row : faults.rows) report_.Violate(kSharedJobRule, row);
    return OkStatus();
  }

  RunReport& report_;
  uint64_t storage_ = 0;
  int jobs_ = 0;  // that clients are waiting for
  int restores_ = 0;
  bool has_backup_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewSpansWorkload(SimCluster& cluster) { return std::make_unique<SpansWorkload>(cluster); }

}  // namespace orrery::cli
