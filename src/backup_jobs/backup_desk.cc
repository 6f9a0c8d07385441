#include "orrery/backup_jobs/backup_desk.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "backup_jobs/rehearsal.h"
#include "orrery/base/wire.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

constexpr Duration kAskTimeout = std::chrono::seconds(2);

const backup::Place& PlaceOf(const StartJobRequest& request) {
  switch (request.kind) {
    case JobKind::kCreate: return request.create.place;
    case JobKind::kRestore: return request.restore.place;
    case JobKind::kRehearse: return request.rehearsal.place;
    case JobKind::kAudit:
    case JobKind::kVerify:
    case JobKind::kDelete: break;
  }
  return request.place;
}

Status CheckRequest(const StartJobRequest& request) {
  if (request.kind > JobKind::kAudit) return UnsupportedError("a job of kind " + std::to_string(int(request.kind)));
  if (PlaceOf(request).address.url.empty() && request.kind != JobKind::kAudit)
    return InvalidArgumentError("no backup location was specified")
        .WithHint("A location is s3://bucket/prefix?endpoint=https://host&region=name, or file:///path.");
  if (request.kind == JobKind::kDelete && request.id.empty())
    return InvalidArgumentError("no backup to delete was specified");
  return OkStatus();
}

}  // namespace

Status CheckOwnLocation(const Context& context, const BackupWork& work, backup::Repository& repository) {
  ASSIGN_OR_RETURN(const std::vector<backup::Manifest> all, repository.ListBackups(context));
  if (work.cluster_id.empty() || all.empty() ||
      std::ranges::count(all, work.cluster_id, &backup::Manifest::cluster_id) > 0)
    return OkStatus();
  return Status(Code::kFailedPrecondition, "55000", "the location belongs to cluster " + all.back().cluster_id)
      .WithHint("Use a separate location. To share this one, first create a backup there with dbctl backup create.");
}

BackupDesk::BackupDesk(runtime::Transport& transport, JobDesk& jobs, BackupWork work, Others others)
    : transport_(transport), jobs_(jobs), work_(std::move(work)), others_(std::move(others)) {
  jobs_.SetResumer([this](const std::string& stored) -> JobDesk::Body {
    StartJobRequest request;
    if (Status status = wire::Decode(stored, request); !status.ok()) return [status](auto&&...) { return status; };
    request.create.resume = true;
    return BodyOf(std::move(request));
  });
}

JobDesk::Body BackupDesk::BodyOf(StartJobRequest request) {
  return [this, request = std::move(request)](const Context& c, const backup::Observer& observer,
                                              JobReport& result) mutable { return Work(c, request, observer, result); };
}

Status BackupDesk::Work(const Context& context, StartJobRequest& request, const backup::Observer& observer,
                        JobReport& result) {
  if (request.kind == JobKind::kCreate) {
    ASSIGN_OR_RETURN(backup::Manifest made, work_.create(context, request.create, observer));
    result.made = ReportOf(std::move(made));
    return OkStatus();
  }
  if (request.kind == JobKind::kRestore) {
    ASSIGN_OR_RETURN(result.restored, work_.restore(context, request.restore, observer));
    return OkStatus();
  }
  if (request.kind == JobKind::kRehearse) return Rehearse(context, request.rehearsal, observer, result);
  if (request.kind == JobKind::kAudit) {
    if (!work_.audit) return UnsupportedError("an audit on this node");
    ASSIGN_OR_RETURN(result.audited, work_.audit(context, request.place, observer));
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto repository, work_.open(context, request.place));
  if (request.kind == JobKind::kDelete) {
    const Status deleted = repository->Delete(context, request.id);
    if (repository->KeepsVersions()) result.notices.emplace_back(kVersionsStay);
    return deleted;
  }
  return work_.verify(context, *repository, request.id, observer);
}

Status BackupDesk::Rehearse(const Context& context, const RehearsalOptions& options, const backup::Observer& observer,
                            JobReport& result) {
  const Rehearsal::IsRunning is_running = [this](const Context& c, uint64_t job) {
    const StatusOr<JobReport> report = Ask(c, {.job = job});
    return report.ok() && report->state == JobState::kRunning;
  };
  ASSIGN_OR_RETURN(result.rehearsed, Rehearsal(work_, options, result.job, is_running).Run(context, observer));
  return OkStatus();
}

StatusOr<uint64_t> BackupDesk::Start(const Context& context, StartJobRequest request) {
  RETURN_IF_ERROR(CheckRequest(request));
  if (!PlaceOf(request).address.url.empty())  // a place that cannot be is better told now
    RETURN_IF_ERROR(work_.open(context, PlaceOf(request)).status());
  JobReport about;
  about.kind = request.kind;
  about.url = PlaceOf(request).address.url;
  const backup::Place& place = PlaceOf(request);
  const bool has_secrets = !(place.passphrase + place.address.secret_key + place.address.session_token).empty();
  const std::string stored =
      has_secrets || request.kind == JobKind::kRehearse || request.kind == JobKind::kAudit ? "" : wire::Encode(request);
  return jobs_.Begin(context, about, BodyOf(std::move(request)), stored);
}

StatusOr<std::string> BackupDesk::HandleStart(const Context& context, std::string_view bytes) {
  StartJobRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  ASSIGN_OR_RETURN(const uint64_t job, Start(context, std::move(request)));
  return wire::Encode(StartJobResponse{job});
}

StatusOr<JobReport> BackupDesk::Ask(const Context& context, const JobRequest& request) {
  const StatusOr<jobs::Record> record = request.cancel != 0
                                            ? jobs_.registry().Control(context, request.job, jobs::Request::kCancel)
                                            : jobs_.registry().Find(context, request.job);
  if (record.ok()) return ReportOfJob(*record);
  if (request.scope == StatusScope::kNode) return record.status();
  JobRequest question = request;
  question.scope = StatusScope::kNode;
  for (const NodeId node : others_()) {
    JobReport answer;
    const Status asked = runtime::CallMessage(transport_, context.WithTimeout(kAskTimeout), node, runtime::Method::kJob,
                                              question, answer);
    if (asked.ok()) return answer;
  }
  return record.status();
}

StatusOr<std::string> BackupDesk::HandleJob(const Context& context, std::string_view bytes) {
  JobRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  ASSIGN_OR_RETURN(const JobReport report, Ask(context, request));
  return wire::Encode(report);
}

// A node that does not answer says nothing of its jobs.
std::vector<JobReport> BackupDesk::ListJobs(const Context& context, StatusScope scope) {
  std::vector<JobReport> all;
  if (const auto records = jobs_.registry().List(context); records.ok()) {
    for (const jobs::Record& record : *records) {
      const bool is_wanted = scope != StatusScope::kNode || record.owner == jobs_.registry().options().node;
      if (is_wanted && record.kind == kBackupJobs) all.push_back(ReportOfJob(record));
    }
  }
  if (scope == StatusScope::kNode) return all;
  for (const NodeId node : others_()) {
    JobListResponse answer;
    const Status asked = runtime::CallMessage(transport_, context.WithTimeout(kAskTimeout), node,
                                              runtime::Method::kJobList, JobListRequest{StatusScope::kNode}, answer);
    if (asked.ok()) std::ranges::move(answer.jobs, std::back_inserter(all));
  }
  std::ranges::sort(all, {}, &JobReport::job);
  const auto same_job = [](const JobReport& a, const JobReport& b) { return a.job == b.job; };
  all.erase(std::unique(all.begin(), all.end(), same_job), all.end());
  return all;
}

StatusOr<std::string> BackupDesk::HandleJobList(const Context& context, std::string_view bytes) {
  JobListRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  return wire::Encode(JobListResponse{ListJobs(context, request.scope)});
}

StatusOr<std::string> BackupDesk::HandleBackupList(const Context& context, std::string_view bytes) {
  BackupListRequest request;
  RETURN_IF_ERROR(wire::Decode(bytes, request));
  ASSIGN_OR_RETURN(const auto repository, work_.open(context, request.place));
  ASSIGN_OR_RETURN(const BackupListResponse response, ListBackups(context, *repository, request.id));
  return wire::Encode(response);
}

}  // namespace orrery::backup_jobs
