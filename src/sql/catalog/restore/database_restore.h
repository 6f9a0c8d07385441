// DatabaseRestore: one database of a backup comes back under another name, beside what is there: all of its relations,
// with ids of their own. It takes two transactions: databases and schemas are made in a short one, as everybody who
// changes roles or rights waits for it; relations in one that may last as long as their rows take. Not thread-safe.
#pragma once

#include <map>
#include <vector>

#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"

namespace orrery::sql {

class DatabaseRestore {
 public:
  // All of them must outlive it.
  DatabaseRestore(const DdlContext& ddl, const BackedUpCatalog& backup, const RestoreCommand& command,
                  RestoreResult& result)
      : ddl_(ddl), backup_(backup), command_(command), result_(result) {}

  // The new database with its schemas, empty. 42P04.
  Status MakeDatabase();
  // What is in it.
  Status MakeRelations();

 private:
  StatusOr<const DatabaseDescriptor*> FindSource() const;
  // Applies the settings that roles had in the source to database `to`.
  void CopyRoleSettings(const DatabaseDescriptor& source, DescriptorId to, std::vector<RoleDescriptor>& roles);
  // Stores the files of the database's extensions, unless the cluster has files of the same extension.
  Status CopyExtensionFiles(const DatabaseDescriptor& source, const Access& present);

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  RestoreResult& result_;
};

}  // namespace orrery::sql
