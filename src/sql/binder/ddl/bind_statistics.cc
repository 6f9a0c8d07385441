#include "sql/binder/ddl/bind_statistics.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "orrery/sql/parser/parsed_statistics.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/ddl/definition_binder.h"
#include "sql/binder/expr/expression_binder.h"

namespace orrery::sql {
namespace {

constexpr size_t kStatisticsColumnsMax = 8;

StatusOr<std::string> BindStatisticsKinds(BindContext& context, const std::vector<std::string>& written,
                                          const StatisticsObject& object) {
  if (object.columns.size() + object.expressions.size() == 1) {
    if (object.expressions.empty()) return context.Error("42P17", "extended statistics require at least 2 columns");
    if (written.empty()) return std::string("e");
    return context.Error("0A000",
                         "when building statistics on a single expression, statistics kinds may not be specified");
  }
  for (const std::string& kind : written) {
    if (std::ranges::none_of(kStatisticsKinds, [&](const auto& known) { return known.second == kind; }))
      return context.Error("42601", "unrecognized statistics kind \"" + kind + "\"");
  }
  std::string kinds;
  for (const auto& [letter, name] : kStatisticsKinds)
    if (written.empty() || std::ranges::count(written, name) > 0) kinds += letter;
  return object.expressions.empty() ? kinds : kinds + 'e';
}

StatusOr<StatisticsObject> BindStatisticsObject(BindContext& context, ExpressionBinder& expressions,
                                                const StatisticsStatement& create, const Table& table) {
  if (create.columns.size() + create.expressions.size() > kStatisticsColumnsMax)
    return context.Error("54011", "cannot have more than 8 columns in statistics");
  StatisticsObject object;
  std::vector<std::string> columns = create.columns;
  DefinitionBinder definitions(context, expressions);
  for (const ParsedExprPtr& parsed : create.expressions) {
    constexpr DefinitionBinder::StoredKind kKind{"statistics expressions", "statistics expression"};
    ASSIGN_OR_RETURN(ExprPtr expr, definitions.RowExpression(*parsed, table.descriptor, kKind));
    ASSIGN_OR_RETURN(expr, expressions.coercer().KnownType(expr));
    if (expr->kind == Expr::Kind::kColumn && parsed->kind == ParsedExpr::Kind::kColumn) {
      columns.push_back(parsed->names.back());
      continue;
    }
    object.expressions.push_back(DefinitionBinder::StoredSql(expr));
    if (std::ranges::count(object.expressions, object.expressions.back()) > 1)
      return context.Error("42701", "duplicate expression in statistics definition");
  }
  for (const std::string& name : columns) {
    const int ordinal = table.FindColumn(name);
    if (ordinal < 0) return context.Error("42703", "column \"" + name + "\" does not exist");
    if (std::ranges::count(columns, name) > 1)
      return context.Error("42701", "duplicate column name in statistics definition");
    const ColumnDescriptor& column = table.columns()[size_t(ordinal)];
    if (!IsIndexedType(column.type))
      return UnsupportedError("statistics on type " + std::string(TypeName(column.type)));
    if (!IsKeyType(column.type)) context.NeedVersion26();
    object.columns.push_back(column.id);
  }
  std::ranges::sort(object.columns);
  ASSIGN_OR_RETURN(object.kinds, BindStatisticsKinds(context, create.kinds, object));
  return object;
}

}  // namespace

StatusOr<std::optional<BoundDdl>> BindStatisticsStep(BindContext& context, ExpressionBinder& expressions,
                                                     const StatisticsStatementPtr& statement, SchemaSteps& steps) {
  if (steps.next++ > 0) return std::optional<BoundDdl>();
  StatisticsCommand command{statement};
  if (statement->action == StatisticsStatement::Action::kCreate) {
    context.mode().folds = false;
    const ParsedTableName& name = statement->table;
    ASSIGN_OR_RETURN(const TableUse use,
                     context.options().catalog.FindTableForChange(context.runtime_context(), name.schema, name.name));
    if (!use.table) return expressions.catalog().NoTableToChange(name);
    if (use.table->is_view() || use.table->virtual_table)
      return context.Error("42809", "cannot define statistics for relation \"" + name.name + "\"");
    ASSIGN_OR_RETURN(command.created, BindStatisticsObject(context, expressions, *statement, *use.table));
  }
  return std::optional(BoundDdl{.command = std::move(command)});
}

}  // namespace orrery::sql
