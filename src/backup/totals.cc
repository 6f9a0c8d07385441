#include "orrery/backup/totals.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "backup/extent.h"
#include "backup/lineage.h"
#include "orrery/base/hash.h"
#include "orrery/base/knobs.h"

namespace orrery::backup {
namespace {

std::string LargeValuePrefix(const StoredTable& table) {
  std::string prefix = table.storage.start;
  ordered::AppendUint(prefix, 0);
  return prefix;
}

Status AddToTotals(StoredTable& table, std::string_view key, std::string_view encoded) {
  const bool is_row = key.starts_with(table.row_prefix);
  if (!is_row && !key.starts_with(LargeValuePrefix(table))) return OkStatus();
  kv::ExportedVersion version;
  if (!kv::DecodeExportedVersion(encoded, version)) return DataLossError("malformed version in an export");
  if (!version.value) return OkStatus();
  table.totals.rows += is_row ? 1 : 0;
  table.totals.checksum += RowChecksum(key.substr(table.storage.start.size()), *version.value);
  return OkStatus();
}

// The keys of a span whose hashes leave this remainder. The incremental backups have a bounded number of them.
struct KeyShare {
  kv::Span span;
  uint64_t divisor = 1;
  uint64_t remainder = 0;
};

std::vector<KeyShare> DivideKeys(std::span<const Manifest> incrementals) {
  const uint64_t keys_max = Knob("backup.remembered_keys_max");
  std::vector<const DataObject*> objects;
  for (const Manifest& manifest : incrementals)
    for (const DataObject& object : manifest.objects) objects.push_back(&object);
  std::ranges::sort(objects, {}, [](const DataObject* object) { return std::string_view(object->span.start); });
  std::vector<kv::Span> spans{{std::string(kv::kMinKey), std::string(kv::kMaxKey)}};
  uint64_t keys = 0;
  for (const DataObject* const object : objects) {
    if (keys > keys_max / 2 && object->span.start > spans.back().start) {
      spans.push_back({object->span.start, std::exchange(spans.back().end, object->span.start)});
      keys = 0;
    }
    keys += object->versions;
  }
  std::vector<KeyShare> shares;
  for (const kv::Span& span : spans) {
    keys = 0;
    for (const DataObject* const object : objects) keys += object->span.Overlaps(span) ? object->versions : 0;
    for (uint64_t remainder = 0; remainder <= keys / keys_max; ++remainder)
      shares.push_back({span, keys / keys_max + 1, remainder});
  }
  return shares;
}

// `superseded` has the keys of newer backups.
Status AddObject(const KvBlock& versions, Kind kind, const KeyShare& share, absl::flat_hash_set<uint64_t>& superseded,
                 std::vector<StoredTable>& tables) {
  auto table = tables.begin();
  for (auto version = versions.Begin(); version.Next();) {
    const std::string_view key = version.key();
    while (table != tables.end() && table->storage.end <= key) ++table;
    if (table == tables.end() || key < table->storage.start || !share.span.Contains(key)) continue;
    const uint64_t hash = Hash64(key);
    if (hash % share.divisor != share.remainder || superseded.contains(hash)) continue;
    if (kind != Kind::kFull) superseded.insert(hash);
    RETURN_IF_ERROR(AddToTotals(*table, key, version.value()));
  }
  return OkStatus();
}

}  // namespace

StatusOr<std::vector<StoredTable>> ListTables(const runtime::Context& context, kv::Database& database, Timestamp at) {
  ASSIGN_OR_RETURN(const std::vector<StoredRelation> relations, ReadRelations(context, database, at));
  std::vector<StoredTable> tables;
  for (const StoredRelation& one : relations) {
    if (one.row_prefix.empty() || one.is_temporary) continue;
    tables.push_back({{one.id.value(), one.database, one.schema, one.name}, one.storage, one.row_prefix});
  }
  return tables;
}

Status AddTotalsOfCluster(const runtime::Context& context, kv::Database& database, Timestamp at, StoredTable& table,
                          const PaceReads& pace) {
  const auto add = [&](const KvBlock& versions) -> Status {
    for (auto version = versions.Begin(); version.Next();)
      RETURN_IF_ERROR(AddToTotals(table, version.key(), version.value()));
    return pace(versions.bytes());
  };
  for (const std::string& prefix : {LargeValuePrefix(table), table.row_prefix}) {
    RETURN_IF_ERROR(
        ExportAll(context, kv::ResolvedInterval(database), {prefix, ordered::PrefixEnd(prefix)}, {.to = at}, add));
  }
  return OkStatus();
}

Status AddTotalsOfBackup(const runtime::Context& context, Repository& repository, const std::string& id,
                         std::vector<StoredTable>& tables, const PaceReads& pace) {
  ASSIGN_OR_RETURN(const std::vector<Manifest> chain, Lineage(context, repository, id));
  for (const KeyShare& share : DivideKeys(std::span(chain).first(chain.size() - 1))) {
    absl::flat_hash_set<uint64_t> superseded;
    for (const Manifest& manifest : chain) {
      for (const DataObject& object : manifest.objects) {
        if (!object.span.Overlaps(share.span)) continue;
        ASSIGN_OR_RETURN(const KvBlock versions, repository.Read(context, object));
        RETURN_IF_ERROR(AddObject(versions, manifest.kind, share, superseded, tables));
        RETURN_IF_ERROR(pace(versions.bytes()));
      }
    }
  }
  return OkStatus();
}

}  // namespace orrery::backup
