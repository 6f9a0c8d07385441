#include "sql/optimizer/search/access.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/binder/implication.h"
#include "orrery/sql/catalog/buckets.h"
#include "orrery/sql/catalog/centroid_reference.h"
#include "orrery/sql/catalog/entry_columns.h"
#include "orrery/sql/catalog/inverted_index.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/vector_lists.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/inverted.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/search/context.h"

namespace orrery::sql::optimizer {
namespace {

// A small table may have grown or be full of deleted rows, and reading all of it conflicts with all of its writers.
constexpr double kFullScanRowsMin = 1000;
constexpr double kFirstPageEntries = 16;
constexpr double kRowsPerSkipMin = 50;
constexpr size_t kUnionArmsMax = 100;

// Whether the conjunct is tested before a row is fetched.
bool IsTold(const Relation& scan, uint32_t index, const ExprPtr& conjunct) {
  return !HasSubquery(*conjunct) && IsIndexOnly(scan, index, Reads(conjunct));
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

  // How many leading keys of the order the entries come in.
  size_t Match(const std::vector<SortKey>& order) {
    if (match_.is_one_row()) return order.size();
    for (size_t i = 0; i < order.size(); ++i) {
      if (IsFixed(order[i].expr)) continue;
      while (next_ < parts_.size() && HasOneValue(next_)) ++next_;
      if (next_ >= parts_.size()) break;  // no two rows are equal in all of them: the rest says nothing
      if (!Take(order[i])) return i;
    }
    return order.size();
  }
  bool reverse() const { return direction_ < 0; }
  size_t parts_matched() const { return next_; }

 private:
  bool HasOneValue(size_t position) const {
    if (match_.full_key) {
      const auto is_same = [&](const auto& key) { return key[position] == match_.keys[0][position]; };
      return !match_.array && std::ranges::all_of(match_.keys, is_same);
    }
    if (!match_.begins.empty() && position < match_.begins[0].size())
      return std::ranges::all_of(match_.begins,
                                 [&](const auto& key) { return key[position] == match_.begins[0][position]; });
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
    const ColumnSet columns = Outputs(scan_);
    return std::ranges::any_of(match_.rest, [&](const ExprPtr& condition) {
      const ExprPtr fixed = FixedColumn(*condition, columns);
      return fixed && SameExpr(*Plain(fixed), *Plain(e));
    });
  }
  bool Take(const SortKey& wish) {
    if (!IsPart(wish.expr, next_)) return false;
    const Table::KeyPart& part = parts_[next_];
    if (CollationOfType(part.type) != CollationOfType(wish.expr->type.oid)) return false;
    if (!HasKeysInOrder(part.type)) return false;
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

// Whether `better` finds the rows of `access` in the same order, and needs only some of its filter.
bool FiltersLess(const Access& better, const Access& access) {
  if (better.cost.startup >= cost::kDisabled || better.match.skips_first || better.sorted < access.sorted) return false;
  const Conjuncts& filter = access.match.rest;
  const auto is_in_filter = [&](const ExprPtr& e) { return std::ranges::count(filter, e) > 0; };
  return better.match.rest.size() < filter.size() && std::ranges::all_of(better.match.rest, is_in_filter);
}

}  // namespace

void ChargeRejectedRowsFirst(std::span<Access> accesses) {
  for (Access& access : accesses) {
    double rejected = 0;
    for (const Access& other : accesses) {
      if (!FiltersLess(other, access)) continue;
      rejected = std::max({rejected, access.entries - other.entries, access.is_bounded() ? 0 : kFullScanRowsMin});
    }
    access.cost = cost::InBatches(access.cost, access.entries, rejected);
  }
}

bool IsIndexOnly(const Relation& scan, uint32_t index, const ColumnSet& columns) {
  for (size_t i = 0; i < scan.columns.size(); ++i) {
    if (columns.contains(scan.columns[i].id) && !EntriesHave(*scan.table, index, scan.ordinals[i])) return false;
  }
  return true;
}

AccessPaths::AccessPaths(PlanningContext& context, const Relation& scan, const ColumnSet& needed)
    : context_(context),
      scan_(scan),
      needed_(needed),
      columns_(Outputs(scan)),
      rows_(TableRows(scan)),
      disabled_(context.controls().disabled) {
  if ((disabled_ & MethodBit(PlanMethod::kIndexScan)) != 0) disabled_ |= MethodBit(PlanMethod::kIndexOnlyScan);
  for (Hint& hint : context.hints()) {
    if (hint.kind != Hint::Kind::kScan || hint.names[0] != scan.alias) continue;
    const auto indexes = std::span(hint.names).subspan(1);
    const auto is_named = [&](const Table::Index& index) {
      return std::ranges::count(indexes, index.descriptor.name) > 0;
    };
    if (!indexes.empty() && std::ranges::none_of(scan.table->indexes, is_named)) continue;
    hint.is_used = true;
    disabled_ = hint.disabled;
    hinted_ = indexes;
  }
}

double AccessPaths::IndexPenalty(uint32_t index) const {
  const bool is_allowed =
      hinted_.empty() || std::ranges::count(hinted_, scan_.table->indexes[index].descriptor.name) > 0;
  return is_allowed ? 0 : cost::kDisabled;
}

double AccessPaths::Penalty(const Access& access) const {
  const uint32_t index = access.match.index;
  PlanMethods methods = MethodBit(access.fetches ? PlanMethod::kIndexScan : PlanMethod::kIndexOnlyScan);
  if (index == 0) methods |= MethodBit(PlanMethod::kIndexScan);
  // The table is its primary index, so reading it forward in order is both kinds of scan.
  if (index == 0 && !access.is_bounded() && !access.reverse)
    methods = MethodBit(PlanMethod::kSeqScan) | (access.sorted > 0 ? methods : 0);
  return ((methods & ~disabled_) != 0 ? 0 : cost::kDisabled) + IndexPenalty(index);
}

double AccessPaths::SpanCount(const KeyMatch& match) const {
  if (match.skips_first) return ProfileOfColumn(scan_, scan_.table->indexes[match.index].parts[0].ordinal).distinct;
  const auto listed = double(std::max({size_t{1}, match.keys.size(), match.begins.size()}));
  return listed * (match.array ? context_.SelectivityOver(columns_).ElementsOf(match.array) : 1);
}

Access AccessPaths::Estimate(KeyMatch key) const {
  Access out{.match = std::move(key)};
  const KeyMatch& match = out.match;
  const Selectivity selectivity = context_.SelectivityOver(columns_);
  const bool may_be_index_only = (disabled_ & MethodBit(PlanMethod::kIndexOnlyScan)) == 0;
  out.fetches = match.index != 0 && !(may_be_index_only && IsIndexOnly(scan_, match.index, needed_));
  const double spans = SpanCount(match);
  const ExprPtr predicate = PredicateOf(scan_, match.index);
  Conjuncts limiting = ConjunctsOf(predicate);
  std::erase_if(limiting, [&](const ExprPtr& e) { return Implies(match.bounding, e); });
  out.entries = match.full_key ? spans : cost::Rows(rows_ * selectivity.Of(Concatenated(limiting, match.bounding)));
  Conjuncts early;
  for (const ExprPtr& e : match.rest)
    if (match.index != 0 && std::ranges::count(match.bounding, e) == 0 && IsTold(scan_, match.index, e))
      early.push_back(e);
  out.passed = std::max(std::min(out.entries, 1.0), out.entries * selectivity.Of(early));

  // Later conjuncts are tested for fewer rows.
  double calls = 0;
  for (size_t i = 0; i < match.rest.size(); ++i) calls += CallCount(*match.rest[i], 1) / double(i + 1);
  const double request = context_.request_cost();
  const bool is_narrow =
      match.index != 0 && KeyPartsOf(*scan_.table, match.index).size() < scan_.table->columns().size();
  const double per_entry =
      (is_narrow ? cost::kIndexEntry : cost::kTableRow) + calls * cost::kCall + request / cost::kRowsPerPage;
  const double per_span = match.full_key ? cost::kGet : match.skips_first ? 2 * (cost::kSeek + request) : cost::kSeek;
  const double read = out.is_bounded() || predicate ? out.entries : std::max(out.entries, kFullScanRowsMin);
  double run = spans * per_span + read * per_entry;
  if (out.fetches) run += out.passed * (cost::kGet + cost::kTableRow);
  out.cost = Cost{0, run}.PlusStartup(out.fetches ? 2 * request : request);
  // Without a value for the first column, each bucket is read before the first row is known.
  if (const uint32_t buckets = BucketsOf(scan_.table->indexes[match.index]);
      buckets > 0 && !match.full_key && match.fixed_parts == 0)
    out.cost = out.cost.PlusStartup((buckets - 1) * (cost::kSeek + request));
  return out;
}

void AccessPaths::AddMatches(const Conjuncts& conjuncts, uint32_t index, std::vector<KeyMatch>& out) const {
  for (KeyMatch& inverted : MatchInverted(scan_, conjuncts, index)) out.push_back(std::move(inverted));
  if (!IsUsable(scan_, conjuncts, index)) return;
  const bool is_unbounded = out.emplace_back(MatchKey(scan_, conjuncts, index)).bounding.empty();
  if (auto listed = MatchAlternatives(scan_, conjuncts, index)) out.push_back(std::move(*listed));
  if (auto searched = MatchSearch(scan_, conjuncts, index)) out.push_back(std::move(*searched));
  const Table::KeyPart& first = scan_.table->indexes[index].parts[0];
  if (!is_unbounded || first.ordinal == Table::KeyPart::kExpression || CollationOfType(first.type) != 0) return;
  if (first.buckets > 0) return;
  const ValueProfile profile = ProfileOfColumn(scan_, first.ordinal);
  if (!context_.is_steered() && (profile.is_guess || profile.distinct * kRowsPerSkipMin > rows_)) return;
  if (auto skipping = MatchSkipping(scan_, conjuncts, index)) out.push_back(std::move(*skipping));
}

std::vector<Access> AccessPaths::All(const Conjuncts& conjuncts, const std::vector<SortKey>& order) const {
  std::vector<KeyMatch> matches;
  for (uint32_t i = 0; i < scan_.table->indexes.size(); ++i) AddMatches(conjuncts, i, matches);
  if (context_.is_steered()) matches.push_back({.rest = conjuncts});
  context_.Spend(matches.size() * (1 + conjuncts.size()));
  std::vector<Access> out;
  for (KeyMatch& match : matches) {
    OrderMatcher matcher(scan_, match);
    const size_t sorted = matcher.Match(order);
    const bool is_useful = match.index == 0 || !match.bounding.empty() || matcher.parts_matched() > 0 ||
                           !hinted_.empty() || PredicateOf(scan_, match.index) ||
                           IsIndexOnly(scan_, match.index, needed_);
    if (!is_useful) continue;
    Access& access = out.emplace_back(Estimate(std::move(match)));
    access.sorted = sorted;
    access.reverse = matcher.reverse();
    access.merges_buckets = sorted > 0 && BucketsOf(scan_.table->indexes[access.match.index]) > 0;
    if (!access.match.rest.empty()) access.cost = cost::InBatches(access.cost, access.entries, kFirstPageEntries);
    if (access.match.index == 0 && !access.is_bounded() && access.reverse && Penalty(access) > 0) {
      access.reverse = false;
      access.sorted = 0;
    }
    access.cost = access.cost.PlusStartup(Penalty(access));
    // No estimate can promise less than a unique key guarantees.
    if (access.match.is_one_row() && !context_.is_steered()) return {std::move(access)};
  }
  return out;
}

std::optional<Access> AccessPaths::SkippingDuplicates(Access access, const std::vector<SortKey>& keys) const {
  const KeyMatch& match = access.match;
  if (!match.rest.empty() || match.full_key || match.skips_first || !match.is_one_span()) return std::nullopt;
  if (BucketsOf(scan_.table->indexes[match.index]) > 0) return std::nullopt;
  OrderMatcher matcher(scan_, match);
  matcher.Match(keys);
  const auto& parts = scan_.table->indexes[match.index].parts;
  const auto is_collated = [](const Table::KeyPart& part) { return CollationOfType(part.type) != 0; };
  if (matcher.parts_matched() == 0 || matcher.parts_matched() > parts.size() || std::ranges::any_of(parts, is_collated))
    return std::nullopt;
  std::vector<ExprPtr> exprs;
  for (const SortKey& key : keys) {
    if (context_.profiles().Of(key.expr).is_guess && !context_.is_steered()) return std::nullopt;
    exprs.push_back(key.expr);
  }
  access.distinct_parts = uint32_t(matcher.parts_matched());
  access.entries = access.passed = context_.profiles().Distinct(exprs, access.entries);
  const double per_value = (context_.request_cost() + cost::kSeek) * (access.fetches ? 2 : 1);
  access.cost.total = access.cost.startup + access.entries * per_value;
  return access;
}

std::optional<Access> AccessPaths::Nearest(const Conjuncts& conjuncts, const SortKey& key, const ExprPtr& count,
                                           double fetched) const {
  if (key.direction != SortDirection::kAscending || key.nulls != NullsOrder::kLast) return std::nullopt;
  for (uint32_t i = 1; i < scan_.table->indexes.size(); ++i) {
    const ExprPtr target = MatchNearest(scan_, conjuncts, i, *key.expr);
    if (!target) continue;
    Access access{.match = {.index = i, .rest = conjuncts}, .fetches = true, .nearest = {key.expr, target, count}};
    if (Penalty(access) > 0) continue;
    const auto lists = double(CountVectorLists(scan_.table->indexes[i].descriptor));
    access.passed = std::min(rows_, fetched);
    access.entries = std::min(rows_, std::max(rows_ / std::sqrt(lists), fetched * kVectorEntriesPerRow));
    access.cost = Cost().PlusStartup(2 * context_.request_cost() + access.entries * cost::kIndexEntry +
                                     access.passed * (cost::kGet + cost::kVectorRow));
    return access;
  }
  return std::nullopt;
}

std::optional<AccessPaths::Union> AccessPaths::UnionOf(const Expr& alternatives, const Conjuncts& others) const {
  ColumnSet key;
  for (size_t i = 0; i < scan_.columns.size(); ++i)
    if (scan_.table->KeyPosition(scan_.ordinals[i]) >= 0) key.insert(scan_.columns[i].id);
  AccessPaths keys(context_, scan_, key);
  keys.disabled_ = 0;
  const double penalty = (disabled_ & MethodBit(PlanMethod::kBitmapScan)) != 0 ? cost::kDisabled : 0;
  Union out{.cost = Cost().PlusStartup(context_.request_cost() + penalty)};
  for (const ExprPtr& arm : alternatives.args) {
    std::vector<Access> all = keys.All(Concatenated(ConjunctsOf(arm), others), {});
    std::erase_if(all, [&](const Access& a) { return !a.is_bounded() && !PredicateOf(scan_, a.match.index); });
    if (all.empty()) return std::nullopt;
    Access& best =
        *std::ranges::min_element(all, {}, [](const Access& a) { return a.cost.total + a.passed * cost::kGet; });
    // What might fail waits for the recheck, which tests the conjuncts in their order.
    std::erase_if(best.match.rest,
                  [&](const ExprPtr& e) { return !IsTold(scan_, best.match.index, e) || !IsLeakproof(*e); });
    out.cost = out.cost.PlusStartup(best.cost.total + best.passed * cost::kInsert)
                   .PlusRun(best.passed * (cost::kGet + cost::kTableRow));
    out.arms.push_back(std::move(best));
  }
  return out;
}

std::optional<AccessPaths::Union> AccessPaths::BestUnion(const Conjuncts& conjuncts) const {
  std::optional<Union> best;
  // A single arm is never the cheapest way, but a setting or a hint may leave no other.
  if (context_.is_steered() && !conjuncts.empty()) best = UnionOf(Expr{.args = {nullptr}}, conjuncts);
  for (size_t i = 0; i < conjuncts.size() && !context_.is_exhausted(); ++i) {
    const ExprPtr overlap = AsAlternatives(conjuncts[i]);
    const ExprPtr& e = overlap ? overlap : conjuncts[i];
    if (e->kind != Expr::Kind::kOr || e->args.size() > kUnionArmsMax || !CanPushDown(e)) continue;
    Conjuncts others = conjuncts;
    others.erase(others.begin() + ptrdiff_t(i));
    std::optional<Union> found = UnionOf(*e, others);
    if (found && (!best || found->cost.total < best->cost.total)) best = std::move(found);
  }
  return best;
}

std::optional<Access> AccessPaths::BestLookup(const Conjuncts& conjuncts, const ColumnSet& outer) const {
  std::optional<Access> best;
  for (uint32_t i = 0; i < scan_.table->indexes.size(); ++i) {
    if (!IsUsable(scan_, conjuncts, i)) continue;
    KeyMatch match = MatchValues(scan_, conjuncts, i);
    if (std::ranges::none_of(match.bounding, [&](const ExprPtr& e) { return Intersects(Reads(e), outer); })) continue;
    Access access = Estimate(std::move(match));
    if (Penalty(access) > 0) continue;
    // A lookup join fetches the rows of all entries.
    if (access.fetches) access.cost.total += (access.entries - access.passed) * (cost::kGet + cost::kTableRow);
    access.cost.total -= access.cost.startup * (1 - 1 / cost::kKeysPerBatch);
    if (!best || access.cost.total < best->cost.total) best = std::move(access);
  }
  return best;
}

}  // namespace orrery::sql::optimizer
