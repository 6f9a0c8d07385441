// SchemaLocks keeps objects from being left in a dropped schema. A transaction that creates an object holds a shared
// lock on the schema's record until it ends, and DROP SCHEMA locks the record exclusively before it lists the contents.
// An instance serves one command, in one task.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "sql/catalog/ddl/ddl_context.h"

namespace orrery::sql {

class SchemaLocks {
 public:
  explicit SchemaLocks(const DdlContext& ddl) : ddl_(ddl) {}

  // Chooses the schema of a new object and holds it. 3F000, 42501.
  StatusOr<std::string> SchemaForCreation(std::string_view schema);
  // Takes the shared lock. If the schema was dropped or renamed meanwhile, the statement starts again (T50).
  Status HoldSchema(DescriptorId id);
  // Takes the exclusive locks. 3F000 if a schema was dropped meanwhile.
  Status LockSchemas(const std::vector<const SchemaDescriptor*>& schemas);

 private:
  StatusOr<std::string> TemporaryForCreation();

  const DdlContext ddl_;
};

}  // namespace orrery::sql
