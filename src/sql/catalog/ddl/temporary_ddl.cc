#include "sql/catalog/ddl/temporary_ddl.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "sql/catalog/ddl/dependents.h"
#include "sql/catalog/ddl/foreign_key_ddl.h"
#include "sql/catalog/ddl/sequence_ddl.h"
#include "sql/catalog/partitions/hierarchy_ddl.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

// Tables first: their sequences may be asked by them alone.
Status TemporaryDdl::DropTemporaries(const std::vector<DescriptorId>& relations) {
  std::vector<TablePtr> found;
  for (const DescriptorId id : relations) {
    ASSIGN_OR_RETURN(TablePtr table, ddl_.lookup.LoadById(ddl_.context, id));
    if (!table) continue;
    ASSIGN_OR_RETURN(std::vector<TablePtr> family, LoadDescendants(ddl_, table));
    family.push_back(std::move(table));
    for (TablePtr& member : family)
      if (std::ranges::count(found, member->id(), &Table::id) == 0) found.push_back(std::move(member));
  }
  RETURN_IF_ERROR(HierarchyDdl(ddl_).UnlinkDropped(found));
  RETURN_IF_ERROR(ForeignKeyDdl(ddl_).DetachTables(found));
  std::stable_partition(found.begin(), found.end(), [](const TablePtr& table) { return !table->is_sequence(); });
  for (const TablePtr& table : found) {
    ASSIGN_OR_RETURN(const TablePtr present, ddl_.lookup.LoadById(ddl_.context, table->id()));
    if (!present) continue;
    const std::vector<TablePtr> going{present};
    ASSIGN_OR_RETURN(const std::vector<TablePtr> owned, SequenceDdl(ddl_).Owned(going));
    Dependents dependents(ddl_, true);
    RETURN_IF_ERROR(present->is_sequence() ? dependents.AddOfSequences(going) : dependents.AddOfRelations(going));
    RETURN_IF_ERROR(dependents.AddOfSequences(owned));
    DdlResult untold;
    RETURN_IF_ERROR(dependents.Drop("", untold));
    ASSIGN_OR_RETURN(const TablePtr left,
                     ddl_.lookup.LoadById(ddl_.context, present->id()));  // as its dependents have left it
    RETURN_IF_ERROR(writer_.Drop(left));
    RETURN_IF_ERROR(SequenceDdl(ddl_).DropSequences(owned));
  }
  return OkStatus();
}

Status TemporaryDdl::EmptyTemporaries(const std::vector<DescriptorId>& tables) {
  for (const DescriptorId id : tables) {
    ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, id));
    if (!table) continue;
    TableDescriptor descriptor = table->descriptor;
    ASSIGN_OR_RETURN(descriptor.storage, ddl_.scope.NewId(ddl_.context));
    RETURN_IF_ERROR(writer_.Replace(table, std::move(descriptor), RowStorage::kEmpty).status());
  }
  return OkStatus();
}

}  // namespace orrery::sql
