// UPDATE and DELETE … WHERE CURRENT OF: the changed row is the one with the key that the cursor's row came from. The
// cursor's query gives these keys behind its columns; the statement has them as parameters behind the client's.
#include <algorithm>
#include <utility>

#include "orrery/sql/parser/cursor_words.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {
// The condition of an UPDATE or DELETE; `row`: the columns of the target, by ordinal.
StatusOr<ExprPtr> DmlBinder::ConditionOfChange(const ParsedExpr& where, const Scope& scope, const Table& table,
                                               std::span<const ColumnId> row) {
  if (!IsWord(where, kCurrentOf)) {
    ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.Bind(where, scope));
    return coercer_.CoerceBool(condition, "WHERE");
  }
  if (target_.through() || table.is_view())
    return context_.Error("0A000", "WHERE CURRENT OF on a view is not implemented");
  if (table.family) return UnsupportedError("WHERE CURRENT OF on a table with partitions or children");
  ParsedExpr comparison;
  comparison.is_stored = true;  // keys are compared with the built-in operator
  std::vector<ExprPtr> parts;
  for (const Table::KeyPart& part : table.key()) {
    const ColumnDescriptor& column = table.columns()[part.ordinal];
    auto key = New(Expr::Kind::kParameter, {column.full_type().oid}, where.position);
    key->index = uint32_t(context_.parameters().size());
    context_.parameters().push_back(key->type.oid);
    const ExprPtr stored = MakeColumn(row[part.ordinal], column.full_type(), column.name);
    const ParsedExpr* const outer = std::exchange(context_.nesting().expr, &comparison);
    const StatusOr<ExprPtr> equal = functions_.ApplyOperator("=", stored, std::move(key), where.position);
    context_.nesting().expr = outer;
    RETURN_IF_ERROR(equal.status());
    parts.push_back(*equal);
  }
  return MakeAnd(std::move(parts));
}

}  // namespace orrery::sql
