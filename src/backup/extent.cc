#include "backup/extent.h"

#include <algorithm>
#include <map>
#include <set>

#include "orrery/base/hash.h"
#include "orrery/base/wire.h"
#include "orrery/kv/api/counter.h"
#include "orrery/sql/catalog/access.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/catalog_set.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::backup {
namespace {

using runtime::Context;

constexpr DescriptorId kAccessTable{6};       // docs/formats/catalog.md
constexpr DescriptorId kLastCatalogTable{8};  // 7 has comments, 8 dependencies
constexpr DescriptorId kFirstStorage{sql::kFirstUserDescriptorId};

std::string IndexPrefixOf(DescriptorId storage, uint64_t index) {
  std::string key(kv::kTableDataStart);
  sql::AppendIndexPrefix(key, storage.value(), index);
  return key;
}

kv::Span StoragesFrom(DescriptorId first, DescriptorId last) {
  return {kv::TablePrefix(first), kv::TablePrefix(last.Next())};
}

Status EachValue(const Context& context, kv::Database& database, const std::string& prefix, Timestamp at,
                 const std::function<Status(std::string_view key, std::string_view value)>& take) {
  return ExportAll(
      context, kv::ResolvedInterval(database), {prefix, ordered::PrefixEnd(prefix)}, {.to = at},
      [&](const KvBlock& versions) -> Status {
        for (auto record = versions.Begin(); record.Next();) {
          kv::ExportedVersion version;
          if (!kv::DecodeExportedVersion(record.value(), version))
            return DataLossError("malformed version in an export");
          if (version.value)
            RETURN_IF_ERROR(take(record.key(), *version.value).Annotate("catalog record " + Printable(record.key())));
        }
        return OkStatus();
      });
}

StoredRelation RelationOf(const sql::TableDescriptor& descriptor, const sql::Access& access) {
  StoredRelation out{.id = descriptor.id, .name = descriptor.name, .is_temporary = descriptor.temporary};
  out.storage = StoragesFrom(descriptor.storage, descriptor.storage);
  out.has_buckets = sql::HasBuckets(descriptor);
  const bool has_rows =
      descriptor.kind == sql::RelationKind::kTable || descriptor.kind == sql::RelationKind::kMaterializedView;
  if (has_rows) out.row_prefix = IndexPrefixOf(descriptor.storage, descriptor.primary_index);
  for (const sql::ColumnDescriptor& column : descriptor.columns)
    out.members.insert(out.members.end(), column.sequences.begin(), column.sequences.end());
  for (const sql::ChildTable& child : descriptor.children)
    if (descriptor.is_partitioned()) out.members.push_back(child.id);
  if (const sql::SchemaDescriptor* const schema = access.FindSchema(descriptor.schema)) {
    out.schema = schema->name;
    if (const auto* const database = access.FindDatabase(schema->database)) out.database = database->name;
  }
  return out;
}

std::set<DescriptorId> WithMembers(const std::vector<StoredRelation>& relations, DescriptorId table) {
  std::map<DescriptorId, const StoredRelation*> by_id;
  for (const StoredRelation& relation : relations) by_id[relation.id] = &relation;
  std::set<DescriptorId> found;
  for (std::vector<DescriptorId> open{table}; !open.empty();) {
    const auto next = by_id.find(open.back());
    open.pop_back();
    if (next != by_id.end() && found.insert(next->first).second)
      open.insert(open.end(), next->second->members.begin(), next->second->members.end());
  }
  return found;
}

}  // namespace

Status ExportAll(const Context& context, const kv::ResolvedInterval& source, kv::Span span,
                 const kv::ExportOptions& options, const TakePage& take) {
  while (true) {
    ASSIGN_OR_RETURN(kv::ExportedPart part, source.Export(context, span, options));
    RETURN_IF_ERROR(take(part.versions));
    if (!part.resume) return OkStatus();
    span = *std::move(part.resume);
  }
}

StatusOr<std::vector<StoredRelation>> ReadRelations(const Context& context, kv::Database& database, Timestamp at) {
  sql::CatalogRecords names;
  RETURN_IF_ERROR(EachValue(context, database, IndexPrefixOf(kAccessTable, 1), at,
                            [&](std::string_view key, std::string_view value) { return names.Add(key, value); }));
  const sql::AccessPtr access = names.Take().View(sql::kAllDatabases);
  std::vector<StoredRelation> out;
  RETURN_IF_ERROR(EachValue(context, database, IndexPrefixOf(sql::kDescriptorTableId, 1), at,
                            [&](std::string_view, std::string_view value) -> Status {
                              sql::TableDescriptor descriptor;
                              RETURN_IF_ERROR(wire::Decode(value, descriptor));
                              const bool is_there = descriptor.state == sql::DescriptorState::kPublic &&
                                                    descriptor.kind != sql::RelationKind::kView;
                              if (is_there) out.push_back(RelationOf(descriptor, *access));
                              return OkStatus();
                            }));
  std::ranges::sort(out, {}, [](const StoredRelation& relation) { return relation.storage.start; });
  return out;
}

StatusOr<uint64_t> ReadTimeline(const Context& context, kv::Database& database) {
  kv::Batch batch;
  batch.Get(kv::ClusterKey(kTimelineRecord));
  RETURN_IF_ERROR(database.Read(context, batch));
  ASSIGN_OR_RETURN(const uint64_t timeline, kv::DecodeCounter(std::get<kv::GetResponse>(batch.responses[0]).value));
  return std::max<uint64_t>(timeline, 1);
}

StatusOr<std::vector<kv::Span>> ExtentOf(const std::vector<StoredRelation>& relations, const CreateOptions& options) {
  const std::string counter = kv::ClusterKey(kv::kNextDescriptorId);
  std::vector<kv::Span> out = {{counter, counter + '\0'},
                               StoragesFrom(sql::kNamespaceTableId, sql::kDescriptorTableId),
                               StoragesFrom(kAccessTable, kLastCatalogTable)};
  const size_t catalog_spans = out.size();
  if (options.database.empty()) {
    out.push_back({kv::TablePrefix(kFirstStorage), std::string(kv::kMaxKey)});
    return out;
  }
  if (options.table.empty()) {
    for (const StoredRelation& relation : relations)
      if (relation.database == options.database && !relation.is_temporary) out.push_back(relation.storage);
    if (out.size() > catalog_spans) return out;
    return Status(Code::kNotFound, "3D000", "database \"" + options.database + "\" does not exist, or has no tables");
  }
  const auto table = std::ranges::find_if(relations, [&](const StoredRelation& relation) {
    return !relation.row_prefix.empty() && !relation.is_temporary && relation.name == options.table &&
           relation.schema == options.schema && relation.database == options.database;
  });
  if (table == relations.end()) {
    return Status(Code::kNotFound, "42P01",
                  "relation \"" + options.schema + "." + options.table + "\" does not exist in database \"" +
                      options.database + "\"");
  }
  const std::set<DescriptorId> family = WithMembers(relations, table->id);
  for (const StoredRelation& relation : relations)
    if (family.contains(relation.id)) out.push_back(relation.storage);
  return out;
}

std::vector<kv::Span> WithoutSpans(std::vector<kv::Span> spans, std::vector<kv::Span> taken) {
  std::ranges::sort(spans, {}, &kv::Span::start);
  std::ranges::sort(taken, {}, &kv::Span::start);
  std::vector<kv::Span> out;
  for (const kv::Span& span : spans) {
    std::string start = span.start;
    for (const kv::Span& gone : taken) {
      if (gone.end <= start || gone.start >= span.end) continue;
      if (start < gone.start) out.push_back({start, gone.start});
      start = std::max(start, gone.end);
    }
    if (start < span.end) out.push_back({start, span.end});
  }
  return out;
}

}  // namespace orrery::backup
