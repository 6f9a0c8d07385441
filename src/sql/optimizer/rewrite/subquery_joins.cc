#include "sql/optimizer/rewrite/subquery_joins.h"

#include <algorithm>

#include "sql/optimizer/keys.h"
#include "sql/optimizer/rewrite/normalize.h"

namespace orrery::sql::optimizer {
namespace {

using Kind = Relation::Kind;
using SubqueryKind = Expr::SubqueryKind;

bool ReadsOutside(const Relation& r) {
  ColumnSet outer;
  AddOuterReads(r, outer);
  return !outer.empty();
}

bool Locks(const Relation& r) {
  if (r.kind == Kind::kScan && r.lock.strength != RowLock::kNone) return true;
  return std::any_of(r.inputs.begin(), r.inputs.end(), [](const RelationPtr& input) { return Locks(*input); });
}

bool IsVolatile(const ExprPtr& e) { return VolatilityOf(*e) == Volatility::kVolatile; }

// A projection that gives all columns of its input too: conditions above it may read them.
RelationPtr WithInputColumns(const Relation& project, const RelationPtr& input) {
  auto copy = std::make_shared<Relation>(project);
  const ColumnSet have = Outputs(project);
  for (const RelationColumn& column : input->columns) {
    if (have.contains(column.id)) continue;
    copy->columns.push_back(column);
    copy->exprs.push_back(MakeColumn(column.id, column.type, column.name));
  }
  copy->inputs = {input};
  return copy;
}

// The relation without those conditions that read columns of outer queries: they go to `pulled`, and hold of the same
// rows there. Null if the relation depends on outer columns in another way.
RelationPtr PullOuterConditions(const RelationPtr& r, Conjuncts& pulled) {
  if (!ReadsOutside(*r)) return r;
  if (r->kind == Kind::kFilter) {
    const RelationPtr input = PullOuterConditions(r->inputs[0], pulled);
    if (!input) return nullptr;
    const ColumnSet columns = Outputs(*input);
    Conjuncts all;
    Conjuncts own;
    SplitConjuncts(r->condition, all);
    for (const ExprPtr& e : all) {
      const bool outer = !IsSubset(Reads(e), columns);
      if (outer && IsVolatile(e)) return nullptr;  // of subqueries too
      (outer ? pulled : own).push_back(e);
    }
    if (own.empty()) return input;
    auto filter = std::make_shared<Relation>(*r);
    filter->columns = input->columns;
    filter->inputs = {input};
    filter->condition = MakeAnd(std::move(own));
    return filter;
  }
  if (r->kind == Kind::kProject) {
    for (const ExprPtr& e : r->exprs) {
      if (!IsSubset(Reads(e), Outputs(*r->inputs[0]))) return nullptr;
    }
    const RelationPtr input = PullOuterConditions(r->inputs[0], pulled);
    return input ? WithInputColumns(*r, input) : nullptr;
  }
  if (r->kind != Kind::kJoin || r->join != JoinType::kInner || r->lateral) return nullptr;
  auto join = std::make_shared<Relation>(*r);
  join->columns.clear();
  for (RelationPtr& input : join->inputs) {
    input = PullOuterConditions(input, pulled);
    if (!input) return nullptr;
    join->columns.insert(join->columns.end(), input->columns.begin(), input->columns.end());
  }
  const ColumnSet columns = Outputs(*join);
  Conjuncts all;
  Conjuncts own;
  SplitConjuncts(r->condition, all);
  for (const ExprPtr& e : all) {
    const bool outer = !IsSubset(Reads(e), columns);
    if (outer && IsVolatile(e)) return nullptr;
    (outer ? pulled : own).push_back(e);
  }
  join->condition = own.empty() ? nullptr : MakeAnd(std::move(own));
  return join;
}

// What decides whether a subquery has any row: neither order nor columns, duplicates or a LIMIT that lets one pass.
RelationPtr OnlyWhetherRows(RelationPtr r) {
  while (true) {
    const bool whole_limit =
        r->kind == Kind::kLimit && !r->offset &&
        (!r->limit || (IsConstant(*r->limit) && (r->limit->value.is_null() || r->limit->value.as_int() > 0)));
    const bool plain_project = r->kind == Kind::kProject && std::none_of(r->exprs.begin(), r->exprs.end(), IsVolatile);
    if (!whole_limit && !plain_project && r->kind != Kind::kSort && r->kind != Kind::kDistinct) return r;
    r = r->inputs[0];
  }
}

// The conjunct as a question for rows: `exists` tells whether there have to be some.
struct RowsAsked {
  const Expr* subquery = nullptr;
  bool exists = true;
};
std::optional<RowsAsked> AsRowsAsked(const ExprPtr& e) {
  RowsAsked asked{.subquery = e.get()};
  while (asked.subquery->kind == Expr::Kind::kNot) {
    asked.subquery = asked.subquery->args[0].get();
    asked.exists = !asked.exists;
  }
  if (asked.subquery->kind != Expr::Kind::kSubquery || !asked.subquery->query) return std::nullopt;
  if (asked.subquery->negated) asked.exists = !asked.exists;
  if (asked.subquery->subquery_kind == SubqueryKind::kExists) return asked;
  // NOT IN is no anti join: a NULL on either side leaves it open.
  if (asked.subquery->subquery_kind == SubqueryKind::kAny && asked.exists) return asked;
  return std::nullopt;
}

ExprPtr Comparison(const Operator& op, const ExprPtr& left, const ExprPtr& right) {
  auto out = std::make_shared<Expr>();
  out->kind = Expr::Kind::kFunction;
  out->type = {oid::kBool, -1};
  out->op = &op;
  out->function = op.function;
  out->args = {left, right};
  return out;
}

RelationPtr JoinOf(JoinType type, const RelationPtr& left, const RelationPtr& right, Conjuncts on) {
  auto join = std::make_shared<Relation>();
  join->kind = Kind::kJoin;
  join->join = type;
  join->columns = left->columns;
  if (type == JoinType::kLeft) join->columns.insert(join->columns.end(), right->columns.begin(), right->columns.end());
  join->inputs = {left, right};
  join->condition = MakeAnd(std::move(on));
  return join;
}

// Whether a hash join can find the pairs.
bool AreConnected(const Relation& left, const Relation& right, const Conjuncts& on) {
  const ColumnSet left_columns = Outputs(left);
  const ColumnSet right_columns = Outputs(right);
  return std::any_of(on.begin(), on.end(),
                     [&](const ExprPtr& e) { return AsEquiPair(e, left_columns, right_columns).has_value(); });
}

// Whether the rows of `x IN (SELECT …)` seem few, and an index of the table finds x by them.
bool FindsRowsByKey(const Relation& left, const ExprPtr& e) {
  constexpr double kFewRows = 100;
  if (e->kind != Expr::Kind::kSubquery || e->subquery_kind != SubqueryKind::kAny || !e->query) return false;
  const Relation& scan = left.kind == Kind::kFilter ? *left.inputs[0] : left;
  if (scan.kind != Kind::kScan || scan.table->virtual_table || ReadsOutside(*e->query)) return false;
  if (EstimateRows(*e->query) > kFewRows) return false;
  Conjuncts all;
  if (left.kind == Kind::kFilter) SplitConjuncts(left.condition, all);
  all.push_back(e);
  for (uint32_t i = 0; i < scan.table->indexes.size(); ++i) {
    const KeyMatch match = MatchKey(scan, all, i);
    if (match.array && match.array->kind == Expr::Kind::kSubquery && IsUsable(scan, all, i)) return true;
  }
  return false;
}

RelationPtr TrySemiJoin(const RelationPtr& left, const ExprPtr& e) {
  const auto asked = AsRowsAsked(e);
  if (!asked) return nullptr;
  const Expr& subquery = *asked->subquery;
  RelationPtr query = std::const_pointer_cast<Relation>(subquery.query);
  Conjuncts on;
  if (subquery.subquery_kind == SubqueryKind::kExists) {
    query = OnlyWhetherRows(std::move(query));
  } else {
    while (query->kind == Kind::kSort) query = query->inputs[0];
    // Without the projection there may be a table, whose key can find the rows.
    const bool plain =
        query->kind == Kind::kProject && std::all_of(query->exprs.begin(), query->exprs.end(), CanSubstitute);
    for (size_t i = 0; i < subquery.args.size(); ++i) {
      if (HasSubquery(*subquery.args[i]) || IsVolatile(subquery.args[i])) return nullptr;
      const RelationColumn& column = subquery.query->columns[i];
      on.push_back(Comparison(*subquery.operators[i], subquery.args[i],
                              plain ? query->exprs[i] : MakeColumn(column.id, column.type, column.name)));
    }
    if (plain) query = query->inputs[0];
  }
  const RelationPtr right = PullOuterConditions(query, on);
  if (!right || Locks(*right)) return nullptr;
  if (!AreConnected(*left, *right, on)) return nullptr;
  return JoinOf(asked->exists ? JoinType::kSemi : JoinType::kAnti, left, Normalize(right), std::move(on));
}

// The subquery's value as an expression over `left` joined with its table, which is joined then; null if it may find
// more than one row.
ExprPtr TryScalarJoin(RelationPtr& left, const Expr& subquery) {
  if (subquery.subquery_kind != SubqueryKind::kScalar || !subquery.query) return nullptr;
  const Relation& project = *subquery.query;
  if (project.kind != Kind::kProject || project.exprs.size() != 1 || !CanSubstitute(project.exprs[0])) return nullptr;
  Conjuncts on;
  RelationPtr right = PullOuterConditions(project.inputs[0], on);
  if (!right || on.empty() || Locks(*right)) return nullptr;
  Conjuncts all = on;
  const Relation* scan = right.get();
  if (scan->kind == Kind::kFilter) {
    SplitConjuncts(scan->condition, all);
    scan = scan->inputs[0].get();
  }
  if (scan->kind != Kind::kScan || scan->table->virtual_table) return nullptr;
  if (!BestMatch(*scan, all).is_one_row() || !AreConnected(*left, *right, on)) return nullptr;
  const auto ordinal = std::find(scan->ordinals.begin(), scan->ordinals.end(), scan->table->key()[0].ordinal);
  const RelationColumn& key = scan->columns[size_t(ordinal - scan->ordinals.begin())];
  // NULL where no row was found, whatever the expression makes of NULLs.
  auto found = std::make_shared<Expr>();
  found->kind = Expr::Kind::kIsNull;
  found->type = {oid::kBool, -1};
  found->negated = true;
  found->args = {MakeColumn(key.id, key.type, key.name)};
  auto value = std::make_shared<Expr>();
  value->kind = Expr::Kind::kCase;
  value->type = subquery.type;
  value->args = {std::move(found), project.exprs[0], MakeConstant(subquery.type, Datum())};
  left = JoinOf(JoinType::kLeft, left, Normalize(right), std::move(on));
  return value;
}

ExprPtr WithScalarJoins(RelationPtr& left, const ExprPtr& e) {
  if (e->kind == Expr::Kind::kSubquery) {
    ExprPtr value = TryScalarJoin(left, *e);
    return value ? value : e;
  }
  return MapChildren(e, [&](const ExprPtr& child) { return WithScalarJoins(left, child); });
}

}  // namespace

RelationPtr AttachScalarJoins(RelationPtr r, std::vector<ExprPtr>& exprs) {
  if (std::none_of(exprs.begin(), exprs.end(), [](const ExprPtr& e) { return HasSubquery(*e); })) return r;
  if (EstimateRows(*r) <= 1) return r;
  for (ExprPtr& e : exprs) e = WithScalarJoins(r, e);
  return r;
}

namespace {
std::optional<EquiPair> PairOf(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right) {
  if (e->kind != Expr::Kind::kFunction || !e->op || e->op->name != "=" || LacksCollation(*e)) return std::nullopt;
  // Values of one type can be hashed wherever PostgreSQL can sort them; money is such a type.
  if (!e->op->hashes && !(e->op->merges && e->op->left == e->op->right)) return std::nullopt;
  const ColumnSet a = Reads(e->args[0]);
  const ColumnSet b = Reads(e->args[1]);
  if (a.empty() || b.empty()) return std::nullopt;
  if (IsSubset(a, left) && IsSubset(b, right)) return EquiPair{e->args[0], e->args[1], e->function};
  // Mirrored: the function takes (left type, right type), which only fits if they are the same.
  if (IsSubset(a, right) && IsSubset(b, left)) return EquiPair{e->args[1], e->args[0], e->function};
  return std::nullopt;
}
}  // namespace

std::optional<EquiPair> AsEquiPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right) {
  return HasSubquery(*e) ? std::nullopt : PairOf(e, left, right);
}

std::optional<EquiPair> AsAskedPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right) {
  const auto pair = PairOf(e, left, right);
  return pair && !HasSubquery(*pair->right) && IsSteady(pair->left) ? pair : std::nullopt;
}

RelationPtr AttachSemiJoins(RelationPtr r, Conjuncts& conjuncts) {
  // Few rows are worth no join: their subqueries end with the first row found.
  if (conjuncts.empty() || EstimateRows(*r) <= 1) return r;
  Conjuncts rest;
  for (const ExprPtr& e : conjuncts) {
    if (FindsRowsByKey(*r, e)) {
      auto filter = std::make_shared<Relation>();
      filter->kind = Kind::kFilter;
      filter->columns = r->columns;
      const bool filtered = r->kind == Kind::kFilter;
      filter->condition = MakeAnd(filtered ? std::vector{r->condition, e} : std::vector{e});
      filter->inputs = {filtered ? r->inputs[0] : r};
      r = std::move(filter);
      continue;
    }
    RelationPtr joined = TrySemiJoin(r, e);
    if (!joined) {
      rest.push_back(e);
    } else {
      r = std::move(joined);
    }
  }
  conjuncts = std::move(rest);
  return r;
}

}  // namespace orrery::sql::optimizer
