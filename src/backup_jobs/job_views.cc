#include "orrery/backup_jobs/job_views.h"

#include <map>

namespace orrery::backup_jobs {

namespace cell = sql::cell;

namespace {

const char* WordFor(JobKind kind) {
  switch (kind) {
    case JobKind::kCreate: return "create";
    case JobKind::kRestore: return "restore";
    case JobKind::kVerify: return "verify";
    case JobKind::kRehearse: return "rehearse";
    case JobKind::kAudit: return "audit";
    case JobKind::kDelete: break;
  }
  return "delete";
}
const char* WordFor(JobState state) {
  switch (state) {
    case JobState::kRunning: return "running";
    case JobState::kDone: return "done";
    case JobState::kFailed: return "failed";
    case JobState::kCancelled: break;
  }
  return "cancelled";
}

sql::Datum WallCell(int64_t ns) { return cell::Time(ns == 0 ? 0 : sql::FromUnixUs(ns / 1000)); }
sql::Datum CountCell(uint64_t count) { return count == 0 ? sql::Datum() : cell::Int(count); }

constexpr sql::ViewShape kJobsView{15903, "jobs",
                                   "job int8, node int8, kind text, url text, schedule text, state text, phase text, "
                                   "bytes_done int8, bytes_total int8, started timestamptz, finished timestamptz, "
                                   "error text, description text, rows_done int8"};

// The record is empty for a job of a node that stores none.
sql::ViewRow RowOfJob(const JobReport& job, const jobs::Record& record) {
  const bool is_backup = record.kind.empty() || record.kind == kBackupJobs;
  const bool is_paused = job.state == JobState::kRunning && record.request == jobs::Request::kPause;
  return {cell::Int(job.job),
          cell::Int(job.node.value()),
          cell::Text(is_backup ? WordFor(job.kind) : record.kind),
          sql::Datum::Bytes(job.url),
          cell::Text(job.schedule),
          cell::Text(is_paused ? "paused" : WordFor(job.state)),
          cell::Text(job.progress.phase),
          cell::Int(job.progress.bytes_done),
          CountCell(job.progress.bytes_total),
          WallCell(job.started_wall_ns),
          WallCell(job.finished_wall_ns),
          cell::Text(job.error.message),
          cell::Text(record.description),
          CountCell(record.progress.rows_done)};
}

Status FillJobs(sql::ViewRead& read, const JobViewSources& sources) {
  std::map<uint64_t, sql::ViewRow> rows;
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> records, sources.jobs.List(read.context));
  for (const jobs::Record& record : records) rows[record.id] = RowOfJob(ReportOfJob(record), record);
  if (!sources.version.IsActive(kv::Feature::kOnlineChanges)) {
    for (const JobReport& job : sources.backups.desk().ListJobs(read.context, StatusScope::kCluster))
      rows.try_emplace(job.job, RowOfJob(job, {}));
  }
  for (auto& [id, row] : rows) read.rows.push_back(std::move(row));
  return OkStatus();
}

constexpr sql::ViewShape kBackupSchedulesView{
    15904, "backup_schedules",
    "name text, url text, every interval, keep interval, full_every interval, next_run timestamptz, "
    "newest_backup timestamptz, runs int8, failed_runs int8, last_error text"};

Status FillSchedules(sql::ViewRead& read, const JobViewSources& sources) {
  ASSIGN_OR_RETURN(const std::vector<BackupSchedule> all, sources.backups.schedules().List(read.context));
  for (const BackupSchedule& one : all) {
    read.rows.push_back({sql::Datum::Bytes(one.name), sql::Datum::Bytes(one.url), cell::Elapsed(Duration(one.every_ns)),
                         cell::Elapsed(Duration(one.keep_ns)), cell::Elapsed(Duration(one.full_every_ns)),
                         WallCell(one.next_wall_ns), WallCell(one.newest_wall_ns), cell::Int(one.runs),
                         cell::Int(one.failed_runs), cell::Text(one.last_error)});
  }
  return OkStatus();
}

constexpr sql::ViewShape kRehearsalsView{
    15905, "rehearsals",
    "name text, url text, database text, every interval, next_run timestamptz, last_success timestamptz, "
    "restored timestamptz, duration interval, runs int8, failed_runs int8, last_error text"};

Status FillRehearsals(sql::ViewRead& read, const JobViewSources& sources) {
  ASSIGN_OR_RETURN(const std::vector<BackupSchedule> all, sources.backups.rehearsals().List(read.context));
  for (const BackupSchedule& one : all) {
    read.rows.push_back({sql::Datum::Bytes(one.name), sql::Datum::Bytes(one.url), sql::Datum::Bytes(one.database),
                         cell::Elapsed(Duration(one.every_ns)), WallCell(one.next_wall_ns),
                         WallCell(one.newest_wall_ns), WallCell(one.restored_wall_ns),
                         one.newest_wall_ns == 0 ? sql::Datum() : cell::Elapsed(Duration(one.duration_ns)),
                         cell::Int(one.runs), cell::Int(one.failed_runs), cell::Text(one.last_error)});
  }
  return OkStatus();
}

}  // namespace

void AddViewsOfJobs(const std::function<JobViewSources()>& sources, std::vector<sql::TablePtr>& views) {
  const auto add = [&](const sql::ViewShape& shape, Status (*fill)(sql::ViewRead&, const JobViewSources&)) {
    views.push_back(sql::ProvideView(shape, [=](sql::ViewRead& read) { return fill(read, sources()); }));
  };
  add(kJobsView, &FillJobs);
  add(kBackupSchedulesView, &FillSchedules);
  add(kRehearsalsView, &FillRehearsals);
}

}  // namespace orrery::backup_jobs
