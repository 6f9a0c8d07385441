// Telling a load's rows, which are best ingested (Engine::Ingest), from what is written beside them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "orrery/storage/engine/write_batch.h"

namespace orrery::storage {

// The keys that a load puts into one column family.
struct LoadExtent {
  std::string first;
  std::string last;
  size_t count = 0;
};
struct LoadExtents {
  LoadExtent versions;
  LoadExtent locks;
};
// Does not read rows that come from TakeLoad again.
LoadExtents ExtentsOf(const WriteBatch& rows);

struct Load {
  WriteBatch rows;       // versions, and the intents on them: WriteBatch::IsLoad
  size_t row_count = 0;  // versions among them; not 0
  std::string first_key;  // of the versions
};

// Takes a load out of the batch, which keeps what is in other families: a transaction's record. None, and the batch as it
// was, if it does anything to kMvcc and kLock but put keys in ascending order, each once in a family, or puts no version.
std::optional<Load> TakeLoad(WriteBatch& batch);

}  // namespace orrery::storage
