// Makes cold indexes look like ordinary read-only keys that were all written with their anchor.
#pragma once

#include "orrery/kv/client/cold_rows.h"
#include "orrery/kv/client/database.h"
#include "orrery/kv/client/dist_sender.h"

namespace orrery::kv {

bool HasColdRequests(const Batch& batch);
// Txn::Run for such a batch. 55000 if it writes a cold key or locks one exclusively. Other locks are not needed.
Status RunWithColdRows(const runtime::Context& context, ColdRows& cold, Txn& txn, Batch& batch);
// ExportPart, with the contents of cold indexes in place of their anchors.
StatusOr<ExportedPart> ExportWithColdRows(const runtime::Context& context, ColdRows& cold, DistSender& sender,
                                          const Span& span, const ExportOptions& options);

}  // namespace orrery::kv
