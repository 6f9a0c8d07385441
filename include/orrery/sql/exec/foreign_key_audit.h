// The audit of a foreign key: whether each row of the child has its parent.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/optimizer/physical_plan.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::sql {

// 23503 names the first row without one. Of rows that are committed, or were written beside a transaction: nobody
// changes either table meanwhile. `open_table` returns the partitions of the parent. Keys that only a query could find
// in them are not checked. Precondition: HaveLikeKeyTypes(use); a partitioned parent has `use.parent_partitions`.
Status FindOrphan(const runtime::Context& context, kv::Database& database, const ForeignKeyUse& use, EvalContext& eval,
                  const TableOpener& open_table);

// For each key, whether a parent has it.
using ParentFinder = std::function<StatusOr<std::vector<bool>>(std::span<const ForeignKeyChange>)>;
// The same for one scan of children, which the caller has run in `txn`. The tables may be in use.
Status FindOrphanInPage(const runtime::Context& context, kv::Txn& txn, const ForeignKeyUse& use, EvalContext& eval,
                        kv::Batch& read, const ParentFinder& find);

// As FindParents, without locking them.
StatusOr<std::vector<bool>> ReadParents(const runtime::Context& context, kv::Txn& txn, const ForeignKeyUse& use,
                                        std::span<const ForeignKeyChange> changes);

}  // namespace orrery::sql
