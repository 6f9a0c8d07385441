// SchemaDdl runs CREATE, ALTER and DROP SCHEMA, and SET SCHEMA on relations. An instance serves one command, in one
// task.
#pragma once

#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

struct CreateSchema;
struct DropSchemas;
struct MoveToSchema;
struct RenameSchema;

class SchemaDdl {
 public:
  explicit SchemaDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const CreateSchema& command);
  Status Run(const DropSchemas& command);
  Status Run(const RenameSchema& command);
  Status Run(const MoveToSchema& command);

 private:
  // 42501 unless the current role may create schemas in the current database.
  Status CheckMayCreate(const Access& access) const;
  Status Move(const TablePtr& relation, DescriptorId schema, std::string_view schema_name);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
