// Standby runs the commands of orrery.standby() and the job that follows the primary (docs/design/standby.md). Each
// command can be repeated. Thread-safe.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/replication/remote_server.h"
#include "orrery/services/data_sources.h"

namespace orrery::replication {

// Sentences for the node's conditions. They are public, so they quote no error.
struct StandbyTroubles {
  std::vector<std::string> pauses, stuck;
};

class Standby {
 public:
  // Before the registry starts. `sources` must outlive it.
  Standby(const services::DataSources& sources, std::string cluster_id, ConnectToServer connect);

  // `line` is the command, a space and its argument.
  StatusOr<std::string> Call(const runtime::Context& context, std::string_view line) const;
  // Nothing unless the cluster follows a primary.
  StatusOr<std::optional<Duration>> Lag(const runtime::Context& context) const;
  StatusOr<StandbyTroubles> FindTroubles(const runtime::Context& context) const;

 private:
  // Returns OK once the job is no longer wanted.
  Status Follow(jobs::Job& job) const;
  Status Supervise(jobs::Job& job) const;

  const services::DataSources& sources_;
  const std::string cluster_id_;
  const ConnectToServer connect_;
};

}  // namespace orrery::replication
