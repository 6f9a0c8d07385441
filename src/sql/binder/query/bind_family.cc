// Tables with partitions or inheritance children, as statements read them.
#include <set>

#include "orrery/sql/catalog/row_versions.h"
#include "orrery/sql/catalog/table_collations.h"
#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/parser/parser.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {
namespace {

// Lets a transaction pin all of them in one step.
void GroupLeases(std::span<TableUse> uses) {
  if (uses.empty()) return;
  const auto group = std::make_shared<LeaseGroup>();
  group->last_loaded = uses[0].table;
  for (const TableUse& use : uses) {
    if (!use.lease || use.table->descriptor.temporary) return;
    group->leases.push_back(use.lease);
    if (use.table->descriptor.rows_since > group->last_loaded->descriptor.rows_since) group->last_loaded = use.table;
  }
  uses[0].group = group;
}

}  // namespace

TablePtr CatalogResolver::WithSystemColumns(const TablePtr& table) {
  if (context_.row_versions() != RowVersions::kIncluded || table->is_view() || table->virtual_table) return table;
  return table->OrdinalOfId(kRowVersionColumn) < 0 ? WithRowVersions(*table) : table;
}

StatusOr<TablePtr> CatalogResolver::WithDescendants(const TablePtr& table, TableLockMode mode) {
  const bool has_family = table->descriptor.is_partitioned() || !table->descriptor.children.empty();
  if (!has_family || table->family || context_.mode().keeps) return WithSystemColumns(table);
  TablePtr& family = families_[{table->id(), mode}];
  if (family) return family;
  const size_t first_use = context_.uses().size();
  std::vector<TablePtr> members;
  std::set<DescriptorId> seen;
  // As in PostgreSQL, partitions are read depth first and inheritance children breadth first.
  for (std::vector<TablePtr> pending{table}; !pending.empty();) {
    const TablePtr next = members.emplace_back(WithSystemColumns(pending.back()));
    pending.pop_back();
    const auto place = ptrdiff_t(next->descriptor.is_partitioned() ? pending.size() : 0);
    for (const ChildTable& child : next->descriptor.children) {
      if (!seen.insert(child.id).second) continue;
      ASSIGN_OR_RETURN(const TableUse use,
                       context_.options().catalog.OpenTableById(context_.runtime_context(), child.id, mode));
      if (!use.table)
        return Status(Code::kAborted, "40001", "a child of table \"" + next->name() + "\" was dropped concurrently");
      RETURN_IF_ERROR(CheckKeyCollations(use.table->descriptor));
      context_.uses().push_back(use);
      pending.insert(pending.begin() + place, use.table);
    }
  }
  GroupLeases(std::span(context_.uses()).subspan(first_use));
  return family = MakeFamilyTable(members);
}

StatusOr<std::vector<ExprPtr>> TableBinder::PartitionKey(const Table& partitioned, const Table& table,
                                                         std::span<const ColumnId> row) {
  std::vector<ExprPtr> key;
  for (const IndexPart& part : partitioned.descriptor.partition_key) {
    ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(SqlOfPart(partitioned.descriptor, part)));
    ASSIGN_OR_RETURN(key.emplace_back(),
                     expressions_.Bind(*parsed, StoredScope(table, row, "partition key expressions")));
  }
  return key;
}

Status TableBinder::AddMembers(Relation& scan, std::span<const ColumnId> row) {
  std::vector<RelationPtr> members;
  for (const TableFamily::Member& member : scan.table->family->members) {
    Relation& own = *members.emplace_back(std::make_shared<Relation>());
    own.kind = Relation::Kind::kScan;
    own.table = member.table;
    own.alias = scan.alias;
    own.columns = member.Own(scan.columns);
    while (own.ordinals.size() < own.columns.size()) own.ordinals.push_back(uint32_t(own.ordinals.size()));
    if (StatisticsBook* const book = context_.options().statistics)
      own.statistics = book->Estimate(context_.runtime_context(), member.table->id());
    ASSIGN_OR_RETURN(own.index_exprs, IndexExpressions(*member.table, member.Own(row)));
    ASSIGN_OR_RETURN(own.exprs, PartitionKey(*member.table, *scan.table, row));
  }
  scan.members = std::make_shared<const std::vector<RelationPtr>>(std::move(members));
  return OkStatus();
}

}  // namespace orrery::sql
