// Freeing the disk space of erased spans (docs/design/storage.md, "Erased data").
#pragma once

#include "orrery/runtime/context.h"

namespace orrery::storage {

class Engine;

// Runs until the context ends, which must be before the engine is closed. Returns immediately unless it is RocksDB.
void ReclaimErasedSpace(const runtime::Context& context, Engine& engine);

}  // namespace orrery::storage
