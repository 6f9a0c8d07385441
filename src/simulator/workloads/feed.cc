// Feed: the migration workload with a change feed of its tables into an object store that fails. The feed's output,
// replayed, must equal the tables at each resolved timestamp. The table `late` gets the rows of transactions that began
// before the feed's last export.
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/str_split.h"
#include "orrery/base/json_dump.h"
#include "orrery/feeds/feed_sink.h"
#include "simulator/sql_client.h"
#include "simulator/store_outages.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr std::string_view kFeedRule = "W30 a change feed, replayed, equals its tables at each resolved timestamp";
constexpr const char* kFeedUrl = "s3://copies/feed";

class FeedWorkload final : public Workload {
 public:
  explicit FeedWorkload(SimCluster& cluster)
      : report_(cluster.report()),
        writers_(NewMigrationWorkload(cluster)),
        outages_(cluster, {.failure = 20, .listing_lag_max = 0s}) {}

  Status Setup(ClientEnv& env) override {
    RETURN_IF_ERROR(writers_->Setup(env));
    SqlAnswer job;
    RETURN_IF_ERROR(SqlClient(env).Run("DROP TABLE IF EXISTS late; CREATE TABLE late (id bigint PRIMARY KEY)"));
    const std::string arguments = "'{stock,twin,late}', '" + std::string(kFeedUrl) + "', every => '200ms'";
    RETURN_IF_ERROR(SqlClient(env).Run("SELECT orrery.create_change_feed(" + arguments + ")::text", job));
    job_ = job.rows.at(0);
    return OkStatus();
  }

  void Step(ClientEnv& env) override {
    if (env.rng.Percent(1)) return outages_.Once(env, 3s);
    if (env.rng.Percent(2) && !std::exchange(is_inserting_late_, true)) {  // the other clients keep writing
      report_.Count(InsertLate(env).ok() ? "late rows committed" : "late rows that failed");
      is_inserting_late_ = false;
      return;
    }
    if (!env.rng.Percent(10)) return writers_->Step(env);
    if (Replay(env).ok()) Compare(env);
  }

  bool Finish(ClientEnv& env) override {
    outages_.End();
    if (!writers_->Finish(env)) return false;
    if (end_.empty()) end_ = feeds::FeedTimestamp({env.context.runtime().clock().WallNowNs(), 0});
    if (!Replay(env).ok()) return false;
    Compare(env);
    return compared_ >= end_ && SqlClient(env).Run("SELECT orrery.cancel_job(job)::text FROM orrery.jobs").ok();
  }

  std::string SplitKey(Rng& rng) const override { return writers_->SplitKey(rng); }
  void Check(SimCluster& cluster, const VersionModel& model) override {
    if (end_.empty() || compared_ < end_)
      report_.Violate("a change feed catches up when all is quiet", "it is at " + compared_);
    writers_->Check(cluster, model);
  }

 private:
  using Json = nlohmann::json;
  using Tables = std::map<std::string, std::map<Json, Json>>;

  // Such a transaction commits at the time of its first statement, unless a read of its key has come later.
  Status InsertLate(ClientEnv& env) {
    SqlClient client(env);
    RETURN_IF_ERROR(client.Run("BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT id::text FROM late WHERE id = 0"));
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(500ms, 1500ms)));
    return client.Run("INSERT INTO late VALUES (" + std::to_string(++late_rows_) + "); COMMIT");
  }

  Status Replay(ClientEnv& env) {
    ASSIGN_OR_RETURN(const auto store, env.context.runtime().OpenObjectStore({.url = kFeedUrl}));
    ASSIGN_OR_RETURN(const runtime::ObjectPage page, store->List(env.context, job_ + "/", std::string(replayed_)));
    for (const runtime::ObjectInfo& object : page.objects) {
      ASSIGN_OR_RETURN(const std::string text, store->Get(env.context, object.name));
      if (object.name <= replayed_) continue;  // by another client meanwhile
      replayed_ = object.name;
      for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipEmpty())) Apply(Json::parse(line));
    }
    return OkStatus();
  }

  void Apply(const Json& change) {
    const std::string operation = change.at("op");
    report_.Count("feed messages: " + operation);
    if (operation == "resolved") {
      resolved_.emplace(change.at("ts"), tables_);
      return;
    }
    auto& rows = tables_[change.at("table")];
    if (!change.contains("key")) return rows.clear();
    const Json& key = change.at("key");
    if (rows[key] != change.at("before"))
      report_.Violate(kFeedRule, DumpJson(change) + " follows " + DumpJson(rows[key]));
    rows[key] = change.at("after");
    if (operation == "delete") rows.erase(key);
  }

  void Compare(ClientEnv& env) {
    for (auto& [ts, tables] : std::exchange(resolved_, {})) {
      for (const std::string table : {"stock", "twin", "late"}) {
        if (table == "late" && end_.empty()) continue;  // a read would move its writers, which the export has to do
        SqlAnswer answer;
        const bool is_read =
            SqlClient(env)
                .Run("SELECT to_json(t)::text FROM " + table + " t AS OF SYSTEM TIME '" + ts + "'", answer)
                .ok();
        report_.Count(is_read ? "feed snapshots compared" : "feed snapshots that could not be read");
        if (!is_read) continue;
        std::multiset<Json> stored, replayed;
        for (const std::string& row : answer.rows) stored.insert(Json::parse(row));
        for (const auto& row : tables[table]) replayed.insert(row.second);
        if (stored != replayed)
          report_.Violate(kFeedRule,
                          table + " at " + ts + " is " + DumpJson(Json(stored)) + ", not " + DumpJson(Json(replayed)));
        compared_ = std::max(compared_, ts);
      }
    }
  }

  RunReport& report_;
  const std::unique_ptr<Workload> writers_;
  StoreOutages outages_;
  std::string job_;
  std::string replayed_;  // the last object
  Tables tables_;
  std::map<std::string, Tables> resolved_;  // and not yet compared
  std::string compared_;
  std::string end_;
  uint64_t late_rows_ = 0;
  bool is_inserting_late_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewFeedWorkload(SimCluster& cluster) { return std::make_unique<FeedWorkload>(cluster); }

}  // namespace orrery::cli
