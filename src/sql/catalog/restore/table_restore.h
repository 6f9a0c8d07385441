// TableRestore restores one table into a cluster that is in use. The table gets new ids, and brings its partitions,
// indexes, sequences, policies, privileges and comments. A sequence or a view is restored in the same way. Not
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
#include "sql/catalog/restore/restored_family.h"
#include "sql/catalog/restore/restored_links.h"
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
  struct Place {
    std::string schema;
    std::string name;
  };

  // Checks what the table uses, and adapts its definitions to this cluster.
  Status Prepare(TableDescriptor& table, std::map<DescriptorId, DescriptorId>& ids);
  Status CheckRoutines(TableDescriptor table);
  StatusOr<const TableDescriptor*> FindSource() const;
  // What a view reads, by its ids in the backup: the relations of these names here. In use until the end.
  Status FindWhatIsRead(const TableDescriptor& view, std::map<DescriptorId, DescriptorId>& ids);
  StatusOr<CatalogReader::Dependency> FindNeed(const DependencyRecord& record, const TableDescriptor& view);
  // Queries refer to the columns that have, here, the names that theirs had in the backup. `ids`: FindWhatIsRead's.
  Status MatchColumns(const std::map<DescriptorId, DescriptorId>& ids, TableDescriptor& relation);
  StatusOr<std::string> ChoosePlace(const TableDescriptor& table, std::string& name);
  StatusOr<Place> PlacePartition(const TableDescriptor& partition, const Place& root);
  Status ChoosePlaces();
  // All that goes by roles and names here, for one of the family that has its ids.
  Status Settle(const std::string& schema, TableDescriptor& relation);
  StatusOr<bool> IsTaken(const std::string& schema, const std::string& name);
  Status ChooseNames(const std::string& schema, TableDescriptor& table);
  Status ChooseSequenceName(const TableDescriptor& table, TableDescriptor& sequence);
  Status Publish(const TableDescriptor& from, TableDescriptor to);
  Status PublishSequence(const TableDescriptor& source, const Renumbering& copy);
  Status PublishTable(const TableDescriptor& source, const Renumbering& copy);
  Status CopyComments(const Renumbering& copy);

  void NoteReferences(const TableDescriptor& table);
  bool IsCopy() const { return IsRestoredAsCopy(command_); }
  void DisableTriggers(TableDescriptor& table);
  Status ChooseStatisticsNames(TableDescriptor& table);
  void NotePublications(const TableDescriptor& source, const std::string& schema);
  void Note(std::string notice) { result_.notices.push_back(std::move(notice)); }

  const DdlContext ddl_;
  const BackedUpCatalog& backup_;
  const RestoreCommand& command_;
  RestoreResult& result_;
  AccessPtr access_;
  std::optional<RestoredRights> rights_;
  RestoredFamily family_;
  // Both are by the tables' ids in the backup. So are the needed relations, but their columns have the ids of here.
  std::map<DescriptorId, Place> places_;
  std::map<DescriptorId, std::vector<CatalogReader::Dependency>> needs_;
  std::set<std::pair<std::string, std::string>> names_;  // that the family has taken, with their schemas
};

}  // namespace orrery::sql
