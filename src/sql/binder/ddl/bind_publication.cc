#include "sql/binder/ddl/bind_publication.h"

#include "orrery/sql/parser/parsed_replication.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/text_search.h"
#include "orrery/sql/types/version_22.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {
namespace {

constexpr DefinitionBinder::StoredKind kRowFilter{"WHERE", "publication WHERE expression"};

// A stream evaluates the filter for past changes and without a session, so it can use nothing that a user can drop.
bool UsesOnlyBuiltIns(const Expr& expr) {
  const Oid type = PlainType(expr.type.oid);
  const bool names_object = IsConstant(expr) && type != oid::kOid && IsOidType(type);
  const uint32_t collation = expr.type.collation & ~kExplicitCollation;
  if (type >= kExtensionFunctionOids || names_object || collation >= kFirstUserOid) return false;
  if (IsSearchObjectType(type))
    return IsConstant(expr) && (expr.value.is_null() || expr.value.as_int() < kUnaccentDictionary);
  for (const Function* const function : {expr.function, expr.cast ? expr.cast->function : nullptr})
    if (function != nullptr && function->oid >= kExtensionFunctionOids && !IsLaterFunction(*function)) return false;
  if (expr.op != nullptr && expr.op->oid >= kExtensionFunctionOids) return false;
  return std::ranges::all_of(expr.args, [](const ExprPtr& arg) { return !arg || UsesOnlyBuiltIns(*arg); });
}

ExprPtr WithSlotsOfRow(const ExprPtr& expr, const std::vector<ColumnId>& row) {
  if (expr->kind == Expr::Kind::kColumn)
    return MakeSlot(uint32_t(std::ranges::find(row, expr->column) - row.begin()), expr->type, expr->name);
  return MapChildren(expr, [&](const ExprPtr& child) { return WithSlotsOfRow(child, row); });
}

}  // namespace

StatusOr<std::optional<BoundDdl>> BindReplicationStep(BindContext& context, ExpressionBinder& expressions,
                                                      const ReplicationStatement& statement, SchemaSteps& steps) {
  if (steps.next++ > 0) return std::optional<BoundDdl>();
  context.mode().folds = false;
  const auto bound = std::make_shared<ReplicationStatement>(statement);
  DefinitionBinder definitions(context, expressions);
  for (ReplicationStatement::Member& member : bound->members) {
    if (!member.filter) continue;
    if (statement.action == ReplicationStatement::Action::kRemove)
      return context.Error("42601", "cannot use a WHERE clause when removing a table from a publication");
    ASSIGN_OR_RETURN(const TablePtr table, expressions.catalog().FindTable(member.table));
    ASSIGN_OR_RETURN(ExprPtr filter, definitions.RowExpression(*member.filter, table->descriptor, kRowFilter));
    ASSIGN_OR_RETURN(filter, expressions.coercer().CoerceBool(filter, "PUBLICATION WHERE"));
    if (VolatilityOf(*filter) != Volatility::kImmutable || !UsesOnlyBuiltIns(*filter)) {
      return context.Error("0A000", "invalid publication WHERE expression", member.filter->position)
          .WithDetail("A row filter must be immutable, and can use only built-in types, functions and collations.");
    }
    member.filter_sql = DefinitionBinder::StoredSql(filter);
  }
  return std::optional(BoundDdl{.command = ReplicationStatementPtr(bound)});
}

StatusOr<ExprPtr> Binder::BindRowFilter(const runtime::Context& context, const Table& table, std::string_view sql) {
  StatementBinder binder(options_, context, "", {}, 0);
  std::vector<ColumnId> row(table.columns().size());
  for (ColumnId& column : row) column = binder.context().NewColumn();
  ASSIGN_OR_RETURN(const ParsedExprPtr parsed, ParseExpression(sql));
  ASSIGN_OR_RETURN(ExprPtr filter, binder.expressions().Bind(*parsed, TableBinder::StoredScope(table, row, "WHERE")));
  ASSIGN_OR_RETURN(filter, binder.expressions().coercer().CoerceBool(filter, "PUBLICATION WHERE"));
  return WithSlotsOfRow(filter, row);
}

}  // namespace orrery::sql
