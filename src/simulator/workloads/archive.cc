// Archive (W2, W3, W9): the cluster archives itself into an object store that fails, lags and is away for seconds,
// while money moves, a table is emptied and filled anew, and nodes fail. Tables come back as of moments of the past,
// meanwhile and at the end: as the cluster itself remembers them, and of each transaction all or nothing.
#include <algorithm>
#include <map>

#include "orrery/backup_jobs/backup_messages.h"
#include "simulator/sql_client.h"
#include "simulator/store_outages.h"
#include "simulator/workloads/workload.h"

namespace orrery::cli {
namespace {

constexpr uint64_t kAccounts = 8;
constexpr int64_t kBalance = 100;
constexpr uint64_t kShelves = 5;  // rows of the table that is emptied
constexpr Duration kJobPatience = 60s;
constexpr Duration kCatchUpMax = 180s;
constexpr uint64_t kMomentsAtEnd = 4;
constexpr size_t kInterruptedMax = 2;
constexpr Duration kOutageToSurvive = std::chrono::hours(11);  // clocks that leap make an outage of a moment longer
const std::string kPlace = "s3://copies/archive";
const std::string kRestoredRule = "I20 what comes back is what stood at its moment";
const std::string kAllOrNothingRule = "W1 of a transaction all or nothing comes back";
const std::string kReachedRule = "W2 what the archive has reached can be restored";
const std::string kNoGapRule = "W3 short outages leave no gap in the archive";

std::string TextOf(Timestamp at) { return std::to_string(at.wall_ns); }

class ArchiveWorkload final : public Workload {
 public:
  explicit ArchiveWorkload(SimCluster& cluster)
      : report_(cluster.report()), outages_(cluster, WeatherOf(cluster.options().seed)) {}

  Status Setup(ClientEnv& env) override;
  void Step(ClientEnv& env) override;
  std::string SplitKey(Rng& rng) const override { return kv::TablePrefix(DescriptorId(storage_ + rng.Below(2))); }
  void Check(SimCluster& cluster, const VersionModel& model) override;

 private:
  static runtime::SimObjectStoreWeather WeatherOf(uint64_t seed) {
    Rng rng(seed, "archive");
    return {.failure = rng.Percent(30) ? 100U : 20U, .listing_lag_max = rng.Percent(50) ? 0s : 5s};
  }

  // One filling of the table that is emptied: what was committed lies in between.
  struct Filling {
    Timestamp begun;
    Timestamp ended;  // Max: nobody knows whether it was committed
  };

  Status Transfer(ClientEnv& env, SqlClient& client);
  Status Refill(ClientEnv& env, SqlClient& client);
  StatusOr<backup_jobs::JobReport> RunJob(ClientEnv& env, const backup_jobs::StartJobRequest& request);
  StatusOr<backup_jobs::ArchiveResponse> AskArchive(ClientEnv& env, backup_jobs::ArchiveStep step);
  void BackUp(ClientEnv& env);
  // Of a moment that the archive has reached.
  void GoBack(ClientEnv& env);
  Status RestoreAt(ClientEnv& env, const std::string& suffix, Timestamp at);
  std::string NextSuffix() { return "_" + std::to_string(++restores_); }
  Status RestoreTable(ClientEnv& env, const std::string& table, const std::string& as, Timestamp at);
  Status CompareAccounts(SqlClient& client, const std::string& restored, Timestamp at);
  Status CompareShelves(SqlClient& client, const std::string& restored, Timestamp at);
  Status CheckMoments(ClientEnv& env);

  RunReport& report_;
  StoreOutages outages_;
  uint64_t storage_ = 20'000;
  Timestamp since_;  // from here on every moment is in the archive
  std::map<uint64_t, Filling> fillings_;
  struct Restored {
    std::string suffix;  // of the tables' names
    Timestamp at;
  };
  std::vector<Restored> interrupted_;
  uint64_t restores_ = 0;
  bool is_restoring_ = false;
};

// dbctl asks any node, too. A node does not call itself.
NodeId OtherNode(ClientEnv& env) {
  const uint64_t self = env.life->node.value();
  return NodeId(self == 1 ? 2 : 1);
}

StatusOr<backup_jobs::ArchiveResponse> ArchiveWorkload::AskArchive(ClientEnv& env, backup_jobs::ArchiveStep step) {
  backup_jobs::ArchiveResponse response;
  const backup_jobs::ArchiveRequest request{.step = step, .url = kPlace, .passphrase_file = {}};
  RETURN_IF_ERROR(runtime::CallMessage(env.context.runtime().transport(), env.context.WithTimeout(10s), OtherNode(env),
                                       runtime::Method::kArchive, request, response));
  return response;
}

StatusOr<backup_jobs::JobReport> ArchiveWorkload::RunJob(ClientEnv& env, const backup_jobs::StartJobRequest& request) {
  runtime::Transport& transport = env.context.runtime().transport();
  const runtime::Context context = env.context.WithTimeout(kJobPatience);
  const NodeId node = OtherNode(env);
  backup_jobs::StartJobResponse started;
  RETURN_IF_ERROR(runtime::CallMessage(transport, context, node, runtime::Method::kStartJob, request, started));
  while (true) {
    backup_jobs::JobReport report;
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 100ms));
    RETURN_IF_ERROR(runtime::CallMessage(transport, context, node, runtime::Method::kJob,
                                         backup_jobs::JobRequest{.job = started.job}, report));
    if (report.state == backup_jobs::JobState::kDone) return report;
    if (report.state != backup_jobs::JobState::kRunning) return backup_jobs::StatusOf(report.error);
  }
}

Status ArchiveWorkload::Setup(ClientEnv& env) {
  SqlClient client(env);
  RETURN_IF_ERROR(
      client.Run("DROP TABLE IF EXISTS accounts, shelves;"
                 "CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);"
                 "CREATE TABLE shelves (id int PRIMARY KEY, filling int NOT NULL);"
                 "INSERT INTO accounts SELECT i, " +
                 std::to_string(kBalance) + " FROM generate_series(1, " + std::to_string(kAccounts) + ") i"));
  SqlAnswer answer;
  RETURN_IF_ERROR(client.Run("SELECT 'accounts'::regclass::oid::int::text", answer));
  storage_ = std::stoull(answer.rows.at(0));
  RETURN_IF_ERROR(AskArchive(env, backup_jobs::ArchiveStep::kStart).status());
  const Timestamp now = env.database.Now();
  for (int look = 0; look < 200; ++look) {
    ASSIGN_OR_RETURN(const backup_jobs::ArchiveResponse archive, AskArchive(env, backup_jobs::ArchiveStep::kStatus));
    if (archive.reached_wall_ns != 0) {
      since_ = {std::max(archive.since_wall_ns, now.wall_ns), 0};
      return OkStatus();
    }
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, 200ms));
  }
  return DeadlineExceededError("the archive does not begin");
}

void ArchiveWorkload::Step(ClientEnv& env) {
  const uint64_t dice = env.rng.Below(100);
  if (dice < 2) return outages_.Once(env, 15s);
  if (dice < 5) return BackUp(env);
  if (dice < 9) return GoBack(env);
  SqlClient client(env);
  const Status status = dice < 20 ? Refill(env, client) : Transfer(env, client);
  if (!env.life->fenced) report_.Count(status.ok() ? "operations committed" : "operations not committed");
}

Status ArchiveWorkload::Transfer(ClientEnv& env, SqlClient& client) {
  const std::string amount = std::to_string(1 + env.rng.Below(5));
  const auto account = [&] { return std::to_string(1 + env.rng.Below(kAccounts)); };
  RETURN_IF_ERROR(client.Run("BEGIN"));
  RETURN_IF_ERROR(client.Run("UPDATE accounts SET balance = balance - " + amount + " WHERE id = " + account()));
  if (env.rng.Percent(20))
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, env.rng.Between(100ms, 2s)));
  RETURN_IF_ERROR(client.Run("UPDATE accounts SET balance = balance + " + amount + " WHERE id = " + account()));
  return client.Run(env.rng.Percent(90) ? "COMMIT" : "ROLLBACK");
}

// What was in the table before is erased when the archive has it, and not sooner.
Status ArchiveWorkload::Refill(ClientEnv& env, SqlClient& client) {
  const uint64_t number = fillings_.size() + 1;
  fillings_[number] = {.begun = env.database.Now(), .ended = Timestamp::Max()};
  RETURN_IF_ERROR(client.Run("BEGIN"));
  RETURN_IF_ERROR(client.Run("TRUNCATE shelves"));
  RETURN_IF_ERROR(client.Run("INSERT INTO shelves SELECT i, " + std::to_string(number) + " FROM generate_series(1, " +
                             std::to_string(kShelves) + ") i"));
  RETURN_IF_ERROR(client.Run("COMMIT"));
  if (!env.life->fenced) fillings_[number].ended = env.database.Now();
  return OkStatus();
}

void ArchiveWorkload::BackUp(ClientEnv& env) {
  backup_jobs::StartJobRequest request;
  request.create = {
      .place = {.address = {.url = kPlace}}, .incremental = env.rng.Percent(70), .resume = env.rng.Percent(50)};
  const auto made = RunJob(env, request);
  if (!env.life->fenced) report_.Count(made.ok() ? "backups" : "backups that failed");
}

Status ArchiveWorkload::RestoreTable(ClientEnv& env, const std::string& table, const std::string& as, Timestamp at) {
  backup_jobs::StartJobRequest request{.kind = backup_jobs::JobKind::kRestore};
  request.restore.place.address.url = kPlace;
  request.restore.to = at;
  request.restore.table = table;
  request.restore.to_name = as;
  return RunJob(env, request).status();
}

Status ArchiveWorkload::CompareAccounts(SqlClient& client, const std::string& restored, Timestamp at) {
  SqlAnswer found;
  RETURN_IF_ERROR(client.Run("SELECT id::text, balance::text FROM " + restored + " ORDER BY id", found));
  SqlAnswer known;
  RETURN_IF_ERROR(client.Run(
      "SELECT id::text, balance::text FROM accounts AS OF SYSTEM TIME '" + TextOf(at) + "' ORDER BY id", known));
  report_.Count("restored tables compared");
  if (found.rows != known.rows) {
    std::string what = "as of " + TextOf(at) + ", came back and was:";
    for (size_t i = 0; i < std::max(found.rows.size(), known.rows.size()); ++i)
      what += " " + (i < found.rows.size() ? found.rows[i] : "-") + "/" + (i < known.rows.size() ? known.rows[i] : "-");
    report_.Violate(kRestoredRule, what);
  }
  return OkStatus();
}

// All rows are of one filling, and of the last one that was committed by then.
Status ArchiveWorkload::CompareShelves(SqlClient& client, const std::string& restored, Timestamp at) {
  SqlAnswer found;
  RETURN_IF_ERROR(client.Run("SELECT count(*)::text, min(filling)::text, max(filling)::text FROM " + restored, found));
  const std::string& row = found.rows.at(0);
  uint64_t filling = 0;
  if (row != "0 NULL NULL") {
    const std::string count = std::to_string(kShelves) + " ";
    filling = row.starts_with(count) ? std::stoull(row.substr(count.size())) : 0;
    const std::string number = std::to_string(filling);
    if (row != count + number + " " + number) {
      report_.Violate(kAllOrNothingRule, "as of " + TextOf(at) + " there are (rows, first and last filling) " + row);
      return OkStatus();
    }
  }
  for (const auto& [number, other] : fillings_) {
    // Certainly committed by then, and after the one that was found had ended.
    const bool is_newer = other.ended < at && (filling == 0 || fillings_[filling].ended < other.begun);
    if (is_newer)
      report_.Violate(kRestoredRule, "as of " + TextOf(at) + " filling " + std::to_string(number) + " was there, and " +
                                         std::to_string(filling) + " has come back");
  }
  if (filling != 0 && fillings_[filling].begun > at)
    report_.Violate(kRestoredRule, "as of " + TextOf(at) + " filling " + std::to_string(filling) + " had not begun");
  return OkStatus();
}

Status ArchiveWorkload::RestoreAt(ClientEnv& env, const std::string& suffix, Timestamp at) {
  for (const std::string table : {"accounts", "shelves"}) {
    const Status status = RestoreTable(env, table, table + suffix, at);
    const bool is_there = status.sqlstate() == "42P07";  // by an earlier try whose answer was lost
    if (!status.ok() && !is_there) return status;
  }
  SqlClient client(env);
  RETURN_IF_ERROR(CompareAccounts(client, "accounts" + suffix, at));
  RETURN_IF_ERROR(CompareShelves(client, "shelves" + suffix, at));
  return client.Run("DROP TABLE accounts" + suffix + ", shelves" + suffix);
}

void ArchiveWorkload::GoBack(ClientEnv& env) {
  if (is_restoring_) return;
  is_restoring_ = true;
  const auto archive = AskArchive(env, backup_jobs::ArchiveStep::kStatus);
  if (archive.ok() && archive->reached_wall_ns > since_.wall_ns) {
    const auto span = uint64_t(archive->reached_wall_ns - since_.wall_ns);
    const Restored restored{NextSuffix(), {since_.wall_ns + int64_t(env.rng.Below(span)), 0}};
    interrupted_.push_back(restored);  // until it is known to be whole
    const Status status = RestoreAt(env, restored.suffix, restored.at);
    if (status.ok()) interrupted_.pop_back();
    if (!env.life->fenced) report_.Count(status.ok() ? "restores under faults" : "restores that failed");
  }
  is_restoring_ = false;
}

Status ArchiveWorkload::CheckMoments(ClientEnv& env) {
  const Timestamp last = env.database.Now();
  backup_jobs::ArchiveResponse archive;
  for (Duration waited{0}; waited < kCatchUpMax; waited += 500ms) {
    ASSIGN_OR_RETURN(archive, AskArchive(env, backup_jobs::ArchiveStep::kStatus));
    const bool has_all = archive.reached_wall_ns != 0 &&
                         env.database.Now().wall_ns - archive.lag_ns > last.wall_ns + Duration(1s).count();
    if (has_all && archive.last_error.empty()) break;
    RETURN_IF_ERROR(env.context.runtime().scheduler().SleepFor(env.context, 500ms));
  }
  for (const backup::ArchiveGap& gap : archive.gaps)
    if (gap.to.wall_ns - gap.from.wall_ns < kOutageToSurvive.count()) report_.Violate(kNoGapRule, gap.cause);
  // What has failed meanwhile is asked for once more, as it was: it goes on where it had stopped.
  std::vector<Restored> restores = interrupted_;
  if (restores.size() > kInterruptedMax) restores.resize(kInterruptedMax);
  report_.Count("restores asked for again", restores.size());
  for (uint64_t i = 0; i < kMomentsAtEnd; ++i) {
    const uint64_t span = uint64_t(last.wall_ns - since_.wall_ns);
    restores.push_back({NextSuffix(), {since_.wall_ns + int64_t(env.rng.Below(span)), 0}});
  }
  for (const Restored& restored : restores) {
    const Timestamp at = restored.at;
    const Status status = RestoreAt(env, restored.suffix, at);
    const bool is_in_gap =
        std::ranges::any_of(archive.gaps, [&](const backup::ArchiveGap& gap) { return gap.from < at && at < gap.to; });
    if (!status.ok() && !is_in_gap)
      report_.Violate(kReachedRule, "as of " + TextOf(at) + ", archived since " + TextOf(since_) + " to " +
                                        std::to_string(archive.reached_wall_ns) + ": " + status.ToString());
  }
  return OkStatus();
}

void ArchiveWorkload::Check(SimCluster& cluster, const VersionModel&) {
  outages_.End();
  const Status checked = cluster.RunOn(NodeId(1), "restore", [&](ClientEnv& env) { return CheckMoments(env); });
  if (!checked.ok()) report_.Violate(kReachedRule, checked.ToString());
}

}  // namespace

std::unique_ptr<Workload> NewArchiveWorkload(SimCluster& cluster) { return std::make_unique<ArchiveWorkload>(cluster); }

}  // namespace orrery::cli
