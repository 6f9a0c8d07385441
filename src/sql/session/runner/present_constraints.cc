#include "sql/session/runner/present_constraints.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>

#include "orrery/sql/catalog/partitions.h"

namespace orrery::sql {
namespace {

Status CheckKeyTypesRemain(const Table& before, const Table& now, std::span<const uint32_t> column_ids) {
  for (const uint32_t id : column_ids) {
    const int ordinal = now.OrdinalOfId(id);
    if (ordinal >= 0 && now.columns()[size_t(ordinal)].type == before.columns()[size_t(before.OrdinalOfId(id))].type)
      continue;
    return {Code::kFailedPrecondition, "55006",
            "cannot change a key of table \"" + now.name() + "\" because it has pending trigger events"};
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::optional<ForeignKeyUse>> FindPresentUse(const runtime::Context& context, CatalogTxn& catalog,
                                                      const ForeignKeyWork& work) {
  using Found = std::optional<ForeignKeyUse>;
  ForeignKeyUse use = work.use;
  if (use.exclusion) return Found(use);  // its rule has no names, and is bound to the columns of that version
  ASSIGN_OR_RETURN(const TableUse child, catalog.FindTableById(context, use.child->id()));
  ASSIGN_OR_RETURN(const TableUse parent, catalog.FindTableById(context, use.parent->id()));
  if (!child.table || !parent.table) return Found();
  use.child = child.table;
  use.parent = parent.table;
  if (work.kind == ForeignKeyWork::Kind::kKeyWritten) {
    const auto& indexes = use.child->indexes;
    const auto is_it = [&](const Table::Index& index) { return index.descriptor.id == work.unique_key().id; };
    use.foreign_key = uint32_t(std::ranges::find_if(indexes, is_it) - indexes.begin());
    if (use.foreign_key == indexes.size()) return Found();
    RETURN_IF_ERROR(CheckKeyTypesRemain(*work.use.child, *use.child, ColumnsOfKey(work.use)));
    return Found(use);
  }
  const auto& keys = use.child->descriptor.foreign_keys;
  use.foreign_key = uint32_t(std::ranges::find(keys, work.key().id, &ForeignKeyDescriptor::id) - keys.begin());
  if (use.foreign_key == keys.size()) return Found();
  RETURN_IF_ERROR(CheckKeyTypesRemain(*work.use.child, *use.child, work.key().columns));
  RETURN_IF_ERROR(CheckKeyTypesRemain(*work.use.parent, *use.parent, work.key().parent_columns));
  if (use.parent_partitions && use.parent->descriptor.version != work.use.parent->descriptor.version)
    use.parent_partitions = std::make_shared<PartitionMap>(use.parent->descriptor);
  return Found(use);
}

}  // namespace orrery::sql
