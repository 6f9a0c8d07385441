// One read for many runs of a statement that looks up one row by its key: the direct path (executor.h) with a batch of
// Gets in place of one. Functions of one request.
#pragma once

#include <cstddef>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/exec/executor.h"

namespace orrery::sql {

struct PhysicalPointGet;

// Of a batch of several keys. The caller reads larger rows one at a time.
inline constexpr uint64_t kKeyReadBytesMax = uint64_t{1} << 20;

// Whether its result is a slice of the table's row, and so needs no copy.
bool SelectsConsecutiveColumns(const PhysicalPointGet& node);
// Whether a plan is such a read, without a lock.
bool ReadsByKey(const PhysicalPlan& plan);
// `env` has no transaction, and the parameters of all runs, one after the other. `found` tells which of them have given
// a row. Precondition: ReadsByKey, and `count` is not 0.
Status RunKeyReads(const runtime::Context& context, const ExecutablePlan& plan, ExecEnv& env, size_t count,
                   std::vector<bool>& found, RowSink& sink);

}  // namespace orrery::sql
