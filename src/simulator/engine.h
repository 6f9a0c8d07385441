// SimEngine: what lies over the store of a simulated node. As a real node's CachedEngine; and its walks over versions
// of certain times leave out others as one over files does, some of them and not all (storage/engine/suffix_walks.h).
#pragma once

#include <memory>

#include "orrery/runtime/sim/simulator.h"
#include "orrery/storage/engine/cached_engine.h"
#include "orrery/storage/engine/mem_engine.h"

namespace orrery::cli {

// The store below it. A task can be preempted when its write is visible here, but the caches above are not updated yet.
class SimStore final : public storage::MemEngine {
 public:
  SimStore(const storage::MemEngineImage& image, runtime::Simulator& sim) : MemEngine(image), sim_(sim) {}
  Status Write(const storage::WriteBatch& batch, storage::SyncMode sync) override;

 private:
  runtime::Simulator& sim_;
};

class SimEngine final : public storage::CachedEngine {
 public:
  using storage::CachedEngine::CachedEngine;
  std::unique_ptr<storage::Iterator> NewIteratorOver(storage::IteratorOptions options,
                                                     const storage::SuffixBounds& suffixes) const override;
};

}  // namespace orrery::cli
