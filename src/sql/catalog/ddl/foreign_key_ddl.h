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
  // An object that is being dropped, as errors name it.
  struct Going {
    std::string object;  // "constraint p_pkey on table p"
    std::string needed;  // the part that foreign keys depend on: "index p_pkey"
    bool cascade = false;
  };

  explicit ForeignKeyDdl(const DdlContext& ddl) : ddl_(ddl) {}

  // `key_id`, if not null, receives the id of the new key.
  Status AddForeignKey(const AddForeignKeyCommand& command, const std::string& schema, TableDescriptor& child,
                       DescriptorId* key_id);
  Status Apply(Alteration& a, const AddForeignKeyCommand& action);
  // False if the table has no foreign key of that name.
  StatusOr<bool> DropForeignKey(Alteration& a, const std::string& name);
  bool ValidateForeignKey(Alteration& a, const std::string& name);
  Status Apply(Alteration& a, const AlterConstraintCommand& action);
  Status DropKeysOfColumn(Alteration& a, const ColumnDescriptor& column, bool cascade);
  Status CheckKeysOfType(Alteration& a, const ColumnDescriptor& column, bool values_change);
  Status DropReferencesToIndex(TableDescriptor& parent, DescriptorId index, const Going& going);
  Status MoveReferences(TableDescriptor& parent, DescriptorId from_index);
  Status DropKeysOfTables(const DropTablesCommand& command);
  // Removes the foreign keys and the links between the tables, which are about to be dropped, and all others.
  Status DetachTables(const std::vector<TablePtr>& tables);
  StatusOr<std::vector<TableName>> TablesToTruncate(const TruncateTablesCommand& command);

  using ChooseKeys = std::function<bool(const ForeignKeyDescriptor&)>;
  // Drops the chosen foreign keys that refer to `parent`, or fails with 2BP01 without CASCADE.
  Status DropReferences(TableDescriptor& parent, const Going& going, const ChooseKeys& choose);

 private:
  Status RemoveForeignKey(TableDescriptor& child, size_t position);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
