// Cache: rows that clients change by SQL and read as Redis clients do, each through any node, while nodes fail and
// columns come and go. No read may be older than a commit that somebody was told of, or than another read.
#include <algorithm>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "orrery/base/ordered_encoding.h"
#include "simulator/checkers/freshness.h"
#include "simulator/redis_client.h"
#include "simulator/sql_client.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr uint64_t kKeys = 8;
constexpr uint64_t kRequestsMax = 6;  // of a reader, sent together

using Number = RedisClient::Number;

std::string ReadRequest(uint64_t key) { return "HGET public.fresh:" + std::to_string(key) + " n\r\n"; }

class CacheWorkload final : public Workload {
 public:
  CacheWorkload(SimCluster& cluster, ClockPromise clocks)
      : cluster_(cluster), report_(cluster.report()), clocks_(clocks), rows_(kKeys) {}

  Status Setup(ClientEnv& env) override {
    SqlClient client(env);
    RETURN_IF_ERROR(
        client.Run("DROP TABLE IF EXISTS fresh; CREATE TABLE fresh (id int PRIMARY KEY, n int NOT NULL);"
                   "INSERT INTO fresh SELECT i, 0 FROM generate_series(0, " +
                   std::to_string(kKeys - 1) + ") AS i"));
    SqlAnswer answer;
    RETURN_IF_ERROR(client.Run("SELECT 'fresh'::regclass::oid::int::text", answer));
    storage_ = std::stoull(answer.rows.at(0));
    for (Row& row : rows_) row.states = {{0, cluster_.Now(), cluster_.Now()}};
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    if (env.rng.Percent(60)) return ReadSome(env);
    if (env.rng.Percent(4)) return ChangeColumns(env);
    Row& row = rows_[env.rng.Below(kKeys)];
    if (row.is_busy) return;  // one client at a time: so the order of its states is known
    row.is_busy = true;
    SqlClient client(env);
    if (row.is_settled) Write(env, client, row);
    else Settle(env, client, row);
    row.is_busy = false;
  }

  std::string SplitKey(Rng& rng) const override {
    if (storage_ == 0) return TestTable(0);
    std::string key = kv::TablePrefix(DescriptorId(storage_));
    ordered::AppendUint(key, 1);
    ordered::AppendNotNull(key, ordered::Direction::kAscending);
    ordered::AppendInt(key, int64_t(rng.Below(kKeys)));
    return key;
  }

  void Check(SimCluster&, const VersionModel&) override {
    for (size_t key = 0; key < kKeys; ++key) {
      AddPossibleEnds(rows_[key]);
      report_.Count("reads judged", rows_[key].reads.size());
      if (clocks_ == ClockPromise::kBroken) continue;  // then time says nothing
      for (const ReadFinding& finding : JudgeReads(rows_[key].states, std::move(rows_[key].reads)))
        report_.Violate(finding.rule, "row " + std::to_string(key) + ": " + finding.what);
    }
    if (report_.CountOf("reads judged") == 0) report_.Violate("H4 a run is not empty", "no Redis client had an answer");
  }

 private:
  // A change that nobody has acknowledged, and what it finds, or nothing comes of it.
  struct Asked {
    int64_t at = 0;  // first
    Number before;
  };
  struct Row {
    std::vector<RowState> states;
    std::vector<RowRead> reads;
    std::map<Number, Asked> unknown;  // by the value that it leaves
    bool is_busy = false;
    bool is_settled = true;  // what stands there is the last state
  };

  std::string KeyOf(const Row& row) const { return std::to_string(&row - rows_.data()); }

  std::string Statement(const Row& row, const Number& after) const {
    const Number before = row.states.back().value;
    if (!before) return "INSERT INTO fresh (id, n) VALUES (" + KeyOf(row) + ", " + std::to_string(*after) + ")";
    const std::string where = " WHERE id = " + KeyOf(row) + " AND n = " + std::to_string(*before);
    return after ? "UPDATE fresh SET n = " + std::to_string(*after) + where : "DELETE FROM fresh" + where;
  }

  void Write(const ClientEnv& env, SqlClient& client, Row& row) {
    const bool deletes = row.states.back().value && env.rng.Percent(25);
    const Number after = deletes ? Number() : Number(++last_value_);
    const int64_t begun = cluster_.Now();
    SqlAnswer answer;
    const Status status = client.Run(Statement(row, after), answer);
    if (status.ok() && !env.life->fenced && answer.tag.ends_with(" 1")) {
      row.states.push_back({after, begun, cluster_.Now()});
      return report_.Count("operations committed");
    }
    const Asked asked{begun, row.states.back().value};
    const auto [known, is_new] = row.unknown.emplace(after, asked);
    if (!is_new && known->second.before != asked.before) known->second = asked;
    row.is_settled = false;
  }

  // The run may end before anybody looks what became of a change: readers may have seen it.
  static void AddPossibleEnds(Row& row) {
    const RowState last = row.states.back();
    for (const auto& [value, asked] : row.unknown) {
      if (asked.before != last.value) continue;
      row.states.push_back({value, std::max(asked.at, last.begun), std::numeric_limits<int64_t>::max()});
    }
    std::stable_sort(row.states.begin(), row.states.end(),
                     [](const RowState& a, const RowState& b) { return a.begun < b.begun; });
  }

  // What became of changes that nobody has acknowledged. One that is on its way still finds its row changed later.
  void Settle(const ClientEnv& env, SqlClient& client, Row& row) {
    SqlAnswer answer;
    const Status status = client.Run("SELECT n::text FROM fresh WHERE id = " + KeyOf(row) + " FOR UPDATE", answer);
    if (!status.ok() || env.life->fenced) return;
    const Number value = answer.rows.empty() ? Number() : Number(std::stoll(answer.rows[0]));
    row.is_settled = true;
    if (value == row.states.back().value) return;
    const auto asked = row.unknown.find(value);
    if (asked == row.unknown.end())
      return report_.Violate(kNeverMadeUp, "row " + KeyOf(row) + " has a value that nobody has asked for");
    // An INSERT may have been on its way while the row came and went.
    row.states.push_back({value, std::max(asked->second.at, row.states.back().begun), cluster_.Now()});
    row.unknown.erase(asked);
  }

  void ReadSome(ClientEnv& env) {
    const uint64_t node = 1 + env.rng.Below(cluster_.size());
    RedisClient client(env, node);
    std::vector<uint64_t> keys(1 + env.rng.Below(kRequestsMax));
    std::string requests;
    for (uint64_t& key : keys) requests += ReadRequest(key = env.rng.Below(kKeys));
    const int64_t begun = cluster_.Now();
    if (!client.Send(requests)) return report_.Count("readers that reached no node");
    for (const uint64_t key : keys) {
      bool is_connected = false;
      const std::optional<Number> value = client.Read(is_connected);
      if (!is_connected || env.life->fenced) return report_.Count("readers that lost their node");
      if (!value) {
        report_.Count("reads refused");
        continue;
      }
      rows_[key].reads.push_back({*value, begun, cluster_.Now(), "a read through node " + std::to_string(node)});
    }
  }

  void ChangeColumns(ClientEnv& env) {
    SqlClient client(env);
    const bool adds = env.rng.Percent(50);
    const Status status = client.Run(adds ? "ALTER TABLE fresh ADD COLUMN IF NOT EXISTS more int DEFAULT 1"
                                          : "ALTER TABLE fresh DROP COLUMN IF EXISTS more");
    if (status.ok()) report_.Count("columns changed");
  }

  SimCluster& cluster_;
  RunReport& report_;
  const ClockPromise clocks_;
  std::vector<Row> rows_;
  int64_t last_value_ = 0;
  uint64_t storage_ = 0;
};

}  // namespace

std::unique_ptr<Workload> NewCacheWorkload(SimCluster& cluster, ClockPromise clocks) {
  return std::make_unique<CacheWorkload>(cluster, clocks);
}

}  // namespace orrery::cli
