// Objects of a backup come back: which of them, and by whom.
#include "orrery/sql/catalog/restore.h"

#include <string>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/restore/database_restore.h"
#include "sql/catalog/restore/restore_catalog.h"
#include "sql/catalog/restore/table_restore.h"

namespace orrery::sql {

Status RestoreCatalog(const DdlContext& ddl, const RestoreCommand& command, RestoreResult& result) {
  ORRERY_ASSERT(ddl.scope.txn() != nullptr && command.image != nullptr,
                "CatalogTxn: SetTxn before Restore, which needs an image");
  RETURN_IF_ERROR(ddl.scope.CheckHasNames());
  ASSIGN_OR_RETURN(const BackedUpCatalog backup, ReadImage(*command.image));
  const bool has_ids = ddl.scope.catalog().has_definition_ids();
  for (TableDescriptor relation : has_ids ? std::vector<TableDescriptor>() : backup.relations) {
    for (const std::string* const sql : DefinitionsOf(relation)) {
      if (FormOfQuery(*sql) == QueryForm::kNames && WithAttributeNames(*sql) == *sql) continue;
      return Status(Code::kFailedPrecondition, "55000", "this backup has to wait until every node runs this release")
          .WithHint("A node of an older release could not read the definition of \"" + relation.name + "\".");
    }
  }
  for (const auto& [from, to] : command.storages) ddl.changes.KeepStorage(to);
  if (!command.to_database.empty()) {
    DatabaseRestore restore(ddl, backup, command, result);
    return command.makes_database ? restore.MakeDatabase() : restore.MakeRelations();
  }
  if (command.table.empty()) {
    using Mode = ClusterRestore::Mode;
    return ClusterRestore(ddl, backup, command, result).Run(command.dry_run ? Mode::kLook : Mode::kChange);
  }
  TableRestore restore(ddl, backup, command, result);
  return command.made != nullptr ? restore.Complete(*command.made) : restore.Make();
}

}  // namespace orrery::sql
