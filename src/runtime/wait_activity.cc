#include <memory>
#include <utility>

#include "orrery/runtime/activity.h"
#include "orrery/runtime/runtime.h"

namespace orrery::runtime {

WaitEvent Activity::current() const {
  size_t event = 0;
  while (event < kWaitEventCount && waiters_[event].load() == 0) ++event;
  return WaitEvent(event);
}

void Activity::EndWait(WaitEvent event, Duration duration) {
  // Of parallel waits, only the last to end counts.
  --waiters_[size_t(event)];
  if (current() > event) waited_ns_[size_t(event)] += duration.count();
}

void Activity::AddSpan(TraceSpan span) {
  const MutexLock lock(mutex_);
  if (is_traced_ && spans_.size() < kSpansMax) spans_.push_back(std::move(span));
}

std::vector<TraceSpan> Activity::FinishTrace() {
  if (!is_traced_) return {};
  const MutexLock lock(mutex_);
  is_traced_ = false;
  return std::exchange(spans_, {});
}

ScopedWait::ScopedWait(const Context& context, WaitEvent event) : context_(context), event_(event) {
  if (context.activity() == nullptr) return;
  start_ = context.runtime().clock().MonoNow();
  context.activity()->BeginWait(event);
}

ScopedWait::~ScopedWait() {
  Activity* const activity = context_.activity();
  if (activity == nullptr) return;
  const Duration duration = context_.runtime().clock().MonoNow() - start_;
  activity->EndWait(event_, duration - excluded_);
  if (activity->is_traced() && event_ != WaitEvent::kRemote)  // a remote request has a span of its own
    activity->AddSpan({0, start_.ns, duration.count(), "wait", std::string(kWaitEventNames[size_t(event_)])});
}

void ScopedWait::CountAsLockWait(Duration part) {
  if (context_.activity() == nullptr || part <= Duration(0)) return;
  excluded_ += part;
  context_.activity()->BeginWait(WaitEvent::kLock);
  context_.activity()->EndWait(WaitEvent::kLock, part);
}

void ScopedSpan::Start(std::string_view operation, std::string detail) {
  const MonoTime now = context_.runtime().clock().MonoNow();
  span_ = std::make_unique<TraceSpan>(TraceSpan{0, now.ns, 0, std::string(operation), std::move(detail)});
}

void ScopedSpan::Finish() {
  span_->duration_ns = context_.runtime().clock().MonoNow().ns - span_->start_ns;
  context_.activity()->AddSpan(std::move(*span_));
}

}  // namespace orrery::runtime
