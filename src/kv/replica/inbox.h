// Inbox: what waits for the next cycle of a replica. Plain data; the replica guards it.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "kv/replica/driver/raft_driver.h"
#include "kv/replica/proposal.h"

namespace orrery::kv {

class Replica;

struct Inbox {
  std::vector<RaftEnvelope> messages;
  std::vector<std::shared_ptr<Proposal>> proposals;
  std::vector<std::function<void(Replica&, CycleOutput&)>> actions;
  bool tick = false;
  bool has_snapshot = false;  // among the messages: installing it needs an exclusive cycle
  bool empty() const { return messages.empty() && proposals.empty() && actions.empty() && !tick; }
};

}  // namespace orrery::kv
