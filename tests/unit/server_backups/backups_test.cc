// Jobs, what SQL and dbctl ask, and schedules, over a place and a database in memory, under virtual time.

#include "orrery/backup_jobs/backups.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/runtime/sim/simulator.h"
#include "support/fake_kv.h"

namespace orrery::backup_jobs {
namespace {

using runtime::Context;

// One place; tests change it while nothing runs.
struct Store {
  std::vector<backup::Manifest> backups;
  Status fault;
  Status deletion;   // of any backup
  Duration pace{0};  // of a backup
  Timestamp trimmed_until;
  std::string passphrase;
  std::string answer;                // to every query of a rehearsal
  std::vector<std::string> queries;  // with their databases
};

class FakeRepository final : public backup::Repository {
 public:
  explicit FakeRepository(Store& store) : store_(store) {}
  StatusOr<std::vector<backup::Manifest>> ListBackups(const Context&) override { return store_.backups; }
  StatusOr<std::vector<backup::Manifest>> ListSegments(const Context&, Timestamp) override { return store_.backups; }
  StatusOr<backup::Manifest> FindBackup(const Context&, std::string_view id) override {
    const auto found = std::ranges::find(store_.backups, id, &backup::Manifest::id);
    if (found == store_.backups.end()) return NotFoundError("there is no backup " + std::string(id));
    return *found;
  }
  StatusOr<std::vector<backup::Manifest>> FindChain(const Context&, Timestamp) override { return store_.backups; }
  StatusOr<KvBlock> Read(const Context&, const backup::DataObject&) override { return KvBlock(); }
  StatusOr<backup::DataObject> Write(const Context&, std::string_view, const kv::Span&, const KvBlock&) override {
    return backup::DataObject();
  }
  Status Publish(const Context&, backup::Manifest&) override { return OkStatus(); }
  Status Delete(const Context&, std::string_view id) override {
    RETURN_IF_ERROR(store_.deletion);
    std::erase_if(store_.backups, [&](const backup::Manifest& manifest) { return manifest.id == id; });
    return OkStatus();
  }
  Status TrimArchive(const Context&, std::string_view, Timestamp until) override {
    store_.trimmed_until = until;
    return OkStatus();
  }

 private:
  Store& store_;
};

BackupWork WorkOn(Store& store) {
  BackupWork work;
  work.open = [&](const Context&, const backup::Place& place) -> StatusOr<std::unique_ptr<backup::Repository>> {
    if (place.address.url.starts_with("ftp:")) return InvalidArgumentError("no such kind of place");
    return std::unique_ptr<backup::Repository>(std::make_unique<FakeRepository>(store));
  };
  work.create = [&](const Context& context, const backup::CreateOptions& options,
                    const backup::Observer& observer) -> StatusOr<backup::Manifest> {
    observer({.phase = "reading", .bytes_done = 1, .bytes_total = 2});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, store.pace));
    RETURN_IF_ERROR(store.fault);
    backup::Manifest made;
    made.id = "b" + std::to_string(store.backups.size());
    made.kind = options.incremental && !store.backups.empty() ? backup::Kind::kIncremental : backup::Kind::kFull;
    if (made.kind == backup::Kind::kIncremental) made.parent = store.backups.back().id;
    made.cluster_id = "c";
    made.schedule = options.schedule;
    made.to = {context.runtime().clock().WallNowNs(), 0};
    made.objects = {{.name = "o", .bytes = 7}};
    store.passphrase = options.place.passphrase;
    store.backups.push_back(made);
    return made;
  };
  work.restore = [&](const Context& context, const backup::RestoreOptions& options,
                     const backup::Observer&) -> StatusOr<backup::RestoreReport> {
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, store.pace));
    RETURN_IF_ERROR(store.fault);
    store.queries.push_back("restore " + options.database + " as " + options.to_database);
    return backup::RestoreReport{.to = options.to};
  };
  work.query = [&](const Context&, const std::string& database, const std::string& text) -> StatusOr<std::string> {
    store.queries.push_back(database + ": " + text);
    return text.starts_with("SELECT datname") ? std::string("orrery_rehearsal_7\norrery_rehearsal_x") : store.answer;
  };
  work.check = work.query;
  return work;
}

// A node's part, as much as backups need.
struct Node {
  Node(const Context& context, kv::Database& database, Store& store, uint64_t id)
      : runtime(context.runtime()),
        log(runtime.clock(), *sink, observability::LogFormat::kText, observability::LogLevel::kInfo),
        health(runtime.clock(), log, metrics),
        jobs(context, database, {.node = NodeId(id)}),
        backups(context, {.runtime = runtime,
                          .database = database,
                          .log = log,
                          .health = health,
                          .jobs = jobs,
                          .node = NodeId(id),
                          .work = WorkOn(store),
                          .others = [] { return std::vector<NodeId>(); }}) {
    backups.AddFunctions(functions);
  }

  services::AdminFunctions functions;
  StatusOr<JobReport> Await(const Context& context, uint64_t job) {
    while (true) {
      ASSIGN_OR_RETURN(JobReport report, backups.desk().Ask(context, {.job = job}));
      if (report.state != JobState::kRunning) return report;
      RETURN_IF_ERROR(runtime.scheduler().SleepFor(context, 10ms));
    }
  }

  runtime::Runtime& runtime;
  std::unique_ptr<observability::LogSink> sink = observability::NewCallbackSink(
      [this](observability::LogLevel, std::string_view line) { lines.append(line) += '\n'; });
  std::string lines;
  observability::Logger log;
  observability::Registry metrics;
  observability::Health health;
  jobs::Registry jobs;
  Backups backups;
};

void Simulate(const std::function<Status(const Context&, kv::Database&, Store&)>& body) {
  runtime::Simulator simulator(1, {.time_max = 3h, .buggify = false});
  const Status status = simulator.Run([&](const Context& context) -> Status {
    const auto database = kv::MakeFakeDatabase([&context] { return context.runtime().clock().WallNowNs(); });
    Store store;
    return body(context, *database, store);
  });
  EXPECT_TRUE(status.ok()) << status.ToString();
}

TEST(Backups, AreJobsThatTellHowFarTheyAre) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    store.pace = 1s;
    ASSIGN_OR_RETURN(const std::string first, node.functions.Call(context, "create_backup", R"({"url":"file:///b"})"));
    EXPECT_EQ(first, "1");
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 500ms));
    ASSIGN_OR_RETURN(const JobReport running, node.backups.desk().Ask(context, {.job = 1}));
    EXPECT_EQ(running.state, JobState::kRunning);
    EXPECT_EQ(running.progress.phase, "reading");
    ASSIGN_OR_RETURN(const JobReport done, node.Await(context, 1));
    EXPECT_EQ(done.state, JobState::kDone);
    EXPECT_EQ(done.made->bytes, 7u);
    EXPECT_TRUE(done.made->manifest.objects.empty());
    EXPECT_NE(node.lines.find("a backup was made"), std::string::npos);

    store.fault = UnavailableError("the store is away").WithHint("try later");
    ASSIGN_OR_RETURN(const uint64_t second,
                     node.backups.desk().Start(context, {.create = {.place = {.address = {.url = "x"}}}}));
    ASSIGN_OR_RETURN(const JobReport failed, node.Await(context, second));
    EXPECT_EQ(failed.state, JobState::kFailed);
    EXPECT_EQ(StatusOf(failed.error).fields().hint, "try later");

    ASSIGN_OR_RETURN(const uint64_t third,
                     node.backups.desk().Start(context, {.create = {.place = {.address = {.url = "x"}}}}));
    ASSIGN_OR_RETURN(const std::string ends, node.functions.Call(context, "cancel_job", R"({"job":3})"));
    EXPECT_EQ(ends, "true");
    ASSIGN_OR_RETURN(const JobReport cancelled, node.Await(context, third));
    EXPECT_EQ(cancelled.state, JobState::kCancelled);
    EXPECT_EQ(node.backups.desk().ListJobs(context, StatusScope::kCluster).size(), 3u);
    EXPECT_EQ(node.backups.desk().Ask(context, {.job = 9}).status().code(), Code::kNotFound);
    node.backups.Stop();
    return OkStatus();
  });
}

TEST(Backups, OfAScheduleAreMadeByOneNodeAndOldOnesGo) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node first(context, database, store, 1);
    Node second(context, database, store, 2);
    constexpr std::string_view kHourly = R"({"name":"hourly","url":"file:///b","every":600000000,"keep":1200000000,)"
                                         R"("full_every":600000000})";
    EXPECT_TRUE(first.functions.Call(context, "schedule_backup", kHourly).ok());
    EXPECT_EQ(second.functions.Call(context, "schedule_backup", kHourly).status().code(), Code::kAlreadyExists);
    first.backups.Start();
    second.backups.Start();
    auto& scheduler = context.runtime().scheduler();
    RETURN_IF_ERROR(scheduler.SleepFor(context, 49min));
    const auto jobs = first.backups.desk().ListJobs(context, StatusScope::kNode).size() +
                      second.backups.desk().ListJobs(context, StatusScope::kNode).size();
    EXPECT_EQ(jobs, 5u);
    EXPECT_LE(store.backups.size(), 4u) << "what is older than twenty minutes goes, but for the last of it";

    store.fault = UnavailableError("the store is away");
    RETURN_IF_ERROR(scheduler.SleepFor(context, 11min));
    ASSIGN_OR_RETURN(const std::vector<BackupSchedule> schedules, second.backups.schedules().List(context));
    EXPECT_GE(schedules.at(0).failed_in_a_row, 1u);
    EXPECT_EQ(first.health.Conditions().size() + second.health.Conditions().size(), 1u);

    // The node that has the turn goes: the other takes over.
    store.fault = OkStatus();
    Node& runner = first.health.Conditions().empty() ? second : first;
    Node& other = first.health.Conditions().empty() ? first : second;
    const size_t before = other.backups.desk().ListJobs(context, StatusScope::kNode).size();
    runner.backups.Stop();
    RETURN_IF_ERROR(scheduler.SleepFor(context, 15min));
    EXPECT_GT(other.backups.desk().ListJobs(context, StatusScope::kNode).size(), before);
    EXPECT_TRUE(other.health.Conditions().empty());
    EXPECT_TRUE(other.functions.Call(context, "drop_backup_schedule", R"({"name":"hourly"})").ok());
    EXPECT_EQ(other.functions.Call(context, "drop_backup_schedule", R"({"name":"hourly"})").status().code(),
              Code::kNotFound);
    other.backups.Stop();
    return OkStatus();
  });
}

TEST(Backups, OfOthersOutliveTheRetentionOfASchedule) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    store.backups = {{.id = "manual", .cluster_id = "c", .to = {1, 0}},
                     {.id = "foreign", .cluster_id = "another", .to = {2, 0}, .schedule = "often"}};
    constexpr std::string_view kOften = R"({"name":"often","url":"file:///b","every":600000000,"keep":700000000,)"
                                        R"("full_every":600000000})";
    RETURN_IF_ERROR(node.functions.Call(context, "schedule_backup", kOften).status());
    node.backups.Start();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 35min));
    std::string ids;
    for (const backup::Manifest& backup : store.backups) ids += backup.id + " ";
    EXPECT_EQ(ids, "manual foreign b3 b4 b5 ");
    EXPECT_EQ(store.trimmed_until, store.backups.at(2).to) << "a manual backup does not retain the archive";
    return OkStatus();
  });
}

// What a locked bucket keeps is told, is no failure, and goes when it can.
TEST(Backups, OfAScheduleStayWhileTheStoreKeepsThem) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    constexpr std::string_view kOften = R"({"name":"often","url":"file:///b","every":600000000,"keep":600000000,)"
                                        R"("full_every":600000000})";
    EXPECT_TRUE(node.functions.Call(context, "schedule_backup", kOften).ok());
    node.backups.Start();
    store.deletion = Status(Code::kPermissionDenied, "backup b0 stays: it is locked");
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 49min));
    EXPECT_EQ(store.backups.size(), 5u);
    ASSIGN_OR_RETURN(std::vector<BackupSchedule> schedules, node.backups.schedules().List(context));
    EXPECT_EQ(schedules.at(0).failed_runs, 0u);
    EXPECT_EQ(schedules.at(0).last_error, "3 old backups cannot be removed yet: backup b0 stays: it is locked");
    EXPECT_TRUE(node.health.Conditions().empty());
    store.deletion = OkStatus();
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 10min));
    EXPECT_EQ(store.backups.size(), 2u);
    ASSIGN_OR_RETURN(schedules, node.backups.schedules().List(context));
    EXPECT_EQ(schedules.at(0).last_error, "");
    node.backups.Stop();
    return OkStatus();
  });
}

TEST(Backups, AreRestoredByAScheduleThatAsksThem) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    node.backups.Start();
    auto& scheduler = context.runtime().scheduler();
    store.pace = 30s;
    store.answer = "20";
    constexpr std::string_view kHourly =
        R"({"name":"hourly","url":"file:///b","every":3600000000,"database":"shop","checks":"{\"SELECT 1\": 20}"})";
    EXPECT_TRUE(node.functions.Call(context, "schedule_rehearsal", kHourly).ok());
    EXPECT_EQ(node.functions.Call(context, "schedule_rehearsal", kHourly).status().code(), Code::kAlreadyExists);
    RETURN_IF_ERROR(scheduler.SleepFor(context, 1s));  // the first backup comes while the rehearsal waits for it
    EXPECT_TRUE(node.functions.Call(context, "create_backup", R"({"url":"file:///b"})").ok());
    RETURN_IF_ERROR(scheduler.SleepFor(context, 2min));
    ASSIGN_OR_RETURN(std::vector<BackupSchedule> rehearsals, node.backups.rehearsals().List(context));
    EXPECT_EQ(rehearsals.at(0).last_error, "");
    EXPECT_EQ(rehearsals.at(0).restored_wall_ns, store.backups.at(0).to.wall_ns);
    EXPECT_EQ(Duration(rehearsals.at(0).duration_ns) / 1s, 30);
    const std::vector<std::string> done = {
        "postgres: SELECT datname FROM pg_database WHERE starts_with(datname, 'orrery_rehearsal_')",
        "postgres: DROP DATABASE IF EXISTS \"orrery_rehearsal_7\" WITH (FORCE)", "restore shop as orrery_rehearsal_1",
        "orrery_rehearsal_1: SELECT 1", "postgres: DROP DATABASE IF EXISTS \"orrery_rehearsal_1\" WITH (FORCE)"};
    EXPECT_EQ(store.queries, done);

    // Another answer is an alarm, until one is right again.
    store.answer = "19";
    RETURN_IF_ERROR(scheduler.SleepFor(context, 62min));
    ASSIGN_OR_RETURN(rehearsals, node.backups.rehearsals().List(context));
    EXPECT_EQ(rehearsals.at(0).last_error, "unexpected query results: SELECT 1: \"19\" instead of \"20\"");
    if (node.health.Conditions().size() != 1) return InternalError("there is not one condition");
    EXPECT_EQ(node.health.Conditions()[0].name, "rehearsal");
    EXPECT_NE(node.lines.find("a rehearsed restore failed"), std::string::npos);
    EXPECT_EQ(store.queries.back(), "postgres: DROP DATABASE IF EXISTS \"orrery_rehearsal_3\" WITH (FORCE)");
    store.answer = "20";
    RETURN_IF_ERROR(scheduler.SleepFor(context, 10min));
    EXPECT_TRUE(node.health.Conditions().empty());
    EXPECT_TRUE(node.functions.Call(context, "drop_rehearsal", R"({"name":"hourly"})").ok());
    node.backups.Stop();
    return OkStatus();
  });
}

TEST(Backups, OfAllChangesAreAnArchiveThatOperatorsSee) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    node.backups.Start();
    const auto ask = [&](const ArchiveRequest& request) -> StatusOr<ArchiveResponse> {
      ASSIGN_OR_RETURN(const std::string bytes, node.backups.HandleArchive(context, wire::Encode(request)));
      ArchiveResponse response;
      RETURN_IF_ERROR(wire::Decode(bytes, response));
      return response;
    };
    EXPECT_EQ(ask({})->url, "");
    EXPECT_EQ(ask({.step = ArchiveStep::kStart}).status().code(), Code::kInvalidArgument);
    EXPECT_EQ(ask({.step = ArchiveStep::kStart, .url = "file:///a"})->url, "file:///a");
    EXPECT_EQ(ask({.step = ArchiveStep::kStart, .url = "file:///b"}).status().code(), Code::kAlreadyExists);
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 10min));
    EXPECT_EQ(node.health.Conditions().size(), 1u) << "nobody works at it";
    EXPECT_EQ(ask({.step = ArchiveStep::kStop})->url, "");
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, 1min));
    EXPECT_TRUE(node.health.Conditions().empty());
    node.backups.Stop();
    return OkStatus();
  });
}

TEST(Backups, SayWhichArgumentIsMissing) {
  Simulate([](const Context& context, kv::Database& database, Store& store) -> Status {
    Node node(context, database, store, 1);
    const Status null = node.functions.Call(context, "create_backup", R"({"url":null})").status();
    EXPECT_EQ(null.sqlstate(), "22004");
    EXPECT_EQ(node.functions.Call(context, "create_backup", R"({"url":""})").status().code(), Code::kInvalidArgument);
    for (const char* const function : {"create_backup", "rehearse_restore", "schedule_backup", "schedule_rehearsal"}) {
      constexpr std::string_view kFtp = R"({"name":"n","url":"ftp://x","every":600000000,"keep":600000000})";
      EXPECT_EQ(node.functions.Call(context, function, kFtp).status().message(), "no such kind of place") << function;
    }
    constexpr std::string_view kNoChecks = R"({"url":"file:///b","checks":"[1]"})";
    EXPECT_EQ(node.functions.Call(context, "rehearse_restore", kNoChecks).status().sqlstate(), "22023");
    EXPECT_EQ(node.functions.Call(context, "frobnicate", "{}").status().sqlstate(), "0A000");
    node.backups.Stop();
    return OkStatus();
  });
}

}  // namespace
}  // namespace orrery::backup_jobs
