// JointState: what Replica::Joint keeps between cycles. Plain data of the driver's cycle.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "kv/replica/committed_log.h"
#include "kv/replica/joint_entry.h"
#include "kv/replica/records.h"
#include "orrery/base/time.h"

namespace orrery::kv {

struct JointState {
  TermStarts terms = {};                     // up to the applied index
  std::vector<raft::Entry> held = {};        // committed; the first waits for its siblings or an exclusive cycle
  std::unique_ptr<Command> first = nullptr;  // of the held ones, decoded, if it was not proposed here
  std::vector<Sibling> open = {};            // its siblings whose fate is not known here
  std::optional<MonoTime> held_since = {};
  TermStart published = {};  // the last entry in `committed`
  CommittedLog committed;    // also read by the cycles of other ranges
};

}  // namespace orrery::kv
