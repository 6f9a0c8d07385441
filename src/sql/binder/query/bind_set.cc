// UNION, INTERSECT, EXCEPT and VALUES; changing the types of a query's columns.
#include "orrery/base/stack_limit.h"
#include "orrery/sql/types/collation.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/collation_resolver.h"
#include "sql/binder/expr/column_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/type_coercer.h"
#include "sql/binder/query/query_binder.h"
#include "sql/binder/query/select_block.h"
#include "sql/binder/query/set_terms.h"

namespace orrery::sql {

namespace {
std::string_view NameOf(SetOperation operation) {
  switch (operation) {
    case SetOperation::kUnion: return "UNION";
    case SetOperation::kIntersect: return "INTERSECT";
    default: return "EXCEPT";
  }
}
}  // namespace

// A chain of set operations leans to the left; it is followed without recursion.
StatusOr<Output> QueryBinder::SetOperation(const ParsedSelect& select, const Scope* parent) {
  std::vector<const ParsedSelect*> chain = {&select};
  while (true) {
    const ParsedSelect& left = *chain.back()->left;
    const bool plain =
        left.ctes.empty() && left.order_by.empty() && !left.limit && !left.offset && left.locking.empty();
    if (left.set_operation == SetOperation::kNone || !plain) break;
    chain.push_back(&left);
  }
  ASSIGN_OR_RETURN(Output output, Select(*chain.back()->left, parent, Unknowns::kKeep));
  for (; !chain.empty(); chain.pop_back()) {
    ASSIGN_OR_RETURN(output, SetOperationWith(std::move(output), *chain.back(), parent));
  }
  RETURN_IF_ERROR(OrderOutput(select, output));
  Scope scope;
  scope.parent = parent;
  RETURN_IF_ERROR(Limit(select, scope, output));
  return output;
}

// The operation of `select` alone, whose left side is bound.
StatusOr<Output> QueryBinder::SetOperationWith(Output left, const ParsedSelect& select, const Scope* parent) {
  RETURN_IF_ERROR(CheckStackDepth());
  if (context_.HasTooManyColumns()) return context_.Error("54001", "statement too complex");
  const std::string name(NameOf(select.set_operation));
  const ParsedSelect* const parts[] = {&select, select.left.get(), select.right.get()};
  for (const ParsedSelect* part : parts) RETURN_IF_ERROR(LocksNotAllowed(part->locking, "UNION/INTERSECT/EXCEPT"));
  ASSIGN_OR_RETURN(Output right, Select(*select.right, parent, Unknowns::kKeep));
  if (left.result.size() != right.result.size())
    return context_.Error("42601", "each " + name + " query must have the same number of columns",
                          FirstPosition(right));
  std::vector<Type> types;
  std::vector<int> positions;
  for (size_t i = 0; i < left.result.size(); ++i) {
    const Oid both[] = {left.result[i].type.oid, right.result[i].type.oid};
    auto common = CommonType(context_.options().functions, both, name);
    if (!common.ok()) return context_.At(common.status(), right.PositionOf(i));
    RETURN_IF_ERROR(coercer_.CheckConverts(both[0], *common, name, left.PositionOf(i)));
    RETURN_IF_ERROR(coercer_.CheckConverts(both[1], *common, name, right.PositionOf(i)));
    positions.push_back(*common == both[1] && *common != both[0] ? right.PositionOf(i) : left.PositionOf(i));
    const Type pair[] = {left.result[i].type, right.result[i].type};
    types.push_back({*common, CommonTypmod(pair)});
    ASSIGN_OR_RETURN(types.back().collation, collations_.CommonCollation(pair, select.set_all, right.PositionOf(i)));
    if (!select.set_all)
      RETURN_IF_ERROR(coercer_.CheckCompares(*common, TypeCoercer::Needs::kEquality, positions.back()));
  }
  RETURN_IF_ERROR(coercer_.CoerceOutput(left, types, CastContext::kImplicit, name));
  RETURN_IF_ERROR(coercer_.CoerceOutput(right, types, CastContext::kImplicit, name));
  Output output;
  output.positions = std::move(positions);
  output.root = std::make_shared<Relation>();
  output.root->kind = Relation::Kind::kSetOp;
  output.root->set_operation = select.set_operation;
  output.root->set_all = select.set_all;
  for (size_t i = 0; i < types.size(); ++i) {
    output.root->columns.push_back({context_.NewColumn(), left.result[i].name, types[i]});
    output.result.push_back({left.result[i].name, types[i], 0, 0});
  }
  for (const Output* const side : {&left, &right}) columns_.NoteRowColumns(*side->root, output.root->columns);
  // A UNION takes the sides of one on its left, unless that keeps fewer rows.
  const bool joins = left.root->kind == Relation::Kind::kSetOp && select.set_operation == SetOperation::kUnion &&
                     left.root->set_operation == SetOperation::kUnion && (left.root->set_all || !select.set_all);
  if (!joins) {
    output.root->inputs = {std::move(left.root)};
  } else if (left.root.use_count() == 1) {
    output.root->inputs = std::move(left.root->inputs);
  } else {
    output.root->inputs = left.root->inputs;
  }
  output.root->inputs.push_back(std::move(right.root));
  return output;
}

StatusOr<Output> QueryBinder::Values(const ParsedSelect& select, const Scope* parent) {
  if (!select.locking.empty()) return LocksOnValues(select.locking);
  Scope scope;
  scope.parent = parent;
  scope.Enter("VALUES");
  Output output;
  output.root = std::make_shared<Relation>();
  for (const auto& parsed_row : select.values) {
    ASSIGN_OR_RETURN(std::vector<ExprPtr> row, expressions_.Fields(parsed_row, scope));
    if (!output.root->rows.empty() && row.size() != output.root->rows[0].size())
      return context_.Error("42601", "VALUES lists must all be the same length",
                            parsed_row.empty() ? -1 : parsed_row[0]->position);
    output.root->rows.push_back(std::move(row));
  }
  std::vector<std::vector<ExprPtr>>& rows = output.root->rows;
  for (size_t i = 0; i < rows[0].size(); ++i) {
    std::vector<ExprPtr> column;
    for (const auto& row : rows) column.push_back(row[i]);
    ASSIGN_OR_RETURN(const Oid common, coercer_.CommonTypeOf(column, "VALUES"));
    std::vector<Type> types;
    for (auto& row : rows) {
      ASSIGN_OR_RETURN(row[i], coercer_.Coerce(row[i], {common}, CastContext::kImplicit));
      types.push_back(row[i]->type);
    }
    const Type type{common, CommonTypmod(types), collations_.MergedCollation(column) & ~kExplicitCollation};
    const std::string name = "column" + std::to_string(i + 1);
    output.root->columns.push_back({context_.NewColumn(), name, type});
    output.result.push_back({name, type, 0, 0});
  }
  RETURN_IF_ERROR(OrderOutput(select, output));
  RETURN_IF_ERROR(Limit(select, scope, output));
  return output;
}

// ORDER BY of a set operation or VALUES: output columns by number or name only.
Status QueryBinder::OrderOutput(const ParsedSelect& select, Output& output) {
  if (select.order_by.empty()) return OkStatus();
  Block block(select);
  for (const RelationColumn& column : output.root->columns)
    block.targets.push_back({.expr = MakeColumn(column.id, column.type, column.name), .name = column.name});
  block.visible = block.targets.size();
  auto sort = std::make_shared<Relation>();
  sort->kind = Relation::Kind::kSort;
  sort->columns = output.root->columns;
  for (const ParsedSortItem& item : select.order_by) {
    ASSIGN_OR_RETURN(const int index, block.Find(context_, *item.expr, "ORDER BY"));
    if (index < 0 && item.expr->kind == ParsedExpr::Kind::kColumn && item.expr->names.size() > 1)
      return context_.Error(
          "42P01", "missing FROM-clause entry for table \"" + item.expr->names[item.expr->names.size() - 2] + "\"",
          item.expr->position);
    if (index < 0 && item.expr->kind == ParsedExpr::Kind::kColumn)
      return context_.Error("42703", "column \"" + item.expr->names.back() + "\" does not exist", item.expr->position);
    if (index < 0)
      return context_.Error("0A000", "invalid UNION/INTERSECT/EXCEPT ORDER BY clause", item.expr->position)
          .WithDetail("Only result column names can be used, not expressions or functions.")
          .WithHint("Add the expression/function to every SELECT, or move the UNION into a FROM clause.");
    ASSIGN_OR_RETURN(ExprPtr key, collations_.Ordered(block.targets[size_t(index)].expr));
    sort->sort_keys.push_back({std::move(key), DirectionOf(item), NullsOf(item)});
  }
  sort->inputs = {std::move(output.root)};
  output.root = std::move(sort);
  return OkStatus();
}

}  // namespace orrery::sql
