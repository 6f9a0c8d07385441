#include <algorithm>
#include <optional>
#include <utility>

#include "backup/archive.h"
#include "backup/lineage.h"
#include "backup/store_failure.h"
#include "orrery/backup/objects.h"
#include "orrery/base/ignore_error.h"
#include "orrery/base/wire.h"
#include "orrery/kv/client/halved_export.h"
#include "orrery/kv/client/held_protection.h"
#include "orrery/kv/client/protection.h"
#include "orrery/runtime/sync.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr Duration kLease = 10s;  // of the right to archive, by the cluster's clock
constexpr Duration kRenewal = kLease / 3;
constexpr Duration kLookInterval = 5s;      // while another node works at it, and after an error
constexpr Duration kIdleInterval = 1min;    // while there is no archive
constexpr Duration kSegmentTimeMax = 600s;  // after an outage what is behind comes in pieces, each safe by itself
constexpr Duration kQuietPauseMax = 3600s;
constexpr size_t kGapsKept = 100;

class ArchiverTask final : public Archiver {
 public:
  ArchiverTask(const Context& context, const ServiceDeps& deps) : deps_(deps), scope_(context.WithCancel()) {
    task_ = deps_.runtime.scheduler().Spawn(scope_.context, {.name = "archive"},
                                            [this](const Context& task) { Work(task); });
  }
  ~ArchiverTask() override {
    scope_.Cancel();
    task_->Join();
  }
  void Wake() override {
    const runtime::MutexLock lock(mutex_);
    has_news_ = true;
    wake_.NotifyOne();
  }

 private:
  void Work(const Context& context);
  // What there is to do now; how long to wait before the next.
  Duration Round(const Context& context);
  // Whether this node may archive, from now on for `pause` and kLease.
  StatusOr<bool> Hold(const Context& context, Duration pause);
  // Runs `step` while the node's right to archive is renewed; without it, the step is cancelled.
  Status WhileHeld(const Context& context, const std::function<Status(const Context&)>& step);
  Status Step(const Context& context, const ArchiveSettings& settings);
  Status Begin(const Context& context, const Place& place, const Status& cause);
  Status GoOn(const Context& context);
  Status Change(const Context& context, const std::function<void(ArchiveStatus&)>& change);
  void NoteFailure(const Context& context, const Status& status);

  const ServiceDeps deps_;
  const Context::Cancellable scope_;
  runtime::Mutex mutex_{"archiver"};
  runtime::CondVar wake_;
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<runtime::Task> task_;
  // Of the task alone:
  std::string place_;  // encoded: of what is open
  std::unique_ptr<Repository> repository_;
  ArchiveStatus status_;                      // as last seen or written
  std::optional<uint64_t> checked_sequence_;  // the lease under which the location had no other history
  bool is_behind_ = false;
  Duration segment_time_ = kSegmentTimeMax;  // shorter while a key has too many versions for one export
  Duration quiet_pause_{0};                  // until a segment comes in which nothing was written
};

void ArchiverTask::Work(const Context& context) {
  while (context.Check().ok()) {
    const Context pause = context.WithTimeout(Round(context));
    const runtime::MutexLock lock(mutex_);
    IgnoreError(
        runtime::WaitUntil(pause, mutex_, wake_, [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return has_news_; }),
        "a timeout ends the pause, and the loop checks for cancellation");
    has_news_ = false;
  }
}

Duration ArchiverTask::Round(const Context& context) {
  const auto settings = FindArchive(context, deps_.database);
  if (!settings.ok()) return kLookInterval;
  if (settings->url.empty()) {
    // This node may have renewed it while somebody else ended the archive.
    const bool has_worked = std::exchange(repository_, nullptr) != nullptr;
    if (has_worked) IgnoreError(kv::EndProtection(context, deps_.database, kArchiveOwner), "the protection expires");
    return kIdleInterval;
  }
  const auto is_held = Hold(context, Duration(0));
  if (!is_held.ok() || !*is_held) return kLookInterval;
  const MonoTime started = deps_.runtime.clock().MonoNow();
  const Status status = WhileHeld(context, [&](const Context& held) { return Step(held, *settings); });
  if (!status.ok()) {
    if (context.Check().ok()) NoteFailure(context, status);
    return kLookInterval;
  }
  if (is_behind_) return Duration(0);
  // At most half of the time is spent on it, however large the cluster.
  const Duration took = deps_.runtime.clock().MonoNow() - started;
  const Duration pause = std::max(Duration(settings->interval_ns) - took, took);
  if (pause > kLease / 2) IgnoreError(Hold(context, pause), "another node continues the archive");
  return pause;
}

StatusOr<bool> ArchiverTask::Hold(const Context& context, Duration pause) {
  bool is_held = false;
  ArchiveStatus held;
  RETURN_IF_ERROR(ChangeArchiveStatus(context, deps_.database, [&](ArchiveStatus& status) -> Status {
    const Timestamp now = deps_.database.Now();
    is_held = status.node == deps_.node || status.expiration < now;
    if (!is_held) return OkStatus();
    if (status.node != deps_.node) ++status.sequence;
    status.node = deps_.node;
    status.expiration = {now.wall_ns + (pause + kLease).count(), 0};
    held = status;
    return OkStatus();
  }));
  if (is_held) status_ = held;
  return is_held;
}

// What a node does without the right is harmless, and for nothing: a segment twice says the same.
Status ArchiverTask::WhileHeld(const Context& context, const std::function<Status(const Context&)>& step) {
  const Context::Cancellable work = context.WithCancel();
  const Context::Cancellable renewal = context.WithCancel();
  const auto renewer =
      deps_.runtime.scheduler().Spawn(renewal.context, {.name = "archive lease"}, [&](const Context& task) {
        while (task.runtime().scheduler().SleepFor(task, kRenewal).ok()) {
          const Status status = ChangeArchiveStatus(task, deps_.database, [&](ArchiveStatus& now) -> Status {
            if (now.node != deps_.node) return AbortedError("another node has taken over archiving");
            now.expiration = {deps_.database.Now().wall_ns + kLease.count(), 0};
            return OkStatus();
          });
          if (status.code() == Code::kAborted) work.Cancel();
        }
      });
  const Status status = step(work.context);
  renewal.Cancel();
  renewer->Join();
  return status;
}

Status ArchiverTask::Change(const Context& context, const std::function<void(ArchiveStatus&)>& change) {
  ArchiveStatus changed;
  RETURN_IF_ERROR(ChangeArchiveStatus(context, deps_.database, [&](ArchiveStatus& status) -> Status {
    if (status.node != deps_.node || status.sequence != status_.sequence)
      return AbortedError("another node has taken over archiving");
    change(status);
    changed = status;
    return OkStatus();
  }));
  status_ = changed;
  return OkStatus();
}

Status ArchiverTask::Step(const Context& context, const ArchiveSettings& settings) {
  ASSIGN_OR_RETURN(const Place place, ReadPlace(context, settings.url, settings.passphrase_file));
  const std::string encoded = wire::Encode(place);
  if (!repository_ || encoded != place_) {
    ASSIGN_OR_RETURN(repository_, Repository::Open(context, place));
    place_ = encoded;
    checked_sequence_.reset();
  }
  if (status_.watermark.IsZero() || status_.url != settings.url) return Begin(context, place, OkStatus());
  const Status status = GoOn(context);
  // Deletions, or whole versions, are gone that nobody has archived yet; or somebody has deleted what the archive
  // rests on; or the location continues with another history.
  const bool is_broken = status.code() == Code::kFailedPrecondition || status.code() == Code::kOutOfRange ||
                         status.code() == Code::kNotFound;
  return is_broken && !IsStoreFailure(status) ? Begin(context, place, status) : status;
}

// A full backup, which the segments then follow. `cause`: why the archive does not go on where it was.
Status ArchiverTask::Begin(const Context& context, const Place& place, const Status& cause) {
  const bool is_broken = !cause.ok();
  // Until the backup is there, the archive may still go on where it was, and keeps its own protection.
  ASSIGN_OR_RETURN(const auto protection, kv::HeldProtection::Begin(context, deps_.database, "new archive",
                                                                    deps_.database.Now(), kv::kProtectedFor));
  ASSIGN_OR_RETURN(const Manifest backup,
                   CreateBackup(context, deps_, {.place = place, .starts_archive = true}, nullptr));
  RETURN_IF_ERROR(protection->Check(context));
  if (is_broken) {
    deps_.log.Error("the archive is broken and begins anew",
                    {{"since", ShownTime(status_.watermark)}, {"cause", cause}});
  }
  // First: if this node ends in between, the next one finds kept what it goes on from. That is the old watermark only
  // if its protection has never ended.
  if (deps_.planted != PlantedBug::kForgetsProtection) {
    ASSIGN_OR_RETURN(const std::vector<kv::Protection> held, kv::ListProtections(context, deps_.database));
    const auto own = std::ranges::find(held, kArchiveOwner, &kv::Protection::owner);
    const Timestamp since = own == held.end() ? backup.to : std::min(own->since, backup.to);
    RETURN_IF_ERROR(kv::Protect(context, deps_.database, kArchiveOwner, since, kOutageMax).status());
  }
  RETURN_IF_ERROR(Change(context, [&](ArchiveStatus& status) {
    if (is_broken)
      status.gaps.push_back({.from = status.watermark, .to = backup.to, .cause = std::string(cause.message())});
    if (status.gaps.size() > kGapsKept) status.gaps.erase(status.gaps.begin());
    if (status.url != place.address.url) {
      status.gaps.clear();
      status.since = backup.to;
    }
    status.url = place.address.url;
    status.last = backup.id;
    status.watermark = backup.to;
    status.quiet_until = {};
    status.error.clear();
    status.failing_since_ns = 0;
  }));
  checked_sequence_ = status_.sequence;  // nothing that was in the location overlaps the segments to come
  deps_.log.Event("the archive has begun", {{"place", place.address.url}, {"backup", backup.id}});
  return OkStatus();
}

// While nothing is written, a segment that says so comes when that has lasted twice as long as at the last one: so idle
// clusters ask for next to nothing, and any moment can be restored soon after.
Status ArchiverTask::GoOn(const Context& context) {
  if (checked_sequence_ != status_.sequence) {
    RETURN_IF_ERROR(CheckNoOtherHistory(context, deps_, *repository_, status_.SafeUntil()));
    checked_sequence_ = status_.sequence;
  }
  const Timestamp present = {deps_.database.Now().wall_ns - ExportDelay(deps_).count(), 0};
  const Timestamp to = std::min(present, Timestamp{status_.SafeUntil().wall_ns + segment_time_.count(), 0});
  is_behind_ = to < present;
  if (to <= status_.SafeUntil()) return OkStatus();
  const Duration since_last(to.wall_ns - status_.watermark.wall_ns);
  const Timestamp from = status_.watermark;
  if (deps_.planted == PlantedBug::kReachesUnstored)
    RETURN_IF_ERROR(Change(context, [&](ArchiveStatus& status) { status.watermark = to; }));
  // W3. An attempt renews the protection before it writes the manifest, which must not prolong an outage's limit.
  const Duration outage(status_.error.empty() ? 0 : deps_.runtime.clock().WallNowNs() - status_.failing_since_ns);
  const SegmentWork work{.parent = status_.last,
                         .from = from,
                         .quiet_until = status_.quiet_until,
                         .to = to,
                         .is_due = since_last >= quiet_pause_,
                         .protected_for = kOutageMax - outage};
  auto archived = ArchiveSegment(context, deps_, *repository_, work);
  if (const Duration half((to.wall_ns - status_.SafeUntil().wall_ns) / 2);
      !archived.ok() && kv::NeedsShorterInterval(archived.status()) && half > Duration(0)) {
    segment_time_ = half;
    is_behind_ = true;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const std::optional<Manifest> segment, std::move(archived));
  segment_time_ = std::min(2 * segment_time_, kSegmentTimeMax);
  const bool was_failing = !status_.error.empty();
  RETURN_IF_ERROR(Change(context, [&](ArchiveStatus& status) {
    if (segment) {
      status.last = segment->id;
      status.watermark = to;
    }
    status.quiet_until = segment ? Timestamp() : to;
    status.error.clear();
    status.failing_since_ns = 0;
  }));
  if (segment) quiet_pause_ = segment->objects.empty() ? std::min(2 * since_last, kQuietPauseMax) : Duration(0);
  if (was_failing) deps_.log.Event("the archive goes on", {{"watermark", ShownTime(to)}});
  return OkStatus();
}

void ArchiverTask::NoteFailure(const Context& context, const Status& status) {
  is_behind_ = false;
  const std::string error = status.ToString();
  if (status_.error == error) return;
  // Each attempt names another object, so only the first error of an outage is an event.
  if (status_.error.empty())
    deps_.log.Warning("the archive does not go on", {{"cause", status}, {"watermark", ShownTime(status_.watermark)}});
  const Status noted = Change(context, [&](ArchiveStatus& now) {
    if (now.error.empty()) now.failing_since_ns = deps_.runtime.clock().WallNowNs();
    now.error = error;
  });
  if (!noted.ok()) deps_.log.Warning("the archive's status cannot be written", {{"cause", noted}});
}

}  // namespace

std::unique_ptr<Archiver> Archiver::Start(const Context& context, const ServiceDeps& deps) {
  return std::make_unique<ArchiverTask>(context, deps);
}

}  // namespace orrery::backup
