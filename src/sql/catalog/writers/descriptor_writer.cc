#include "sql/catalog/writers/descriptor_writer.h"

#include <algorithm>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/user_types.h"
#include "orrery/sql/types/version_19.h"
#include "sql/catalog/ddl/composite_users.h"
#include "sql/catalog/ddl_errors.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/partitions/hierarchy_ddl.h"
#include "sql/catalog/records.h"
#include "sql/catalog/sequences/sequences.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comment_store.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/dependency_graph.h"
#include "sql/catalog/writers/dependency_locks.h"
#include "sql/catalog/writers/key_collations.h"
#include "sql/catalog/writers/residency.h"
#include "sql/catalog/writers/routine_writer.h"

namespace orrery::sql {

namespace {

// Features that an older release would ignore, writing rows without the index entries, checks or values.
bool NeedsAccess(const TableDescriptor& d) {
  return d.owner != 0 || d.grants || d.row_security || d.force_row_security || !d.policies.empty() ||
         std::any_of(d.columns.begin(), d.columns.end(),
                     [](const ColumnDescriptor& c) { return c.grants.has_value(); });
}

bool NeedsSchemaObjects(const TableDescriptor& d) {
  return !d.indexes.empty() || !d.foreign_keys.empty() || !d.referenced_by.empty() || d.kind != RelationKind::kTable ||
         std::any_of(d.columns.begin(), d.columns.end(),
                     [](const ColumnDescriptor& column) { return column.generated != Generated::kNever; }) ||
         std::any_of(d.checks.begin(), d.checks.end(), [](const CheckDescriptor& check) { return check.not_valid; });
}

bool NeedsNames(const TableDescriptor& d) {
  const auto has_collation = [](const ColumnDescriptor& column) { return SortsByRules(column.collation); };
  if (!d.key_collations.empty() || std::any_of(d.columns.begin(), d.columns.end(), has_collation)) return true;
  return d.kind == RelationKind::kView || d.kind == RelationKind::kMaterializedView ||
         std::any_of(d.indexes.begin(), d.indexes.end(), &IsInverted);
}

bool HasTuning(const TableDescriptor& d) {
  const auto is_marked = [](const IndexMarks& marks) { return marks.clustered || marks.replica_identity; };
  return d.replica_identity != ReplicaIdentity::kDefault || is_marked(d.primary_key_marks) ||
         std::ranges::any_of(d.columns, [](const ColumnDescriptor& column) { return column.tuning.has_value(); }) ||
         std::ranges::any_of(d.indexes, [&](const IndexDescriptor& index) {
           return is_marked(index.marks) ||
                  std::ranges::any_of(index.parts, [](const IndexPart& part) { return part.statistics.has_value(); });
         });
}

using NameRecords = std::vector<std::pair<std::string, NamespaceRecord>>;

NameRecords NamesOf(const TableDescriptor& d) {
  NameRecords out{{d.name, {d.id, {}}}};
  if (!d.primary_key_name.empty())
    out.emplace_back(d.primary_key_name, NamespaceRecord{DescriptorId(kIndexOids + d.id.value()), d.id});
  for (const IndexDescriptor& index : d.indexes) out.emplace_back(index.name, NamespaceRecord{index.id, d.id});
  return out;
}

const NamespaceRecord* FindName(const NameRecords& names, std::string_view name) {
  for (const auto& [candidate, record] : names)
    if (candidate == name) return &record;
  return nullptr;
}

// The sequences that the table's defaults use, except those that its columns own.
std::vector<DescriptorId> AskedOfOthers(const TableDescriptor* table) {
  std::vector<DescriptorId> out;
  if (!table) return out;
  const auto is_owned = [&](DescriptorId id) {
    return std::any_of(table->columns.begin(), table->columns.end(),
                       [&](const ColumnDescriptor& column) { return std::ranges::count(column.sequences, id) > 0; });
  };
  for (const ColumnDescriptor& column : table->columns) {
    if (!column.default_sql) continue;
    for (const DescriptorId id : RelationsIn(*column.default_sql))
      if (!is_owned(id) && std::ranges::count(out, id) == 0) out.push_back(id);
  }
  return out;
}

// An entry is removed by computing it again, so the row that an index passes to a function must keep its shape.
Status CheckWholeRowIndexes(const Table* before, const Table& after) {
  const auto shape = [](const Table& table) {
    std::vector<std::pair<std::string, Type>> columns;
    for (const ColumnDescriptor& column : table.columns())
      if (!column.hidden) columns.emplace_back(column.name, column.full_type());
    return columns;
  };
  for (const IndexDescriptor& index : after.descriptor.indexes) {
    std::string row = WholeRowIn(index.predicate_sql);
    for (const IndexPart& part : index.parts)
      if (row.empty()) row = WholeRowIn(part.expression_sql);
    if (row.empty()) continue;
    if (row != after.name()) return UnsupportedError("copying an index with a whole-row reference to another table");
    if (before == nullptr || shape(*before) == shape(after.target ? *after.target : after)) continue;
    return UnsupportedError("changing the columns of a table whose whole row is indexed")
        .WithHint("Drop index \"" + index.name + "\" first, and create it again afterwards.");
  }
  return OkStatus();
}

bool NeedsVersion22(const TableDescriptor& table) {
  for (const ColumnDescriptor& column : table.columns) {
    const bool is_in_key = std::ranges::count(table.primary_key, column.id, &KeyColumn::column_id) > 0;
    if (is_in_key && ElementTypeOf(BaseTypeOf(column.type)) != oid::kInvalid) return true;
  }
  for (const IndexDescriptor& index : table.indexes) {
    if (index.parts.size() > 1 && IsInverted(index)) return true;
    if (std::ranges::any_of(index.parts, &IndexPart::by_length)) return true;
  }
  return table.of_type != 0 || !CompositesInKeys(table).empty();
}

}  // namespace

// Older releases stored no name records for keys, so the record of a dropped name may belong to another object.
Status DescriptorWriter::WriteNames(const TableDescriptor* before, const TableDescriptor* after,
                                    kv::Batch& write) const {
  const NameRecords old_names = before ? NamesOf(*before) : NameRecords();
  const NameRecords new_names = after ? NamesOf(*after) : NameRecords();
  if (before && after && before->schema != after->schema) {
    RETURN_IF_ERROR(WriteNames(before, nullptr, write));
    return WriteNames(nullptr, after, write);
  }
  const DescriptorId schema = (before ? before : after)->schema;
  kv::Batch read;
  NameRecords gone;
  for (const auto& [name, record] : old_names) {
    if (FindName(new_names, name)) continue;
    gone.emplace_back(name, record);
    // The snapshot lacks the name of an index whose creation this statement has waited for.
    read.Get(NamespaceKey(schema, name), kv::LockStrength::kExclusive);
  }
  if (!gone.empty()) RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, read));
  for (size_t i = 0; i < gone.size(); ++i) {
    const auto& found = std::get<kv::GetResponse>(read.responses[i]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
    if (found && record.id == gone[i].second.id) write.Delete(NamespaceKey(schema, gone[i].first));
  }
  for (const auto& [name, record] : new_names) {
    const NamespaceRecord* const old = FindName(old_names, name);
    if (record.table && !ddl_.scope.catalog().has_schema_objects()) continue;
    if (!old) write.Insert(NamespaceKey(schema, name), wire::Encode(record));
    else if (old->id != record.id) write.Put(NamespaceKey(schema, name), wire::Encode(record));
  }
  return OkStatus();
}

Status DescriptorWriter::CheckClusterVersion(const TableDescriptor& after) const {
  if (!ddl_.scope.catalog().has_partitions() && NeedsPartitionsVersion(after))
    return {Code::kFailedPrecondition, "55000", "this table definition has to wait until the upgrade is finalized"};
  if (!ddl_.scope.catalog().has_version_26() && HasNondeterministicDeferrableKey(after))
    return AwaitsUpgrade("a nondeterministic collation in a deferrable constraint");
  if (!ddl_.scope.catalog().has_version_26() && !after.system_columns.empty())
    return AwaitsUpgrade("a privilege on a system column");
  if (!ddl_.scope.catalog().has_version_26() && after.is_partitioned() &&
      std::ranges::any_of(after.indexes, &IndexDescriptor::is_exclusion))
    return AwaitsUpgrade("an exclusion constraint on a partitioned table");
  if (!ddl_.scope.catalog().has_rules() && !after.rules.empty()) return AwaitsUpgrade("a rule");
  if (!ddl_.scope.catalog().has_composite_keys() && NeedsVersion22(after))
    return AwaitsUpgrade("this table definition");
  if (!ddl_.scope.catalog().has_schema_objects() && NeedsSchemaObjects(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "indexes, foreign keys, sequences, generated columns and NOT VALID constraints have to wait until "
                  "every node runs this release")
        .WithHint("A node of an older release would write rows without them.");
  }
  const auto is_deferrable = [](const IndexDescriptor& index) { return index.is_deferrable(); };
  if (!ddl_.scope.catalog().has_names() && std::any_of(after.indexes.begin(), after.indexes.end(), is_deferrable)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "deferrable unique constraints have to wait until every node runs this release")
        .WithHint("A node of an older release would not look for duplicates.");
  }
  const auto is_key = [](const IndexDescriptor& index) { return index.constraint == IndexConstraint::kPrimaryKey; };
  if (!ddl_.scope.catalog().has_deferrable_keys() && std::any_of(after.indexes.begin(), after.indexes.end(), is_key)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "deferrable primary keys have to wait until every node runs this release");
  }
  if (!ddl_.scope.catalog().has_hash_sharding() && HasBuckets(after))
    return Status(Code::kFailedPrecondition, "55000", "hash sharding has to wait until the upgrade is finalized");
  if (!ddl_.scope.catalog().has_table_tuning() && HasTuning(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "statistics targets, storage and options of columns, CLUSTER ON and REPLICA IDENTITY have to wait "
                  "until every node runs this release")
        .WithHint("A node of an older release would forget them with its next change of the table.");
  }
  if (after.values_apart && !ddl_.scope.catalog().has_values_apart())
    return Status(Code::kFailedPrecondition, "55000", "this table has to wait until every node runs this release");
  const auto has_default = [](const ColumnDescriptor& column) { return column.default_sql.has_value(); };
  if (after.kind == RelationKind::kView && !ddl_.scope.catalog().has_view_defaults() &&
      std::ranges::any_of(after.columns, has_default)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "defaults of views have to wait until every node runs this release")
        .WithHint("A node of an older release would insert the table's defaults instead.");
  }
  if (!ddl_.scope.catalog().has_access() && NeedsAccess(after))
    RETURN_IF_ERROR(AccessWriter(ddl_).FindAccessForChange().status());  // 55000
  if (!ddl_.scope.catalog().has_names() && NeedsNames(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "views, gin indexes and collations have to wait until every node runs this release")
        .WithHint(
            "A node of an older release would take them for tables, btree indexes and strings sorted by their bytes.");
  }
  return OkStatus();
}

StatusOr<TablePtr> DescriptorWriter::Publish(const TablePtr& before, TableDescriptor after, RowStorage storage) const {
  RETURN_IF_ERROR(SettleKeyCollations(before ? &before->descriptor : nullptr, after));
  RETURN_IF_ERROR(CheckClusterVersion(after));
  RETURN_IF_ERROR(CheckPartitionedTable(after));
  if (before) RETURN_IF_ERROR(CheckCollationsOfNewKeys(before.get(), after));
  if (after.of_type != 0 && !after.parents.empty())
    return Status(Code::kInvalidArgument, "42809", "cannot change inheritance of typed table");
  RETURN_IF_ERROR(ddl_.privileges.CheckMayUseTypes(ddl_.context, before ? &before->descriptor : nullptr, after));
  RETURN_IF_ERROR(DependencyLocks(ddl_).Hold(before ? &before->descriptor : nullptr, after));
  if (ddl_.scope.temporary() != nullptr && ddl_.scope.temporary()->id && after.schema == ddl_.scope.temporary()->id)
    after.temporary = true;
  if (before) RETURN_IF_ERROR(FollowResidency(ddl_, before->descriptor, after));
  RETURN_IF_ERROR(CheckResidency(after));
  if (before && before->descriptor.storage != after.storage && ddl_.scope.catalog().has_partitions())
    after.storage_changes = before->descriptor.storage_changes + 1;
  const DefinitionForms definitions(ddl_);
  RETURN_IF_ERROR(definitions.Fit(after, after));
  if (before) RETURN_IF_ERROR(ddl_.changes.AnnounceVersion(ddl_.context, *before));
  kv::Batch write;
  RETURN_IF_ERROR(WriteNames(before ? &before->descriptor : nullptr, &after, write));
  write.Put(DescriptorKey(after.id), ddl_.changes.Encode(after));
  const Status status = ddl_.scope.txn()->Run(ddl_.context, write);
  if (const auto* failed = kv::GetError<kv::ConditionFailedError>(status)) {
    for (const auto& [name, record] : NamesOf(after))
      if (NamespaceKey(after.schema, name) == failed->key) return NameIsTaken(name);
  }
  RETURN_IF_ERROR(status);
  if (before) RETURN_IF_ERROR(CommentStore(ddl_).ForgetCommentsOfParts(before->descriptor, after));
  std::string schema(ddl_.schemas.SchemaNameOf(after.schema));
  TablePtr table = MakeTable(std::move(after), std::move(schema));
  RETURN_IF_ERROR(CheckWholeRowIndexes(before.get(), *table));
  ddl_.scope.NoteTemporaryUse(*table);
  ddl_.changes.Record({.before = before, .after = table, .starts_empty = storage == RowStorage::kEmpty});
  RETURN_IF_ERROR(RoutineWriter(ddl_).OnPublished(before.get(), *table));
  RETURN_IF_ERROR(NoteDefaults(before ? &before->descriptor : nullptr, &table->descriptor));
  RETURN_IF_ERROR(DependencyGraph(ddl_).NoteNeeds(before ? &before->descriptor : nullptr, table->descriptor));
  if (!table->descriptor.rules.empty() || (before && !before->descriptor.rules.empty()))
    RETURN_IF_ERROR(DependencyGraph(ddl_).NoteNeedsOfRules(table->descriptor));
  return table;
}

StatusOr<TablePtr> DescriptorWriter::Replace(const TablePtr& before, TableDescriptor after, RowStorage storage) const {
  RETURN_IF_ERROR(SettleKeyCollations(before ? &before->descriptor : nullptr, after));
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *before));
  after.version = before->descriptor.version + 1;
  return Publish(before, std::move(after), storage);
}

Status DescriptorWriter::Drop(const TablePtr& relation) const {
  RETURN_IF_ERROR(Remove(relation));
  return NoteDefaults(&relation->descriptor, nullptr);
}

Status DescriptorWriter::Remove(const TablePtr& relation) const {
  RETURN_IF_ERROR(ddl_.changes.Lock(ddl_.context, *relation, TableLockMode::kAccessExclusive));
  kv::Batch write;
  RETURN_IF_ERROR(WriteNames(&relation->descriptor, nullptr, write));
  write.Delete(DescriptorKey(relation->id()));
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
  ddl_.changes.Record({.before = relation, .after = nullptr});
  RETURN_IF_ERROR(RoutineWriter(ddl_).OnRemoved(*relation));
  RETURN_IF_ERROR(DependencyGraph(ddl_).WriteNeeds(relation->id(), {}));
  return CommentStore(ddl_).ForgetComments(relation->id(), [](const CommentId&) { return true; });
}

Status DescriptorWriter::ChangeOther(DescriptorId id, const std::function<void(TableDescriptor&)>& change) const {
  ASSIGN_OR_RETURN(const TablePtr table, ddl_.lookup.LoadById(ddl_.context, id));
  if (!table) return InternalError("table " + ToString(id) + " of a foreign key is missing");
  RETURN_IF_ERROR(ddl_.changes.LockOut(ddl_.context, *table));
  TableDescriptor descriptor = table->descriptor;
  ++descriptor.version;
  change(descriptor);
  return Publish(table, std::move(descriptor)).status();
}

Status DescriptorWriter::NoteDefaults(const TableDescriptor* before, const TableDescriptor* after) const {
  const std::vector<DescriptorId> old_ones = AskedOfOthers(before);
  const std::vector<DescriptorId> new_ones = AskedOfOthers(after);
  const DescriptorId table = (before ? before : after)->id;
  const auto note = [&](DescriptorId id, bool asks) -> Status {
    ASSIGN_OR_RETURN(const TablePtr sequence, ddl_.lookup.LoadById(ddl_.context, id));
    if (!sequence || !sequence->is_sequence()) return OkStatus();
    TableDescriptor descriptor = sequence->descriptor;
    std::erase_if(descriptor.referenced_by, [&](const ReferenceDescriptor& r) { return r.child == table; });
    if (asks) descriptor.referenced_by.push_back({.child = table});
    return Replace(sequence, std::move(descriptor)).status();
  };
  for (const DescriptorId id : old_ones)
    if (std::ranges::count(new_ones, id) == 0) RETURN_IF_ERROR(note(id, false));
  for (const DescriptorId id : new_ones)
    if (std::ranges::count(old_ones, id) == 0) RETURN_IF_ERROR(note(id, true));
  return OkStatus();
}

}  // namespace orrery::sql
