#include "sql/catalog/ddl/composite_users.h"

#include <algorithm>

#include "sql/catalog/writers/dependency_locks.h"

namespace orrery::sql {

std::set<Oid> CompositesInKeys(const TableDescriptor& table) {
  std::set<Oid> composites;
  const auto add = [&](const IndexPart& part) {
    const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
    for (const Oid type : TypesWithin(column == table.columns.end() ? part.type : column->type))
      if (RepresentedAs(type) == oid::kRecord) composites.insert(type);
  };
  for (const KeyColumn& key : table.primary_key) add({.column_id = key.column_id});
  for (const IndexDescriptor& index : table.indexes) std::ranges::for_each(index.parts, add);
  return composites;
}

StatusOr<std::vector<TablePtr>> TablesKeyedBy(const DdlContext& ddl, const TypeDescriptor& type) {
  RETURN_IF_ERROR(DependencyLocks(ddl).Exclude(type.id));
  // A restored database may share the type.
  ASSIGN_OR_RETURN(std::vector<TablePtr> tables, ddl.lookup.LatestTables(ddl.context));
  std::erase_if(tables, [&](const TablePtr& table) {
    return !CompositesInKeys(table->descriptor).contains(Oid(type.id.value()));
  });
  return tables;
}

Status KeyUsesType(const Table& table, const TypeDescriptor& type) {
  return Status(Code::kUnimplemented, "0A000",
                "cannot alter type \"" + type.name + "\" because an index of table \"" + table.name() + "\" uses it")
      .WithHint("Drop the index or key, alter the type, and create it again.");
}

Status CheckHasNoTypedTable(const DdlContext& ddl, const TypeDescriptor& type, bool cascade) {
  RETURN_IF_ERROR(DependencyLocks(ddl).Exclude(type.id));
  ASSIGN_OR_RETURN(const std::vector<TablePtr> tables, ddl.lookup.LatestTables(ddl.context));
  const auto is_typed = [&](const TablePtr& table) { return table->descriptor.of_type == type.id.value(); };
  if (std::ranges::none_of(tables, is_typed)) return OkStatus();
  const Status refusal =
      cascade ? UnsupportedError("ALTER TYPE with CASCADE to a typed table of another database or session")
              : Status(Code::kFailedPrecondition, "2BP01",
                       "cannot alter type \"" + type.name + "\" because it is the type of a typed table");
  return cascade ? refusal : refusal.WithHint("Use ALTER ... CASCADE to alter the typed tables too.");
}

}  // namespace orrery::sql
