#include "server/backups/job_desk.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace orrery::server {

using runtime::Context;
using runtime::MutexLock;

namespace {

// Constant texts: events are counted by their names.
std::string_view DoneEvent(JobKind kind) {
  switch (kind) {
    case JobKind::kCreate: return "a backup was made";
    case JobKind::kRestore: return "a backup was restored";
    case JobKind::kVerify: return "a backup was verified";
    case JobKind::kRehearse: return "a restore was rehearsed";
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
    case JobKind::kDelete: break;
  }
  return "a backup could not be deleted";
}

}  // namespace

JobDesk::JobDesk(const Context& context, observability::Logger& log, NodeId node,
                 std::function<StatusOr<uint64_t>(const Context&)> next_number)
    : root_(context.WithCancel()), log_(log), node_(node), next_number_(std::move(next_number)) {}

JobDesk::~JobDesk() { Stop(); }

JobDesk::Tasks JobDesk::TakeEndedLocked() {
  Tasks tasks;
  size_t ended = 0;
  for (const auto& [number, job] : jobs_) {
    if (!job->has_returned) continue;
    ++ended;
    if (job->task) tasks.push_back(std::move(job->task));
  }
  for (auto job = jobs_.begin(); job != jobs_.end() && ended > kRememberedMax;) {
    const bool is_old = job->second->has_returned;
    job = is_old ? jobs_.erase(job) : std::next(job);
    ended -= is_old ? 1 : 0;
  }
  return tasks;
}

StatusOr<uint64_t> JobDesk::Begin(const Context& context, JobReport about, Body body) {
  ASSIGN_OR_RETURN(about.job, next_number_(context));
  about.node = node_;
  about.started_wall_ns = context.runtime().clock().WallNowNs();
  const uint64_t number = about.job;
  const auto job = std::make_shared<Job>(Job{.report = std::move(about), .scope = root_.context.WithCancel()});
  Tasks ended;
  {
    const MutexLock lock(mutex_);
    if (stops_) return UnavailableError("this node is stopping");
    const auto running = std::ranges::count_if(jobs_, [](const auto& each) { return !each.second->has_returned; });
    if (size_t(running) >= kRunningMax)
      return ResourceExhaustedError("this node is already running " + std::to_string(running) + " jobs")
          .WithHint("orrery.jobs shows them; orrery.cancel_job(number) ends one.");
    ended = TakeEndedLocked();
    jobs_.emplace(number, job);
    job->task = context.runtime().scheduler().Spawn(
        job->scope.context, {.name = "backup job", .stack_bytes = size_t(1) << 20},
        [this, job, body = std::move(body)](const Context& c) { Run(c, job, body); });
  }
  for (const auto& task : ended) task->Join();
  return number;
}

void JobDesk::Run(const Context& context, const std::shared_ptr<Job>& job, const Body& body) {
  JobReport result;
  {
    const MutexLock lock(mutex_);
    result = job->report;
  }
  const auto observe = [&](const backup::Progress& progress) {
    const MutexLock lock(mutex_);
    job->report.progress = progress;
  };
  const Status status = body(context, observe, result);
  result.finished_wall_ns = context.runtime().clock().WallNowNs();
  result.error = ErrorOf(status);
  result.state = status.ok() ? JobState::kDone : context.cancelled() ? JobState::kCancelled : JobState::kFailed;
  Tell(result, status);
  const MutexLock lock(mutex_);
  result.progress = std::move(job->report.progress);
  job->report = std::move(result);
  job->has_returned = true;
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

StatusOr<JobReport> JobDesk::Find(uint64_t job) const {
  const MutexLock lock(mutex_);
  const auto found = jobs_.find(job);
  if (found == jobs_.end())
    return NotFoundError("there is no job " + std::to_string(job) + ", or the node that worked on it was restarted");
  return found->second->report;
}

Status JobDesk::Cancel(uint64_t job) {
  std::shared_ptr<Job> cancelled;
  {
    const MutexLock lock(mutex_);
    const auto found = jobs_.find(job);
    if (found != jobs_.end()) cancelled = found->second;
  }
  if (!cancelled) return Find(job).status();
  cancelled->scope.Cancel();
  return OkStatus();
}

std::vector<JobReport> JobDesk::List() const {
  std::vector<JobReport> reports;
  const MutexLock lock(mutex_);
  for (const auto& [number, job] : jobs_) reports.push_back(job->report);
  return reports;
}

void JobDesk::Stop() {
  Tasks tasks;
  {
    const MutexLock lock(mutex_);
    stops_ = true;
    for (const auto& [number, job] : jobs_)
      if (job->task) tasks.push_back(std::move(job->task));
  }
  root_.Cancel();
  for (const auto& task : tasks) task->Join();
}

}  // namespace orrery::server
