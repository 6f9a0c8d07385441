#include "server/recovery/catalog_repair.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/backup/archive.h"
#include "orrery/base/ordered_encoding.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/counter.h"
#include "orrery/kv/api/errors.h"
#include "orrery/kv/api/residence.h"
#include "orrery/kv/client/database.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/clearing.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/placement_options.h"
#include "orrery/sql/types/stored_row.h"
#include "orrery/storage/engine/suffix_walks.h"
#include "orrery/storage/mvcc/keys.h"

namespace orrery::server {
namespace {

using TablesById = std::map<DescriptorId, sql::TableDescriptor>;
using DoomedSpans = std::map<std::string, std::vector<kv::Span>>;  // by the keys of the records that name them

constexpr uint64_t kSkippedDescriptorIds = 10'000;
constexpr uint64_t kCountedIdsEnd = uint64_t{1} << 31;  // higher IDs are derived from others
constexpr uint64_t kIndexOfRows = 1;
constexpr uint64_t kRepairPageBytes = 1 << 20;
// The timestamp of a write precedes it by at most the clocks' offset and the lag of the closed timestamp.
constexpr Duration kWriteAgeMax = 60s;
// The locks of lost transactions expire sooner. Those of prepared transactions never do.
constexpr Duration kLostLockWait = 10s;

Timestamp TimeOfCatalog(const std::vector<kv::SurvivingReplica>& replicas) {
  Timestamp time = Timestamp::Max();
  for (const kv::SurvivingReplica& replica : replicas) {
    if (sql::AllDescriptors().Overlaps({replica.descriptor.start, replica.descriptor.end}))
      time = std::min(time, replica.newest_write);
  }
  return time;
}

void NoteVersion(const storage::Iterator& version, Timestamp since, std::map<DescriptorId, uint64_t>& last_columns) {
  std::string key;
  Timestamp ts;
  if (!storage::DecodeVersionKey(version.key(), key, ts) || ts < since) return;
  std::string_view rest = std::string_view(key).substr(kv::kTableDataStart.size());
  uint64_t id = 0;
  uint64_t index = 0;
  if (!ordered::ReadUint(rest, id) || !ordered::ReadUint(rest, index)) return;
  uint64_t& last = last_columns[DescriptorId(id)];
  storage::VersionValue value;
  if (index != kIndexOfRows || kv::IsColdStorage(DescriptorId(id))) return;
  if (storage::DecodeVersionValue(version.key(), version.value(), value).ok())
    last = std::max(last, sql::LastColumnOfRow(value.payload));
}

// Passes the locks that outlast kLostLockWait.
StatusOr<KvBlock> ScanPastLocks(const runtime::Context& context, kv::Database& database, const kv::Span& span) {
  KvBlock rows;
  bool waits = true;
  for (std::optional<kv::Span> rest = span; rest;) {
    kv::Batch read;
    read.Scan(*rest);
    read.max_bytes = kRepairPageBytes;
    if (waits) read.lock_timeout = kLostLockWait;
    else read.wait = kv::WaitPolicy::kReadCommitted;
    const Status status = database.Read(context, read);
    if (kv::GetError<kv::LockConflictError>(status) != nullptr && std::exchange(waits, false)) continue;
    RETURN_IF_ERROR(status);
    const auto& page = std::get<kv::ScanResponse>(read.responses[0]);
    rows.AppendBlock(page.rows);
    rest = page.resume;
  }
  return rows;
}

// The part of an `unfinished_restore/` record that names the spans to erase (docs/formats/keys.md).
struct RestoredStorages {
  struct Storage {
    DescriptorId here;
    template <class V>
    void Visit(V& v) {
      v(2, here);
    }
  };
  std::vector<Storage> storages;
  template <class V>
  void Visit(V& v) {
    v(7, storages);
  }
};

template <class Record>
std::vector<kv::Span> SpansToErase(const Record& record) {
  return {record.span};
}

std::vector<kv::Span> SpansToErase(const RestoredStorages& restore) {
  std::vector<kv::Span> spans;
  spans.reserve(restore.storages.size());
  for (const auto& [id] : restore.storages) spans.push_back({kv::TablePrefix(id), kv::TablePrefix(id.Next())});
  return spans;
}

template <class Record>
Status ReadDoomedSpans(const runtime::Context& context, kv::Database& database, std::string_view name,
                       DoomedSpans& spans) {
  const std::string prefix = kv::ClusterKey(name);
  ASSIGN_OR_RETURN(const KvBlock records, ScanPastLocks(context, database, {prefix, ordered::PrefixEnd(prefix)}));
  for (auto row = records.Begin(); row.Next();) {
    Record record;
    RETURN_IF_ERROR(wire::Decode(row.value(), record));
    spans[std::string(row.key())] = SpansToErase(record);
  }
  return OkStatus();
}

StatusOr<TablesById> ReadTablesInUse(const runtime::Context& context, kv::Database& database) {
  ASSIGN_OR_RETURN(const KvBlock records, ScanPastLocks(context, database, sql::AllDescriptors()));
  TablesById tables;
  for (auto row = records.Begin(); row.Next();) {
    sql::TableDescriptor table;
    if (wire::Decode(row.value(), table).ok() && table.state != sql::DescriptorState::kDropped)
      tables[table.id] = std::move(table);
  }
  return tables;
}

// The catalog may lack the DROP, TRUNCATE or rewrite that range 1 has the record of, or range 1 the end of a restore.
Status SpareSpansInUse(const runtime::Context& context, kv::Database& database, const TablesById& tables,
                       const DoomedSpans& doomed) {
  std::set<std::string> in_use;
  const auto add = [&](DescriptorId storage, uint64_t index) {
    std::string prefix = kv::TablePrefix(storage);
    ordered::AppendUint(prefix, index);
    in_use.insert(std::move(prefix));
  };
  for (const auto& [id, table] : tables) {
    for (const DescriptorId storage : sql::StoragesInUse(table)) add(storage, table.primary_index);
    for (const sql::IndexDescriptor& index : table.indexes) add(table.storage, index.number);
  }
  const auto is_in_use = [&](const kv::Span& span) {
    const auto next = in_use.lower_bound(span.start);
    return next != in_use.end() && span.Contains(*next);
  };
  return database.RunTxn(context, "spare spans", [&](kv::Txn& txn) {
    kv::Batch write;
    for (const auto& [key, spans] : doomed) {
      if (std::ranges::any_of(spans, is_in_use)) write.Delete(key);
    }
    return write.requests.empty() ? OkStatus() : txn.Run(context, write);
  });
}

// The counter is in range 1, which may lack more than the IDs that the recovery has skipped.
Status SkipIdsInUse(const runtime::Context& context, kv::Database& database, const TablesById& tables,
                    const RecentRows& rows) {
  uint64_t highest = sql::kFirstUserDescriptorId - 1;
  const auto note = [&](DescriptorId id) {
    const uint64_t plain = uint32_t(id.value());  // without the residence and the cold bit
    if (plain < kCountedIdsEnd) highest = std::max(highest, plain);
  };
  for (const RecentRows::Storage& storage : rows.storages) note(storage.id);
  for (const auto& [id, table] : tables) {
    note(id);
    std::ranges::for_each(sql::StoragesInUse(table), note);
    for (const sql::IndexDescriptor& index : table.indexes) note(index.id);
  }
  kv::Batch read;
  read.Get(kv::ClusterKey(kv::kNextDescriptorId));
  RETURN_IF_ERROR(database.Read(context, read));
  ASSIGN_OR_RETURN(const uint64_t last, kv::DecodeCounter(std::get<kv::GetResponse>(read.responses[0]).value));
  const uint64_t wanted = highest + 1 - sql::kFirstUserDescriptorId + kSkippedDescriptorIds;
  return last >= wanted ? OkStatus() : database.AllocateIds(context, kv::kNextDescriptorId, wanted - last).status();
}

// Without its entry in range 1, a residence accepts no writes, and its number would be given to other regions.
Status RegisterResidencesInUse(const runtime::Context& context, kv::Database& database, const TablesById& tables) {
  std::map<uint64_t, kv::Residence> in_use;
  for (const auto& [id, table] : tables) {
    const sql::OwnResidency own = sql::ResidencyOf(table.options);
    const kv::ResidenceId residence = kv::ResidenceOf(table.storage);
    if (residence && own.is_strict && !own.locations.empty()) in_use[residence.value()] = {own.locations};
  }
  if (in_use.empty()) return OkStatus();
  const std::string key = kv::ClusterKey(kv::kResidencesRecord);
  return database.RunTxn(context, "register residences", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(key, kv::LockStrength::kExclusive);
    RETURN_IF_ERROR(txn.Run(context, batch));
    kv::Residences known;
    RETURN_IF_ERROR(wire::Decode(std::get<kv::GetResponse>(batch.responses[0]).value.value_or(""), known));
    // A number that has no tables gets the locations of the next one.
    for (const auto& [number, residence] : in_use) known.all.resize(std::max(number, known.all.size()), residence);
    batch.Clear();
    batch.Put(key, wire::Encode(known));
    return txn.Run(context, batch);
  });
}

Status SkipColumnsUpTo(const runtime::Context& context, kv::Database& database, DescriptorId id, uint64_t last) {
  const Status status = database.RunTxn(context, "skip columns", [&](kv::Txn& txn) -> Status {
    kv::Batch batch;
    batch.Get(sql::DescriptorKey(id), kv::LockStrength::kExclusive);
    batch.lock_timeout = kLostLockWait;
    RETURN_IF_ERROR(txn.Run(context, batch));
    const auto& stored = std::get<kv::GetResponse>(batch.responses[0]).value;
    if (!stored) return OkStatus();
    sql::TableDescriptor table;
    RETURN_IF_ERROR(wire::Decode(*stored, table));
    if (table.next_column_id > last) return OkStatus();
    table.next_column_id = uint32_t(last + 1);
    ++table.version;
    batch.Clear();
    batch.Put(sql::DescriptorKey(id), wire::Encode(table));
    return txn.Run(context, batch);
  });
  // The column then belongs to a prepared transaction.
  return kv::GetError<kv::LockConflictError>(status) != nullptr ? OkStatus() : status;
}

// Rows may have the values of a column that the catalog lacks, and the next ADD COLUMN would show them. The partitions
// of a table skip the same numbers, because those of a regional table must have equal ones.
Status SkipColumnsInUse(const runtime::Context& context, kv::Database& database, const TablesById& tables,
                        const RecentRows& rows) {
  const auto root_of = [&](const sql::TableDescriptor* table) {
    for (size_t depth = 0; depth < tables.size() && table->is_partition && !table->parents.empty(); ++depth) {
      const auto parent = tables.find(table->parents[0]);
      if (parent == tables.end()) break;
      table = &parent->second;
    }
    return table->id;
  };
  std::map<DescriptorId, uint64_t> of_storage;
  for (const auto& [id, last_column] : rows.storages) of_storage[id] = std::max(of_storage[id], last_column);
  std::map<DescriptorId, uint64_t> of_root;
  for (const auto& [id, table] : tables) {
    const uint64_t last = table.kind == sql::RelationKind::kTable ? of_storage[table.storage] : 0;
    if (last >= table.next_column_id) of_root[root_of(&table)] = std::max(of_root[root_of(&table)], last);
  }
  for (const auto& [id, table] : tables) {
    if (const auto last = of_root.find(root_of(&table)); last != of_root.end() && last->second > 0)
      RETURN_IF_ERROR(SkipColumnsUpTo(context, database, id, last->second));
  }
  return OkStatus();
}

}  // namespace

kv::SalvagedRecords RecordsOfRecovery() {
  return {.skipped_ids = {{std::string(kv::kNextNodeId), 10},
                          {std::string(kv::kNextDescriptorId), kSkippedDescriptorIds},
                          {"next_job_id", 100}},
          // The archive may have commits that the survivors lack, so it must begin again with a full backup.
          .deleted = {std::string(backup::kArchiveStatus)}};
}

Status AddRecentRows(const storage::Reader& reader, const std::vector<kv::SurvivingReplica>& replicas,
                     RecentRows& rows) {
  const Timestamp since{std::max<int64_t>(TimeOfCatalog(replicas).wall_ns - kWriteAgeMax.count(), 0), 0};
  storage::SuffixBounds newer;
  storage::AppendVersionSuffix(newer.first, Timestamp::Max());
  storage::AppendVersionSuffix(newer.beyond, since);
  std::map<DescriptorId, uint64_t> last_columns;
  for (const kv::SurvivingReplica& replica : replicas) {  // separately, so that a corrupt block ends only one scan
    const std::string start = std::max(replica.descriptor.start, kv::UserDataStart());
    if (start >= replica.descriptor.end) continue;
    const auto versions = storage::NewSuffixIterator(
        reader, {.lower = storage::KeyPrefix(start), .upper = storage::KeyPrefix(replica.descriptor.end), .once = true},
        newer);
    for (versions->SeekToFirst(); versions->Valid(); versions->Next()) NoteVersion(*versions, since, last_columns);
    if (versions->status().code() != Code::kDataLoss) RETURN_IF_ERROR(versions->status());
  }
  for (const auto& [id, last_column] : last_columns) rows.storages.push_back({id, last_column});
  return OkStatus();
}

Status RepairCatalog(const runtime::Context& context, kv::Database& database, const RecentRows& rows) {
  // The records are read first: another survivor may already be dropping tables.
  DoomedSpans doomed;
  RETURN_IF_ERROR(ReadDoomedSpans<sql::KeptStorage>(context, database, sql::kKeptStorages, doomed));
  RETURN_IF_ERROR(ReadDoomedSpans<sql::WaitingClear>(context, database, sql::kWaitingClears, doomed));
  RETURN_IF_ERROR(ReadDoomedSpans<RestoredStorages>(context, database, "unfinished_restore/", doomed));
  const StatusOr<TablesById> tables = ReadTablesInUse(context, database);
  if (tables.status().code() == Code::kDataLoss) return OkStatus();  // the node must serve what it can still read
  RETURN_IF_ERROR(tables.status());
  RETURN_IF_ERROR(SpareSpansInUse(context, database, *tables, doomed));
  RETURN_IF_ERROR(SkipIdsInUse(context, database, *tables, rows));
  RETURN_IF_ERROR(RegisterResidencesInUse(context, database, *tables));
  return SkipColumnsInUse(context, database, *tables, rows);
}

}  // namespace orrery::server
