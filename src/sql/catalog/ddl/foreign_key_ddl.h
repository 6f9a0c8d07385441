// ForeignKeyDdl adds, alters and drops foreign keys. The referencing table's descriptor has the key and the referenced
// table's has a back reference; both change in one transaction, with both tables locked out. An instance serves one
// command, in one task.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/foreign_key_commands.h"
#include "orrery/sql/catalog/ddl/sequence_ddl.h"
#include "orrery/sql/catalog/descriptor.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class ForeignKeyDdl {
 public:
  explicit ForeignKeyDdl(const DdlContext& ddl) : ddl_(ddl) {}

  // `key_id`, if not null, receives the id of the new key.
  Status AddForeignKey(const AddForeignKeyCommand& command, const std::string& schema, TableDescriptor& child,
                       DescriptorId* key_id);
  Status Apply(Alteration& a, const AddForeignKeyCommand& action);
  // False if the table has no foreign key of that name.
  StatusOr<bool> DropForeignKey(Alteration& a, const std::string& name);
  bool ValidateForeignKey(Alteration& a, const std::string& name);
  Status Apply(Alteration& a, const AlterConstraintCommand& action);
  Status CheckKeysOfType(Alteration& a, const ColumnDescriptor& column, bool values_change);
  Status MoveReferences(TableDescriptor& parent, DescriptorId from_index);
  StatusOr<std::vector<TablePtr>> TablesToTruncate(const TruncateTablesCommand& command);

 private:
  Status RemoveForeignKey(TableDescriptor& child, size_t position);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
