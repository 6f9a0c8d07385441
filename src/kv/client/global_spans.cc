#include "orrery/kv/client/global_spans.h"

#include <algorithm>
#include <utility>

namespace orrery::kv {

void GlobalSpans::Set(std::vector<Span> spans) {
  if (spans.empty() && !any()) return;
  const runtime::MutexLock lock(mutex_);
  spans_ = std::move(spans);
  any_ = !spans_.empty();
  changed_.NotifyAll();
}

bool GlobalSpans::Contains(std::string_view key) const {
  const runtime::MutexLock lock(mutex_);
  const auto next = std::ranges::partition_point(spans_, [&](const Span& span) { return span.end <= key; });
  return next != spans_.end() && next->start <= key;
}

StatusOr<std::vector<Span>> GlobalSpans::Await(const runtime::Context& context) {
  const runtime::MutexLock lock(mutex_);
  while (spans_.empty()) RETURN_IF_ERROR(changed_.Wait(context, mutex_));
  return spans_;
}

}  // namespace orrery::kv
