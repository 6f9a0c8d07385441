// DatabaseDdl runs CREATE, ALTER and DROP DATABASE. An instance serves one command, in one task.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "orrery/sql/parser/parsed_names.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class DatabaseDdl {
 public:
  // `statement` must outlive the object.
  DatabaseDdl(const DdlContext& ddl, const NameStatement& statement) : ddl_(ddl), statement_(statement) {}

  Status Run(const CreateDatabase& command);
  Status Run(const AlterDatabase& command);
  Status Run(const RenameDatabase& command);
  Status Run(const DropDatabase& command);

 private:
  // 55006 while other sessions use the database.
  Status CheckUnused(const DatabaseDescriptor& database, NameStatement::Others others);
  Status ReadOptions(const Access& access, const std::vector<ParsedOption>& options, DatabaseDescriptor& database,
                     std::string* template_name);
  StatusOr<const DatabaseDescriptor*> FindDatabaseToDrop(const Access& access, const std::string& name) const;
  // To a database that shares them (shared_types.h).
  Status HandOverTypes(DescriptorId dropped, const std::vector<TablePtr>& relations, CatalogSet& changes);
  Status RemoveAll(const std::vector<TablePtr>& relations);

  const DdlContext ddl_;
  const NameStatement& statement_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
