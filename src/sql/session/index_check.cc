#include "orrery/sql/session/index_check.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/exec/foreign_key_audit.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/table_audit.h"
#include "orrery/sql/exec/worker_guard.h"
#include "orrery/sql/types/routine_caller.h"
#include "sql/session/index_plan.h"

namespace orrery::sql {

Status CheckIndexes(const runtime::Context& context, kv::Database& database, const FunctionCatalog& functions,
                    const TimeZoneDatabase* time_zones, CatalogTxn& catalog, const TablePtr& table,
                    ComputedEntries computed) {
  if (table->indexes.size() < 2) return OkStatus();
  WorkerGuard guard(context);
  EvalContext eval;
  eval.format.time_zones = time_zones;
  const StatusOr<IndexPlan> job = PlanIndexes(context, functions, eval.format, catalog, table);
  // An older release has broken one of the table's expressions, by changing a composite type. Entries cannot be
  // computed to compare with, and that must not block a restore.
  for (const std::string_view broken : {"42703", "42846", "42883", "42804", "22P02"})
    if (!job.ok() && job.status().sqlstate() == broken) return OkStatus();
  RETURN_IF_ERROR(job.status());
  eval.format.dialect = job->dialect;
  auto found = FindIndexFaults(context, database, *job->plan, eval, 1);
  const auto is_stale = [&](const IndexDescriptor& index) {
    return computed == ComputedEntries::kRecompute && index.name == found->front().index && HasComputedEntries(index);
  };
  if (found.ok() && !found->empty() && std::ranges::any_of(table->descriptor.indexes, is_stale)) {
    const Status recomputed = RecomputeEntries(context, database, *job->plan, eval);
    found = recomputed.ok() ? FindIndexFaults(context, database, *job->plan, eval, 1) : recomputed;
  }
  if (found.status().sqlstate() == kNoRoutineCaller) return OkStatus();  // only orrery.index_faults can check these
  ASSIGN_OR_RETURN(const std::vector<IndexFault> faults, std::move(found));
  if (faults.empty()) return OkStatus();
  const IndexFault& fault = faults.front();
  return DataLossError("index " + fault.index + " of table " + table->schema_name + "." + table->name() + ": " +
                       fault.key + ": " + fault.fault);
}

Status CheckForeignKeys(const runtime::Context& context, kv::Database& database, CatalogReader& catalog,
                        const TablePtr& table) {
  WorkerGuard guard(context);
  EvalContext eval;
  const auto open_partition = [&](DescriptorId id) -> StatusOr<TablePtr> {
    ASSIGN_OR_RETURN(const TableUse partition, catalog.FindTableById(context, id));
    if (!partition.table) return DataLossError("partition " + ToString(id) + " of a referenced table is missing");
    return partition.table;
  };
  const std::vector<ForeignKeyDescriptor>& keys = table->descriptor.foreign_keys;
  for (uint32_t i = 0; i < keys.size(); ++i) {
    if (keys[i].not_valid) continue;
    ForeignKeyUse use{.child = table, .parent = table, .foreign_key = i};
    if (keys[i].parent != table->id()) {
      ASSIGN_OR_RETURN(const TableUse parent, catalog.FindTableById(context, keys[i].parent));
      if (!parent.table) return DataLossError("the table that foreign key " + keys[i].name + " refers to is missing");
      use.parent = parent.table;
    }
    if (use.parent->descriptor.is_partitioned())
      use.parent_partitions = std::make_shared<PartitionMap>(use.parent->descriptor);
    if (HaveLikeKeyTypes(use)) RETURN_IF_ERROR(FindOrphan(context, database, use, eval, open_partition));
  }
  return OkStatus();
}

}  // namespace orrery::sql
