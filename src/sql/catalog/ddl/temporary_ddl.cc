#include "sql/catalog/ddl/temporary_ddl.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "sql/catalog/dependencies/drop_objects.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

Status TemporaryDdl::DropTemporaries(const std::vector<DescriptorId>& relations) {
  DropRequest request{.cascade = true};
  for (const DescriptorId id : relations) {
    ASSIGN_OR_RETURN(const TablePtr relation, ddl_.lookup.LoadById(ddl_.context, id));
    if (relation) request.objects.emplace_back(ObjectClass::kRelation, id);
  }
  DdlResult unreported;
  RETURN_IF_ERROR(DropObjects(ddl_.WithResult(unreported), request));
  return unreported.jobs.empty() ? OkStatus() : UnsupportedError("dropping a temporary table that a primary key needs");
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
