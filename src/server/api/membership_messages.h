// Method::kMembership: dbctl node decommission and recommission (docs/formats/admin_messages.md).
// The response is empty.
#pragma once

#include <vector>

#include "orrery/base/ids.h"

namespace orrery::server {

struct MembershipRequest {
  std::vector<NodeId> nodes;  // none: only tests whether the receiver knows the method
  bool recommissions = false;
  bool is_forced = false;
  bool only_checks = false;
  template <class V>
  void Visit(V& v) {
    v(1, nodes);
    v(2, recommissions);
    v(3, is_forced);
    v(4, only_checks);
  }
};

}  // namespace orrery::server
