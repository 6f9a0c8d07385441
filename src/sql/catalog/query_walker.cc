#include "sql/catalog/query_walker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/types/system_columns.h"

namespace orrery::sql {

namespace {

std::vector<std::string> OutputNamesOf(const std::vector<ParsedTarget>& targets) {
  std::vector<std::string> names;
  for (const ParsedTarget& target : targets) {
    const bool is_column = target.expr->kind == ParsedExpr::Kind::kColumn;
    names.push_back(!target.alias.empty() ? target.alias : is_column ? target.expr->names.back() : "?column?");
  }
  return names;
}

std::vector<std::string> OutputNamesOf(const ParsedSelect& query) {
  const ParsedSelect* block = &query;
  while (block->left) block = block->left.get();
  std::vector<std::string> names = OutputNamesOf(block->targets);
  for (size_t i = 0; !block->values.empty() && i < block->values[0].size(); ++i)
    names.push_back("column" + std::to_string(i + 1));
  return names;
}

std::vector<std::string> OutputNamesOf(const ParsedCte& cte) {
  std::vector<std::string> names =
      cte.query ? OutputNamesOf(*cte.query) : OutputNamesOf(*ClausesOfChange(cte.change->node).returning);
  std::copy_n(cte.columns.begin(), std::min(names.size(), cte.columns.size()), names.begin());
  if (cte.search) names.push_back(cte.search->sequence);
  if (cte.cycle) names.insert(names.end(), {cte.cycle->mark, cte.cycle->path});
  return names;
}

}  // namespace

void QueryWalker::Fail(const Status& status) {
  if (status_.ok()) status_ = status;
}

bool QueryWalker::NamesSystemColumn(std::string_view name) { return FindSystemColumn(name) != nullptr; }

void QueryWalker::NoColumn(std::string_view name) {
  Fail({Code::kNotFound, "42703", "column \"" + std::string(name) + "\" of a stored query does not exist"});
}

std::string QueryWalker::KeyInJoin(const Item& side, const Column& column) {
  return side.is_join() ? column.key : std::to_string(side.number) + "." + column.key;
}

void QueryWalker::AddMerged(Item& join, const std::string& name, Column* left, Column* right) {
  const std::string key = std::to_string(join.number) + "." + std::to_string(join.columns.size() + 1);
  join.columns.push_back({.key = key, .own = name, .left = left, .right = right});
}

void QueryWalker::AddUnmerged(Item& join) {
  std::set<const Column*> merged;
  for (const Column& column : join.columns) merged.insert({column.left, column.right});
  for (Item* const side : {join.left, join.right}) {
    for (Column& column : side->columns) {
      if (merged.contains(&column)) continue;
      join.columns.push_back({.key = KeyInJoin(*side, column), .own = column.name, .is_new = column.is_new});
      (side == join.left ? join.columns.back().left : join.columns.back().right) = &column;
    }
  }
}

const TableDescriptor* QueryWalker::RowTableOf(const Column& column) {
  return column.source() != nullptr ? RowTableOf(*column.source()) : column.row_of;
}

QueryWalker::Common* QueryWalker::FindCommon(const ParsedFrom& from) {
  if (from.kind != ParsedFrom::Kind::kTable || !from.table.schema.empty()) return nullptr;
  const auto found = std::find_if(commons_.rbegin(), commons_.rend(), [&](const Common& common) {
    return common.is_visible && common.cte->name == from.table.name;
  });
  return found == commons_.rend() ? nullptr : &*found;
}

void QueryWalker::AddColumns(Item& item) {
  const ParsedFrom& from = *item.from;
  const Common* const common = FindCommon(from);
  if (common != nullptr || from.subquery) {
    for (std::string& name : common != nullptr ? OutputNamesOf(*common->cte) : OutputNamesOf(*from.subquery))
      item.columns.push_back({.key = std::to_string(item.columns.size() + 1), .own = std::move(name)});
    return;
  }
  if (from.kind != ParsedFrom::Kind::kTable) return;
  auto found = lookup_(from.table);
  if (!found.ok()) return Fail(found.status());
  if (!*found) return Fail({Code::kNotFound, "42P01", "relation \"" + from.table.name + "\" does not exist"});
  item.table = tables_.emplace_back(std::move(*found));
  const auto id = Oid(IdOfRelation(from.table).value());
  for (const ColumnDescriptor& column : item.table->columns) {
    if (column.hidden) continue;
    // Columns of system catalogs keep their names from release to release, but not their numbers.
    const std::string key = id != 0 ? std::to_string(column.id) : column.name;
    item.columns.push_back({.key = key, .own = column.name, .part = {id, column.id}});
  }
}

QueryWalker::Item& QueryWalker::AddItem(ParsedFrom& from, Level& level) {
  Item* const left = from.left ? &AddItem(*from.left, level) : nullptr;
  Item* const right = from.right ? &AddItem(*from.right, level) : nullptr;
  level.items.push_back({.from = &from, .number = level.items.size() + 1, .left = left, .right = right});
  AddColumns(level.items.back());
  Describe(level.items.back());
  return level.items.back();
}

void QueryWalker::With(std::vector<ParsedCte>& ctes, size_t first) {
  for (size_t i = 0; i < ctes.size(); ++i) commons_[first + i].is_visible = ctes[i].recursive;
  for (size_t i = 0; i < ctes.size(); ++i) {
    RowTables rows = ctes[i].query ? Query(*ctes[i].query) : Statement(ctes[i].change->node);
    commons_[first + i].rows = std::move(rows);
    commons_[first + i].is_visible = true;
  }
}

QueryWalker::RowTables QueryWalker::Query(ParsedSelect& query) {
  const size_t first_common = commons_.size();
  for (const ParsedCte& cte : query.ctes) commons_.push_back({.cte = &cte});
  Level level;
  for (const ParsedFromPtr& from : query.from) level.roots.push_back(&AddItem(*from, level));
  Begin(query, level);
  With(query.ctes, first_common);
  RowTables rows = query.left ? Query(*query.left) : RowTables();
  if (query.right && Query(*query.right) != rows) rows.clear();
  if (!query.from.empty()) levels_.push_back(&level);
  for (Item* const root : level.roots) {
    FromItem(*root, level);
    level.visible.push_back(root);
  }
  if (!query.left) rows = Targets(query.targets);
  Clauses(query);
  End(query, level);
  if (!query.from.empty()) levels_.pop_back();
  commons_.resize(first_common);
  return rows;
}

QueryWalker::RowTables QueryWalker::Targets(std::vector<ParsedTarget>& targets) {
  RowTables rows;
  for (ParsedTarget& target : targets) {
    if (target.alias.empty() && target.expr->kind == ParsedExpr::Kind::kColumn)
      target.alias = target.expr->names.back();
    if (target.expr->kind == ParsedExpr::Kind::kStar) NoColumn("*");
    rows.push_back(Expression(target.expr.get(), Position::kList));
  }
  return rows;
}

QueryWalker::RowTables QueryWalker::Statement(const ParsedNode& statement, DescriptorId rule_of) {
  if (rule_of) {
    const ParsedTableName table{.schema = std::string(kRelationsById), .name = ToString(rule_of)};
    ParsedFrom rows[] = {{.alias = {"old"}, .table = table}, {.alias = {"new"}, .table = table}};
    Level level;
    for (ParsedFrom& row : rows) level.visible.emplace_back(&AddItem(row, level))->is_target = true;
    ParsedSelect no_clauses;
    Begin(no_clauses, level);
    levels_.push_back(&level);
    Statement(statement);
    End(no_clauses, level);
    levels_.pop_back();
    return {};
  }
  const auto* const query = std::get_if<ParsedSelectPtr>(&statement);
  return query != nullptr ? Query(**query) : Change(ClausesOfChange(statement));
}

// The target is an item of the statement's level. That of INSERT comes after `excluded`, which must keep its name.
QueryWalker::RowTables QueryWalker::Change(const ChangeClauses& change) {
  const StatusOr<DescriptorPtr> table = lookup_(*change.table);
  if (!table.ok() || !*table) {
    Fail(table.ok() ? Status(Code::kNotFound, "42P01", "relation \"" + change.table->name + "\" does not exist")
                    : table.status());
    return {};
  }
  *change.table = {.schema = std::string(kRelationsById), .name = ToString((*table)->id), .only = change.table->only};
  ParsedFrom excluded{.alias = {"excluded"}, .table = *change.table};
  ParsedFrom own{.alias = {change.alias->empty() ? (*table)->name : *change.alias}, .table = *change.table};
  const size_t first_common = commons_.size();
  for (const ParsedCte& cte : *change.ctes) commons_.push_back({.cte = &cte});
  Level level;
  if (change.insert != nullptr && change.insert->on_conflict) AddItem(excluded, level).is_target = true;
  Item& target = AddItem(own, level);
  target.is_target = true;
  for (const ParsedFromPtr& from : change.from) level.roots.push_back(&AddItem(*from, level));
  ParsedSelect no_clauses;
  Begin(no_clauses, level);
  With(*change.ctes, first_common);
  levels_.push_back(&level);
  for (Item* const root : level.roots) {
    FromItem(*root, level);
    level.visible.push_back(root);
  }
  if (change.insert != nullptr) Insert(*change.insert, target, level);
  level.visible.insert(level.visible.begin(), &target);
  if (change.condition != nullptr) Expression(change.condition->get());
  Assignments(change.set, target);
  for (ParsedMergeAction& action : change.actions) {
    Expression(action.condition.get());
    Assignments(action.set, target);
    List(action.values);
    InsertColumns(action.columns, action.values.size(), target);
  }
  RowTables rows = change.returning != nullptr ? Targets(*change.returning) : RowTables();
  End(no_clauses, level);
  *change.alias = own.alias.name;
  levels_.pop_back();
  commons_.resize(first_common);
  return rows;
}

void QueryWalker::Insert(ParsedInsert& insert, Item& target, Level& level) {
  if (insert.source) {
    Query(*insert.source);
    InsertColumns(insert.columns, OutputNamesOf(*insert.source).size(), target);
  }
  if (!insert.on_conflict || !target.table) return;
  ParsedOnConflict& conflict = *insert.on_conflict;
  level.visible = {&target, &level.items.front()};
  for (std::string& name : conflict.columns) TargetColumn(target, name, {});
  if (!conflict.constraint.empty()) TargetConstraint(*target.table, conflict.constraint);
  List(conflict.expressions);
  Expression(conflict.target_where.get());
  Assignments(conflict.set, target);
  Expression(conflict.where.get());
  level.visible.clear();
}

// A stored statement always lists its columns.
void QueryWalker::InsertColumns(std::vector<ParsedInsert::Column>& columns, size_t values, Item& target) {
  for (size_t i = columns.size(); i < std::min(values, target.columns.size()); ++i)
    columns.push_back({target.columns[i].own});
  for (ParsedInsert::Column& column : columns) AssignedColumn(target, column.name, column.steps);
}

void QueryWalker::Assignments(std::span<ParsedAssignment> set, Item& target) {
  for (ParsedAssignment& assignment : set) {
    AssignedColumn(target, assignment.column, assignment.steps);
    Expression(assignment.expr.get());
  }
}

void QueryWalker::AssignedColumn(Item& target, std::string& name, std::span<ParsedStep> steps) {
  TargetColumn(target, name, steps);
  for (const ParsedStep& step : steps) {
    Expression(step.lower.get());
    Expression(step.upper.get());
  }
}

void QueryWalker::Clauses(ParsedSelect& query) {
  for (auto& row : query.values) List(row, Position::kList);
  Expression(query.where.get());
  List(query.group_by);
  List(query.distinct_on);
  Expression(query.having.get());
  for (ParsedWindow& window : query.windows) Window(window);
  Sort(query.order_by);
  Expression(query.limit.get());
  Expression(query.offset.get());
}

void QueryWalker::FromItem(Item& item, Level& level) {
  ParsedFrom& from = *item.from;
  if (item.is_join()) {
    FromItem(*item.left, level);
    level.visible.push_back(item.left);
    FromItem(*item.right, level);
    level.visible.pop_back();
    std::vector<Item*> beside = std::exchange(level.visible, {item.left, item.right});
    Expression(from.on.get());
    level.visible = std::move(beside);
    return;
  }
  const int reads = level.reads;
  List(from.functions);
  if (level.reads > reads) from.lateral = true;  // a function may leave out the word
  List(from.sample_arguments);
  Expression(from.sample_seed.get());
  RowTables rows;
  if (const Common* const common = FindCommon(from)) rows = common->rows;
  if (from.subquery) {
    std::vector<Item*> beside = level.visible;
    if (!from.lateral) level.visible.clear();
    rows = Query(*from.subquery);
    level.visible = std::move(beside);
  }
  for (size_t i = 0; i < rows.size() && i < item.columns.size(); ++i) item.columns[i].row_of = rows[i];
}

const TableDescriptor* QueryWalker::Expression(ParsedExpr* expr, Position position) {
  using Kind = ParsedExpr::Kind;
  if (expr == nullptr) return nullptr;
  if (expr->kind == Kind::kColumn || (expr->kind == Kind::kStar && expr->args.empty()))
    return Reference(*expr, position);
  if (expr->kind == Kind::kField) return Field(*expr);
  if (expr->kind == Kind::kParameter) Parameter(*expr);
  if (expr->kind == Kind::kRow) ExpandStars(expr->args);
  std::set<const TableDescriptor*> tables;
  for (const ParsedExprPtr& arg : expr->args)
    tables.insert(Expression(arg.get(), expr->kind == Kind::kRow ? Position::kList : Position::kValue));
  tables.erase(nullptr);
  Sort(expr->order_by);
  Expression(expr->filter.get());
  if (expr->over) Window(*expr->over);
  if (expr->subquery) {
    const RowTables rows = Query(*expr->subquery);
    return expr->subquery_kind == ParsedExpr::SubqueryKind::kScalar && !rows.empty() ? rows[0] : nullptr;
  }
  const bool chooses = expr->kind == Kind::kCase || expr->kind == Kind::kCoalesce || expr->kind == Kind::kNullIf ||
                       expr->kind == Kind::kGreatest || expr->kind == Kind::kLeast;
  return chooses && tables.size() == 1 ? *tables.begin() : nullptr;
}

void QueryWalker::List(std::vector<ParsedExprPtr>& list, Position position) {
  if (position == Position::kList) ExpandStars(list);
  for (const ParsedExprPtr& expr : list) Expression(expr.get(), position);
}

void QueryWalker::Sort(std::vector<ParsedSortItem>& items) {
  for (const ParsedSortItem& item : items) Expression(item.expr.get());
}

void QueryWalker::Window(ParsedWindow& window) {
  List(window.partition_by);
  Sort(window.order_by);
  Expression(window.start_offset.get());
  Expression(window.end_offset.get());
}

}  // namespace orrery::sql
