#include "sql/catalog/partitions/partition_rows.h"

#include "absl/strings/str_join.h"
#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/operator_classes.h"

namespace orrery::sql {
namespace {

void InheritsRows(const CatalogView& view, std::vector<Row>& rows) {
  const auto add = [&](DescriptorId child, DescriptorId parent, int number) {
    rows.push_back(MakeRow(Datum::Int(int64_t(child.value())), Datum::Int(int64_t(parent.value())), Datum::Int(number),
                           Datum::Bool(false)));
  };
  for (const TablePtr& table : view.tables) {
    int number = 0;
    for (const DescriptorId parent : table->descriptor.parents) add(table->id(), parent, ++number);
    for (const Table::Index& index : ShownIndexes(*table))
      if (index.descriptor.marks.parent) add(index.descriptor.id, index.descriptor.marks.parent, 1);
  }
}

void PartitionedTableRows(const CatalogView& view, std::vector<Row>& rows) {
  for (const TablePtr& table : view.tables) {
    const TableDescriptor& d = table->descriptor;
    if (!d.is_partitioned()) continue;
    std::vector<int64_t> columns;
    std::vector<int64_t> classes;
    std::vector<int64_t> collations;
    std::vector<std::string> expressions;
    for (const IndexPart& part : d.partition_key) {
      const Type type = TypeOfPart(d, part);
      const TypeInfo* const info = FindType(type.oid);
      columns.push_back(part.column_id);
      constexpr Oid kBtreeMethod = 403;
      classes.push_back(FindOperatorClass(kBtreeMethod, part.operator_class, type.oid));
      const Oid collation = part.collation != 0 ? part.collation : type.collation;
      collations.push_back(collation == 0 && info != nullptr && info->has_collation ? kDefaultCollation : collation);
      if (part.column_id == 0) expressions.push_back(part.expression_sql);
    }
    const bool has_default = !d.children.empty() && d.children.back().bound.is_default;
    rows.push_back(
        MakeRow(Datum::Int(TableOid(*table)), Char(" rlh"[size_t(d.strategy)]), Datum::Int(int64_t(columns.size())),
                Datum::Int(has_default ? int64_t(d.children.back().id.value()) : 0), MakeVector(oid::kInt2, columns),
                MakeVector(oid::kOid, classes), MakeVector(oid::kOid, collations),
                expressions.empty() ? Datum() : Text(absl::StrJoin(expressions, ", "))));
  }
}

constexpr FindingColumn kByInheritor[] = {{"inhrelid"}};
constexpr FindingColumn kByPartitioned[] = {{"partrelid"}};
constexpr RowMaker kPartitionMakers[] = {
    {"pg_catalog.pg_inherits", kTables, &InheritsRows, kByInheritor},
    {"pg_catalog.pg_partitioned_table", kTables, &PartitionedTableRows, kByPartitioned},
};

// The parent of a partition and its link to it; both null for another table.
std::pair<const Table*, const ChildTable*> LinkToPartition(const Relations& relations, const Table& table) {
  const Table* const parent =
      table.descriptor.is_partition ? relations.FindTable(table.descriptor.parents[0]) : nullptr;
  return {parent, parent != nullptr ? FindChild(parent->descriptor, table.id()) : nullptr};
}

}  // namespace

std::span<const RowMaker> PartitionRowMakers() { return kPartitionMakers; }

std::vector<TablePtr> ParentsAmong(const Relations& relations, const Table& table) {
  std::vector<TablePtr> out;
  for (const DescriptorId id : table.descriptor.parents)
    if (const RelationEntry* const parent = relations.Find(Oid(id.value()))) out.push_back(parent->table);
  return out;
}

void ShowHierarchy(const Relations& relations, const Table& table, const IndexDescriptor* index, Row& row) {
  enum Column : uint8_t { kMethod = 6, kFile = 7, kKind = 16, kHasSubclass = 21, kIsPartition = 26, kBound = 32 };
  const TableDescriptor& d = table.descriptor;
  if (d.is_partitioned()) {
    row[kKind] = Char(index != nullptr ? 'I' : 'p');
    row[kFile] = Datum::Int(0);
    if (index == nullptr) row[kMethod] = Datum::Int(0);
  }
  row[kHasSubclass] = Datum::Bool(!d.children.empty() && (index == nullptr || d.is_partitioned()));
  row[kIsPartition] = Datum::Bool(index != nullptr ? bool(index->marks.parent) : d.is_partition);
  const auto [parent, link] = LinkToPartition(relations, table);
  if (link != nullptr && index == nullptr) row[kBound] = Text(BoundText(parent->descriptor, link->bound));
}

std::optional<std::string> PartitionKeyText(const Table& table, const DefinitionNames& names) {
  constexpr const char* kStrategies[] = {"", "RANGE (", "LIST (", "HASH ("};
  if (!table.descriptor.is_partitioned()) return std::nullopt;
  std::vector<std::string> parts;
  parts.reserve(table.descriptor.partition_key.size());
  for (const IndexPart& part : table.descriptor.partition_key) parts.push_back(PartitionKeyColumn(table, part, names));
  return kStrategies[size_t(table.descriptor.strategy)] + absl::StrJoin(parts, ", ") + ")";
}

std::optional<std::string> PartitionConditionText(const Table& table, const DefinitionNames& names) {
  std::vector<std::string> all;
  for (auto link = LinkToPartition(names.relations(), table); link.second != nullptr;
       link = LinkToPartition(names.relations(), *link.first)) {
    const std::vector<std::string> own = BoundConditions(link.first->descriptor, link.second->bound);
    all.insert(all.begin(), own.begin(), own.end());
  }
  return all.empty() ? std::nullopt : std::optional(names.Apply(Conjunction(all)));
}

CatalogInfo::PartitionLinks PartitionLinksOf(const Relations& relations, const RelationEntry& relation) {
  const TableDescriptor& d = relation.table->descriptor;
  CatalogInfo::PartitionLinks out{.is_partitioned = d.is_partitioned()};
  if (d.is_partition)
    out.parent = Oid((relation.index != nullptr ? relation.index->marks.parent : d.parents[0]).value());
  for (const ChildTable& link : d.children) {
    const Table* const child = relations.FindTable(link.id);
    if (child == nullptr || !d.is_partitioned()) continue;
    if (relation.index == nullptr) out.children.push_back(TableOid(*child));
    for (const Table::Index& index : child->indexes)
      if (relation.index != nullptr && index.descriptor.marks.parent == relation.index->id)
        out.children.push_back(Oid(index.descriptor.id.value()));
  }
  std::ranges::sort(out.children);
  return out;
}

}  // namespace orrery::sql
