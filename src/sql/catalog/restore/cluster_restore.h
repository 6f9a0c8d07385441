// ClusterRestore: everything that a backup's catalog has comes into a new cluster, under its ids. Only storages get ids
// of this cluster: what an earlier try has left behind, or is still being cleared, is none of theirs. Not thread-safe.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/backed_up_catalog.h"

namespace orrery::sql {

class ClusterRestore {
 public:
  // All of them must outlive it.
  ClusterRestore(const DdlContext& ddl, const BackedUpCatalog& backup, const RestoreCommand& command,
                 RestoreResult& result)
      : ddl_(ddl), backup_(backup), command_(command), result_(result) {}

  enum class Mode : uint8_t { kChange, kLook };
  Status Run(Mode mode);

 private:
  // 55000 if somebody has made something already.
  Status CheckNothingIsThere(const Access& access);
  Status LockSchemas(const Access& access);
  Status RaiseIds();
  Status WriteAccess(const Access& before);
  Status WriteSchemas(const Access& before);
  Status WriteRelations(std::vector<TableDescriptor> relations);
  Status WriteComments();
  Status WriteExtensionFiles();
  Status WriteDependencies();
  std::string DatabaseOf(const TableDescriptor& relation) const;
  Status WriteIfMany(kv::Batch& write);
  Status Write(kv::Batch& write);

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  RestoreResult& result_;
  std::set<DescriptorId> dropped_indexes_;
};

// Where the rows of a restored relation are from and go to; a view has none.
void AddStorage(const TableDescriptor& from, const TablePtr& to, const std::string& database, RestoreResult& result);
// RestoreCommand::storages.
void UseFormerStorage(const RestoreCommand& command, const TableDescriptor& from, TableDescriptor& to);

}  // namespace orrery::sql
