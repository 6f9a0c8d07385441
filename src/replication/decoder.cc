#include "replication/decoder.h"

#include "absl/container/flat_hash_map.h"
#include "orrery/base/hash.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::replication {
namespace {

constexpr size_t kComparedRowsMax = 4'000'000;  // about 200 MB

// Of the values' text, which most changes of a type preserve.
StatusOr<uint64_t> HashOfColumns(const feeds::RowChange& row, std::span<const uint32_t> column_ids, char salt) {
  std::string text(1, salt);
  for (const uint32_t id : column_ids) {
    const auto ordinal = size_t(row.table.OrdinalOfId(id));
    const sql::Datum& value = row.after[ordinal];
    if (!value.is_null())
      RETURN_IF_ERROR(sql::AppendBounded(row.table.columns()[ordinal].type, value, row.eval.format, text += 'v'));
    text += '\0';
  }
  return Hash64(text);
}

std::vector<uint32_t> KeyColumnIds(const sql::Table& table) {
  std::vector<uint32_t> ids;
  for (const sql::Table::KeyPart& part : table.key()) ids.push_back(table.columns()[part.ordinal].id);
  return ids;
}

}  // namespace

Status Decoder::Start(Timestamp from) {
  position_ = from;
  ASSIGN_OR_RETURN(auto commits, PublishedCatalog::ReadCommits(context_, reader_.interval(), Timestamp(), from));
  return catalog_.Apply(commits[from]).status();
}

Status Decoder::ReadUpTo(Timestamp to, ChangeSorter& out) {
  kv::ResolveChangesRequest request{position_, to, {sql::JournalsBefore(Timestamp::Max())}};
  for (const auto& [id, route] : catalog_.routes()) request.spans.push_back(feeds::RowsOf(*route.table));
  reader_.Resolve(context_, survey_, std::move(request));
  RETURN_IF_ERROR(journals_.Load(reader_.interval(), position_, to));
  ASSIGN_OR_RETURN(const auto commits, PublishedCatalog::ReadCommits(context_, reader_.interval(), position_, to));
  for (const auto& [ts, commit] : commits) {
    if (catalog_.Ignores(commit)) continue;
    RETURN_IF_ERROR(ReadRows(ts.Prev(), out));
    RETURN_IF_ERROR(ReadSchemaChange(ts, commit, out));
  }
  return ReadRows(to, out);
}

// If `from` is zero, all rows count as inserted.
Status Decoder::ReadRoute(const Route& route, Timestamp from, Timestamp to, ChangeSorter& out) {
  const sql::TableDescriptor& table = route.table->descriptor;
  if (from == to || table.is_partitioned() || kv::IsColdStorage(table.storage)) return OkStatus();
  out.SetRoute(route);
  const Status present = catalog_.CheckPublications();
  const JournalReader::Consumer add = [&](const feeds::RowChange& change, std::optional<size_t> position) {
    return present.ok() ? out.Add(change, position) : present;
  };
  RETURN_IF_ERROR(reader_.ReadTable(context_, *route.table, from, to,
                                    [&](const feeds::RowChange& net) { return journals_.Expand(net, add); }));
  if (from.IsZero() || !journals_.HasRest(*route.table)) return OkStatus();
  return reader_.WithTypes(context_, *route.table, to,
                           [&](const feeds::RowChange& none) { return journals_.ExpandRest(none, from, add); });
}

Status Decoder::ReadRows(Timestamp to, ChangeSorter& out) {
  for (const auto& [id, route] : catalog_.routes()) RETURN_IF_ERROR(ReadRoute(route, position_, to, out));
  position_ = to;
  return OkStatus();
}

Status Decoder::ReadSchemaChange(Timestamp ts, const PublishedCatalog::Commit& commit, ChangeSorter& out) {
  ASSIGN_OR_RETURN(const auto changed, catalog_.Apply(commit));
  std::vector<const Route*> truncated;
  for (const auto& [id, route] : catalog_.routes()) {
    const sql::TablePtr& former = changed.contains(id) ? changed.at(id) : route.table;
    const sql::TableDescriptor& now = route.table->descriptor;
    if (!former || former->descriptor.truncations != now.truncations) {
      // As in PostgreSQL, truncating a partition is not published through its root.
      if ((former || now.truncations > 0) && route.relation.id == id.value() &&
          (route.actions & sql::PublicationDescriptor::kTruncate) != 0)
        truncated.push_back(&route);
      RETURN_IF_ERROR(ReadRoute(route, Timestamp(), ts, out));  // loaded rows are older than the commit
    } else if (former->descriptor.storage == now.storage || kv::IsColdStorage(now.storage)) {
      RETURN_IF_ERROR(ReadRoute(route, position_, ts, out));
    } else {
      RETURN_IF_ERROR(ReadRewrite(route, former, ts, out));
    }
  }
  position_ = ts;
  if (!truncated.empty()) RETURN_IF_ERROR(catalog_.CheckPublications());
  return out.AddTruncation(ts, truncated);
}

StatusOr<bool> Decoder::HasVersions(const sql::Table& table, Timestamp from, Timestamp to) {
  for (std::optional<kv::Span> rest = kv::Span{table.key_prefix(), ordered::PrefixEnd(table.key_prefix())}; rest;) {
    ASSIGN_OR_RETURN(const kv::ExportedPart part,
                     database_.Export(context_, *rest, {.from = from, .to = to, .bytes_max = 1}));
    if (!part.versions.empty()) return true;
    rest = part.resume;
  }
  return false;
}

// A rewrite is not a change, but its transaction may have made some. They can be told from the copied rows if they came
// after a single rewrite that was loaded before the commit. Otherwise all rows are replaced.
Status Decoder::ReadRewrite(const Route& route, const sql::TablePtr& former, Timestamp ts, ChangeSorter& out) {
  ASSIGN_OR_RETURN(const bool was_written, HasVersions(*former, position_, ts));
  ASSIGN_OR_RETURN(const bool was_loaded, HasVersions(*route.table, Timestamp(), position_));
  if (!was_written && was_loaded && route.table->descriptor.storage_changes == former->descriptor.storage_changes + 1)
    return ReadRoute(route, position_, ts, out);
  constexpr uint32_t kBoth = sql::PublicationDescriptor::kInsert | sql::PublicationDescriptor::kDelete;
  if ((route.actions & kBoth) != kBoth) return CompareRewrite(route, former, ts, out);
  const Route old_route = RouteOfVersion(route, former);
  out.SetRoute(old_route);
  RETURN_IF_ERROR(reader_.ReadTable(context_, *former, Timestamp(), position_, [&](const feeds::RowChange& row) {
    return out.Add({feeds::RowChange::Kind::kDelete, row.table, ts, row.eval, row.after});
  }));
  return ReadRoute(route, Timestamp(), ts, out);
}

// A publication that lacks deletions or insertions would send only half of a replacement.
Status Decoder::CompareRewrite(const Route& route, const sql::TablePtr& former, Timestamp ts, ChangeSorter& out) {
  using Kind = feeds::RowChange::Kind;
  const Status refusal = UnsupportedError("publishing only some of the changes of a transaction that rewrites table " +
                                          services::QualifiedName(*route.table))
                             .WithHint("Subscribe again with a new slot.");
  const Route old_route = RouteOfVersion(route, former);
  const std::vector<uint32_t> key = KeyColumnIds(*former);
  std::vector<uint32_t> columns;
  for (const size_t ordinal : old_route.ordinals) columns.push_back(former->columns()[ordinal].id);
  const bool has_same_key = key == KeyColumnIds(*route.table);
  const auto key_of = [&](const feeds::RowChange& row) -> StatusOr<std::pair<uint64_t, uint64_t>> {
    ASSIGN_OR_RETURN(const uint64_t first, HashOfColumns(row, key, 'a'));
    ASSIGN_OR_RETURN(const uint64_t second, HashOfColumns(row, key, 'b'));
    return std::pair(first, second);
  };
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, uint64_t> unmatched;  // the former rows' hashes
  RETURN_IF_ERROR(reader_.ReadTable(context_, *former, Timestamp(), position_, [&](const feeds::RowChange& row) {
    ASSIGN_OR_RETURN(const auto row_key, key_of(row));
    ASSIGN_OR_RETURN(unmatched[row_key], HashOfColumns(row, columns, 'a'));
    return has_same_key && unmatched.size() <= kComparedRowsMax ? OkStatus() : refusal;
  }));
  out.SetRoute(route);
  RETURN_IF_ERROR(reader_.ReadTable(context_, *route.table, Timestamp(), ts, [&](const feeds::RowChange& row) {
    if (unmatched.empty()) return out.Add(row);
    ASSIGN_OR_RETURN(const auto row_key, key_of(row));
    const auto match = unmatched.extract(row_key);
    if (!match) return out.Add(row);
    ASSIGN_OR_RETURN(const uint64_t hash, HashOfColumns(row, columns, 'a'));
    if (match.mapped() == hash) return OkStatus();
    // Only an unfiltered update by primary key needs no former values.
    constexpr uint32_t kUpdate = sql::PublicationDescriptor::kUpdate;
    if (route.relation.identity != 'd' && (route.actions & kUpdate) != 0) return refusal;
    if (route.filters.contains(kUpdate) && !route.filters.at(kUpdate).empty()) return refusal;
    return out.Add({Kind::kUpdate, row.table, ts, row.eval, row.after, row.after});
  }));
  if (unmatched.empty()) return OkStatus();
  out.SetRoute(old_route);
  return reader_.ReadTable(context_, *former, Timestamp(), position_, [&](const feeds::RowChange& row) {
    ASSIGN_OR_RETURN(const auto row_key, key_of(row));
    return unmatched.contains(row_key) ? out.Add({Kind::kDelete, row.table, ts, row.eval, row.after}) : OkStatus();
  });
}

}  // namespace orrery::replication
