#include "orrery/backup_jobs/archive_keeper.h"

#include <utility>

#include "orrery/base/ignore_error.h"

namespace orrery::backup_jobs {

using runtime::Context;

namespace {

constexpr std::string_view kLagCondition = "archive";
constexpr Duration kLagToTell = std::chrono::minutes(5);

int64_t ReachedOrBegun(const backup::ArchiveSettings& settings, const backup::ArchiveStatus& status) {
  return status.watermark.IsZero() ? settings.started_wall_ns : status.SafeUntil().wall_ns;
}

}  // namespace

StatusOr<ArchiveKeeper::Known> ArchiveKeeper::ReadRecords(const Context& context) {
  Known out;
  ASSIGN_OR_RETURN(out.settings, backup::FindArchive(context, database_));
  if (out.settings.url.empty()) return out;
  ASSIGN_OR_RETURN(backup::ArchiveStatus status, backup::ReadArchiveStatus(context, database_));
  const bool is_of_former = !status.watermark.IsZero() && status.url != out.settings.url;
  if (is_of_former) {
    status.watermark = status.since = status.quiet_until = {};
    status.gaps.clear();
  }
  out.status = std::move(status);
  return out;
}

StatusOr<ArchiveResponse> ArchiveKeeper::Read(const Context& context) {
  ASSIGN_OR_RETURN(Known archive, ReadRecords(context));
  ArchiveResponse response{.url = std::move(archive.settings.url),
                           .reached_wall_ns = archive.status.watermark.wall_ns,
                           .last_error = std::move(archive.status.error),
                           .since_wall_ns = archive.status.since.wall_ns,
                           .gaps = std::move(archive.status.gaps)};
  if (response.reached_wall_ns != 0) response.lag_ns = database_.Now().wall_ns - archive.status.SafeUntil().wall_ns;
  return response;
}

Status ArchiveKeeper::Start(const Context& context, const std::string& url, const std::string& passphrase_file) {
  if (url.empty()) return InvalidArgumentError("no archive location was specified");
  ASSIGN_OR_RETURN(const backup::Place place, backup::ReadPlace(context, url, passphrase_file));
  const auto repository = work_.open(context, place);
  Status usable = repository.ok() ? (*repository)->CheckPassphrase(context) : repository.status();
  if (usable.ok()) usable = (*repository)->ListBackups(context).status();
  if (!usable.ok()) {
    const std::string advice = usable.fields().hint.empty() ? "" : usable.fields().hint + " ";
    return usable.Annotate("the nodes cannot use " + url)
        .WithHint(
            advice +
            "Any node may have to write the archive: each needs the object store's credentials in its environment.");
  }
  RETURN_IF_ERROR(CheckOwnLocation(context, work_, **repository));
  RETURN_IF_ERROR(backup::StartArchive(context, database_, {.url = url, .passphrase_file = passphrase_file}));
  log_.Event("the archive was started", {{"place", url}});
  Wake();
  return OkStatus();
}

Status ArchiveKeeper::Stop(const Context& context) {
  ASSIGN_OR_RETURN(const backup::ArchiveSettings before, backup::StopArchive(context, database_));
  if (!before.url.empty()) log_.Event("the archive was stopped", {{"place", before.url}});
  Wake();
  return OkStatus();
}

void ArchiveKeeper::Wake() {
  const runtime::MutexLock lock(mutex_);
  has_news_ = true;
  wake_.NotifyOne();
}

std::string ArchiveKeeper::known_url() const {
  const runtime::MutexLock lock(mutex_);
  return known_.settings.url;
}

void ArchiveKeeper::Run(const Context& context) {
  const auto archiver = work_.start_archiver ? work_.start_archiver(context) : nullptr;
  while (!context.cancelled()) {
    Look(context);
    bool has_news = false;
    {
      const runtime::MutexLock lock(mutex_);
      const Context waiting = context.WithTimeout(known_.settings.url.empty() ? kIdleInterval : kInterval);
      IgnoreError(
          runtime::WaitUntil(waiting, mutex_, wake_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return has_news_; }),
          "a timeout ends the pause, and the loop checks for cancellation");
      has_news = std::exchange(has_news_, false);
    }
    if (has_news && archiver) archiver->Wake();
  }
}

void ArchiveKeeper::Look(const Context& context) {
  StatusOr<Known> archive = ReadRecords(context);
  if (!archive.ok()) return;  // whoever waits for range 1 is told by others
  TellHealth(*archive);
  const runtime::MutexLock lock(mutex_);
  known_ = std::move(*archive);
}

// By the node that works at it, or by all if none does.
void ArchiveKeeper::TellHealth(const Known& archive) {
  const Timestamp now = database_.Now();
  const Duration lag(now.wall_ns - ReachedOrBegun(archive.settings, archive.status));
  const bool is_others = archive.status.node != node_ && archive.status.expiration > now;
  if (archive.settings.url.empty() || is_others || lag < kLagToTell) return health_.Clear(kLagCondition);
  const std::string cause =
      archive.status.error.empty() ? "it cannot keep up with what is written" : archive.status.error;
  health_.Set(kLagCondition, observability::Health::Effect::kWarns,
              "the archive is " + std::to_string(lag / std::chrono::minutes(1)) + " minutes behind: " + cause,
              {{"place", archive.settings.url}});
}

void ArchiveKeeper::RegisterMetrics(observability::Registry& metrics, const runtime::Clock& clock) {
  metrics.AddCallbackFamily("orrery_backup_archive_lag_seconds",
                            "Time since the latest point that the archive can restore; absent while archiving is off.",
                            observability::FamilyKind::kGauge, [this, &clock] {
                              std::vector<observability::Sample> samples;
                              const runtime::MutexLock lock(mutex_);
                              if (!known_.settings.url.empty()) {
                                const int64_t reached = ReachedOrBegun(known_.settings, known_.status);
                                samples.push_back({{}, double(clock.WallNowNs() - reached) / 1e9});
                              }
                              return samples;
                            });
}

}  // namespace orrery::backup_jobs
