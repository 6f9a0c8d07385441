// PastTxn: a transaction that reads as of a moment of the past (TxnOptions::read_at). It has no record, no locks and no
// uncertainty: each batch is a read at that timestamp, and whoever might still commit below it is moved above it (T6,
// T7). Reads below the collected versions are refused by the ranges (T25).
#pragma once

#include <memory>

#include "kv/client/open_snapshots.h"
#include "orrery/kv/client/cold_rows.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {

// The collaborators must outlive it. It is listed in `snapshots` if it has an owner.
std::unique_ptr<Txn> NewPastTxn(DistSender& sender, HybridClock& clock, ColdRows* cold, OpenSnapshots& snapshots,
                                const TxnOptions& options);

}  // namespace orrery::kv
