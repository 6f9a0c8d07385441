#include "sql/optimizer/access.h"

#include <algorithm>
#include <cmath>

#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/collation.h"
#include "sql/optimizer/cost/selectivity.h"
#include "sql/optimizer/inverted.h"

namespace orrery::sql::optimizer {
namespace {

// Without statistics: whoever has made an index expects many rows; with fewer no way costs much.
constexpr double kTableRows = 10'000;
constexpr double kFetchCost = 5;  // of a row by its key, in rows of a scan
constexpr double kRowsOfValue = 0.005;  // of all rows
constexpr double kRowsOfRange = 0.15;
constexpr double kRowsOfOther = 0.3;
// A scan in order that ends with the first rows that pass may have to go far for them: it is taken to look at so many.
constexpr double kLookedAtLeast = 1000;

double PartOfEntries(const Relation& scan, const KeyMatch& match) {
  double part = 1;
  const auto& parts = scan.table->indexes[match.index].parts;
  for (size_t i = 0; i < match.fixed_parts; ++i) part *= parts[i].type == oid::kBool ? kRowsOfOther : kRowsOfValue;
  part *= double(std::max<size_t>(1, match.begins.size())) * (match.array ? 10 : 1);
  const KeyBounds& bounds = match.bounds;
  if (bounds.lower || bounds.upper || bounds.like) part *= kRowsOfRange;
  if (bounds.lower && bounds.upper) part *= kRowsOfRange;
  return std::min(part, 1.0);
}

// How much of a row of the table is read with one of the index.
double CostOfEntry(const Relation& scan, uint32_t index) {
  if (index == 0) return 1;
  size_t told = 0;
  for (const uint32_t ordinal : scan.ordinals) told += EntriesHave(*scan.table, index, ordinal);
  return 0.5 + 0.5 * double(told) / double(std::max<size_t>(1, scan.ordinals.size()));
}

// Whether the conjunct is tested before a row is fetched.
bool IsTold(const Relation& scan, uint32_t index, const ExprPtr& conjunct) {
  return !HasSubquery(*conjunct) && IsIndexOnly(scan, index, Reads(conjunct));
}

// Entries that are read, those of them whose rows are fetched, and rows that pass everything.
struct Passing {
  double entries = 0;
  double fetched = 0;
  double rows = 0;
};

Passing GuessPassing(const Relation& scan, const KeyMatch& match, double table_rows) {
  Passing out;
  const double found = match.array ? 10 : double(match.keys.size());
  out.entries = match.full_key ? found : table_rows * PartOfEntries(scan, match);
  out.rows = out.fetched = out.entries;
  for (const ExprPtr& e : match.rest) {
    out.rows *= kRowsOfOther;
    if (IsTold(scan, match.index, e)) out.fetched *= kRowsOfOther;
  }
  return out;
}

// The same by statistics. What an index answers is all that its match leaves out of the rest; of an OR that it finds by
// its alternatives it leaves out nothing.
Passing CountPassing(const Relation& scan, const std::vector<ExprPtr>& conjuncts, const KeyMatch& match,
                     const TableStatistics& known) {
  if (match.full_key || IsInverted(scan.table->indexes[match.index].descriptor)) {
    return GuessPassing(scan, match, known.rows);
  }
  std::vector<ExprPtr> answered;
  std::vector<ExprPtr> told;
  for (const ExprPtr& e : conjuncts) {
    const bool is_left = std::find(match.rest.begin(), match.rest.end(), e) != match.rest.end();
    const bool is_answered = !is_left || (e->kind == Expr::Kind::kOr && !match.begins.empty());
    if (is_answered) answered.push_back(e);
    if (is_answered || IsTold(scan, match.index, e)) told.push_back(e);
  }
  return {known.rows * PartThatPasses(scan, answered), known.rows * PartThatPasses(scan, told),
          known.rows * PartThatPasses(scan, conjuncts)};
}

void SetCost(const Relation& scan, const std::vector<ExprPtr>& conjuncts, const AccessWish& wish, Access& access) {
  const KeyMatch& match = access.match;
  const TableStatistics* const known = KnownStatistics(scan);
  const auto [entries, fetched, rows] =
      known ? CountPassing(scan, conjuncts, match, *known) : GuessPassing(scan, match, kTableRows);
  access.entries = fetched;
  if (known) access.rows = rows;
  double cost = entries * CostOfEntry(scan, match.index);
  if (match.index != 0 && !access.index_only) cost += fetched * kFetchCost;
  const double first = double(std::max<size_t>(1, match.begins.size()));
  if (!wish.order.empty() && access.direction == 0) {
    cost += 0.1 * rows * std::log2(std::max(2.0, rows));  // all of them are sorted
  } else if (wish.row_count) {
    double looked_at = double(*wish.row_count) * std::pow(1 / kRowsOfOther, double(match.rest.size()));
    if (known) looked_at = double(*wish.row_count) * entries / std::max(rows, 1e-3);
    if (!match.rest.empty()) looked_at = std::max(looked_at, kLookedAtLeast);
    cost *= std::min(1.0, looked_at / std::max(1.0, entries));
  }
  access.cost = first + cost;
}

// Whether the key part cannot be NULL, as far as this scan goes.
bool HasNoNulls(const Relation& scan, const KeyMatch& match, const Table::KeyPart& part, size_t position) {
  if (part.ordinal != Table::KeyPart::kExpression) {
    if (scan.table->columns()[part.ordinal].not_null || scan.table->KeyPosition(part.ordinal) >= 0) return true;
  }
  return position == match.fixed_parts && match.bounds.has_range();
}

// How the entries come in the wished order.
class OrderMatcher {
 public:
  OrderMatcher(const Relation& scan, const KeyMatch& match)
      : scan_(scan), match_(match), parts_(scan.table->indexes[match.index].parts) {
    const Table::Index& index = scan.table->indexes[match.index];
    bool alone = index.descriptor.unique;
    for (size_t i = 0; i < parts_.size(); ++i) {
      alone = alone && (match.full_key || HasNoNulls(scan, match, parts_[i], i));
    }
    if (alone) return;
    // Entries with the same parts come in the order of their rows' keys.
    for (const Table::KeyPart& part : scan.table->key()) {
      if (index.PositionOf(part.ordinal) < 0) parts_.push_back(part);
    }
  }

  int Direction(const std::vector<SortKey>& order) {
    if (order.empty()) return 0;
    if (match_.is_one_row()) return 1;
    for (const SortKey& wish : order) {
      if (IsFixed(wish.expr)) continue;
      while (next_ < parts_.size() && HasOneValue(next_)) ++next_;
      if (next_ >= parts_.size()) break;  // no two rows are equal in all of them: the rest says nothing
      if (!Take(wish)) return 0;
    }
    return direction_ == 0 ? 1 : direction_;
  }

 private:
  bool HasOneValue(size_t position) const {
    if (match_.full_key) return false;
    if (match_.begins.size() == 1 && position < match_.begins[0].size()) return true;
    return position < match_.fixed_parts && position >= match_.fixed_parts - match_.bounds.equal.size();
  }
  bool IsPart(const ExprPtr& wish, size_t position) const {
    const Table::KeyPart& part = parts_[position];
    const Expr& e = *Plain(wish);
    if (part.ordinal == Table::KeyPart::kExpression) {
      const ExprPtr expr = PartExpr(scan_, match_.index, position);
      return expr && SameExpr(*Plain(expr), e);
    }
    if (e.kind != Expr::Kind::kColumn) return false;
    const auto column = std::find_if(scan_.columns.begin(), scan_.columns.end(),
                                     [&](const RelationColumn& c) { return c.id == e.column; });
    return column != scan_.columns.end() && scan_.ordinals[size_t(column - scan_.columns.begin())] == part.ordinal;
  }
  bool IsFixed(const ExprPtr& e) const {
    for (size_t i = 0; i < match_.fixed_parts; ++i) {
      if (HasOneValue(i) && IsPart(e, i)) return true;
    }
    return false;
  }
  bool Take(const SortKey& wish) {
    if (!IsPart(wish.expr, next_)) return false;
    const Table::KeyPart& part = parts_[next_];
    if (CollationOfType(part.type) != CollationOfType(wish.expr->type.oid)) return false;
    const bool ascending = part.direction == ordered::Direction::kAscending;
    const int step = (wish.direction == SortDirection::kAscending) == ascending ? 1 : -1;
    if (direction_ != 0 && step != direction_) return false;
    if (!match_.full_key && !HasNoNulls(scan_, match_, part, next_)) {
      const bool first = ascending == part.nulls_moved;  // in the index
      if ((wish.nulls == NullsOrder::kFirst) != (step > 0 ? first : !first)) return false;
    }
    direction_ = step;
    ++next_;
    return true;
  }

  const Relation& scan_;
  const KeyMatch& match_;
  std::vector<Table::KeyPart> parts_;
  size_t next_ = 0;
  int direction_ = 0;
};

Access AccessBy(const Relation& scan, const std::vector<ExprPtr>& conjuncts, KeyMatch match, const AccessWish& wish) {
  Access access{.match = std::move(match)};
  access.direction = OrderMatcher(scan, access.match).Direction(wish.order);
  access.index_only = access.match.index != 0 && IsIndexOnly(scan, access.match.index, wish.columns);
  SetCost(scan, conjuncts, wish, access);
  return access;
}

}  // namespace

bool IsIndexOnly(const Relation& scan, uint32_t index, const ColumnSet& columns) {
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (columns.contains(scan.columns[i].id) && !EntriesHave(*scan.table, index, scan.ordinals[i])) return false;
  }
  return true;
}

namespace {

// Those for `conjunct`, an OR; the other conjuncts help each of them.
std::vector<Access> AccessesOf(const Relation& scan, const Expr& conjunct, const std::vector<ExprPtr>& others,
                               double cost) {
  std::vector<Access> out;
  ColumnSet key;
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (scan.table->KeyPosition(scan.ordinals[i]) >= 0) key.insert(scan.columns[i].id);
  }
  for (const ExprPtr& alternative : conjunct.args) {
    std::vector<ExprPtr> all;
    SplitConjuncts(alternative, all);
    all.insert(all.end(), others.begin(), others.end());
    Access access = ChooseAccess(scan, all, {.columns = key, .order = {}, .row_count = std::nullopt});
    cost -= access.cost + access.entries * kFetchCost;
    if (cost < 0 || access.match.fixed_parts + access.match.bounds.has_range() == 0) return {};
    std::erase_if(access.match.rest, [&](const ExprPtr& e) { return !IsTold(scan, access.match.index, e); });
    out.push_back(std::move(access));
  }
  return out;
}

}  // namespace

std::vector<Access> ChooseAlternatives(const Relation& scan, const std::vector<ExprPtr>& conjuncts, double cost) {
  constexpr size_t kAlternativesMax = 32;
  for (size_t i = 0; i < conjuncts.size(); ++i) {
    const ExprPtr overlap = AsAlternatives(conjuncts[i]);
    const Expr& e = overlap ? *overlap : *conjuncts[i];
    if (e.kind != Expr::Kind::kOr || e.args.size() > kAlternativesMax) continue;
    if (HasSubquery(e) || VolatilityOf(e) == Volatility::kVolatile) continue;
    std::vector<ExprPtr> others = conjuncts;
    others.erase(others.begin() + ptrdiff_t(i));
    std::vector<Access> found = AccessesOf(scan, e, others, cost);
    if (!found.empty()) return found;
  }
  return {};
}

Access ChooseAccess(const Relation& scan, const std::vector<ExprPtr>& conjuncts, const AccessWish& wish) {
  Access best = AccessBy(scan, conjuncts, MatchKey(scan, conjuncts), wish);
  for (uint32_t i = 1; i < scan.table->indexes.size() && !best.match.is_one_row(); ++i) {
    std::optional<KeyMatch> match = MatchInverted(scan, conjuncts, i);
    if (!match && !IsUsable(scan, conjuncts, i)) continue;
    if (!match) match = MatchKey(scan, conjuncts, i);
    Access access = AccessBy(scan, conjuncts, std::move(*match), wish);
    if (access.cost < best.cost) best = std::move(access);
  }
  for (uint32_t i = 0; i < scan.table->indexes.size() && !best.match.is_one_row(); ++i) {
    if (!IsUsable(scan, conjuncts, i)) continue;
    std::optional<KeyMatch> match = MatchAlternatives(scan, conjuncts, i);
    if (!match) continue;
    Access access = AccessBy(scan, conjuncts, std::move(*match), wish);
    if (access.cost < best.cost) best = std::move(access);
  }
  return best;
}

std::optional<FirstRowsWays> ChooseFirstRows(const Relation& scan, const std::vector<ExprPtr>& conjuncts,
                                             const AccessWish& wish) {
  constexpr uint64_t kFirstRowsMax = 1000;
  if (wish.order.empty() || !wish.row_count || *wish.row_count > kFirstRowsMax || *wish.row_count == 0) return {};
  const auto varies = [](const ExprPtr& e) { return HasSubquery(*e) || VolatilityOf(*e) == Volatility::kVolatile; };
  if (std::any_of(conjuncts.begin(), conjuncts.end(), varies)) return {};
  Access found = ChooseAccess(scan, conjuncts, {.columns = wish.columns, .order = {}, .row_count = std::nullopt});
  if (found.match.full_key || found.match.fixed_parts + found.match.bounds.has_range() == 0) return {};
  if (OrderMatcher(scan, found.match).Direction(wish.order) != 0) return {};
  std::optional<Access> in_order;
  for (uint32_t i = 0; i < scan.table->indexes.size(); ++i) {
    if (!IsUsable(scan, conjuncts, i)) continue;
    Access access = AccessBy(scan, conjuncts, MatchKey(scan, conjuncts, i), wish);
    if (access.direction != 0 && (!in_order || access.cost < in_order->cost)) in_order = std::move(access);
  }
  if (!in_order || in_order->match.rest.empty()) return {};
  return FirstRowsWays{std::move(*in_order), std::move(found)};
}

}  // namespace orrery::sql::optimizer
