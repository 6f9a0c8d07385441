#include "orrery/monitoring/shortage_news.h"

#include <string>
#include <utility>

namespace orrery::monitoring {

using observability::Health;

void ShortageNews::Look(MonoTime now, Connections connections) {
  LookAtMemory(now);
  LookAtConnections(now, connections);
}

void ShortageNews::LookAtMemory(MonoTime now) {
  constexpr std::string_view kMemory = "memory";
  const uint64_t refusals = pool_.refusal_count();
  const uint64_t seen = std::exchange(refusals_, refusals);
  if (refusals == seen) {
    if (!last_refusal_ || now - *last_refusal_ < kCalm) return;
    last_refusal_.reset();
    return health_.Clear(kMemory);
  }
  if (!last_refusal_) refusals_before_ = seen;
  last_refusal_ = now;
  const uint64_t held_mib = pool_.used_bytes() >> 20;
  const uint64_t limit_mib = pool_.limit_bytes() >> 20;
  health_.Set(kMemory, Health::Effect::kWarns,
              "statements were refused memory (53200), " + std::to_string(refusals - refusals_before_) +
                  " times; all statements together use " + std::to_string(held_mib) + " of " +
                  std::to_string(limit_mib) + " MiB. Run fewer large ones at a time, or raise --max-memory",
              {{"held_mib", held_mib}, {"limit_mib", limit_mib}});
}

void ShortageNews::LookAtConnections(MonoTime now, Connections connections) {
  constexpr std::string_view kConnections = "connections";
  const bool refused = connections.refusals != std::exchange(connection_refusals_, connections.refusals);
  if (refused || connections.count >= connections.count_max) {
    last_crowd_ = now;
    return health_.Set(kConnections, Health::Effect::kWarns,
                       "all " + std::to_string(connections.count_max) +
                           " connections that this node serves are in use: more are refused (53300). Share them with "
                           "a pooler, or raise --max-connections",
                       {{"connections", connections.count}});
  }
  if (!last_crowd_ || now - *last_crowd_ < kCalm) return;
  last_crowd_.reset();
  health_.Clear(kConnections);
}

}  // namespace orrery::monitoring
