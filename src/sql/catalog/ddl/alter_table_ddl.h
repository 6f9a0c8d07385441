// AlterTableDdl runs ALTER TABLE. It applies the actions in turn to an Alteration, publishes the descriptor once, and
// requests the jobs that rewrite rows or fill indexes. Actions on indexes, foreign keys, identity columns and tuning
// are passed to their own classes. An instance serves one command, in one task.
#pragma once

#include <string>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/sql/catalog/ddl/ddl.h"
#include "orrery/sql/catalog/ddl/foreign_key_commands.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {

class AlterTableDdl {
 public:
  explicit AlterTableDdl(const DdlContext& ddl) : ddl_(ddl) {}

  Status Run(const AlterTableCommand& command);
  Status ApplyAction(Alteration& a, const AlterAction& action);
  // Publishes the next version of the table, which is locked, and requests its jobs.
  Status Finish(Alteration& a);
  Status MakePrimaryKey(Alteration& a, const std::vector<std::string>& columns, const std::string& name);

 private:
  Status Apply(Alteration& a, const AddIndexCommand& action);
  Status Apply(Alteration& a, const AddConstraintUsingIndexCommand& action);
  Status Apply(Alteration& a, const AddForeignKeyCommand& action);
  Status Apply(Alteration& a, const AlterConstraintCommand& action);
  Status Apply(Alteration& a, const IdentityCommand& action);
  Status Apply(Alteration& a, const TuneColumnCommand& action);
  Status Apply(Alteration& a, const MarkIndexCommand& action);
  Status Apply(Alteration& a, const AddPrimaryKeyCommand& action);
  Status Apply(Alteration& a, const AddCheckCommand& action);
  Status Apply(Alteration& a, const DropConstraintCommand& action);
  Status Apply(Alteration& a, const ValidateConstraintCommand& action);
  Status Apply(Alteration& a, const AddColumnCommand& action);
  Status Apply(Alteration& a, const DropColumnCommand& action);
  Status Apply(Alteration& a, const AlterColumnCommand& action);
  Status Apply(Alteration& a, const AlterTypeCommand& action);
  Status Apply(Alteration& a, const SetOptionsCommand& action);
  Status Apply(Alteration& a, const SetOwnerCommand& action);
  Status Apply(Alteration& a, const SetRowSecurityCommand& action);

  const DdlContext ddl_;
  const DescriptorWriter writer_{ddl_};
};

}  // namespace orrery::sql
