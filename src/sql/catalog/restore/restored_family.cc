#include "sql/catalog/restore/restored_family.h"

#include <algorithm>
#include <cstdint>
#include <map>

#include "sql/catalog/partitions/inherited_parts.h"

namespace orrery::sql {
namespace {

void DetachRoot(RestoredFamily& family) {
  TableDescriptor& root = family.tables.front();
  if (!root.parents.empty()) family.notices.emplace_back("link to its parent: the table is restored by itself");
  if (!root.is_partitioned() && !root.children.empty()) {
    family.notices.emplace_back("links to the tables that inherit from it: the table is restored by itself");
    root.children.clear();
  }
  root.parents.clear();
  AdoptInheritedParts(root, {});
  root.sequence.owner_table = {};  // a sequence is restored alone when its table is not there
  root.sequence.owner_column = 0;
  root.sequence.identity = false;
}

// A root that was a partition has lost its parent's triggers, so its partitions lose their copies of them.
void DropOrphanedTriggers(RestoredFamily& family) {
  std::set<uint32_t> kept;
  for (TableDescriptor& table : family.tables) {
    std::erase_if(table.triggers, [](const auto& own) { return own.name == "dbctl_fence"; });  // it is the database's
    std::erase_if(table.triggers, [&](const auto& own) { return own.copy_of != 0 && !kept.contains(own.copy_of); });
    for (const TriggerDescriptor& trigger : table.triggers) kept.insert(trigger.oid);
  }
}

// A referenced table lists only original keys, and detaching the root has turned its copies into originals.
void RelinkForeignKeys(RestoredFamily& family) {
  std::map<DescriptorId, std::vector<ReferenceDescriptor>> references;
  for (const TableDescriptor& table : family.tables) {
    for (const ForeignKeyDescriptor& key : table.foreign_keys)
      if (!key.copy_of) references[key.parent].push_back({table.id, key.id});
  }
  for (TableDescriptor& table : family.tables) table.referenced_by = references[table.id];
}

void AddSequences(const BackedUpCatalog& backup, RestoredFamily& family) {
  for (TableDescriptor& table : family.tables) {
    for (ColumnDescriptor& column : table.columns) {
      std::erase_if(column.sequences, [&](DescriptorId id) { return backup.Find(id) == nullptr; });
      for (const DescriptorId id : column.sequences) {
        if (!family.ids.insert(id).second) continue;
        family.sequences.push_back(*backup.Find(id));
        family.sequences.back().referenced_by.clear();  // by defaults of other tables
      }
    }
  }
}

}  // namespace

StatusOr<RestoredFamily> FamilyOf(const BackedUpCatalog& backup, const TableDescriptor& root) {
  RestoredFamily family{.tables = {root}, .ids = {root.id}};
  DetachRoot(family);
  for (size_t i = 0; i < family.tables.size(); ++i) {
    for (const ChildTable& child : std::vector(family.tables[i].children)) {
      const TableDescriptor* const partition = backup.Find(child.id);
      if (partition == nullptr || !family.ids.insert(child.id).second)
        return DataLossError("the backup lacks a partition of table " + family.tables[i].name);
      family.tables.push_back(*partition);
    }
    for (const IndexDescriptor& index : DropUnfinishedIndexes(family.tables[i]))
      family.notices.push_back("index " + index.name + ": it was not finished");
  }
  DropOrphanedTriggers(family);
  RelinkForeignKeys(family);
  AddSequences(backup, family);
  return family;
}

}  // namespace orrery::sql
