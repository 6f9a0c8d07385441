#include "orrery/backup_jobs/job_desk.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

// Constant texts: events are counted by their names.
std::string_view DoneEvent(JobKind kind) {
  switch (kind) {
    case JobKind::kCreate: return "a backup was made";
    case JobKind::kRestore: return "a backup was restored";
    case JobKind::kVerify: return "a backup was verified";
    case JobKind::kRehearse: return "a restore was rehearsed";
    case JobKind::kAudit: return "an audit has ended";
    case JobKind::kDelete: break;
  }
  return "a backup was deleted";
}
std::string_view FailedEvent(JobKind kind) {
  switch (kind) {
    case JobKind::kCreate: return "a backup failed";
    case JobKind::kRestore: return "a restore failed";
    case JobKind::kVerify: return "a backup is not sound, or could not be verified";
    case JobKind::kRehearse: return "a rehearsed restore failed";
    case JobKind::kAudit: return "an audit could not be completed";
    case JobKind::kDelete: break;
  }
  return "a backup could not be deleted";
}

}  // namespace

JobReport ReportOfJob(const jobs::Record& record) {
  JobReport report;
  if (record.kind != kBackupJobs || !wire::Decode(record.checkpoint, report).ok()) report.error.message = record.error;
  report.job = record.id;
  report.node = record.owner;
  report.state = JobState(record.state);
  report.started_wall_ns = record.started_wall_ns;
  report.finished_wall_ns = record.finished_wall_ns;
  report.progress = {record.progress.phase, record.progress.bytes_done, record.progress.bytes_total};
  return report;
}

StatusOr<uint64_t> JobDesk::Begin(const Context& context, const JobReport& about, Body body,
                                  const std::string& request) {
  ASSIGN_OR_RETURN(const std::vector<jobs::Record> all, registry_.List(context));
  if (about.kind == JobKind::kRestore && !request.empty()) {  // a client that lost its node repeats its command
    for (const jobs::Record& other : all) {
      const bool continues = other.state == jobs::State::kRunning && other.request != jobs::Request::kCancel;
      if (continues && other.payload == request) return other.id;
    }
  }
  // Feeds and subscriptions never end, and must not keep backups from starting.
  const auto others = size_t(std::ranges::count_if(all, [&](const jobs::Record& job) {
    return job.state == jobs::State::kRunning && job.owner == registry_.options().node && job.kind != kBackupJobs;
  }));
  if (const size_t running = registry_.background_count(); running >= kRunningMax + others)
    return ResourceExhaustedError("this node is already running " + std::to_string(running) + " jobs")
        .WithHint("orrery.jobs shows them; orrery.cancel_job(number) ends one.");
  jobs::Record record{.kind = std::string(kBackupJobs), .payload = request, .checkpoint = wire::Encode(about)};
  // An older release would leave the record behind, and a later upgrade must not then repeat a restore or a deletion.
  if (const auto& may_downgrade = registry_.options().may_downgrade; may_downgrade && may_downgrade())
    record.payload.clear();
  RETURN_IF_ERROR(registry_.database().RunTxn(context, "create job",
                                              [&](kv::Txn& txn) { return registry_.Create(context, txn, record); }));
  registry_.Launch(record, [this, body = std::move(body)](const Context& c, jobs::Job& job) { Run(c, job, body); });
  return record.id;
}

void JobDesk::SetResumer(std::function<Body(const std::string&)> body_of) {
  registry_.SetResumer(
      std::string(kBackupJobs), [this, body_of = std::move(body_of)](const Context& c, jobs::Job& job) {
        const Body give_up = [](const Context&, const backup::Observer&, JobReport&) {
          return UnavailableError("the node that ran the job was lost")
              .WithHint("Run the command again, with --resume for a backup. A schedule continues automatically.");
        };
        Run(c, job, job.record().payload.empty() ? give_up : body_of(job.record().payload));
      });
}

void JobDesk::Run(const Context& context, jobs::Job& job, const Body& body) {
  JobReport result = ReportOfJob(job.record());
  const auto observe = [&](const backup::Progress& progress) {
    job.SetProgress({progress.phase, progress.bytes_done, progress.bytes_total});
    IgnoreError(job.Pace(), "the work notices a cancellation itself");
  };
  const Status status = job.is_cancelled() ? job.context().Check() : body(job.context(), observe, result);
  const std::optional<jobs::Job::Outcome> outcome = job.OutcomeOf(context, status);
  if (!outcome) return;
  result.finished_wall_ns = context.runtime().clock().WallNowNs();
  result.error = ErrorOf(status);
  result.state = JobState(outcome->state);
  Tell(result, status);
  job.Conclude(context, {outcome->state, result.error.message, wire::Encode(result)});
}

void JobDesk::Tell(const JobReport& report, const Status& status) {
  std::vector<observability::LogTag> tags = {{"job", report.job}, {"place", report.url}};
  if (!report.schedule.empty()) tags.emplace_back("schedule", report.schedule);
  if (report.made) {
    tags.emplace_back("backup", report.made->manifest.id);
    tags.emplace_back("bytes", report.made->bytes);
  }
  tags.emplace_back("seconds", (report.finished_wall_ns - report.started_wall_ns) / 1'000'000'000);
  if (report.state == JobState::kCancelled) return log_.Event("a job was cancelled", tags);
  for (const std::string& notice : report.notices) tags.emplace_back("notice", notice);
  if (status.ok()) return log_.Event(DoneEvent(report.kind), tags);
  tags.emplace_back("cause", status);
  log_.Warning(FailedEvent(report.kind), tags);
}

}  // namespace orrery::backup_jobs
