// Many writes of one transaction, by ascending key: one walk over the locks and versions of their span in the place
// of a look at each key.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/storage/engine/deleted_runs.h"
#include "orrery/storage/mvcc.h"

namespace orrery::storage {

struct MvccManyWrite {
  std::string_view key;
  std::optional<std::string_view> value;  // none: deletes the key
  Timestamp read_ts;                      // as MvccPut's
  LockStrength strength = LockStrength::kIntent;
};

// Leaves intents as MvccPut and MvccDelete of one key after the other would, all under the transaction's present
// sequence number. Ends before the first write that needs a look of its own, as there is a lock on its key or a
// newer version; answers how many are done. Preconditions: keys ascend strictly; `options` has a transaction, and
// mode kIntent. Long runs of adjacent keys that it deletes are appended to `deleted`, if that is given.
StatusOr<size_t> MvccWriteMany(OverlayBatch& batch, std::span<const MvccManyWrite> writes,
                               const MvccWriteOptions& options, std::vector<PendingRun>* deleted = nullptr);

}  // namespace orrery::storage
