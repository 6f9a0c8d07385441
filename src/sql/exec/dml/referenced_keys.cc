#include "sql/exec/dml/referenced_keys.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/partitions.h"
#include "orrery/sql/exec/foreign_keys.h"

namespace orrery::sql {
namespace {

// Follows keys from a partitioned parent down to the partitions that store rows.
class ParentRouter {
 public:
  ParentRouter(const ForeignKeyUse& use, const TableOpener& open_table) : use_(use), open_table_(open_table) {
    tables_[use.parent->id()] = {use.parent, use.parent_partitions};
  }

  // Null if no partition admits the key. `is_routable` is cleared if only a query can tell.
  StatusOr<TablePtr> Route(const ForeignKeyChange& change, bool& is_routable) {
    const Opened* at = &tables_.at(use_.parent->id());
    while (at->partitions) {
      std::vector<Datum> key;
      for (const IndexPart& part : at->table->descriptor.partition_key) {
        const int ordinal = at->table->OrdinalOfId(part.column_id);
        const auto position = ordinal < 0 ? std::nullopt : PositionInKey(use_, *at->table, uint32_t(ordinal));
        is_routable = position.has_value();
        if (!position) return TablePtr();
        key.push_back(change.key[*position]);
      }
      const std::optional<uint32_t> child = at->partitions->Route(key);
      if (!child) return TablePtr();
      ASSIGN_OR_RETURN(at, Open(at->table->descriptor.children[*child].id));
      is_routable = at->table != nullptr;
    }
    return at->table;
  }

 private:
  struct Opened {
    TablePtr table;
    std::shared_ptr<const PartitionMap> partitions;
  };

  StatusOr<const Opened*> Open(DescriptorId id) {
    if (const auto known = tables_.find(id); known != tables_.end()) return &known->second;
    Opened opened;
    ASSIGN_OR_RETURN(opened.table, open_table_(id));
    if (opened.table && opened.table->descriptor.is_partitioned())
      opened.partitions = std::make_shared<PartitionMap>(opened.table->descriptor);
    return &(tables_[id] = std::move(opened));
  }

  const ForeignKeyUse& use_;
  const TableOpener& open_table_;
  std::map<DescriptorId, Opened> tables_;
};

}  // namespace

// The columns of a partition correspond to its parent's by name, as in PostgreSQL.
std::optional<size_t> PositionInKey(const ForeignKeyUse& use, const Table& table, uint32_t ordinal) {
  const Table& parent = *use.parent;
  if (ordinal == Table::KeyPart::kExpression) return std::nullopt;
  const int in_parent = table.id() == parent.id() ? int(ordinal) : parent.FindColumn(table.columns()[ordinal].name);
  if (in_parent < 0) return std::nullopt;
  const std::vector<uint32_t>& columns = use.child->descriptor.foreign_keys[use.foreign_key].parent_columns;
  const auto column = std::ranges::find(columns, parent.columns()[in_parent].id);
  return column == columns.end() ? std::nullopt : std::optional<size_t>(column - columns.begin());
}

const Table::Index* ReferencedIndex(const ForeignKeyUse& use) {
  const ForeignKeyDescriptor& key = use.child->descriptor.foreign_keys[use.foreign_key];
  const Table& parent = *use.parent;
  const Table::Index* const original = key.parent_index ? parent.FindIndex(key.parent_index) : parent.indexes.data();
  if (original == nullptr || !parent.descriptor.is_partitioned()) return original;
  // Any unique index that compares the same columns in the same way has an entry for exactly the same keys.
  const Table& partition = *use.partition;
  const auto is_same_part = [&](const Table::KeyPart& own, const Table::KeyPart& of_parent) {
    return own.type == of_parent.type &&
           PositionInKey(use, partition, own.ordinal) == PositionInKey(use, parent, of_parent.ordinal);
  };
  const auto copy = std::ranges::find_if(partition.indexes, [&](const Table::Index& index) {
    const bool is_unique = &index == partition.indexes.data() || index.descriptor.unique;
    return is_unique && index.descriptor.state == IndexState::kPublic && index.is_plain() &&
           std::ranges::equal(index.parts, original->parts, is_same_part);
  });
  return copy == partition.indexes.end() ? nullptr : &*copy;
}

StatusOr<std::optional<std::vector<bool>>> AskPartitions(const ForeignKeyUse& use,
                                                         std::span<const ForeignKeyChange> changes,
                                                         const TableOpener& open_table, PartitionFinder find) {
  using Found = std::optional<std::vector<bool>>;
  if (!HaveLikeKeyTypes(use)) return Found();
  struct Group {
    ForeignKeyUse use;
    std::vector<ForeignKeyChange> changes;
    std::vector<size_t> positions;
  };
  std::map<DescriptorId, Group> groups;
  ParentRouter router(use, open_table);
  for (size_t i = 0; i < changes.size(); ++i) {
    bool is_routable = true;
    ASSIGN_OR_RETURN(const TablePtr partition, router.Route(changes[i], is_routable));
    if (!is_routable) return Found();
    if (!partition) continue;
    Group& group = groups[partition->id()];
    if (group.changes.empty()) {
      group.use = use;
      group.use.partition = partition;
      if (ReferencedIndex(group.use) == nullptr) return Found();
    }
    group.changes.push_back(changes[i]);
    group.positions.push_back(i);
  }
  std::vector<bool> found(changes.size());
  for (const auto& [id, group] : groups) {
    ASSIGN_OR_RETURN(const std::vector<bool> here, find(group.use, group.changes));
    for (size_t i = 0; i < here.size(); ++i) found[group.positions[i]] = here[i];
  }
  return Found(std::move(found));
}

StatusOr<std::optional<std::vector<bool>>> FindParentsInPartitions(const runtime::Context& context, ExecEnv& env,
                                                                   const ForeignKeyUse& use,
                                                                   std::span<const ForeignKeyChange> changes,
                                                                   const TableOpener& open_table) {
  return AskPartitions(use, changes, open_table, [&](const ForeignKeyUse& of_partition, auto keys) {
    return FindParents(context, env, of_partition, keys);
  });
}

}  // namespace orrery::sql
