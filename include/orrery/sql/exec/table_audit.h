// The audit of a table's indexes: whether each has exactly the entries that the table's rows say
// (docs/design/indexes.md, "Audit").
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status_or.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

struct IndexFault {
  std::string index;
  std::string key;    // of the row: "Key (id)=(1)"; of an entry without a row, its own
  std::string fault;  // "entry is missing", …
};

// All that is committed, as of one timestamp; at most `faults_max` are told. `plan`: as a table job's from the table to
// itself (Binder::BindJob), for the expressions of its indexes. The table's descriptor stays as it is meanwhile.
StatusOr<std::vector<IndexFault>> FindIndexFaults(const runtime::Context& context, kv::Database& database,
                                                  const PhysicalPlan& plan, EvalContext& eval, size_t faults_max);

// The same for one page of an index or of the rows, which the caller has read in `txn` without its large values.
struct AuditedPage {
  uint32_t index = 0;  // in Table::indexes
  kv::Batch& read;     // a single scan
};
StatusOr<std::vector<IndexFault>> FindIndexFaultsInPage(const runtime::Context& context, kv::Txn& txn,
                                                        const PhysicalPlan& plan, EvalContext& eval, AuditedPage page);

}  // namespace orrery::sql
