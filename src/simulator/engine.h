// SimEngine: what lies over the store of a simulated node. As a real node's CachedEngine; and its walks over versions
// of certain times leave out others as one over files does, some of them and not all (storage/engine/suffix_walks.h).
#pragma once

#include <memory>

#include "orrery/storage/engine/cached_engine.h"

namespace orrery::cli {

class SimEngine final : public storage::CachedEngine {
 public:
  using storage::CachedEngine::CachedEngine;
  std::unique_ptr<storage::Iterator> NewIteratorOver(storage::IteratorOptions options,
                                                     const storage::SuffixBounds& suffixes) const override;
};

}  // namespace orrery::cli
