// DatabaseCopy creates all objects of a database again under new ids, for CREATE DATABASE and for a restore under
// another name (docs/design/databases.md). The caller loads the rows. An instance serves one command, in one task.
//
// Invariant: the new ids follow from the source and the new database's id alone. Loaded rows contain them, and a
// restore may be resumed by another node.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sql/catalog/copy/value_translation.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"
#include "sql/catalog/restore/restored_rights.h"

namespace orrery::sql {

class DatabaseCopy {
 public:
  // `source` and `result` must outlive it. Roles are matched by name with those of `present`.
  DatabaseCopy(const DdlContext& ddl, const BackedUpCatalog& source, DescriptorId database, AccessPtr present,
               RestoreResult& result);

  // As in the source, without unfinished indexes.
  const std::vector<TableDescriptor>& relations() const { return relations_; }
  RestoredRights& rights() { return rights_; }

  // One of these comes first. The first returns the id of the new database, which the second takes.
  StatusOr<DescriptorId> AllocateIds();
  void UseIdsOf(DescriptorId copy);

  // The new database's catalog, with only its schemas.
  Status WriteSchemas();
  // All other objects. `storages` is that of RestoreCommand; those to load are added to the result.
  Status WriteObjects(const std::string& name, const std::map<DescriptorId, DescriptorId>& storages);
  // Adds the database to the cluster's catalog, which this locks. 42P04 if the name is taken.
  Status Register(DatabaseDescriptor database,
                  const std::function<void(std::vector<RoleDescriptor>&)>& change_roles = nullptr);

 private:
  std::vector<SchemaDescriptor> SettledSchemas();
  AccessDescriptor SettledDescriptor();
  DatabaseCatalogPtr CopyCatalog();
  ValueTranslation::Columns ColumnsToTranslate(const TableDescriptor& relation);
  StatusOr<TableDescriptor> CopyRelation(TableDescriptor relation, const ValueTranslation::Columns& columns);
  Status WriteCommentsAndDependencies();
  // Sends `write_` if it has at least this many requests.
  Status Flush(size_t requests);

  const DdlContext ddl_;
  const BackedUpCatalog& source_;
  const DatabaseCatalogPtr catalog_;
  RestoreResult& result_;
  RestoredRights rights_;
  std::vector<TableDescriptor> relations_;
  std::set<DescriptorId> old_ids_;
  bool shares_types_ = false;  // shared_types.h
  DescriptorId copy_;
  Renumbering ids_;
  std::shared_ptr<const ValueTranslation> values_;
  kv::Batch write_;
};

}  // namespace orrery::sql
