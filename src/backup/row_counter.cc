#include "backup/row_counter.h"

#include <algorithm>

namespace orrery::backup {
namespace {

constexpr size_t kRowsAskedMax = 1000;  // in one request

bool HasRow(const StoredRelation& relation, std::string_view key) {
  return !relation.row_prefix.empty() && key.starts_with(relation.row_prefix);
}

}  // namespace

size_t RowCounter::RelationOf(std::string_view key) {
  if (last_ < relations_.size() && relations_[last_].storage.Contains(key)) return last_;
  const auto behind = std::ranges::upper_bound(
      relations_, key, {}, [](const StoredRelation& relation) { return std::string_view(relation.storage.start); });
  if (behind == relations_.begin() || !std::prev(behind)->storage.Contains(key)) return relations_.size();
  return last_ = size_t(std::prev(behind) - relations_.begin());
}

void RowCounter::Count(size_t relation, std::string_view key, std::string_view value, uint64_t times) {
  key.remove_prefix(relations_[relation].storage.start.size());
  sums_[relation].Add({times, times * RowChecksum(key, value)});
}

Status RowCounter::Take(const runtime::Context& context, const KvBlock& versions, Timestamp from, KvBlock& out) {
  std::vector<ChangedRow> changed;
  auto version = versions.Begin();
  while (version.Next()) {
    const size_t relation = RelationOf(version.key());
    const bool is_known = relation < relations_.size();
    if (is_known && relations_[relation].is_temporary) continue;
    out.Append(version.key(), version.value());
    if (!is_known || !HasRow(relations_[relation], version.key())) continue;
    kv::ExportedVersion exported;
    if (!kv::DecodeExportedVersion(version.value(), exported)) return DataLossError("malformed version in an export");
    if (exported.value) Count(relation, version.key(), *exported.value, 1);
    if (!from.IsZero()) changed.push_back({version.key(), relation});
  }
  if (version.malformed()) return DataLossError("malformed export");
  return TakeOff(context, changed, from);
}

// What these rows were before is not counted any more.
Status RowCounter::TakeOff(const runtime::Context& context, const std::vector<ChangedRow>& changed, Timestamp from) {
  for (size_t first = 0; first < changed.size(); first += kRowsAskedMax) {
    const size_t end = std::min(changed.size(), first + kRowsAskedMax);
    const auto then = database_.Begin({.name = "backup", .read_at = from});
    kv::Batch batch;
    for (size_t i = first; i < end; ++i) batch.Get(changed[i].key);
    RETURN_IF_ERROR(then->Run(context, batch));
    for (size_t i = first; i < end; ++i) {
      const auto& before = std::get<kv::GetResponse>(batch.responses[i - first]).value;
      if (before) Count(changed[i].relation, changed[i].key, *before, uint64_t(-1));
    }
    RETURN_IF_ERROR(then->Commit(context));
  }
  return OkStatus();
}

StatusOr<RowSum> CountRows(const runtime::Context& context, kv::Database& database, const StoredRelation& relation,
                           Timestamp at) {
  const std::vector<StoredRelation> alone = {relation};
  RowCounter counter(database, alone);
  const kv::Span rows = {relation.row_prefix, ordered::PrefixEnd(relation.row_prefix)};
  RETURN_IF_ERROR(
      ExportAll(context, kv::ResolvedInterval(database), rows, {.to = at}, [&](const KvBlock& versions) -> Status {
        KvBlock ignored;
        return counter.Take(context, versions, {}, ignored);
      }));
  return counter.TakeSums()[0];
}

}  // namespace orrery::backup
