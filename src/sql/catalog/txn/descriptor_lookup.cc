#include "sql/catalog/txn/descriptor_lookup.h"

#include <algorithm>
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
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/records.h"

namespace orrery::sql {

StatusOr<TableUse> DescriptorLookup::FindIn(const runtime::Context& context, std::string_view schema,
                                            std::string_view name) {
  if (TablePtr table = scope_.catalog().FindVirtual(schema, name)) return TableUse{table, nullptr};
  const DescriptorId id = schemas_.FindSchema(schema);
  if (!id || IsSystemSchema(id)) return TableUse{};
  if (scope_.IsTemporary(schema)) schema = scope_.temporary()->name;  // a lease remembers the name of the schema
  TablePtr own;
  if (changes_.OwnChange(id, name, own)) {
    if (own) scope_.NoteTemporaryUse(*own);
    return TableUse{own, nullptr};
  }
  if (TablePtr locked = changes_.FindLocked(id, name)) return TableUse{std::move(locked), nullptr};
  for (const auto& pin : pins_.all()) {
    if (pin->table->descriptor.schema != id || pin->table->name() != name) continue;
    scope_.NoteTemporaryUse(*pin->table);
    return AsOfSnapshot(context, {pin->table, pin});
  }
  TableLeasePtr lease;
  const auto is_it = [&](const TablePtr& t) { return t->descriptor.schema == id && t->name() == name; };
  if (const auto loaded = std::ranges::find_if(changes_.loaded(), is_it); loaded != changes_.loaded().end()) {
    lease = scope_.catalog().leases().FindPinned(id, schema, name);
    if (!lease) {
      ASSIGN_OR_RETURN(TablePtr table, TakeLoaded(context, (*loaded)->id()));
      if (table && is_it(table)) return TableUse{std::move(table), nullptr};
    }
  }
  if (!lease) {
    RETURN_IF_ERROR(scope_.WaitForLocks(context, [&](const runtime::Context& limited) -> Status {
      ASSIGN_OR_RETURN(lease, scope_.catalog().leases().Acquire(limited, id, schema, name));
      return OkStatus();
    }));
  }
  if (!lease) return TableUse{};
  scope_.NoteTemporaryUse(*lease->table);
  if (lease->table->is_sequence()) {  // pinned only briefly, so that no schema change waits for the commit
    scope_.catalog().leases().Unpin(*lease);
    return TableUse{lease->table, lease};
  }
  pins_.Add(lease);
  scope_.catalog().RenewIfDue();
  return AsOfSnapshot(context, {lease->table, lease});
}

StatusOr<TableUse> DescriptorLookup::FindTable(const runtime::Context& context, std::string_view schema,
                                               std::string_view name) {
  if (!schema.empty()) {
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, schema));
    if (!may_use) return PermissionDenied("schema", schema);
    return FindIn(context, schema, name);
  }
  const auto is_temporary = [&](const std::string& candidate) { return scope_.IsTemporary(candidate); };
  if (changes_.HasTemporary(name) && std::ranges::none_of(scope_.search_path(), is_temporary)) {
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, scope_.temporary()->name, name));
    if (use.table) return use;
  }
  if (std::find(scope_.search_path().begin(), scope_.search_path().end(), "pg_catalog") == scope_.search_path().end())
    if (TablePtr table = scope_.catalog().FindVirtual("pg_catalog", name)) return TableUse{table, nullptr};
  DescriptorId searched;  // an earlier schema, in which such a relation may be created later
  for (const std::string& candidate : scope_.search_path()) {
    ASSIGN_OR_RETURN(const bool may_use, privileges_.MayUseSchema(context, candidate));
    if (!may_use || (is_temporary(candidate) && !changes_.HasTemporary(name)))
      continue;  // the key of a plan covers those
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, candidate, name));
    const DescriptorId id = schemas_.FindSchema(candidate);
    use.may_be_hidden = searched && searched != id;
    if (use.table) return use;
    if (id && !IsSystemSchema(id)) searched = id;
  }
  return TableUse{};
}

StatusOr<TableUse> DescriptorLookup::FindTableById(const runtime::Context& context, DescriptorId id) {
  if (std::optional<TablePtr> own = changes_.FindOwn(id)) return TableUse{std::move(*own), nullptr};
  for (const auto& pin : pins_.all())
    if (pin->table->id() == id) return AsOfSnapshot(context, {pin->table, pin});
  // Leases are taken by name, and the name may change meanwhile.
  constexpr int kAttemptsMax = 8;
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    kv::Batch read;
    read.Get(DescriptorKey(id));
    RETURN_IF_ERROR(scope_.catalog().db().Read(context, read));
    const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
    if (!bytes) return TableUse{};
    ASSIGN_OR_RETURN(const TableDescriptor descriptor, DecodeDescriptor(*bytes));
    if (!schemas_.IsOfDatabase(descriptor)) return TableUse{};
    ASSIGN_OR_RETURN(TableUse use, FindIn(context, schemas_.SchemaNameOf(descriptor.schema), descriptor.name));
    if (use.table && use.table->id() == id) return use;
  }
  return Status(Code::kAborted, "40001", "table " + ToString(id) + " keeps changing");
}

StatusOr<std::vector<TablePtr>> DescriptorLookup::ListTables(const runtime::Context& context) {
  ASSIGN_OR_RETURN(std::vector<TablePtr> out, ListAllTables(context));
  std::erase_if(out, [&](const TablePtr& table) { return !schemas_.IsOfDatabase(table->descriptor); });
  return out;
}

StatusOr<std::vector<TablePtr>> DescriptorLookup::ListAllTables(const runtime::Context& context) {
  const auto run = [&](kv::Batch& read) {
    return scope_.txn() ? scope_.txn()->Run(context, read) : scope_.catalog().db().Read(context, read);
  };
  const auto name_of = [&](DescriptorId schema) { return schemas_.SchemaNameOf(schema); };
  ASSIGN_OR_RETURN(const StoredRelationsPtr stored, scope_.catalog().relations().Read(run, name_of));
  std::vector<TablePtr> out;
  out.reserve(stored->entries.size());
  for (const StoredRelations::Entry& entry : stored->entries) out.push_back(entry.table);
  return out;
}

StatusOr<RelationsPtr> DescriptorLookup::FindRelations(const runtime::Context& context) {
  const Timestamp at = scope_.txn() ? scope_.txn()->read_timestamp() : Timestamp();
  if (at != Timestamp() && relations_.found && relations_.at == at && relations_.change_count == changes_.size())
    return relations_.found;
  const RelationScope scope{
      .access_version = schemas_.Names().version(),
      .database = scope_.database(),
      .temporary = scope_.temporary() != nullptr ? scope_.temporary()->id : DescriptorId(),
      .name_of = [&](DescriptorId schema) { return schemas_.SchemaNameOf(schema); },
      .includes = [&](const TableDescriptor& relation) { return schemas_.IsOfDatabase(relation); },
  };
  RelationsPtr found;
  if (changes_.empty() && (!scope_.txn() || scope_.txn()->isolation() == kv::IsolationLevel::kReadCommitted)) {
    ASSIGN_OR_RETURN(found, scope_.catalog().relations().Find(context, scope, scope_.catalog().hears_of_relations(),
                                                              scope_.catalog().virtual_tables()));
  } else {
    const auto run = [&](kv::Batch& read) { return scope_.txn()->Run(context, read); };
    ASSIGN_OR_RETURN(const StoredRelationsPtr stored, scope_.catalog().relations().Read(run, scope.name_of));
    found = SelectRelations(*stored, scope, scope_.catalog().virtual_tables());
  }
  relations_ = {.found = found, .at = at, .change_count = changes_.size()};
  return found;
}

bool DescriptorLookup::Use(const std::vector<TableUse>& uses) {
  for (const TableUse& use : uses) {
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
    if (pins_.Contains(use.lease)) continue;
    if (!scope_.catalog().leases().Pin(*use.lease)) return false;
    if (use.table->is_sequence()) {
      scope_.catalog().leases().Unpin(*use.lease);
      continue;
    }
    pins_.Add(use.lease);
  }
  if (!uses.empty()) scope_.catalog().RenewIfDue();
  return true;
}

StatusOr<NamespaceRecord> DescriptorLookup::FindRelation(const runtime::Context& context, std::string_view schema,
                                                         std::string_view name) {
  if (const TablePtr table = scope_.catalog().FindVirtual(schema, name)) return NamespaceRecord{table->id(), {}};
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
  if (TablePtr table = scope_.catalog().FindVirtual(schema, name)) return table;
  const DescriptorId schema_id = schemas_.FindSchema(schema);
  TablePtr own;
  if (changes_.OwnChange(schema_id, name, own)) return own;
  if (TablePtr locked = changes_.FindLocked(schema_id, name)) return locked;
  ASSIGN_OR_RETURN(const NamespaceRecord record, FindRelation(context, schema, name));
  if (!record.id || record.table) return TablePtr();
  ASSIGN_OR_RETURN(const TablePtr table, LoadById(context, record.id));
  if (!table || table->name() != name || table->descriptor.schema != schema_id) return TablePtr();
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadById(const runtime::Context& context, DescriptorId id) {
  if (std::optional<TablePtr> own = changes_.FindOwn(id)) return std::move(*own);
  kv::Batch read;
  read.Get(DescriptorKey(id), kv::LockStrength::kExclusive);
  RETURN_IF_ERROR(
      scope_.WaitForLocks(context, [&](const runtime::Context& limited) { return scope_.txn()->Run(limited, read); }));
  const auto& bytes = std::get<kv::GetResponse>(read.responses[0]).value;
  if (!bytes) return TablePtr();
  ASSIGN_OR_RETURN(TableDescriptor descriptor, DecodeDescriptor(*bytes));
  std::string schema(schemas_.SchemaNameOf(descriptor.schema));
  TablePtr table = MakeTable(std::move(descriptor), std::move(schema));
  changes_.NoteLoaded(table);
  scope_.NoteTemporaryUse(*table);
  return table;
}

StatusOr<TablePtr> DescriptorLookup::TakeLoaded(const runtime::Context& context, DescriptorId id) {
  if (!changes_.ForgetLoaded(id)) return TablePtr();
  ASSIGN_OR_RETURN(TablePtr table, LoadById(context, id));  // a rollback to a savepoint may have released the lock
  if (!table) return table;
  RETURN_IF_ERROR(changes_.LockOut(context, *table));
  changes_.NoteLocked(table);
  return table;
}

StatusOr<TablePtr> DescriptorLookup::LoadForChange(const runtime::Context& context, const TableName& name) {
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
  if (table) RETURN_IF_ERROR(privileges_.CheckOwner(context, *table));  // before others have to wait
  if (!table || table->virtual_table) return TableUse{std::move(table), nullptr};
  RETURN_IF_ERROR(changes_.LockOut(context, *table));
  changes_.KeepLocked(table);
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
    if (table) return FoundIndex{std::move(table), record.id};
  }
  return FoundIndex();
}

StatusOr<DescriptorId> DescriptorLookup::FindIndex(const runtime::Context& context, std::string_view schema,
                                                   std::string_view name) {
  const std::vector<std::string> path = schema.empty() ? schemas_.SearchPath() : std::vector{std::string(schema)};
  for (const std::string& candidate : path) {
    if (!schemas_.FindSchema(candidate)) continue;
    kv::Batch lookup;
    lookup.Get(NamespaceKey(schemas_.FindSchema(candidate), name));
    RETURN_IF_ERROR(scope_.txn() ? scope_.txn()->Run(context, lookup) : scope_.catalog().db().Read(context, lookup));
    const auto& found = std::get<kv::GetResponse>(lookup.responses[0]).value;
    NamespaceRecord record;
    if (found) RETURN_IF_ERROR(wire::Decode(*found, record));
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
  ASSIGN_OR_RETURN(TablePtr table, LoadForChange(context, {std::string(schema), std::string(name)}));
  return LockLoaded(context, std::move(table), scope_.role(), any);
}

StatusOr<TablePtr> DescriptorLookup::LockTableById(const runtime::Context& context, DescriptorId id, RoleId role,
                                                   Privileges any) {
  ASSIGN_OR_RETURN(TablePtr table, LoadById(context, id));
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
  changes_.KeepLocked(table);
  return table;
}

}  // namespace orrery::sql
