#include "sql/session/online/centroids.h"

#include <algorithm>

#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/online_ddl.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/exec/seeded_paths.h"
#include "orrery/sql/exec/vector_training.h"
#include "orrery/sql/optimizer/optimizer.h"
#include "sql/session/runner/restricted_operation.h"

namespace orrery::sql {

Status ChooseCentroids(const OnlineParts& parts, const Table& table, DescriptorId storage, IndexDescriptor& index) {
  if (!MetricOf(index)) return OkStatus();
  TableDescriptor descriptor = table.descriptor;
  descriptor.indexes = {index};
  const TablePtr indexed = MakeTable(descriptor, table.schema_name);
  descriptor.storage = storage;
  const TablePtr target = MakeTable(std::move(descriptor), table.schema_name);
  const RestrictedOperation as_owner(parts.state, parts.transaction, *parts.roles.known(), OwnerOf(table.descriptor));
  ASSIGN_OR_RETURN(
      const BoundStatement bound,
      parts.compiler.NewBinder(BindAs::kServer).BindJob(parts.state.context, {.from = indexed, .to = indexed}));
  ASSIGN_OR_RETURN(const PhysicalPlanPtr plan, Optimize(bound, {.functions = parts.catalog.Functions()}));
  MemoryAccount memory = parts.state.NewStatementMemory();
  ExecEnv env = parts.runner.MakeEnv({}, parts.transaction.txn.get(), memory);
  // R17: all regions store the descriptor.
  const bool has_rows =
      parts.state.IsActive(kCentroidRows) &&
      (kv::ResidenceOf(storage) || !SeedChooses(parts.state.workspace.settings.seed, SeededChoice::kFlatCentroids));
  ASSIGN_OR_RETURN(index.centroids, TrainVectorIndex(parts.state.context, *plan, env, target->indexes.back(),
                                                     has_rows ? CentroidPlace::kRows : CentroidPlace::kDescriptor));
  return OkStatus();
}

Status ChooseCentroids(const OnlineParts& parts, TableJob& job) {
  const auto is_filled = [&](const IndexDescriptor& index) {
    return MetricOf(index) && (job.from->descriptor.storage != job.to->descriptor.storage ||
                               std::ranges::count(job.indexes, index.id) > 0);
  };
  OnlineDdl* const ddl = parts.catalog.Get().online();
  if (ddl == nullptr || std::ranges::none_of(job.to->descriptor.indexes, is_filled)) return OkStatus();
  const auto edit = [&](const Table&, TableDescriptor& after) -> Status {
    for (IndexDescriptor& index : after.indexes)
      if (is_filled(index)) RETURN_IF_ERROR(ChooseCentroids(parts, *job.from, after.storage, index));
    return OkStatus();
  };
  ASSIGN_OR_RETURN(job.to, ddl->Change(parts.state.context, job.to->id(), TableLockMode::kShare, edit));
  return OkStatus();
}

Status KeepCentroids(const OnlineParts& parts, size_t first_change) {
  for (const auto& [before, after] : parts.catalog.Get().ChangesSince(first_change)) {
    if (!before || !after || before->descriptor.storage == after->descriptor.storage) continue;
    RETURN_IF_ERROR(CopyCentroids(parts.state.context, parts.state.shared.services.database, *parts.transaction.txn,
                                  {*before, *after}));
  }
  return OkStatus();
}

}  // namespace orrery::sql
