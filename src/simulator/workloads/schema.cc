// Schema: clients write two tables through unique indexes and foreign keys, in SQL, while nodes fail. No row may lack
// the one that it refers to, in any snapshot; and at the end every index is what its table says.
#include <memory>
#include <string>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

const std::string kOrphanRule = "T23 no row lacks the one that it refers to";
const std::string kIndexRule = "I22 an index has just the entries that its table says";
const std::string kUniqueRule = "I22 a unique key is there once";
const std::string kErrorRule = "a statement ends with an error that it may have";

constexpr uint64_t kOwners = 5;  // few: they are met
constexpr uint64_t kItems = 30;
constexpr uint64_t kSlots = 12;

class SchemaWorkload final : public Workload {
 public:
  explicit SchemaWorkload(SimCluster& cluster) : report_(cluster.report()) {
    Rng rng(cluster.options().seed, "schema");
    constexpr std::string_view kActions[] = {"", " ON DELETE CASCADE", " ON DELETE SET NULL",
                                             " ON DELETE CASCADE ON UPDATE CASCADE", " DEFERRABLE INITIALLY DEFERRED"};
    owner_action_ = kActions[rng.Below(std::size(kActions))];
    code_action_ = kActions[rng.Below(std::size(kActions))];
    has_index_ = rng.Percent(70);
    loses_locks_ = rng.Percent(30);
  }

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    std::string text =
        "DROP TABLE IF EXISTS items, owners;"
        "CREATE TABLE owners (id int PRIMARY KEY, code int UNIQUE, note text);"
        "CREATE TABLE items (id int PRIMARY KEY, owner int REFERENCES owners" +
        owner_action_ + ", code int REFERENCES owners (code)" + code_action_ +
        ", slot int UNIQUE, weight int);"
        "CREATE INDEX ON items (weight) INCLUDE (slot);";
    if (has_index_) text += "CREATE INDEX ON items (owner); CREATE INDEX ON items (code);";
    RETURN_IF_ERROR(client.Run(text));
    SqlAnswer answer;
    RETURN_IF_ERROR(
        client.Run("SELECT 'owners'::regclass::oid::int::text UNION ALL "
                   "SELECT 'items'::regclass::oid::int::text",
                   answer));
    storages_.clear();
    for (const std::string& row : answer.rows) storages_.push_back(std::stoull(row));
    return storages_.size() == 2 ? OkStatus() : InternalError("the tables have no ids");
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    if (env.rng.Percent(15)) return Look(env, client);
    if (loses_locks_ && env.rng.Percent(50)) return EndStep(env, ReferLate(env, client));
    const bool alone = env.rng.Percent(60);
    EndStep(env, alone ? client.Run(Change(env.rng)) : RunBlock(env, client));
  }

  void EndStep(const ClientEnv& env, const Status& status) {
    if (env.life->fenced) return;
    if (status.ok()) return report_.Count("operations committed");
    const std::string state(status.sqlstate());
    report_.Count("operations that ended with " + (state.empty() ? "no SQLSTATE" : state));
    if (state.starts_with("XX") || state.starts_with("42") || state.starts_with("22"))
      report_.Violate(kErrorRule, status.ToString());
  }

  std::string SplitKey(Rng& rng) const override {
    if (storages_.empty()) return TestTable(0);
    std::string key = kv::TablePrefix(DescriptorId(storages_[rng.Below(storages_.size())]));
    ordered::AppendUint(key, 1 + rng.Below(5));
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kItems)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& model) override;

 private:
  // In one statement, and so in one snapshot. What is added to columns keeps indexes out of it.
  static constexpr std::string_view kOrphans =
      "SELECT i.id::text, i.owner::text, i.code::text FROM items i "
      "WHERE (owner IS NOT NULL AND NOT EXISTS (SELECT 1 FROM owners o WHERE o.id + 0 = i.owner + 0)) "
      "OR (code IS NOT NULL AND NOT EXISTS (SELECT 1 FROM owners o WHERE o.code + 0 = i.code + 0))";

  static std::string Or(Rng& rng, uint64_t bound) {
    return rng.Percent(25) ? "NULL" : std::to_string(rng.Below(bound));
  }

  static std::string Change(Rng& rng) {
    const std::string owner = std::to_string(rng.Below(kOwners));
    const std::string item = std::to_string(rng.Below(kItems));
    const std::string slot = Or(rng, kSlots);
    const std::string weight = std::to_string(rng.Below(5));
    const std::string first_owner = Or(rng, kOwners);
    const std::string second_owner = Or(rng, kOwners);
    const std::string row = "(" + item + ", " + first_owner + ", " + second_owner + ", " + slot + ", " + weight + ")";
    switch (rng.Below(12)) {
      case 0:
      case 1: return "INSERT INTO owners VALUES (" + owner + ", " + Or(rng, kOwners) + ", 'new')";
      case 2: return "DELETE FROM owners WHERE id = " + owner;
      case 3: return "UPDATE owners SET code = " + Or(rng, kOwners) + " WHERE id = " + owner;
      case 4: return "UPDATE owners SET note = note || 'x' WHERE id = " + owner;
      case 5: return "UPDATE owners SET id = " + std::to_string(rng.Below(kOwners)) + " WHERE id = " + owner;
      case 6:
      case 7: return "INSERT INTO items VALUES " + row;
      case 8:
        return "INSERT INTO items VALUES " + row +
               " ON CONFLICT (id) DO UPDATE SET slot = excluded.slot, owner = excluded.owner";
      case 9: return "UPDATE items SET slot = " + slot + ", weight = " + weight + " WHERE id = " + item;
      case 10: return "UPDATE items SET owner = " + Or(rng, kOwners) + " WHERE weight = " + weight;
      default: return "DELETE FROM items WHERE id = " + item;
    }
  }

  Status RunBlock(ClientEnv& env, SqlClient& client) {
    constexpr std::string_view kLevels[] = {"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL " + std::string(kLevels[env.rng.Below(std::size(kLevels))])));
    for (uint64_t left = 1 + env.rng.Below(4); left > 0; --left) {
      const bool may_fail = env.rng.Percent(40);
      if (may_fail) RETURN_IF_ERROR(client.Run("SAVEPOINT s"));
      const Status status = client.Run(Change(env.rng));
      if (!status.ok() && may_fail && status.sqlstate().starts_with("23")) {
        RETURN_IF_ERROR(client.Run("ROLLBACK TO s"));
      } else {
        RETURN_IF_ERROR(status);
      }
      // Long enough, now and then, for a lease to move away with the locks that are held under it.
      const Duration pause = env.rng.Percent(15) ? env.rng.Between(1s, 4s) : env.rng.Between(0ms, 40ms);
      if (env.rng.Percent(50)) RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, pause));
    }
    return client.Run(env.rng.Percent(90) ? "COMMIT" : "ROLLBACK");
  }

  // As long as another node needs to take the range over: what was locked in memory for the parent may be lost, and the
  // parent gone, by the commit. Or somebody takes parents away.
  static Status ReferLate(ClientEnv& env, SqlClient& client) {
    const std::string owner = std::to_string(env.rng.Below(kOwners));
    if (env.rng.Percent(40)) return client.Run("DELETE FROM owners WHERE id = " + owner);
    if (env.rng.Percent(40)) return client.Run("INSERT INTO owners VALUES (" + owner + ") ON CONFLICT DO NOTHING");
    RETURN_IF_ERROR(client.Run("BEGIN"));
    const std::string item = std::to_string(env.rng.Below(kItems));
    RETURN_IF_ERROR(client.Run("INSERT INTO items VALUES (" + item + ", " + owner + ")"));
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(500ms, 4s)));
    return client.Run("COMMIT");
  }

  void Look(ClientEnv& env, SqlClient& client) {
    SqlAnswer orphans;
    if (!client.Run(std::string(kOrphans), orphans).ok() || env.life->fenced) return;
    report_.Count("snapshots looked at");
    for (const std::string& row : orphans.rows) report_.Violate(kOrphanRule, "in a snapshot: (id, owner, code) " + row);
  }

  RunReport& report_;
  std::string owner_action_;
  std::string code_action_;
  bool has_index_ = false;
  bool loses_locks_ = false;        // many transactions that are longer than a lease
  std::vector<uint64_t> storages_;  // of both tables
};

void SchemaWorkload::Check(SimCluster& cluster, const VersionModel&) {
  struct Audit {
    const std::string& rule;
    std::string query;
  };
  const Audit audits[] = {
      {kOrphanRule, std::string(kOrphans)},
      {kIndexRule, "SELECT relation::text, index::text, key, fault FROM orrery.index_faults"},
      {kUniqueRule,
       "SELECT (slot + 0)::text, max(weight)::text FROM items WHERE slot IS NOT NULL GROUP BY slot + 0 "
       "HAVING count(*) > 1"},
  };
  const Status checked = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) -> Status {
    SqlClient client(env);
    for (const Audit& audit : audits) {
      SqlAnswer answer;
      RETURN_IF_ERROR(client.Run(audit.query, answer));
      for (const std::string& row : answer.rows) report_.Violate(audit.rule, row);
    }
    SqlAnswer count;
    RETURN_IF_ERROR(client.Run("SELECT count(*)::text FROM items", count));
    report_.Count("rows at the end", std::stoull(count.rows.at(0)));
    return OkStatus();
  });
  if (!checked.ok()) report_.Violate("the tables can be read when all is quiet", checked.ToString());
}

}  // namespace

std::unique_ptr<Workload> NewSchemaWorkload(SimCluster& cluster) { return std::make_unique<SchemaWorkload>(cluster); }

}  // namespace orrery::cli
