#include "cli/dbctl_job.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <string>
#include <utility>

#include "cli/backup_words.h"
#include "cli/operation/terminal_text.h"
#include "orrery/base/time.h"
#include "orrery/runtime/threads_runtime.h"

namespace orrery::cli {

using backup_jobs::JobReport;
using backup_jobs::JobState;

namespace {

// Long enough for a node to restart. It bounds time, not attempts: each question to a frozen node takes --timeout.
constexpr Duration kSilenceMax = 60s;

// Ctrl-C and SIGTERM wait until somebody looks.
class Interruptions {
 public:
  Interruptions() {
    sigemptyset(&signals_);
    sigaddset(&signals_, SIGINT);
    sigaddset(&signals_, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals_, &before_);
  }
  ~Interruptions() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  Interruptions(const Interruptions&) = delete;
  Interruptions& operator=(const Interruptions&) = delete;

  // True at once when there is one.
  bool Await(int milliseconds) const {
    const timespec pause{.tv_sec = milliseconds / 1000, .tv_nsec = long(milliseconds % 1000) * 1'000'000};
    return sigtimedwait(&signals_, nullptr, &pause) > 0;
  }

 private:
  sigset_t signals_{};
  sigset_t before_{};
};

// One line that is written over, on a terminal alone.
class ProgressLine {
 public:
  void Show(const backup::Progress& progress) {
    if (isatty(STDERR_FILENO) == 0) return;
    std::string line = progress.phase.empty() ? "working" : progress.phase;
    if (progress.bytes_total > 0) {
      const double part = double(progress.bytes_done) / double(progress.bytes_total);
      line += "  " + std::to_string(int(part * 100)) + " %, " + SizeText(progress.bytes_done) + " of " +
              SizeText(progress.bytes_total);
    } else if (progress.bytes_done > 0) {
      line += "  " + SizeText(progress.bytes_done);
    }
    if (line == shown_) return;
    std::fprintf(stderr, "\r\033[K%s", ForTerminal(line).c_str());
    shown_ = std::move(line);
  }
  void Clear() {
    if (!shown_.empty()) std::fprintf(stderr, "\r\033[K");
    shown_.clear();
  }

 private:
  std::string shown_;
};

// The node that worked at it is lost, perhaps.
std::string_view HowToGoOn(backup_jobs::JobKind kind) {
  if (kind == backup_jobs::JobKind::kRestore)
    return "Another node may continue the job. Unless SHOW JOBS reports its success, run the same command there.";
  if (kind == backup_jobs::JobKind::kCreate)
    return "Another node may continue the job. If SHOW JOBS reports a failure, run the command with --resume.";
  return "The view orrery.jobs shows the running jobs.";
}

// A cancellation cannot recall a request that the object store or a range has already received.
Status Cancellation(backup_jobs::JobKind kind, const backup_jobs::JobError& error) {
  if (kind == backup_jobs::JobKind::kCreate)
    return CancelledError("cancelled").WithHint("A backup that was nearly complete may appear in dbctl backup list.");
  if (kind == backup_jobs::JobKind::kDelete)
    return CancelledError("cancelled: the backup may be partly deleted").WithHint("Run the command again to finish.");
  if (error.code == Code::kAmbiguous) return backup_jobs::StatusOf(error).Annotate("cancelled during a commit");
  return CancelledError("cancelled: nothing was changed");
}

bool MayPass(const Status& status) {
  return status.code() == Code::kUnavailable || status.code() == Code::kDeadlineExceeded;
}

}  // namespace

StatusOr<JobReport> RunJob(const Settings& settings, const backup_jobs::StartJobRequest& request) {
  const Interruptions interruptions;
  ProgressLine line;
  backup_jobs::StartJobResponse begun;
  RETURN_IF_ERROR(Ask(settings, runtime::Method::kStartJob, request, begun));
  backup_jobs::JobRequest question{.job = begun.job};
  int failures = 0;
  const auto local = runtime::ThreadsRuntime::Create();
  MonoTime answered_at = local->clock().MonoNow();
  for (int pause_ms = 50;; pause_ms = std::min(pause_ms * 2, 1000)) {
    if (interruptions.Await(pause_ms)) {
      line.Clear();
      if (question.cancel != 0)
        return CancelledError("job " + std::to_string(begun.job) + " is still ending")
            .WithHint("The view orrery.jobs shows its outcome.");
      std::fprintf(stderr, "cancelling; interrupt again to exit without waiting\n");
      question.cancel = 1;
    }
    JobReport report;
    const Status asked = Ask(settings, runtime::Method::kJob, question, report);
    const MonoTime now = local->clock().MonoNow();
    // The first failure is always retried: this process may have been suspended since the last answer.
    if (!asked.ok() && (!MayPass(asked) || (++failures > 1 && now - answered_at > kSilenceMax))) {
      line.Clear();
      const Status unknown = asked.Annotate("the outcome of job " + std::to_string(begun.job) + " is unknown");
      return unknown.WithHint(HowToGoOn(request.kind));
    }
    if (failures == 1 && !asked.ok()) {
      line.Clear();
      const std::string notice = "the node does not answer about job " + std::to_string(begun.job) + "; retrying";
      std::fprintf(stderr, "%s\n", notice.c_str());
    }
    if (!asked.ok()) continue;
    failures = 0;
    answered_at = now;
    if (report.state == JobState::kRunning) {
      line.Show(report.progress);
      continue;
    }
    line.Clear();
    if (report.state == JobState::kCancelled) return Cancellation(request.kind, report.error);
    RETURN_IF_ERROR(backup_jobs::StatusOf(report.error));
    return report;
  }
}

}  // namespace orrery::cli
