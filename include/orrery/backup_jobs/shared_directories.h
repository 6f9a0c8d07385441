// SharedDirectories checks that a file:// location is the same directory on all nodes. Any node may have to continue
// the archive or a schedule, and separate directories would each get a part that the others cannot restore.
//
// A node writes a marker, requests the others to read it, and deletes it. A node that does not respond, or is of a
// release without this request, counts as sharing the directory. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/base/status.h"
#include "orrery/observability/health.h"
#include "orrery/runtime/context.h"

namespace orrery::backup_jobs {

class SharedDirectories {
 public:
  using Peers = std::function<std::vector<NodeId>()>;  // the other live nodes
  using Locations = std::function<std::set<std::string>()>;

  // `health` outlives it.
  SharedDirectories(observability::Health& health, Peers peers) : health_(health), peers_(std::move(peers)) {}

  // Raises the condition `backup_directory` unless the nodes share the location. Returns its reason, or "".
  std::string Check(const runtime::Context& context, const std::string& url);
  // Keeps the condition current while locations and nodes change, until the context ends. For one task.
  void Run(const runtime::Context& context, const Locations& locations);
  // Serves another node's Check.
  static Status ReadMarker(const runtime::Context& context, const std::string& url, uint64_t marker);

 private:
  Status Probe(const runtime::Context& context, const std::string& url) const;

  observability::Health& health_;
  const Peers peers_;
};

}  // namespace orrery::backup_jobs
