// A restless node, for tests (docs/design/correctness.md): it splits the ranges that clients use, gives their leases
// away and merges ranges again, several times a second.
#pragma once

#include "orrery/kv/store/store.h"

namespace orrery::server {

// Returns when the context ends. It takes the request samples that the allocator would use.
void RunRestlessly(const runtime::Context& context, kv::Store& store, storage::Engine& engine, uint64_t seed);

}  // namespace orrery::server
