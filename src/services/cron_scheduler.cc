#include "orrery/services/cron_scheduler.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "orrery/jobs/job.h"
#include "orrery/services/cluster_records.h"
#include "orrery/sql/catalog/extension_files.h"
#include "orrery/sql/catalog/fenced_database.h"
#include "orrery/sql/session/local_sql.h"
#include "orrery/sql/session/no_answer.h"

namespace orrery::services {
namespace {

constexpr char kCronJobs[] = "cron";  // also the name of the cluster record
constexpr size_t kRunsMax = 32;       // at a time

// A job that came with a copy or restore still names the original database, which it must not change unasked.
constexpr char kStopCopiedJobs[] = R"(WITH stopped AS (
    UPDATE cron.next_run SET due = NULL WHERE due IS NOT NULL AND planned_in <> current_database() RETURNING *)
  INSERT INTO cron.job_run_details (jobid, database, username, command, status, return_message, end_time)
  SELECT jobid, database, username, command, 'failed',
    format('the job was scheduled in database "%s", and is stopped here until it is altered', planned_in), now()
  FROM stopped JOIN cron.job USING (jobid))";

struct CronRecord {
  uint64_t job = 0;
  template <class V>
  void Visit(V& v) {
    v(1, job);
  }
};

struct CronHome {
  uint32_t extension = 0;
  std::string database;
  bool is_writable = false;
  bool operator==(const CronHome&) const = default;
};

// A copy or restore of the database has the extension too. Only the oldest counts, or each statement would run twice.
StatusOr<std::optional<CronHome>> FindCronHome(const runtime::Context& context, sql::Catalog& catalog) {
  ASSIGN_OR_RETURN(const sql::AccessPtr access, catalog.FindAccess(context));
  std::optional<CronHome> home;
  for (const sql::ExtensionDescriptor& extension : access->descriptor().extensions) {
    const sql::DatabaseDescriptor* const database = access->FindDatabase(extension.database);
    if (extension.name != sql::kCronExtension || database == nullptr || (home && home->extension < extension.id))
      continue;
    home = {extension.id, database->name, !access->cluster().is_standby && !sql::IsFenced(*database)};
  }
  return home;
}

struct ClaimedRun {
  std::string id;
  sql::RoleId role = 0;  // it had the job's user name when the job was last altered
};

class LastTagSink final : public sql::NoAnswer {
 public:
  void CommandComplete(std::string_view tag) override { tag_ = tag; }
  std::string Message() const {
    if (!tag_.starts_with("SELECT ")) return tag_;
    return tag_.substr(tag_.find(' ') + 1) + (tag_ == "SELECT 1" ? " row" : " rows");
  }

 private:
  std::string tag_;
};

StatusOr<std::unique_ptr<sql::ClientSession>> OpenBookkeeping(const runtime::Context& context,
                                                              sql::SessionFactory& sessions, const CronHome& home) {
  return sessions.Open(context, sql::NodeSessionStart({.role = sql::kRoleOid,
                                                       .database = home.database,
                                                       .purpose = "pg_cron scheduler",
                                                       .settings = {{"default_transaction_isolation", "read committed"},
                                                                    {"default_transaction_read_only", "off"}}}));
}

// The session is like that of a client with the job's role, whose right to log in and connect is checked.
StatusOr<std::string> RunCronCommand(const runtime::Context& context, sql::SessionFactory& sessions,
                                     sql::LocalSql& books, const ClaimedRun& claimed) {
  const std::string& run = claimed.id;
  std::vector<std::string> values;
  for (const char* column : {"username", "database", "command"}) {
    ASSIGN_OR_RETURN(values.emplace_back(),
                     books.Print(absl::StrCat("SELECT ", column, " FROM cron.job_run_details WHERE runid = ", run)));
  }
  // Names can be reused, and after a restore into another cluster so can OIDs.
  ASSIGN_OR_RETURN(const std::string name,
                   books.Print(absl::StrCat("SELECT rolname FROM pg_roles WHERE oid = ", claimed.role)));
  if (name.empty() || name != values[0])
    return Status(Code::kPermissionDenied, "28000", "role \"" + values[0] + "\" is not the role that had this job");
  const sql::SessionStart start{.user = values[0],
                                .database = values[1],
                                .parameters = {{"application_name", "pg_cron"}},
                                .peer = "unix:node",
                                .role = claimed.role};
  ASSIGN_OR_RETURN(const auto session, sessions.Open(context, start));
  RETURN_IF_ERROR(books.Run(absl::StrCat("UPDATE cron.job_run_details SET status = 'running', start_time = now(), ",
                                         "job_pid = ", session->backend_pid(), " WHERE runid = ", run)));
  LastTagSink sink;
  ASSIGN_OR_RETURN(const sql::Progress progress, session->Query(context, values[2], sink));
  if (progress == sql::Progress::kCopyIn) return UnsupportedError("COPY FROM STDIN in a job");
  if (session->transaction_status() != sql::TransactionStatus::kIdle)
    return Status(Code::kAborted, "25001", "the job has left a transaction open, which was rolled back");
  return sink.Message();
}

Status RunAndRecord(const runtime::Context& context, sql::SessionFactory& sessions, const CronHome& home,
                    const ClaimedRun& run) {
  ASSIGN_OR_RETURN(const auto session, OpenBookkeeping(context, sessions, home));
  sql::LocalSql books(context, *session);
  const StatusOr<std::string> tag = RunCronCommand(context, sessions, books, run);
  const std::string message = tag.ok() ? *tag : "ERROR:  " + std::string(tag.status().message());
  return books
      .Execute("UPDATE cron.job_run_details SET status = $1, return_message = $2, end_time = now() WHERE runid = $3",
               {tag.ok() ? "succeeded" : "failed", message, run.id})
      .status();
}

// The runs that this node has started for one database. It cancels them when it ends.
class CronRuns {
 public:
  CronRuns(const runtime::Context& context, sql::SessionFactory& sessions, CronHome home)
      : scope_(context.WithCancel()), sessions_(sessions), home_(std::move(home)) {}
  ~CronRuns() {
    scope_.Cancel();
    for (const auto& [job, run] : by_job_) run.task->Join();
  }
  CronRuns(const CronRuns&) = delete;
  CronRuns& operator=(const CronRuns&) = delete;

  const CronHome& home() const { return home_; }

  Status StartDueRuns() {
    std::erase_if(by_job_, [&](const auto& entry) {
      if (!entry.second.is_done) return false;
      entry.second.task->Join();
      may_have_lost_runs_ |= !entry.second.is_recorded;
      return true;
    });
    if (!session_) {
      ASSIGN_OR_RETURN(session_, OpenBookkeeping(scope_.context, sessions_, home_));
    }
    Status status = Claim();
    may_have_lost_runs_ = !status.ok();
    if (!status.ok()) session_.reset();
    return status;
  }

 private:
  struct Run {
    std::string id;
    std::unique_ptr<runtime::Task> task;
    bool is_recorded = false;  // valid after the task has been joined
    std::atomic<bool> is_done{false};
  };

  Status Claim() {
    const runtime::Context limited = scope_.context.WithTimeout(1min);
    sql::LocalSql books(limited, *session_);
    std::string jobs = "'{-1", runs = "'{-1";
    for (const auto& [job, run] : by_job_) {
      jobs += "," + job;
      runs += "," + run.id;
    }
    if (may_have_lost_runs_) {
      RETURN_IF_ERROR(books.Run(
          "UPDATE cron.job_run_details SET status = 'failed', return_message = 'server restarted', end_time = now() "
          "WHERE status IN ('starting', 'running') AND runid <> ALL (" +
          runs + "}')"));
      RETURN_IF_ERROR(books.Run(kStopCopiedJobs));
    }
    // A job whose earlier run has not ended stays due. A row that its owner has locked must not delay the others.
    const std::string due = absl::StrCat(
        "SELECT n.jobid FROM cron.next_run n JOIN cron.job j USING (jobid) WHERE due <= now() AND active AND jobid <> "
        "ALL (",
        jobs, "}') ORDER BY due LIMIT ", kRunsMax - by_job_.size());
    ASSIGN_OR_RETURN(const std::string any, books.Print(due));
    if (any.empty()) return OkStatus();
    ASSIGN_OR_RETURN(const std::string started,
                     books.Print(absl::StrCat(
                         "WITH claimed AS (UPDATE cron.next_run n SET due = orrery.next_cron_time(j.schedule, now()) "
                         "FROM cron.job j "
                         "WHERE j.jobid = n.jobid AND n.due <= now() AND n.jobid IN (",
                         due,
                         " FOR UPDATE OF n SKIP LOCKED) "
                         "RETURNING j.*, planned_for), "
                         "runs AS (INSERT INTO cron.job_run_details (jobid, database, username, command, status) "
                         "SELECT jobid, database, username, command, 'starting' FROM claimed RETURNING jobid, runid) "
                         "SELECT jobid, runid, planned_for FROM runs JOIN claimed USING (jobid)")));
    for (const absl::string_view line : absl::StrSplit(started, '\n', absl::SkipEmpty())) {
      const std::vector<std::string> ids = absl::StrSplit(line, '|');
      sql::RoleId role = 0;
      if (!absl::SimpleAtoi(ids.back(), &role)) role = 0;  // the run then fails
      Start(by_job_[ids[0]], {ids[1], role});
    }
    return OkStatus();
  }

  void Start(Run& run, const ClaimedRun& claimed) {
    run.id = claimed.id;
    run.task =
        scope_.context.runtime().scheduler().Spawn(scope_.context, {.name = "cron run", .stack_bytes = size_t{8} << 20},
                                                   [this, &run, claimed](const runtime::Context& c) {
                                                     run.is_recorded = RunAndRecord(c, sessions_, home_, claimed).ok();
                                                     run.is_done = true;
                                                   });
  }

  const runtime::Context::Cancellable scope_;
  sql::SessionFactory& sessions_;
  const CronHome home_;
  std::unique_ptr<sql::ClientSession> session_;
  std::map<std::string, Run> by_job_;
  bool may_have_lost_runs_ = true;  // rows of cron.job_run_details whose end no task will record
};

// Returns when no database has the extension any more, or the job has to end.
Status RunSchedules(jobs::Job& job, sql::Catalog& catalog, sql::SessionFactory& sessions) {
  constexpr Duration kTick = 500ms;
  const runtime::Context& context = job.context();
  std::optional<CronRuns> runs;
  for (;;) {
    RETURN_IF_ERROR(job.Pace());
    const StatusOr<std::optional<CronHome>> home = FindCronHome(context, catalog);
    if (home.ok() && !*home) return OkStatus();
    if (home.ok() && (!runs || runs->home() != **home)) runs.emplace(context, sessions, **home);
    const Status status = !home.ok() ? home.status() : (*home)->is_writable ? runs->StartDueRuns() : OkStatus();
    job.SetProgress({.phase = status.ok() ? "scheduling" : "retrying: " + std::string(status.message())});
    RETURN_IF_ERROR(context.runtime().scheduler().SleepFor(context, kTick));
  }
}

}  // namespace

CronScheduler::CronScheduler(const DataSources& sources, Sessions sessions)
    : sources_(sources), sessions_(std::move(sessions)) {
  sources_.jobs.SetResumer(kCronJobs, std::bind_front(&CronScheduler::Resume, this));
}

void CronScheduler::Resume(const runtime::Context& node, jobs::Job& job) {
  const Status status = RunSchedules(job, sources_.catalog, sessions_());
  if (const std::optional<jobs::Job::Outcome> outcome = job.OutcomeOf(node, status)) job.Conclude(node, *outcome);
}

Status CronScheduler::StartIfNeeded(const runtime::Context& context) {
  ASSIGN_OR_RETURN(const std::optional<CronHome> home, FindCronHome(context, sources_.catalog));
  if (!home || !home->is_writable) return OkStatus();
  ASSIGN_OR_RETURN(const CronRecord seen, ReadClusterRecord<CronRecord>(context, sources_.database, kCronJobs));
  const StatusOr<jobs::Record> former = sources_.jobs.Find(context, seen.job);
  if (former.ok() ? former->state == jobs::State::kRunning : former.status().code() != Code::kNotFound)
    return former.status();
  std::optional<jobs::Record> created;
  RETURN_IF_ERROR(sources_.database.RunTxn(context, "start pg_cron", [&](kv::Txn& txn) -> Status {
    created.reset();
    ASSIGN_OR_RETURN(const CronRecord latest, LockClusterRecord<CronRecord>(context, txn, kCronJobs));
    if (latest.job != seen.job) return OkStatus();  // another node has started it
    created = {.kind = kCronJobs, .description = "the schedules of pg_cron"};
    RETURN_IF_ERROR(sources_.jobs.Create(context, txn, *created));
    return WriteClusterRecord(context, txn, kCronJobs, CronRecord{created->id});
  }));
  if (created) sources_.jobs.Launch(*std::move(created));
  return OkStatus();
}

}  // namespace orrery::services
