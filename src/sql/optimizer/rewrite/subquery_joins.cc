#include "sql/optimizer/rewrite/subquery_joins.h"

#include <algorithm>
#include <unordered_map>

#include "orrery/sql/binder/user_code.h"
#include "orrery/sql/types/alike.h"
#include "orrery/sql/types/hashed_equality.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/user_types.h"
#include "sql/optimizer/guards.h"
#include "sql/optimizer/keys.h"
#include "sql/optimizer/properties.h"
#include "sql/optimizer/rewrite/conditions.h"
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
  return asked.subquery->subquery_kind == SubqueryKind::kAny ? std::optional(asked) : std::nullopt;
}

// Whether a hash join can find the pairs.
bool AreConnected(const Relation& left, const Relation& right, const Conjuncts& on) {
  const ColumnSet left_columns = Outputs(left);
  const ColumnSet right_columns = Outputs(right);
  return std::ranges::any_of(on, [&](const ExprPtr& e) {
    return AsEquiPair(e, left_columns, right_columns) && !MayHaveUnlikeFields(*e->args[0], *e->args[1]);
  });
}

// Adds the comparisons of `x IN (SELECT …)` to `on` and returns the relation that they are about, or null.
RelationPtr ComparedRows(const Expr& subquery, Conjuncts& on) {
  RelationPtr query = std::const_pointer_cast<Relation>(subquery.query);
  while (query->kind == Kind::kSort || (query->kind == Kind::kDistinct && query->on.size() >= query->columns.size()))
    query = query->inputs[0];
  // Computed columns stay, so that the planner can remove their duplicates.
  const auto is_simple = [&](const ExprPtr& e) {
    return CanSubstitute(e) && (Plain(e)->args.empty() || !IsSubset(Reads(e), Outputs(*query->inputs[0])));
  };
  const bool plain = query->kind == Kind::kProject && std::ranges::all_of(query->exprs, is_simple);
  for (size_t i = 0; i < subquery.args.size(); ++i) {
    if (IsVolatile(subquery.args[i])) return nullptr;
    const ExprPtr value = plain ? query->exprs[i] : ColumnOf(subquery.query->columns[i]);
    on.push_back(MakeOperator(*subquery.operators[i], subquery.args[i], value));
  }
  return plain ? query->inputs[0] : query;
}

std::optional<SemiJoin> TrySemiJoin(const FunctionCatalog& functions, const Relation& left, const ExprPtr& e) {
  const auto asked = AsRowsAsked(e);
  if (!asked || e->guards) return std::nullopt;
  const Expr& subquery = *asked->subquery;
  if (HasSideEffectsInJoins(*subquery.query) && ReadsOutside(*subquery.query))
    return std::nullopt;  // runs for each row
  SemiJoin join{.type = asked->exists ? JoinType::kSemi : JoinType::kAnti};
  const RelationPtr query = subquery.subquery_kind == SubqueryKind::kExists
                                ? OnlyWhetherRows(std::const_pointer_cast<Relation>(subquery.query))
                                : ComparedRows(subquery, join.on);
  if (!query) return std::nullopt;
  const auto is_never_null = [&](const ExprPtr& equal) {
    return IsEquivalence(*equal) && IsNeverNull(left, equal->args[0]) && IsNeverNull(*query, equal->args[1]);
  };
  if (!asked->exists && !std::ranges::all_of(join.on, is_never_null)) return std::nullopt;
  join.right = PullOuterConditions(query, join.on);
  if (!join.right) return std::nullopt;
  if (!AreConnected(left, *join.right, join.on)) join.on = ConjunctsOf(Canonical(functions, MakeAnd(join.on)));
  if (Locks(*join.right) || !AreConnected(left, *join.right, join.on)) return std::nullopt;
  return join;
}

// Whether reading all rows of the relation cannot raise an error.
bool OnlyCompares(const Relation& r) {
  bool compares = r.kind == Kind::kFilter || r.kind == Kind::kJoin || r.kind == Kind::kProject ||
                  (r.kind == Kind::kScan && !r.table->virtual_table);
  VisitExprs(r, [&](const ExprPtr& e) { compares = compares && IsLeakproof(*e); });
  return compares && std::ranges::all_of(r.inputs, [](const RelationPtr& input) { return OnlyCompares(*input); });
}

bool IsSafeAggregate(const AggregateCall& call, const ColumnSet& columns) {
  const std::string_view name = call.function->name;
  const bool adds = name == "sum" || name == "avg";
  const auto is_safe = [&](const ExprPtr& e) {
    const bool may_overflow = adds && !IsIntegral(e->type.oid) && e->type.oid != oid::kNumeric;
    return !may_overflow && IsLeakproof(*e) && IsSubset(Reads(e), columns);
  };
  return call.function->oid < kFirstUserDescriptorId && (adds || name == "count" || name == "min" || name == "max") &&
         !call.filter && call.order_by.empty() && std::ranges::all_of(call.args, is_safe);
}

class ScalarJoins {
 public:
  ScalarJoins(Normalizer& normalizer, RelationPtr left) : normalizer_(normalizer), left_(std::move(left)) {}

  ExprPtr Rewrite(const ExprPtr& e) {
    if (e->kind != Expr::Kind::kSubquery) {
      const bool is_lazy = e->kind != Expr::Kind::kFunction && e->kind != Expr::Kind::kCast;
      return MapChildren(e, [&](const ExprPtr& child) {
        const bool outer = std::exchange(is_guarded_, is_guarded_ || (is_lazy && child != e->args[0]));
        ExprPtr rewritten = Rewrite(child);
        is_guarded_ = outer;
        return rewritten;
      });
    }
    if (e->subquery_kind != SubqueryKind::kScalar || !e->query) return e;
    const Relation& project = *e->query;
    if (project.kind != Kind::kProject || project.exprs.size() != 1 || !CanSubstitute(project.exprs[0]) ||
        HasSideEffectsInJoins(project))
      return e;
    ExprPtr& value = values_[&project];  // BETWEEN repeats its operand
    if (!value) value = project.inputs[0]->kind == Kind::kAggregate ? JoinGroups(project) : JoinRow(project, e->type);
    return value ? value : e;
  }
  const RelationPtr& joined() const { return left_; }

 private:
  ExprPtr JoinRow(const Relation& project, Type type) {
    Conjuncts on;
    const RelationPtr right = PullOuterConditions(project.inputs[0], on);
    if (!right || !AreConnected(*left_, *right, on) || !MatchesAtMostOnce(*right, on)) return nullptr;
    // A join evaluates its conditions for all rows, also for those that do not reach the subquery.
    if (is_guarded_ &&
        !(OnlyCompares(*right) && std::ranges::all_of(on, [](const ExprPtr& e) { return IsLeakproof(*e); })))
      return nullptr;
    const auto present =
        std::ranges::find_if(right->columns, [&](const RelationColumn& c) { return IsNeverNull(*right, ColumnOf(c)); });
    if (present == right->columns.end()) return nullptr;
    left_ = MakeJoin(JoinType::kLeft, left_, normalizer_.Normalize(right), std::move(on));
    // NULL where no row was found, whatever the expression makes of NULLs.
    return MakeExpr(Expr::Kind::kCase, type,
                    {MakeNotNull(ColumnOf(*present)), project.exprs[0], MakeConstant(type, Datum())});
  }

  ExprPtr JoinGroups(const Relation& project) {
    const auto groups = std::make_shared<Relation>(*project.inputs[0]);
    if (!groups->exprs.empty() || !groups->grouping_sets.empty()) return nullptr;
    Conjuncts on;
    const RelationPtr rows = PullOuterConditions(groups->inputs[0], on);
    if (!rows || !OnlyCompares(*rows) || !AreConnected(*left_, *rows, on)) return nullptr;
    const ColumnSet columns = Outputs(*rows);
    groups->inputs = {rows};
    for (ExprPtr& e : on) {
      const ExprPtr fixed = FixedColumn(*e, columns);
      if (!fixed || !IsLeakproof(*e)) return nullptr;
      const ExprPtr key = Plain(fixed);
      groups->exprs.insert(groups->exprs.begin(), key);
      groups->columns.insert(groups->columns.begin(), {normalizer_.NewColumn(), key->name, key->type});
      e = Substitute(e, {{key->column, MakeColumn(groups->columns[0].id, key->type, key->name, key->qualifier)}});
    }
    Substitution counts;
    for (const AggregateCall& call : groups->aggregates) {
      if (!IsSafeAggregate(call, columns)) return nullptr;
      if (call.function->name != "count") continue;
      counts[call.output.id] = MakeExpr(Expr::Kind::kCoalesce, call.output.type, {ColumnOf(call.output), MakeCount(0)});
    }
    left_ = MakeJoin(JoinType::kLeft, left_, normalizer_.Normalize(groups), std::move(on));
    return Substitute(project.exprs[0], counts);
  }

  Normalizer& normalizer_;
  RelationPtr left_;
  std::unordered_map<const Relation*, ExprPtr> values_;
  bool is_guarded_ = false;  // some rows may not reach the expression that is being rewritten
};

}  // namespace

RelationPtr AttachScalarJoins(Normalizer& normalizer, RelationPtr r, std::vector<ExprPtr>& exprs) {
  if (std::none_of(exprs.begin(), exprs.end(), [](const ExprPtr& e) { return HasSubquery(*e); })) return r;
  // A join need not keep an order, and is not repeated for the newer version of a locked row.
  if (IsSortedByQuery(*r) || Locks(*r) || IsUniqueOn(*r, {})) return r;
  ScalarJoins joins(normalizer, std::move(r));
  for (ExprPtr& e : exprs) e = joins.Rewrite(e);
  return joins.joined();
}

std::optional<EquiPair> AsEquiPair(const ExprPtr& e, const ColumnSet& left, const ColumnSet& right) {
  if (e->kind != Expr::Kind::kFunction || !e->op || !IsHashedEquality(*e->op) || LacksCollation(*e))
    return std::nullopt;
  if (HasSubquery(*e) && !IsSteady(e)) return std::nullopt;
  const ColumnSet a = Reads(e->args[0]);
  const ColumnSet b = Reads(e->args[1]);
  if (a.empty() || b.empty()) return std::nullopt;
  if (IsSubset(a, left) && IsSubset(b, right)) return EquiPair{e->args[0], e->args[1], e->function};
  // Mirrored: the function takes (left type, right type), which only fits if they are the same.
  if (IsSubset(a, right) && IsSubset(b, left)) return EquiPair{e->args[1], e->args[0], e->function};
  return std::nullopt;
}

// Empty if they are not known.
static std::vector<Oid> FieldTypesOf(const Expr& row) {
  std::vector<Oid> types;
  if (row.kind == Expr::Kind::kCast) {
    const UserType* const composite = FindUserType(BaseTypeOf(row.args[0]->type.oid));
    for (size_t i = 0; composite != nullptr && i < composite->fields.size(); ++i)
      if (!composite->fields[i].dropped) types.push_back(composite->fields[i].type.oid);
  } else if (row.function == &RecordConstructor() || row.function == &WholeRow()) {
    for (size_t i = row.function == &WholeRow() ? 1 : 0; i < row.args.size(); ++i)
      types.push_back(row.args[i]->type.oid);
  }
  return types;
}

bool MayHaveUnlikeFields(const Expr& a, const Expr& b) {
  if (!MayBeUnlike(a.type.oid)) return false;
  const std::vector<Oid> types = FieldTypesOf(a);
  return types.empty() || types != FieldTypesOf(b) || std::ranges::any_of(types, MayBeUnlike);
}

std::vector<SemiJoin> ExtractSemiJoins(const FunctionCatalog& functions, const Relation& left, Conjuncts& conjuncts) {
  constexpr size_t kJoinsMax = 100;  // each makes the tree deeper
  std::vector<SemiJoin> joins;
  std::erase_if(conjuncts, [&](const ExprPtr& e) {
    const auto join = joins.size() < kJoinsMax ? TrySemiJoin(functions, left, e) : std::nullopt;
    if (join) joins.push_back(*join);
    return join.has_value();
  });
  return joins;
}

}  // namespace orrery::sql::optimizer
