#include "orrery/backup_jobs/backups.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "backup_jobs/rehearsal.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

using Json = nlohmann::json;

constexpr Duration kTidyInterval = std::chrono::minutes(10);
constexpr int64_t kMicrosecondNs = 1000;
constexpr int64_t kDayUs = int64_t{24} * 3600 * 1'000'000;

int64_t NsOf(int64_t micros) { return std::clamp<int64_t>(micros, 0, int64_t{100} * 365 * kDayUs) * kMicrosecondNs; }

}  // namespace

// The first that is NULL is remembered as an error.
class Backups::Arguments {
 public:
  explicit Arguments(std::string_view text) : json_(Json::parse(text, nullptr, /*allow_exceptions=*/false)) {}

  template <class T>
  T Get(const char* name, const T& left_out) {
    const auto found = json_.is_object() ? json_.find(name) : json_.end();
    if (found == json_.end()) return left_out;
    if (found->is_null() && error_.ok())
      error_ = Status(Code::kInvalidArgument, "22004", "\"" + std::string(name) + "\" must not be null");
    return found->is_null() ? left_out : found->template get<T>();
  }
  const Status& error() const { return error_; }

 private:
  const Json json_;
  Status error_;
};

Backups::Backups(const Context& context, BackupsDeps deps)
    : runtime_(deps.runtime),
      scope_(context.WithCancel()),
      work_(std::move(deps.work)),
      jobs_(deps.jobs, deps.log),
      desk_(deps.runtime.transport(), jobs_, work_, std::move(deps.others)),
      turn_(deps.database, deps.node),
      schedules_(deps.database, turn_, jobs_, ScheduledBackups(deps.database, work_), deps.log, deps.health),
      rehearsals_(deps.database, turn_, jobs_, ScheduledRehearsals(desk_, work_), deps.log, deps.health),
      archive_(deps.database, work_, deps.node, deps.log, deps.health),
      directories_(deps.health, std::move(deps.peers)) {}

StatusOr<std::string> Backups::CreateBackup(const Context& context, Arguments& arguments) {
  StartJobRequest request;
  const std::string url = arguments.Get("url", std::string());
  request.create.incremental = arguments.Get("incremental", false);
  const std::string passphrase_file = arguments.Get("passphrase_file", std::string());
  RETURN_IF_ERROR(arguments.error());
  ASSIGN_OR_RETURN(request.create.place, backup::ReadPlace(context, url, passphrase_file));
  ASSIGN_OR_RETURN(const uint64_t job, desk_.Start(context, std::move(request)));
  return std::to_string(job);
}

Status Backups::CheckPlace(const Context& context, const BackupSchedule& schedule) {
  ASSIGN_OR_RETURN(const backup::Place place, backup::ReadPlace(context, schedule.url, schedule.passphrase_file));
  ASSIGN_OR_RETURN(const auto repository, work_.open(context, place));
  RETURN_IF_ERROR(repository->CheckPassphrase(context));
  return schedule.IsRehearsal() ? repository->ListBackups(context).status()
                                : CheckOwnLocation(context, work_, *repository);
}

StatusOr<std::string> Backups::ScheduleBackup(const Context& context, Arguments& arguments) {
  BackupSchedule schedule;
  schedule.name = arguments.Get("name", std::string());
  schedule.url = arguments.Get("url", std::string());
  schedule.every_ns = NsOf(arguments.Get("every", int64_t{0}));
  schedule.keep_ns = NsOf(arguments.Get("keep", int64_t{0}));
  schedule.full_every_ns = NsOf(arguments.Get("full_every", 7 * kDayUs));
  schedule.passphrase_file = arguments.Get("passphrase_file", std::string());
  RETURN_IF_ERROR(arguments.error());
  RETURN_IF_ERROR(CheckPlace(context, schedule));
  RETURN_IF_ERROR(schedules_.Add(context, schedule));
  directories_.Check(context, schedule.url);
  return std::string("null");
}

StatusOr<std::string> Backups::RehearseRestore(const Context& context, Arguments& arguments) {
  StartJobRequest request{.kind = JobKind::kRehearse};
  const std::string url = arguments.Get("url", std::string());
  request.rehearsal.database = arguments.Get("database", std::string("postgres"));
  const std::string checks = arguments.Get("checks", std::string("{}"));
  const std::string passphrase_file = arguments.Get("passphrase_file", std::string());
  RETURN_IF_ERROR(arguments.error());
  ASSIGN_OR_RETURN(request.rehearsal.checks, ReadChecks(checks));
  ASSIGN_OR_RETURN(request.rehearsal.place, backup::ReadPlace(context, url, passphrase_file));
  ASSIGN_OR_RETURN(const uint64_t job, desk_.Start(context, std::move(request)));
  return std::to_string(job);
}

StatusOr<std::string> Backups::ScheduleRehearsal(const Context& context, Arguments& arguments) {
  BackupSchedule schedule;
  schedule.name = arguments.Get("name", std::string());
  schedule.url = arguments.Get("url", std::string());
  schedule.every_ns = NsOf(arguments.Get("every", int64_t{0}));
  schedule.database = arguments.Get("database", std::string("postgres"));
  const std::string checks = arguments.Get("checks", std::string("{}"));
  schedule.passphrase_file = arguments.Get("passphrase_file", std::string());
  RETURN_IF_ERROR(arguments.error());
  if (schedule.database.empty()) return InvalidArgumentError("no database to restore was specified");
  ASSIGN_OR_RETURN(schedule.checks, ReadChecks(checks));
  RETURN_IF_ERROR(CheckPlace(context, schedule));
  RETURN_IF_ERROR(rehearsals_.Add(context, std::move(schedule)));
  return std::string("null");
}

StatusOr<std::string> Backups::DropFrom(const Context& context, ScheduleKeeper& schedules, Arguments& arguments) {
  const std::string name = arguments.Get("name", std::string());
  RETURN_IF_ERROR(arguments.error());
  RETURN_IF_ERROR(schedules.Drop(context, name));
  return std::string("null");
}

StatusOr<std::string> Backups::CancelJob(const Context& context, Arguments& arguments) {
  const auto job = uint64_t(arguments.Get("job", int64_t{0}));
  RETURN_IF_ERROR(arguments.error());
  ASSIGN_OR_RETURN(const JobReport report, desk_.Ask(context, {.job = job, .cancel = 1}));
  return std::string(report.state == JobState::kRunning || report.state == JobState::kCancelled ? "true" : "false");
}

StatusOr<std::string> Backups::ControlJob(const Context& context, Arguments& arguments, jobs::Request request) {
  const auto job = uint64_t(arguments.Get("job", int64_t{0}));
  RETURN_IF_ERROR(arguments.error());
  ASSIGN_OR_RETURN(const jobs::Record record, jobs_.registry().Control(context, job, request));
  return std::string(record.state == jobs::State::kRunning && record.request == request ? "true" : "false");
}

void Backups::AddFunctions(services::AdminFunctions& functions) {
  const auto add = [&](const char* name, const std::function<StatusOr<std::string>(const Context&, Arguments&)>& run) {
    functions.Add(name, [run](const Context& context, std::string_view text) {
      Arguments arguments(text);
      return run(context, arguments);
    });
  };
  add("create_backup", [this](const Context& c, Arguments& a) { return CreateBackup(c, a); });
  add("schedule_backup", [this](const Context& c, Arguments& a) { return ScheduleBackup(c, a); });
  add("drop_backup_schedule", [this](const Context& c, Arguments& a) { return DropFrom(c, schedules_, a); });
  add("rehearse_restore", [this](const Context& c, Arguments& a) { return RehearseRestore(c, a); });
  add("schedule_rehearsal", [this](const Context& c, Arguments& a) { return ScheduleRehearsal(c, a); });
  add("drop_rehearsal", [this](const Context& c, Arguments& a) { return DropFrom(c, rehearsals_, a); });
  add("cancel_job", [this](const Context& c, Arguments& a) { return CancelJob(c, a); });
  add("pause_job", [this](const Context& c, Arguments& a) { return ControlJob(c, a, jobs::Request::kPause); });
  add("resume_job", [this](const Context& c, Arguments& a) { return ControlJob(c, a, jobs::Request::kRun); });
}

StatusOr<std::string> Backups::HandleArchive(const Context& context, std::string_view bytes) {
  ArchiveRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  if (request.step == ArchiveStep::kReadMarker) {
    ArchiveResponse response;
    response.warning = SharedDirectories::ReadMarker(context, request.url, request.marker).message();
    return wire::Encode(response);
  }
  if (request.step == ArchiveStep::kStart)
    RETURN_IF_ERROR(archive_.Start(context, request.url, request.passphrase_file));
  if (request.step == ArchiveStep::kStop) RETURN_IF_ERROR(archive_.Stop(context));
  ASSIGN_OR_RETURN(ArchiveResponse archive, archive_.Read(context));
  if (request.step == ArchiveStep::kStart) archive.warning = directories_.Check(context, request.url);
  return wire::Encode(archive);
}

void Backups::RegisterMetrics(observability::Registry& metrics) {
  using observability::FamilyKind;
  using observability::Sample;
  const auto add = [&](const ScheduleKeeper& schedules, const char* name, const char* help, FamilyKind kind,
                       auto value) {
    metrics.AddCallbackFamily(name, help, kind, [&schedules, value] {
      std::vector<Sample> samples;
      for (const BackupSchedule& schedule : schedules.known())
        samples.push_back({{{"schedule", schedule.name}}, value(schedule)});
      return samples;
    });
  };
  const auto age = [&clock = runtime_.clock()](const BackupSchedule& schedule) {
    const int64_t newest = schedule.newest_wall_ns == 0 ? schedule.created_wall_ns : schedule.newest_wall_ns;
    return double(clock.WallNowNs() - newest) / 1e9;
  };
  const auto failed = [](const BackupSchedule& schedule) { return double(schedule.failed_runs); };
  add(schedules_, "orrery_backup_age_seconds", "Age of the data in a schedule's newest backup.", FamilyKind::kGauge,
      age);
  add(schedules_, "orrery_backup_failed_runs_total", "Runs of a schedule that failed.", FamilyKind::kCounter, failed);
  add(rehearsals_, "orrery_rehearsal_age_seconds", "Time since the last successful restore rehearsal.",
      FamilyKind::kGauge, age);
  add(rehearsals_, "orrery_rehearsal_failed_runs_total", "Rehearsed restores that failed.", FamilyKind::kCounter,
      failed);
  add(rehearsals_, "orrery_rehearsal_duration_seconds", "Duration of the last successful restore rehearsal.",
      FamilyKind::kGauge, [](const BackupSchedule& schedule) { return double(schedule.duration_ns) / 1e9; });
  using Counts = jobs::SpanWorkers::Counts;
  const auto add_count = [&](const char* name, const char* help, uint64_t Counts::*count) {
    metrics.AddCallbackFamily(name, help, FamilyKind::kCounter, [&workers = jobs_.registry().workers(), count] {
      std::vector<Sample> samples;
      for (const auto& [kind, counts] : workers.counts()) samples.push_back({{{"kind", kind}}, double(counts.*count)});
      return samples;
    });
  };
  add_count("orrery_span_work_bytes_total", "Bytes that this node has processed for large jobs.", &Counts::bytes);
  add_count("orrery_span_work_failures_total", "Pieces of this node's jobs that failed on another node.",
            &Counts::failures);
  archive_.RegisterMetrics(metrics, runtime_.clock());
}

std::set<std::string> Backups::Locations() const {
  std::set<std::string> urls{archive_.known_url()};
  for (const BackupSchedule& schedule : schedules_.known()) urls.insert(schedule.url);
  urls.erase("");
  return urls;
}

void Backups::Start() {
  auto& scheduler = runtime_.scheduler();
  tasks_.push_back(scheduler.Spawn(scope_.context, {.name = "backup schedules"},
                                   [this](const Context& context) { schedules_.Run(context); }));
  tasks_.push_back(scheduler.Spawn(scope_.context, {.name = "rehearsals"},
                                   [this](const Context& context) { rehearsals_.Run(context); }));
  tasks_.push_back(
      scheduler.Spawn(scope_.context, {.name = "archive"}, [this](const Context& context) { archive_.Run(context); }));
  tasks_.push_back(scheduler.Spawn(scope_.context, {.name = "backup directories"}, [this](const Context& context) {
    directories_.Run(context, [this] { return Locations(); });
  }));
  if (!work_.tidy) return;
  tasks_.push_back(scheduler.Spawn(scope_.context, {.name = "unfinished restores"}, [this](const Context& context) {
    while (context.runtime().scheduler().SleepFor(context, kTidyInterval).ok()) work_.tidy(context);
  }));
}

void Backups::Stop() {
  scope_.Cancel();
  for (const auto& task : std::exchange(tasks_, {})) task->Join();
  jobs_.registry().Stop();
}

}  // namespace orrery::backup_jobs
