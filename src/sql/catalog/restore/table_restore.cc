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
#include "orrery/sql/catalog/fenced_database.h"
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
#include "sql/catalog/deparse/whole_rows.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"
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

Status TableRestore::FindWhatIsRead(const TableDescriptor& view, std::map<DescriptorId, DescriptorId>& ids) {
  for (const DependencyRecord& record : backup_.dependencies) {
    if (record.dependent != view.id || record.columns == std::vector{kRulesPart}) continue;
    if (family_.Has(record.needed)) {
      needs_[view.id].push_back({record.needed, {}, record.columns});
      continue;
    }
    // A definition may name what has no descriptor: a system catalog, an index.
    if (record.columns.empty() && backup_.Find(record.needed) == nullptr) continue;
    // A table can be restored without what only its defaults or indexes name.
    if (view.kind == RelationKind::kTable && std::ranges::count(RelationsOfConditions(view), record.needed) == 0)
      continue;
    ASSIGN_OR_RETURN(CatalogReader::Dependency need, FindNeed(record, view));
    ids[record.needed] = need.needed;
    need.needed = record.needed;
    needs_[view.id].push_back(std::move(need));
  }
  return OkStatus();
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
  const RelationLookup stored = DefinitionForms(ddl_).LookupWith({});
  const RelationLookup here = [&](const ParsedTableName& name) -> StatusOr<DescriptorPtr> {
    const DescriptorId id = IdOfRelation(name);
    if (!id) return stored(name);
    if (family_.Has(id)) return std::make_shared<const TableDescriptor>(*backup_.Find(id));
    if (!ids.contains(id)) return DescriptorPtr();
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
  if (names_.contains({schema, name})) return true;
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
  names_.emplace(schema, name);
  return schema;
}

// A partition follows the root's new name and schema. Its own name may be taken, if it has been detached since.
StatusOr<TableRestore::Place> TableRestore::PlacePartition(const TableDescriptor& partition, const Place& root) {
  const TableDescriptor& source = family_.tables.front();
  const SchemaDescriptor* const former = backup_.access->FindSchema(partition.schema);
  Place place{root.schema, partition.name};
  if (root.schema == command_.schema && former != nullptr && partition.schema != source.schema) {
    if (ddl_.schemas.FindSchema(former->name)) {
      ASSIGN_OR_RETURN(place.schema, SchemaLocks(ddl_).SchemaForCreation(former->name));
    } else {
      Note("partition " + partition.name + ": schema " + former->name + " does not exist, so it is in " + root.schema);
    }
  }
  if (root.name != source.name) {
    const std::string prefix = source.name + "_";
    const bool is_derived = partition.name.starts_with(prefix) && partition.name != prefix;
    place.name = MakeObjectName(root.name, partition.name.substr(is_derived ? prefix.size() : 0), "");
  }
  const std::string wanted = place.name;
  for (int attempt = 1;; ++attempt) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(place.schema, place.name));
    if (!is_taken && access_->FindType(ddl_.schemas.FindSchema(place.schema), place.name) == nullptr) break;
    place.name = MakeObjectName(wanted, "", std::to_string(attempt));
  }
  if (place.name != wanted) Note("partition " + wanted + ": restored as " + place.name + ", because its name is taken");
  names_.emplace(place.schema, place.name);
  return place;
}

Status TableRestore::ChoosePlaces() {
  Place root;
  ASSIGN_OR_RETURN(root.schema, ChoosePlace(family_.tables.front(), root.name));
  for (const TableDescriptor& table : family_.tables) {
    Place& place = places_[table.id] = root;
    if (&table != &family_.tables.front()) {
      ASSIGN_OR_RETURN(place, PlacePartition(table, root));
    }
    if (place.name != table.name) RETURN_IF_ERROR(CheckPoliciesOfRenamed(table));
  }
  return OkStatus();
}

// Indexes keep their names unless others have them: the table may be here as well.
Status TableRestore::ChooseNames(const std::string& schema, TableDescriptor& table) {
  if (!table.primary_key_name.empty()) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, table.primary_key_name));
    if (is_taken) {
      IndexDescriptor key{.name = "", .constraint = IndexConstraint::kPrimaryKey};
      table.primary_key_name.clear();
      RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, table, key));
      table.primary_key_name = key.name;
    }
    names_.emplace(schema, table.primary_key_name);
  }
  for (IndexDescriptor& index : table.indexes) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, index.name));
    if (is_taken) {
      IndexDescriptor renamed = index;
      renamed.name.clear();
      RETURN_IF_ERROR(IndexDdl(ddl_).NameIndex(schema, table, renamed));
      index.name = renamed.name;
    }
    names_.emplace(schema, index.name);
  }
  return OkStatus();
}

Status TableRestore::ChooseSequenceName(const TableDescriptor& table, TableDescriptor& sequence) {
  const auto& [schema, name] = places_.at(table.id);
  std::string column;
  for (const ColumnDescriptor& candidate : table.columns)
    if (candidate.id == sequence.sequence.owner_column) column = candidate.name;
  for (int attempt = 0;; ++attempt) {
    ASSIGN_OR_RETURN(const bool is_taken, IsTaken(schema, sequence.name));
    if (!is_taken) break;
    sequence.name = MakeObjectName(name, column, "seq" + (attempt > 0 ? std::to_string(attempt) : ""));
  }
  names_.emplace(schema, sequence.name);
  return OkStatus();
}

// ---- the table

// Tables that refer to this one refer to the one that is there, or have lost their keys with it.
void TableRestore::NoteReferences(const TableDescriptor& table) {
  for (const ReferenceDescriptor& reference : table.referenced_by) {
    const TableDescriptor* const child = backup_.Find(reference.child);
    if (child == nullptr || family_.Has(child->id)) continue;
    for (const ForeignKeyDescriptor& key : child->foreign_keys)
      if (key.id == reference.foreign_key)
        Note("foreign key " + key.name + " of table " + child->name + ": it does not refer to the restored table");
  }
}

void TableRestore::DisableTriggers(TableDescriptor& table) {
  if (table.kind != RelationKind::kTable) return;  // those of a view could not be enabled again
  for (TriggerDescriptor& trigger : table.triggers) {
    if (std::exchange(trigger.firing, TriggerFiring::kNever) != TriggerFiring::kNever && trigger.copy_of == 0)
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
  RETURN_IF_ERROR(PlaceStorage(ddl_, to));
  UseFormerStorage(command_, from, to);
  ASSIGN_OR_RETURN(const TablePtr made, DescriptorWriter(ddl_).Publish(nullptr, std::move(to), RowStorage::kEmpty));
  AddStorage(from, made, command_.database, result_);
  return OkStatus();
}

Status TableRestore::CopyComments(const Renumbering& copy) {
  kv::Batch write;
  for (CommentRecord comment : backup_.comments) {
    if (!family_.Has(comment.owner) || !copy.Has(comment.object)) continue;
    comment.object = copy.New(comment.object);
    comment.owner = copy.New(comment.owner);
    comment.database = ddl_.scope.database();
    const CommentId id{comment.owner, comment.class_oid, comment.object, comment.part};
    write.Put(CommentKey(id), wire::Encode(comment));
  }
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

Status TableRestore::Prepare(TableDescriptor& table, std::map<DescriptorId, DescriptorId>& ids) {
  rights_->AddOwner(OwnerOf(table));
  std::vector<RuleDescriptor> rules = std::exchange(table.rules, {});
  RETURN_IF_ERROR(rights_->CheckTypes(table));
  RETURN_IF_ERROR(CheckRoutines(table));
  for (RuleDescriptor& rule : rules) {
    const TableDescriptor holder{.rules = {rule}};
    if (rights_->CheckTypes(holder).ok() && CheckRoutines(holder).ok()) table.rules.push_back(std::move(rule));
    else Note("rule " + rule.name + ": a type or routine that it uses has been dropped or changed");
  }
  NoteReferences(*backup_.Find(table.id));
  if (IsCopy()) DisableTriggers(table);
  RETURN_IF_ERROR(FindWhatIsRead(table, ids));
  return MatchColumns(ids, table);
}

Status TableRestore::PublishSequence(const TableDescriptor& source, const Renumbering& copy) {
  const auto owner = std::ranges::find(family_.tables, source.sequence.owner_table, &TableDescriptor::id);
  const TableDescriptor& table = owner != family_.tables.end() ? *owner : family_.tables.front();
  TableDescriptor sequence = source;
  copy.Apply(sequence);
  sequence.schema = ddl_.schemas.FindSchema(places_.at(table.id).schema);
  rights_->Settle(sequence);
  RETURN_IF_ERROR(ChooseSequenceName(table, sequence));
  return Publish(source, std::move(sequence));
}

Status TableRestore::PublishTable(const TableDescriptor& source, const Renumbering& copy) {
  const Place& place = places_.at(source.id);
  TableDescriptor table = source;
  copy.Apply(table);
  table.schema = ddl_.schemas.FindSchema(place.schema);
  SetTableName(table, place.name);
  RETURN_IF_ERROR(Settle(place.schema, table));
  RETURN_IF_ERROR(ChooseStatisticsNames(table));
  // Subscribers may still have the rows of a former table of this name.
  if (table.kind == RelationKind::kTable && ddl_.scope.catalog().has_partitions()) ++table.truncations;
  std::vector<CatalogReader::Dependency>& needs = needs_[source.id];
  for (CatalogReader::Dependency& need : needs) need.needed = copy.New(need.needed);
  if (!needs.empty()) RETURN_IF_ERROR(DependencyGraph(ddl_).WriteNeeds(table.id, needs));
  RETURN_IF_ERROR(Publish(source, WithoutLinks(family_, source, table)));
  result_.complete.push_back(std::move(table));
  return OkStatus();
}

Status TableRestore::Make() {
  ASSIGN_OR_RETURN(access_, ddl_.schemas.FindAccess(ddl_.context));
  const DatabaseDescriptor* const destination = access_->FindDatabase(ddl_.scope.database());
  if (destination != nullptr && IsFenced(*destination)) {
    return Status(Code::kFailedPrecondition, "25006", "cannot restore into a database whose writes another one accepts")
        .WithHint("Check --host, or restore into a new database with --as-database.");
  }
  ASSIGN_OR_RETURN(const TableDescriptor* const source, FindSource());
  ASSIGN_OR_RETURN(family_, FamilyOf(backup_, *source));
  for (const std::string& notice : family_.notices) Note(notice);
  rights_.emplace(backup_, access_, ddl_.scope.role(), result_);
  RETURN_IF_ERROR(ChoosePlaces());
  const std::string& schema = places_.at(source->id).schema;
  NotePublications(*source, schema);
  std::map<DescriptorId, DescriptorId> ids;
  for (TableDescriptor& table : family_.tables) RETURN_IF_ERROR(Prepare(table, ids));
  if (command_.dry_run) {
    for (const TableDescriptor& table : family_.tables)
      AddStorage(table, MakeTable(table, places_.at(table.id).schema), command_.database, result_);
    for (const TableDescriptor& sequence : family_.sequences)
      AddStorage(sequence, MakeTable(sequence, schema), command_.database, result_);
    result_.complete = family_.tables;
    return OkStatus();
  }
  ids[source->schema] = ddl_.schemas.FindSchema(schema);
  std::set<DescriptorId> own;
  for (const TableDescriptor& table : family_.tables) CollectIds(table, own);
  for (const TableDescriptor& sequence : family_.sequences) CollectIds(sequence, own);
  ASSIGN_OR_RETURN(const DescriptorId first, ddl_.scope.NewId(ddl_.context, own.size()));
  Renumbering copy(std::move(ids));
  copy.Assign(own, first);
  // First, because a sequence lists the partitions whose defaults use it.
  for (const TableDescriptor& sequence : family_.sequences) RETURN_IF_ERROR(PublishSequence(sequence, copy));
  for (const TableDescriptor& table : family_.tables) RETURN_IF_ERROR(PublishTable(table, copy));
  return CopyComments(copy);
}

Status TableRestore::Complete(const RestoreResult& made) {
  ASSIGN_OR_RETURN(const TableDescriptor* const source, FindSource());
  ASSIGN_OR_RETURN(family_, FamilyOf(backup_, *source));
  RestoredLinks links(ddl_, backup_, command_, family_, result_);
  for (size_t i = 0; i < family_.tables.size(); ++i) RETURN_IF_ERROR(links.Add(family_.tables[i], made.complete.at(i)));
  return OkStatus();
}

// The table is restored without routines, so those that it uses must still exist.
Status TableRestore::CheckRoutines(TableDescriptor table) {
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
