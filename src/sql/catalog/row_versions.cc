#include "orrery/sql/catalog/row_versions.h"

#include <utility>

namespace orrery::sql {

TablePtr WithRowVersions(const Table& table) {
  TableDescriptor wide = table.descriptor;
  const TupleColumn column{kRowVersionColumn, oid::kXid};
  const Datum original = Datum::Int(uint32_t(wide.storage.value()));
  wide.columns.push_back({.id = column.id, .name = "xmin", .type = column.type, .hidden = true});
  AppendTuple(wide.columns.back().missing.emplace(), {&column, 1}, {&original, 1});
  wide.next_column_id = column.id + 1;
  return MakeTable(std::move(wide), table.schema_name);
}

}  // namespace orrery::sql
