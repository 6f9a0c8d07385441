#include "server/retention.h"

#include <algorithm>
#include <map>

namespace orrery::server {

Retention::Retention(Tables tables, const std::vector<kv::Protection>& protections, Timestamp now, Duration usual)
    : tables_(std::move(tables)), now_(now), usual_(usual) {
  std::map<DescriptorId, const sql::TableHistory*> parents;
  for (const sql::TableHistory& table : *tables_) {
    if (!table.children.empty()) parents[table.table] = &table;
  }
  for (const kv::Protection& protection : protections) {
    std::set<DescriptorId> covered;
    for (std::vector<DescriptorId> next = protection.tables; !next.empty();) {
      const DescriptorId id = next.back();
      next.pop_back();
      if (covered.insert(id).second && parents.contains(id))
        std::ranges::copy(parents[id]->children, std::back_inserter(next));
    }
    // T25: a read at the threshold is refused, so the threshold must stay below the protected moment.
    const Timestamp threshold_max = protection.since.IsZero() ? Timestamp() : protection.since.Prev();
    protected_.push_back({threshold_max, std::move(covered)});
  }
}

// Keys outside the known tables may belong to a former or future storage of any table, so all protections cover them.
Timestamp Retention::KeptSince(const kv::Span& range) const {
  const auto first =
      std::ranges::partition_point(*tables_, [&](const auto& table) { return table.storage.end <= range.start; });
  const auto end =
      std::partition_point(first, tables_->end(), [&](const auto& table) { return table.storage.start < range.end; });
  Duration history = std::min(usual_, kHistoryMin);
  std::string_view known_to = range.start;
  for (auto table = first; table != end; ++table) {
    history = std::max(history, table->table && table->length == sql::kUsualHistory ? usual_ : table->length);
    if (table->storage.start <= known_to) known_to = table->storage.end;
  }
  const bool has_unknown = known_to < range.end || range.start < kv::UserDataStart();
  Timestamp since{now_.wall_ns - (has_unknown ? std::max(history, usual_) : history).count(), 0};
  for (const Protected& one : protected_) {
    const auto is_covered = [&](const auto& table) { return !table.table || one.tables.contains(table.table); };
    if (has_unknown || one.tables.empty() || std::any_of(first, end, is_covered)) since = std::min(since, one.since);
  }
  return since;
}

}  // namespace orrery::server
