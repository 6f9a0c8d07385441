#include "sql/binder/query/query_notes.h"

#include <algorithm>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/record.h"
#include "orrery/sql/types/stored_names.h"
#include "orrery/sql/types/stored_objects.h"
#include "sql/binder/expr/collations.h"
#include "sql/binder/stored_types.h"

namespace orrery::sql {

namespace {

using ExprKind = ParsedExpr::Kind;

bool IsLiteralKind(ExprKind kind) {
  return kind == ExprKind::kNull || kind == ExprKind::kBoolean || kind == ExprKind::kInteger ||
         kind == ExprKind::kDecimal || kind == ExprKind::kString;
}

// Whether it holds a query, which bound twice is two.
bool HasQuery(const ParsedExpr& e) {
  const auto has = [](const ParsedExprPtr& arg) { return arg && HasQuery(*arg); };
  return e.subquery || has(e.filter) || std::any_of(e.args.begin(), e.args.end(), has) ||
         std::ranges::any_of(e.order_by, has, &ParsedSortItem::expr);
}

// Grouping sets tell equal targets apart, which only their numbers can express.
bool RepeatsTarget(const ParsedSelect& query, size_t index) {
  if (query.grouping_sets.size() < 2) return false;
  const std::string text = ExpressionText(*query.targets[index].expr, {.kept = true});
  return std::any_of(query.targets.begin(), query.targets.begin() + ptrdiff_t(index),
                     [&](const ParsedTarget& other) { return ExpressionText(*other.expr, {.kept = true}) == text; });
}

ParsedExprPtr ColumnByNames(std::vector<std::string> names) {
  auto out = std::make_unique<ParsedExpr>(ExprKind::kColumn);
  out->names = std::move(names);
  return out;
}

// What is written and read again recurses.
constexpr int kQueriesMax = 1000;
constexpr size_t kCopiedBytesMax = size_t{4} << 20;

// Wraps the operand of a user-defined cast in a call of the cast's function.
void WrapInCastCall(ParsedExprPtr& operand, const Expr& cast) {
  const std::string mark = MarkOfCast(cast);
  if (mark.empty()) return;
  auto call = std::make_unique<ParsedExpr>(ExprKind::kFunction);
  call->names = {mark, std::string(kCastCall)};
  call->args.push_back(std::move(operand));
  operand = std::move(call);
}

Status WrapInCast(ParsedExprPtr& expr, const Expr& bound) {
  WrapInCastCall(expr, bound);
  ASSIGN_OR_RETURN(ParsedExprPtr cast, ParseExpression("NULL::" + StoredTypeName(bound.type)));
  cast->args[0] = std::move(expr);
  expr = std::move(cast);
  return OkStatus();
}

// Writes out only the user-defined cast on the way from `bound` to `last`, without a modifier that would truncate.
Status WrapInUserCast(ParsedExprPtr& expr, const Expr& bound, const Expr& last) {
  for (const Expr* e = &last; e->kind == Expr::Kind::kCast && e->type.oid != bound.type.oid; e = e->args[0].get()) {
    if (MarkOfCast(*e).empty()) continue;
    Expr cast = *e;
    const Oid result = ScalarPathOf(*e->cast).function->result;
    cast.type = {e->cast->function != nullptr ? result : ArrayTypeOf(result)};
    return WrapInCast(expr, cast);
  }
  return OkStatus();
}

// Whether all branches of CASE x WHEN … convert x to the same type.
bool ComparesAsOneType(const Expr& bound) {
  std::set<Oid> types;
  for (size_t i = 0; i + 1 < bound.args.size(); i += 2)
    if (!bound.args[i]->args.empty()) types.insert(bound.args[i]->args[0]->type.oid);
  return types.size() == 1;
}

// A type that users make may get another name.
void UseTypeId(Oid type, ParsedTypeName& name) {
  for (const ExtensionType& brought : ExtensionTypes())
    if (brought.has(type)) name.names = {ExtensionMarkOf(brought.function), std::string(brought.name)};
  const UserType* const made = FindUserType(type);
  if (made == nullptr) return;
  name.names = {std::string(kTypesByOid), std::to_string(made->info.oid)};
  name.array_dimensions = made->info.oid == type ? 0 : 1;
}

std::string MarkOf(const Function* function) { return function != nullptr ? ExtensionMarkOf(function->oid) : ""; }

// The function of the first comparison that IN, BETWEEN or an operator has become.
const Function* ComparisonIn(const Expr& bound) {
  if (bound.function != nullptr) return bound.function;
  if (!bound.operators.empty()) return bound.operators[0]->function;
  return bound.args.empty() ? nullptr : ComparisonIn(*bound.args[0]);
}

// IN and BETWEEN cannot name the schema of their operators, so they are written out.
Status SpellOutOperators(ParsedExprPtr& expr, const std::string& mark) {
  std::vector<std::string> args;
  for (const ParsedExprPtr& arg : expr->args) args.push_back("(" + ExpressionText(*arg, {.kept = true}) + ")");
  const auto test = [&](const char* plain, const char* negated) {
    return args[0] + " OPERATOR(" + QuoteIdentifier(mark) + "." + (expr->negated ? negated : plain) + ") ";
  };
  const auto range = [&](size_t low, size_t high) {
    return "(" + test(">=", "<") + args[low] + (expr->negated ? " OR " : " AND ") + test("<=", ">") + args[high] + ")";
  };
  std::string text;
  if (expr->kind == ExprKind::kBetween) {
    text = range(1, 2) + (!expr->symmetric ? "" : (expr->negated ? " AND " : " OR ") + range(2, 1));
  } else {
    for (size_t i = 1; i < args.size(); ++i) text += (i > 1 ? ", " : "") + args[i];
    if (args.size() > 2) text = (expr->negated ? "ALL (ARRAY[" : "ANY (ARRAY[") + text + "])";
    text.insert(0, test("=", "<>"));
  }
  if (text.size() > kCopiedBytesMax) return {Code::kResourceExhausted, "54001", "statement too complex"};
  ASSIGN_OR_RETURN(expr, ParseExpression(text));
  return OkStatus();
}

// Identifies the expression's own collation or operator (types/stored_objects.h).
Status UseObjectIds(ParsedExprPtr& expr, const Expr& bound) {
  const Oid collation = bound.type.collation & ~kExplicitCollation;
  if (expr->kind == ExprKind::kCollate && collation >= kFirstUserOid)
    expr->names = {std::string(kCollationsByOid), std::to_string(collation)};
  const bool is_implied = expr->kind == ExprKind::kIn || expr->kind == ExprKind::kBetween;
  const bool is_named = expr->kind == ExprKind::kOperator || expr->kind == ExprKind::kAnyArray ||
                        (expr->kind == ExprKind::kSubquery && !expr->args.empty());
  if ((!is_implied && !is_named) || expr->args[0]->kind == ExprKind::kRow) return OkStatus();
  const std::string mark = MarkOf(ComparisonIn(bound));
  if (mark.empty()) return OkStatus();
  if (is_implied) return SpellOutOperators(expr, mark);
  expr->names = {mark, expr->names.back()};
  return OkStatus();
}

// $1, or ($1)."#16400.2" for a field of it. Empty for any other expression.
std::string ParameterText(const Expr& bound) {
  if (bound.kind == Expr::Kind::kParameter) return "$" + std::to_string(bound.index + 1);
  const std::string attribute = StoredAttribute(bound);
  const std::string row = attribute.empty() ? "" : ParameterText(*bound.args[0]);
  return row.empty() ? "" : "(" + row + ")." + QuoteIdentifier(attribute);
}

}  // namespace

// A column of JOIN … USING is that of one side; one that FULL JOIN makes of two has no table.
std::vector<std::string> QueryNotes::NamesOf(const ScopeColumn& column, const Scope& scope) {
  if (!column.table.empty()) return {column.table, column.name};
  for (const Scope* level = &scope; level; level = level->parent)
    for (const ScopeColumn& other : level->columns)
      if (other.id == column.id && !other.table.empty() && other.access != Reach::kHidden)
        return {other.table, other.name};
  return {column.name};
}

void QueryNotes::Read(const ScopeColumn& column) { Need(column.table_oid, column.number); }

void QueryNotes::Need(uint32_t table, uint32_t column) {
  if (table == 0) return;
  for (CatalogReader::Dependency& need : needs_) {
    if (need.needed.value() == table && std::ranges::count(need.columns, column) == 0) need.columns.push_back(column);
  }
}

void QueryNotes::Bound(const ParsedExpr& expr, const ExprPtr& bound, const Scope& scope) {
  Note& note = notes_[&expr];
  if (note.bound) kept_.insert(kept_.end(), {note.bound, note.last});
  note.bound = note.last = bound;
  note.fields.clear();
  origins_[bound.get()] = &expr;
  if (expr.kind != ExprKind::kColumn || bound->kind != Expr::Kind::kColumn) return;
  const std::string table = expr.names.size() > 1 ? expr.names[expr.names.size() - 2] : "";
  for (const Scope* level = &scope; level; level = level->parent)
    for (const ScopeColumn& column : level->columns) {
      if (column.id != bound->column || column.access == Reach::kHidden) continue;
      if (column.name != expr.names.back() || (!table.empty() && column.table != table)) continue;
      Read(column);
      if (note.names.empty() || note.names.size() == 1) note.names = NamesOf(column, *level);
    }
}

const ParsedExpr& QueryNotes::Respell(const ParsedExpr& written, ParsedExprPtr meaning) {
  return *meanings_.try_emplace(&written, std::move(meaning)).first->second;
}

StatusOr<const ParsedExpr*> QueryNotes::SplitList(const ParsedExpr& in, const std::vector<bool>& reads_column) {
  const auto text_of = [&](size_t i) { return "(" + ExpressionText(*in.args[i], {.kept = true}) + ")"; };
  const std::string value = text_of(0);
  const bool keeps_list = std::ranges::count(reads_column, false) > 1;
  std::string list;
  std::string tests;
  for (size_t i = 1; i < in.args.size(); ++i) {
    const std::string item = text_of(i);
    copied_bytes_ += item.size();
    if (keeps_list && !reads_column[i - 1]) {
      list += (list.empty() ? "" : ", ") + item;
      continue;
    }
    copied_bytes_ += value.size();
    if (copied_bytes_ > kCopiedBytesMax) return Status{Code::kResourceExhausted, "54001", "statement too complex"};
    if (keeps_list || i > 1) tests += in.negated ? " AND " : " OR ";
    tests.append(value).append(in.negated ? " <> " : " = ").append(item);
  }
  if (keeps_list) tests.insert(0, value + (in.negated ? " NOT IN (" : " IN (") + list + ")");
  ASSIGN_OR_RETURN(ParsedExprPtr meaning, ParseExpression(tests));
  return &Respell(in, std::move(meaning));
}

void QueryNotes::Coerced(const ExprPtr& from, const ExprPtr& to) {
  if (from == to) return;
  const auto origin = origins_.find(from.get());
  if (origin == origins_.end()) return;
  Note& note = notes_[origin->second];
  kept_.push_back(note.last);
  note.last = to;
  origins_[to.get()] = origin->second;
}

void QueryNotes::Inserted(const ParsedSelect& source, size_t result, const ExprPtr& from, const ExprPtr& to) {
  for (const Expr* e = to.get(); e->kind == Expr::Kind::kCast; e = e->args[0].get())
    if (!MarkOfCast(*e).empty()) inserted_[&source][result] = {.bound = from, .last = to, .names = {}, .fields = {}};
}

void QueryNotes::Star(const ParsedExpr& star, const ScopeColumn& column, const Scope& scope) {
  Read(column);
  stars_[&star].push_back(NamesOf(column, scope));
}

void QueryNotes::FromTable(const ParsedFrom& item, const Table& table, const std::string& alias) {
  const bool is_virtual = table.virtual_table && !table.is_sequence();
  TableNote& note = tables_[&item];
  note.name = is_virtual ? ParsedTableName{.schema = table.schema_name, .name = table.name()}
                         : ParsedTableName{.schema = std::string(kRelationsById), .name = ToString(table.id())};
  note.alias = alias;
  if (!is_virtual) Need(table.id());
}

void QueryNotes::Need(DescriptorId table) {
  if (std::ranges::count(needs_, table, &CatalogReader::Dependency::needed) == 0) needs_.push_back({table, {}, {}});
}

void QueryNotes::RowType(const ParsedTypeName& name, const Table& table) {
  if (table.virtual_table) return;
  row_types_[&name] = table.id();
  Need(table.id());
}

void QueryNotes::DefinedTypes(const ParsedTypeName& name, Type type) { defined_[&name] = type; }

void QueryNotes::Columns(const ParsedFrom& item, const std::string& alias, std::vector<std::string> names) {
  tables_[&item].alias = alias;
  tables_[&item].columns = std::move(names);
}

void QueryNotes::Results(const std::vector<ParsedTarget>& targets, const std::vector<ResultColumn>& columns) {
  std::vector<std::string>& names = results_[&targets];
  names.clear();
  for (const ResultColumn& column : columns) names.push_back(column.name);
}

std::vector<CatalogReader::Dependency> QueryNotes::Needs() const {
  std::vector<CatalogReader::Dependency> out = needs_;
  for (CatalogReader::Dependency& need : out) std::sort(need.columns.begin(), need.columns.end());
  return out;
}

const QueryNotes::Note* QueryNotes::Find(const ParsedExpr& expr) const {
  const auto found = notes_.find(&expr);
  return found == notes_.end() ? nullptr : &found->second;
}

// ---- into the tree

Status QueryNotes::WriteInto(ParsedSelect& query) const { return Query(query, false); }

Status QueryNotes::Query(ParsedSelect& query, bool names_hidden) const {
  if (depth_ >= kQueriesMax) return {Code::kResourceExhausted, "54001", "statement too complex"};
  ++depth_;
  const Status status = Clauses(query, names_hidden);
  --depth_;
  return status;
}

Status QueryNotes::Clauses(ParsedSelect& query, bool names_hidden) const {
  RETURN_IF_ERROR(With(query.ctes));
  const bool is_block = query.set_operation == SetOperation::kNone && query.values.empty();
  if (query.left) RETURN_IF_ERROR(Query(*query.left, names_hidden));
  if (query.right) RETURN_IF_ERROR(Query(*query.right, names_hidden));
  for (auto& row : query.values) RETURN_IF_ERROR(Row(row));
  if (is_block) RETURN_IF_ERROR(Targets(query.targets, names_hidden));
  for (ParsedFromPtr& item : query.from) RETURN_IF_ERROR(FromItem(*item));
  if (query.where) RETURN_IF_ERROR(Expression(query.where));
  if (query.having) RETURN_IF_ERROR(Expression(query.having));
  for (ParsedExprPtr& key : query.group_by) RETURN_IF_ERROR(Key(query, key));
  for (ParsedExprPtr& key : query.distinct_on) RETURN_IF_ERROR(Key(query, key));
  for (ParsedWindow& window : query.windows) RETURN_IF_ERROR(Window(window));
  for (ParsedSortItem& item : query.order_by) RETURN_IF_ERROR(Key(query, item.expr));
  if (query.limit) RETURN_IF_ERROR(Expression(query.limit, Casts::kUserDefined));
  if (query.offset) RETURN_IF_ERROR(Expression(query.offset, Casts::kUserDefined));
  return OkStatus();
}

Status QueryNotes::WriteInto(ParsedNode& statement) const {
  auto* const query = std::get_if<ParsedSelectPtr>(&statement);
  return query != nullptr ? Query(**query, true) : Change(ClausesOfChange(statement));
}

Status QueryNotes::With(std::vector<ParsedCte>& ctes) const {
  for (ParsedCte& cte : ctes)
    RETURN_IF_ERROR(cte.query ? Query(*cte.query, false) : Change(ClausesOfChange(cte.change->node)));
  return OkStatus();
}

Status QueryNotes::Change(const ChangeClauses& change) const {
  RETURN_IF_ERROR(With(*change.ctes));
  if (change.insert != nullptr) RETURN_IF_ERROR(Insert(*change.insert));
  for (const ParsedFromPtr& item : change.from) RETURN_IF_ERROR(FromItem(*item));
  if (change.condition != nullptr && *change.condition) RETURN_IF_ERROR(Expression(*change.condition));
  RETURN_IF_ERROR(Assignments(change.set));
  for (ParsedMergeAction& action : change.actions) {
    if (action.condition) RETURN_IF_ERROR(Expression(action.condition));
    RETURN_IF_ERROR(Assignments(action.set));
    for (ParsedExprPtr& value : action.values) RETURN_IF_ERROR(Assigned(value));
  }
  return change.returning == nullptr || change.returning->empty() ? OkStatus() : Targets(*change.returning, false);
}

Status QueryNotes::Insert(ParsedInsert& insert) const {
  for (ParsedInsert::Column& column : insert.columns) RETURN_IF_ERROR(Steps(column.steps));
  if (insert.source && results_.contains(&insert.source->targets)) {
    for (ParsedTarget& target : insert.source->targets)  // an untyped literal takes the type of its column
      if (target.expr->kind == ExprKind::kString || target.expr->kind == ExprKind::kNull)
        assigned_.insert(target.expr.get());
    RETURN_IF_ERROR(Query(*insert.source, true));
    RETURN_IF_ERROR(CastResults(insert.source));
  } else if (insert.source) {  // each value was bound for its column
    for (std::vector<ParsedExprPtr>& row : insert.source->values)
      for (ParsedExprPtr& value : row) RETURN_IF_ERROR(Assigned(value));
  }
  if (!insert.on_conflict) return OkStatus();
  ParsedOnConflict& conflict = *insert.on_conflict;
  RETURN_IF_ERROR(List(conflict.expressions));
  if (conflict.target_where) RETURN_IF_ERROR(Expression(conflict.target_where));
  if (conflict.where) RETURN_IF_ERROR(Expression(conflict.where));
  return Assignments(conflict.set);
}

// Writes out the user-defined assignment casts of INSERT … SELECT. They apply after the query has compared its results,
// so a query that does so becomes a subquery.
Status QueryNotes::CastResults(ParsedSelectPtr& source) const {
  const auto casts = inserted_.find(source.get());
  if (casts == inserted_.end()) return OkStatus();
  if (source->targets.empty() || source->distinct || !source->distinct_on.empty() || !source->group_by.empty() ||
      !source->order_by.empty()) {
    auto outer = std::make_unique<ParsedSelect>();
    ParsedFrom& item = *outer->from.emplace_back(std::make_unique<ParsedFrom>());
    item.kind = ParsedFrom::Kind::kSubquery;
    item.alias.name = kInsertedQuery;
    for (size_t i = 0; i < results_.at(&source->targets).size(); ++i) {
      item.alias.columns.push_back("column" + std::to_string(i + 1));
      outer->targets.push_back({.expr = ColumnByNames({item.alias.name, item.alias.columns.back()}), .alias = ""});
      const ParsedExpr* const result = i < source->targets.size() ? source->targets[i].expr.get() : nullptr;
      if (result != nullptr && (result->kind == ExprKind::kNull || result->kind == ExprKind::kString)) {
        // A subquery would resolve an untyped literal to text.
        ASSIGN_OR_RETURN(outer->targets[i].expr, ParseExpression(ExpressionText(*result, {.kept = true})));
      }
    }
    outer->ctes.swap(source->ctes);
    item.subquery = std::move(source);
    source = std::move(outer);
  }
  for (const auto& [result, note] : casts->second)
    RETURN_IF_ERROR(WrapInUserCast(source->targets[result].expr, *note.bound, *note.last));
  return OkStatus();
}

Status QueryNotes::Assignments(std::span<ParsedAssignment> set) const {
  for (ParsedAssignment& assignment : set) {
    RETURN_IF_ERROR(Steps(assignment.steps));
    if (assignment.expr) RETURN_IF_ERROR(Assigned(assignment.expr));
  }
  return OkStatus();
}

Status QueryNotes::Steps(std::vector<ParsedStep>& steps) const {
  for (ParsedStep& step : steps) {
    if (step.lower) RETURN_IF_ERROR(Expression(step.lower, Casts::kUserDefined));
    if (step.upper) RETURN_IF_ERROR(Expression(step.upper, Casts::kUserDefined));
  }
  return OkStatus();
}

// The cast of an assignment is left out: written as a cast, it would truncate a value that it must refuse.
Status QueryNotes::Assigned(ParsedExprPtr& value) const {
  if (value->kind == ExprKind::kRow && std::ranges::count(value->args, ExprKind::kStar, &ParsedExpr::kind) == 0) {
    for (ParsedExprPtr& field : value->args) RETURN_IF_ERROR(Assigned(field));
    return OkStatus();
  }
  const bool is_string = value->kind == ExprKind::kString;
  RETURN_IF_ERROR(Expression(value, Casts::kUserDefined));
  const bool has_length = is_string && value->kind == ExprKind::kCast && !value->type.modifiers.empty();
  if (has_length) value->type.modifiers.clear();
  return OkStatus();
}

// (value).*, or p.* of a routine's parameter.
bool QueryNotes::IsStarOfValue(const ParsedExpr& expr) const {
  return expr.kind == ExprKind::kStar &&
         (!expr.args.empty() || (Find(expr) && !ParameterText(*Find(expr)->bound).empty()));
}

Status QueryNotes::Targets(std::vector<ParsedTarget>& list, bool names_hidden) const {
  const auto results = results_.find(&list);
  std::vector<ParsedTarget> targets;
  for (ParsedTarget& target : list) {
    const auto star = stars_.find(target.expr.get());
    if (star == stars_.end() && IsStarOfValue(*target.expr)) {
      std::vector<ParsedExprPtr> attributes;
      RETURN_IF_ERROR(ExpandAttributes(std::move(target.expr), attributes));
      for (ParsedExprPtr& attribute : attributes) targets.push_back({.expr = std::move(attribute), .alias = ""});
      continue;
    }
    if (star == stars_.end()) {
      if (target.expr->kind == ExprKind::kStar) continue;  // of a table without columns
      RETURN_IF_ERROR(assigned_.erase(target.expr.get()) > 0 ? Assigned(target.expr) : Expression(target.expr));
      targets.push_back(std::move(target));
      continue;
    }
    for (const std::vector<std::string>& names : star->second)
      targets.push_back({.expr = ColumnByNames(names), .alias = ""});
  }
  list = std::move(targets);
  // SEARCH and CYCLE add results.
  if (results == results_.end() || results->second.size() < list.size())
    return InternalError("a query's results are not those that were noted");
  for (size_t i = 0; i < list.size(); ++i) {
    ParsedTarget& target = list[i];
    const std::string& name = results->second[i];
    const bool is_column = target.expr->kind == ExprKind::kColumn;
    const bool says_it = is_column ? target.expr->names.back() == name : names_hidden && name == "?column?";
    target.alias = says_it ? "" : name;
  }
  return OkStatus();
}

// A key that means a result, by number or name, becomes what the result is. Results of set operations have numbers
// only.
Status QueryNotes::Key(ParsedSelect& query, ParsedExprPtr& key) const {
  const bool is_name = key->kind == ExprKind::kColumn && key->names.size() == 1;
  if (Find(*key) || (key->kind != ExprKind::kInteger && !is_name)) return Expression(key);
  const auto results = results_.find(&query.targets);
  if (results == results_.end()) return InternalError("a query's results were not noted");
  const std::vector<std::string>& names = results->second;
  size_t index = size_t(key->integer - 1);
  if (is_name) index = size_t(std::find(names.begin(), names.end(), key->names[0]) - names.begin());
  if (index >= names.size()) return InternalError("a query has no such result");
  const bool is_block = query.set_operation == SetOperation::kNone && query.values.empty();
  const ParsedExpr* result = is_block ? query.targets[index].expr.get() : nullptr;
  while (result && result->kind == ExprKind::kCast) result = result->args[0].get();
  const bool is_bare =
      result && result->kind == ExprKind::kColumn && result->names.size() == 1;  // a result may hide it
  const bool by_number =
      !result || is_bare || IsLiteralKind(result->kind) || HasQuery(*result) || RepeatsTarget(query, index);
  if (by_number) {
    key = std::make_unique<ParsedExpr>(ExprKind::kInteger);
    key->integer = int64_t(index) + 1;
    return OkStatus();
  }
  const std::string text = ExpressionText(*query.targets[index].expr, {.kept = true});
  copied_bytes_ += text.size();
  if (copied_bytes_ > kCopiedBytesMax) return {Code::kResourceExhausted, "54001", "statement too complex"};
  ASSIGN_OR_RETURN(key, ParseExpression(text));
  return OkStatus();
}

Status QueryNotes::FromItem(ParsedFrom& item) const {
  if (item.left) RETURN_IF_ERROR(FromItem(*item.left));
  if (item.right) RETURN_IF_ERROR(FromItem(*item.right));
  if (item.on) RETURN_IF_ERROR(Expression(item.on));
  if (const auto names = using_.find(&item); names != using_.end()) {
    item.natural = false;
    item.using_columns = names->second;
  }
  RETURN_IF_ERROR(List(item.functions));
  for (std::vector<ParsedFrom::Definition>& columns : item.definitions)
    for (ParsedFrom::Definition& column : columns)
      if (const auto type = defined_.find(&column.type); type != defined_.end())
        UseTypeId(type->second.oid, column.type);
  for (ParsedExprPtr& argument : item.sample_arguments) RETURN_IF_ERROR(Expression(argument, Casts::kUserDefined));
  if (item.sample_seed) RETURN_IF_ERROR(Expression(item.sample_seed, Casts::kUserDefined));
  if (item.subquery) RETURN_IF_ERROR(Query(*item.subquery, false));
  const auto note = tables_.find(&item);
  if (note == tables_.end()) return OkStatus();
  const bool only = item.table.only;
  if (!note->second.name.name.empty()) item.table = note->second.name;
  item.table.only = only;
  item.alias.name = note->second.alias;
  if (!note->second.columns.empty()) item.alias.columns = note->second.columns;
  return OkStatus();
}

Status QueryNotes::List(std::vector<ParsedExprPtr>& list) const {
  for (ParsedExprPtr& expr : list)
    if (expr) RETURN_IF_ERROR(Expression(expr));
  return OkStatus();
}

Status QueryNotes::Sort(std::vector<ParsedSortItem>& items) const {
  for (ParsedSortItem& item : items) RETURN_IF_ERROR(Expression(item.expr));
  return OkStatus();
}

Status QueryNotes::Window(ParsedWindow& window) const {
  RETURN_IF_ERROR(List(window.partition_by));
  RETURN_IF_ERROR(Sort(window.order_by));
  if (window.start_offset) RETURN_IF_ERROR(Expression(window.start_offset, Casts::kUserDefined));
  if (window.end_offset) RETURN_IF_ERROR(Expression(window.end_offset, Casts::kUserDefined));
  return OkStatus();
}

// A constant in the words of its type: 'x'::text.
Status QueryNotes::Literal(ParsedExprPtr& expr, const Note& note) const {
  const Expr* constant = note.last.get();
  while (constant->kind == Expr::Kind::kCast) constant = constant->args[0].get();
  if (constant->kind != Expr::Kind::kConstant || constant->type.oid == oid::kUnknown) return OkStatus();
  ASSIGN_OR_RETURN(expr, ParseExpression(StoredConstant(*constant)));
  return OkStatus();
}

// ROW(a, b) of a composite type becomes pg_type."16400"(a, b), with NULL for each dropped attribute.
Status QueryNotes::TypedRow(ParsedExprPtr& row, Oid type) const {
  RETURN_IF_ERROR(Parts(*row));
  auto call = std::make_unique<ParsedExpr>(ExprKind::kFunction);
  call->names = {std::string(kTypesByOid), std::to_string(type)};
  size_t next = 0;
  for (const UserType::Field& field : FindUserType(type)->fields) {
    const bool is_given = !field.dropped && next < row->args.size();
    call->args.push_back(is_given ? std::move(row->args[next++]) : std::make_unique<ParsedExpr>(ExprKind::kNull));
  }
  row = std::move(call);
  return OkStatus();
}

// (value).* stands for the attributes that its type has now.
Status QueryNotes::ExpandAttributes(ParsedExprPtr star, std::vector<ParsedExprPtr>& out) const {
  const Note* const note = Find(star->args.empty() ? *star : *star->args[0]);
  if (note == nullptr) return InternalError("the type of a value with attributes was not noted");
  std::vector<std::string> names = note->fields;
  if (std::set(names.begin(), names.end()).size() < names.size())
    return UnsupportedError("(…).* of a record with duplicate field names in a stored query");
  const UserType* const type = FindUserType(BaseTypeOf(note->bound->type.oid));
  for (uint32_t i = 0; type != nullptr && i < type->fields.size(); ++i)
    if (!type->fields[i].dropped) names.push_back(PartName({type->info.oid, i + 1}));
  ParsedExprPtr& value = star->args.empty() ? star : star->args[0];
  RETURN_IF_ERROR(Expression(value));
  const std::string text = "(" + ExpressionText(*value, {.kept = true}) + ").";
  for (const std::string& name : names) {
    copied_bytes_ += text.size();
    if (copied_bytes_ > kCopiedBytesMax) return {Code::kResourceExhausted, "54001", "statement too complex"};
    ASSIGN_OR_RETURN(out.emplace_back(), ParseExpression(text + QuoteIdentifier(name)));
  }
  return OkStatus();
}

Status QueryNotes::Row(std::vector<ParsedExprPtr>& fields) const {
  std::vector<ParsedExprPtr> out;
  for (ParsedExprPtr& field : fields) {
    if (IsStarOfValue(*field)) RETURN_IF_ERROR(ExpandAttributes(std::move(field), out));
    else RETURN_IF_ERROR(Expression(out.emplace_back(std::move(field))));
  }
  fields = std::move(out);
  return OkStatus();
}

Status QueryNotes::FormClauses(ParsedExpr& call) const {
  const auto form = forms_.find(&call);
  if (form == forms_.end()) return OkStatus();
  const auto& [clauses, type] = form->second;
  call.text = clauses;
  if (type.oid == oid::kInvalid || row_types_.contains(&call.type)) return OkStatus();
  ASSIGN_OR_RETURN(const ParsedExprPtr cast, ParseExpression("NULL::" + StoredTypeName(type)));
  call.type = cast->type;
  UseTypeId(type.oid, call.type);
  return OkStatus();
}

Status QueryNotes::Parts(ParsedExpr& expr) const {
  if (expr.kind == ExprKind::kFunction) RETURN_IF_ERROR(FormClauses(expr));
  if (expr.kind == ExprKind::kRow) return Row(expr.args);
  // What a cast is about, and what CASE compares, is shown without the type it gets there.
  const bool begins_plain = expr.kind == ExprKind::kCase || expr.kind == ExprKind::kCast;
  if (begins_plain && expr.args[0]) {
    const bool is_cast_once = expr.kind == ExprKind::kCase && Find(expr) && ComparesAsOneType(*Find(expr)->bound);
    RETURN_IF_ERROR(Expression(expr.args[0], is_cast_once ? Casts::kUserDefined : Casts::kHidden));
  }
  for (size_t i = begins_plain ? 1 : 0; i < expr.args.size(); ++i)
    if (expr.args[i]) RETURN_IF_ERROR(Expression(expr.args[i]));
  RETURN_IF_ERROR(Sort(expr.order_by));
  if (expr.filter) RETURN_IF_ERROR(Expression(expr.filter));
  if (expr.over) RETURN_IF_ERROR(Window(*expr.over));
  return expr.subquery ? Query(*expr.subquery, true) : OkStatus();
}

Status QueryNotes::Expression(ParsedExprPtr& expr, Casts casts) const {
  const Note* const note = Find(*expr);
  if (const auto meaning = meanings_.find(expr.get()); meaning != meanings_.end()) expr.swap(meaning->second);
  if (field_calls_.contains(expr.get()) && expr->kind == ExprKind::kFunction) {
    expr->kind = ExprKind::kField;
    expr->text = std::exchange(expr->names, {})[0];
  }
  if (type_calls_.contains(expr.get()) && expr->kind == ExprKind::kFunction) {
    expr->kind = ExprKind::kCast;
    expr->type.names = std::exchange(expr->names, {});
  }
  if (const auto table = row_types_.find(&expr->type); table != row_types_.end())
    expr->type.names = {std::string(kRelationsById), ToString(table->second)};
  if (const auto call = calls_.find(expr.get()); call != calls_.end() && expr->kind == ExprKind::kFunction) {
    if (const std::string mark = MarkOf(call->second); !mark.empty()) expr->names = {mark, expr->names.back()};
    else if (call->second->name == "gen_random_uuid") expr->names = {"gen_random_uuid"};  // without pgcrypto's schema
  }
  if (!note) return Parts(*expr);
  if (expr->kind == ExprKind::kRow && HoldsComposite(note->bound->type.oid))
    return TypedRow(expr, note->bound->type.oid);
  const ExprPtr bound = note->bound, last = note->last;
  const bool is_literal = IsLiteralKind(expr->kind);
  const bool is_typed = expr->kind == ExprKind::kCast && bound->kind == Expr::Kind::kConstant &&
                        (expr->args[0]->kind == ExprKind::kString ||
                         (expr->args[0]->kind == ExprKind::kNull && bound->type.oid < kFirstUserOid &&
                          bound->type.typmod < 0 && bound->type.oid != oid::kRecord));
  const auto hide = [&] { return casts == Casts::kHidden ? OkStatus() : WrapInUserCast(expr, *bound, *last); };
  if (is_literal && casts != Casts::kShown && bound->type.oid != oid::kUnknown) return hide();
  const bool is_name = expr->kind == ExprKind::kColumn || expr->kind == ExprKind::kStar;
  if (const std::string parameter = is_name ? ParameterText(*bound) : ""; !parameter.empty()) {
    ASSIGN_OR_RETURN(expr, ParseExpression(parameter));
  } else if (is_literal || is_typed) {
    RETURN_IF_ERROR(Literal(expr, *note));
  } else {
    if (!note->names.empty()) expr->names = note->names;
    const Note* const operand = expr->kind == ExprKind::kCast ? Find(*expr->args[0]) : nullptr;
    RETURN_IF_ERROR(Parts(*expr));
    for (const Expr* e = bound.get(); operand && e->cast && e->type.oid != operand->bound->type.oid;
         e = e->args[0].get())
      WrapInCastCall(expr->args[0], *e);
    if (expr->kind == ExprKind::kCast) UseTypeId(bound->type.oid, expr->type);
    const bool is_row_cast = expr->kind == ExprKind::kCast && expr->args[0]->kind == ExprKind::kFunction &&
                             expr->args[0]->names == expr->type.names && expr->type.array_dimensions == 0;
    // The cast of an ARRAY[…] is written at its elements.
    const bool is_array_cast = expr->kind == ExprKind::kCast && expr->args[0]->kind == ExprKind::kArray &&
                               !expr->args[0]->args.empty() && bound->type.oid == ArrayTypeOf(oid::kText) &&
                               bound->function == &ArrayConstructor();
    if (is_row_cast || is_array_cast) expr = ParsedExprPtr(std::move(expr->args[0]));
    if (const std::string attribute = StoredAttribute(*bound); expr->kind == ExprKind::kField && !attribute.empty())
      expr->text = attribute;
    RETURN_IF_ERROR(UseObjectIds(expr, *bound));
  }
  if (expr->kind == ExprKind::kCase && !expr->args.back()) {  // PostgreSQL says what there is otherwise
    ASSIGN_OR_RETURN(expr->args.back(), ParseExpression("NULL::" + StoredTypeName({bound->type.oid, -1})));
  }
  if (expr->kind == ExprKind::kCollate && bound->type.oid == oid::kUnknown) {  // its literal has got the type
    if (!IsCollatable(last->type.oid)) expr = ParsedExprPtr(std::move(expr->args[0]));
    return OkStatus();
  }
  if (casts != Casts::kShown) return hide();
  std::vector<const Expr*> added;  // from the last to the first
  for (const Expr* e = last.get(); e != bound.get() && e->kind == Expr::Kind::kCast; e = e->args[0].get())
    if (e->type.oid != oid::kRecord) added.push_back(e);
  for (auto cast = added.rbegin(); cast != added.rend(); ++cast) RETURN_IF_ERROR(WrapInCast(expr, **cast));
  return OkStatus();
}

}  // namespace orrery::sql
