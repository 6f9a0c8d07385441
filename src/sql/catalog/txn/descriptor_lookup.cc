#include "sql/catalog/txn/descriptor_lookup.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "orrery/base/assert.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/unlocked_lookup.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/records.h"
#include "sql/catalog/txn/basis_checks.h"

namespace orrery::sql {

namespace {

// The latest committed version, or null. Leaves no lock behind.
StatusOr<TablePtr> PeekByName(const runtime::Context& context, CatalogImpl& catalog, TableUser& user,
                              const LeaseManager::Wanted& wanted) {
  const size_t pinned = user.pins().size();
  if (const TableLeasePtr lease = catalog.leases().FindPinned(user, wanted)) {
    user.UnpinFrom(pinned);
    return lease->table;
  }
  ASSIGN_OR_RETURN(CommittedValue stored,
                   ReadCommitted(context, catalog.db(), NamespaceKey(wanted.schema, wanted.name)));
  NamespaceRecord record;
  if (stored.value) RETURN_IF_ERROR(wire::Decode(*stored.value, record));
  if (!record.id || record.table) return TablePtr();
  ASSIGN_OR_RETURN(stored, ReadCommitted(context, catalog.db(), DescriptorKey(record.id)));
  if (!stored.value) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*stored.value));
  return MakeTable(std::move(descriptor), std::string(wanted.schema_name));
}

kv::LockStrength DescriptorLockFor(TableLockMode mode) {
  return mode == TableLockMode::kShare ? kv::LockStrength::kShared : kv::LockStrength::kExclusive;
}

}  // namespace

StatusOr<TableUse> DescriptorLookup::UseOwn(const runtime::Context& context, TablePtr table, TableLockMode mode) {
  if (!table) return TableUse{};
  scope_.NoteTemporaryUse(*table);
  // SHARE is the only strong mode that other transactions may hold as well.
  const bool upgrades = mode == TableLockMode::kRowExclusive && changes_.Holds(table->id(), TableLockMode::kShare);
  if (upgrades) RETURN_IF_ERROR(changes_.Lock(context, *table, TableLockMode::kShareRowExclusive));
  return TableUse{.table = std::move(table), .mode = mode};
}

StatusOr<TableLeasePtr> DescriptorLookup::Lease(const runtime::Context& context, const LeaseManager::Wanted& wanted) {
  TableUser& user = pins_.user();
  for (const TableUser::Pin& pin : user.pins()) {
    for (const TableLeasePtr& pinned : pin.leases()) {
      if (pinned->table->descriptor.schema != wanted.schema || pinned->table->name() != wanted.name) continue;
      if (TableLeasePtr lease = pinned; user.TryPin(lease, wanted.mode)) return lease;
    }
  }
  TableLeasePtr lease;
  RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    ASSIGN_OR_RETURN(lease, scope_.catalog().leases().Acquire(limited, user, wanted));
    return OkStatus();
  }));
  scope_.catalog().RenewIfDue();
  RETURN_IF_ERROR(CheckSchema(context, scope_, changes_, wanted.schema, CatalogCache::kIsFresh));
  return lease;
}

StatusOr<TableUse> DescriptorLookup::FindIn(const runtime::Context& context, std::string_view schema,
                                            std::string_view name, TableLockMode mode) {
  if (TablePtr table = schemas_.FindVirtual(schema, name)) return TableUse{table, nullptr};
  const DescriptorId id = schemas_.FindSchema(schema);
  if (!id || IsSystemSchema(id)) return TableUse{};
  if (scope_.IsTemporary(schema)) schema = scope_.temporary()->name;  // a lease remembers the name of the schema
  TablePtr own;
  if (changes_.OwnChange(id, name, own)) return UseOwn(context, std::move(own), mode);
  if (TablePtr locked = changes_.FindLocked(id, name)) return UseOwn(context, std::move(locked), mode);
  if (mode == kNoTableLock) {
    ASSIGN_OR_RETURN(TablePtr table, PeekByName(context, scope_.catalog(), pins_.user(), {id, schema, name}));
    if (!table || !table->is_sequence()) return TableUse{.table = std::move(table)};
    mode = TableLockMode::kAccessShare;
  }
  const LeaseManager::Wanted wanted{id, schema, name, mode, scope_.database()};
  const size_t pinned = pins_.user().pins().size();
  TableLeasePtr lease;
  const auto is_it = [&](const TablePtr& t) { return t->descriptor.schema == id && t->name() == name; };
  if (const auto loaded = std::ranges::find_if(changes_.loaded(), is_it); loaded != changes_.loaded().end()) {
    lease = scope_.catalog().leases().FindPinned(pins_.user(), wanted);
    if (!lease) {
      ASSIGN_OR_RETURN(TablePtr table, TakeLoaded(context, (*loaded)->id()));
      if (table && is_it(table)) return UseOwn(context, std::move(table), mode);
    }
  }
  if (!lease) {
    ASSIGN_OR_RETURN(lease, Lease(context, wanted));
  }
  if (!lease) return TableUse{};
  scope_.NoteTemporaryUse(*lease->table);
  if (lease->table->is_sequence()) {  // pinned only briefly, so that no schema change waits for the commit
    pins_.user().UnpinFrom(pinned);
    return TableUse{lease->table, lease};
  }
  return AsOfSnapshot(context, {.table = lease->table, .lease = lease, .mode = mode});
}

StatusOr<TableUse> DescriptorLookup::FindTable(const runtime::Context& context, std::string_view schema,
                                               std::string_view name, TableLockMode mode) {
  if (!schema.empty()) {
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, schema));
    if (!may_use) return PermissionDenied("schema", schema);
    return FindIn(context, schema, name, mode);
  }
  const auto is_temporary = [&](const std::string& candidate) { return scope_.IsTemporary(candidate); };
  if (changes_.HasTemporary(name) && std::ranges::none_of(scope_.search_path(), is_temporary)) {
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, scope_.temporary()->name, name, mode));
    if (use.table) return use;
  }
  if (std::find(scope_.search_path().begin(), scope_.search_path().end(), "pg_catalog") == scope_.search_path().end())
    if (TablePtr table = schemas_.FindVirtual("pg_catalog", name)) return TableUse{table, nullptr};
  DescriptorId searched;  // an earlier schema, in which such a relation may be created later
  for (const std::string& candidate : scope_.search_path()) {
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, candidate));
    if (!may_use || (is_temporary(candidate) && !changes_.HasTemporary(name)))
      continue;  // the key of a plan covers those
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, candidate, name, mode));
    const DescriptorId id = schemas_.FindSchema(candidate);
    use.may_be_hidden = searched && searched != id;
    if (use.table) return use;
    if (id && !IsSystemSchema(id)) searched = id;
  }
  return TableUse{};
}

StatusOr<TableUse> DescriptorLookup::FindTableById(const runtime::Context& context, DescriptorId id,
                                                   TableLockMode mode) {
  ASSIGN_OR_RETURN(TableUse use, UseById(context, id, mode));
  if (use.table) NoteNameOf(scope_, *use.table);
  return use;
}

StatusOr<TableUse> DescriptorLookup::UseById(const runtime::Context& context, DescriptorId id, TableLockMode mode) {
  if (std::optional<TablePtr> own = changes_.FindOwn(id)) return UseOwn(context, std::move(*own), mode);
  for (const auto& pin : pins_.user().pins()) {
    if (!pin.group && pin.lease->table->id() == id && pins_.user().TryPin(pin.lease, mode))
      return AsOfSnapshot(context, {.table = pin.lease->table, .lease = pin.lease, .mode = mode});
  }
  // Leases are taken by name, and the name may change meanwhile.
  if (const TablePtr held = scope_.catalog().leases().Peek(id); held && schemas_.IsOfDatabase(held->descriptor)) {
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, schemas_.SchemaNameOf(held->descriptor.schema), held->name(), mode));
    if (use.table && use.table->id() == id) return use;
  }
  constexpr int kAttemptsMax = 8;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const CommittedValue stored, ReadCommitted(context, scope_.catalog().db(), DescriptorKey(id)));
    const auto& bytes = stored.value;
    if (!bytes) return TableUse{};
    ASSIGN_OR_RETURN(const TableDescriptor descriptor, DecodeDescriptor(*bytes));
    if (!schemas_.IsOfDatabase(descriptor)) return TableUse{};
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, schemas_.SchemaNameOf(descriptor.schema), descriptor.name, mode));
    if (use.table && use.table->id() == id) return use;
  }
  return Status(Code::kAborted, "40001", "table " + ToString(id) + " keeps changing");
}

StatusOr<std::vector<TablePtr>> DescriptorLookup::ListTables(const runtime::Context& context) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> out, ListAllTables(context));
  if (scope_.database() == kAllDatabases) return out;  // with the temporary tables of all sessions
  std::erase_if(out, [&](const TablePtr& table) { return !schemas_.IsOfDatabase(table->descriptor); });
  return out;
}

StatusOr<std::vector<TablePtr>> DescriptorLookup::ListAllTables(const runtime::Context& context) {
  const auto run = [&](kv::Batch& read) {
    return scope_.txn() ? scope_.txn()->Run(context, read) : scope_.catalog().db().Read(context, read);
  };
  const auto name_of = [&](DescriptorId schema) { return schemas_.SchemaNameOf(schema); };
  ASSIGN_OR_RETURN(const StoredRelationsPtr stored, scope_.catalog().relations().Read(context, run, name_of));
  std::vector<TablePtr> out;
  out.reserve(stored->entries.size());
  for (const StoredRelations::Entry& entry : stored->entries) out.push_back(entry.table);
  return out;
}

RelationsPtr DescriptorLookup::UpdatedRelations(const RelationScope& scope) const {
  if (!reuses_relations_ || !relations_.found || relations_.removals != changes_.removals() ||
      relations_.scope != std::tuple(scope.access_version, scope.database, scope.temporary))
    return nullptr;
  ORRERY_ASSERT(relations_.change_count <= changes_.size(), "without a removal, changes are only added");
  if (relations_.change_count == changes_.size()) return relations_.found;
  const std::vector<CatalogTxn::RelationChange> changes = changes_.Since(relations_.change_count);
  if (relations_.change_count + changes.size() != changes_.size()) return nullptr;  // a schema may have changed
  std::map<DescriptorId, TablePtr> by_id;
  for (const TablePtr& table : relations_.found->tables()) by_id[table->id()] = table;
  for (const TablePtr& sequence : relations_.found->sequences()) by_id[sequence->id()] = sequence;
  for (const CatalogTxn::RelationChange& change : changes) {
    if (change.before) by_id.erase(change.before->id());
    if (change.after) by_id[change.after->id()] = change.after;
  }
  StoredRelations stored;
  for (const auto& [id, table] : by_id) stored.entries.push_back({.table = table});
  return SelectRelations(stored, scope, schemas_.virtual_tables());
}

StatusOr<RelationsPtr> DescriptorLookup::FindRelations(const runtime::Context& context) {
  const Timestamp at = scope_.txn() ? scope_.txn()->read_timestamp() : Timestamp();
  if (at != Timestamp() && relations_.found && relations_.at == at && relations_.change_count == changes_.size() &&
      relations_.removals == changes_.removals())
    return relations_.found;
  const RelationScope scope{
      .access_version = schemas_.Names().version(),
      .database = scope_.database(),
      .temporary = scope_.temporary() != nullptr ? scope_.temporary()->id : DescriptorId(),
      .name_of = [&](DescriptorId schema) { return schemas_.SchemaNameOf(schema); },
      .includes = [&](const TableDescriptor& relation) { return schemas_.IsOfDatabase(relation); },
  };
  RelationsPtr found;
  Timestamp quiet_since;
  if (changes_.empty() && (!scope_.txn() || scope_.txn()->isolation() == kv::IsolationLevel::kReadCommitted)) {
    ASSIGN_OR_RETURN(found, scope_.catalog().relations().Find(context, scope, scope_.catalog().hears_of_relations(),
                                                              schemas_.virtual_tables()));
  } else if (scope_.txn()->isolation() == kv::IsolationLevel::kReadCommitted && scope_.catalog().hears_of_relations()) {
    quiet_ = scope_.catalog().relations().Continue(quiet_);
    if (relations_.quiet_since == quiet_.start) found = UpdatedRelations(scope);
    if (found || at > quiet_.start) quiet_since = quiet_.start;
  } else if (relations_.at == at) {  // the same snapshot
    found = UpdatedRelations(scope);
  }
  if (!found) {
    const auto run = [&](kv::Batch& read) { return scope_.txn()->Run(context, read); };
    ASSIGN_OR_RETURN(const StoredRelationsPtr stored, scope_.catalog().relations().Read(context, run, scope.name_of));
    found = SelectRelations(*stored, scope, schemas_.virtual_tables());
  }
  relations_ = {.found = found,
                .at = at,
                .change_count = changes_.size(),
                .removals = changes_.removals(),
                .scope = {scope.access_version, scope.database, scope.temporary},
                .quiet_since = quiet_since};
  return found;
}

bool DescriptorLookup::Use(const std::vector<TableUse>& uses) {
  for (size_t i = 0; i < uses.size(); ++i) {
    const TableUse& use = uses[i];
    if (use.group && changes_.empty() && !MayBeOlder(*use.group) &&
        scope_.catalog().leases().PinGroup(pins_.user(), use)) {
      i += use.group->leases.size() - 1;
      continue;
    }
    const bool may_be_hidden = !changes_.empty() && use.table && !use.table->descriptor.temporary;
    if (may_be_hidden && changes_.HasTemporary(use.table->name())) return false;
    if (!use.lease) {
      if (use.table && use.table->virtual_table && !use.table->is_sequence()) continue;
      return false;
    }
    if (SnapshotIsOlder(*use.table)) return false;  // FindTable knows what it may read
    if (!changes_.empty()) {
      TablePtr own;
      if (changes_.OwnChange(use.table->descriptor.schema, use.table->name(), own)) return false;
    }
    scope_.NoteTemporaryUse(*use.table);
    const size_t pinned = pins_.user().pins().size();
    if (!scope_.catalog().leases().Pin(pins_.user(), use.lease, use.mode)) return false;
    if (use.table->is_sequence()) pins_.user().UnpinFrom(pinned);
  }
  if (!uses.empty()) scope_.catalog().RenewIfDue();
  return true;
}

StatusOr<NamespaceRecord> DescriptorLookup::FindRelation(const runtime::Context& context, std::string_view schema,
                                                         std::string_view name) {
  if (const TablePtr table = schemas_.FindVirtual(schema, name)) return NamespaceRecord{table->id(), {}};
  kv::Batch lookup;
  lookup.Get(NamespaceKey(schemas_.FindSchema(schema), name));
  RETURN_IF_ERROR(scope_.txn()->Run(context, lookup));
  const auto& found = std::get<kv::GetResponse>(lookup.responses[0]).value;
  NamespaceRecord record;
  if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
  return record;
}

StatusOr<TablePtr> DescriptorLookup::LoadFrom(const runtime::Context& context, std::string_view schema,
                                              std::string_view name) {
  if (TablePtr table = schemas_.FindVirtual(schema, name)) return table;
  const DescriptorId schema_id = schemas_.FindSchema(schema);
  TablePtr own;
  if (changes_.OwnChange(schema_id, name, own)) return own;
  if (TablePtr locked = changes_.FindLocked(schema_id, name)) return locked;
  ASSIGN_OR_RETURN(const NamespaceRecord record, FindRelation(context, schema, name));
  if (!record.id && !IsSystemSchema(schema_id)) RETURN_IF_ERROR(CheckSchema(context, scope_, changes_, schema_id));
  if (!record.id || record.table) return TablePtr();
  ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, record.id));
  if (!table || table->name() != name || table->descriptor.schema != schema_id) return TablePtr();
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadById(const runtime::Context& context, DescriptorId id) {
  if (std::optional<TablePtr> own = changes_.FindOwn(id)) return std::move(*own);
  TablePtr table;
  const auto shown = pins_.ShowWait(id, scope_.locking().mode);
  RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
    for (kv::Txn& txn = *scope_.txn();;) {
      const uint32_t unlocked = txn.CreateSavepoint(kv::SavepointUse::kClient);
      kv::Batch read;
      read.Get(DescriptorKey(id), load_strength_);
      RETURN_IF_ERROR(txn.Run(limited, read));
      std::optional<TableDescriptor> descriptor;
      if (const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value) {
        ASSIGN_OR_RETURN(descriptor, DecodeDescriptor(*bytes));
      }
      // The job needs the descriptor for each of its steps.
      const bool waits = descriptor && descriptor->change && scope_.locking().waits_for_jobs;
      if (waits) RETURN_IF_ERROR(txn.RollbackTo(limited, unlocked, kv::SavepointUse::kClient));
      txn.ReleaseSavepoint(unlocked);
      if (descriptor && !waits) {
        std::string schema(schemas_.SchemaNameOf(descriptor->schema));
        table = MakeTable(std::move(*descriptor), std::move(schema));
        // The lock remains if the check fails. Without this note, a rerun would wait for its own lock to get a lease.
        changes_.NoteLoaded(table);
      }
      if (!waits) return CheckLockedDescriptor(limited, scope_, id, std::get<kv::GetResponse>(read.responses[0]));
      RETURN_IF_ERROR(pins_.AwaitJob(limited, id));
      txn.BeginStatement();
    }
  }));
  if (!table) return table;
  NoteNameOf(scope_, *table);
  scope_.NoteTemporaryUse(*table);
  return table;
}

StatusOr<TablePtr> DescriptorLookup::TakeLoaded(const runtime::Context& context, DescriptorId id) {
  const auto loaded = std::ranges::find(changes_.loaded(), id, &Table::id);
  if (loaded == changes_.loaded().end()) return TablePtr();
  const bool has_gates = HasGates((*loaded)->descriptor) && scope_.catalog().leases().has_lock_modes();
  if (has_gates) changes_.ForgetLoaded(id);  // otherwise its lock blocks leases even if the rest fails
  TablePtr table;
  for (const TableLockMode mode :
       has_gates ? changes_.TakeDoubtful(id) : std::vector{TableLockMode::kAccessExclusive}) {
    if (mode == TableLockMode::kShareUpdateExclusive) continue;  // it blocks no lease
    if (has_gates) {
      const TableLockKey gate{.table = id, .mode = mode};
      ASSIGN_OR_RETURN(const auto held, FindHeldGate(context, scope_.catalog().db(), {&gate, 1}));
      if (!held) continue;
    }
    ASSIGN_OR_RETURN(table, LoadToLock(mode, [&] { return LoadById(context, id); }));
    if (table) RETURN_IF_ERROR(changes_.Lock(context, *table, mode));
  }
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadToLock(TableLockMode mode, absl::FunctionRef<StatusOr<TablePtr>()> load) {
  load_strength_ = DescriptorLockFor(mode);
  StatusOr<TablePtr> table = load();
  load_strength_ = kv::LockStrength::kExclusive;
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadForChange(const runtime::Context& context, const TableName& name) {
  ASSIGN_OR_RETURN(TablePtr table, LoadAlongPath(context, name));
  RETURN_IF_ERROR(CheckMeaning(scope_, changes_, name, table));
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadAlongPath(const runtime::Context& context, const TableName& name) {
  if (!name.schema.empty()) {
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, name.schema));
    if (!may_use) return PermissionDenied("schema", name.schema);
    return LoadFrom(context, name.schema, name.name);
  }
  for (const std::string& schema : schemas_.SearchPath()) {
    if (!schemas_.FindSchema(schema)) continue;
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, schema));
    if (!may_use) continue;
    ASSIGN_OR_RETURN(TablePtr table, LoadFrom(context, schema, name.name));
    if (table) return table;
  }
  return TablePtr();
}

StatusOr<TableUse> DescriptorLookup::FindTableForChange(const runtime::Context& context, std::string_view schema,
                                                        std::string_view name) {
  if (scope_.txn() == nullptr) return FindTable(context, schema, name);
  ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, {std::string(schema), std::string(name)}));
  if (table) {  // before others have to wait
    RETURN_IF_ERROR(scope_.locking().maintains ? privileges_.CheckMayMaintain(context, *table)
                                               : privileges_.CheckOwner(context, *table));
  }
  if (!table || table->virtual_table) return TableUse{std::move(table), nullptr};
  RETURN_IF_ERROR(changes_.LockOut(context, *table));
  return TableUse{std::move(table), nullptr};
}

StatusOr<FoundIndex> DescriptorLookup::FindIndexForChange(const runtime::Context& context, const TableName& name) {
  const std::vector<std::string> path = name.schema.empty() ? schemas_.SearchPath() : std::vector{name.schema};
  for (const std::string& schema : path) {
    if (!schemas_.FindSchema(schema)) continue;
    ASSIGN_OR_RETURN(const NamespaceRecord record, FindRelation(context, schema, name.name));
    if (!record.id) continue;
    if (!record.table) return FoundIndex();  // a table hides indexes later on the path
    ASSIGN_OR_RETURN(TablePtr table, LoadById(context, record.table));
    ASSIGN_OR_RETURN(const NamespaceRecord after_wait, FindRelation(context, schema, name.name));
    if (after_wait.id != record.id) return FindIndexForChange(context, name);  // a job has dropped it
    // The locked descriptor is the latest one, and may lack an index whose name is still in the snapshot.
    const bool exists = table && (table->FindIndex(record.id) != nullptr ||
                                  std::ranges::count(table->descriptor.indexes, record.id, &IndexDescriptor::id) > 0);
    if (exists) return FoundIndex{std::move(table), record.id};
  }
  return FoundIndex();
}

StatusOr<DescriptorId> DescriptorLookup::FindIndex(const runtime::Context& context, std::string_view schema,
                                                   std::string_view name) {
  const std::vector<std::string> path = schema.empty() ? schemas_.SearchPath() : std::vector{std::string(schema)};
  for (const std::string& candidate : path) {
    if (!schemas_.FindSchema(candidate)) continue;
    const std::string key = NamespaceKey(schemas_.FindSchema(candidate), name);
    ASSIGN_OR_RETURN(const KvBlock found, scope_.ScanForView(context, {key, key + '\0'}));
    NamespaceRecord record;
    if (auto row = found.Begin(); row.Next()) RETURN_IF_ERROR(wire::Decode(row.value(), record));
    if (record.table) return record.id;
  }
  return DescriptorId();
}

StatusOr<std::vector<TablePtr>> DescriptorLookup::LatestTables(const runtime::Context& context) {
  constexpr int kAttemptsMax = 100;
  for (int attempt = 0;; ++attempt) {
    ASSIGN_OR_RETURN(kv::ReadView view, scope_.txn()->OpenLatestView(context));
    scope_.txn()->ExchangeView(view);
    auto tables = ListAllTables(context);
    scope_.txn()->ExchangeView(view);
    const bool again = !tables.ok() && kv::GetError<kv::TxnRetryError>(tables.status()) != nullptr;
    if (!again || attempt >= kAttemptsMax) return tables;
  }
}

std::string DescriptorLookup::Described(const runtime::Context& context, const Table& relation) {
  const std::string name = QuoteIdentifier(relation.name());
  const std::string kind = std::string(KindName(relation)) + " ";
  const std::string qualified = kind + QuoteIdentifier(relation.schema_name) + "." + name;
  const std::vector<std::string> path = schemas_.SearchPath();
  const auto is_its = [&](const std::string& schema) {
    return schemas_.FindSchema(schema) == relation.descriptor.schema;
  };
  const auto place = std::find_if(path.begin(), path.end(), is_its);
  if (place == path.end()) return qualified;
  for (auto before = path.begin(); before != place; ++before) {
    if (!schemas_.FindSchema(*before)) continue;
    const auto hides = FindRelation(context, *before, relation.name());
    if (hides.ok() && hides->id) return qualified;
  }
  return kind + name;
}

StatusOr<TablePtr> DescriptorLookup::LockTable(const runtime::Context& context, std::string_view schema,
                                               std::string_view name, Privileges any) {
  ORRERY_ASSERT(scope_.txn() != nullptr, "CatalogTxn: SetTxn before LockTable");
  ASSIGN_OR_RETURN(TablePtr table, LoadToLock(scope_.locking().mode, [&] {
                     return LoadForChange(context, {std::string(schema), std::string(name)});
                   }));
  return LockLoaded(context, std::move(table), scope_.role(), any);
}

StatusOr<TablePtr> DescriptorLookup::LockTableById(const runtime::Context& context, DescriptorId id, RoleId role,
                                                   Privileges any) {
  ASSIGN_OR_RETURN(TablePtr table, LoadToLock(scope_.locking().mode, [&] { return LoadById(context, id); }));
  if (!table || (table->descriptor.kind != RelationKind::kTable && !table->is_view())) return TablePtr();
  return LockLoaded(context, std::move(table), role, any);
}

StatusOr<TablePtr> DescriptorLookup::LockLoaded(const runtime::Context& context, TablePtr table, RoleId role,
                                                Privileges any) {
  if (!table || table->virtual_table) return table;
  ASSIGN_OR_RETURN(const AccessPtr access, schemas_.FindAccess(context));
  if ((TablePrivileges(*access, role, *table).held & any) == 0) {  // before others have to wait
    return PermissionDenied(KindName(*table), table->name());
  }
  RETURN_IF_ERROR(changes_.LockOut(context, *table));
  return table;
}

}  // namespace orrery::sql
