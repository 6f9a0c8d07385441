// IndexDdl creates, names, alters, rebuilds and drops indexes, which are part of their table's descriptor. An instance
// serves one command, in one task.
#pragma once

#include <string_view>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class IndexDdl {
 public:
  explicit IndexDdl(const DdlContext& ddl) : ddl_(ddl) {}

  // Chooses a name if the index has none. 42P07 if its name is taken.
  Status NameIndex(std::string_view schema, const TableDescriptor& table, IndexDescriptor& index);
  Status Apply(Alteration& a, const AddIndexCommand& action);
  Status Apply(Alteration& a, const AddConstraintUsingIndexCommand& action);
  Status Run(const DropIndexesCommand& command);
  Status Run(const AlterIndexCommand& command);
  Status Run(const ReindexCommand& command);

 private:
  // Precondition: its name is free.
  Status AddIndex(Alteration& a, IndexDescriptor index);
  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
