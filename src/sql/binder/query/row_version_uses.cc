#include "sql/binder/query/row_version_uses.h"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <variant>

#include "absl/container/flat_hash_set.h"
#include "orrery/base/stack_limit.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/range_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/system_types.h"

namespace orrery::sql {
namespace {

// What a value is computed from.
using Origins = unsigned;
constexpr Origins kFromRowVersion = 1, kFromTransactionId = 2;

// The parameters that stand for OLD.xmin and NEW.xmin in a trigger.
StatusOr<std::vector<uint32_t>> VersionsOfTriggerRows(const BinderOptions& options) {
  std::vector<uint32_t> slots;
  if (options.variables == nullptr || options.routine_uses == nullptr) return slots;
  for (const VariableUse& use : options.routine_uses->variables) {
    if (use.field != "xmin" || use.type.oid != oid::kXid) continue;
    for (const std::string row : {"old", "new"}) {
      ASSIGN_OR_RETURN(const VariableSource::Match match, options.variables->Find({&row, 1}));
      if (match.parts > 0 && match.use.variable == use.variable) slots.push_back(use.slot);
    }
  }
  return slots;
}

class RowVersionFlow {
 public:
  RowVersionFlow(const BindContext& context, std::vector<uint32_t> parameters)
      : context_(context), parameters_(std::move(parameters)) {
    for (const ColumnId column : context.row_version_columns()) columns_[column] = kFromRowVersion;
  }

  const Status& status() const { return status_; }

  // Returns the origins of the RETURNING list.
  std::vector<Origins> Statement(const BoundNode& node) {
    std::vector<Origins> returned;
    const auto visit = [&](const auto& statement) {
      if constexpr (requires { statement.statement; }) Statement(statement.statement->node);
      if constexpr (requires { statement.root; }) AllColumns(*statement.root);
      if constexpr (requires { statement.input; }) Query(*statement.input);
      if constexpr (requires { statement.set; }) Assignments(statement.set);
      if constexpr (requires { statement.returning; }) {
        for (const ExprPtr& expr : statement.returning) returned.push_back(Value(expr));
      }
    };
    std::visit(visit, node);
    if (const auto* const insert = std::get_if<BoundInsert>(&node)) AllColumns(*insert->input);
    if (const auto* const insert = std::get_if<BoundInsert>(&node); insert != nullptr && insert->on_conflict) {
      Assignments(insert->on_conflict->set);
      Value(insert->on_conflict->where);
    }
    if (const auto* const merge = std::get_if<BoundMerge>(&node)) {
      for (const BoundMergeAction& action : merge->actions) {
        Assignments(action.set);
        Value(action.condition);
      }
    }
    return returned;
  }

 private:
  bool MayDescend() {
    if (status_.ok()) status_ = CheckStackDepth();
    return status_.ok();
  }

  void Refuse(Origins origins, const std::string& use, int position) {
    if ((origins & kFromRowVersion) == 0 || !status_.ok()) return;
    status_ =
        context_.At(UnsupportedError(use + " the system column xmin"), position)
            .WithHint("Compare xmin only with an earlier xmin, for equality. To find changed rows, use a change feed.");
  }

  // A refused expression in a select list is an error only once its column is read, so a view stays usable without it.
  Origins Column(ColumnId column) {
    if (const auto found = refused_.find(column); found != refused_.end() && status_.ok()) status_ = found->second;
    return columns_[column];
  }

  Origins AllColumns(const Relation& query) {
    Query(query);
    Origins origins = 0;
    for (const RelationColumn& column : query.columns) origins |= Column(column.id);
    return origins;
  }

  void Assignments(std::span<const BoundAssignment> set) {
    for (const BoundAssignment& assignment : set) Value(assignment.expr);
  }

  void Sort(std::span<const SortKey> keys) {
    for (const SortKey& key : keys) Refuse(Value(key.expr), "ordering", key.expr->position);
  }

  // `function` is null for a construct such as a cast or lag().
  Origins Call(const Function* function, std::span<const ExprPtr> args, int position) {
    Origins origins = 0;
    for (const ExprPtr& arg : args) origins |= Value(arg);
    if (function == nullptr) return origins;
    const std::string_view name = function->name;
    if (name == "age" || name == "min" || name == "max" || name.ends_with("_visible_in_snapshot"))
      Refuse(origins, std::string(name) + "() of", position);
    for (const std::string_view prefix : {"pg_current_xact_id", "pg_current_snapshot", "txid_current"})
      if (name.starts_with(prefix)) return kFromTransactionId;
    return name == "count" || name == "length" || name == "md5" ? 0 : origins;
  }

  Origins Value(const ExprPtr& expr) {
    if (!expr || !MayDescend()) return 0;
    if (expr->kind == Expr::Kind::kColumn) return Column(expr->column);
    if (expr->kind == Expr::Kind::kParameter)
      return std::ranges::count(parameters_, expr->index) > 0 ? kFromRowVersion : 0;
    Origins origins = Call(expr->function, expr->args, expr->position);
    if (expr->query) {
      Query(*expr->query);
      if (expr->subquery_kind == Expr::SubqueryKind::kExists) return 0;
      origins |= AllColumns(*expr->query);
    }
    const Operator* const op = expr->operators.empty() ? expr->op : expr->operators[0];
    const std::string_view name = op != nullptr ? op->name : "";
    const bool is_extreme = expr->kind == Expr::Kind::kGreatest || expr->kind == Expr::Kind::kLeast;
    const bool has_range =
        std::ranges::any_of(expr->args, [](const ExprPtr& arg) { return arg && IsRangeOrMultirange(arg->type.oid); });
    if (is_extreme || has_range || name == "<" || name == "<=" || name == ">" || name == ">=")
      Refuse(origins, "ordering", expr->position);
    if (expr->type.oid == oid::kBool && (origins & kFromTransactionId) != 0)
      Refuse(origins, "comparing a transaction ID with", expr->position);
    if (expr->function == &RecordField()) return 0;  // it may be another field
    if (expr->function == &RecordConstructor() && expr->name.empty()) return origins;
    if (expr->function != nullptr && expr->function->name == "to_jsonb" && expr->args[0]->type.oid != oid::kRecord)
      return origins;
    // Otherwise only numbers and their texts are followed. A whole row or a document also has other parts.
    const TypeInfo* const type = FindType(PlainType(expr->type.oid));
    const bool is_followed =
        type != nullptr && (std::string_view("NSA").find(type->category) != std::string_view::npos ||
                            type->name.starts_with("xid") || type->name.ends_with("_snapshot"));
    return is_followed ? origins : 0;
  }

  void PassColumns(const Relation& from, const Relation& to) {
    for (size_t i = 0; i < std::min(from.columns.size(), to.columns.size()); ++i)
      columns_[to.columns[i].id] |= Column(from.columns[i].id);
  }

  void Compute(std::span<const ExprPtr> exprs, const Relation& to) {
    for (size_t i = 0; i < std::min(exprs.size(), to.columns.size()) && status_.ok(); ++i) {
      columns_[to.columns[i].id] |= Value(exprs[i]);
      if (!status_.ok()) refused_[to.columns[i].id] = std::exchange(status_, OkStatus());
    }
  }

  // `distinct_on` are the columns by which the parent needs the rows sorted only to find duplicates.
  void Query(const Relation& query, std::span<const ColumnId> distinct_on = {}) {
    using Kind = Relation::Kind;
    if (!visited_.insert(&query).second || !MayDescend()) return;
    for (size_t i = 0; query.kind == Kind::kWith && i < query.commons.size(); ++i)
      commons_[query.commons[i]] = query.inputs[i + 1].get();
    for (const RelationPtr& input : query.inputs) {
      Query(*input, query.on);
      if (query.kind == Kind::kSetOp) PassColumns(*input, query);
    }
    if (const Relation* const common = query.kind == Kind::kCommonScan ? commons_[query.commons[0]] : nullptr) {
      Query(*common);
      PassColumns(*common, query);
    }
    if (query.change) {
      const std::vector<Origins> returned = Statement(query.change->node);
      for (size_t i = 0; i < std::min(returned.size(), query.columns.size()); ++i)
        columns_[query.columns[i].id] = returned[i];
    }
    for (const ColumnId column : query.on) Column(column);
    if (query.kind != Kind::kProject) VisitExprs(query, [this](const ExprPtr& expr) { Value(expr); });
    for (const SortKey& key : query.sort_keys) {
      const Expr& value = key.expr->kind == Expr::Kind::kCast ? *key.expr->args[0] : *key.expr;
      if (key.direction == SortDirection::kDescending || std::ranges::count(distinct_on, value.column) == 0)
        Sort({&key, 1});
    }
    for (const SetCall& call : query.sets)
      if (call.kind == SetFunction::kElements) columns_[call.outputs[0].id] = Value(call.args[0]);
    if (query.kind == Kind::kProject || query.kind == Kind::kAggregate) Compute(query.exprs, query);
    for (const std::vector<ExprPtr>& row : query.rows) Compute(row, query);
    for (const AggregateCall& call : query.aggregates) {
      columns_[call.output.id] = Call(call.function, call.args, call.position);
      if (!call.distinct) Sort(call.order_by);  // DISTINCT sorts only to find duplicates
    }
    for (const WindowCall& call : query.windows) columns_[call.output.id] = Call(call.function, call.args, -1);
  }

  const BindContext& context_;
  const std::vector<uint32_t> parameters_;
  std::map<ColumnId, Origins> columns_;
  std::map<ColumnId, Status> refused_;
  std::map<uint32_t, const Relation*> commons_;
  absl::flat_hash_set<const Relation*> visited_;
  Status status_;
};

}  // namespace

Status CheckRowVersionUses(const BindContext& context, const BoundNode& statement) {
  ASSIGN_OR_RETURN(std::vector<uint32_t> parameters, VersionsOfTriggerRows(context.options()));
  if (context.row_version_columns().empty() && parameters.empty()) return OkStatus();
  RowVersionFlow flow(context, std::move(parameters));
  flow.Statement(statement);
  return flow.status();
}

}  // namespace orrery::sql
