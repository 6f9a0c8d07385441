// Compacting erased spans, runs of tombstones and small files (docs/design/storage.md, "Compaction").
#pragma once

#include "orrery/runtime/context.h"

namespace orrery::storage {

class Engine;

// Runs until the context ends, which must be before the engine is closed. Returns immediately unless it is RocksDB.
void RunEngineUpkeep(const runtime::Context& context, Engine& engine);

}  // namespace orrery::storage
