// Stores the checkpoint of a schema change. The job's record is replicated in all regions, so the keys that a backfill
// of a strict table has reached go to a record in that table's residence (R17).
#pragma once

#include "orrery/jobs/job.h"
#include "sql/session/online/change_job.h"

namespace orrery::sql {

Status SaveChangeCheckpoint(const runtime::Context& context, kv::Txn& txn, jobs::Job& job, ChangeCheckpoint checkpoint);
// The checkpoint of the job's record as last loaded, with its keys.
StatusOr<ChangeCheckpoint> LoadChangeCheckpoint(const runtime::Context& context, kv::Database& database,
                                                const jobs::Job& job);

}  // namespace orrery::sql
