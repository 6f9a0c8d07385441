// Changes of rows through views, where PostgreSQL takes them: one table, plain columns (rewriteTargetView).
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "sql/binder/changed_view.h"
#include "sql/binder/statement_binder.h"

namespace orrery::sql {

namespace {

struct ChangeWords {
  std::string_view cannot, enabling, event;
};
ChangeWords WordsOf(Privileges needed) {
  if (needed & privilege::kInsert) return {"insert into", "inserting into", "INSERT"};
  if (needed & privilege::kUpdate) return {"update", "updating", "UPDATE"};
  return {"delete from", "deleting from", "DELETE"};
}

}  // namespace

Status StatementBinder::NotChangeable(const Table& view, Privileges needed, std::string_view detail) const {
  const ChangeWords words = WordsOf(needed);
  return Error("55000", "cannot " + std::string(words.cannot) + " view \"" + view.name() + "\"")
      .WithDetail(detail)
      .WithHint("To enable " + std::string(words.enabling) + " the view, provide an INSTEAD OF " +
                std::string(words.event) + " trigger or an unconditional ON " + std::string(words.event) +
                " DO INSTEAD rule.");
}

// The table behind the view. Each view's owner needs the privilege on what the view is of.
StatusOr<TablePtr> StatementBinder::TargetOfView(const TablePtr& view, Privileges needed) {
  auto through = std::make_shared<ChangedView>();
  const RoleId before = required_.acting();
  through->mention = required_.Mention(*view, needed);
  TablePtr at = view;
  while (at->is_view()) {
    RETURN_IF_ERROR(stack_.Check());
    ASSIGN_OR_RETURN(ParsedSelectPtr query, StoredQuery(at->descriptor.view.query_sql));
    const std::string_view hindrance = HindranceTo(
        *query, options_.functions, [this](const ParsedExpr& call) { return ReturnsSet(call.names.back()); });
    if (!hindrance.empty()) return NotChangeable(*at, needed, hindrance);
    if (!at->descriptor.view.security_invoker) through->owner = OwnerOf(at->descriptor);
    required_.ActFor(through->owner);
    views_.push_back(at->id());
    const auto next = FindTable(query->from[0]->table);
    views_.pop_back();
    if (!next.ok()) return next.status();
    const bool has_rows = (*next)->is_view() || (*next)->descriptor.kind == RelationKind::kTable;
    if (!has_rows)
      return NotChangeable(*at, needed,
                           "Views that do not select from a single table or view are not automatically updatable.");
    through->levels.push_back({at, std::move(query)});
    at = *next;
    if (at->is_view()) required_.Mention(*at, needed);
  }
  if (at->virtual_table) return Error("42501", "permission denied: \"" + at->name() + "\" is a system catalog");
  required_.MentionTarget(*at, needed);
  required_.ActFor(before);
  through_ = through;
  std::vector<ColumnId> row;
  for (size_t i = 0; i < at->columns().size(); ++i) row.push_back(NewColumn());
  ASSIGN_OR_RETURN(const ViewedRow viewed, RowThroughView(at, view->name(), row));
  for (const ScopeColumn& column : viewed.scope.columns) {
    const auto found = std::find(row.begin(), row.end(), column.id);
    const bool is_plain = !column.value && found != row.end();
    through->columns.push_back({column.name, column.number, is_plain ? int(found - row.begin()) : -1});
  }
  const bool has_plain = std::any_of(through->columns.begin(), through->columns.end(),
                                     [](const ChangedView::Column& column) { return column.ordinal >= 0; });
  if (!has_plain && !(needed & privilege::kDelete))
    return NotChangeable(*view, needed, "Views that have no updatable columns are not automatically updatable.");
  return at;
}

// Each view's columns are bound over those of what it is of, from the table outwards.
StatusOr<ViewedRow> StatementBinder::RowThroughView(const TablePtr& table, const std::string& alias,
                                                    std::span<const ColumnId> row) {
  const std::shared_ptr<const ChangedView> through = through_;
  ViewedRow out;
  out.scope = RowScope(table, table->name(), row);
  CteFrame* const ctes = std::exchange(ctes_, nullptr);
  std::vector<const ParsedCte*> hidden = std::exchange(hidden_ctes_, {});
  const bool places = std::exchange(places_, false);
  const auto bind = [&]() -> Status {
    for (auto level = through->levels.rbegin(); level != through->levels.rend(); ++level) {
      const ParsedAlias& name = level->query->from[0]->alias;
      Scope& inner = out.scope;
      inner.tables.assign(1, {.alias = name.name});
      inner.clause = "SELECT";
      for (size_t i = 0; i < inner.columns.size(); ++i) {
        inner.columns[i].table = name.name;
        inner.columns[i].mention = 0;
        if (i < name.columns.size()) inner.columns[i].name = name.columns[i];
      }
      Scope outer;
      const std::vector<ColumnDescriptor>& columns = level->view->columns();
      for (size_t i = 0; i < level->query->targets.size() && i < columns.size(); ++i) {
        ASSIGN_OR_RETURN(const ExprPtr bound, Bind(*level->query->targets[i].expr, inner));
        ASSIGN_OR_RETURN(const ExprPtr expr, KnownType(bound));
        const bool is_plain = expr->kind == Expr::Kind::kColumn;
        outer.columns.push_back({.name = columns[i].name,
                                 .id = is_plain ? expr->column : NewColumn(),
                                 .type = expr->type,
                                 .table_oid = uint32_t(level->view->id().value()),
                                 .number = uint16_t(columns[i].id),
                                 .value = is_plain ? nullptr : expr});
      }
      if (level->query->where) {
        ASSIGN_OR_RETURN(const ExprPtr where, Bind(*level->query->where, inner));
        ASSIGN_OR_RETURN(ExprPtr condition, CoerceBool(where, "WHERE"));
        out.conditions.push_back({level->view, std::move(condition)});
      }
      out.scope = std::move(outer);
    }
    return OkStatus();
  };
  views_.push_back(through->view()->id());
  const Status status = bind();
  views_.pop_back();
  places_ = places;
  hidden_ctes_ = std::move(hidden);
  ctes_ = ctes;
  RETURN_IF_ERROR(status);
  out.scope.tables.push_back(
      {.alias = alias, .schema = through->view()->schema_name, .table_name = through->view()->name()});
  for (ScopeColumn& column : out.scope.columns) {
    column.table = alias;
    column.mention = through->mention;
  }
  return out;
}

StatusOr<Scope> StatementBinder::TargetRow(const TablePtr& table, const std::string& alias,
                                           std::span<const ColumnId> row) {
  if (!through_) return RowScope(table, alias, row);
  ASSIGN_OR_RETURN(ViewedRow viewed, RowThroughView(table, alias, row));
  return std::move(viewed.scope);
}

std::string StatementBinder::TargetName(const Table& table) const {
  return through_ ? through_->view()->name() : table.name();
}

StatusOr<int> StatementBinder::TargetOrdinal(const Table& table, const std::string& name, Privileges change) const {
  if (!through_) return table.FindColumn(name);
  for (const ChangedView::Column& column : through_->columns) {
    if (column.name != name) continue;
    if (column.ordinal >= 0) return column.ordinal;
    return Error("0A000", "cannot " + std::string(WordsOf(change).cannot) + " column \"" + name + "\" of view \"" +
                              through_->view()->name() + "\"")
        .WithDetail("View columns that are not columns of their base relation are not updatable.");
  }
  return -1;
}

void StatementBinder::NeedOfTarget(Privileges change, const Table& table, uint32_t ordinal) {
  required_.Need(required_.target(), change, table.columns()[ordinal].id);
  if (!through_) return;
  for (const ChangedView::Column& column : through_->columns)
    if (column.ordinal == int(ordinal)) return required_.Need(through_->mention, change, column.id);
}

// What is read of the view is read of the table.
void StatementBinder::NoteReadThroughView() {
  if (through_ && required_.Reads(through_->mention)) required_.Need(required_.target(), privilege::kSelect);
}

StatusOr<RelationPtr> StatementBinder::ShownThroughView(const TablePtr& table, std::span<const ColumnId> row,
                                                        RelationPtr rows) {
  if (!through_) return rows;
  ASSIGN_OR_RETURN(ViewedRow viewed, RowThroughView(table, table->name(), row));
  for (ViewedRow::Condition& condition : viewed.conditions) {
    auto filter = std::make_shared<Relation>();
    filter->kind = Relation::Kind::kFilter;
    filter->columns = rows->columns;
    filter->condition = std::move(condition.expr);
    filter->inputs = {std::move(rows)};
    rows = std::move(filter);
  }
  return rows;
}

// WITH CHECK OPTION: LOCAL is about the view's own condition, CASCADED about those below it too.
Status StatementBinder::AddViewChecks(const TablePtr& table, std::span<const ColumnId> row,
                                      std::vector<BoundCheck>& checks) {
  if (!through_) return OkStatus();
  ASSIGN_OR_RETURN(ViewedRow viewed, RowThroughView(table, table->name(), row));
  for (ViewedRow::Condition& condition : viewed.conditions) {
    bool wanted = false;
    for (const ChangedView::Level& level : through_->levels) {
      using Check = ViewDescriptor::Check;
      const Check check = level.view->descriptor.view.check;
      const bool is_it = level.view == condition.view;
      wanted = wanted || check == Check::kCascaded || (is_it && check == Check::kLocal);
      if (is_it) break;
    }
    if (wanted) checks.push_back({std::move(condition.expr), condition.view->name(), CheckKind::kView});
  }
  return OkStatus();
}

}  // namespace orrery::sql
