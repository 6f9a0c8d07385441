// What happened to a node, as it is kept, sent between nodes, and shown by `orrery.events` and `dbctl events`
// (docs/formats/admin_messages.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "orrery/base/ids.h"
#include "orrery/server/admin_messages.h"

namespace orrery::server {

struct EventRecord {
  int64_t wall_ns = 0;
  NodeId node;           // that tells it
  std::string severity;  // info, warning, error
  std::string event;     // constant text, searchable in the sources
  std::string cause;     // empty: it says all there is
  std::string evidence;  // a JSON object
  template <class V>
  void Visit(V& v) {
    v(1, wall_ns);
    v(2, node);
    v(3, severity);
    v(4, event);
    v(5, cause);
    v(6, evidence);
  }
};

// runtime::Method::kEventList, a call by address too: what happened at `since_wall_ns` or later, by time.

struct EventListRequest {
  StatusScope scope = StatusScope::kCluster;
  int64_t since_wall_ns = 0;
  template <class V>
  void Visit(V& v) {
    v(1, scope);
    v(2, since_wall_ns);
  }
};
struct EventListResponse {
  std::vector<EventRecord> events;
  std::vector<std::string> missing;  // kCluster: live nodes that did not answer, and why
  template <class V>
  void Visit(V& v) {
    v(1, events);
    v(2, missing);
  }
};

}  // namespace orrery::server
