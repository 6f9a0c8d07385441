// The physical nodes of joins.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/collation.h"
#include "sql/optimizer/builder.h"
#include "sql/optimizer/rewrite/subquery_joins.h"

namespace orrery::sql::optimizer {
namespace {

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

// By others PostgreSQL's joins merge sorted rows, and can test nothing else of a FULL JOIN.
bool IsHashed(const ExprPtr& key) {
  const Oid type = BaseTypeOf(key->type.oid);
  return type != oid::kMoney && type != oid::kBit && type != oid::kVarbit && !MayBeUnlike(type);
}

// Of a join without keys.
PhysicalNodePtr LoopInPlaceOf(PhysicalHashJoin& hash, bool is_right_volatile) {
  auto loop = std::make_unique<PhysicalNestedLoopJoin>();
  loop->join = hash.join;
  loop->repeatable_right = hash.repeatable_right;
  loop->rescans_right = hash.repeatable_right && !is_right_volatile;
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

Built JoinOf(PhysicalNodePtr node, JoinType type, Built left, Built right) {
  JoinOutput(*node, left, right.node->output, type);
  node->inputs.push_back(std::move(left.node));
  node->inputs.push_back(std::move(right.node));
  return {std::move(node), ReturnsLeftOnly(type) ? left.slots : Joined(left.slots, right.slots)};
}

}  // namespace

std::vector<RelationColumn> Builder::NeededColumns(const Relation& r) const {
  std::vector<RelationColumn> columns = r.columns;
  std::erase_if(columns, [&](const RelationColumn& column) { return !needed_.contains(column.id); });
  return columns;
}

StatusOr<std::unique_ptr<PhysicalLookupJoin>> Builder::LookupJoinOf(const Path& path, const Built& left,
                                                                    const std::vector<RelationColumn>& right) {
  const Relation& scan = *path.relation;
  const KeyMatch& match = path.accesses[0].match;
  auto node = std::make_unique<PhysicalLookupJoin>();
  node->index = match.index;
  node->index_only = match.index != 0 && !path.accesses[0].fetches && IsIndexOnly(scan, match.index, needed_);
  node->join = path.join;
  node->table = scan.table;
  node->alias = scan.alias;
  node->full_key = match.full_key;
  std::vector<OutputColumn> output;
  for (const RelationColumn& column : right) {
    const auto found = std::ranges::find(scan.columns, column.id, &RelationColumn::id);
    node->ordinals.push_back(scan.ordinals[size_t(found - scan.columns.begin())]);
    output.push_back({column.name, column.type});
  }
  ASSIGN_OR_RETURN(node->keys, TranslateAll(match.full_key ? match.keys[0] : match.bounds.equal, left.slots));
  ASSIGN_OR_RETURN(node->residual, Translate(MakeAnd(match.rest), Joined(left.slots, IdsOf(right))));
  JoinOutput(*node, left, output, path.join);
  return node;
}

StatusOr<Built> Builder::BuildLookupJoin(const Path& path, double demand) {
  ASSIGN_OR_RETURN(Built left, BuildInput(path, demand));
  const std::vector<RelationColumn> right = NeededColumns(*path.relation);
  ASSIGN_OR_RETURN(auto node, LookupJoinOf(path, left, right));
  node->inputs.push_back(std::move(left.node));
  return Built{std::move(node), ReturnsLeftOnly(path.join) ? left.slots : Joined(left.slots, IdsOf(right))};
}

StatusOr<Built> Builder::BuildLateralJoin(const Path& path, double demand) {
  ASSIGN_OR_RETURN(Built left, BuildInput(path, demand));
  scopes_.push_back({.around = left.slots});
  const uint32_t volatile_parts = volatile_parts_;
  const double runs = std::exchange(runs_, std::min(evaluations_, runs_ * path.inputs[0]->rows));
  ASSIGN_OR_RETURN(Built right, BuildPath(*path.inputs[1], ReturnsLeftOnly(path.join) ? 1 : demand));
  runs_ = runs;
  auto node = std::make_unique<PhysicalNestedLoopJoin>();
  node->repeatable_right = volatile_parts_ == volatile_parts && context_.Penalty(PlanMethod::kMemoize) == 0;
  node->rescans_right = node->repeatable_right;
  node->join = path.join;
  ASSIGN_OR_RETURN(node->variables, CloseScope(left.slots));
  ASSIGN_OR_RETURN(node->condition, Translate(CheapFirst(path.conditions), Joined(left.slots, right.slots)));
  return JoinOf(std::move(node), path.join, std::move(left), std::move(right));
}

StatusOr<Built> Builder::BuildJoin(const Path& path, double demand) {
  ASSIGN_OR_RETURN(Built left, BuildInput(path, demand));
  const Varying before = VaryingOutsideSubqueries();
  const uint32_t volatile_parts = volatile_parts_;
  const size_t common_scans = common_scans_.size();
  ASSIGN_OR_RETURN(Built right, BuildPath(*path.inputs[1], 0));
  const bool is_right_volatile = volatile_parts_ != volatile_parts;
  auto hash = std::make_unique<PhysicalHashJoin>();
  hash->join = path.join;
  hash->merges = path.step == Path::Step::kMergeJoin;
  hash->keeps_order = path.keeps_order;
  hash->repeatable_right = VaryingOutsideSubqueries() == before;
  hash->right_reads_common = common_scans_.size() > common_scans;
  const ColumnSet left_columns(left.slots.begin(), left.slots.end());
  const ColumnSet right_columns(right.slots.begin(), right.slots.end());
  std::vector<ExprPtr> rest;
  for (const auto& e : path.conditions) {
    const bool may_be_key = hash->merges ? hash->equals.empty() : path.step == Path::Step::kHashJoin;
    const auto pair = may_be_key ? AsEquiPair(e, left_columns, right_columns) : std::nullopt;
    // Rows that do not compare are an error, which no hash finds out.
    if (!pair || (MayHaveUnlikeFields(*pair->left, *pair->right) && path.join != JoinType::kFull)) {
      rest.push_back(e);
      continue;
    }
    ASSIGN_OR_RETURN(ExprPtr left_key, Translate(pair->left, left.slots));
    ASSIGN_OR_RETURN(ExprPtr right_key, Translate(pair->right, right.slots));
    hash->left_keys.push_back(std::move(left_key));
    hash->right_keys.push_back(std::move(right_key));
    hash->equals.push_back(pair->equal);
  }
  if (path.join == JoinType::kFull && !AreConstants(rest) &&
      std::none_of(hash->left_keys.begin(), hash->left_keys.end(), IsHashed)) {
    if (std::ranges::any_of(rest, [](const ExprPtr& e) { return LacksCollation(*e); }))
      return UnclearCollation("string hashing");
    return Status(Code::kUnimplemented, "0A000",
                  "FULL JOIN is only supported with merge-joinable or hash-joinable join conditions");
  }
  ASSIGN_OR_RETURN(hash->residual, Translate(CheapFirst(std::move(rest)), Joined(left.slots, right.slots)));
  // The first rows come by look-ups, the others from `right`: a subselect may have its columns in another order.
  if (!path.accesses.empty() && (ReturnsLeftOnly(path.join) || IdsOf(NeededColumns(*path.relation)) == right.slots)) {
    ASSIGN_OR_RETURN(hash->lookup, LookupJoinOf(path, left, NeededColumns(*path.relation)));
  }
  PhysicalNodePtr node = hash->left_keys.empty() ? LoopInPlaceOf(*hash, is_right_volatile) : std::move(hash);
  return JoinOf(std::move(node), path.join, std::move(left), std::move(right));
}

}  // namespace orrery::sql::optimizer
