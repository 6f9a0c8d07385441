#include "orrery/base/library_watch.h"

#include <link.h>
#include <ucontext.h>
#include <unistd.h>

#include <span>

#include "orrery/base/work_limits.h"

namespace orrery {
namespace {

constexpr timespec kWatchPeriod{.tv_sec = 0, .tv_nsec = 20'000'000};

// ThreadSanitizer delivers signals later, at an instruction that their context does not describe.
constexpr bool kHasExactSignals = !__has_feature(thread_sanitizer);

uintptr_t InterruptedInstruction(const ucontext_t& context) {
#if defined(__x86_64__)
  return uintptr_t(context.uc_mcontext.gregs[REG_RIP]);
#else
  return context.uc_mcontext.pc;
#endif
}

}  // namespace

LibraryCode FindLibraryCode(std::string_view name) {
  struct Search {
    std::string_view name;
    LibraryCode found;
  } search{name, {}};
  const auto visit = [](dl_phdr_info* library, size_t, void* data) {
    auto& wanted = *static_cast<Search*>(data);
    const std::string_view path = library->dlpi_name;
    if (!path.substr(path.rfind('/') + 1).starts_with(wanted.name)) return 0;
    for (const auto& segment : std::span(library->dlpi_phdr, library->dlpi_phnum)) {
      const uintptr_t start = library->dlpi_addr + segment.p_vaddr;
      if (segment.p_type == PT_LOAD && (segment.p_flags & PF_X) != 0) wanted.found = {start, start + segment.p_memsz};
    }
    return 1;
  };
  dl_iterate_phdr(visit, &search);
  return search.found;
}

// If the system has no timer left, the call is checked only where it allocates.
LibraryWatch::LibraryWatch(LibraryCode code) : code_(code) {
  if (!kHasExactSignals || !WorkLimits::Exist()) return;
  static const bool kIsHandled = [] {
    struct sigaction action {};
    action.sa_sigaction = &OnSignal;
    action.sa_flags = SA_SIGINFO | SA_RESTART | SA_NODEFER;  // unwinding would leave the signal blocked
    return sigaction(SIGVTALRM, &action, nullptr) == 0;
  }();
  sigevent event{};
  event.sigev_notify = SIGEV_THREAD_ID;
  event.sigev_signo = SIGVTALRM;
  event.sigev_value.sival_ptr = this;
  event._sigev_un._tid = gettid();
  timer_t timer{};
  if (!kIsHandled || timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &timer) != 0) return;
  timer_ = timer;
  const itimerspec periodic{kWatchPeriod, kWatchPeriod};
  timer_settime(timer, 0, &periodic, nullptr);
}

// A pending signal arrives before the system call returns.
LibraryWatch::~LibraryWatch() {
  if (timer_) timer_delete(*timer_);
}

void LibraryWatch::OnAllocate(size_t bytes) {
  OnFree();
  Check(bytes);
}

void LibraryWatch::OnSignal(int, siginfo_t* info, void* context) {
  if (info->si_code != SI_TIMER) return;
  auto& watch = *static_cast<LibraryWatch*>(info->si_value.sival_ptr);
  watch.is_check_due_ = true;
  const uintptr_t at = InterruptedInstruction(*static_cast<const ucontext_t*>(context));
  if (watch.is_in_loop_.exchange(true) && at >= watch.code_.start && at < watch.code_.end) watch.Check(0);
}

void LibraryWatch::Check(size_t bytes) {
  if (has_unwound()) return;
  has_unwound_.store(true, std::memory_order_relaxed);
  if (is_check_due_.load(std::memory_order_relaxed)) {
    is_check_due_ = false;
    SpendWork(kWatchPeriod.tv_nsec);
  }
  AnnounceAllocation(bytes);
  has_unwound_.store(false, std::memory_order_relaxed);
}

}  // namespace orrery
