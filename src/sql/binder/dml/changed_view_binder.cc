#include "sql/binder/dml/changed_view_binder.h"

#include <algorithm>
#include <utility>

namespace orrery::sql {

StatementBinder::ViewLevel::ViewLevel(StatementBinder& binder, const ChangedView::Level& level)
    : binder_(binder),
      level_(level),
      in_view_(binder.required_, level.owner),
      ctes_(std::exchange(binder.ctes_, nullptr)),
      hidden_ctes_(std::exchange(binder.hidden_ctes_, {})),
      places_(std::exchange(binder.places_, false)) {
  binder_.views_.push_back(level.view->id());
}

StatementBinder::ViewLevel::~ViewLevel() {
  binder_.views_.pop_back();
  binder_.places_ = places_;
  binder_.hidden_ctes_ = std::move(hidden_ctes_);
  binder_.ctes_ = ctes_;
}

size_t StatementBinder::ViewLevel::width() const {
  return std::min(level_.query->targets.size(), level_.view->columns().size());
}

void StatementBinder::ViewLevel::NameAsInQuery(Scope& row, uint32_t mention) const {
  const ParsedAlias& alias = level_.query->from[0]->alias;
  row.tables.assign(1, {.alias = alias.name});
  row.clause = "SELECT";
  for (size_t i = 0; i < row.columns.size(); ++i) {
    row.columns[i].table = alias.name;
    row.columns[i].mention = mention;
    if (i < alias.columns.size()) row.columns[i].name = alias.columns[i];
  }
}

Scope StatementBinder::ViewLevel::BaseRow(uint32_t mention) const {
  std::vector<ColumnId> ids;
  for (size_t i = 0; i < level_.base->columns().size(); ++i) ids.push_back(binder_.NewColumn());
  Scope row = binder_.RowScope(level_.base, level_.base->name(), ids);
  NameAsInQuery(row, mention);
  return row;
}

Status StatementBinder::ViewLevel::Describe(ChangedView::Level& out) const {
  const Requirements::Unused unused(binder_.required_);
  const uint32_t probe = binder_.required_.Probe(*level_.base);
  const Scope row = BaseRow(probe);
  for (size_t i = 0; i < width(); ++i) {
    ASSIGN_OR_RETURN(const ExprPtr expr, binder_.Bind(*level_.query->targets[i].expr, row));
    const auto found = std::ranges::find(row.columns, expr->column, &ScopeColumn::id);
    const bool is_plain = expr->kind == Expr::Kind::kColumn && found != row.columns.end();
    out.in_base.push_back(is_plain ? level_.base->OrdinalOfId(found->number) : -1);
  }
  if (level_.query->where) RETURN_IF_ERROR(binder_.Bind(*level_.query->where, row).status());
  // An item that does not bind here names an output column, which has been counted.
  for (const ParsedSortItem& item : level_.query->order_by) (void)binder_.Bind(*item.expr, row).ok();
  out.read = binder_.required_.ColumnsRead(probe);
  return OkStatus();
}

StatusOr<ExprPtr> StatementBinder::ViewLevel::Apply(Scope& row) const {
  const Requirements::Unused unused(binder_.required_);
  NameAsInQuery(row, 0);
  Scope shown;
  for (size_t i = 0; i < width(); ++i) {
    const ColumnDescriptor& column = level_.view->columns()[i];
    ASSIGN_OR_RETURN(const ExprPtr bound, binder_.Bind(*level_.query->targets[i].expr, row));
    ASSIGN_OR_RETURN(const ExprPtr expr, binder_.KnownType(bound));
    const bool is_plain = expr->kind == Expr::Kind::kColumn;
    shown.columns.push_back({.name = column.name,
                             .id = is_plain ? expr->column : binder_.NewColumn(),
                             .type = expr->type,
                             .table_oid = uint32_t(level_.view->id().value()),
                             .number = uint16_t(column.id),
                             .value = is_plain ? nullptr : expr});
  }
  ExprPtr condition;
  if (level_.query->where) {
    ASSIGN_OR_RETURN(const ExprPtr where, binder_.Bind(*level_.query->where, row));
    ASSIGN_OR_RETURN(condition, binder_.CoerceBool(where, "WHERE"));
  }
  row = std::move(shown);
  return condition;
}

StatusOr<std::vector<uint32_t>> StatementBinder::ViewLevel::Require(std::span<const uint32_t> columns,
                                                                    bool with_condition) const {
  const uint32_t probe = binder_.required_.Probe(*level_.base);
  const Scope row = BaseRow(probe);
  for (size_t i = 0; i < width(); ++i) {
    if (std::ranges::find(columns, level_.view->columns()[i].id) == columns.end()) continue;
    RETURN_IF_ERROR(binder_.Bind(*level_.query->targets[i].expr, row).status());
  }
  if (with_condition && level_.query->where) RETURN_IF_ERROR(binder_.Bind(*level_.query->where, row).status());
  return binder_.required_.ColumnsRead(probe);
}

}  // namespace orrery::sql
