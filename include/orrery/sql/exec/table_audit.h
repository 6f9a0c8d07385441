// The audit of a table's indexes: whether each has exactly the entries that the table's rows say
// (docs/design/indexes.md, "Audit").
#pragma once

#include <optional>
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

// A release that corrects the result of an expression makes entries of older releases stale. kRecompute rewrites the
// faulty entries of expression and partial indexes, and ignores other indexes. Its transaction must be SERIALIZABLE.
// An entry whose unique key a stale one occupies needs a second pass.
enum class ComputedEntries : uint8_t { kCheck, kRecompute };

// All that is committed, as of one timestamp; at most `faults_max` are told. `plan`: as a table job's from the table to
// itself (Binder::BindJob), for the expressions of its indexes. The table's descriptor stays as it is meanwhile.
StatusOr<std::vector<IndexFault>> FindIndexFaults(const runtime::Context& context, kv::Database& database,
                                                  const PhysicalPlan& plan, EvalContext& eval, size_t faults_max);
// The same for one index, by its position in Table::indexes. For position 0, it checks that all rows can be read.
StatusOr<std::optional<IndexFault>> FindFaultOfIndex(const runtime::Context& context, kv::Database& database,
                                                     const PhysicalPlan& plan, EvalContext& eval, uint32_t index);

// The same for one page of an index or of the rows, which the caller has read in `txn` without its large values.
struct AuditedPage {
  uint32_t index = 0;  // in Table::indexes
  kv::Batch& read;     // a single scan
  ComputedEntries computed = ComputedEntries::kCheck;
};
StatusOr<std::vector<IndexFault>> FindIndexFaultsInPage(const runtime::Context& context, kv::Txn& txn,
                                                        const PhysicalPlan& plan, EvalContext& eval, AuditedPage page);

// One pass of ComputedEntries::kRecompute over a table that is not public yet, in a transaction for each page.
Status RecomputeEntries(const runtime::Context& context, kv::Database& database, const PhysicalPlan& plan,
                        EvalContext& eval);
bool HasComputedEntries(const IndexDescriptor& index);

}  // namespace orrery::sql
