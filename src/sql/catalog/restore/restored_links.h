// RestoredLinks adds the parts of restored tables that use other relations: foreign keys, defaults and rules. They are
// added after the rows, because adding them locks those relations. A part whose relation has changed since the backup
// is omitted with a notice. Not thread-safe.
#pragma once

#include <string>
#include <utility>

#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/restore/restored_family.h"

namespace orrery::sql {

// Under another name or schema, the table is a copy that must neither act on the live tables nor change with them.
bool IsRestoredAsCopy(const RestoreCommand& command);

// `complete` without the parts that RestoredLinks adds. `source` is the same table in `family`.
TableDescriptor WithoutLinks(const RestoredFamily& family, const TableDescriptor& source, TableDescriptor complete);

class RestoredLinks {
 public:
  // All of them must outlive it.
  RestoredLinks(const DdlContext& ddl, const BackedUpCatalog& backup, const RestoreCommand& command,
                const RestoredFamily& family, RestoreResult& result)
      : ddl_(ddl), backup_(backup), command_(command), family_(family), result_(result) {}

  // `complete` is `source` with its new ids. A dry run only adds the notices.
  Status Add(const TableDescriptor& source, const TableDescriptor& complete);

 private:
  StatusOr<TablePtr> FindNow(DescriptorId relation);
  // Returns whether the key is restored.
  StatusOr<bool> AddForeignKey(const ForeignKeyDescriptor& key, TableDescriptor& table);
  Status AddForeignKeys(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor& table);
  Status AddDefaults(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor& table);
  Status AddRules(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor& table);
  // The partitions of a table repeat its notices.
  void Note(std::string notice);

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  const RestoredFamily& family_;
  RestoreResult& result_;
};

}  // namespace orrery::sql
