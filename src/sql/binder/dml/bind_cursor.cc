// UPDATE and DELETE … WHERE CURRENT OF: the changed row is the one with the key that the cursor's row came from. The
// cursor's query gives these keys behind its columns; the statement has them as parameters behind the client's.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/table_family.h"
#include "orrery/sql/parser/cursor_words.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/dml/dml_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/expr/type_coercer.h"

namespace orrery::sql {
namespace {

bool IdentifiesInAllMembers(const TableFamily& family, uint32_t ordinal) {
  return ordinal == family.tableoid || std::ranges::all_of(family.members, [&](const TableFamily::Member& member) {
           const auto is_it = [&](const Table::KeyPart& part) { return member.ordinals[part.ordinal] == ordinal; };
           return std::ranges::any_of(member.table->key(), is_it);
         });
}

}  // namespace

// The condition of an UPDATE or DELETE; `row`: the columns of the target, by ordinal.
StatusOr<ExprPtr> DmlBinder::ConditionOfChange(const ParsedExpr& where, const Scope& scope, const Table& table,
                                               std::span<const ColumnId> row) {
  if (!IsWord(where, kCurrentOf)) {
    ASSIGN_OR_RETURN(const ExprPtr condition, expressions_.Bind(where, scope));
    return coercer_.CoerceBool(condition, "WHERE");
  }
  if (target_.through() || table.is_view())
    return context_.Error("0A000", "WHERE CURRENT OF on a view is not implemented");
  ParsedExpr comparison;
  comparison.is_stored = true;  // keys are compared with the built-in operator
  std::vector<ExprPtr> parts;
  for (const uint32_t ordinal : IdentityOf(table)) {
    const ColumnDescriptor& column = table.columns()[ordinal];
    auto key = New(Expr::Kind::kParameter, {column.full_type().oid}, where.position);
    key->index = uint32_t(context_.parameters().size());
    context_.parameters().push_back(key->type.oid);
    const ExprPtr stored = MakeColumn(row[ordinal], column.full_type(), column.name);
    const ParsedExpr* const outer = std::exchange(context_.nesting().expr, &comparison);
    const StatusOr<ExprPtr> equal = functions_.ApplyOperator("=", stored, key, where.position);
    context_.nesting().expr = outer;
    RETURN_IF_ERROR(equal.status());
    parts.push_back(*equal);
    if (!table.family || IdentifiesInAllMembers(*table.family, ordinal)) continue;
    auto is_unused = New(Expr::Kind::kIsNull, {oid::kBool}, where.position);
    is_unused->args = {key};
    auto either = New(Expr::Kind::kOr, {oid::kBool}, where.position);
    either->args = {is_unused, *equal};
    parts.back() = either;
  }
  return MakeAnd(std::move(parts));
}

}  // namespace orrery::sql
