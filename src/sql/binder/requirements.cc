#include "sql/binder/requirements.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace orrery::sql {

using privilege::kInsert, privilege::kSelect, privilege::kUpdate;

uint32_t Requirements::Mention(const Table& table, Privileges needed) {
  mentions_.push_back({.table = table.id(),
                       .depth = depth_,
                       .common = common_,
                       .acting = acting_,
                       .is_in_view = is_in_view_,
                       .needed = needed,
                       .read = {},
                       .inserted = {},
                       .updated = {}});
  return uint32_t(mentions_.size());
}

uint32_t Requirements::Probe(const Table& table) {
  const Unused unused(*this);
  return Mention(table, 0);
}

void Requirements::Need(uint32_t mention, Privileges needed) {
  if (mention != 0) mentions_[mention - 1].needed |= needed;
}

void Requirements::Need(uint32_t mention, Privileges one, uint32_t column_id) {
  if (mention == 0) return;
  Mentioned& m = mentions_[mention - 1];
  m.needed |= one;
  std::vector<uint32_t>& columns = one == kSelect ? m.read : one == kInsert ? m.inserted : m.updated;
  if (std::find(columns.begin(), columns.end(), column_id) == columns.end()) columns.push_back(column_id);
}

// Those without a number are parts of the language: ROW(), a subscript.
void Requirements::Call(const Function& function) { Call(function.oid); }

void Requirements::Call(Oid function) {
  if (is_called_ && function != 0) calls_.emplace_back(common_, function);
}

std::vector<Oid> Requirements::Calls() const {
  const std::set<int> read = ReadFrom({0, common_});
  std::set<Oid> seen;
  std::vector<Oid> functions;
  for (const auto& [common, function] : calls_)
    if (read.contains(common) && seen.insert(function).second) functions.push_back(function);
  return functions;
}

bool Requirements::Reads(uint32_t mention) const {
  return mention != 0 && (mentions_[mention - 1].needed & kSelect) != 0;
}

void Requirements::ForgetSubquery(const Relation& query) {
  for (const Subquery& subquery : subqueries_) {
    for (size_t i = subquery.begin; subquery.query.get() == &query && i < subquery.end; ++i)
      if (mentions_[i].common == subquery.common) mentions_[i].common = kNeverRead;
  }
}

std::set<int> Requirements::ReadFrom(std::set<int> commons) const {
  const std::multimap<int, int> reads(readers_.begin(), readers_.end());
  for (std::vector<int> rest(commons.begin(), commons.end()); !rest.empty();) {
    const auto [first, last] = reads.equal_range(rest.back());
    rest.pop_back();
    for (auto next = first; next != last; ++next)
      if (commons.insert(next->second).second) rest.push_back(next->second);
  }
  return commons;
}

std::vector<RequiredPrivilege> Requirements::Take() const {
  const std::set<int> read = ReadFrom({0});
  std::vector<const Mentioned*> ordered;
  for (const Mentioned& m : mentions_)
    if (read.contains(m.common)) ordered.push_back(&m);
  // What the statement itself lacks is reported before what its views lack.
  std::stable_sort(ordered.begin(), ordered.end(), [](const Mentioned* a, const Mentioned* b) {
    return std::pair(a->is_in_view, a->depth) < std::pair(b->is_in_view, b->depth);
  });
  std::vector<RequiredPrivilege> out;
  const auto add = [&](RequiredPrivilege need) {
    if (std::find(out.begin(), out.end(), need) == out.end()) out.push_back(std::move(need));
  };
  for (const Mentioned* m : ordered) {
    const Privileges whole = m->needed & ~(kSelect | kInsert | kUpdate);
    if (whole != 0) add({.object = m->table, .needed = whole, .acting = m->acting});
    const auto of_columns = [&](Privileges one, const std::vector<uint32_t>& columns) {
      if ((m->needed & one) == 0) return;
      add({.object = m->table, .needed = one, .columns = columns, .any_column = columns.empty(), .acting = m->acting});
    };
    of_columns(kSelect, m->read);
    of_columns(kInsert, m->inserted);
    of_columns(kUpdate, m->updated);
  }
  return out;
}

}  // namespace orrery::sql
