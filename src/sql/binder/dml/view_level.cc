#include "sql/binder/dml/view_level.h"

#include <algorithm>
#include <utility>

#include "orrery/base/ignore_error.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/query/table_binder.h"

namespace orrery::sql {

ViewLevel::ViewLevel(BindContext& context, ExpressionBinder& expressions, TableBinder& tables,
                     const ChangedView::Level& level)
    : context_(context),
      expressions_(expressions),
      tables_(tables),
      level_(level),
      in_view_(context_.required(), level.owner),
      ctes_(std::exchange(context_.nesting().ctes, nullptr)),
      hidden_ctes_(std::exchange(context_.nesting().hidden_ctes, {})),
      places_(std::exchange(context_.mode().places, false)) {
  context_.nesting().views.push_back(level.view->id());
}

ViewLevel::~ViewLevel() {
  context_.nesting().views.pop_back();
  context_.mode().places = places_;
  context_.nesting().hidden_ctes = std::move(hidden_ctes_);
  context_.nesting().ctes = ctes_;
}

size_t ViewLevel::width() const { return std::min(level_.query->targets.size(), level_.view->columns().size()); }

void ViewLevel::NameAsInQuery(Scope& row, uint32_t mention) const {
  const ParsedAlias& alias = level_.query->from[0]->alias;
  if (level_.base->is_view()) row.tables.assign(1, {});  // only a table has system columns
  row.tables[0].alias = alias.name;
  row.clause = "SELECT";
  for (size_t i = 0; i < row.columns.size(); ++i) {
    row.columns[i].table = alias.name;
    row.columns[i].mention = mention;
    if (i < alias.columns.size()) row.columns[i].name = alias.columns[i];
  }
}

Scope ViewLevel::BaseRow(uint32_t mention) const {
  std::vector<ColumnId> ids;
  for (size_t i = 0; i < level_.base->columns().size(); ++i) ids.push_back(context_.NewColumn());
  Scope row = tables_.RowScope(level_.base, level_.base->name(), ids);
  NameAsInQuery(row, mention);
  row.tables[0].version = context_.NewColumn();
  return row;
}

Status ViewLevel::Describe(ChangedView::Level& out) const {
  const Requirements::Unused unused(context_.required());
  const uint32_t probe = context_.required().Probe(*level_.base);
  const Scope row = BaseRow(probe);
  for (size_t i = 0; i < width(); ++i) {
    ASSIGN_OR_RETURN(const ExprPtr expr, expressions_.Bind(*level_.query->targets[i].expr, row));
    const auto found = std::ranges::find(row.columns, expr->column, &ScopeColumn::id);
    const bool is_plain = expr->kind == Expr::Kind::kColumn && found != row.columns.end();
    out.in_base.push_back(is_plain ? level_.base->OrdinalOfId(found->number) : -1);
  }
  if (level_.query->where) RETURN_IF_ERROR(expressions_.Bind(*level_.query->where, row).status());
  // An item that does not bind here names an output column, which has been counted.
  for (const ParsedSortItem& item : level_.query->order_by)
    IgnoreError(expressions_.Bind(*item.expr, row), "only the columns that it reads are wanted");
  out.read = context_.required().ColumnsRead(probe);
  return OkStatus();
}

StatusOr<ExprPtr> ViewLevel::Apply(Scope& row) const {
  const Requirements::Unused unused(context_.required());
  NameAsInQuery(row, 0);
  Scope shown;
  for (size_t i = 0; i < width(); ++i) {
    const ColumnDescriptor& column = level_.view->columns()[i];
    ASSIGN_OR_RETURN(const ExprPtr bound, expressions_.Bind(*level_.query->targets[i].expr, row));
    ASSIGN_OR_RETURN(const ExprPtr expr, expressions_.coercer().KnownType(bound));
    const bool is_plain = expr->kind == Expr::Kind::kColumn;
    shown.columns.push_back({.name = column.name,
                             .id = is_plain ? expr->column : context_.NewColumn(),
                             .type = expr->type,
                             .table_oid = uint32_t(level_.view->id().value()),
                             .number = uint16_t(column.id),
                             .value = is_plain ? nullptr : expr});
  }
  ExprPtr condition;
  if (level_.query->where) {
    ASSIGN_OR_RETURN(const ExprPtr where, expressions_.Bind(*level_.query->where, row));
    ASSIGN_OR_RETURN(condition, expressions_.coercer().CoerceBool(where, "WHERE"));
  }
  row = std::move(shown);
  return condition;
}

StatusOr<std::vector<uint32_t>> ViewLevel::Require(std::span<const uint32_t> columns, bool with_condition) const {
  const uint32_t probe = context_.required().Probe(*level_.base);
  const Scope row = BaseRow(probe);
  for (size_t i = 0; i < width(); ++i) {
    if (std::ranges::find(columns, level_.view->columns()[i].id) == columns.end()) continue;
    RETURN_IF_ERROR(expressions_.Bind(*level_.query->targets[i].expr, row).status());
  }
  if (with_condition && level_.query->where) RETURN_IF_ERROR(expressions_.Bind(*level_.query->where, row).status());
  return context_.required().ColumnsRead(probe);
}

}  // namespace orrery::sql
