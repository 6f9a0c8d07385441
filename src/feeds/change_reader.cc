#include "orrery/feeds/change_reader.h"

#include <algorithm>

#include "orrery/base/wire.h"
#include "orrery/kv/client/halved_export.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "orrery/sql/catalog/past_types.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/exec/exported_rows.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::feeds {
namespace {

using runtime::Context;

constexpr uint64_t kFeedPageBytes = uint64_t{1} << 20;
constexpr size_t kFormerRowsAtOnce = 256;

struct KeyHistory {
  std::string_view key;
  std::vector<kv::ExportedVersion> versions;       // the newest first
  std::optional<kv::ExportedVersion> former = {};  // before the interval, if the export has it
};

Status ForEachPage(const Context& context, const kv::ResolvedInterval& interval, const kv::Span& span,
                   kv::ExportOptions options, const std::function<Status(std::span<const KeyHistory>)>& visit) {
  options.versions = options.from.IsZero() ? kv::ExportedVersions::kNewest : kv::ExportedVersions::kAll;
  options.bytes_max = kFeedPageBytes;
  for (std::optional<kv::Span> rest = span; rest;) {
    KvBlock former;
    ASSIGN_OR_RETURN(const kv::ExportedPart part, kv::ExportInHalves(context, interval, *rest, options, &former));
    std::vector<KeyHistory> keys;
    for (auto row = part.versions.Begin(); row.Next();) {
      if (keys.empty() || keys.back().key != row.key()) keys.push_back({row.key(), {}});
      if (!kv::DecodeExportedVersion(row.value(), keys.back().versions.emplace_back()))
        return DataLossError("malformed version in an export");
    }
    auto row = former.Begin();
    for (size_t i = 0; i < keys.size() && row.Next(); ++i) {
      if (row.key() != keys[i].key || !kv::DecodeExportedVersion(row.value(), keys[i].former.emplace()))
        return DataLossError("malformed former version in an export");
    }
    for (size_t first = 0; first < keys.size(); first += kFormerRowsAtOnce)
      RETURN_IF_ERROR(visit(std::span(keys).subspan(first, std::min(kFormerRowsAtOnce, keys.size() - first))));
    rest = part.resume;
  }
  return OkStatus();
}

bool HasSameName(const sql::Table& a, const sql::Table& b) {
  return a.name() == b.name() && a.schema_name == b.schema_name;
}

// Whether a row that was not written looks the same in both.
bool HasSameRows(const sql::Table& a, const sql::Table& b) {
  const auto same = [](const sql::ColumnDescriptor& x, const sql::ColumnDescriptor& y) {
    return x.id == y.id && x.name == y.name && x.type == y.type && x.missing == y.missing;
  };
  return HasSameName(a, b) && a.key_prefix() == b.key_prefix() && std::ranges::equal(a.columns(), b.columns(), same);
}

class TypesOfThen final : public sql::SessionInfo {
 public:
  Status Load(const Context& context, sql::Catalog& catalog, kv::Txn& then) {
    if (access_) return OkStatus();
    ASSIGN_OR_RETURN(sql::AccessPtr present, catalog.FindAccess(context));
    ASSIGN_OR_RETURN(access_, sql::PastTypes(then).Find(context, std::move(present)));
    return OkStatus();
  }
  std::shared_ptr<const sql::UserType> TypeAsChanged(sql::Oid type) const override {
    const sql::TypeDescriptor* const found = access_ ? access_->FindType(DescriptorId(type)) : nullptr;
    return found != nullptr ? sql::MakeUserType(*found, "") : nullptr;
  }

 private:
  sql::AccessPtr access_;
};

// One table in one interval.
class IntervalOfTable {
 public:
  IntervalOfTable(kv::Database& database, const RowChange& base, const ChangeReader::Consumer& consume)
      : database_(database), base_(base), consume_(consume), reader_(database, base.table) {}

  Status Run(const Context& context, const kv::ResolvedInterval& interval, Timestamp from) {
    return ForEachPage(context, interval, RowsOf(base_.table), {from, base_.ts},
                       [&](auto keys) { return from.IsZero() ? Scan(context, keys) : Replay(context, from, keys); });
  }

 private:
  using Row = std::vector<sql::Datum>;

  Status Scan(const Context& context, std::span<const KeyHistory> keys) {
    for (const KeyHistory& history : keys) {
      ASSIGN_OR_RETURN(const Row row, reader_.Decode(context, history.key, {base_.ts, history.versions[0].value}));
      if (!row.empty()) RETURN_IF_ERROR(consume_({RowChange::Kind::kScan, base_.table, base_.ts, base_.eval, {}, row}));
    }
    return OkStatus();
  }

  Status Replay(const Context& context, Timestamp from, std::span<const KeyHistory> keys) {
    using Kind = RowChange::Kind;
    kv::Batch former;
    for (const KeyHistory& history : keys)
      if (!history.former) former.Get(history.key);
    if (!former.requests.empty()) RETURN_IF_ERROR(database_.Begin({.read_at = from})->Run(context, former));
    for (size_t i = 0, read = 0; i < keys.size(); ++i) {
      kv::ExportedVersion first = keys[i].former.value_or(kv::ExportedVersion{from, {}});
      if (!keys[i].former) first.value = std::get<kv::GetResponse>(former.responses[read++]).value;
      ASSIGN_OR_RETURN(Row before, reader_.Decode(context, keys[i].key, first));
      for (auto version = keys[i].versions.rbegin(); version != keys[i].versions.rend(); ++version) {
        ASSIGN_OR_RETURN(Row after, reader_.Decode(context, keys[i].key, *version));
        if (before.empty() && after.empty()) continue;  // one transaction inserted and deleted it
        const Kind kind = before.empty() ? Kind::kInsert : after.empty() ? Kind::kDelete : Kind::kUpdate;
        RETURN_IF_ERROR(consume_({kind, base_.table, version->ts, base_.eval, before, after, keys[i].key}));
        before = std::move(after);
      }
    }
    return OkStatus();
  }

  kv::Database& database_;
  const RowChange& base_;
  const ChangeReader::Consumer& consume_;
  const sql::ExportedRowReader reader_;
};

}  // namespace

kv::Span RowsOf(const sql::Table& table) { return {table.key_prefix(), ordered::PrefixEnd(table.key_prefix())}; }

void ChangeReader::Resolve(const Context& context, const kv::SurveyChanges& survey, kv::ResolveChangesRequest request) {
  request.spans.insert(request.spans.end(), {sql::AllDescriptors(), sql::AllAccessRecords()});
  request.wants_former = 1;
  interval_ = kv::ResolvedInterval(context, database_, survey, std::move(request));
}

StatusOr<ChangeReader::Tables> ChangeReader::TablesAt(const Context& context, Timestamp ts) {
  if (ts >= known_from_ && ts <= known_to_) return tables_;
  const auto then = database_.Begin({.read_at = ts});
  kv::Batch read;
  read.Scan(sql::AllAccessRecords());
  RETURN_IF_ERROR(then->Run(context, read));
  ASSIGN_OR_RETURN(const sql::AccessPtr names, sql::DecodeNames(std::get<kv::ScanResponse>(read.responses[0]).rows));
  Tables tables;
  for (std::vector<DescriptorId> level = roots_; !level.empty();) {
    read.Clear();
    for (const DescriptorId id : std::exchange(level, {})) read.Get(sql::DescriptorKey(id));
    RETURN_IF_ERROR(then->Run(context, read));
    for (const kv::Response& response : read.responses) {
      const auto& bytes = std::get<kv::GetResponse>(response).value;
      if (!bytes) continue;
      ASSIGN_OR_RETURN(const sql::TableDescriptor table, sql::DecodeDescriptor(*bytes));
      if (table.state == sql::DescriptorState::kDropped || table.temporary || tables.contains(table.id)) continue;
      for (const sql::ChildTable& child : table.children) level.push_back(child.id);
      const sql::SchemaDescriptor* const schema = names->FindSchema(table.schema);
      tables[table.id] = sql::MakeTable(table, schema != nullptr ? schema->name : "public");
    }
  }
  known_from_ = known_to_ = ts;
  return tables_ = std::move(tables);
}

StatusOr<Timestamp> ChangeReader::ChooseEnd(const Context& context, Timestamp from, Timestamp limit) {
  ASSIGN_OR_RETURN(const Tables tables, TablesAt(context, from));
  std::set<std::string, std::less<>> watched;
  for (const auto& [id, table] : tables) watched.insert(sql::DescriptorKey(id));
  Timestamp change = Timestamp::Max();
  for (const kv::Span& span : {sql::AllDescriptors(), sql::AllAccessRecords()}) {
    RETURN_IF_ERROR(ForEachPage(context, interval_, span, {from, limit}, [&](std::span<const KeyHistory> keys) {
      for (const KeyHistory& history : keys) {
        if (watched.contains(history.key) || history.key.starts_with(sql::AccessKey()))
          change = std::min(change, history.versions.back().ts);
      }
      return OkStatus();
    }));
  }
  if (change.Prev() <= from) return change;
  return known_to_ = std::min(limit, change.Prev());
}

Status ChangeReader::ReadTable(const Context& context, const sql::Table& table, Timestamp from, Timestamp to,
                               const Consumer& consume) {
  TypesOfThen types;
  sql::EvalContext eval;
  eval.format.session = &types;
  bool lacks_types =
      std::ranges::any_of(table.columns(), [](const auto& column) { return column.type >= sql::kFirstUserOid; });
  const Consumer with_types = [&](const RowChange& change) -> Status {
    if (std::exchange(lacks_types, false))
      RETURN_IF_ERROR(types.Load(context, catalog_, *database_.Begin({.read_at = to})));
    return consume(change);
  };
  return IntervalOfTable(database_, {RowChange::Kind::kScan, table, to, eval}, with_types)
      .Run(context, interval_, from);
}

Status ChangeReader::Read(const Context& context, Timestamp from, Timestamp to, const Consumer& consume) {
  ASSIGN_OR_RETURN(const Tables before, from.IsZero() ? Tables() : TablesAt(context, from));
  ASSIGN_OR_RETURN(const Tables after, TablesAt(context, to));
  TypesOfThen types;
  sql::EvalContext eval;
  eval.format.session = &types;
  for (const auto& [id, table] : before) {  // first, because another table may take the name
    // The rows of a table that has become partitioned continue under the names of its partitions.
    const bool stays =
        after.contains(id) && HasSameName(*table, *after.at(id)) && !after.at(id)->descriptor.is_partitioned();
    if (table->descriptor.is_partitioned() || stays) continue;
    RETURN_IF_ERROR(consume({RowChange::Kind::kDrop, *table, to, eval}));
  }
  for (const auto& [id, table] : after) {
    if (table->descriptor.is_partitioned()) continue;
    if (std::ranges::any_of(table->columns(), [](const auto& column) { return column.type >= sql::kFirstUserOid; }))
      RETURN_IF_ERROR(types.Load(context, catalog_, *database_.Begin({.read_at = to})));
    const RowChange reset{RowChange::Kind::kReset, *table, to, eval};
    const bool continues = before.contains(id) && HasSameRows(*before.at(id), *table);
    if (!continues) RETURN_IF_ERROR(consume(reset));
    if (continues || scans_ == Scans::kWanted)
      RETURN_IF_ERROR(
          IntervalOfTable(database_, reset, consume).Run(context, interval_, continues ? from : Timestamp()));
  }
  return OkStatus();
}

Status ChangeReader::WithTypes(const Context& context, const sql::Table& table, Timestamp ts, const Consumer& consume) {
  TypesOfThen types;
  sql::EvalContext eval;
  eval.format.session = &types;
  if (std::ranges::any_of(table.columns(), [](const auto& column) { return column.type >= sql::kFirstUserOid; }))
    RETURN_IF_ERROR(types.Load(context, catalog_, *database_.Begin({.read_at = ts})));
  return consume({RowChange::Kind::kScan, table, ts, eval});
}

}  // namespace orrery::feeds
