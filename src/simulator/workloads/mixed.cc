// Mixed: transactions at all isolation levels combine large and small statements, long pauses, savepoints, timeouts,
// foreign keys and PREPARE TRANSACTION, while readers check snapshots, also exported ones (mixed_model.h).
#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "orrery/base/ordered_encoding.h"
#include "simulator/workloads/mixed_model.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kOneOutcomeRule = "T13 a transaction has one outcome";
constexpr std::string_view kUsualErrorsRule =
    "T40 a node in the majority gives no error that PostgreSQL would not give";
constexpr std::string_view kInternalErrorRule = "T17 no statement ends with an internal error";
constexpr std::string_view kServiceRule = "R16 a node in the majority commits within ten seconds";
constexpr uint64_t kParentSlots = 4;
// Each change of an item is counted in an indexed column, and a deletion is skipped.
constexpr std::string_view kItemsSchema =
    "DROP TABLE IF EXISTS items, tally;"
    "CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items SELECT generate_series(0, 39), 0;"
    "CREATE TABLE tally (id int PRIMARY KEY, n int); CREATE INDEX ON tally (n); INSERT INTO tally VALUES (1, 0);"
    "CREATE OR REPLACE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql AS "
    "'BEGIN UPDATE tally SET n = n + 1; RETURN new; END';"
    "CREATE TRIGGER tally BEFORE UPDATE OR DELETE ON items FOR EACH ROW EXECUTE FUNCTION tally();";
constexpr std::string_view kItemChanges[] = {
    "UPDATE items SET n = n + 1", "DELETE FROM items",
    "UPDATE items SET n = m + 1 FROM (SELECT n AS m FROM items WHERE id = 0 FOR UPDATE) AS first"};

Status SleepBetween(const runtime::Context& context, Rng& rng, Duration low, Duration high) {
  return context.runtime().scheduler().SleepFor(context, rng.Between(low, high));
}

// A long pause outlasts the first heartbeat, and sometimes a failover.
Status ThinkOrPause(ClientEnv& env, uint64_t percent_long) {
  if (env.rng.Percent(percent_long)) return SleepBetween(env.context, env.rng, 1s, 2500ms);
  return SleepBetween(env.context, env.rng, 0ms, 10ms);
}

// Percentages. A seed raises some of them a lot, because a fault that needs several rare choices in one transaction
// would otherwise stay hidden (swarm testing).
struct MixedStyle {
  explicit MixedStyle(uint64_t seed) {
    Rng rng(seed, "style");
    for (uint64_t* const percent : {&one_snapshot, &watched, &rolled_back, &unbuffered, &split_meanwhile}) {
      if (rng.Percent(45)) *percent = 90;
    }
    if (rng.Percent(25)) prepared = contested = 90;
    runs_procedures = rng.Percent(30);
    undoes_unread_rows = rng.Percent(25);
  }
  uint64_t one_snapshot = 40;
  uint64_t watched = 15;
  uint64_t rolled_back = 20;
  uint64_t unbuffered = 20;
  uint64_t split_meanwhile = 0;
  uint64_t prepared = 20;
  uint64_t contested = 30;
  bool runs_procedures = false;
  bool undoes_unread_rows = false;
};

class MixedWorkload final : public Workload {
 public:
  MixedWorkload(SimCluster& cluster, ClockPromise clocks, std::set<NodeId> in_majority)
      : report_(cluster.report()),
        model_(report_, cluster.options().seed, clocks),
        style_(cluster.options().seed),
        in_majority_(std::move(in_majority)) {}

  Status Setup(ClientEnv& env) override {
    std::string sql = model_.Schema();
    if (style_.runs_procedures) sql += kItemsSchema;
    for (uint64_t slot = 0; slot < kParentSlots; ++slot)
      sql += "INSERT INTO parents VALUES (" + std::to_string(++last_id_) + ", " + std::to_string(slot) + ");";
    SqlAnswer tables;
    RETURN_IF_ERROR(SqlClient(env).Run(
        sql + "SELECT t::regclass::oid::int::text FROM unnest('{cells, parents, children, beats}'::text[]) t", tables));
    for (const std::string& table : tables.rows) tables_.emplace_back(std::stoull(table));
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    const uint64_t kind = env.rng.Below(100);
    if (kind < 5) return Judge(env, FinishAbandoned(env).status(), Conflicts::kNone);
    if (kind < 15) return Beat(env);
    if (kind < 30) return Judge(env, ReadSnapshots(env), Conflicts::kNone);
    if (kind < 55 && style_.runs_procedures) return Judge(env, RunProcedure(env), Conflicts::kNone);
    if (kind >= 85 && style_.undoes_unread_rows) return Judge(env, UndoUnreadRows(env), Conflicts::kNone);
    const bool is_read_committed = !env.rng.Percent(style_.one_snapshot);
    const char* const level = is_read_committed     ? "READ COMMITTED"
                              : env.rng.Percent(60) ? "REPEATABLE READ"
                                                    : "SERIALIZABLE";
    Judge(env, Write(env, level), is_read_committed ? Conflicts::kNone : Conflicts::kPossible);
  }

  bool Finish(ClientEnv& env) override {
    const StatusOr<size_t> found = FinishAbandoned(env);
    return found.ok() && *found == 0;
  }

  std::string SplitKey(Rng& rng) const override {
    if (rng.Percent(20)) return kv::TablePrefix(tables_.at(rng.Below(tables_.size())));
    return AnyKeyOf(rng.Below(MixedModel::kGroups), rng);
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    const Status read = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) {
      SqlClient client(env);
      return model_.CheckFinalState(client);
    });
    if (!read.ok()) report_.Violate("the tables can be read when all is quiet", read.ToString());
  }

 private:
  enum class Conflicts : uint8_t { kNone, kPossible };
  struct Writer {
    SqlClient client;
    size_t group = 0;  // which most of its statements change
    bool rolls_back = false;
    MixedModel::Counts increments{};
  };
  struct Reader {
    SqlClient client;
    MixedModel::Snapshot snapshot;
  };

  std::string AnyKeyOf(size_t group, Rng& rng) const {
    std::string key = kv::TablePrefix(tables_.at(0));
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, model_.AnyId(group, rng));
    return key;
  }

  void Judge(ClientEnv& env, const Status& status, Conflicts conflicts) {
    if (env.life->fenced || env.context.cancelled()) return;
    const std::string state(status.sqlstate());
    report_.Count(status.ok() ? "operations committed" : "operations that ended with " + state);
    // Timeouts, deadlocks, a replaced parent, colliding poison, and a prepared transaction that has ended already.
    const std::set<std::string> usual = {"57014", "55P03", "40P01", "23503", "23505", "42704"};
    if (status.ok() || usual.contains(state) || (state == "40001" && conflicts == Conflicts::kPossible)) return;
    if (state.starts_with("XX")) report_.Violate(kInternalErrorRule, status.ToString());
    else if (in_majority_.contains(env.life->node))
      report_.Violate(kUsualErrorsRule, status.ToString() + " " + status.fields().detail);
  }

  // This statement conflicts with no other.
  void Beat(ClientEnv& env) {
    SqlClient client(env);
    const MonoTime began = env.context.runtime().clock().MonoNow();
    Judge(env, client.Run("INSERT INTO beats VALUES (" + std::to_string(++last_id_) + ")"), Conflicts::kNone);
    const Duration took = env.context.runtime().clock().MonoNow() - began;
    if (took > 10s && in_majority_.contains(env.life->node))
      report_.Violate(kServiceRule, "node " + ToString(env.life->node) + " needed " + std::to_string(took / 1s) + " s");
  }

  // After its COMMIT, a procedure cannot restart, which would hide a needless conflict.
  static Status RunProcedure(ClientEnv& env) {
    const std::string change(kItemChanges[env.rng.Below(std::size(kItemChanges))]);
    const std::string rows = " WHERE id / 8 = " + std::to_string(env.rng.Below(5));
    return SqlClient(env).Run("DO $$BEGIN COMMIT; " + change + rows + "; PERFORM pg_sleep(0.02); END$$");
  }

  // A read moves a late write above its transaction's commit, where it cannot count. The cells are read all the time,
  // so these rows are read only after the late requests have had time to arrive.
  Status UndoUnreadRows(ClientEnv& env) {
    SqlClient client(env);
    RETURN_IF_ERROR(client.Run("BEGIN"));
    RETURN_IF_ERROR(StopBuffering(client));
    const uint64_t first = last_id_ + 1;
    const uint64_t last = last_id_ += 1 + env.rng.Below(8);
    for (uint64_t id = first; id <= last; ++id)
      RETURN_IF_ERROR(RunUndone(env, client, "INSERT INTO beats VALUES (" + std::to_string(id) + ")"));
    RETURN_IF_ERROR(client.Run("COMMIT"));
    RETURN_IF_ERROR(SleepBetween(env.context, env.rng, 100ms, 2s));
    return model_.FindUndoneBeats(client, first, last);
  }

  static Status OpenSnapshot(SqlClient& client) {
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL REPEATABLE READ"));
    return client.Run("SELECT FROM cells WHERE id = -1");
  }

  Status ReadSnapshots(ClientEnv& env) {
    Reader reader{SqlClient(env), model_.BeginSnapshot()};
    const size_t group = env.rng.Below(MixedModel::kGroups);
    if (env.rng.Percent(30)) return model_.Read(reader.client, reader.snapshot, group, env.rng);
    RETURN_IF_ERROR(OpenSnapshot(reader.client));
    RETURN_IF_ERROR(model_.Read(reader.client, reader.snapshot, group, env.rng));
    std::optional<SqlClient> importer;
    if (env.rng.Percent(40)) {
      SqlAnswer name;
      RETURN_IF_ERROR(reader.client.Run("SELECT pg_export_snapshot()", name));
      RETURN_IF_ERROR(importer.emplace(env).Run("BEGIN ISOLATION LEVEL REPEATABLE READ"));
      RETURN_IF_ERROR(importer->Run("SET TRANSACTION SNAPSHOT '" + name.rows.at(0) + "'"));
      RETURN_IF_ERROR(reader.client.Run("COMMIT"));
      report_.Count("snapshots imported");
    }
    SqlClient& client = importer ? *importer : reader.client;
    RETURN_IF_ERROR(ThinkOrPause(env, 8));
    RETURN_IF_ERROR(model_.Read(client, reader.snapshot, group, env.rng));
    return model_.FindOrphans(client);
  }

  Status Write(ClientEnv& env, const std::string& level) {
    Writer writer{SqlClient(env), env.rng.Below(MixedModel::kGroups), env.rng.Percent(style_.rolled_back)};
    const uint64_t execution_seed = env.rng.Percent(30) ? 1 + env.rng.Below(1000) : 0;
    RETURN_IF_ERROR(
        writer.client.Run("SET lock_timeout = '3s'; SET orrery.execution_seed = " + std::to_string(execution_seed)));
    RETURN_IF_ERROR(writer.client.Run("BEGIN ISOLATION LEVEL " + level));
    if (env.rng.Percent(80)) RETURN_IF_ERROR(writer.client.Run("SELECT FROM cells WHERE id = -1"));
    std::optional<Reader> watcher;
    bool stops_buffering = env.rng.Percent(style_.unbuffered);
    for (uint64_t left = 1 + env.rng.Below(3); left > 0; --left) {
      const bool is_watched = !watcher && env.rng.Percent(style_.watched);
      if (is_watched)
        RETURN_IF_ERROR(OpenSnapshot(watcher.emplace(Reader{SqlClient(env), model_.BeginSnapshot()}).client));
      RETURN_IF_ERROR(ThinkOrPause(env, is_watched ? 60 : 2));
      if (std::exchange(stops_buffering, false)) RETURN_IF_ERROR(StopBuffering(writer.client));
      const bool splits = env.rng.Percent(style_.split_meanwhile) && splits_left_-- > 0;
      RETURN_IF_ERROR(splits ? RunDuringSplit(env, writer) : RunStatement(env, writer));
    }
    if (!watcher) return End(env, writer);
    // A snapshot that is older than the commit or rollback reads throughout it.
    runtime::TaskGroup reads(env.context, "watcher");
    Rng rng(env.rng.Next(), "watcher");
    int reads_left = 40;
    reads.Spawn({.name = "watcher", .stack_bytes = size_t{1} << 20}, [&](const runtime::Context& task) {
      while (reads_left-- > 0) {
        RETURN_IF_ERROR(model_.Read(watcher->client, watcher->snapshot, writer.group, rng));
        RETURN_IF_ERROR(SleepBetween(task, rng, 0ms, 3ms));
      }
      return OkStatus();
    });
    // A reader waits 50 ms before it pushes the writer and passes its intents.
    Status ended = SleepBetween(env.context, env.rng, env.rng.Percent(30) ? 0ms : 55ms, 80ms);
    if (ended.ok()) ended = End(env, writer);
    reads_left = std::min(reads_left, 6);
    Judge(env, reads.Join(), Conflicts::kNone);
    return ended;
  }

  // So many new rows are sent as intents, and then so are all later writes of the transaction.
  Status StopBuffering(SqlClient& client) {
    const std::string first = std::to_string(last_id_ + 1);
    last_id_ += 34;
    return client.Run("INSERT INTO beats SELECT generate_series(" + first + ", " + std::to_string(last_id_) + ")");
  }

  Status RunDuringSplit(ClientEnv& env, Writer& writer) {
    const std::string key = AnyKeyOf(writer.group, env.rng);
    runtime::TaskGroup split(env.context.WithTimeout(5s), "split");
    const Duration delay = env.rng.Between(0ms, 40ms);
    split.Spawn({.name = "split"}, [&, delay](const runtime::Context& task) {
      RETURN_IF_ERROR(task.runtime().scheduler().SleepFor(task, delay));
      return env.database.SplitWhileBusy(task, key);
    });
    Status status = RunStatement(env, writer);
    if (split.Join().ok()) report_.Count("splits during a statement");
    return status;
  }

  Status RunStatement(ClientEnv& env, Writer& writer) {
    const size_t group = env.rng.Percent(80) ? writer.group : env.rng.Below(MixedModel::kGroups);
    const std::string slot = std::to_string(env.rng.Below(kParentSlots));
    const uint64_t kind = env.rng.Below(100);
    if (kind < 25) return RunUndone(env, writer.client, MixedModel::Poison(group, env.rng));
    if (kind < 40) return AddChildren(env, writer.client, slot, 5);
    if (kind < 50) return ReplaceParent(writer.client, slot);
    if (writer.rolls_back) return writer.client.Run(MixedModel::Poison(group, env.rng));
    ++writer.increments.at(group);
    return writer.client.Run(MixedModel::Increment(group));
  }

  Status RunUndone(ClientEnv& env, SqlClient& client, const std::string& statement) {
    RETURN_IF_ERROR(client.Run("SAVEPOINT s"));
    if (env.rng.Percent(70))
      RETURN_IF_ERROR(client.Run("SET LOCAL statement_timeout = " +
                                 std::to_string(1 + env.rng.Below(env.rng.Percent(50) ? 6 : 100))));
    const Status status = client.Run(statement);
    if (status.sqlstate() == "57014") report_.Count("statements cancelled");
    else RETURN_IF_ERROR(status);
    return client.Run("ROLLBACK TO s");
  }

  Status ReplaceParent(SqlClient& client, const std::string& slot) {
    return client.Run("WITH old AS (DELETE FROM parents WHERE slot = " + slot +
                      " RETURNING slot) INSERT INTO parents SELECT " + std::to_string(++last_id_) + ", slot FROM old");
  }

  Status AddChildren(ClientEnv& env, SqlClient& client, const std::string& slot, uint64_t percent_large) {
    const uint64_t first = last_id_ + 1;
    last_id_ += env.rng.Percent(percent_large) ? 600 : 1 + env.rng.Below(env.rng.Percent(50) ? 2 : 50);
    const std::string insert = "INSERT INTO children SELECT id, generate_series(" + std::to_string(first) + ", " +
                               std::to_string(last_id_) + ") FROM parents WHERE slot = " + slot;
    return client.Run(env.rng.Percent(50) ? insert : "DO $$BEGIN " + insert + "; END$$");
  }

  Status End(ClientEnv& env, Writer& writer) {
    const std::string verb = writer.rolls_back ? "ROLLBACK" : "COMMIT";
    const bool prepares = env.rng.Percent(style_.prepared);
    model_.BeginCommit(writer.increments);
    Status status = prepares ? EndInTwoPhases(env, writer.client, verb) : writer.client.Run(verb);
    const bool has_failed = !prepares && status.sqlstate() == "40001";
    if (!env.life->fenced && (status.ok() || has_failed))
      model_.EndCommit(writer.increments, has_failed ? Outcome::kNotCommitted : Outcome::kCommitted);
    return status;
  }

  // The identifier records the decision, so that any client can finish the transaction.
  Status EndInTwoPhases(ClientEnv& env, SqlClient& client, const std::string& verb) {
    const std::string name = verb + " " + std::to_string(++last_id_);
    const std::string slot = std::to_string(env.rng.Below(kParentSlots));
    const bool is_contested = env.rng.Percent(style_.contested);
    if (is_contested) RETURN_IF_ERROR(AddChildren(env, client, slot, 50));
    attended_.insert(name);
    Status status = client.Run("PREPARE TRANSACTION '" + name + "'");
    if (status.ok()) report_.Count("transactions prepared");
    if (status.ok()) status = ThinkOrPause(env, is_contested ? 60 : 15);
    if (status.ok() && is_contested) Judge(env, ContestParent(env, slot), Conflicts::kNone);
    if (status.ok() && verb == "COMMIT" && env.rng.Percent(25)) status = CommitBesideRollback(env, client, name);
    else if (status.ok()) status = client.Run(verb + " PREPARED '" + name + "'");
    attended_.erase(name);
    return status;
  }

  // An administrator rolls the transaction back while its manager commits it.
  Status CommitBesideRollback(ClientEnv& env, SqlClient& client, const std::string& name) {
    SqlClient rival(env);
    RETURN_IF_ERROR(rival.Run("RESET ALL"));  // opens its session
    runtime::TaskGroup rollback(env.context, "rollback");
    rollback.Spawn({.name = "rollback"},
                   [&](const runtime::Context&) { return rival.Run("ROLLBACK PREPARED '" + name + "'"); });
    Status committed = client.Run("COMMIT PREPARED '" + name + "'");
    if (rollback.Join().ok() && committed.ok() && !env.life->fenced)
      report_.Violate(kOneOutcomeRule, "both COMMIT PREPARED and ROLLBACK PREPARED succeeded for " + name);
    return committed;
  }

  Status ContestParent(ClientEnv& env, const std::string& slot) {
    SqlClient rival(env);
    RETURN_IF_ERROR(rival.Run("SET lock_timeout = '200ms'"));
    return ReplaceParent(rival, slot);
  }

  // Returns the number of prepared transactions that it has found.
  StatusOr<size_t> FinishAbandoned(ClientEnv& env) {
    SqlClient client(env);
    SqlAnswer names;
    RETURN_IF_ERROR(client.Run("SELECT gid FROM pg_prepared_xacts ORDER BY gid", names));
    for (const std::string& name : names.rows) {
      if (!attended_.insert(name).second) continue;
      const Status ended = client.Run(name.substr(0, name.find(' ')) + " PREPARED '" + name + "'");
      attended_.erase(name);
      RETURN_IF_ERROR(ended);
    }
    return names.rows.size();
  }

  RunReport& report_;
  MixedModel model_;
  const MixedStyle style_;
  const std::set<NodeId> in_majority_;
  int splits_left_ = 80;
  std::vector<DescriptorId> tables_;
  std::set<std::string> attended_;  // prepared transactions that a client is about to finish
  uint64_t last_id_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewMixedWorkload(SimCluster& cluster, ClockPromise clocks, std::set<NodeId> in_majority) {
  return std::make_unique<MixedWorkload>(cluster, clocks, std::move(in_majority));
}

}  // namespace orrery::cli
