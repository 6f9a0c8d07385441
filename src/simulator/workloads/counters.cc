// Counters: clients that never retry increment rows under locks, or in transactions that the server replays, and read
// them in snapshots (T40 to T43).
#include <array>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kNoRetryRule = "T40 a node in the majority gives READ COMMITTED and readers no error";
constexpr std::string_view kCommitOnceRule = "T41 a counter equals the number of its committed increments";
constexpr std::string_view kFreshSnapshotRule = "T42 a snapshot contains all commits acknowledged before it";
constexpr std::string_view kStableSnapshotRule = "I18 collection does not change what a snapshot reads";
constexpr std::string_view kProtectedSnapshotRule = "T25 an open transaction protects its snapshot";
constexpr std::string_view kLockedValueRule = "T33 no two holders of a lock commit the same value";
constexpr std::string_view kReplayedValueRule = "T43 a replayed transaction has read what its client saw";

class CountersWorkload final : public Workload {
 public:
  CountersWorkload(SimCluster& cluster, ClockPromise clocks, NodeId bystander, Faults faults)
      : report_(cluster.report()),
        clocks_(clocks),
        bystander_(bystander),
        faults_(faults),
        history_(cluster.options().store.gc_ttl) {}

  Status Setup(ClientEnv& env) override {
    SqlAnswer table;
    RETURN_IF_ERROR(
        SqlClient(env).Run("DROP TABLE IF EXISTS counters, notes; CREATE TABLE counters (id int PRIMARY KEY, n int);"
                           "CREATE TABLE notes (id serial PRIMARY KEY, counter int REFERENCES counters);"
                           "INSERT INTO counters SELECT g, 0 FROM generate_series(0, " +
                               std::to_string(kCount - 1) +
                               ") g;"
                               "SELECT 'counters'::regclass::oid::int::text",
                           table));
    table_ = DescriptorId(std::stoull(table.rows.at(0)));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    const bool reads = env.rng.Percent(30);
    const bool replays = !reads && env.rng.Percent(30);
    const Status status = reads ? ReadSnapshot(env, client) : RunIncrements(env, client, replays);
    if (env.life->fenced) return;
    const std::string state(status.sqlstate());
    report_.Count(status.ok() ? "operations committed" : "operations that ended with " + state);
    if (state == "72000" && history_ < 1min) {  // a fault may outlast so short a history
      if (faults_ == Faults::kNone) report_.Violate(kProtectedSnapshotRule, status.ToString());
      return;
    }
    // 57014: the client's own patience has ended in a queue of locks.
    if (!status.ok() && env.life->node == bystander_ && state != "57014" && !(replays && state == "40001"))
      report_.Violate(kNoRetryRule, status.ToString());
  }

  std::string SplitKey(Rng& rng) const override {
    std::string key = kv::TablePrefix(table_);
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kCount + 1)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    SqlAnswer values;
    const Status read =
        cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) { return SqlClient(env).Run(kReadAll, values); });
    if (!read.ok()) return report_.Violate("the tables can be read when all is quiet", read.ToString());
    for (size_t id = 0; id < kCount; ++id) {
      const Counter& counter = counters_.at(id);
      const int64_t value = std::stoll(values.rows.at(id));
      if (value < counter.committed || value > counter.committed + counter.unknown)
        report_.Violate(kCommitOnceRule, Describe(id, value) + " after " + std::to_string(counter.committed));
    }
  }

 private:
  static constexpr size_t kCount = 12;
  static constexpr const char* kReadAll = "SELECT n::text FROM counters ORDER BY id";

  struct Counter {
    int64_t committed = 0;
    int64_t unknown = 0;
    std::set<int64_t> values;  // that clients have seen themselves commit
  };
  struct Increment {
    size_t id = 0;
    int64_t value = 0;  // 0: not shown to the client
  };

  static std::string Describe(size_t id, int64_t value) {
    return "counter " + std::to_string(id) + " is " + std::to_string(value);
  }

  // Sometimes long enough for another node to take a range over.
  static Status Think(ClientEnv& env) {
    const Duration pause = env.rng.Percent(4) ? env.rng.Between(500ms, 3s) : env.rng.Between(0ms, 20ms);
    return env.context.runtime().scheduler().SleepFor(env.context, pause);
  }

  Status ReadSnapshot(ClientEnv& env, SqlClient& client) {
    std::vector<int64_t> acknowledged(kCount);
    for (size_t id = 0; id < kCount; ++id) acknowledged[id] = counters_.at(id).committed;
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL REPEATABLE READ"));
    RETURN_IF_ERROR(client.Run("SELECT FROM counters WHERE id = 0"));
    RETURN_IF_ERROR(Think(env));
    SqlAnswer values;
    RETURN_IF_ERROR(client.Run(kReadAll, values));
    SqlAnswer later = values;
    if (history_ < 1min && env.rng.Percent(5)) {
      RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(0s, 2 * history_)));
      later = {};
      RETURN_IF_ERROR(client.Run(kReadAll, later));
      report_.Count("snapshots read again beside garbage collection");
    }
    if (values.rows.size() != kCount || later.rows != values.rows) {
      report_.Violate(kStableSnapshotRule, std::to_string(later.rows.size()) + " counters were read");
      return OkStatus();
    }
    for (size_t id = 0; id < kCount && clocks_ == ClockPromise::kWithinBound; ++id) {
      const int64_t value = std::stoll(values.rows.at(id));
      if (value < acknowledged[id]) report_.Violate(kFreshSnapshotRule, Describe(id, value));
    }
    return client.Run("COMMIT");
  }

  static Status Apply(ClientEnv& env, SqlClient& client, bool replays, Increment& increment) {
    const std::string id = std::to_string(increment.id);
    if (env.rng.Percent(50)) return client.Run("UPDATE counters SET n = n + 1 WHERE id = " + id);
    SqlAnswer next;
    const char* const lock = replays ? "" : " FOR UPDATE";
    RETURN_IF_ERROR(client.Run("SELECT (n + 1)::text FROM counters WHERE id = " + id + lock, next));
    increment.value = std::stoll(next.rows.at(0));
    RETURN_IF_ERROR(Think(env));
    return client.Run("UPDATE counters SET n = " + next.rows[0] + " WHERE id = " + id);
  }

  // Features with locks or deadlines of their own. They concern only a counter that is already locked.
  static Status UseOtherFeature(ClientEnv& env, SqlClient& client, const std::string& id) {
    const std::string insert = "INSERT INTO notes (counter) SELECT " + id;
    const std::string statements[] = {insert,
                                      insert + " FROM generate_series(1, 30)",
                                      "DELETE FROM notes WHERE counter = " + id,
                                      "SAVEPOINT s; " + insert + "; ROLLBACK TO s",
                                      "DECLARE c CURSOR FOR SELECT FROM notes; FETCH c; CLOSE c",
                                      "NOTIFY counters",
                                      "SELECT FROM pg_advisory_xact_lock(" + id + ")",
                                      "SELECT FROM pg_current_xact_id()"};
    return env.rng.Percent(40) ? client.Run(statements[env.rng.Below(std::size(statements))]) : OkStatus();
  }

  Status RunIncrements(ClientEnv& env, SqlClient& client, bool replays) {
    std::vector<Increment> increments{{env.rng.Below(kCount)}};
    if (!replays && env.rng.Percent(30)) {
      const std::string id = std::to_string(increments[0].id);
      std::string statement = "UPDATE counters SET n = n + 1 WHERE id = " + id;
      if (env.rng.Percent(20))
        statement = "WITH u AS (" + statement + " RETURNING id) SELECT FROM u, pg_advisory_xact_lock(u.id)";
      return Commit(env, client, statement, increments, kLockedValueRule);
    }
    // In ascending order, so that there are no deadlocks.
    if (const size_t second = env.rng.Below(kCount); second > increments[0].id) increments.push_back({second});
    if (replays) RETURN_IF_ERROR(client.Run("SET orrery.replay_transactions = on"));
    const std::string level = !replays ? "READ COMMITTED" : env.rng.Percent(50) ? "SERIALIZABLE" : "REPEATABLE READ";
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL " + level));
    for (Increment& increment : increments) {
      RETURN_IF_ERROR(Apply(env, client, replays, increment));
      RETURN_IF_ERROR(UseOtherFeature(env, client, std::to_string(increment.id)));
      RETURN_IF_ERROR(Think(env));
      if (env.rng.Percent(20))  // a statement that finds the lock lost is run again, unlike a commit
        RETURN_IF_ERROR(client.Run("SELECT FROM counters WHERE id = " + std::to_string(increment.id) + " FOR UPDATE"));
    }
    return Commit(env, client, "COMMIT", increments, replays ? kReplayedValueRule : kLockedValueRule);
  }

  Status Commit(ClientEnv& env, SqlClient& client, const std::string& statement,
                const std::vector<Increment>& increments, std::string_view rule) {
    for (const Increment& increment : increments) ++counters_.at(increment.id).unknown;
    Status status = client.Run(statement);
    if (env.life->fenced || (!status.ok() && status.sqlstate() != "40001")) return status;
    for (const auto& [id, value] : increments) {
      Counter& counter = counters_.at(id);
      --counter.unknown;
      if (!status.ok()) continue;
      ++counter.committed;
      if (value != 0 && !counter.values.insert(value).second) report_.Violate(rule, Describe(id, value) + " again");
    }
    return status;
  }

  RunReport& report_;
  const ClockPromise clocks_;
  const NodeId bystander_;
  const Faults faults_;
  const Duration history_;
  DescriptorId table_;
  std::array<Counter, kCount> counters_;
};

}  // namespace

std::unique_ptr<Workload> NewCountersWorkload(SimCluster& cluster, ClockPromise clocks, NodeId bystander,
                                              Faults faults) {
  return std::make_unique<CountersWorkload>(cluster, clocks, bystander, faults);
}

}  // namespace orrery::cli
