// Changes of rows through views, where PostgreSQL takes them: one table, plain columns (rewriteTargetView).
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/sql/catalog/changeable_views.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/catalog/query_text.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/dml/row_binder.h"
#include "sql/binder/dml/target_resolver.h"
#include "sql/binder/dml/view_level.h"
#include "sql/binder/expr/expression_binder.h"
#include "sql/binder/expr/function_resolver.h"
#include "sql/binder/query/table_binder.h"
#include "sql/binder/routines/bind_routine_statements.h"
#include "sql/binder/rules/rule_rows.h"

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

// The table's column that a column of the view at `level` stands for; −1: some view on the way computes it.
int OrdinalInTable(const ChangedView& through, size_t level, int ordinal) {
  for (; level < through.levels.size() && ordinal >= 0; ++level) ordinal = through.levels[level].in_base[ordinal];
  return ordinal;
}

// Precondition: OrdinalInTable is −1.
Status ComputedViewColumn(const ChangedView& through, size_t level, int ordinal, std::string_view verb) {
  for (; through.levels[level].in_base[ordinal] >= 0; ++level) ordinal = through.levels[level].in_base[ordinal];
  const Table& view = *through.levels[level].view;
  return Status(Code::kUnimplemented, "0A000",
                "cannot " + std::string(verb) + " column \"" + view.columns()[ordinal].name + "\" of view \"" +
                    view.name() + "\"")
      .WithDetail("View columns that are not columns of their base relation are not updatable.");
}

// WITH CHECK OPTION: LOCAL is about the view's own condition, CASCADED about those below it too.
bool HasCheckOption(const ChangedView& through, size_t level) {
  using Check = ViewDescriptor::Check;
  const auto check_of = [](const ChangedView::Level& one) { return one.view->descriptor.view.check; };
  return check_of(through.levels[level]) != Check::kNone ||
         std::ranges::count(std::span(through.levels).first(level), Check::kCascaded, check_of) > 0;
}

}  // namespace

Status TargetResolver::NotChangeable(const Table& view, Privileges needed, std::string_view detail) const {
  const ChangeWords words = WordsOf(needed);
  return context_.Error("55000", "cannot " + std::string(words.cannot) + " view \"" + view.name() + "\"")
      .WithDetail(detail)
      .WithHint("To enable " + std::string(words.enabling) + " the view, provide an INSTEAD OF " +
                std::string(words.event) + " trigger or an unconditional ON " + std::string(words.event) +
                " DO INSTEAD rule.");
}

bool TargetResolver::PassesChangesOn(const Table& relation, Privileges needed) const {
  return relation.is_view() && !HasInsteadTrigger(relation, needed) && PendingRules(context_, relation, needed).empty();
}

// The table behind the view. Each view's owner needs the privilege on its base relation; with security_invoker the
// current user does, whichever views are above it.
StatusOr<TablePtr> TargetResolver::TargetOfView(const TablePtr& view, Privileges needed) {
  auto through = std::make_shared<ChangedView>();
  through->mention = context_.required().Mention(*view, needed);
  TablePtr at = view;
  while (PassesChangesOn(*at, needed)) {
    if (std::ranges::count(through->levels, at->id(), [](const auto& level) { return level.view->id(); }) > 0)
      return context_.Error("42P17", "infinite recursion detected in rules for relation \"" + at->name() + "\"");
    ASSIGN_OR_RETURN(ParsedSelectPtr query, catalog_.StoredQuery(at->descriptor.view.query_sql));
    const std::string_view hindrance =
        HindranceTo(*query, context_.options().functions,
                    [this](const ParsedExpr& call) { return functions_.ReturnsSet(call.names.back()); });
    if (!hindrance.empty()) return NotChangeable(*at, needed, hindrance);
    ChangedView::Level& level = through->levels.emplace_back();
    level.view = at;
    level.query = std::move(query);
    level.owner = at->descriptor.view.security_invoker ? 0 : OwnerOf(at->descriptor);
    const ViewLevel inside(context_, expressions_, tables_, level);
    ASSIGN_OR_RETURN(level.base, catalog_.FindTable(level.query->from[0]->table, TableLockMode::kRowExclusive));
    if (!level.base->is_view() && level.base->descriptor.kind != RelationKind::kTable)
      return NotChangeable(*at, needed,
                           "Views that do not select from a single table or view are not automatically updatable.");
    RETURN_IF_ERROR(inside.Describe(level));
    if (!(needed & privilege::kDelete) && std::ranges::all_of(level.in_base, [](int ordinal) { return ordinal < 0; }))
      return NotChangeable(*at, needed, "Views that have no updatable columns are not automatically updatable.");
    context_.required().MentionTarget(*level.base, needed);  // the last one is the table
    level.base_mention = context_.required().target();
    at = level.base;
  }
  if (at->virtual_table)
    return context_.Error("42501", "permission denied: \"" + at->name() + "\" is a system catalog");
  through_ = through;
  return ChangedTables(at, through->levels.back().query->from[0]->table, needed);
}

// Each view's columns are bound over those of its base relation, from the table outwards.
StatusOr<ViewedRow> TargetResolver::RowThroughView(const TablePtr& table, const std::string& alias,
                                                   std::span<const ColumnId> row) {
  const std::shared_ptr<const ChangedView> through = through_;
  ViewedRow out;
  out.scope = tables_.RowScope(table, table->name(), row);
  out.conditions.resize(through->levels.size());
  for (size_t i = through->levels.size(); i-- > 0;) {
    ASSIGN_OR_RETURN(out.conditions[i],
                     ViewLevel(context_, expressions_, tables_, through->levels[i]).Apply(out.scope));
  }
  out.scope.tables.push_back(
      {.alias = alias, .schema = through->view()->schema_name, .table_name = through->view()->name()});
  for (ScopeColumn& column : out.scope.columns) {
    column.table = alias;
    column.mention = through->mention;
  }
  return out;
}

StatusOr<Scope> TargetResolver::TargetRow(const TablePtr& table, const std::string& alias,
                                          std::span<const ColumnId> row) {
  if (!through_) return tables_.RowScope(table, alias, row);
  ASSIGN_OR_RETURN(ViewedRow viewed, RowThroughView(table, alias, row));
  return std::move(viewed.scope);
}

std::string TargetResolver::TargetName(const Table& table) const {
  return through_ ? through_->view()->name() : table.name();
}

StatusOr<int> TargetResolver::TargetOrdinal(const Table& table, const std::string& name, Privileges change) const {
  if (!through_) return table.FindColumn(name);
  const int of_view = through_->view()->FindColumn(name);
  const int ordinal = OrdinalInTable(*through_, 0, of_view);
  if (of_view >= 0 && ordinal < 0)
    return ComputedViewColumn(*through_, 0, of_view, through_ == merged_view_ ? "merge into" : WordsOf(change).cannot);
  return ordinal;
}

// The privilege is needed on the column at every level. Precondition: TargetOrdinal has found it.
void TargetResolver::NeedOfTarget(Privileges change, const Table& table, const std::string& name) {
  if (!through_)
    return context_.required().Need(context_.required().target(), change, table.columns()[table.FindColumn(name)].id);
  int ordinal = through_->view()->FindColumn(name);
  context_.required().Need(through_->mention, change, through_->view()->columns()[ordinal].id);
  for (const ChangedView::Level& level : through_->levels) {
    ordinal = level.in_base[ordinal];
    context_.required().Need(level.base_mention, change, level.base->columns()[ordinal].id);
  }
}

// A statement that reads any column of the view needs SELECT, at each level, on all columns that the view's query
// names. Subqueries and functions in the views count only where the statement uses them.
Status TargetResolver::NeedOfViews(ViewConditions conditions) {
  if (!through_) return OkStatus();
  const bool reads = context_.required().Reads(through_->mention);
  std::vector<uint32_t> used = context_.required().ColumnsRead(through_->mention);
  for (size_t i = 0; i < through_->levels.size(); ++i) {
    const ChangedView::Level& level = through_->levels[i];
    if (reads) {
      context_.required().Need(level.base_mention, privilege::kSelect);
      for (const uint32_t id : level.read) context_.required().Need(level.base_mention, privilege::kSelect, id);
    }
    const bool is_tested = conditions == ViewConditions::kAll || HasCheckOption(*through_, i);
    ASSIGN_OR_RETURN(used, ViewLevel(context_, expressions_, tables_, level).Require(used, is_tested));
  }
  return OkStatus();
}

// The default of the outermost view that has one replaces the table's. A domain's default counts as the view's own.
Status TargetResolver::AddViewDefaults(const ParsedInsert& insert, const Table& table, std::vector<ExprPtr>& row) {
  if (!through_) return OkStatus();
  ASSIGN_OR_RETURN(const AccessPtr access, context_.options().catalog.FindAccess(context_.runtime_context()));
  for (size_t level = through_->levels.size(); level-- > 0;) {
    const Table& view = *through_->levels[level].view;
    for (uint32_t i = 0; i < view.columns().size(); ++i) {
      const ColumnDescriptor& column = view.columns()[i];
      const int ordinal = OrdinalInTable(*through_, level, int(i));
      const TypeDescriptor* const type = access->FindType(DescriptorId(column.type));
      if (type != nullptr) context_.MarkNamesTypes();
      if (!column.default_sql && (ordinal < 0 || type == nullptr || !type->default_sql)) continue;
      if (ordinal < 0)
        return ComputedViewColumn(*through_, level, int(i), through_ == merged_view_ ? "merge into" : "insert into");
      const uint32_t target[] = {uint32_t(ordinal)};
      RETURN_IF_ERROR(rows_.CheckNotGenerated(table, target));
      ASSIGN_OR_RETURN(const bool is_stored, rows_.TakesValue(insert.overriding, table.columns()[ordinal]));
      if (!is_stored) continue;
      ASSIGN_OR_RETURN(row[ordinal], rows_.Default(view, i));
    }
  }
  return OkStatus();
}

// SET name = DEFAULT. Through a view that is the view's own default, or else NULL, as in PostgreSQL.
StatusOr<ExprPtr> TargetResolver::DefaultOfUpdate(const Table& table, uint32_t ordinal, const std::string& name) {
  if (!through_) return rows_.Default(table, ordinal);
  const ColumnDescriptor& column = table.columns()[ordinal];
  RETURN_IF_ERROR(rows_.CheckAssigned(column));
  if (column.generated == Generated::kStored) return rows_.Default(table, ordinal);
  return rows_.Default(*through_->view(), uint32_t(through_->view()->FindColumn(name)));
}

// The conditions of a security barrier, and of the views below it, are tested before those above it.
StatusOr<RelationPtr> TargetResolver::ShownThroughView(const TablePtr& table, std::span<const ColumnId> row,
                                                       RelationPtr rows) {
  if (!through_) return rows;
  ASSIGN_OR_RETURN(const ViewedRow viewed, RowThroughView(table, table->name(), row));
  const auto is_barrier = [](const ChangedView::Level& level) { return level.view->descriptor.view.security_barrier; };
  const auto barrier = size_t(std::ranges::find_if(through_->levels, is_barrier) - through_->levels.begin());
  for (size_t i = viewed.conditions.size(); i-- > 0;) {
    if (!viewed.conditions[i]) continue;
    auto filter = std::make_shared<Relation>();
    filter->kind = Relation::Kind::kFilter;
    filter->columns = rows->columns;
    filter->condition = i >= barrier ? MakeGuard(viewed.conditions[i]) : viewed.conditions[i];
    filter->inputs = {std::move(rows)};
    rows = std::move(filter);
  }
  return rows;
}

// The innermost view's come first.
Status TargetResolver::AddViewChecks(const TablePtr& table, std::span<const ColumnId> row, CheckKind kind,
                                     std::vector<BoundCheck>& checks) {
  if (!through_) return OkStatus();
  ASSIGN_OR_RETURN(const ViewedRow viewed, RowThroughView(table, table->name(), row));
  for (size_t i = viewed.conditions.size(); i-- > 0;) {
    if (viewed.conditions[i] && (kind == CheckKind::kVisible || HasCheckOption(*through_, i)))
      checks.push_back({viewed.conditions[i], through_->levels[i].view->name(), kind});
  }
  return OkStatus();
}

StatusOr<TablePtr> TargetResolver::FindTarget(const ParsedTableName& name, Privileges needed) {
  for (const CteFrame* frame = context_.nesting().ctes; frame && name.schema.empty(); frame = frame->outer)
    if (frame->cte->name == name.name)
      return context_.Error("42809", "relation \"" + name.name + "\" cannot be the target of a modifying statement",
                            name.position);
  ASSIGN_OR_RETURN(TablePtr table, catalog_.FindTable(name, TableLockMode::kRowExclusive));
  through_.reset();
  if (PassesChangesOn(*table, needed)) return TargetOfView(table, needed);
  if (table->is_sequence()) return context_.Error("42809", "cannot change sequence \"" + table->name() + "\"");
  if (table->virtual_table)
    return context_.Error("42501", "permission denied: \"" + table->name() + "\" is a system catalog");
  if (table->descriptor.kind == RelationKind::kMaterializedView)
    return context_.Error("42809", "cannot change materialized view \"" + table->name() + "\"");
  context_.required().MentionTarget(*table, needed);
  return ChangedTables(table, name, needed);
}

// New rows are routed to partitions, but never to inheritance children.
StatusOr<TablePtr> TargetResolver::ChangedTables(const TablePtr& table, const ParsedTableName& name,
                                                 Privileges needed) {
  const bool is_routed = (needed & privilege::kInsert) != 0 && table->descriptor.is_partitioned();
  if (!is_routed && (name.only || needed == privilege::kInsert)) return catalog_.WithSystemColumns(table);
  return catalog_.WithDescendants(table, TableLockMode::kRowExclusive);
}

StatusOr<std::vector<uint32_t>> TargetResolver::InsertColumns(std::span<const ParsedInsert::Column> names,
                                                              const Table& table) const {
  std::vector<uint32_t> out;
  if (names.empty() && through_) {  // up to what the view computes
    for (const ColumnDescriptor& column : through_->view()->columns()) {
      const StatusOr<int> ordinal = TargetOrdinal(table, column.name, privilege::kInsert);
      if (!ordinal.ok()) break;
      out.push_back(uint32_t(*ordinal));
    }
    return out;
  }
  if (names.empty()) {
    for (uint32_t i = 0; i < table.columns().size(); ++i)
      if (!table.columns()[i].hidden) out.push_back(i);
    return out;
  }
  for (const ParsedInsert::Column& column : names) {
    ASSIGN_OR_RETURN(const int ordinal, TargetOrdinal(table, column.name, privilege::kInsert));
    if (ordinal < 0)
      return context_.Error("42703",
                            "column \"" + column.name + "\" of relation \"" + TargetName(table) + "\" does not exist",
                            column.position);
    const auto earlier = std::find(out.begin(), out.end(), uint32_t(ordinal));
    const bool are_parts =
        earlier != out.end() && !column.steps.empty() && !names[size_t(earlier - out.begin())].steps.empty();
    if (earlier != out.end() && !are_parts && names[size_t(earlier - out.begin())].name == column.name)
      return context_.Error("42701", "column \"" + column.name + "\" specified more than once", column.position);
    out.push_back(uint32_t(ordinal));
  }
  return out;
}

}  // namespace orrery::sql
