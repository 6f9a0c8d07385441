// Joins: hash where sides are compared by equality, look-up where the right side's key is given by the left,
// nested loops for the rest.
#include <algorithm>

#include "orrery/sql/catalog/table_statistics.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/collation.h"
#include "sql/optimizer/access.h"
#include "sql/optimizer/builder.h"
#include "sql/optimizer/cost/selectivity.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/normalize.h"
#include "sql/optimizer/rewrite/subquery_joins.h"

namespace orrery::sql::optimizer {
namespace {

// A look-up costs about as much as reading this many rows of a scan.
constexpr double kLookupInRows = 5;
// Rows that the first columns of a key are taken to have.
constexpr double kRowsOfPartialKey = 10;
constexpr double kMuchSmaller = 2;

void JoinOutput(PhysicalNode& node, const Built& left, const std::vector<OutputColumn>& right, JoinType type) {
  node.output = left.node->output;
  if (type != JoinType::kSemi && type != JoinType::kAnti) {
    node.output.insert(node.output.end(), right.begin(), right.end());
  }
}

std::vector<ColumnId> Joined(std::vector<ColumnId> left, const std::vector<ColumnId>& right) {
  left.insert(left.end(), right.begin(), right.end());
  return left;
}

// Below projections that give nothing but columns as they are, as far as they are needed: a subselect's, a view's.
const Relation& BelowSubselects(const Relation& r, const ColumnSet& needed) {
  if (r.kind != Relation::Kind::kProject) return r;
  for (size_t i = 0; i < r.columns.size(); ++i) {
    const Expr& e = *r.exprs[i];
    const bool is_column = e.kind == Expr::Kind::kColumn && e.column == r.columns[i].id;
    if (!is_column && (needed.contains(r.columns[i].id) || VolatilityOf(e) == Volatility::kVolatile)) return r;
  }
  return BelowSubselects(*r.inputs[0], needed);
}

// The scan below the filters of a join's right side, and their conjuncts; null if it is something else.
const Relation* PlainScan(const Relation& right, const ColumnSet& needed, std::vector<ExprPtr>& conjuncts) {
  const Relation& r = BelowSubselects(right, needed);
  if (r.kind == Relation::Kind::kScan) return r.table->virtual_table ? nullptr : &r;
  if (r.kind != Relation::Kind::kFilter || r.inputs[0]->kind != Relation::Kind::kScan) return nullptr;
  SplitConjuncts(r.condition, conjuncts);
  return r.inputs[0]->table->virtual_table ? nullptr : r.inputs[0].get();
}

// The index whose first parts the left row gives: one that finds one row, or else fixes the most parts. None: nothing
// that can be looked up.
std::optional<KeyMatch> LookupMatch(const Relation& scan, const std::vector<ExprPtr>& conjuncts,
                                    const ColumnSet& left) {
  std::optional<KeyMatch> best;
  for (uint32_t i = 0; i < scan.table->indexes.size() && !(best && best->full_key); ++i) {
    if (!IsUsable(scan, conjuncts, i)) continue;
    KeyMatch match = MatchValues(scan, conjuncts, i);
    const std::vector<ExprPtr>& keys = match.full_key ? match.keys[0] : match.bounds.equal;
    const auto by_left = [&](const ExprPtr& key) { return key && Intersects(Reads(key), left); };
    if (std::none_of(keys.begin(), keys.end(), by_left)) continue;
    if (!best || match.full_key || match.fixed_parts > best->fixed_parts) best = std::move(match);
  }
  return best;
}

// By others PostgreSQL's joins merge sorted rows, and can test nothing else of a FULL JOIN.
bool IsHashed(const ExprPtr& key) {
  const Oid type = BaseTypeOf(key->type.oid);
  return type != oid::kMoney && type != oid::kBit && type != oid::kVarbit && !MayBeUnlike(type);
}

// In the order in which look-ups give them.
std::vector<ColumnId> LookedUpColumns(const Relation& right, const ColumnSet& needed) {
  std::vector<ExprPtr> conjuncts;
  std::vector<ColumnId> out;
  for (const auto& column : PlainScan(right, needed, conjuncts)->columns) {
    if (needed.contains(column.id)) out.push_back(column.id);
  }
  return out;
}

// The rows that a join by look-ups finds, and those that a scan of the right side would read.
struct LookupWay {
  double rows = 0;
  double scanned_rows = 0;
};
LookupWay WayOf(const Relation& r, const Built& left, const PhysicalLookupJoin& lookup, const ColumnSet& needed,
                double table_rows) {
  const double left_rows = left.node->estimate.rows;
  LookupWay way{left_rows * (lookup.full_key ? 1 : kRowsOfPartialKey), table_rows};
  if (!IsKnown(*r.inputs[0]) || !IsKnown(*r.inputs[1])) return way;
  std::vector<ExprPtr> own;
  const Relation& scan = *PlainScan(*r.inputs[1], needed, own);
  if (!lookup.full_key) way.rows = JoinedRows(r, left_rows, KnownStatistics(scan)->rows);
  way.scanned_rows = ChooseAccess(scan, own, {.columns = needed, .order = {}, .row_count = std::nullopt}).cost;
  return way;
}

// Of a join without keys.
PhysicalNodePtr LoopInPlaceOf(PhysicalHashJoin& hash) {
  auto loop = std::make_unique<PhysicalNestedLoopJoin>();
  loop->join = hash.join;
  loop->repeatable_right = hash.repeatable_right;
  loop->condition = std::move(hash.residual);
  return loop;
}

// NULL, or a strict function of it, whatever else that is given.
bool IsAlwaysNull(const Expr& e) {
  if (e.kind == Expr::Kind::kConstant) return e.value.is_null();
  const bool is_strict = e.kind == Expr::Kind::kFunction && e.function && e.function->strict;
  return is_strict && std::any_of(e.args.begin(), e.args.end(), [](const ExprPtr& a) { return a && IsAlwaysNull(*a); });
}

// Parameters count: PostgreSQL plans with their values.
bool AreConstants(const std::vector<ExprPtr>& exprs) {
  return std::all_of(exprs.begin(), exprs.end(), [](const ExprPtr& e) {
    const bool is_same = Reads(e).empty() && !HasSubquery(*e) && VolatilityOf(*e) != Volatility::kVolatile;
    return is_same || IsAlwaysNull(*e);
  });
}

}  // namespace

StatusOr<std::unique_ptr<PhysicalLookupJoin>> Builder::LookupJoinOf(const Relation& r, const Built& left,
                                                                    const std::vector<ExprPtr>& conjuncts) {
  using Nothing = std::unique_ptr<PhysicalLookupJoin>;
  if (r.join == JoinType::kFull || r.join == JoinType::kRight) return Nothing();
  std::vector<ExprPtr> all = conjuncts;
  const Relation* scan = PlainScan(*r.inputs[1], needed_, all);
  if (!scan) return Nothing();
  const auto may_tell = [](const ExprPtr& e) { return !e->guards && !IsLeakproof(*e); };
  if (HasGuard(all) && std::any_of(all.begin(), all.end(), may_tell)) return Nothing();
  const ColumnSet left_columns(left.slots.begin(), left.slots.end());
  const auto match = LookupMatch(*scan, all, left_columns);
  if (!match) return Nothing();
  const std::vector<ExprPtr>& keys = match->full_key ? match->keys[0] : match->bounds.equal;
  auto node = std::make_unique<PhysicalLookupJoin>();
  node->index = match->index;
  node->index_only = match->index != 0 && IsIndexOnly(*scan, match->index, needed_);
  node->join = r.join;
  node->table = scan->table;
  node->alias = scan->alias;
  node->full_key = match->full_key;
  std::vector<ColumnId> right;
  std::vector<OutputColumn> right_output;
  for (size_t i = 0; i < scan->columns.size(); ++i) {
    if (!needed_.contains(scan->columns[i].id)) continue;
    node->ordinals.push_back(scan->ordinals[i]);
    right.push_back(scan->columns[i].id);
    right_output.push_back({scan->columns[i].name, scan->columns[i].type});
  }
  ASSIGN_OR_RETURN(node->keys, TranslateAll(keys, left.slots));
  if (!match->rest.empty()) {
    ASSIGN_OR_RETURN(node->residual, Translate(MakeAnd(match->rest), Joined(left.slots, right)));
  }
  JoinOutput(*node, left, right_output, r.join);
  return node;
}

Built Builder::ByLookups(Built left, std::unique_ptr<PhysicalLookupJoin> node, double rows, const Relation& right) {
  Built built{.slots = left.slots, .ordered = left.ordered};
  if (node->output.size() > left.slots.size()) {
    built.slots = Joined(std::move(built.slots), LookedUpColumns(right, needed_));
  }
  node->inputs.push_back(std::move(left.node));
  SetEstimate(*node, rows);
  built.node = std::move(node);
  return built;
}

// The left side, in the wished order if that is one of its columns: a join gives out its left rows as they come, unless
// it adds right rows that met none.
StatusOr<Built> Builder::BuildLeft(const Relation& join, const Wish& wish) {
  const Relation& left = *join.inputs[0];
  const ColumnSet columns = Outputs(left);
  const bool keeps_order = join.join != JoinType::kRight && join.join != JoinType::kFull &&
                           std::all_of(wish.order.begin(), wish.order.end(),
                                       [&](const SortKey& key) { return IsSubset(Reads(key.expr), columns); });
  Wish below;
  below.may_need_more = wish.may_need_more;
  if (keeps_order) below.order = wish.order;
  if (keeps_order && join.join == JoinType::kLeft) below.row_count = wish.row_count;  // each left row gives one or more
  return Build(left, below);
}

StatusOr<Built> Builder::BuildLateralJoin(const Relation& r, const Wish& wish) {
  ASSIGN_OR_RETURN(Built left, BuildLeft(r, wish));
  scopes_.emplace_back();
  const uint32_t volatile_parts = volatile_parts_;
  auto right = Build(*r.inputs[1]);
  if (!right.ok()) return right.status();
  auto node = std::make_unique<PhysicalNestedLoopJoin>();
  node->repeatable_right = volatile_parts_ == volatile_parts;
  node->join = r.join;
  ASSIGN_OR_RETURN(node->variables, CloseScope(left.slots));
  const std::vector<ColumnId> both = Joined(left.slots, right->slots);
  ASSIGN_OR_RETURN(node->condition, Translate(r.condition, both));
  JoinOutput(*node, left, right->node->output, r.join);
  const double rows = left.node->estimate.rows * right->node->estimate.rows;
  Built built{.ordered = left.ordered};
  built.slots = node->output.size() == both.size() ? both : left.slots;
  node->inputs.push_back(std::move(left.node));
  node->inputs.push_back(std::move(right->node));
  SetEstimate(*node, rows);
  built.node = std::move(node);
  return built;
}

StatusOr<Built> Builder::BuildJoin(const Relation& r, const Wish& wish) {
  if (r.lateral) return BuildLateralJoin(r, wish);
  std::vector<ExprPtr> conjuncts;
  SplitConjuncts(r.condition, conjuncts);
  const Varying at_first = VaryingSoFar();
  ASSIGN_OR_RETURN(Built left, BuildLeft(r, wish));
  const bool repeatable_left = VaryingSoFar() == at_first;
  ASSIGN_OR_RETURN(auto lookup, LookupJoinOf(r, left, conjuncts));
  const bool is_known = IsKnown(*r.inputs[0]) && IsKnown(*r.inputs[1]);
  if (lookup) {
    const LookupWay way = WayOf(r, left, *lookup, needed_, options_.default_table_rows);
    if (way.rows * kLookupInRows < way.scanned_rows) {
      return ByLookups(std::move(left), std::move(lookup), way.rows, *r.inputs[1]);
    }
  }
  const Varying before = VaryingSoFar();
  ASSIGN_OR_RETURN(Built right, Build(*r.inputs[1]));
  // The first rows come by look-ups, the others from `right`: a subselect may have its columns in another order.
  const bool gives_right = lookup && lookup->output.size() > left.slots.size();
  if (gives_right && LookedUpColumns(*r.inputs[1], needed_) != right.slots) lookup.reset();
  bool repeatable_right = VaryingSoFar() == before;
  ColumnSet left_columns = Outputs(*r.inputs[0]);
  ColumnSet right_columns = Outputs(*r.inputs[1]);
  // The right side is kept in memory.
  if (r.join == JoinType::kInner && is_known && !lookup && !left.ordered &&
      left.node->estimate.rows * kMuchSmaller < right.node->estimate.rows) {
    std::swap(left, right);
    std::swap(left_columns, right_columns);
    repeatable_right = repeatable_left;
  }
  const std::vector<ColumnId> both = Joined(left.slots, right.slots);
  auto hash = std::make_unique<PhysicalHashJoin>();
  hash->join = r.join;
  std::vector<ExprPtr> rest;
  for (const auto& e : conjuncts) {
    auto pair = AsEquiPair(e, left_columns, right_columns);
    if (!pair && r.join != JoinType::kFull) pair = AsAskedPair(e, left_columns, right_columns);
    // Rows that do not compare are an error, which no hash finds out.
    if (!pair || (MayBeUnlike(pair->left->type.oid) && r.join != JoinType::kFull)) {
      rest.push_back(e);
      continue;
    }
    ASSIGN_OR_RETURN(ExprPtr left_key, Translate(pair->left, left.slots));
    ASSIGN_OR_RETURN(ExprPtr right_key, Translate(pair->right, right.slots));
    hash->left_keys.push_back(std::move(left_key));
    hash->right_keys.push_back(std::move(right_key));
    hash->equals.push_back(pair->equal);
  }
  if (r.join == JoinType::kFull && !AreConstants(rest) &&
      std::none_of(hash->left_keys.begin(), hash->left_keys.end(), IsHashed)) {
    if (std::ranges::any_of(rest, [](const ExprPtr& e) { return LacksCollation(*e); }))
      return UnclearCollation("string hashing");
    return Status(Code::kUnimplemented, "0A000",
                  "FULL JOIN is only supported with merge-joinable or hash-joinable join conditions");
  }
  ASSIGN_OR_RETURN(ExprPtr residual, Translate(rest.empty() ? nullptr : MakeAnd(rest), both));
  hash->repeatable_right = repeatable_right;
  hash->lookup = std::move(lookup);
  hash->residual = std::move(residual);
  PhysicalNodePtr node = hash->left_keys.empty() ? LoopInPlaceOf(*hash) : std::move(hash);
  JoinOutput(*node, left, right.node->output, r.join);
  Built built{.ordered = left.ordered};
  built.slots = node->output.size() == both.size() ? both : left.slots;
  const double rows = JoinedRows(r, left.node->estimate.rows, right.node->estimate.rows);
  node->inputs.push_back(std::move(left.node));
  node->inputs.push_back(std::move(right.node));
  SetEstimate(*node, rows);
  built.node = std::move(node);
  return built;
}

}  // namespace orrery::sql::optimizer
