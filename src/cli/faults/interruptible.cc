#include "cli/faults/interruptible.h"

#include <sys/resource.h>

#include <atomic>
#include <csignal>

#include "orrery/runtime/threads_runtime.h"

namespace orrery::cli {

int RunInterruptibly(const std::function<int(const runtime::Context&)>& body) {
  static std::atomic<bool> interrupted{false};
  struct sigaction action {};
  action.sa_handler = [](int) { interrupted = true; };
  action.sa_flags = SA_RESTART | SA_RESETHAND;
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN) sigaction(SIGHUP, &action, nullptr);  // nohup stays in effect
  std::signal(SIGPIPE, SIG_IGN);
  if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
  }

  const auto runtime = runtime::ThreadsRuntime::Create();
  const auto scope = runtime::Context(*runtime).WithCancel();
  const auto watcher = runtime->scheduler().Spawn(scope.context, {.name = "signals"}, [&](const runtime::Context& c) {
    while (Pause(c, 50ms).ok()) {
      if (interrupted) scope.Cancel();
    }
  });
  const int exit_status = body(scope.context);
  scope.Cancel();
  watcher->Join();
  return exit_status;
}

}  // namespace orrery::cli
