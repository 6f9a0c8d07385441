#include "sql/catalog/restore/table_restore.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/routines.h"
#include "orrery/sql/catalog/stored_definitions.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/ddl/index_ddl.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/partitions/inherited_parts.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/schema_locks.h"

namespace orrery::sql {

StatusOr<const TableDescriptor*> TableRestore::FindSource() const {
  const DatabaseDescriptor* const database = backup_.access->FindDatabase(command_.database);
  if (database == nullptr)
    return Status(Code::kNotFound, "3D000", "the backup has no database \"" + command_.database + "\"");
  const SchemaDescriptor* const schema = backup_.access->FindSchema(database->id, command_.schema);
  if (schema == nullptr)
    return Status(Code::kNotFound, "3F000", "the backup has no schema \"" + command_.schema + "\"");
  const TableDescriptor* const table = backup_.Find(schema->schema, command_.table);
  if (table == nullptr) {
    return Status(Code::kNotFound, "42P01",
                  "there was no table " + command_.schema + "." + command_.table + " at the restore time")
        .WithPayload(std::make_shared<AbsentRelation>(NamespaceKey(schema->schema, command_.table)));
  }
  return table;
}

// ---- what a view reads

StatusOr<CatalogReader::Dependency> TableRestore::FindNeed(const DependencyRecord& record,
                                                           const TableDescriptor& view) {
  const TableDescriptor* const before = backup_.Find(record.needed);
  const SchemaDescriptor* const schema = before != nullptr ? backup_.access->FindSchema(before->schema) : nullptr;
  if (schema == nullptr) return DataLossError("view " + view.name + " reads what the backup does not have");
  ASSIGN_OR_RETURN(const TableUse now, ddl_.lookup.FindTable(ddl_.context, schema->name, before->name));
  const auto missing = [&](const std::string& what) {
    const std::string kind = view.kind == RelationKind::kTable ? "table" : "view";
    return Status(Code::kNotFound, "42P01", kind + " \"" + view.name + "\" reads " + what + ", which is not here")
        .WithHint("A " + kind + " comes back where the tables are that it reads: restore these before.");
  };
  const std::string name = schema->name + "." + before->name;
  if (!now.table) return missing("table " + name);
  CatalogReader::Dependency need{now.table->id(), {}, {}};
  for (const uint32_t id : record.columns) {
    if (id == kPrimaryKeyPart) {
      need.columns.push_back(id);
      continue;
    }
    const auto column = std::find_if(before->columns.begin(), before->columns.end(),
                                     [&](const ColumnDescriptor& c) { return c.id == id; });
    if (column == before->columns.end()) return DataLossError("view " + view.name + " reads a column of no table");
    const auto& columns = now.table->descriptor.columns;
    const auto same = std::find_if(columns.begin(), columns.end(), [&](const ColumnDescriptor& c) {
      return c.name == column->name && c.type == column->type;
    });
    if (same == columns.end()) return missing("column " + column->name + " of table " + name);
    need.columns.push_back(same->id);
  }
  return need;
}

StatusOr<std::map<DescriptorId, DescriptorId>> TableRestore::FindWhatIsRead(const TableDescriptor& view) {
  std::map<DescriptorId, DescriptorId> ids;
  for (const DependencyRecord& record : backup_.dependencies) {
    if (record.dependent != view.id || record.columns == std::vector{kRulesPart}) continue;
    // A check or a policy may name what has no descriptor: a system catalog, an index.
    if (view.kind == RelationKind::kTable && backup_.Find(record.needed) == nullptr) continue;
    // A table can be restored without what only its defaults or indexes name.
    if (view.kind == RelationKind::kTable && std::ranges::count(RelationsOfConditions(view), record.needed) == 0)
      continue;
    ASSIGN_OR_RETURN(CatalogReader::Dependency need, FindNeed(record, view));
    ids[record.needed] = need.needed;
    needs_.push_back(std::move(need));
  }
  return ids;
}

namespace {

// The relation as it is here, with the ids that its columns of the same names have in the backup.
TableDescriptor WithFormerColumnIds(TableDescriptor now, const TableDescriptor& before) {
  now.next_column_id = before.next_column_id;
  for (ColumnDescriptor& column : now.columns) {
    const auto same = std::ranges::find_if(
        before.columns, [&](const ColumnDescriptor& c) { return !c.hidden && c.name == column.name; });
    column.id = same != before.columns.end() ? same->id : now.next_column_id++;
  }
  return now;
}

}  // namespace

Status TableRestore::MatchColumns(const std::map<DescriptorId, DescriptorId>& ids, TableDescriptor& relation) {
  const DescriptorPtr own = std::make_shared<const TableDescriptor>(relation);
  const RelationLookup stored = DefinitionForms(ddl_).LookupWith({});
  const RelationLookup here = [&](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    const DescriptorId id = IdOfRelation(name);
    if (!id) return stored(name);
    if (!ids.contains(id)) return id == own->id ? own : DescriptorPtr();
    ASSIGN_OR_RETURN(const DescriptorPtr found, stored({.schema = name.schema, .name = ToString(ids.at(id))}));
    if (!found) return found;
    const auto renumbered = std::make_shared<TableDescriptor>(*found);
    renumbered->id = id;  // Renumbering changes the ids of relations
    return DescriptorPtr(renumbered);
  };
  const RelationLookup former = [&](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    ASSIGN_OR_RETURN(const DescriptorPtr found, here(name));
    const TableDescriptor* const before = backup_.Find(IdOfRelation(name));
    if (!found || before == nullptr) return found;
    return std::make_shared<const TableDescriptor>(WithFormerColumnIds(*found, *before));
  };
  for (std::string* const sql : KeptQueriesOf(relation)) {
    const QueryForm form = FormOfQuery(*sql);
    if (form == QueryForm::kNames) continue;
    ASSIGN_OR_RETURN(const ParsedSelectPtr query, ReadStoredQuery(*sql, former, QueryUse::kShow));
    ASSIGN_OR_RETURN(*sql, WriteStoredQuery(*query, here, form));
  }
  return OkStatus();
}

// ---- names

StatusOr<bool> TableRestore::IsTaken(const std::string& schema, const std::string& name) {
  if (names_.contains(name)) return true;
  ASSIGN_OR_RETURN(const NamespaceRecord found, ddl_.lookup.FindRelation(ddl_.context, schema, name));
  return bool(found.id);
}

StatusOr<std::string> TableRestore::ChoosePlace(const TableDescriptor& table, std::string& name) {
  const std::string& wanted = command_.to_schema.empty() ? command_.schema : command_.to_schema;
  name = command_.to_name.empty() ? table.name : command_.to_name;
  const StatusOr<std::string> found = SchemaLocks(ddl_).SchemaForCreation(wanted);
  // A real restore has created the schema by now.
  if (command_.dry_run && found.status().sqlstate() == "3F000" && !wanted.starts_with("pg_")) return wanted;
  ASSIGN_OR_RETURN(std::string schema, found);
  if (ddl_.scope.IsTemporary(schema)) return UnsupportedError("restoring a table as a temporary one");
  ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, name));
  if (is_taken) {
    return Status(Code::kAlreadyExists, "42P07",
                  "relation \"" + name + "\" already exists in schema \"" + schema + "\"")
        .WithHint("--as-schema lets the table come back beside it, in another schema.");
  }
  if (access_->FindType(ddl_.schemas.FindSchema(schema), name) != nullptr)
    return Status(Code::kAlreadyExists, "42710", "type \"" + name + "\" already exists");
  return schema;
}

// Indexes keep their names unless others have them: the table may be here as well.
Status TableRestore::ChooseNames(const std::string& schema, TableDescriptor& table) {
  names_.insert(table.name);
  if (!table.primary_key_name.empty()) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, table.primary_key_name));
    if (is_taken) {
      IndexDescriptor key{.name = "", .constraint = IndexConstraint::kPrimaryKey};
      table.primary_key_name.clear();
      RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, table, key));
      table.primary_key_name = key.name;
    }
    names_.insert(table.primary_key_name);
  }
  for (IndexDescriptor& index : table.indexes) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, index.name));
    if (is_taken) {
      IndexDescriptor renamed = index;
      renamed.name.clear();
      RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, table, renamed));
      index.name = renamed.name;
    }
    names_.insert(index.name);
  }
  return OkStatus();
}

Status TableRestore::ChooseSequenceName(const std::string& schema, const TableDescriptor& table,
                                        TableDescriptor& sequence) {
  std::string column;
  for (const ColumnDescriptor& candidate : table.columns)
    if (candidate.id == sequence.sequence.owner_column) column = candidate.name;
  for (int attempt = 0;; ++attempt) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, sequence.name));
    if (!is_taken) break;
    sequence.name = MakeObjectName(table.name, column, "seq" + (attempt > 0 ? std::to_string(attempt) : ""));
  }
  names_.insert(sequence.name);
  return OkStatus();
}

// ---- the table

std::vector<TableDescriptor> TableRestore::FamilyOf(const TableDescriptor& table) {
  std::vector<TableDescriptor> out{table};
  if (!table.parents.empty() || !table.children.empty())
    Note("links to parents and children: the table is restored by itself");
  out.front().parents.clear();
  out.front().children.clear();
  AdoptInheritedParts(out.front(), {});
  out.front().sequence.owner_table = {};  // a sequence is restored alone when its table is not there
  out.front().sequence.owner_column = 0;
  out.front().sequence.identity = false;
  for (const IndexDescriptor& index : DropUnfinishedIndexes(out.front()))
    Note("index " + index.name + ": it was not finished");
  for (const RuleDescriptor& rule : std::exchange(out.front().rules, {}))
    Note("rule " + rule.name + ": rules are restored only with their database");
  std::erase_if(out.front().referenced_by, [&](const ReferenceDescriptor& r) { return r.child != table.id; });
  for (ColumnDescriptor& column : out.front().columns)
    std::erase_if(column.sequences, [&](DescriptorId id) { return backup_.Find(id) == nullptr; });
  for (const ColumnDescriptor& column : table.columns) {
    for (const DescriptorId id : column.sequences) {
      const TableDescriptor* const sequence = backup_.Find(id);
      if (sequence == nullptr) continue;
      out.push_back(*sequence);
      out.back().referenced_by.clear();  // by defaults of other tables
    }
  }
  return out;
}

// Tables that refer to this one refer to the one that is there, or have lost their keys with it.
void TableRestore::NoteReferences(const TableDescriptor& table) {
  for (const ReferenceDescriptor& reference : table.referenced_by) {
    const TableDescriptor* const child = backup_.Find(reference.child);
    if (child == nullptr || child->id == table.id) continue;
    for (const ForeignKeyDescriptor& key : child->foreign_keys)
      if (key.id == reference.foreign_key)
        Note("foreign key " + key.name + " of table " + child->name + ": it does not refer to the restored table");
  }
}

bool TableRestore::IsCopy() const {
  return (!command_.to_name.empty() && command_.to_name != command_.table) ||
         (!command_.to_schema.empty() && command_.to_schema != command_.schema);
}

void TableRestore::DisableTriggers(TableDescriptor& table) {
  if (table.kind != RelationKind::kTable) return;  // those of a view could not be enabled again
  for (TriggerDescriptor& trigger : table.triggers) {
    if (std::exchange(trigger.firing, TriggerFiring::kNever) != TriggerFiring::kNever)
      Note("trigger " + trigger.name + ": disabled, because the table is restored under another name");
  }
}

Status TableRestore::ChooseStatisticsNames(TableDescriptor& table) {
  if (table.statistics.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<TablePtr> others, ddl_.lookup.LatestTables(ddl_.context));
  const auto schema_of = [&](const TableDescriptor& owner, const StatisticsObject& object) {
    const DescriptorId own = object.schema.empty() ? DescriptorId() : ddl_.schemas.FindSchema(object.schema);
    return own ? own : owner.schema;
  };
  for (StatisticsObject& object : table.statistics) {
    const bool is_taken = std::ranges::any_of(others, [&](const TablePtr& other) {
      return std::ranges::any_of(other->descriptor.statistics, [&](const StatisticsObject& rival) {
        return rival.name == object.name && schema_of(other->descriptor, rival) == schema_of(table, object);
      });
    });
    if (is_taken) object.name = MakeObjectName(object.name, "", ToString(object.id));
  }
  return OkStatus();
}

void TableRestore::NotePublications(const TableDescriptor& source, const std::string& schema) {
  if (source.kind != RelationKind::kTable) return;
  const auto lists = [](const PublicationDescriptor& publication, DescriptorId object) {
    return std::ranges::count(publication.members, object, &PublicationMember::object) > 0;
  };
  for (const PublicationDescriptor& now : access_->descriptor().publications) {
    if (now.database != ddl_.scope.database()) continue;
    const auto* const then = FindReplicationObject(backup_.access->descriptor().publications,
                                                   backup_.access->FindDatabase(command_.database)->id, now.name);
    if (now.all_tables || lists(now, ddl_.schemas.FindSchema(schema))) {
      const bool truncates = (now.actions & PublicationDescriptor::kTruncate) != 0;
      Note("publication " + now.name + ": " +
           (IsCopy()    ? "it includes the copy, so subscribers stop until they have such a table"
            : truncates ? "subscribers receive a truncation and the restored rows"
                        : "it publishes no truncations, so subscribers retain their former rows"));
    } else if (!IsCopy() && then != nullptr && lists(*then, source.id)) {
      Note("publication " + now.name + ": the restored table is not part of it");
    }
  }
}

Status TableRestore::Settle(const std::string& schema, TableDescriptor& relation) {
  rights_->Settle(relation);
  const bool may_have_indexes =
      relation.kind == RelationKind::kTable || relation.kind == RelationKind::kMaterializedView;
  return may_have_indexes ? ChooseNames(schema, relation) : OkStatus();
}

Status TableRestore::Publish(const TableDescriptor& from, TableDescriptor to) {
  ddl_.changes.NoteCreated(to.id);
  UseFormerStorage(command_, from, to);
  ASSIGN_OR_RETURN(const TablePtr made, DescriptorWriter(ddl_).Publish(nullptr, std::move(to), RowStorage::kEmpty));
  AddStorage(from, made, command_.database, result_);
  return OkStatus();
}

Status TableRestore::CopyComments(const std::vector<TableDescriptor>& family, const Renumbering& copy) {
  kv::Batch write;
  for (CommentRecord comment : backup_.comments) {
    const auto is_its = [&](const TableDescriptor& relation) { return relation.id == comment.owner; };
    if (std::none_of(family.begin(), family.end(), is_its) || !copy.Has(comment.object)) continue;
    comment.object = copy.New(comment.object);
    comment.owner = copy.New(comment.owner);
    comment.database = ddl_.scope.database();
    const CommentId id{comment.owner, comment.class_oid, comment.object, comment.part};
    write.Put(CommentKey(id), wire::Encode(comment));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

namespace {

// What touches other relations than the family waits for the second call. `source`: the table as the backup has it, as
// ids of this cluster may be others there.
bool AsksOthers(const TableDescriptor& source, const ColumnDescriptor& column) {
  if (!column.default_sql) return false;
  const auto is_own = [&](DescriptorId id) {
    if (id.value() < kFirstUserDescriptorId) return true;  // a system catalog
    return std::any_of(source.columns.begin(), source.columns.end(), [&](const ColumnDescriptor& owner) {
      return std::find(owner.sequences.begin(), owner.sequences.end(), id) != owner.sequences.end();
    });
  };
  const std::vector<DescriptorId> asked = RelationsIn(*column.default_sql);
  return !std::all_of(asked.begin(), asked.end(), is_own);
}

TableDescriptor WithoutOthers(const TableDescriptor& source, const TableDescriptor& complete) {
  TableDescriptor out = complete;
  out.foreign_keys.clear();
  for (size_t i = 0; i < source.foreign_keys.size(); ++i)
    if (source.foreign_keys[i].parent == source.id) out.foreign_keys.push_back(complete.foreign_keys[i]);
  for (size_t i = 0; i < source.columns.size(); ++i)
    if (AsksOthers(source, source.columns[i])) out.columns[i].default_sql.reset();
  return out;
}

}  // namespace

Status TableRestore::Make() {
  ASSIGN_OR_RETURN(access_, ddl_.schemas.FindAccess(ddl_.context));
  ASSIGN_OR_RETURN(const TableDescriptor* const source, FindSource());
  if (source->is_partitioned()) {
    return UnsupportedError("restoring a partitioned table by itself")
        .WithHint("Restore its partitions one by one, or the whole database under a new name.");
  }
  rights_.emplace(backup_, access_, ddl_.scope.role(), result_);
  rights_->AddOwner(OwnerOf(*source));
  RETURN_IF_ERROR(rights_->CheckTypes(*source));
  RETURN_IF_ERROR(CheckRoutines(*source));
  std::string name;
  ASSIGN_OR_RETURN(const std::string schema, ChoosePlace(*source, name));
  std::vector<TableDescriptor> family = FamilyOf(*source);
  if (name != source->name) RETURN_IF_ERROR(CheckPoliciesOfRenamed(family.front()));
  NoteReferences(*source);
  NotePublications(*source, schema);
  if (IsCopy()) DisableTriggers(family.front());
  ASSIGN_OR_RETURN(auto ids, FindWhatIsRead(*source));
  RETURN_IF_ERROR(MatchColumns(ids, family.front()));
  if (command_.dry_run) {
    for (const TableDescriptor& relation : family)
      AddStorage(relation, MakeTable(relation, schema), command_.database, result_);
    result_.complete = family.front();
    return OkStatus();
  }
  ids[source->schema] = ddl_.schemas.FindSchema(schema);
  std::set<DescriptorId> own;
  for (const TableDescriptor& relation : family) CollectIds(relation, own);
  ASSIGN_OR_RETURN(const DescriptorId first, ddl_.scope.NewId(ddl_.context, own.size()));
  Renumbering copy(std::move(ids));
  copy.Assign(own, first);
  TableDescriptor table = family.front();
  copy.Apply(table);
  table.name = name;
  RETURN_IF_ERROR(Settle(schema, table));
  RETURN_IF_ERROR(ChooseStatisticsNames(table));
  // Subscribers may still have the rows of a former table of this name.
  if (table.kind == RelationKind::kTable && ddl_.scope.catalog().has_partitions()) ++table.truncations;
  if (!needs_.empty()) RETURN_IF_ERROR(DependencyGraph(ddl_).WriteNeeds(table.id, needs_));
  RETURN_IF_ERROR(Publish(family.front(), WithoutOthers(*source, table)));
  for (size_t i = 1; i < family.size(); ++i) {
    TableDescriptor sequence = family[i];
    copy.Apply(sequence);
    RETURN_IF_ERROR(Settle(schema, sequence));
    RETURN_IF_ERROR(ChooseSequenceName(schema, table, sequence));
    RETURN_IF_ERROR(Publish(family[i], std::move(sequence)));
  }
  result_.complete = std::move(table);
  return CopyComments(family, copy);
}

// ---- what touches others

StatusOr<TablePtr> TableRestore::FindNow(DescriptorId relation) {
  if (!command_.dry_run) return ddl_.lookup.LoadById(ddl_.context, relation);
  kv::Batch read;
  read.Get(DescriptorKey(relation));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!bytes) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
  return MakeTable(std::move(descriptor), "");
}

namespace {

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

}  // namespace

// Rows of another time may refer to what is gone: nobody has looked yet.
StatusOr<bool> TableRestore::AddForeignKey(const ForeignKeyDescriptor& key, TableDescriptor* table) {
  if (IsCopy()) {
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
  if (table == nullptr) return true;
  table->foreign_keys.push_back(key);
  table->foreign_keys.back().not_valid = true;
  const ReferenceDescriptor reference{table->id, key.id};
  RETURN_IF_ERROR(DescriptorWriter(ddl_).ChangeOther(
      key.parent, [&](TableDescriptor& parent) { parent.referenced_by.push_back(reference); }));
  return true;
}

Status TableRestore::AddForeignKeys(const TableDescriptor& source, const TableDescriptor& complete,
                                    TableDescriptor* table) {
  for (size_t i = 0; i < source.foreign_keys.size(); ++i) {
    if (source.foreign_keys[i].parent == source.id) continue;
    const ForeignKeyDescriptor& key = complete.foreign_keys[i];
    ASSIGN_OR_RETURN(const bool is_added, AddForeignKey(key, table));
    if (is_added || table == nullptr) continue;
    const auto is_its = [&](const CommentId& id) { return id.object == key.id; };
    RETURN_IF_ERROR(CommentStore(ddl_).ForgetComments(table->id, is_its));
  }
  return OkStatus();
}

Status TableRestore::AddDefaults(const TableDescriptor& source, const TableDescriptor& complete,
                                 TableDescriptor* table) {
  for (size_t i = 0; i < source.columns.size(); ++i) {
    const ColumnDescriptor& column = source.columns[i];
    if (!AsksOthers(source, column)) continue;
    bool are_here = true;
    for (const DescriptorId id : RelationsIn(*column.default_sql)) {
      const TableDescriptor* const before = backup_.Find(id);
      if (before != nullptr && before->sequence.owner_table == source.id) continue;
      ASSIGN_OR_RETURN(const TablePtr now, FindNow(id));
      are_here = are_here && before != nullptr && now && now->is_sequence() && now->name() == before->name;
    }
    if (!are_here) Note("default of column " + column.name + ": the sequence that it asks is not here");
    else if (table != nullptr) table->columns[i].default_sql = complete.columns[i].default_sql;
  }
  return OkStatus();
}

Status TableRestore::Complete(const RestoreResult& made) {
  ASSIGN_OR_RETURN(const TableDescriptor* const source, FindSource());
  if (command_.dry_run) {
    RETURN_IF_ERROR(AddForeignKeys(*source, made.complete, nullptr));
    return AddDefaults(*source, made.complete, nullptr);
  }
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, made.complete.id));
  if (!table) return InternalError("the restored table is missing");
  TableDescriptor after = table->descriptor;
  RETURN_IF_ERROR(AddForeignKeys(*source, made.complete, &after));
  RETURN_IF_ERROR(AddDefaults(*source, made.complete, &after));
  if (wire::Encode(after) == wire::Encode(table->descriptor)) return OkStatus();
  return DescriptorWriter(ddl_).Replace(table, std::move(after)).status();
}

// The table is restored without routines, so those that it uses must still exist.
Status TableRestore::CheckRoutines(TableDescriptor table) {
  table.rules.clear();
  std::vector<Oid> used;
  for (const TriggerDescriptor& trigger : table.triggers) used.push_back(trigger.function);
  for (const ColumnDescriptor& column : table.columns) used.push_back(column.type);
  for (const std::string* const sql : DefinitionsOf(table))
    std::ranges::copy(RoutinesNamedBy(*sql), std::back_inserter(used));
  ASSIGN_OR_RETURN(const AccessPtr access, ddl_.schemas.FindAccess(ddl_.context));
  for (const Oid id : used) {
    const RoutinePtr then = FindRoutine(*backup_.access, id);
    const RoutinePtr now = FindRoutine(*access, id);
    if (!then || (now && now->kind == then->kind && now->name == then->name && now->result == then->result &&
                  now->database == ddl_.scope.database()))
      continue;
    return Status(Code::kNotFound, "42704",
                  RoutineKindName(then->kind) + " \"" + then->name + "\", which the table uses, does not exist")
        .WithHint("Restore the whole database under a new name.");
  }
  return OkStatus();
}

}  // namespace orrery::sql
