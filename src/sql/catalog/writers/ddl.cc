// Schema changes of CatalogTxnImpl. Each writes the descriptor (its intent keeps newcomers out), waits until
// no other transaction uses the table, and only then changes data: what PostgreSQL's ACCESS EXCLUSIVE lock does.
#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "sql/catalog/ddl/alteration.h"
#include "sql/catalog/deparse/definition_forms.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/key_collations.h"

namespace orrery::sql {

Status NoSuchTable(const TableName& name) {
  const std::string full = name.schema.empty() ? name.name : name.schema + "." + name.name;
  return Status(Code::kNotFound, "42P01", "relation \"" + full + "\" does not exist");
}

Status NoSuchSchema(std::string_view name) {
  return {Code::kNotFound, "3F000", "schema \"" + std::string(name) + "\" does not exist"};
}

DdlNotice Skipping(std::string_view sqlstate, const std::string& message) {
  return {.severity = "NOTICE", .sqlstate = std::string(sqlstate), .message = message + ", skipping"};
}

// Why a statement about tables cannot have this one: it is a system catalog, a sequence or a view.
Status SystemCatalog(const Table& table) {
  if (table.descriptor.kind != RelationKind::kTable)
    return {Code::kInvalidArgument, "42809", "\"" + table.name() + "\" is not a table"};
  return Status(Code::kPermissionDenied, "42501", "permission denied: \"" + table.name() + "\" is a system catalog");
}

std::string HintToDrop(const Table& relation) {
  const std::string kind(KindName(relation));
  std::string word = kind;
  for (char& c : word) c = c >= 'a' && c <= 'z' ? char(c - 'a' + 'A') : c;
  return "Use DROP " + word + " to remove a " + kind + ".";
}

Status StillNeeded(std::string_view object, const std::vector<Dependent>& dependents) {
  std::string detail;
  for (const Dependent& d : dependents) detail += (detail.empty() ? "" : "\n") + d.object + " depends on " + d.on;
  return Status(Code::kFailedPrecondition, "2BP01",
                "cannot drop " + std::string(object) + " because other objects depend on " +
                    (object == kManyObjects ? "them" : "it"))
      .WithDetail(detail)
      .WithHint("Use DROP ... CASCADE to drop the dependent objects too.");
}

void NoteCascade(const std::vector<Dependent>& dependents, DdlResult& result) {
  if (dependents.empty()) return;
  DdlNotice notice{.severity = "NOTICE", .sqlstate = "00000", .message = "drop cascades to " + dependents[0].object};
  if (dependents.size() > 1) {
    notice.message = "drop cascades to " + std::to_string(dependents.size()) + " other objects";
    for (const Dependent& d : dependents)
      notice.detail += (notice.detail.empty() ? "" : "\n") + ("drop cascades to " + d.object);
  }
  result.notices.push_back(std::move(notice));
}

Status CatalogTxnImpl::RunDdl(const runtime::Context& context, const DdlCommand& command, DdlResult& result) {
  ORRERY_ASSERT(txn_ != nullptr, "CatalogTxn: SetTxn before RunDdl");
  return std::visit([&](const auto& c) { return Run(context, c, result); }, command);
}

StatusOr<std::string> CatalogTxnImpl::SchemaForCreation(const runtime::Context& context, std::string_view schema) {
  if (IsTemporary(schema)) return TemporaryForCreation(context);
  std::string chosen(schema);
  for (size_t i = 0; chosen.empty() && i < search_path_.size(); ++i) {
    if (IsTemporary(search_path_[i])) return TemporaryForCreation(context);
    if (!SchemaIdOf(search_path_[i])) continue;
    ASSIGN_OR_RETURN(const bool may_use, MayUseSchema(context, search_path_[i]));
    if (may_use) chosen = search_path_[i];
  }
  if (chosen.empty()) return Status(Code::kNotFound, "3F000", "no schema has been selected to create in");
  const DescriptorId id = FindSchema(chosen);
  if (!id) return NoSuchSchema(chosen);
  if (IsSystemSchema(id)) return PermissionDenied("schema", chosen);
  RETURN_IF_ERROR(CheckSchema(context, id, privilege::kCreate));
  RETURN_IF_ERROR(HoldSchema(context, id));
  return chosen;
}

Status CatalogTxnImpl::NoTable(const TableName& name) const {
  const bool is_known = name.schema.empty() || FindSchema(name.schema);
  return is_known ? NoSuchTable(name) : NoSuchSchema(name.schema);
}

StatusOr<bool> CatalogTxnImpl::SkipsSchema(const TableName& name, bool if_exists, DdlResult& result) const {
  const Status missing = NoTable(name);
  if (missing.sqlstate() != "3F000") return false;
  if (!if_exists) return missing;
  result.notices.push_back(Skipping("00000", std::string(missing.message())));
  return true;
}

Status CatalogTxnBase::CheckHasNames() const {
  if (catalog_.has_names()) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000",
                "databases, schemas, types and comments have to wait until every node runs this release")
      .WithHint("A node of an older release would not find what is in them.");
}

// A shared lock on the schema's record, which DROP SCHEMA needs for itself before it looks at what there is.
Status CatalogTxnImpl::HoldSchema(const runtime::Context& context, DescriptorId id) {
  const SchemaDescriptor* const schema = Names().FindSchema(id);
  if (schema == nullptr || !catalog_.has_names()) return OkStatus();
  const std::string key = NamespaceKey(schema->database, schema->name);
  kv::Batch read;
  read.Get(key, kv::LockStrength::kShared, kv::LockDurability::kReplicated);
  RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) { return txn_->Run(limited, read); }));
  const auto& found = std::get<kv::GetResponse>(read.responses[0]).value;
  NamespaceRecord record;
  if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
  if (record.id == id) return OkStatus();
  if (found || !IsFirstPublic(id)) return NoSuchSchema(schema->name);
  kv::Batch write;  // of a template's `public`, which is there by itself
  write.Put(key, wire::Encode(NamespaceRecord{id, {}}));
  return txn_->Run(context, write);
}

// Four ids a table: the table, its key's index, its key's constraint, one to spare.
StatusOr<DescriptorId> CatalogTxnBase::NewId(const runtime::Context& context, uint64_t count) {
  ASSIGN_OR_RETURN(const uint64_t n, catalog_.db().AllocateIds(context, kv::kNextDescriptorId, count));
  return DescriptorId(kFirstUserDescriptorId + n - 1);
}

Status CatalogTxnImpl::WriteDescriptor(const runtime::Context& context, const TableDescriptor& descriptor) {
  kv::Batch write;
  write.Put(DescriptorKey(descriptor.id), Definitions(*this, context).Encode(descriptor));
  return txn_->Run(context, write);
}

StatusOr<NamespaceRecord> CatalogTxnImpl::FindRelation(const runtime::Context& context, std::string_view schema,
                                                       std::string_view name) {
  if (const TablePtr table = catalog_.FindVirtual(schema, name)) return NamespaceRecord{table->id(), {}};
  kv::Batch lookup;
  lookup.Get(NamespaceKey(SchemaIdOf(schema), name));
  RETURN_IF_ERROR(txn_->Run(context, lookup));
  const auto& found = std::get<kv::GetResponse>(lookup.responses[0]).value;
  NamespaceRecord record;
  if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
  return record;
}

StatusOr<TablePtr> CatalogTxnImpl::LoadFrom(const runtime::Context& context, std::string_view schema,
                                            std::string_view name) {
  if (TablePtr table = catalog_.FindVirtual(schema, name)) return table;
  const DescriptorId schema_id = SchemaIdOf(schema);
  TablePtr own;
  if (OwnChange(schema_id, name, own)) return own;
  if (TablePtr locked = FindLocked(schema_id, name)) return locked;
  ASSIGN_OR_RETURN(const NamespaceRecord record, FindRelation(context, schema, name));
  if (!record.id || record.table) return TablePtr();
  ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, record.id));
  if (!table || table->name() != name || table->descriptor.schema != schema_id) return TablePtr();
  return table;
}

// Locks the descriptor.
StatusOr<TablePtr> CatalogTxnImpl::LoadById(const runtime::Context& context, DescriptorId id) {
  for (auto change = changes_.rbegin(); change != changes_.rend(); ++change) {
    if (change->after && change->after->id() == id) return change->after;
    if (change->before && change->before->id() == id) return TablePtr();  // dropped
  }
  for (const TablePtr& table : locked_)
    if (table->id() == id) return table;
  kv::Batch read;
  read.Get(DescriptorKey(id), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) { return txn_->Run(limited, read); }));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!bytes) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
  std::string schema(SchemaNameOf(descriptor.schema));
  NoteTemporaryUse(*loaded_.emplace_back(MakeTable(std::move(descriptor), std::move(schema))));
  return loaded_.back();
}

StatusOr<TablePtr> CatalogTxnImpl::TakeLoaded(const runtime::Context& context, DescriptorId id) {
  if (std::erase_if(loaded_, [&](const TablePtr& table) { return table->id() == id; }) == 0) return TablePtr();
  ASSIGN_OR_RETURN(TablePtr table, LoadById(context, id));  // a savepoint may have given the lock back meanwhile
  if (!table) return table;
  RETURN_IF_ERROR(LockOut(context, *table));
  return locked_.emplace_back(std::move(table));
}

StatusOr<TablePtr> CatalogTxnImpl::LoadForChange(const runtime::Context& context, const TableName& name) {
  if (!name.schema.empty()) {
    ASSIGN_OR_RETURN(const bool may_use, MayUseSchema(context, name.schema));
    if (!may_use) return PermissionDenied("schema", name.schema);
    return LoadFrom(context, name.schema, name.name);
  }
  for (const std::string& schema : SearchPath()) {
    if (!SchemaIdOf(schema)) continue;
    ASSIGN_OR_RETURN(const bool may_use, MayUseSchema(context, schema));
    if (!may_use) continue;
    ASSIGN_OR_RETURN(TablePtr table, LoadFrom(context, schema, name.name));
    if (table) return table;
  }
  return TablePtr();
}

TablePtr CatalogTxnBase::FindLocked(DescriptorId schema, std::string_view name) const {
  for (const TablePtr& table : locked_)
    if (table->descriptor.schema == schema && table->name() == name) return table;
  return nullptr;
}

StatusOr<TableUse> CatalogTxnImpl::FindTableForChange(const runtime::Context& context, std::string_view schema,
                                                      std::string_view name) {
  if (txn_ == nullptr) return FindTable(context, schema, name);
  ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, {std::string(schema), std::string(name)}));
  if (table) RETURN_IF_ERROR(CheckOwner(context, *table));  // before others have to wait
  if (!table || table->virtual_table) return TableUse{std::move(table), nullptr};
  RETURN_IF_ERROR(LockOut(context, *table));
  TablePtr own;
  if (!OwnChange(table->descriptor.schema, name, own) && !FindLocked(table->descriptor.schema, name))
    locked_.push_back(table);
  return TableUse{std::move(table), nullptr};
}

Status CatalogTxnImpl::LockOut(const runtime::Context& context, const Table& table) {
  const DescriptorId id = table.id();
  for (const auto& [done, at] : drained_)
    if (done == id) return OkStatus();
  uint64_t own_pins = 0;
  for (const auto& pin : pins_) own_pins += pin->table->id() == id;
  TableDescriptor next = table.descriptor;
  ++next.version;
  Timestamp drained;
  RETURN_IF_ERROR(WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    RETURN_IF_ERROR(WriteDescriptor(limited, next));
    ASSIGN_OR_RETURN(drained, catalog_.leases().Drain(limited, id, own_pins));
    return OkStatus();
  }));
  drained_.emplace_back(id, drained);
  return OkStatus();
}

Timestamp CatalogTxnBase::DrainedAt(DescriptorId id) const {
  for (const auto& [drained, at] : drained_)
    if (drained == id) return at;
  return {};
}

// What a rewrite reads must include all that the last users of the table committed.
Status CatalogTxnBase::CheckFresh(Timestamp drained) {
  if (txn_->isolation() == kv::IsolationLevel::kReadCommitted) {
    txn_->BeginStatement();
    return OkStatus();
  }
  if (drained < txn_->read_timestamp() || drained.IsZero()) return OkStatus();
  kv::KvError error;
  error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kSerializable,
                                   .txn_id = txn_->id(),
                                   .retry_ts = catalog_.db().Now(),
                                   .detail = "the table was in use since the transaction began"};
  return kv::ToStatus(error);
}

namespace {

// What an older release would skip: rows written by it would lack entries, checks or values.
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

Status NameIsTaken(std::string_view name) {
  return {Code::kAlreadyExists, "42P07", "relation \"" + std::string(name) + "\" already exists"};
}

}  // namespace

// Before schema objects were known, keys had no names of their own in the schema: what is to go may be another's.
Status CatalogTxnImpl::WriteNames(const runtime::Context& context, const TableDescriptor* before,
                                  const TableDescriptor* after, kv::Batch& write) {
  const NameRecords old_names = before ? NamesOf(*before) : NameRecords();
  const NameRecords new_names = after ? NamesOf(*after) : NameRecords();
  if (before && after && before->schema != after->schema) {
    RETURN_IF_ERROR(WriteNames(context, before, nullptr, write));
    return WriteNames(context, nullptr, after, write);
  }
  const DescriptorId schema = (before ? before : after)->schema;
  kv::Batch read;
  NameRecords gone;
  for (const auto& [name, record] : old_names) {
    if (FindName(new_names, name)) continue;
    gone.emplace_back(name, record);
    read.Get(NamespaceKey(schema, name));
  }
  if (!gone.empty()) RETURN_IF_ERROR(txn_->Run(context, read));
  for (size_t i = 0; i < gone.size(); ++i) {
    const auto& found = std::get<kv::GetResponse>(read.responses[i]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
    if (found && record.id == gone[i].second.id) write.Delete(NamespaceKey(schema, gone[i].first));
  }
  for (const auto& [name, record] : new_names) {
    const NamespaceRecord* const old = FindName(old_names, name);
    if (record.table && !catalog_.has_schema_objects()) continue;
    if (!old) write.Insert(NamespaceKey(schema, name), wire::Encode(record));
    else if (old->id != record.id) write.Put(NamespaceKey(schema, name), wire::Encode(record));
  }
  return OkStatus();
}

static bool HasTuning(const TableDescriptor& d) {
  const auto is_marked = [](const IndexMarks& marks) { return marks.clustered || marks.replica_identity; };
  return d.replica_identity != ReplicaIdentity::kDefault || is_marked(d.primary_key_marks) ||
         std::ranges::any_of(d.columns, [](const ColumnDescriptor& column) { return column.tuning.has_value(); }) ||
         std::ranges::any_of(d.indexes, [&](const IndexDescriptor& index) {
           return is_marked(index.marks) ||
                  std::ranges::any_of(index.parts, [](const IndexPart& part) { return part.statistics.has_value(); });
         });
}

StatusOr<TablePtr> CatalogTxnImpl::Publish(const runtime::Context& context, const TablePtr& before,
                                           TableDescriptor after, Storage storage) {
  RETURN_IF_ERROR(SettleKeyCollations(before ? &before->descriptor : nullptr, after));
  if (!catalog_.has_schema_objects() && NeedsSchemaObjects(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "indexes, foreign keys, sequences, generated columns and NOT VALID constraints have to wait until "
                  "every node runs this release")
        .WithHint("A node of an older release would write rows without them.");
  }
  const auto is_deferrable = [](const IndexDescriptor& index) { return index.is_deferrable(); };
  if (!catalog_.has_names() && std::any_of(after.indexes.begin(), after.indexes.end(), is_deferrable)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "deferrable unique constraints have to wait until every node runs this release")
        .WithHint("A node of an older release would not look for duplicates.");
  }
  const auto is_key = [](const IndexDescriptor& index) { return index.constraint == IndexConstraint::kPrimaryKey; };
  if (!catalog_.has_deferrable_keys() && std::any_of(after.indexes.begin(), after.indexes.end(), is_key)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "deferrable primary keys have to wait until every node runs this release");
  }
  if (!catalog_.has_table_tuning() && HasTuning(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "statistics targets, storage and options of columns, CLUSTER ON and REPLICA IDENTITY have to wait "
                  "until every node runs this release")
        .WithHint("A node of an older release would forget them with its next change of the table.");
  }
  const auto has_default = [](const ColumnDescriptor& column) { return column.default_sql.has_value(); };
  if (after.kind == RelationKind::kView && !catalog_.has_view_defaults() &&
      std::ranges::any_of(after.columns, has_default)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "defaults of views have to wait until every node runs this release")
        .WithHint("A node of an older release would insert the table's defaults instead.");
  }
  if (!catalog_.has_access() && NeedsAccess(after)) RETURN_IF_ERROR(FindAccessForChange(context).status());  // 55000
  if (!catalog_.has_names() && NeedsNames(after)) {
    return Status(Code::kFailedPrecondition, "55000",
                  "views, gin indexes and collations have to wait until every node runs this release")
        .WithHint(
            "A node of an older release would take them for tables, btree indexes and strings sorted by their bytes.");
  }
  RETURN_IF_ERROR(CheckMayUseTypes(context, before ? &before->descriptor : nullptr, after));
  RETURN_IF_ERROR(HoldTypes(context, before ? &before->descriptor : nullptr, after));
  if (temporary_ != nullptr && temporary_->id && after.schema == temporary_->id) after.temporary = true;
  const Definitions definitions(*this, context);
  RETURN_IF_ERROR(definitions.Fit(after, after));
  kv::Batch write;
  RETURN_IF_ERROR(WriteNames(context, before ? &before->descriptor : nullptr, &after, write));
  write.Put(DescriptorKey(after.id), definitions.Encode(after));
  const Status status = txn_->Run(context, write);
  if (const auto* failed = kv::GetError<kv::ConditionFailedError>(status)) {
    for (const auto& [name, record] : NamesOf(after))
      if (NamespaceKey(after.schema, name) == failed->key) return NameIsTaken(name);
  }
  RETURN_IF_ERROR(status);
  if (before) RETURN_IF_ERROR(ForgetCommentsOfParts(context, before->descriptor, after));
  std::string schema(SchemaNameOf(after.schema));
  TablePtr table = MakeTable(std::move(after), std::move(schema));
  NoteTemporaryUse(*table);
  changes_.push_back({.before = before, .after = table, .starts_empty = storage == Storage::kEmpty});
  RETURN_IF_ERROR(NoteDefaults(context, before ? &before->descriptor : nullptr, &table->descriptor));
  RETURN_IF_ERROR(NoteNeeds(context, before ? &before->descriptor : nullptr, table->descriptor));
  return table;
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const CreateTableCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const std::string schema, SchemaForCreation(context, command.schema));
  const std::string& name = command.descriptor.name;
  ASSIGN_OR_RETURN(const NamespaceRecord existing, FindRelation(context, schema, name));
  if (existing.id) {
    if (!command.if_not_exists) return NameIsTaken(name);
    result.notices.push_back(Skipping("42P07", std::string(NameIsTaken(name).message())));
    result.skipped = true;
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const AccessPtr access, FindAccess(context));
  if (access->FindType(SchemaIdOf(schema), name) != nullptr) {
    return Status(Code::kAlreadyExists, "42710", "type \"" + name + "\" already exists")
        .WithHint(
            "A relation has an associated type of the same name, so you must use a name that doesn't conflict "
            "with any existing type.");
  }
  TableDescriptor descriptor = command.descriptor;
  constexpr uint64_t kIdsOfTable = 4;
  ASSIGN_OR_RETURN(descriptor.id, NewId(context, kIdsOfTable + descriptor.indexes.size()));
  descriptor.schema = SchemaIdOf(schema);
  descriptor.storage = descriptor.id;
  descriptor.collation = access->CollationOf(database_);
  RETURN_IF_ERROR(GiveOwner(context, role_, descriptor));
  for (const ColumnSequence& sequence : command.sequences)
    RETURN_IF_ERROR(MakeColumnSequence(context, schema, sequence, descriptor));
  if (command.choose_key_name) {
    IndexDescriptor key{.name = "", .constraint = IndexConstraint::kPrimaryKey};
    descriptor.primary_key_name.clear();
    RETURN_IF_ERROR(NameIndex(context, schema, descriptor, key));
    descriptor.primary_key_name = key.name;
  }
  std::vector<IndexDescriptor> indexes = std::move(descriptor.indexes);
  descriptor.indexes.clear();
  for (IndexDescriptor& index : indexes) {
    index.id = DescriptorId(descriptor.id.value() + kIdsOfTable + descriptor.indexes.size());
    index.number = descriptor.next_index++;
    RETURN_IF_ERROR(NameIndex(context, schema, descriptor, index));
    descriptor.indexes.push_back(std::move(index));
  }
  drained_.emplace_back(descriptor.id, Timestamp());
  for (const AddForeignKeyCommand& key : command.foreign_keys)
    RETURN_IF_ERROR(AddForeignKey(context, key, schema, descriptor, nullptr));
  ASSIGN_OR_RETURN(result.made, Publish(context, nullptr, std::move(descriptor), Storage::kEmpty));
  for (const CopiedComments& copied : command.comments)
    RETURN_IF_ERROR(CopyComments(context, copied, result.made->descriptor));
  return OkStatus();
}

StatusOr<TablePtr> CatalogTxnImpl::Replace(const runtime::Context& context, const TablePtr& before,
                                           TableDescriptor after, Storage storage) {
  RETURN_IF_ERROR(SettleKeyCollations(before ? &before->descriptor : nullptr, after));
  RETURN_IF_ERROR(LockOut(context, *before));
  after.version = before->descriptor.version + 1;
  return Publish(context, before, std::move(after), storage);
}

Status CatalogTxnImpl::Drop(const runtime::Context& context, const TablePtr& relation) {
  RETURN_IF_ERROR(Remove(context, relation));
  return NoteDefaults(context, &relation->descriptor, nullptr);
}

Status CatalogTxnImpl::Remove(const runtime::Context& context, const TablePtr& relation) {
  RETURN_IF_ERROR(LockOut(context, *relation));
  kv::Batch write;
  RETURN_IF_ERROR(WriteNames(context, &relation->descriptor, nullptr, write));
  write.Delete(DescriptorKey(relation->id()));
  RETURN_IF_ERROR(txn_->Run(context, write));
  changes_.push_back({.before = relation, .after = nullptr});
  RETURN_IF_ERROR(WriteNeeds(context, relation->id(), {}));
  return ForgetComments(context, relation->id(), [](const CommentId&) { return true; });
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const DropTablesCommand& command, DdlResult& result) {
  RETURN_IF_ERROR(DropKeysOfTables(context, command, result));
  std::vector<TablePtr> dropped;
  for (const TableName& name : command.tables) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, name));
    if (!table) {
      ASSIGN_OR_RETURN(const FoundIndex index, FindIndexForChange(context, name));
      if (index.table) {
        return Status(Code::kInvalidArgument, "42809", "\"" + name.name + "\" is not a table")
            .WithHint("Use DROP INDEX to remove an index.");
      }
      ASSIGN_OR_RETURN(const bool is_skipped, SkipsSchema(name, command.if_exists, result));
      if (is_skipped) continue;
      const std::string message = "table \"" + name.name + "\" does not exist";
      if (!command.if_exists) return Status(Code::kNotFound, "42P01", message);
      result.notices.push_back(Skipping("00000", message));
      continue;
    }
    if (table->descriptor.kind != RelationKind::kTable) return SystemCatalog(*table).WithHint(HintToDrop(*table));
    if (table->virtual_table) return SystemCatalog(*table);
    RETURN_IF_ERROR(Drop(context, table));
    dropped.push_back(table);
  }
  ASSIGN_OR_RETURN(const std::vector<TablePtr> sequences, Owned(context, dropped));
  return DropSequences(context, sequences);
}

Status CatalogTxnImpl::Run(const runtime::Context& context, const TruncateTablesCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const std::vector<TableName> tables, TablesToTruncate(context, command, result));
  for (const TableName& name : tables) {
    ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, name));
    if (!table) return NoTable(name);
    if (table->virtual_table || table->descriptor.kind != RelationKind::kTable) return SystemCatalog(*table);
    RETURN_IF_ERROR(LockOut(context, *table));
    TableDescriptor descriptor = table->descriptor;
    ++descriptor.version;
    ASSIGN_OR_RETURN(descriptor.storage, NewId(context));
    RETURN_IF_ERROR(Publish(context, table, std::move(descriptor), Storage::kEmpty).status());
    if (command.restart_identity) RETURN_IF_ERROR(RestartOwned(context, *table));
  }
  return OkStatus();
}

namespace {

Status RenameColumn(const Table& table, const RenameCommand& command, TableDescriptor& descriptor) {
  const int ordinal = table.FindColumn(command.column);
  if (ordinal < 0) return {Code::kNotFound, "42703", "column \"" + command.column + "\" does not exist"};
  if (table.FindColumn(command.new_name) >= 0) {
    return {Code::kAlreadyExists, "42701",
            "column \"" + command.new_name + "\" of relation \"" + table.name() + "\" already exists"};
  }
  RETURN_IF_ERROR(CheckPoliciesOfRenamed(descriptor, command.column));
  UseColumnIds(descriptor);
  descriptor.columns[size_t(ordinal)].name = command.new_name;
  UseColumnNames(descriptor);
  return OkStatus();
}

Status RenameConstraint(const Table& table, const RenameCommand& command, TableDescriptor& descriptor) {
  if (!HasConstraint(descriptor, command.constraint)) {
    return {Code::kNotFound, "42704",
            "constraint \"" + command.constraint + "\" for table \"" + table.name() + "\" does not exist"};
  }
  const std::string relation = " for relation \"" + table.name() + "\" ";
  const auto is_index = [&](const std::string& name) {
    const auto has_name = [&](const Table::Index& index) { return index.descriptor.name == name; };
    return std::any_of(table.indexes.begin(), table.indexes.end(), has_name);
  };
  if (is_index(command.constraint) && is_index(command.new_name)) return NameIsTaken(command.new_name);
  if (HasConstraint(descriptor, command.new_name)) {
    return {Code::kAlreadyExists, "42710", "constraint \"" + command.new_name + "\"" + relation + "already exists"};
  }
  if (!descriptor.primary_key_name.empty() && descriptor.primary_key_name == command.constraint) {
    descriptor.primary_key_name = command.new_name;
    return OkStatus();
  }
  const auto rename = [&](auto& objects) {
    for (auto& object : objects) {
      if (object.name != command.constraint) continue;
      object.name = command.new_name;
      return true;
    }
    return false;
  };
  for (const IndexDescriptor& index : descriptor.indexes)  // an index alone is no constraint
    if (index.name == command.constraint && index.constraint != IndexConstraint::kNone && rename(descriptor.indexes))
      return OkStatus();
  if (!rename(descriptor.checks)) rename(descriptor.foreign_keys);
  return OkStatus();
}

}  // namespace

Status CatalogTxnImpl::Run(const runtime::Context& context, const RenameCommand& command, DdlResult& result) {
  ASSIGN_OR_RETURN(const TablePtr table, LoadForChange(context, command.table));
  const bool whole = command.column.empty() && command.constraint.empty();
  if (!table) {
    if (whole) {  // ALTER TABLE may name an index as well
      return Run(context, AlterIndexCommand{command.table, command.if_exists, command.new_name, {}}, result);
    }
    if (!command.if_exists) return NoTable(command.table);
    result.notices.push_back(Skipping("00000", "relation \"" + command.table.name + "\" does not exist"));
    return OkStatus();
  }
  RETURN_IF_ERROR(CheckOwner(context, *table));
  if (whole) RETURN_IF_ERROR(CheckSchema(context, table->descriptor.schema, privilege::kCreate));
  if (table->virtual_table && !table->is_sequence()) return SystemCatalog(*table);
  TableDescriptor descriptor = table->descriptor;
  ++descriptor.version;
  if (whole) RETURN_IF_ERROR(CheckPoliciesOfRenamed(descriptor));
  if (whole) descriptor.name = command.new_name;
  else if (table->is_sequence()) {
    return Status(Code::kInvalidArgument, "42809", "cannot rename columns of relation \"" + table->name() + "\"")
        .WithDetail("This operation is not supported for sequences.");
  } else if (!command.column.empty()) RETURN_IF_ERROR(RenameColumn(*table, command, descriptor));
  else RETURN_IF_ERROR(RenameConstraint(*table, command, descriptor));
  if (whole && command.new_name == table->name()) return NameIsTaken(command.new_name);
  RETURN_IF_ERROR(LockOut(context, *table));
  if (command.constraint.empty() && !table->is_sequence())
    RETURN_IF_ERROR(Definitions(*this, context).KeepMeanings(*table, descriptor));
  return Publish(context, table, std::move(descriptor)).status();
}

}  // namespace orrery::sql
