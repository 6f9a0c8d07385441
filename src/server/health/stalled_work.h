// What the conditions writes_paused and stuck_follower report. The texts are public, so they quote no error.
#pragma once

#include <string>

#include "orrery/replication/standby.h"

namespace orrery::server {

// Empty texts mean that all is well.
struct StalledWork {
  std::string pauses, followers;
};
StatusOr<StalledWork> FindStalledWork(const runtime::Context& context, const services::DataSources& sources,
                                      const replication::Standby& standby);

}  // namespace orrery::server
