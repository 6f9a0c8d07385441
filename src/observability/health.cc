#include "orrery/observability/health.h"

#include <algorithm>
#include <utility>

namespace orrery::observability {

Health::Health(runtime::Clock& clock, Logger& log, Registry& metrics) : clock_(clock), log_(log) {
  metrics.AddCallbackFamily("orrery_node_condition", "1 while the node has the condition.", FamilyKind::kGauge,
                            [this] { return Gauges(); });
}

std::vector<Sample> Health::Gauges() const {
  std::vector<Sample> samples;
  const runtime::MutexLock lock(mutex_);
  for (const auto& [name, value] : gauges_) samples.push_back({{{"condition", name}}, value});
  return samples;
}

void Health::Set(std::string_view name, Effect effect, std::string_view reason, Logger::Tags evidence) {
  {
    const runtime::MutexLock lock(mutex_);
    const auto [it, is_new] = conditions_.try_emplace(std::string(name));
    Condition& condition = it->second;
    condition.reason = reason;
    if (!is_new && condition.effect == effect) return;
    condition.effect = effect;
    if (is_new) {
      condition.name = name;
      condition.since_wall_ns = clock_.WallNowNs();
      gauges_.insert_or_assign(std::string(name), 1);
    }
  }
  std::vector<LogTag> tags = {{"condition", name}, {"cause", reason}};
  tags.insert(tags.end(), evidence.begin(), evidence.end());
  log_.Log(effect == Effect::kBlocks ? LogLevel::kError : LogLevel::kWarning, "something is wrong with the node", tags);
}

void Health::Clear(std::string_view name) {
  Condition ended;
  {
    const runtime::MutexLock lock(mutex_);
    const auto it = conditions_.find(name);
    if (it == conditions_.end()) return;
    ended = std::move(it->second);
    conditions_.erase(it);
    gauges_.insert_or_assign(std::string(name), 0);
  }
  log_.Event("that is over",
             {{"condition", name}, {"seconds", (clock_.WallNowNs() - ended.since_wall_ns) / 1'000'000'000}});
}

std::vector<Health::Condition> Health::Conditions() const {
  std::vector<Condition> all;
  {
    const runtime::MutexLock lock(mutex_);
    for (const auto& [name, condition] : conditions_) all.push_back(condition);
  }
  std::stable_partition(all.begin(), all.end(), [](const Condition& c) { return c.effect == Effect::kBlocks; });
  return all;
}

}  // namespace orrery::observability
