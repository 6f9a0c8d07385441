#include "sql/session/index_spec.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "orrery/base/containment.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/exec/detached_indexes.h"
#include "orrery/sql/exec/index_runs.h"
#include "orrery/sql/optimizer/physical_changes.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/stored_objects.h"
#include "orrery/sql/types/text_search.h"

namespace orrery::sql {
namespace {

// The entries of a few rows of each piece, ascending within each index.
Status SampleEntries(const runtime::Context& context, const IndexWorkDeps& deps, const PhysicalPlan& plan,
                     const std::vector<jobs::SpanPiece>& pieces, std::vector<std::string>& keys) {
  constexpr uint64_t kSampledPageBytes = uint64_t{16} << 10;
  constexpr size_t kSampledPagesMax = 64;
  EvalContext eval;
  eval.format.time_zones = deps.time_zones;
  IndexRuns runs(plan, eval);
  for (size_t i = 0; i < pieces.size(); i += pieces.size() / kSampledPagesMax + 1)
    RETURN_IF_ERROR(runs.AddPage(context, deps.database, pieces[i].spans[0], kSampledPageBytes).status());
  return runs.Drain([&](const KvBlock& entries) {
    for (auto entry = entries.Begin(); entry.Next();) keys.emplace_back(entry.key());
    return OkStatus();
  });
}

}  // namespace

TableDescriptor WithOnlyIndexes(const Table& original, const std::vector<DescriptorId>& indexes) {
  TableDescriptor table = original.descriptor;
  std::erase_if(table.indexes, [&](const auto& index) { return std::ranges::count(indexes, index.id) == 0; });
  for (ColumnDescriptor& column : table.columns) {
    column.default_sql.reset();
    column.generated = Generated::kNever;
  }
  table.checks.clear();
  table.foreign_keys.clear();
  table.referenced_by.clear();
  table.policies.clear();
  table.triggers.clear();
  table.rules.clear();
  table.parents.clear();
  table.children.clear();
  table.is_partition = table.row_security = table.force_row_security = false;
  return table;
}

bool IsShareable(const IndexSpec& spec) {
  return !spec.table.indexes.empty() && !spec.table.temporary &&
         !IndexesNeedCatalog(*MakeTable(spec.table, spec.schema));
}

bool IsShareable(const IndexPlan& planned) {
  const auto& insert = planned.plan->root->As<PhysicalInsert>();
  return !IndexesNeedSession(*insert.table, insert.rules);
}

StatusOr<IndexPlan> PlanOnThisNode(const runtime::Context& context, const IndexWorkDeps& deps, const IndexSpec& spec) {
  FormatContext format;
  format.time_zones = deps.time_zones;
  const std::unique_ptr<CatalogTxn> catalog = deps.catalog.BeginTxn();
  catalog->SetDatabase(spec.database);
  IndexPlan planned;
  const Status status = ContainStatus([&]() -> Status {
    RETURN_IF_ERROR(catalog->FindAccess(context).status());  // registers the types of the table
    ASSIGN_OR_RETURN(planned,
                     PlanIndexes(context, deps.functions, format, *catalog, MakeTable(spec.table, spec.schema)));
    return OkStatus();
  });
  catalog->OnRolledBack();
  RETURN_IF_ERROR(status);
  return planned;
}

void SpreadIndexes(const runtime::Context& context, const jobs::SpanCoordinator& coordinator, const IndexWorkDeps& deps,
                   const PhysicalPlan& plan, const std::vector<jobs::SpanPiece>& pieces) {
  std::vector<std::string> sample;
  // The build itself reports what is wrong with a row.
  if (!ContainStatus([&] { return SampleEntries(context, deps, plan, pieces, sample); }).ok()) return;
  const size_t ranges = jobs::JoinByNode(pieces, 1).size();
  for (const Table::Index& index : std::span(plan.root->As<PhysicalInsert>().table->indexes).subspan(1)) {
    std::vector<std::string> own;
    std::ranges::copy_if(sample, std::back_inserter(own),
                         [&](const auto& key) { return key.starts_with(index.key_prefix); });
    if (own.size() < ranges) continue;
    std::vector<std::string> keys;
    for (size_t i = 1; i < ranges; ++i) keys.push_back(own[i * own.size() / ranges]);
    coordinator.Spread(context, {index.key_prefix, ordered::PrefixEnd(index.key_prefix)}, std::move(keys));
  }
}

}  // namespace orrery::sql
