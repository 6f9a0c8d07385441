#include "sql/binder/expr/constant_parts.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "orrery/sql/binder/binder.h"
#include "sql/binder/expr/constant_evaluation.h"
#include "sql/binder/query/select_block.h"

namespace orrery::sql {

namespace {

using Kind = Expr::Kind;

// Somewhere in it something is computed of parameters, and perhaps constants, alone. That values fit into a column is
// seen when they are written.
bool ComputesOfParameters(const Expr& expr) {
  const bool computes = expr.kind == Kind::kFunction || expr.kind == Kind::kCast;
  bool has_parameter = false;
  bool is_given = computes && OwnVolatility(expr) == Volatility::kImmutable;
  for (const ExprPtr& arg : expr.args) {
    if (arg && ComputesOfParameters(*arg)) return true;
    has_parameter = has_parameter || (arg && arg->kind == Kind::kParameter);
    is_given = is_given && arg && (arg->kind == Kind::kParameter || IsConstant(*arg));
  }
  return is_given && has_parameter;
}

bool ContainsParameter(const ExprPtr& expr) {
  return expr && (expr->kind == Kind::kParameter || std::ranges::any_of(expr->args, ContainsParameter));
}

// Whether parameters may decide that a part of the expression is not evaluated.
bool HasParameterGuard(const ExprPtr& expr) {
  if (!expr) return false;
  const bool is_lazy =
      expr->kind == Kind::kCase || expr->kind == Kind::kCoalesce || expr->kind == Kind::kAnd || expr->kind == Kind::kOr;
  return is_lazy ? ContainsParameter(expr) : std::ranges::any_of(expr->args, HasParameterGuard);
}

// Goes over a query; columns that nobody reads are left out, as PostgreSQL does.
class Search {
 public:
  Search(const FormatContext& format, std::vector<ColumnId> read) : evaluation_(format), read_(std::move(read)) {
    std::sort(read_.begin(), read_.end());
  }

  Status Look(const ExprPtr& expr) {
    if (!expr) return OkStatus();
    Status status = evaluation_.Of(*expr).status();
    const std::vector<const Expr*> subqueries = evaluation_.TakeSubqueries();
    if (!status.ok() && !HasParameterGuard(expr)) return status;
    if (!status.ok() || ComputesOfParameters(*expr)) with_parameters_.push_back(expr);
    if (subqueries.empty() || HasParameterGuard(expr)) return OkStatus();  // they fail if they run
    for (const Expr* const subquery : subqueries) {
      const bool rows_only = subquery->subquery_kind == Expr::SubqueryKind::kExists;
      RETURN_IF_ERROR(LookIn(*subquery->query, rows_only ? Columns::kRead : Columns::kAll));
    }
    return OkStatus();
  }

  std::vector<ExprPtr> TakeWithParameters() { return std::move(with_parameters_); }

  enum class Columns : uint8_t { kRead, kAll };
  Status LookIn(const Relation& relation, Columns wanted) {
    const auto is_read = [&](size_t column) {
      return wanted == Columns::kAll || std::binary_search(read_.begin(), read_.end(), relation.columns[column].id);
    };
    if (relation.kind == Relation::Kind::kProject) {
      for (size_t i = 0; i < relation.exprs.size(); ++i)
        if (is_read(i)) RETURN_IF_ERROR(Look(relation.exprs[i]));
    } else {
      Status status;
      VisitExprs(relation, [&](const ExprPtr& expr) {
        if (status.ok()) status = Look(expr);
      });
      RETURN_IF_ERROR(status);
    }
    if (relation.change) {
      const ConstantErrors& errors = relation.change->constant_errors;
      with_parameters_.insert(with_parameters_.end(), errors.with_parameters.begin(), errors.with_parameters.end());
      RETURN_IF_ERROR(errors.first);
    }
    for (const RelationPtr& input : relation.inputs) RETURN_IF_ERROR(LookIn(*input, WantedBelow(relation, wanted)));
    return OkStatus();
  }

 private:
  static Columns WantedBelow(const Relation& relation, Columns wanted) {
    switch (relation.kind) {
      case Relation::Kind::kSetOp:
      case Relation::Kind::kWith:
      case Relation::Kind::kDistinct: return Columns::kAll;
      case Relation::Kind::kSort:
      case Relation::Kind::kLock:
      case Relation::Kind::kLimit:
      case Relation::Kind::kFilter: return wanted;
      default: return Columns::kRead;
    }
  }

  ConstantEvaluation evaluation_;
  std::vector<ColumnId> read_;
  std::vector<ExprPtr> with_parameters_;
};

}  // namespace

ConstantErrors FindConstantErrors(const BoundNode& node, const FormatContext& format) {
  const Relation* root = nullptr;
  std::vector<ExprPtr> others;  // beside the relation
  if (const auto* const query = std::get_if<BoundQuery>(&node)) {
    root = query->root.get();
  } else if (const auto* const insert = std::get_if<BoundInsert>(&node)) {
    root = insert->input.get();
    others = insert->returning;
  } else if (const auto* const update = std::get_if<BoundUpdate>(&node)) {
    root = update->input.get();
    others = update->returning;
    for (const BoundAssignment& assignment : update->set) others.push_back(assignment.expr);
  } else if (const auto* const deletion = std::get_if<BoundDelete>(&node)) {
    root = deletion->input.get();
    others = deletion->returning;
  } else if (const auto* const merge = std::get_if<BoundMerge>(&node)) {
    root = merge->input.get();
    others = merge->returning;
    for (const BoundMergeAction& action : merge->actions) {
      others.push_back(action.condition);
      for (const BoundAssignment& assignment : action.set) others.push_back(assignment.expr);
    }
  }
  ConstantErrors errors;
  if (!root || !IsShallow(*root)) return errors;
  std::vector<ColumnId> read;
  CollectColumns(*root, read);
  for (const ExprPtr& expr : others)
    if (expr) CollectColumns(*expr, read);
  Search search(format, std::move(read));
  for (const ExprPtr& expr : others) {
    if (errors.first.ok()) errors.first = search.Look(expr);
  }
  if (errors.first.ok()) errors.first = search.LookIn(*root, Search::Columns::kAll);
  errors.with_parameters = search.TakeWithParameters();
  return errors;
}

Status ErrorOfConstants(const ConstantErrors& errors, const FormatContext& format, std::span<const Datum> parameters) {
  if (!errors.first.ok() || errors.with_parameters.empty() || parameters.empty()) return errors.first;
  ConstantEvaluation evaluation(format, parameters);
  for (const ExprPtr& expr : errors.with_parameters) RETURN_IF_ERROR(evaluation.Of(*expr).status());
  return OkStatus();
}

}  // namespace orrery::sql
