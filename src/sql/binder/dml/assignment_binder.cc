#include "sql/binder/dml/assignment_binder.h"

#include <algorithm>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "orrery/sql/types/assigned_rows.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

namespace {

Status GeneratedIsAssigned(const ColumnDescriptor& column) {
  return Status(Code::kInvalidArgument, "428C9", "column \"" + column.name + "\" can only be updated to DEFAULT")
      .WithDetail("Column \"" + column.name + "\" is a generated column.");
}

ExprPtr FieldOf(const RelationColumn& row, size_t number, const std::vector<Type>& types) {
  auto field = std::make_shared<Expr>();
  field->kind = Expr::Kind::kFunction;
  field->type = types[number];
  field->function = &RecordField();
  field->args = {MakeColumn(row.id, row.type, "row"), MakeConstant({oid::kInt4}, Datum::Int(int64_t(number)))};
  return field;
}

}  // namespace

namespace {

// With a number, it returns whether that subquery has yet to run. With a row as well, it returns the subquery's row.
Status UseAssignedRow(EvalContext& context, std::span<const Datum> args, Datum* out) {
  if (context.assigned_rows == nullptr) return InternalError("an assigned row is read outside of its assignment");
  const int64_t number = args[0].as_int();
  *out = args.size() == 1 ? Datum::Bool(!context.assigned_rows->Has(number))
                          : context.assigned_rows->First(number, args[1]).Owned();
  return OkStatus();
}

Function AssignedRowFunction(std::string_view name, std::vector<Oid> arguments, Oid result) {
  return {.name = name,
          .arguments = std::move(arguments),
          .result = result,
          .volatility = Volatility::kVolatile,
          .strict = false,
          .evaluate = &UseAssignedRow};
}

// assigned_row(n, CASE WHEN needs_row(n) THEN subquery END)
ExprPtr EvaluatedOnce(const ExprPtr& subquery, size_t position) {
  static const Function kNeedsRow = AssignedRowFunction("needs_row", {oid::kInt8}, oid::kBool);
  static const Function kAssignedRow = AssignedRowFunction("assigned_row", {oid::kInt8, oid::kRecord}, oid::kRecord);
  const ExprPtr number = MakeConstant({oid::kInt8}, Datum::Int(int64_t(position)));
  const auto is_needed = New(Expr::Kind::kFunction, {oid::kBool}, subquery->position);
  is_needed->function = &kNeedsRow;
  is_needed->args = {number};
  const auto row = New(Expr::Kind::kCase, subquery->type, subquery->position);
  row->args = {is_needed, subquery, MakeConstant(subquery->type, Datum())};
  auto out = New(Expr::Kind::kFunction, subquery->type, subquery->position);
  out->function = &kAssignedRow;
  out->args = {number, row};
  return out;
}

}  // namespace

ExprPtr AssignmentBinder::WithRows(const ExprPtr& expr, const AssignedRows& rows) {
  for (size_t i = 0; i < rows.columns.size(); ++i) {
    if (expr->kind == Expr::Kind::kColumn && expr->column == rows.columns[i].id)
      return HasSideEffects(*rows.exprs[i]->query) ? EvaluatedOnce(rows.exprs[i], i) : rows.exprs[i];
  }
  return MapChildren(expr, [&](const ExprPtr& child) { return WithRows(child, rows); });
}

// Binds the subquery of (a, b) = (SELECT …) as a row value. `fields` receives the types of its fields.
StatusOr<ExprPtr> AssignmentBinder::AssignedRow(const ParsedAssignment& first, const Scope& scope,
                                                std::vector<Type>& fields) {
  ASSIGN_OR_RETURN(Output output, queries_.Select(*first.expr->subquery, &scope, Unknowns::kToText));
  if (output.result.size() != first.fields)
    return context_.Error("42601", "number of columns does not match number of values", first.expr->position);
  for (const RelationColumn& column : output.root->columns) fields.push_back(column.type);
  return expressions_.RowOfSubquery(output, first.expr->position);
}

// Binds the values only for their errors, which precede errors about the target columns.
Status AssignmentBinder::BindAll(std::span<const ParsedAssignment> set, const Scope& scope) {
  for (const ParsedAssignment& assignment : set) {
    const bool is_value =
        assignment.expr && assignment.fields == 0 && assignment.expr->kind != ParsedExpr::Kind::kDefault;
    if (is_value) RETURN_IF_ERROR(expressions_.Bind(*assignment.expr, scope).status());
  }
  return OkStatus();
}

StatusOr<std::vector<BoundAssignment>> AssignmentBinder::Assignments(const std::vector<ParsedAssignment>& set,
                                                                     const Table& table, const Scope& scope,
                                                                     AssignedRows& rows) {
  for (const ParsedAssignment& assignment : set) {
    ASSIGN_OR_RETURN(const int ordinal, target_.TargetOrdinal(table, assignment.column, privilege::kUpdate));
    const bool is_default = assignment.expr && assignment.expr->kind == ParsedExpr::Kind::kDefault;
    if (ordinal < 0 || is_default || table.columns()[size_t(ordinal)].generated != Generated::kStored) continue;
    if (!context_.DefinesRule()) return GeneratedIsAssigned(table.columns()[size_t(ordinal)]);
  }
  std::vector<BoundAssignment> out;
  Scope inner = scope;
  inner.query = nullptr;
  inner.clause = "UPDATE";
  std::vector<Type> fields;  // of the last row
  std::vector<int> positions;
  std::set<uint32_t> whole;  // columns that have been assigned as a whole
  for (const ParsedAssignment& assignment : set) {
    ASSIGN_OR_RETURN(const int ordinal, target_.TargetOrdinal(table, assignment.column, privilege::kUpdate));
    if (ordinal < 0) {
      RETURN_IF_ERROR(BindAll(std::span(&assignment, &set.back() + 1), inner));
      return context_.Error(
          "42703",
          "column \"" + assignment.column + "\" of relation \"" + target_.TargetName(table) + "\" does not exist",
          assignment.position);
    }
    const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
    const auto earlier = std::find_if(out.begin(), out.end(),
                                      [&](const BoundAssignment& other) { return other.ordinal == uint32_t(ordinal); });
    if (earlier != out.end() && (assignment.steps.empty() || whole.contains(uint32_t(ordinal))))
      return context_.Error("42601", "multiple assignments to same column \"" + column.name + "\"");
    BoundAssignment& bound = earlier != out.end() ? *earlier : out.emplace_back();
    bound.ordinal = uint32_t(ordinal);
    target_.NeedOfTarget(privilege::kUpdate, table, assignment.column);
    if (assignment.fields > 0 && assignment.field == 0) {
      fields.clear();
      ASSIGN_OR_RETURN(ExprPtr row, AssignedRow(assignment, inner, fields));
      rows.columns.push_back({context_.NewColumn(), "row", row->type});
      rows.exprs.push_back(std::move(row));
      positions.assign(fields.size(), -1);
      const std::vector<ParsedTarget>& targets = assignment.expr->subquery->targets;
      for (size_t i = 0; i < targets.size() && targets.size() == fields.size(); ++i)
        positions[i] = targets[i].expr->position;
    }
    const ExprPtr field = assignment.fields > 0 ? FieldOf(rows.columns.back(), assignment.field, fields) : nullptr;
    if (!assignment.steps.empty()) {  // of the value so far
      // The target's columns come first in the scope.
      const ScopeColumn& old = *std::ranges::find(scope.columns, assignment.column, &ScopeColumn::name);
      if (!bound.expr) bound.expr = MakeColumn(old.id, old.type, old.name);
      const ParsedExpr of_field;
      const ExpressionBinder::AssignedPart part{column, assignment.steps, field ? of_field : *assignment.expr,
                                                assignment.position};
      ASSIGN_OR_RETURN(bound.expr, field ? expressions_.AssignBoundPart(bound.expr, part, field, inner)
                                         : expressions_.AssignPart(bound.expr, part, inner));
      continue;
    }
    whole.insert(bound.ordinal);
    if (!assignment.expr || assignment.expr->kind != ParsedExpr::Kind::kDefault)
      RETURN_IF_ERROR(rows_.CheckAssigned(column));
    if (field) {
      ASSIGN_OR_RETURN(bound.expr, coercer_.Assign(field, column, positions[assignment.field]));
      continue;
    }
    if (assignment.expr->kind == ParsedExpr::Kind::kDefault) {
      ASSIGN_OR_RETURN(bound.expr, target_.DefaultOfUpdate(table, bound.ordinal, assignment.column));
      continue;
    }
    ASSIGN_OR_RETURN(const ExprPtr expr,
                     expressions_.BindAs(*assignment.expr, inner, column.full_type(), CastContext::kAssignment));
    ASSIGN_OR_RETURN(bound.expr, coercer_.Assign(expr, column, assignment.expr->position));
  }
  return out;
}

}  // namespace orrery::sql
