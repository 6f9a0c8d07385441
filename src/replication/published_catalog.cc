#include "replication/published_catalog.h"

#include "orrery/base/wire.h"
#include "orrery/kv/client/halved_export.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "orrery/sql/catalog/publications.h"
#include "orrery/sql/catalog/stored_definitions.h"

namespace orrery::replication {
namespace {

bool IsPermanentTable(const sql::TableDescriptor& table) {
  return table.kind == sql::RelationKind::kTable && !table.temporary;
}

// The former row is always known, so a table without a usable identity is published as if it were FULL.
void DescribeRoute(const sql::PublishedTable& as, Route& route) {
  const sql::Table& table = *as.table;
  const sql::Table::Index* index = sql::IdentityIndexOf(table);
  const auto is_sent = [&](const sql::ColumnDescriptor& column) {
    return as.Has(column) && column.generated != sql::Generated::kStored;
  };
  for (uint32_t i = 0; index != nullptr && i < table.columns().size(); ++i) {
    if (index->PositionOf(i) >= 0 && !table.columns()[i].hidden && !is_sent(table.columns()[i])) index = nullptr;
  }
  route.relation = {uint32_t(table.id().value()), table.schema_name, table.name(),
                    index == nullptr                ? 'f'
                    : index == table.indexes.data() ? 'd'
                                                    : 'i'};
  for (uint32_t i = 0; i < table.columns().size(); ++i) {
    const sql::ColumnDescriptor& column = table.columns()[i];
    const int ordinal = route.table->FindColumn(column.name);
    if (!is_sent(column) || ordinal < 0) continue;
    route.relation.columns.push_back(
        {column.name, index == nullptr || index->PositionOf(i) >= 0, column.type, column.typmod});
    route.ordinals.push_back(size_t(ordinal));
  }
}

// A row is sent if it passes the filter of any publication that has the action.
void AddRowFilter(uint32_t actions, const std::string& filter, Route& route) {
  for (uint32_t action = 1; action < sql::PublicationDescriptor::kTruncate; action *= 2) {
    if ((actions & action) == 0) continue;
    const auto [known, is_first] = route.filters.emplace(action, filter);
    if (filter.empty()) known->second.clear();
    else if (!is_first && !known->second.empty()) known->second += " OR " + filter;
  }
}

}  // namespace

Route RouteOfVersion(const Route& route, const sql::TablePtr& table) {
  Route out{table, route.actions, route.relation};
  out.relation.identity = 'f';  // the key may be new
  out.relation.columns.clear();
  for (const auto& [action, filter] : route.filters)
    out.filters[action] = sql::WithColumnNames(sql::WithColumnIds(filter, route.table->descriptor), table->descriptor);
  for (size_t i = 0; i < route.ordinals.size(); ++i) {
    const int ordinal = table->OrdinalOfId(route.table->columns()[route.ordinals[i]].id);
    if (ordinal < 0) continue;
    const sql::ColumnDescriptor& column = table->columns()[size_t(ordinal)];
    out.relation.columns.push_back({route.relation.columns[i].name, true, column.type, column.typmod});
    out.ordinals.push_back(size_t(ordinal));
  }
  return out;
}

StatusOr<std::map<Timestamp, PublishedCatalog::Commit>> PublishedCatalog::ReadCommits(
    const runtime::Context& context, const kv::ResolvedInterval& interval, Timestamp from, Timestamp to) {
  const kv::ExportOptions options{from, to, from.IsZero() ? kv::ExportedVersions::kNewest : kv::ExportedVersions::kAll};
  std::map<Timestamp, Commit> commits;
  for (const kv::Span& span : {sql::AllAccessRecords(), sql::AllDescriptors()}) {
    for (std::optional<kv::Span> rest = span; rest;) {
      ASSIGN_OR_RETURN(const kv::ExportedPart part, kv::ExportInHalves(context, interval, *rest, options));
      for (auto pair = part.versions.Begin(); pair.Next();) {
        kv::ExportedVersion version;
        if (!kv::DecodeExportedVersion(pair.value(), version)) return DataLossError("malformed version in an export");
        commits[from.IsZero() ? to : version.ts].emplace_back(pair.key(), version.value.value_or(""));
      }
      rest = part.resume;
    }
  }
  return commits;
}

bool PublishedCatalog::IsOwnRecord(std::string_view key) const {
  return key == sql::AccessKey() || key == sql::AccessKey(database_);
}

bool PublishedCatalog::Ignores(const Commit& commit) const {
  return std::ranges::all_of(commit, [&](const auto& record) {
    if (record.first.starts_with(sql::AccessKey())) return !IsOwnRecord(record.first);
    if (tables_.contains(record.first)) return false;
    const auto table = sql::DecodeDescriptor(record.second);
    return record.second.empty() || (table.ok() && !IsPermanentTable(*table));
  });
}

StatusOr<std::map<DescriptorId, sql::TablePtr>> PublishedCatalog::Apply(const Commit& commit) {
  std::map<DescriptorId, sql::TablePtr> former;
  for (const auto& [key, value] : commit) {
    if (key.starts_with(sql::AccessKey())) {
      if (IsOwnRecord(key)) access_records_[key] = value;
    } else if (value.empty()) {
      tables_.erase(key);
    } else {
      ASSIGN_OR_RETURN(const sql::TableDescriptor table, sql::DecodeDescriptor(value));
      if (IsPermanentTable(table)) former[table.id] = std::exchange(tables_[key], sql::MakeTable(table, ""));
    }
  }
  sql::CatalogRecords records;
  for (const auto& [key, value] : access_records_) RETURN_IF_ERROR(records.Add(key, value));
  access_ = records.Take().View(database_);
  std::vector<sql::TablePtr> own;
  for (auto& [key, table] : tables_) {
    const sql::SchemaDescriptor* const schema = access_->FindSchema(table->descriptor.schema);
    if (schema == nullptr) continue;
    if (table->schema_name != schema->name) table = sql::MakeTable(table->descriptor, schema->name);
    own.push_back(table);
  }
  for (const std::string& name : publications_) {
    if (const auto* const found = sql::FindReplicationObject(access_->descriptor().publications, database_, name))
      definitions_[name] = *found;
  }
  routes_.clear();
  for (const sql::TablePtr& table : own) RETURN_IF_ERROR(AddRoute(table));
  return former;
}

Status PublishedCatalog::CheckPublications() const {
  for (const auto& [name, definition] : definitions_) {
    if (sql::FindReplicationObject(access_->descriptor().publications, database_, name) != nullptr) continue;
    return sql::NoSuchPublication(name)
        .WithDetail("A published table was changed while the publication did not exist.")
        .WithHint("Subscribe again with a new slot, or skip the changes with pg_replication_slot_advance().");
  }
  return OkStatus();
}

const sql::Table* PublishedCatalog::Find(DescriptorId id) const {
  const auto found = tables_.find(sql::DescriptorKey(id));
  return found != tables_.end() ? found->second.get() : nullptr;
}

// Of several publications, the one that names the highest ancestor decides.
Status PublishedCatalog::AddRoute(const sql::TablePtr& table) {
  const auto find = [this](DescriptorId id) { return Find(id); };
  const auto depth = [&](const sql::Table* at) {
    int levels = 0;
    for (; at != nullptr && at->descriptor.is_partition; at = Find(at->descriptor.parents[0])) ++levels;
    return levels;
  };
  Route route{table};
  sql::PublishedTable chosen;
  for (const auto& [name, publication] : definitions_) {
    const sql::PublishedTable as = sql::PublishedAs(publication, *table, find);
    if (as.table == nullptr) continue;
    if (as.table == chosen.table && !std::ranges::equal(as.columns, chosen.columns))
      return UnsupportedError("using different column lists for table \"" + table->name() + "\"");
    route.actions |= publication.actions;
    if (chosen.table == nullptr || depth(as.table) < depth(chosen.table)) {
      chosen = as;
      route.filters.clear();
    }
    if (as.table == chosen.table) AddRowFilter(publication.actions, as.filter_sql, route);
  }
  if (chosen.table == nullptr) return OkStatus();
  DescribeRoute(chosen, route);
  routes_[table->id()] = std::move(route);
  return OkStatus();
}

}  // namespace orrery::replication
