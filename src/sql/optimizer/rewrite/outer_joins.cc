#include "sql/optimizer/rewrite/outer_joins.h"

#include <algorithm>
#include <memory>

#include "orrery/sql/binder/implication.h"
#include "sql/optimizer/columns.h"
#include "sql/optimizer/constants.h"
#include "sql/optimizer/expression_growth.h"
#include "sql/optimizer/properties.h"

namespace orrery::sql::optimizer {
namespace {

RelationPtr Reduce(const RelationPtr& r, const Conjuncts& above);

// Conditions above a projection about what lies below it, as far as that can be told.
Conjuncts BelowProject(const Relation& project, const Conjuncts& above) {
  Conjuncts out;
  if (above.empty()) return out;
  Substitution with;
  ColumnSet opaque;
  for (size_t i = 0; i < project.columns.size(); ++i) {
    const ColumnId id = project.columns[i].id;
    if (CanSubstitute(project.exprs[i])) with[id] = project.exprs[i];
    else opaque.insert(id);
  }
  for (const ExprPtr& e : above)
    if (!HasSubquery(*e) && !Intersects(Reads(e), opaque) && !WouldOutgrow(*e, with))
      out.push_back(Simplified(Substitute(e, with)));
  return out;
}

Conjuncts Joined(Conjuncts a, const Conjuncts& b) {
  a.insert(a.end(), b.begin(), b.end());
  return a;
}

// Adds what a row must satisfy, together with some row of the subquery, to pass EXISTS or IN.
void AddSubqueryConditions(const Expr& e, Conjuncts& out) {
  if (!e.query || e.negated) return;
  if (e.subquery_kind != Expr::SubqueryKind::kExists && e.subquery_kind != Expr::SubqueryKind::kAny) return;
  for (size_t i = 0; i < e.args.size(); ++i)
    out.push_back(MakeOperator(*e.operators[i], e.args[i], ColumnOf(e.query->columns[i])));
  out = Joined(std::move(out), PassedConditions(*e.query));
}

RelationPtr WithInput(const RelationPtr& r, size_t i, const Conjuncts& above) {
  RelationPtr input = Reduce(r->inputs[i], above);
  if (input == r->inputs[i]) return r;
  auto copy = std::make_shared<Relation>(*r);
  copy->inputs[i] = std::move(input);
  return copy;
}

RelationPtr ReduceJoin(const RelationPtr& r, const Conjuncts& above) {
  RelationPtr out = r;
  const JoinType type = r->lateral ? r->join : ReducedJoin(*r, above);
  if (type != r->join) {
    auto copy = std::make_shared<Relation>(*r);
    copy->join = type;
    out = std::move(copy);
  }
  Conjuncts own;
  if (r->condition && type != JoinType::kFull) SplitConjuncts(r->condition, own);
  // Conditions do not narrow a side of which the join keeps all rows, nor those above it one that it fills with NULLs.
  static const Conjuncts kNone;
  const Conjuncts both = own.empty() ? Conjuncts() : Joined(above, own);
  const Conjuncts& all = own.empty() ? above : both;
  switch (type) {
    case JoinType::kInner: return WithInput(WithInput(out, 0, all), 1, all);
    case JoinType::kSemi: return WithInput(WithInput(out, 0, all), 1, own);
    case JoinType::kLeft:
    case JoinType::kAnti: return WithInput(WithInput(out, 0, above), 1, own);
    case JoinType::kRight: return WithInput(WithInput(out, 0, own), 1, above);
    case JoinType::kFull: break;
  }
  return WithInput(WithInput(out, 0, kNone), 1, kNone);
}

RelationPtr Reduce(const RelationPtr& r, const Conjuncts& above) {
  switch (r->kind) {
    case Relation::Kind::kJoin: return ReduceJoin(r, above);
    case Relation::Kind::kProject: return WithInput(r, 0, BelowProject(*r, above));
    case Relation::Kind::kLock:
    case Relation::Kind::kSort: return WithInput(r, 0, above);
    case Relation::Kind::kFilter: {
      Conjuncts own;
      SplitConjuncts(r->condition, own);
      for (const ExprPtr& e : Conjuncts(own)) AddSubqueryConditions(*e, own);
      return WithInput(r, 0, Joined(std::move(own), above));
    }
    default: break;
  }
  RelationPtr out = r;
  for (size_t i = 0; i < r->inputs.size(); ++i) out = WithInput(out, i, {});
  return out;
}

}  // namespace

JoinType ReducedJoin(const Relation& join, const Conjuncts& conjuncts) {
  const bool is_full = join.join == JoinType::kFull;
  if (!is_full && join.join != JoinType::kLeft && join.join != JoinType::kRight) return join.join;
  const auto wants = [&](const Relation& side) {
    const ColumnSet columns = Outputs(side);
    return std::any_of(conjuncts.begin(), conjuncts.end(), [&](const ExprPtr& e) { return RejectsNulls(*e, columns); });
  };
  const bool lacks_left = join.join != JoinType::kLeft && !wants(*join.inputs[0]);
  const bool lacks_right = join.join != JoinType::kRight && !wants(*join.inputs[1]);
  if (lacks_left && lacks_right) return JoinType::kFull;
  return lacks_left ? JoinType::kRight : lacks_right ? JoinType::kLeft : JoinType::kInner;
}

RelationPtr ReduceOuterJoins(const RelationPtr& root) { return Reduce(root, {}); }

}  // namespace orrery::sql::optimizer
