#include "orrery/base/containment.h"

#include <execinfo.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <cstdlib>
#include <exception>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/debugging/symbolize.h"
#include "orrery/base/assert.h"
#include "orrery/base/task_state.h"

namespace orrery {
namespace {

struct ProcessFailures {
  std::atomic<const Containment::Report*> report = nullptr;
  std::atomic<uint64_t> count = 0;
};

ProcessFailures& Failures() {
  static constinit ProcessFailures failures;
  return failures;
}

// Allocates nothing, because it also runs in a signal handler.
void WriteStack(absl::FunctionRef<void(std::string_view)> write) {
  std::array<void*, 48> frames{};
  const auto count = size_t(backtrace(frames.data(), int(frames.size())));
  for (size_t i = 0; i < count; ++i) {
    std::array<char, 512> name{};
    // The return address of a call that does not return may lie in the next function.
    const bool is_known = absl::Symbolize(static_cast<char*>(frames[i]) - 1, name.data(), int(name.size()));
    write("  ");
    write(is_known ? name.data() : "(unknown)");
    write("\n");
  }
}

void WriteToStderr(std::string_view text) { (void)!::write(STDERR_FILENO, text.data(), text.size()); }

void WriteNumberToStderr(int64_t number) {
  std::array<char, 24> digits{};
  WriteToStderr({digits.data(), std::to_chars(digits.begin(), digits.end(), number).ptr});
}

void OnCrash(int signal) {
  constexpr unsigned kReportSecondsMax = 10;  // the crashed thread may hold a mutex that the report needs
  alarm(kReportSecondsMax);
  WriteToStderr("the node crashed: signal=");
  WriteNumberToStderr(signal);
  WriteToStderr(" fingerprint=");
  WriteNumberToStderr(int64_t(CurrentTask().statement));
  WriteToStderr("\n");
  WriteStack(WriteToStderr);
  (void)std::raise(signal);
}

bool IsContainable(std::string_view file) {
  return file.find("src/sql/") != std::string_view::npos ||
         file.find("include/orrery/sql/") != std::string_view::npos || file.ends_with("/status_or.h");
}

}  // namespace

void AssertionFailed(const char* file, int line, const char* condition, std::string_view message) {
  const std::string text = "assertion failed: " + std::string(message);
  std::string where = "  condition: " + std::string(condition) + "\n  at " + file + ":" + std::to_string(line) + "\n";
  if (CurrentTask().is_contained && IsContainable(file)) {
    WriteStack([&](std::string_view part) { where += part; });
    throw InternalFailure{text, where};
  }
  WriteToStderr(text + "\n" + where);
  std::abort();
}

Containment::Containment(Report report) : report_(std::move(report)) {
  ORRERY_ASSERT(Failures().report.exchange(&report_) == nullptr, "a process has one Containment");
}

Containment::~Containment() { Failures().report = nullptr; }

Status Contain(absl::FunctionRef<void()> work) {
  const Containment::Report* const report = Failures().report;
  if (report == nullptr) {
    work();
    return OkStatus();
  }
  const TaskState outer = CurrentTask();
  CurrentTask().is_contained = true;
  std::optional<InternalFailure> failure;
  // A handler must not wait: the exception belongs to the thread, and a fiber may continue on another one.
  try {
    work();
  } catch (const InternalFailure& thrown) {
    failure = thrown;
  } catch (const std::exception& thrown) {
    failure = {std::string("unexpected exception: ") + thrown.what(), ""};
  }
  TaskState& task = CurrentTask();
  if (failure) ORRERY_ASSERT(task.is_contained, failure->message);
  task.is_contained = outer.is_contained;
  const uint64_t statement = std::exchange(task.statement, outer.statement);
  if (!failure) return OkStatus();
  failure->statement = statement;
  ++Failures().count;
  (*report)(*failure);
  return InternalError(failure->message).WithHint("This is a bug in the server. Please report it with the node's log.");
}

Status ContainStatus(absl::FunctionRef<Status()> work) {
  Status result;
  RETURN_IF_ERROR(Contain([&] { result = work(); }));
  return result;
}

uint64_t ContainedFailureCount() { return Failures().count; }

void ReportCrashes() {
  void* frame = nullptr;
  backtrace(&frame, 1);  // the first call loads the unwinder
  struct sigaction action {};
  action.sa_handler = OnCrash;
  action.sa_flags = int(SA_ONSTACK | SA_RESETHAND);
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    struct sigaction before {};
    sigaction(signal, nullptr, &before);
    if (before.sa_handler == SIG_DFL) sigaction(signal, &action, nullptr);  // a sanitizer's report says more
  }
}

}  // namespace orrery
