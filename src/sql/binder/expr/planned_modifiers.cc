// Modifiers of a query's columns. PostgreSQL tells those of its plan: subqueries in FROM have become part of the query
// around them where that changes nothing, and constants have decided what is left of CASE and COALESCE.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/expr/constant_parts.h"

namespace orrery::sql {

namespace {

bool TakesModifier(Oid type) {
  const Oid element = ElementTypeOf(type);
  switch (element == oid::kInvalid ? type : element) {
    case oid::kVarchar:
    case oid::kBpchar:
    case oid::kNumeric:
    case oid::kBit:
    case oid::kVarbit:
    case oid::kTime:
    case oid::kTimetz:
    case oid::kTimestamp:
    case oid::kTimestamptz:
    case oid::kInterval: return true;
    default: return false;
  }
}

// A subquery is as what it computes.
bool IsVolatile(const Expr& expr) {
  const bool is_volatile = expr.kind == Expr::Kind::kSubquery ? expr.query && HasSideEffects(*expr.query)
                                                              : OwnVolatility(expr) == Volatility::kVolatile;
  return is_volatile || std::ranges::any_of(expr.args, [](const ExprPtr& arg) { return arg && IsVolatile(*arg); });
}

// Whether a subquery computes its list for the rows of its FROM and WHERE, and nothing else.
bool IsPlain(const Relation& subquery) {
  using Kind = Relation::Kind;
  if (subquery.kind != Kind::kProject) return false;
  const Relation* below = subquery.inputs[0].get();
  while (below->kind == Kind::kFilter) below = below->inputs[0].get();
  switch (below->kind) {
    case Kind::kAggregate:
    case Kind::kWindow:
    case Kind::kDistinct:
    case Kind::kSort:
    case Kind::kLock:
    case Kind::kLimit: return false;
    default: return true;
  }
}

// Whether PostgreSQL makes a subquery in FROM part of the query around it.
bool IsPulledUp(const Relation& subquery) {
  const auto is_volatile = [](const ExprPtr& expr) { return IsVolatile(*expr); };
  return IsPlain(subquery) && std::ranges::none_of(subquery.exprs, is_volatile);
}

// Whether PostgreSQL's plan of a subquery returns more than its select list: the addresses of locked rows, or a
// grouping key that is not in the list. The scan of such a subquery stays in the plan, with the declared modifiers.
bool HasHiddenColumns(const Relation& subquery) {
  using Kind = Relation::Kind;
  if (subquery.kind == Kind::kLock) return true;
  if (subquery.kind == Kind::kSort || subquery.kind == Kind::kLimit || subquery.kind == Kind::kDistinct)
    return HasHiddenColumns(*subquery.inputs[0]);
  if (subquery.kind != Kind::kProject) return false;
  const Relation* below = subquery.inputs[0].get();
  while (below->kind == Kind::kFilter) below = below->inputs[0].get();
  if (below->kind != Kind::kAggregate) return false;
  for (size_t key = 0; key < below->exprs.size(); ++key) {
    const auto is_key = [&](const ExprPtr& expr) {
      return expr->kind == Expr::Kind::kColumn && expr->column == below->columns[key].id;
    };
    if (std::ranges::none_of(subquery.exprs, is_key)) return true;
  }
  return false;
}

// Lives for one query, whose tree it refers to.
class PlannedModifiers {
 public:
  explicit PlannedModifiers(const FormatContext& format) : evaluation_(format) {
    evaluation_.SetColumnValue([this](ColumnId id) { return ValueOf(id); });
  }

  int32_t OfOutput(const Relation& root, size_t column) {
    using Kind = Relation::Kind;
    const Type declared = root.columns[column].type;
    if (!TakesModifier(declared.oid)) return declared.typmod;
    switch (root.kind) {
      case Kind::kSort:
      case Kind::kLimit:
        // Not those of a side of it.
        if (!IsIdle(root) && ListBelow(*root.inputs[0])) return root.inputs[0]->columns[column].type.typmod;
        return OfOutput(*root.inputs[0], column);
      case Kind::kLock:
      case Kind::kDistinct:
      case Kind::kWith: return OfOutput(*root.inputs[0], column);
      case Kind::kProject:
        Enter(root);
        if (const Relation* const list = ListBelow(root))
          return OfSetOperation(*list, ColumnOf(*list, *root.exprs[column]));
        return Of(*root.exprs[column]);
      case Kind::kValues: return root.rows.size() == 1 ? Of(*root.rows[0][column]) : declared.typmod;
      case Kind::kSetOp: return OfSetOperation(root, column);
      default: return declared.typmod;
    }
  }

  int32_t Of(const Expr& expr) {
    if (!TakesModifier(expr.type.oid)) return expr.type.typmod;
    switch (expr.kind) {
      case Expr::Kind::kColumn: return OfColumn(expr);
      case Expr::Kind::kCase: return OfCase(expr);
      case Expr::Kind::kCoalesce: return OfCoalesce(expr);
      case Expr::Kind::kNullIf: return Of(*expr.args[2]);
      case Expr::Kind::kGreatest:
      case Expr::Kind::kLeast: return OfAll(expr);
      case Expr::Kind::kCast: return OfCast(expr);
      case Expr::Kind::kSubquery: return OfOutput(*expr.query, 0);
      case Expr::Kind::kFunction: return expr.function == &ArrayConstructor() ? OfAll(expr) : expr.type.typmod;
      default: return expr.type.typmod;
    }
  }

 private:
  // Within the query itself, above its FROM; or in FROM, where subqueries begin.
  enum class Place : uint8_t { kQuery, kFrom };
  enum class Nullable : uint8_t { kNo, kYes };  // an outer join may put NULL in its place
  struct Source {
    const Expr* expr = nullptr;
    Nullable nullable = Nullable::kNo;
    std::optional<int32_t> modifier;
    std::optional<ConstantEvaluation::Value> value;
  };

  // Some are there for a collation alone: COLLATE, and GREATEST and LEAST, which compare strings in a type that has the
  // collation in it, and are cast back (bind_collation.cc).
  int32_t OfCast(const Expr& expr) {
    const Expr& value = *expr.args[0];
    const bool is_extreme = value.kind == Expr::Kind::kGreatest || value.kind == Expr::Kind::kLeast;
    if (is_extreme && IsCollated(value.type.oid)) return OfAll(value);
    const bool keeps_modifier = expr.type.typmod == value.type.typmod;  // else one is taken away on purpose
    const bool is_collate = (expr.cast->target.collation & kExplicitCollation) != 0;
    return is_collate && keeps_modifier ? Of(value) : expr.type.typmod;
  }

  static Place PlaceBelow(const Relation& project) {
    switch (project.inputs[0]->kind) {
      case Relation::Kind::kSort:
      case Relation::Kind::kLock:
      case Relation::Kind::kLimit:
      case Relation::Kind::kDistinct: return IsOfQueryBelow(project) ? Place::kQuery : Place::kFrom;
      case Relation::Kind::kProject:
        return ChangesNothing(project) && IsPlain(*project.inputs[0]) ? Place::kQuery : Place::kFrom;
      default: return Place::kFrom;
    }
  }

  // Whether it only leaves out what the query below sorts by, which nobody has written, or changes nothing at all. Else
  // that is a subquery in FROM.
  static bool IsOfQueryBelow(const Relation& project) {
    if (ChangesNothing(project)) return !HasHiddenColumns(*project.inputs[0]);
    return std::ranges::any_of(
        project.exprs, [](const ExprPtr& expr) { return expr->kind == Expr::Kind::kColumn && expr->position < 0; });
  }
  // PostgreSQL's plan has no step for it.
  static bool ChangesNothing(const Relation& project) {
    return std::ranges::equal(project.exprs, project.inputs[0]->columns,
                              [](const ExprPtr& expr, const RelationColumn& below) {
                                return expr->kind == Expr::Kind::kColumn && expr->column == below.id;
                              });
  }

  // The columns of a query are looked for below it, once.
  void Enter(const Relation& query) {
    if (query.kind == Relation::Kind::kProject && known_.insert(&query).second)
      AddSources(*query.inputs[0], PlaceBelow(query), Nullable::kNo);
  }

  // What columns below stand for. Those that are not found are what they are declared to be.
  void AddSources(const Relation& relation, Place place, Nullable nullable) {
    using Kind = Relation::Kind;
    switch (relation.kind) {
      case Kind::kSort:
      case Kind::kLock:
      case Kind::kLimit:
      case Kind::kDistinct:
        if (place == Place::kQuery) AddSources(*relation.inputs[0], place, nullable);
        return;
      case Kind::kProject:
        if (place != Place::kQuery && !IsPulledUp(relation)) return;
        AddColumns(relation, relation.exprs, nullable);
        return AddSources(*relation.inputs[0], place == Place::kQuery ? PlaceBelow(relation) : Place::kFrom, nullable);
      case Kind::kValues:
        if (place == Place::kFrom && relation.rows.size() == 1) AddColumns(relation, relation.rows[0], nullable);
        return;
      case Kind::kAggregate:
        if (!relation.grouping_sets.empty()) nullable = Nullable::kYes;
        AddColumns(relation, relation.exprs, nullable);
        return AddSources(*relation.inputs[0], Place::kFrom, nullable);
      case Kind::kFilter:
      case Kind::kWindow:
      case Kind::kWith: return AddSources(*relation.inputs[0], place, nullable);
      case Kind::kJoin: {
        const bool left = relation.join == JoinType::kRight || relation.join == JoinType::kFull;
        const bool right = relation.join == JoinType::kLeft || relation.join == JoinType::kFull;
        AddSources(*relation.inputs[0], Place::kFrom, left ? Nullable::kYes : nullable);
        return AddSources(*relation.inputs[1], Place::kFrom, right ? Nullable::kYes : nullable);
      }
      default: return;
    }
  }

  void AddColumns(const Relation& relation, const std::vector<ExprPtr>& exprs, Nullable nullable) {
    for (size_t i = 0; i < exprs.size(); ++i) {
      const Expr& expr = *exprs[i];
      const ColumnId id = relation.columns[i].id;
      if (expr.kind != Expr::Kind::kColumn || expr.column != id) sources_[id] = {&expr, nullable, {}, {}};
    }
  }

  int32_t OfColumn(const Expr& column) {
    const auto found = sources_.find(column.column);
    // A cast to the type without its modifier changes no more than that.
    if (found == sources_.end() || found->second.expr->type != column.type) return column.type.typmod;
    if (!found->second.modifier) found->second.modifier = Of(*found->second.expr);
    return *found->second.modifier;
  }

  ConstantEvaluation::Value ValueOf(ColumnId id) {
    const auto found = sources_.find(id);
    if (found == sources_.end() || found->second.nullable == Nullable::kYes) return std::nullopt;
    if (!found->second.value) found->second.value = Constant(*found->second.expr);
    return *found->second.value;
  }

  // An expression that fails is no constant.
  ConstantEvaluation::Value Constant(const Expr& expr) {
    auto value = evaluation_.Of(expr);
    return value.ok() ? std::move(*value) : ConstantEvaluation::Value();
  }
  static bool IsTrue(const Datum& value) { return !value.is_null() && value.as_bool(); }

  int32_t OfAll(const Expr& expr) {
    std::vector<Type> types;
    for (const ExprPtr& arg : expr.args) types.push_back({arg->type.oid, Of(*arg)});
    return CommonTypmod(types);
  }

  int32_t OfCase(const Expr& expr) {
    std::vector<Type> types;
    for (size_t i = 0; i < expr.args.size(); i += 2) {
      const bool is_else = i + 1 == expr.args.size();
      const ConstantEvaluation::Value when = is_else ? Datum::Bool(true) : Constant(*expr.args[i]);
      if (when && !IsTrue(*when)) continue;
      const Expr& result = *expr.args[is_else ? i : i + 1];
      types.push_back({result.type.oid, Of(result)});
      if (when) break;
    }
    return CommonTypmod(types);
  }

  int32_t OfCoalesce(const Expr& expr) {
    std::vector<Type> types;
    for (const ExprPtr& arg : expr.args) {
      const ConstantEvaluation::Value value = Constant(*arg);
      if (value && value->is_null()) continue;
      types.push_back({arg->type.oid, Of(*arg)});
      if (value) break;
    }
    return CommonTypmod(types);
  }

  // Whether a constant condition keeps all rows out.
  bool IsNeverTrue(const ExprPtr& condition) {
    std::vector<ExprPtr> conjuncts;
    SplitConjuncts(condition, conjuncts);
    return std::any_of(conjuncts.begin(), conjuncts.end(), [this](const ExprPtr& conjunct) {
      const ConstantEvaluation::Value value = Constant(*conjunct);
      return value && !IsTrue(*value);
    });
  }

  // Of a side of UNION ALL.
  bool IsEmptySide(const Relation& side) {
    Enter(side);
    return IsEmpty(side);
  }

  // Whether PostgreSQL's planner sees that there are no rows. What groups or sorts hides it.
  bool IsEmpty(const Relation& relation) {
    using Kind = Relation::Kind;
    const auto is_empty = [this](const RelationPtr& input) { return IsEmpty(*input); };
    const std::vector<RelationPtr>& inputs = relation.inputs;
    switch (relation.kind) {
      case Kind::kProject:
      case Kind::kProjectSet: return !inputs.empty() && IsEmpty(*inputs[0]);
      case Kind::kFilter: {
        const Relation& from = *inputs[0];
        if (from.kind == Kind::kAggregate || (from.kind == Kind::kValues && from.columns.empty())) return false;
        return IsNeverTrue(relation.condition) || IsEmpty(from);
      }
      case Kind::kJoin:
        switch (relation.join) {
          case JoinType::kLeft: return IsEmpty(*inputs[0]);
          case JoinType::kRight: return IsEmpty(*inputs[1]);
          case JoinType::kFull: return std::all_of(inputs.begin(), inputs.end(), is_empty);
          default: return IsNeverTrue(relation.condition) || std::any_of(inputs.begin(), inputs.end(), is_empty);
        }
      case Kind::kSetOp:
        return relation.set_operation == SetOperation::kUnion && relation.set_all &&
               std::all_of(inputs.begin(), inputs.end(), [this](const auto& input) { return IsEmptySide(*input); });
      default: return false;
    }
  }

  // UNION ALL of queries, and of such unions: the planner makes one list of it.
  static bool IsFlattened(const Relation& relation) {
    if (relation.kind != Relation::Kind::kSetOp) return false;
    return relation.set_operation == SetOperation::kUnion && relation.set_all &&
           std::all_of(relation.inputs.begin(), relation.inputs.end(), [](const RelationPtr& input) {
             return input->kind != Relation::Kind::kSetOp || IsFlattened(*input);
           });
  }

  // LIMIT ALL, OFFSET 0: PostgreSQL has no step for it.
  static bool IsIdle(const Relation& relation) {
    const auto is_null = [](const ExprPtr& count) { return !count || (IsConstant(*count) && count->value.is_null()); };
    return relation.kind == Relation::Kind::kLimit && is_null(relation.limit) &&
           (is_null(relation.offset) || (IsConstant(*relation.offset) && relation.offset->value.as_int() == 0));
  }

  // The list whose columns the relation shows as they are, if there is one.
  static const Relation* ListBelow(const Relation& relation) {
    if (IsFlattened(relation)) return &relation;
    if (relation.kind != Relation::Kind::kProject) return nullptr;
    const Relation* below = relation.inputs[0].get();
    while (IsIdle(*below)) below = below->inputs[0].get();
    if (!IsFlattened(*below)) return nullptr;
    const auto shows = [&](const ExprPtr& expr) { return ColumnOf(*below, *expr) < below->columns.size(); };
    return std::all_of(relation.exprs.begin(), relation.exprs.end(), shows) ? below : nullptr;
  }
  static size_t ColumnOf(const Relation& relation, const Expr& expr) {
    const auto is_it = [&](const RelationColumn& column) {
      return expr.kind == Expr::Kind::kColumn && column.id == expr.column;
    };
    return size_t(std::find_if(relation.columns.begin(), relation.columns.end(), is_it) - relation.columns.begin());
  }

  // Such a list has the columns of the only side that may have rows, if there is one such; else its own, declared ones.
  int32_t OfSetOperation(const Relation& relation, size_t column) {
    if (!IsFlattened(relation)) return OfSides(relation, column);
    const Relation* only = nullptr;
    for (const RelationPtr& input : relation.inputs) {
      if (IsEmptySide(*input)) continue;
      if (only) return relation.columns[column].type.typmod;
      only = input.get();
    }
    return only ? OfOutput(*only, column) : relation.columns[column].type.typmod;
  }
  int32_t OfSides(const Relation& relation, size_t column) {
    std::vector<Type> types;
    for (const RelationPtr& input : relation.inputs) {
      const bool is_set = input->kind == Relation::Kind::kSetOp;
      types.push_back({input->columns[column].type.oid, is_set ? OfSides(*input, column) : OfOutput(*input, column)});
    }
    return CommonTypmod(types);
  }

  ConstantEvaluation evaluation_;
  std::map<ColumnId, Source> sources_;
  std::set<const Relation*> known_;  // whose sources have been added
};

void SetPlanned(int32_t modifier, ResultColumn& column) {
  if (modifier == column.type.typmod) return;
  column.declared_modifier = column.type.typmod;
  column.type.typmod = modifier;
}

}  // namespace

void PlanModifiers(const Relation& root, const FormatContext& format, std::vector<ResultColumn>& result) {
  if (!IsShallow(root)) return;
  PlannedModifiers planned(format);
  for (size_t i = 0; i < result.size(); ++i) SetPlanned(planned.OfOutput(root, i), result[i]);
}

void PlanModifier(const Expr& expr, const FormatContext& format, ResultColumn& column) {
  SetPlanned(PlannedModifiers(format).Of(expr), column);
}

}  // namespace orrery::sql
