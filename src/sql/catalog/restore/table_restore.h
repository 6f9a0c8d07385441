// TableRestore: one table of a backup comes back beside what is there, with ids of its own, its indexes, the sequences
// that its columns own, its policies, rights and comments; or a sequence, or a view where what it reads is. Not
// thread-safe.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sql/catalog/copy/renumbering.h"
#include "sql/catalog/ddl/ddl_context.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/backed_up_catalog.h"
#include "sql/catalog/restore/restored_rights.h"

namespace orrery::sql {

class TableRestore {
 public:
  // All of them must outlive it.
  TableRestore(const DdlContext& ddl, const BackedUpCatalog& backup, const RestoreCommand& command,
               RestoreResult& result)
      : ddl_(ddl), backup_(backup), command_(command), result_(result) {}

  Status Make();
  // RestoreCommand::made.
  Status Complete(const RestoreResult& made);

 private:
  Status CheckRoutines(TableDescriptor table);
  StatusOr<const TableDescriptor*> FindSource() const;
  // What a view reads, by its ids in the backup: the relations of these names here. In use until the end.
  StatusOr<std::map<DescriptorId, DescriptorId>> FindWhatIsRead(const TableDescriptor& view);
  StatusOr<CatalogReader::Dependency> FindNeed(const DependencyRecord& record, const TableDescriptor& view);
  // Queries refer to the columns that have, here, the names that theirs had in the backup. `ids`: FindWhatIsRead's.
  Status MatchColumns(const std::map<DescriptorId, DescriptorId>& ids, TableDescriptor& relation);
  // The table, then the sequences of its columns, without what others have to do with them.
  std::vector<TableDescriptor> FamilyOf(const TableDescriptor& table);
  StatusOr<std::string> ChoosePlace(const TableDescriptor& table, std::string& name);
  // All that goes by roles and names here, for one of the family that has its ids.
  Status Settle(const std::string& schema, TableDescriptor& relation);
  StatusOr<bool> IsTaken(const std::string& schema, const std::string& name);
  Status ChooseNames(const std::string& schema, TableDescriptor& table);
  Status ChooseSequenceName(const std::string& schema, const TableDescriptor& table, TableDescriptor& sequence);
  Status Publish(const TableDescriptor& from, TableDescriptor to);
  Status CopyComments(const std::vector<TableDescriptor>& family, const Renumbering& copy);

  void NoteReferences(const TableDescriptor& table);
  // Under another name, the table is a copy that must neither act on the live tables nor change with them.
  bool IsCopy() const;
  void DisableTriggers(TableDescriptor& table);
  Status ChooseStatisticsNames(TableDescriptor& table);
  void NotePublications(const TableDescriptor& source, const std::string& schema);

  // False: it cannot come along. `table` is null in a dry run.
  StatusOr<bool> AddForeignKey(const ForeignKeyDescriptor& key, TableDescriptor* table);
  Status AddForeignKeys(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor* table);
  Status AddDefaults(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor* table);
  StatusOr<TablePtr> FindNow(DescriptorId relation);
  void Note(std::string notice) { result_.notices.push_back(std::move(notice)); }

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  RestoreResult& result_;
  AccessPtr access_;
  std::optional<RestoredRights> rights_;
  std::vector<CatalogReader::Dependency> needs_;  // of a view, here
  std::set<std::string, std::less<>> names_;      // that the family has taken
};

}  // namespace orrery::sql
