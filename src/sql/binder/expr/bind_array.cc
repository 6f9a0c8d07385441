// Arrays and rows: constructors, subscripts, op ANY/ALL (array).
#include <algorithm>

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/name_byte.h"
#include "orrery/sql/types/record.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

// ARRAY[…]. `target`: the array type it is cast to, or none.
StatusOr<ExprPtr> ExpressionBinder::ArrayExpr(const P& expr, const Scope& scope, Type target) {
  const Oid wanted = ElementTypeOf(target.oid);
  if (expr.args.empty()) {
    if (wanted == oid::kInvalid)
      return Error("42P18", "cannot determine type of empty array", expr.position)
          .WithHint("Explicitly cast to the desired type, for example ARRAY[]::integer[].");
    return MakeConstant({target.oid}, Array::OfList(wanted, {}).Pack());
  }
  auto out = New(Expr::Kind::kFunction, target, expr.position);
  out->function = &ArrayConstructor();
  const bool nested = std::any_of(expr.args.begin(), expr.args.end(),
                                  [](const ParsedExprPtr& arg) { return arg->kind == P::Kind::kArray; });
  for (const ParsedExprPtr& arg : expr.args) {
    ExprPtr bound;
    if (arg->kind == P::Kind::kArray) {
      ASSIGN_OR_RETURN(bound, ArrayExpr(*arg, scope, target));
    } else {
      ASSIGN_OR_RETURN(bound, BindAs(*arg, scope, {wanted, -1}, CastContext::kExplicit));
    }
    if (wanted != oid::kInvalid) {
      const bool is_array = nested || ElementTypeOf(bound->type.oid) != oid::kInvalid;
      ASSIGN_OR_RETURN(bound, Coerce(bound, is_array ? target : Type{wanted, target.typmod}, CastContext::kExplicit));
    }
    out->args.push_back(std::move(bound));
  }
  if (wanted == oid::kInvalid) {
    ASSIGN_OR_RETURN(const Oid common, CommonTypeOf(out->args, "ARRAY"));
    for (ExprPtr& arg : out->args) {
      ASSIGN_OR_RETURN(arg, Coerce(arg, {common}, CastContext::kImplicit));
    }
    std::vector<Type> types;
    for (const ExprPtr& arg : out->args) types.push_back(arg->type);
    out->type = {ElementTypeOf(common) != oid::kInvalid ? common : ArrayTypeOf(common), CommonTypmod(types)};
    if (out->type.oid == oid::kInvalid)
      return Error("42704", "could not find array type for data type " + std::string(TypeName(common)), expr.position);
  }
  return Fold(std::move(out));
}

StatusOr<ExprPtr> ExpressionBinder::ArrayIndex(const P& subscript, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr bound, Bind(subscript, scope));
  if (bound->type.oid != oid::kUnknown &&
      !CanCast(options_.functions, bound->type.oid, oid::kInt4, CastContext::kAssignment))
    return Error("42804", "array subscript must have type integer", bound->position);
  return Coerce(bound, {oid::kInt4}, CastContext::kAssignment);
}

StatusOr<ExprPtr> ExpressionBinder::SubscriptExpr(const P& expr, const Scope& scope) {
  ASSIGN_OR_RETURN(const ExprPtr array, Bind(*expr.args[0], scope));
  if (array->type.oid == oid::kJsonb) return JsonSubscriptExpr(expr, array, scope);
  if (array->type.oid == oid::kName && expr.args.size() == 2 && !expr.slice) {
    auto byte = New(Expr::Kind::kFunction, {oid::kChar}, expr.position);
    byte->function = &NameByte();
    ASSIGN_OR_RETURN(const ExprPtr at, Bind(*expr.args[1], scope));
    ASSIGN_OR_RETURN(ExprPtr position, Coerce(at, {oid::kInt4}, CastContext::kAssignment));
    byte->args = {array, std::move(position)};
    return Fold(std::move(byte));
  }
  const Oid element = ElementTypeOf(array->type.oid);
  if (element == oid::kInvalid)
    return Error(
        "42804",
        "cannot subscript type " + std::string(TypeName(array->type.oid)) + " because it does not support subscripting",
        array->position);
  const size_t given = (expr.args.size() - 1) / (expr.slice ? 2 : 1);
  if (given > Array::kDimensionsMax) return TooManyDimensions(given);
  auto out = New(Expr::Kind::kFunction, expr.slice ? array->type : Type{element, array->type.typmod}, expr.position);
  out->function = expr.slice ? &ArraySlice() : &ArraySubscript();
  out->args.push_back(array);
  for (size_t i = 1; i < expr.args.size(); ++i) {
    ExprPtr bound;
    if (expr.args[i]) {
      ASSIGN_OR_RETURN(bound, ArrayIndex(*expr.args[i], scope));
    } else {
      const ExprPtr dimension = MakeConstant({oid::kInt4}, Datum::Int(int64_t((i + 1) / 2)));
      ASSIGN_OR_RETURN(bound,
                       CallFunction(i % 2 == 1 ? "array_lower" : "array_upper", {array, dimension}, expr.position));
      // An empty array has no bounds, and its slices are empty.
      auto known = New(Expr::Kind::kCoalesce, {oid::kInt4}, expr.position);
      known->args = {std::move(bound), MakeConstant({oid::kInt4}, Datum::Int(1))};
      bound = Fold(std::move(known));
    }
    out->args.push_back(std::move(bound));
  }
  return Fold(std::move(out));
}

// ROW(a, t.*), also where only parentheses stand.
StatusOr<ExprPtr> ExpressionBinder::RowExpr(const P& expr, const Scope& scope) {
  auto out = New(Expr::Kind::kFunction, {oid::kRecord}, expr.position);
  out->function = &RecordConstructor();
  ASSIGN_OR_RETURN(out->args, Fields(expr.args, scope));  // a literal stays of no type, as long as nobody asks
  return Fold(std::move(out));
}

StatusOr<std::vector<ExprPtr>> ExpressionBinder::Fields(const std::vector<ParsedExprPtr>& fields, const Scope& scope) {
  std::vector<ExprPtr> out;
  for (const ParsedExprPtr& field : fields) {
    if (field->kind != P::Kind::kStar) {
      ASSIGN_OR_RETURN(ExprPtr bound, Bind(*field, scope));
      out.push_back(std::move(bound));
      continue;
    }
    if (!field->args.empty()) {  // (c).*
      ASSIGN_OR_RETURN(const std::vector<ExprPtr> parts, FieldsOfValue(*field->args[0], scope));
      out.insert(out.end(), parts.begin(), parts.end());
      continue;
    }
    const std::string table = field->names.empty() ? "" : field->names.back();
    const Scope* of = table.empty() ? &scope : nullptr;
    for (const Scope* level = &scope; level && !of; level = level->parent)
      for (const ScopeTable& candidate : level->tables) {
        if (candidate.alias != table || candidate.access == Reach::kHidden) continue;
        if (candidate.access == Reach::kBadLateral) return BadLateral(table, field->position);
        of = level;
      }
    if (!of) return MissingTable(table, scope, field->position);
    const ExprPtr row = RowOf(table, *of, field->position);
    out.insert(out.end(), row->args.begin(), row->args.end());
  }
  return out;
}

// All columns of a table of this level (of all tables for "") as a row.
ExprPtr ExpressionBinder::RowOf(std::string_view table, const Scope& level, int position) {
  auto out = New(Expr::Kind::kFunction, {oid::kRecord}, position);
  out->function = &RecordConstructor();
  std::vector<std::string> names;
  for (const ScopeColumn& column : level.columns) {
    if (column.access != Reach::kOpen || (table.empty() ? column.merged : column.table != table)) continue;
    const std::string name = column.table.empty() ? column.name : column.table + "." + column.name;
    required_.Need(column.mention, privilege::kSelect, column.number);
    out->args.push_back(BeginningAt(column.value ? column.value : MakeColumn(column.id, column.type, name), position));
    names.push_back(column.name);
  }
  out->value = PackFieldNames(names);
  return out;
}

// What is NULL where an outer join has found no row of the table. `columns`: all that the table has.
ExprPtr ExpressionBinder::PresenceOf(const ScopeTable& table, const std::vector<ExprPtr>& columns, int position) {
  if (table.present.id != 0) {
    return MakeColumn(table.present.id, table.present.type, table.alias + "." + table.present.name);
  }
  std::vector<ExprPtr> nulls;  // any column that is not NULL will do
  for (const ExprPtr& column : columns) {
    auto test = New(Expr::Kind::kIsNull, {oid::kBool}, position);
    test->args.push_back(column);
    nulls.push_back(std::move(test));
  }
  auto some = New(Expr::Kind::kNullIf, {oid::kBool}, position);
  some->function = options_.functions.ExactOperator("=", oid::kBool, oid::kBool)->function;
  const ExprPtr none = nulls.empty() ? MakeConstant({oid::kBool}, Datum::Bool(false)) : MakeAnd(std::move(nulls));
  some->args = {none, MakeConstant({oid::kBool}, Datum::Bool(true)), none};
  return some;
}

StatusOr<ExprPtr> ExpressionBinder::StoredWholeRow(const P& expr, const Scope& scope) {
  const std::string& alias = expr.names.back();
  for (const Scope* level = &scope; level; level = level->parent) {
    for (const ScopeTable& table : level->tables) {
      if (table.alias != alias || table.access != Reach::kOpen) continue;
      Scope fields;
      for (const ScopeColumn& column : level->columns) {
        const size_t next = 2 * fields.columns.size();
        if (column.table != alias || column.access != Reach::kOpen) continue;
        if (next < expr.arg_names.size() && column.name == expr.arg_names[next])
          fields.columns.emplace_back(column).name = expr.arg_names[next + 1];
      }
      return WholeRowOf(table, fields, expr.position);
    }
  }
  return MissingTable(alias, scope, expr.position);
}

// A reference to a whole row: NULL where an outer join found none, which is not a row of NULLs. A join has no row of its
// own: its name means the columns.
ExprPtr ExpressionBinder::WholeRowOf(const ScopeTable& table, const Scope& level, int position) {
  const ExprPtr row = RowOf(table.alias, level, position);
  if (table.is_value && row->args.size() == 1) return row->args[0];
  auto out = std::make_shared<Expr>(*row);
  if (!table.is_join) out->name = table.alias + ".*";
  if (!table.nullable) return out;
  out->function = &WholeRow();
  out->args.insert(out->args.begin(), PresenceOf(table, row->args, position));
  return out;
}

// x op ANY (array). A list that is written out, or a constant array, becomes IN or a chain of tests, which find keys.
StatusOr<ExprPtr> ExpressionBinder::AnyArray(const P& expr, const Scope& scope) {
  const bool all = expr.subquery_kind == P::SubqueryKind::kAll;
  const std::string& name = expr.names.back();
  ASSIGN_OR_RETURN(ExprPtr left, Bind(*expr.args[0], scope));
  ASSIGN_OR_RETURN(ExprPtr right, Bind(*expr.args[1], scope));
  Oid element = oid::kUnknown;
  if (right->type.oid != oid::kUnknown) element = ElementTypeOf(right->type.oid);
  if (element == oid::kInvalid) return Error("42809", "op ANY/ALL (array) requires array on right side", expr.position);
  auto resolved = ResolveOperator(options_.functions, name, left->type.oid, element);
  if (!resolved.ok()) return At(resolved.status(), expr.position);
  if (resolved->result != oid::kBool)
    return Error("42809", "op ANY/ALL (array) requires operator to yield boolean", expr.position);
  ASSIGN_OR_RETURN(left, Coerce(left, {resolved->left}, CastContext::kImplicit));
  if (ArrayTypeOf(resolved->right) == oid::kInvalid)
    return Error("42704", "could not find array type for data type " + std::string(TypeName(resolved->right)),
                 expr.position);
  ASSIGN_OR_RETURN(right, Coerce(right, {ArrayTypeOf(resolved->right)}, CastContext::kImplicit));
  std::vector<ExprPtr> list;
  if (right->kind == Expr::Kind::kFunction && right->function == &ArrayConstructor()) {
    list = right->args;
  } else if (IsConstant(*right) && !right->value.is_null()) {
    for (const Datum& value : Array::Unpack(right->value).elements)
      list.push_back(MakeConstant({resolved->right}, value));
  }
  const bool in = resolved->left == resolved->right && (all ? name == "<>" : name == "=");
  const bool elements_only =
      std::all_of(list.begin(), list.end(), [&](const ExprPtr& e) { return e->type.oid == resolved->right; });
  if (in && !list.empty() && list.size() <= kListMax && elements_only) {
    auto out = New(Expr::Kind::kIn, {oid::kBool}, expr.position);
    out->negated = all;
    const sql::Operator* equal = options_.functions.ExactOperator("=", resolved->op->left, resolved->op->right);
    if (equal) {
      out->function = equal->function;
      out->args = {left};
      out->args.insert(out->args.end(), list.begin(), list.end());
      return Fold(std::move(out));
    }
  }
  auto out = New(Expr::Kind::kAnyArray, {oid::kBool}, expr.position);
  out->negated = all;
  out->op = resolved->op;
  out->function = resolved->op->function;
  out->args = {std::move(left), std::move(right)};
  return Fold(std::move(out));
}

}  // namespace orrery::sql
