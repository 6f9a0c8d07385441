// pg_current_xact_id(), pg_xact_status(), their txid_ forms, and age(xid).
#pragma once

#include "sql/types/evaluators.h"

namespace orrery::sql {

void RegisterTransactionIdFunctions(EvaluatorTable& table);
void RegisterSnapshotFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
