// DatabaseRestore: one database of a backup comes back under another name, beside what is there: all of its relations,
// with ids of their own. It takes two transactions: databases and schemas are made in a short one, as everybody who
// changes roles or rights waits for it; relations in one that may last as long as their rows take. Not thread-safe.
#pragma once

#include <map>
#include <vector>

#include "sql/catalog/ddl/database_copy.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"
#include "sql/catalog/restore/restored_rights.h"
#include "sql/catalog/restore/shared_types.h"

namespace orrery::sql {

class DatabaseRestore {
 public:
  // All of them must outlive it.
  DatabaseRestore(const DdlContext& ddl, const BackedUpCatalog& backup, const RestoreCommand& command,
                  RestoreResult& result)
      : ddl_(ddl), backup_(backup), command_(command), result_(result) {}

  // The new database with its schemas, extensions and missing types, empty. 42P04.
  Status MakeDatabase();
  // What is in it.
  Status MakeRelations();

 private:
  StatusOr<const DatabaseDescriptor*> FindSource() const;
  StatusOr<SharedTypes> FindMissingTypes(const Access& access, const DatabaseDescriptor& source);
  Status AlreadyThere() const;
  // The present roles, with the settings that they had in the source applied to database `to`.
  std::vector<RoleDescriptor> RolesWithSettings(const Access& access, const DatabaseDescriptor& source,
                                                DescriptorId to);
  void NoteReplication(const DatabaseDescriptor& source);
  // Those of the database, without indexes that were not finished.
  std::vector<TableDescriptor> RelationsOf(const DatabaseDescriptor& source);
  StatusOr<std::map<DescriptorId, DescriptorId>> MakeSchemas(const DatabaseDescriptor& source, DescriptorId to,
                                                             RestoredRights& rights, AccessDescriptor& after);
  // The new database's schemas by the backup's.
  StatusOr<std::map<DescriptorId, DescriptorId>> FindSchemas(const Access& access, const DatabaseDescriptor& source);
  Status MakeRelation(const TableDescriptor& from, const DatabaseCopy& copy, RestoredRights& rights);
  Status WriteNeeds(const DatabaseCopy& copy);
  Status CopyComments(const DatabaseCopy& copy);

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  RestoreResult& result_;
};

}  // namespace orrery::sql
