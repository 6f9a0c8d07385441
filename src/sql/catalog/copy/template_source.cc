#include "sql/catalog/copy/template_source.h"

#include <algorithm>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/client/loader.h"
#include "orrery/kv/client/range_checks.h"
#include "orrery/sql/catalog/kept_storage.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "sql/catalog/locks/gates.h"
#include "sql/catalog/records.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

constexpr size_t kTemplateBlockBytes = size_t{4} << 20;
constexpr size_t kTemplateSpansTogether = 256;

kv::Span KeysWithPrefix(const std::string& prefix) { return {prefix, ordered::PrefixEnd(prefix)}; }
kv::Span SingleKey(const std::string& key) { return {key, key + '\0'}; }

}  // namespace

Status TemplateSource::RetryError() const {
  kv::KvError error;
  error.detail = kv::TxnRetryError{.reason = kv::RetryReason::kSerializable,
                                   .txn_id = ddl_.scope.txn()->id(),
                                   .retry_ts = ddl_.scope.catalog().db().Now(),
                                   .detail = "the template was changed concurrently"};
  return kv::ToStatus(error);
}

Status TemplateSource::Scan(const std::vector<kv::Span>& spans, const Take& take) {
  std::optional<kv::Span> rest;  // of spans[next]
  for (size_t next = 0; next < spans.size();) {
    kv::Batch read;
    read.max_bytes = kTemplateBlockBytes;
    read.max_keys = kv::kCopiedPageRows;
    read.Scan(rest.value_or(spans[next]));
    for (size_t i = next + 1; !rest && i < std::min(spans.size(), next + kTemplateSpansTogether); ++i)
      read.Scan(spans[i]);
    const Status status = snapshot_->Run(ddl_.context, read);
    RETURN_IF_ERROR(kv::GetError<kv::TxnRetryError>(status) != nullptr && as_of_.IsZero() ? RetryError() : status);
    for (const kv::Response& response : read.responses) {
      const auto& page = std::get<kv::ScanResponse>(response);
      for (auto record = page.rows.Begin(); record.Next();) RETURN_IF_ERROR(take(next, record.key(), record.value()));
      rest = page.resume;
      if (rest) break;
      ++next;
    }
  }
  return OkStatus();
}

Status TemplateSource::ReadRecords(std::vector<kv::Span> spans, CatalogImage& image) {
  std::ranges::sort(spans, {}, &kv::Span::start);
  return Scan(spans, [&](size_t, std::string_view key, std::string_view value) {
    image.records.Append(key, value);
    return OkStatus();
  });
}

StatusOr<BackedUpCatalog> TemplateSource::ReadCatalog(const Access& present) {
  kv::Database& db = ddl_.scope.catalog().db();
  const std::string owner = "template " + std::to_string(ddl_.context.runtime().random().Next());
  ASSIGN_OR_RETURN(protection_, kv::HeldProtection::Begin(ddl_.context, db, owner, as_of_.IsZero() ? db.Now() : as_of_,
                                                          kv::kProtectedFor));
  snapshot_ = db.Begin(
      {.isolation = kv::IsolationLevel::kRepeatableRead, .name = "template", .read_at = as_of_, .refreshes = true});
  RETURN_IF_ERROR(snapshot_->MakeCertain(ddl_.context));
  const DescriptorId id = database_.id;
  CatalogImage image;
  RETURN_IF_ERROR(ReadRecords({SingleKey(AccessKey()), SingleKey(AccessKey(id)), TypeRecords(kAllDatabases),
                               RoutineRecords(kAllDatabases), TypeRecords(id), RoutineRecords(id)},
                              image));
  ASSIGN_OR_RETURN(BackedUpCatalog catalog, ReadImage(image));
  if (catalog.access->FindDatabase(id) == nullptr)
    return Status(Code::kNotFound, "3D000", "template database \"" + database_.name + "\" did not exist at that time");
  const DatabaseCatalogPtr objects = catalog.catalogs.Of(id);
  std::vector<kv::Span> names;
  std::vector<kv::Span> records{CommentsOf(id)};
  for (const SchemaDescriptor& schema : objects->schemas) {
    if (!schema.database) continue;
    names.push_back({NamespaceKey(schema.schema, ""), NamespaceKey(schema.schema.Next(), "")});
    records.push_back(CommentsOf(schema.schema));
  }
  for (const TypeDescriptor& type : objects->types) records.push_back(CommentsOf(type.id));
  for (const CollationDescriptor& collation : objects->descriptor.collations)
    records.push_back(CommentsOf(collation.id));
  RETURN_IF_ERROR(Scan(names, [&](size_t, std::string_view, std::string_view value) -> Status {
    NamespaceRecord name;
    RETURN_IF_ERROR(wire::Decode(value, name));
    if (!name.table)
      records.insert(records.end(), {SingleKey(DescriptorKey(name.id)), CommentsOf(name.id), NeedsOf(name.id)});
    return OkStatus();
  }));
  RETURN_IF_ERROR(ReadRecords(std::move(records), image));
  ASSIGN_OR_RETURN(catalog, ReadImage(image));
  catalog.access = std::make_shared<const Access>(present.cluster_catalog(), catalog.access->database_catalog());
  for (TableDescriptor& relation : catalog.relations)
    if (!as_of_.IsZero() && relation.kind != RelationKind::kView) RETURN_IF_ERROR(CheckRetained(relation));
  return catalog;
}

// The protection covers whatever is dropped from now on.
Status TemplateSource::CheckRetained(TableDescriptor& relation) {
  kv::Database& db = ddl_.scope.catalog().db();
  ASSIGN_OR_RETURN(const CommittedValue stored, ReadCommitted(ddl_.context, db, DescriptorKey(relation.id)));
  TableDescriptor now;
  if (stored.value) {
    ASSIGN_OR_RETURN(now, DecodeDescriptor(*stored.value));
  }
  for (const IndexDescriptor& index : relation.indexes) {
    const auto same = std::ranges::find(now.indexes, index.number, &IndexDescriptor::number);
    if (now.storage != relation.storage || same == now.indexes.end() || same->state != IndexState::kPublic)
      erased_.insert({relation.id, index.number});
  }
  if (now.storage == relation.storage) return OkStatus();
  if (relation.kind == RelationKind::kMaterializedView) {
    if (!std::exchange(relation.view.awaits_refresh, true))
      ddl_.Warn("01000", "materialized view \"" + relation.name + "\" has to be refreshed: its rows were not retained");
    return OkStatus();
  }
  ASSIGN_OR_RETURN(const auto kept, KeptStorageReader::Begin(ddl_.context, db, relation.storage, as_of_));
  if (kept) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000",
                "the rows that relation \"" + relation.name + "\" had at that time are no longer retained")
      .WithHint("Restore the database from a backup.");
}

Status TemplateSource::LoadRows(const BackedUpCatalog& catalog, const std::vector<RestoredStorage>& storages) {
  std::vector<kv::Span> spans;
  std::vector<const RestoredStorage*> owners;
  for (const RestoredStorage& storage : storages) {
    const TableDescriptor& table = storage.table->descriptor;
    std::set<uint64_t> numbers{0, table.primary_index};  // large values and rows
    for (const IndexDescriptor& index : table.indexes) numbers.insert(index.number);
    for (const uint64_t number : numbers) {
      if (table.view.awaits_refresh || erased_.contains({storage.from, number})) continue;
      std::string prefix = storage.from_prefix;
      ordered::AppendUint(prefix, number);
      spans.push_back(KeysWithPrefix(prefix));
      owners.push_back(&storage);
    }
  }
  RETURN_IF_ERROR(kv::CheckCounts(ddl_.context, ddl_.scope.catalog().db(), spans));
  kv::LoadedRows rows;
  kv::Loader loader(ddl_.context.Detached(), kv::Loader::kWriters, [&](const runtime::Context& context, KvBlock block) {
    return kv::LoadAlone(context, ddl_.scope.catalog().db(), "copy database", std::move(block));
  });
  const auto flush = [&]() -> Status {
    ASSIGN_OR_RETURN(KvBlock block, rows.Take());
    return loader.Write(ddl_.context, std::move(block));
  };
  const RestoredStorage* storage = nullptr;
  std::string new_key;
  const RowTranslator::Emit emit = [&](std::string_view key, std::string_view value) {
    rows.Append(new_key.assign(storage->to_prefix).append(key), value);
    return rows.bytes() < kTemplateBlockBytes ? OkStatus() : flush();
  };
  RETURN_IF_ERROR(Scan(spans, [&](size_t span, std::string_view key, std::string_view value) -> Status {
    storage = owners[span];
    key.remove_prefix(storage->from_prefix.size());
    if (storage->translator) return storage->translator->Add(key, value, emit);
    if (!storage->table->is_sequence() || !as_of_.IsZero()) return emit(key, value);
    // The stored counter includes the numbers that this node has reserved but not used.
    ASSIGN_OR_RETURN(const SequenceState state,
                     ddl_.scope.catalog().sequences().Read(ddl_.context, *MakeTable(*catalog.Find(storage->from), "")));
    return emit(key, wire::Encode(SequenceRecord{1, state.last_value, state.is_called}));
  }));
  if (!rows.empty()) RETURN_IF_ERROR(flush());
  return loader.Finish(ddl_.context);
}

// Replaces an OID in the statistics of a column, by passing it through the translator as a row.
static Status TranslateSample(const RestoredStorage& storage, const ColumnDescriptor& column, std::string& sample) {
  Datum value;
  std::string_view rest = sample;
  RETURN_IF_ERROR(ReadKeyColumn(rest, column.type, ordered::Direction::kAscending, value));
  const TupleColumn only{column.id, column.type};
  std::string key, tuple;
  ordered::AppendUint(key, storage.table->descriptor.primary_index);
  AppendTuple(tuple, {&only, 1}, {&value, 1});
  RETURN_IF_ERROR(storage.translator->Add(key, tuple, [&](std::string_view, std::string_view row) {
    return TupleReader({{.id = column.id, .type = column.type, .slot = 0}}).Read(row, {&value, 1});
  }));
  sample.clear();
  AppendKeyColumn(sample, column.type, value);
  return OkStatus();
}

static StatusOr<std::string> TranslateStatistics(const RestoredStorage& storage, std::string_view stored) {
  if (!storage.translator) return std::string(stored);
  TableStatistics statistics;
  RETURN_IF_ERROR(wire::Decode(stored, statistics));
  // Statistics are dropped if they cannot be translated, for example because the column has had another type.
  std::vector<ColumnStatistics> columns = std::exchange(statistics.columns, {});
  for (ColumnStatistics& values : columns) {
    const int ordinal = storage.table->OrdinalOfId(values.column);
    if (ordinal < 0) continue;
    const ColumnDescriptor& column = storage.table->columns()[size_t(ordinal)];
    const auto translate = [&](std::string& sample) { return TranslateSample(storage, column, sample).ok(); };
    const bool is_valid = IsOidType(column.type) ? std::ranges::all_of(values.common, translate) &&
                                                       std::ranges::all_of(values.bounds, translate)
                                                 : std::ranges::none_of(TypesWithin(column.type), IsOidType);
    if (is_valid) statistics.columns.push_back(std::move(values));
  }
  return wire::Encode(statistics);
}

Status TemplateSource::CopyStatistics(const std::vector<RestoredStorage>& storages) {
  std::vector<kv::Span> spans;
  for (const auto key_of : {StatisticsKey, TableSummaryKey})
    for (const RestoredStorage& storage : storages) spans.push_back(SingleKey(key_of(storage.from)));
  kv::Batch write;
  size_t bytes = 0;
  RETURN_IF_ERROR(Scan(spans, [&](size_t span, std::string_view, std::string_view value) -> Status {
    const DescriptorId table = storages[span % storages.size()].table->id();
    if (TableSummary summary; span >= storages.size()) {
      RETURN_IF_ERROR(wire::Decode(value, summary));
      summary.table = table;
      write.Put(TableSummaryKey(table), wire::Encode(summary));
    } else {
      ASSIGN_OR_RETURN(const std::string statistics, TranslateStatistics(storages[span], value));
      write.Put(StatisticsKey(table), statistics);
    }
    bytes += value.size();
    if (bytes < kTemplateBlockBytes) return OkStatus();
    RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write));
    write.Clear();
    bytes = 0;
    return OkStatus();
  }));
  return write.requests.empty() ? OkStatus() : ddl_.scope.txn()->Run(ddl_.context, write);
}

Status TemplateSource::Load(const BackedUpCatalog& catalog, std::vector<RestoredStorage> storages) {
  if (storages.empty()) return OkStatus();
  RETURN_IF_ERROR(CopyStatistics(storages));
  std::ranges::sort(storages, {}, &RestoredStorage::from_prefix);
  RETURN_IF_ERROR(LoadRows(catalog, storages));
  RETURN_IF_ERROR(protection_->Check(ddl_.context));
  for (const RestoredStorage& storage : storages) {
    TableJob job{.to = storage.table};
    TableDescriptor loaded = storage.table->descriptor;
    for (const IndexDescriptor& index : loaded.indexes)
      if (erased_.contains({storage.from, index.number})) job.indexes.push_back(index.id);
    if (job.indexes.empty()) continue;
    std::erase_if(loaded.indexes,
                  [&](const IndexDescriptor& index) { return std::ranges::count(job.indexes, index.id) > 0; });
    job.from = MakeTable(std::move(loaded), storage.table->schema_name);
    ddl_.result.jobs.push_back(std::move(job));
  }
  // The transaction must see the rows, and commit after them.
  kv::Txn& txn = *ddl_.scope.txn();
  txn.BeginStatement();
  if (txn.isolation() == kv::IsolationLevel::kReadCommitted) return OkStatus();
  ASSIGN_OR_RETURN(const bool has_moved, txn.CatchUp(ddl_.context, std::nullopt));
  return has_moved ? OkStatus() : RetryError();
}

}  // namespace orrery::sql
