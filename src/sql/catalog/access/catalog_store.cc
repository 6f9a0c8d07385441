#include "sql/catalog/access/catalog_store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/type_names.h"
#include "sql/catalog/locks/gates.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/shared_types.h"

namespace orrery::sql {

namespace {

constexpr size_t kRecentRecordsMax = 32;

struct UndividedRecord {
  ClusterDescriptor cluster;
  AccessDescriptor objects;
  template <class V>
  void Visit(V& v) {
    cluster.Visit(v);
    objects.Visit(v);
  }
};

const KvBlock& ScannedRecords(const kv::Response& response) { return std::get<kv::ScanResponse>(response).rows; }
std::string_view StoredRecord(const kv::Response& response) {
  const auto& value = std::get<kv::GetResponse>(response).value;
  return value ? std::string_view(*value) : std::string_view();
}
kv::Span SpanOfRecord(const std::string& key) { return {key, key + '\0'}; }
kv::Span WholeAccessTable() { return {kv::TablePrefix(kAccessTableId), kv::TablePrefix(kAccessTableId.Next())}; }

StatusOr<CatalogSet> ScanCatalogs(std::initializer_list<kv::Span> spans, const RunBatch& run) {
  kv::Batch read;
  for (const kv::Span& span : spans) read.Scan(span);
  RETURN_IF_ERROR(run(read));
  CatalogRecords records;
  for (const kv::Response& response : read.responses) RETURN_IF_ERROR(records.Add(ScannedRecords(response)));
  return records.Take();
}

// Reads the records with the ids `changed` and takes the others from `known`. Without `known`, it reads all of them.
StatusOr<DatabaseCatalogPtr> ReadDatabaseRecords(DescriptorId database, const DatabaseCatalog* known,
                                                 const std::set<DescriptorId>& changed, const RunBatch& run) {
  kv::Batch read;
  read.Get(AccessKey(database));
  if (known == nullptr) read.Scan(TypeRecords(database));
  for (const DescriptorId id : changed) read.Scan(SpanOfRecord(TypeKey(database, id)));
  const size_t first_routine = read.requests.size();
  if (known == nullptr) read.Scan(RoutineRecords(database));
  for (const DescriptorId id : changed) read.Scan(SpanOfRecord(RoutineKey(database, id)));
  RETURN_IF_ERROR(run(read));
  AccessDescriptor descriptor;
  RETURN_IF_ERROR(wire::Decode(StoredRecord(read.responses[0]), descriptor));
  std::vector<TypeDescriptor> types;
  std::vector<RoutinePtr> routines;
  if (known != nullptr) {
    types = known->types;
    std::erase_if(types, [&](const TypeDescriptor& type) { return changed.contains(type.id); });
    descriptor.routines = known->descriptor.routines;
    ChangeRoutines(descriptor,
                   [&](const RoutinePtr& old) { return changed.contains(DescriptorId(old->id)) ? nullptr : old; });
  }
  for (size_t i = 1; i < read.responses.size(); ++i) {
    for (auto record = ScannedRecords(read.responses[i]).Begin(); record.Next();) {
      if (i < first_routine) {
        RETURN_IF_ERROR(wire::Decode(record.value(), types.emplace_back()).Annotate("type descriptor"));
        continue;
      }
      RoutineDescriptor routine;
      RETURN_IF_ERROR(wire::Decode(record.value(), routine).Annotate("routine descriptor"));
      routines.push_back(MakeRoutine(std::move(routine)));
    }
  }
  AddRoutines(descriptor, std::move(routines));
  return MakeDatabaseCatalog(database, std::move(descriptor), std::move(types));
}

StatusOr<DatabaseCatalogPtr> ReadNewerDatabase(DescriptorId database, const DatabaseCatalog* known,
                                               std::string_view record, const RunBatch& run) {
  AccessDescriptor stored;
  RETURN_IF_ERROR(wire::Decode(record, stored));
  if (known != nullptr && stored.version - known->descriptor.version <= stored.recent.size()) {
    std::set changed(stored.recent.end() - ptrdiff_t(stored.version - known->descriptor.version), stored.recent.end());
    ASSIGN_OR_RETURN(DatabaseCatalogPtr found, ReadDatabaseRecords(database, known, changed, run));
    if (found->descriptor.version == stored.version) return found;  // otherwise more has changed meanwhile
  }
  return ReadDatabaseRecords(database, nullptr, {}, run);
}

void AdoptDatabase(const DatabaseCatalogPtr& found, CatalogSet& known) {
  const bool is_known = known.databases.contains(found->database);
  KnowTypes(is_known ? known.View(found->database).get() : nullptr, Access(known.cluster, found));
  known.databases[found->database] = found;
}

// Calls `write` with the id and the new value of each record that differs. Both lists are sorted by id.
template <class Records, class IdOf, class Differs, class Write>
void CompareRecordLists(const Records& before, const Records& after, IdOf id_of, Differs differs, Write write) {
  auto old = before.begin();
  const auto id = [&](const auto& record) { return DescriptorId(std::invoke(id_of, record)); };
  for (const auto& record : after) {
    for (; old != before.end() && id(*old) < id(record); ++old) write(id(*old), nullptr);
    if (old == before.end() || id(*old) != id(record) || differs(*old++, record)) write(id(record), &record);
  }
  for (; old != before.end(); ++old) write(id(*old), nullptr);
}

constexpr auto kEncodingsDiffer = [](const auto& a, const auto& b) { return wire::Encode(a) != wire::Encode(b); };

template <class Record>
std::optional<std::string> EncodeIfAny(const Record* record) {
  return record != nullptr ? std::optional(wire::Encode(*record)) : std::nullopt;
}

// A rule of default privileges for all databases becomes this one's, unless it has one.
void LocalizeDefaults(DescriptorId database, std::vector<DefaultGrants>& rules) {
  const std::vector<DefaultGrants> all = rules;
  std::erase_if(rules, [&](const DefaultGrants& rule) {
    const auto overrides = [&](const DefaultGrants& own) {
      return own.schema == database && own.role == rule.role && own.kind == rule.kind;
    };
    return !rule.schema && (database == kTemplate0Id || std::ranges::any_of(all, overrides));
  });
  for (DefaultGrants& rule : rules)
    if (!rule.schema) rule.schema = database;
}

}  // namespace

StatusOr<CatalogSet> ReadCatalogs(CatalogSet known, DescriptorId database, const RunBatch& run) {
  database = known.ScopeOf(database);
  kv::Batch heads;
  heads.Get(AccessKey());
  heads.Scan(database == kAllDatabases ? kv::Span{AccessKey() + '\0', AllAccessRecords().end}
                                       : SpanOfRecord(AccessKey(database)));
  RETURN_IF_ERROR(run(heads));
  CatalogHead head;
  RETURN_IF_ERROR(wire::Decode(StoredRecord(heads.responses[0]), head));
  if (!known.cluster || known.cluster->descriptor.version < head.version) {
    const bool reads_all = !head.is_divided || (database == kAllDatabases && !known.cluster);
    ASSIGN_OR_RETURN(const CatalogSet found, reads_all ? ScanCatalogs({WholeAccessTable()}, run)
                                                       : ScanCatalogs({SpanOfRecord(AccessKey()), AllRoles()}, run));
    known.cluster = found.cluster;
    for (const auto& [id, catalog] : found.databases) AdoptDatabase(catalog, known);
    if (known.ScopeOf(database) != database) return ReadCatalogs(std::move(known), kAllDatabases, run);
  }
  const size_t prefix = AccessKey().size();
  for (auto record = ScannedRecords(heads.responses[1]).Begin(); record.Next();) {
    std::string_view key = record.key().substr(prefix);
    uint64_t id = 0;
    if (!ordered::ReadUint(key, id)) return DataLossError("malformed key in the catalog");
    RETURN_IF_ERROR(wire::Decode(record.value(), head));
    const auto entry = known.databases.find(DescriptorId(id));
    const DatabaseCatalog* const old = entry != known.databases.end() ? entry->second.get() : nullptr;
    if (old != nullptr && old->descriptor.version >= head.version) continue;
    ASSIGN_OR_RETURN(const DatabaseCatalogPtr found, ReadNewerDatabase(DescriptorId(id), old, record.value(), run));
    AdoptDatabase(found, known);
  }
  return known;
}

ClusterCatalogPtr CatalogWrites::PutCluster(const ClusterCatalog& before, const ClusterCatalog& after) {
  auto stored = std::make_shared<ClusterCatalog>(after);
  stored->descriptor.version = before.descriptor.version + 1;
  records_[AccessKey()] = wire::Encode(stored->descriptor);
  CompareRecordLists(
      before.roles, after.roles, &RoleDescriptor::id, kEncodingsDiffer,
      [&](DescriptorId id, const RoleDescriptor* role) { records_[RoleKey(RoleId(id.value()))] = EncodeIfAny(role); });
  return stored;
}

std::vector<DescriptorId> CatalogWrites::PutTypesAndRoutines(const DatabaseCatalog& before,
                                                             const DatabaseCatalog& after) {
  std::vector<DescriptorId> ids;
  CompareRecordLists(before.types, after.types, &TypeDescriptor::id, kEncodingsDiffer,
                     [&](DescriptorId id, const TypeDescriptor* type) {
                       records_[TypeKey(after.database, ids.emplace_back(id))] = EncodeIfAny(type);
                     });
  const auto differ = [](const RoutinePtr& a, const RoutinePtr& b) { return a->fingerprint != b->fingerprint; };
  CompareRecordLists(RoutinesOf(before.descriptor), RoutinesOf(after.descriptor), &RoutineDescriptor::id, differ,
                     [&](DescriptorId id, const RoutinePtr* routine) {
                       records_[RoutineKey(after.database, ids.emplace_back(id))] =
                           EncodeIfAny(routine ? routine->get() : nullptr);
                     });
  return ids;
}

DatabaseCatalogPtr CatalogWrites::PutDatabase(const DatabaseCatalog& before, const DatabaseCatalog& after) {
  ORRERY_ASSERT(before.database == after.database && after.database, "only a database's own catalog is changed");
  std::vector<DescriptorId> changed = PutTypesAndRoutines(before, after);
  if (changed.empty()) changed.emplace_back(after.database);  // each version has one entry
  auto stored = std::make_shared<DatabaseCatalog>(after);
  AccessDescriptor& descriptor = stored->descriptor;
  descriptor.version = before.descriptor.version + changed.size();
  changed.insert(changed.begin(), before.descriptor.recent.begin(), before.descriptor.recent.end());
  descriptor.recent.assign(changed.end() - ptrdiff_t(std::min(changed.size(), kRecentRecordsMax)), changed.end());
  LocalizeDefaults(after.database, descriptor.defaults);
  records_[AccessKey(after.database)] = wire::Encode(descriptor);
  return stored;
}

ClusterCatalogPtr CatalogWrites::PutUndivided(const CatalogSet& before, const CatalogSet& after, DescriptorId first) {
  ClusterCatalogPtr cluster = PutCluster(*before.cluster, *after.cluster);
  const DatabaseCatalogPtr all = after.Union(first);
  PutTypesAndRoutines(*before.Union(first), *all);
  UndividedRecord record{cluster->descriptor, all->descriptor};
  record.objects.version = 0;  // the field is written once
  records_[AccessKey()] = wire::Encode(record);
  return cluster;
}

void CatalogWrites::DeleteDatabase(const DatabaseCatalog& before) {
  PutTypesAndRoutines(before, *MakeDatabaseCatalog(before.database));
  records_[AccessKey(before.database)] = std::nullopt;
}

// Keys that were read under a lock are written with the commit, so readers meet no intent (transactions.md).
Status CatalogWrites::Run(const runtime::Context& context, kv::Txn& txn) {
  constexpr size_t kRecordsTogether = 1000;
  for (auto record = records_.begin(); record != records_.end();) {
    kv::Batch lock;
    kv::Batch write;
    for (; record != records_.end() && write.requests.size() < kRecordsTogether; ++record) {
      const auto& [key, value] = *record;
      lock.Get(key, kv::LockStrength::kExclusive);
      if (value) write.Put(key, *value);
      else write.Delete(key);
    }
    RETURN_IF_ERROR(txn.Run(context, lock));
    RETURN_IF_ERROR(txn.Run(context, write));
  }
  return OkStatus();
}

Status DivideCatalog(const runtime::Context& context, kv::Database& db) {
  return db.RunTxn(context, "divide catalog", [&](kv::Txn& txn) -> Status {
    kv::Batch lock;
    lock.Get(AccessKey(), kv::LockStrength::kExclusive);
    lock.lock_timeout = 1s;
    RETURN_IF_ERROR(txn.Run(context, lock));
    ASSIGN_OR_RETURN(const CatalogSet all,
                     ScanCatalogs({WholeAccessTable()}, [&](kv::Batch& read) { return txn.Run(context, read); }));
    if (all.cluster->descriptor.is_divided) return OkStatus();
    ASSIGN_OR_RETURN(const KvBlock records, ScanCatalog(context, db, AllDescriptors(),
                                                        [&](kv::Batch& read) { return db.Read(context, read); }));
    std::vector<TableDescriptor> relations;
    for (auto record = records.Begin(); record.Next();) {
      ASSIGN_OR_RETURN(relations.emplace_back(), DecodeDescriptor(record.value()));
    }
    const AccessPtr undivided = all.View(kAllDatabases);
    ClusterCatalog cluster = *all.cluster;
    cluster.descriptor.is_divided = true;
    cluster.descriptor.sharing = SharingDatabases(*undivided, relations);
    CatalogWrites writes;
    writes.DeleteDatabase(*undivided->database_catalog());
    const uint64_t version = writes.PutCluster(*all.cluster, cluster)->descriptor.version;
    // A version is skipped, so that no node applies `recent` to a copy from before the division.
    for (const auto& [id, catalog] : all.databases)
      writes.PutDatabase(*MakeDatabaseCatalog(id, {.version = version}), *catalog);
    return writes.Run(context, txn);
  });
}

}  // namespace orrery::sql
