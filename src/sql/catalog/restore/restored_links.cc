#include "sql/catalog/restore/restored_links.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/descriptor_writer.h"

namespace orrery::sql {
namespace {

// `id` is the backup's, because the ids of this cluster may mean other relations there.
bool IsOutside(const RestoredFamily& family, DescriptorId id) {
  return id.value() >= kFirstUserDescriptorId && !family.Has(id);
}

bool UsesOthers(const RestoredFamily& family, const ColumnDescriptor& column) {
  const auto is_outside = [&](DescriptorId id) { return IsOutside(family, id); };
  return column.default_sql && std::ranges::any_of(RelationsIn(*column.default_sql), is_outside);
}

std::set<DescriptorId> RelationsOfRule(const RuleDescriptor& rule) {
  TableDescriptor holder{.rules = {rule}};
  std::set<DescriptorId> ids;
  for (const std::string* const sql : DefinitionsOf(holder))
    for (const DescriptorId id : RelationsNamedBy(*sql)) ids.insert(id);
  return ids;
}

const ColumnDescriptor* FindColumn(const TableDescriptor& table, uint32_t id) {
  for (const ColumnDescriptor& column : table.columns)
    if (column.id == id) return &column;
  return nullptr;
}

std::vector<uint32_t> KeyColumnsOf(const TableDescriptor& table, DescriptorId index_id) {
  std::vector<uint32_t> out;
  if (!index_id && !table.primary_key_name.empty())
    for (const KeyColumn& part : table.primary_key) out.push_back(part.column_id);
  for (const IndexDescriptor& index : table.indexes)
    if (index.id == index_id && index.unique)
      for (const IndexPart& part : index.parts) out.push_back(part.column_id);
  return out;
}

// Whether the key's other table is the one that the backup knows, as far as the key looks at it.
bool IsSameParent(const ForeignKeyDescriptor& key, const TableDescriptor& before, const TableDescriptor& now) {
  if (before.name != now.name || now.kind != RelationKind::kTable) return false;
  for (const uint32_t id : key.parent_columns) {
    const ColumnDescriptor* const old_column = FindColumn(before, id);
    const ColumnDescriptor* const column = FindColumn(now, id);
    if (old_column == nullptr || column == nullptr || old_column->type != column->type) return false;
  }
  const std::vector<uint32_t> columns = KeyColumnsOf(now, key.parent_index);
  return !columns.empty() && columns == KeyColumnsOf(before, key.parent_index);
}

// A rule refers to columns by their ids.
bool HasSameColumns(const TableDescriptor& before, const TableDescriptor& now) {
  const auto is_kept = [&](const ColumnDescriptor& old) {
    const ColumnDescriptor* const column = FindColumn(now, old.id);
    return old.hidden || (column != nullptr && column->name == old.name && column->type == old.type);
  };
  return before.name == now.name && before.kind == now.kind && std::ranges::all_of(before.columns, is_kept);
}

}  // namespace

bool IsRestoredAsCopy(const RestoreCommand& command) {
  return (!command.to_name.empty() && command.to_name != command.table) ||
         (!command.to_schema.empty() && command.to_schema != command.schema);
}

TableDescriptor WithoutLinks(const RestoredFamily& family, const TableDescriptor& source, TableDescriptor complete) {
  const std::vector<ForeignKeyDescriptor> keys = std::exchange(complete.foreign_keys, {});
  for (size_t i = 0; i < keys.size(); ++i)
    if (family.Has(source.foreign_keys[i].parent)) complete.foreign_keys.push_back(keys[i]);
  for (size_t i = 0; i < source.columns.size(); ++i)
    if (UsesOthers(family, source.columns[i])) complete.columns[i].default_sql.reset();
  complete.rules.clear();
  return complete;
}

void RestoredLinks::Note(std::string notice) {
  if (std::ranges::count(result_.notices, notice) == 0) result_.notices.push_back(std::move(notice));
}

StatusOr<TablePtr> RestoredLinks::FindNow(DescriptorId relation) {
  if (!command_.dry_run) return ddl_.lookup.LoadById(ddl_.context, relation);
  kv::Batch read;
  read.Get(DescriptorKey(relation));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!bytes) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
  return MakeTable(std::move(descriptor), "");
}

// The key is NOT VALID, because rows of an earlier time may refer to rows that have been deleted since.
StatusOr<bool> RestoredLinks::AddForeignKey(const ForeignKeyDescriptor& key, TableDescriptor& table) {
  if (IsRestoredAsCopy(command_)) {
    Note("foreign key " + key.name + ": omitted, because the table is restored under another name");
    return false;
  }
  const TableDescriptor* const before = backup_.Find(key.parent);
  ASSIGN_OR_RETURN(const TablePtr now, FindNow(key.parent));
  if (before == nullptr || !now || !IsSameParent(key, *before, now->descriptor)) {
    Note("foreign key " + key.name + ": the table that it refers to is not here as it was");
    return false;
  }
  Note("foreign key " + key.name + ": NOT VALID until ALTER TABLE … VALIDATE CONSTRAINT has looked at the rows");
  table.foreign_keys.push_back(key);
  table.foreign_keys.back().not_valid = true;
  if (command_.dry_run || key.copy_of) return true;  // the referenced table lists only the original
  const ReferenceDescriptor reference{table.id, key.id};
  RETURN_IF_ERROR(DescriptorWriter(ddl_).ChangeOther(
      key.parent, [&](TableDescriptor& parent) { parent.referenced_by.push_back(reference); }));
  return true;
}

Status RestoredLinks::AddForeignKeys(const TableDescriptor& source, const TableDescriptor& complete,
                                     TableDescriptor& table) {
  for (size_t i = 0; i < source.foreign_keys.size(); ++i) {
    if (family_.Has(source.foreign_keys[i].parent)) continue;
    const ForeignKeyDescriptor& key = complete.foreign_keys[i];
    ASSIGN_OR_RETURN(const bool is_added, AddForeignKey(key, table));
    if (is_added || command_.dry_run) continue;
    const auto is_its = [&](const CommentId& id) { return id.object == key.id; };
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(table.id, is_its));
  }
  return OkStatus();
}

Status RestoredLinks::AddDefaults(const TableDescriptor& source, const TableDescriptor& complete,
                                  TableDescriptor& table) {
  for (size_t i = 0; i < source.columns.size(); ++i) {
    const ColumnDescriptor& column = source.columns[i];
    if (!column.default_sql || !UsesOthers(family_, column)) continue;
    bool are_here = true;
    for (const DescriptorId id : RelationsIn(*column.default_sql)) {
      if (!IsOutside(family_, id)) continue;
      const TableDescriptor* const before = backup_.Find(id);
      ASSIGN_OR_RETURN(const TablePtr now, FindNow(id));
      are_here = are_here && before != nullptr && now && now->is_sequence() && now->name() == before->name;
    }
    if (are_here) table.columns[i].default_sql = complete.columns[i].default_sql;
    else Note("default of column " + column.name + ": the sequence that it asks is not here");
  }
  return OkStatus();
}

Status RestoredLinks::AddRules(const TableDescriptor& source, const TableDescriptor& complete, TableDescriptor& table) {
  for (RuleDescriptor rule : complete.rules) {
    const auto original = std::ranges::find(source.rules, rule.name, &RuleDescriptor::name);
    const std::set<DescriptorId> named = RelationsOfRule(rule);
    bool are_here = true;
    for (const DescriptorId id : RelationsOfRule(*original)) {
      if (!IsOutside(family_, id)) continue;
      const TableDescriptor* const before = backup_.Find(id);
      ASSIGN_OR_RETURN(const TablePtr now, FindNow(id));
      are_here = are_here && named.contains(id) && before != nullptr && now && HasSameColumns(*before, now->descriptor);
    }
    if (!are_here) {
      Note("rule " + rule.name + ": a relation that it uses has been dropped or changed");
    } else if (IsRestoredAsCopy(command_)) {  // even a disabled one would keep the live tables from being dropped
      Note("rule " + rule.name + ": omitted, because the table is restored under another name");
    } else {
      table.rules.push_back(std::move(rule));
    }
  }
  return OkStatus();
}

Status RestoredLinks::Add(const TableDescriptor& source, const TableDescriptor& complete) {
  TablePtr published;
  if (!command_.dry_run) {
    ASSIGN_OR_RETURN(published, ddl_.lookup.LoadById(ddl_.context, complete.id));
    if (!published) return InternalError("the restored table is missing");
  }
  TableDescriptor table = published ? published->descriptor : complete;
  RETURN_IF_ERROR(AddForeignKeys(source, complete, table));
  RETURN_IF_ERROR(AddDefaults(source, complete, table));
  RETURN_IF_ERROR(AddRules(source, complete, table));
  if (!published || wire::Encode(table) == wire::Encode(published->descriptor)) return OkStatus();
  return DescriptorWriter(ddl_).Replace(published, std::move(table)).status();
}

}  // namespace orrery::sql
