// Collects the locks of all nodes, for pg_locks and the detection of deadlocks.
#pragma once

#include <functional>
#include <vector>

#include "orrery/kv/api/lock_report.h"
#include "orrery/runtime/context.h"

namespace orrery::monitoring {

// Returns one list for each node. That of a node that does not respond is empty.
using AskForLocks = std::function<std::vector<kv::LockList>()>;

// Nodes respond at different times, so a range whose lease is moving may be in no list or in two. Asks again, for up
// to two seconds, until the lists cover all keys; not so if a node reports no spans.
std::vector<kv::LockReport> SurveyLocks(const runtime::Context& context, const AskForLocks& ask);

}  // namespace orrery::monitoring
