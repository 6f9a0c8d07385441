#include "orrery/backup_jobs/schedule_keeper.h"

#include <algorithm>
#include <utility>

#include "backup_jobs/records.h"
#include "orrery/base/ignore_error.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

constexpr int64_t kMinuteNs = 60'000'000'000;
constexpr size_t kSchedulesMax = 100;

}  // namespace

Status ScheduleKeeper::CheckSchedule(const BackupSchedule& schedule) const {
  const std::string noun(sort_.noun);
  if (schedule.name.empty()) return InvalidArgumentError("a " + noun + " needs a name");
  if (schedule.url.empty()) return InvalidArgumentError("no backup location was specified");
  if (schedule.every_ns < kMinuteNs) return InvalidArgumentError("a " + noun + " can run once a minute at most");
  if (schedule.IsRehearsal()) return OkStatus();
  if (schedule.keep_ns < schedule.every_ns)
    return InvalidArgumentError("the retention period is shorter than the interval between backups");
  if (schedule.full_every_ns <= 0) return InvalidArgumentError("the interval of full backups must be positive");
  return OkStatus();
}

Status ScheduleKeeper::Add(const Context& context, BackupSchedule schedule) {
  RETURN_IF_ERROR(CheckSchedule(schedule));
  schedule.created_wall_ns = database_.Now().wall_ns;
  schedule.next_wall_ns = schedule.created_wall_ns;
  RETURN_IF_ERROR(
      ChangeRecord<BackupSchedules>(context, database_, sort_.record, [&](BackupSchedules& record) -> Status {
        std::vector<BackupSchedule>& all = record.all;
        const auto place = std::ranges::lower_bound(all, schedule.name, {}, &BackupSchedule::name);
        if (place != all.end() && place->name == schedule.name)
          return AlreadyExistsError("there is a " + std::string(sort_.noun) + " \"" + schedule.name + "\" already")
              .WithHint(std::string(sort_.drop_function) + "(name) removes it and retains its backups.");
        if (all.size() >= kSchedulesMax)
          return ResourceExhaustedError("there are " + std::to_string(all.size()) + " of them already")
              .WithHint(std::string(sort_.view) + " lists them.");
        all.insert(place, schedule);
        return OkStatus();
      }));
  log_.Event(sort_.made_event, {{"schedule", schedule.name}, {"place", schedule.url}});
  const runtime::MutexLock lock(mutex_);
  has_news_ = true;
  wake_.NotifyOne();
  return OkStatus();
}

Status ScheduleKeeper::Drop(const Context& context, std::string_view name) {
  RETURN_IF_ERROR(
      ChangeRecord<BackupSchedules>(context, database_, sort_.record, [&](BackupSchedules& record) -> Status {
        if (std::erase_if(record.all, [&](const BackupSchedule& each) { return each.name == name; }) > 0)
          return OkStatus();
        return NotFoundError("there is no " + std::string(sort_.noun) + " \"" + std::string(name) + "\"")
            .WithHint(std::string(sort_.view) + " lists them.");
      }));
  log_.Event(sort_.dropped_event, {{"schedule", name}});
  return OkStatus();
}

StatusOr<std::vector<BackupSchedule>> ScheduleKeeper::List(const Context& context) {
  ASSIGN_OR_RETURN(BackupSchedules record, ReadRecord<BackupSchedules>(context, database_, sort_.record));
  return std::move(record.all);
}

void ScheduleKeeper::Run(const Context& context) {
  while (!context.cancelled()) {
    Look(context);
    WaitForNextLook(context);
  }
}

void ScheduleKeeper::WaitForNextLook(const Context& context) {
  const runtime::MutexLock lock(mutex_);
  const Context waiting = context.WithTimeout(known_.empty() ? kIdleInterval : kInterval);
  IgnoreError(
      runtime::WaitUntil(waiting, mutex_, wake_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return has_news_; }),
      "a timeout ends the pause, and the loop checks for cancellation");
  has_news_ = false;
}

void ScheduleKeeper::Look(const Context& context) {
  const StatusOr<std::vector<BackupSchedule>> read = List(context);
  if (!read.ok()) return;  // whoever waits for range 1 is told by others
  const std::vector<BackupSchedule>& schedules = *read;
  {
    const runtime::MutexLock lock(mutex_);
    known_ = schedules;
  }
  const StatusOr<bool> is_ours = schedules.empty() ? false : turn_.Take(context);
  if (!is_ours.ok()) return;
  if (!*is_ours) {
    GiveUpRuns(context);
    return health_.Clear(sort_.condition);
  }
  const int64_t now = database_.Now().wall_ns;
  for (const BackupSchedule& schedule : schedules) {
    if (!runs_.contains(schedule.name) && schedule.next_wall_ns <= now) Begin(context, schedule, now);
  }
  std::erase_if(runs_, [&](const auto& run) { return NoteEnd(context, run.first, run.second); });
  TellHealth(schedules, now);
}

void ScheduleKeeper::Begin(const Context& context, const BackupSchedule& schedule, int64_t now) {
  const int64_t missed = (now - schedule.next_wall_ns) / schedule.every_ns;
  if (missed > 0) {
    log_.Warning(sort_.missed_event,
                 {{"schedule", schedule.name}, {"cause", "no node ran the schedules"}, {"runs", missed}});
  }
  JobReport about;
  about.kind = sort_.kind;
  about.url = schedule.url;
  about.schedule = schedule.name;
  const auto job = jobs_.Begin(context, about,
                               [this, schedule](const Context& c, const backup::Observer& observer, JobReport& result) {
                                 return sort_.run(c, schedule, observer, result);
                               });
  if (job.ok()) runs_[schedule.name] = *job;
}

bool ScheduleKeeper::NoteEnd(const Context& context, const std::string& name, uint64_t job) {
  const StatusOr<jobs::Record> record = jobs_.registry().Find(context, job);
  if (!record.ok()) return record.status().code() == Code::kNotFound;
  const std::optional<JobReport> report = ReportOfJob(*record);
  if (report->state == JobState::kRunning) return false;
  const ScheduledRun run{.made = report->made ? &report->made->manifest : nullptr,
                         .rehearsed = report->rehearsed ? &*report->rehearsed : nullptr,
                         .error = report->error.message,
                         .notice = report->notices.empty() ? std::string() : report->notices.front(),
                         .was_cancelled = report->state == JobState::kCancelled,
                         .duration_ns = report->finished_wall_ns - report->started_wall_ns};
  const Status noted = ChangeRecord<BackupSchedules>(context, database_, sort_.record, [&](BackupSchedules& record) {
    const auto schedule = std::ranges::find(record.all, name, &BackupSchedule::name);
    if (schedule != record.all.end())
      NoteRun(*schedule, run, database_.Now().wall_ns);  // it may have been dropped meanwhile
    return OkStatus();
  });
  return noted.ok();
}

void ScheduleKeeper::GiveUpRuns(const Context& context) {
  for (const auto& [name, job] : std::exchange(runs_, {}))
    IgnoreError(jobs_.registry().Control(context, job, jobs::Request::kCancel), "the job's lease expires");
}

void ScheduleKeeper::TellHealth(const std::vector<BackupSchedule>& schedules, int64_t now) {
  std::string reasons;
  for (const BackupSchedule& schedule : schedules) {
    const auto reason = WhatIsWrong(schedule, now);
    if (reason) reasons += (reasons.empty() ? "" : "; ") + *reason;
  }
  if (reasons.empty()) return health_.Clear(sort_.condition);
  health_.Set(sort_.condition, observability::Health::Effect::kWarns, reasons);
}

std::vector<BackupSchedule> ScheduleKeeper::known() const {
  const runtime::MutexLock lock(mutex_);
  return known_;
}

}  // namespace orrery::backup_jobs
