// Residency: clients move money between two strict tables and an ordinary one, and search their nodes' stores for the
// keys that these must not have (R17).
#include <array>
#include <memory>
#include <string>
#include <vector>

#include "orrery/base/hash.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/kv/api/placement_rule.h"
#include "orrery/kv/api/residence.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kResidencyRule = "R17 no node outside its regions stores a value of a strict table";
constexpr std::string_view kResidentTotalRule = "I11 transfers between strict tables keep the total";

struct AccountTable {
  const char* name;
  const char* regions;  // empty: not strict
  const char* marker;   // begins each key
};
constexpr std::array kAccountTables{AccountTable{"east", "r0,r1", "qzeastxj"},
                                    AccountTable{"west", "r1,r2", "qzwestxj"}, AccountTable{"plain", "", "anywhere"}};

StatusOr<std::string> FindMarker(const storage::Engine& engine, std::string_view marker) {
  for (size_t family = 0; family < storage::kColumnFamilyCount; ++family) {
    const auto it = engine.NewIterator(storage::ColumnFamily(family), {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      if (it->key().find(marker) != std::string_view::npos || it->value().find(marker) != std::string_view::npos)
        return "column family " + std::to_string(family) + ", key " + Printable(it->key());
    }
    RETURN_IF_ERROR(it->status());
  }
  return std::string();
}

class ResidencyWorkload final : public Workload {
 public:
  explicit ResidencyWorkload(SimCluster& cluster) : report_(cluster.report()) {}

  Status Setup(ClientEnv& env) override {
    storages_.clear();
    for (const AccountTable& table : kAccountTables) {
      const std::string name = table.name;
      const bool is_strict = *table.regions != '\0';
      std::string sql = "DROP TABLE IF EXISTS " + name + "; CREATE TABLE " + name + " (id text PRIMARY KEY, n int)";
      if (is_strict) sql += std::string(" WITH (residency = strict, regions = '") + table.regions + "')";
      sql += "; INSERT INTO " + name + " SELECT '" + table.marker + "' || g, 0 FROM generate_series(0, " +
             std::to_string(kAccounts - 1) + ") g; SELECT '" + name + "'::regclass::int::text";
      SqlAnswer id;
      RETURN_IF_ERROR(SqlClient(env).Run(sql, id));
      const kv::ResidenceId residence(is_strict ? storages_.size() + 1 : 0);
      storages_.push_back(kv::InResidence(residence, DescriptorId(std::stoull(id.rows.at(0)))));
    }
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    SqlClient client(env);
    const uint64_t choice = env.rng.Below(100);
    const Status status = choice < 85   ? Transfer(env, client)
                          : choice < 98 ? CheckTotal(client)
                                        : client.Run("ANALYZE east, west");
    if (env.life->fenced) return;
    report_.Count(status.ok() ? "operations committed"
                              : "operations that ended with " + std::string(status.sqlstate()));
    if (env.rng.Percent(5)) Search(*env.life);  // logs are truncated, and intents are resolved
  }

  std::string SplitKey(Rng& rng) const override {
    const size_t table = rng.Below(storages_.size());
    std::string key = kv::TablePrefix(storages_[table]);
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendBytes(key, kAccountTables.at(table).marker + std::to_string(rng.Below(kAccounts)));
    return key;
  }

  void Check(SimCluster& cluster, const VersionModel& /*model*/) override {
    const Status read = cluster.RunOn(NodeId(1), "check", [&](ClientEnv& env) {
      SqlClient client(env);
      return CheckTotal(client);
    });
    if (!read.ok()) report_.Violate("the tables can be read when all is quiet", read.ToString());
    for (const NodeId node : cluster.nodes()) cluster.Observe(node, [&](NodeLife& life) { Search(life); });
    if (!has_found_inside_) report_.Violate(kResidencyRule, "the search does not even find values within the regions");
  }

 private:
  static constexpr uint64_t kAccounts = 20;

  static std::string AddTo(ClientEnv& env, int amount) {
    const AccountTable& table = kAccountTables.at(env.rng.Below(kAccountTables.size()));
    const std::string id = table.marker + std::to_string(env.rng.Below(kAccounts));
    // A condition that is no lookup by key locks what it scans in another way.
    return std::string("UPDATE ") + table.name + " SET n = n + " + std::to_string(amount) + " WHERE id" +
           (env.rng.Percent(20) ? " || ''" : "") + " = '" + id + "';";
  }

  static Status Transfer(ClientEnv& env, SqlClient& client) {
    constexpr std::array kLevels{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};
    RETURN_IF_ERROR(client.Run(std::string("BEGIN ISOLATION LEVEL ") + kLevels.at(env.rng.Below(kLevels.size()))));
    for (const int amount : {-1, 1}) {
      RETURN_IF_ERROR(client.Run(AddTo(env, amount)));
      // The cursor turns the write into an intent.
      if (env.rng.Percent(25)) RETURN_IF_ERROR(client.Run("DECLARE c CURSOR FOR SELECT FROM plain; FETCH c; CLOSE c"));
    }
    return client.Run(env.rng.Percent(90) ? "COMMIT" : "ROLLBACK");
  }

  Status CheckTotal(SqlClient& client) {
    SqlAnswer total;
    RETURN_IF_ERROR(client.Run(
        "SELECT sum(n) || ' in ' || count(*) FROM (TABLE east UNION ALL TABLE west UNION ALL TABLE plain) t", total));
    if (total.rows.at(0) != "0 in " + std::to_string(kAccounts * kAccountTables.size()))
      report_.Violate(kResidentTotalRule, "the total is " + total.rows[0]);
    return OkStatus();
  }

  void Search(const NodeLife& life) {
    for (const AccountTable& table : kAccountTables) {
      if (*table.regions == '\0') continue;
      const StatusOr<std::string> found = FindMarker(*life.engine, table.marker);
      if (!found.ok() || found->empty()) continue;  // a fault may have damaged the store
      if (kv::PlacementRule{.regions = kv::SplitLocations(table.regions)}.Allows(kv::Locality(ZoneOf(life.node))))
        has_found_inside_ = true;
      else report_.Violate(kResidencyRule, "node " + ToString(life.node) + " has " + table.name + " in " + *found);
    }
  }

  RunReport& report_;
  std::vector<DescriptorId> storages_;  // in the order of kAccountTables
  bool has_found_inside_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewResidencyWorkload(SimCluster& cluster) {
  return std::make_unique<ResidencyWorkload>(cluster);
}

}  // namespace orrery::cli
