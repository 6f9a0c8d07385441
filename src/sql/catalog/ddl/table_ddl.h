// TableDdl runs CREATE TABLE, DROP TABLE and TRUNCATE, and renames relations, columns and constraints. An instance
// serves one command, in one task.
#pragma once

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class TableDdl {
 public:
  explicit TableDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const CreateTableCommand& command);
  Status Run(const DropTablesCommand& command);
  Status Run(const TruncateTablesCommand& command);
  Status Run(const RenameCommand& command);

 private:
  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
