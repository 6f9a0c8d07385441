// SELECT, INSERT, UPDATE and DELETE of PostgreSQL's raw parse tree.
#include "sql/parser/postgres_forms.h"
#include "sql/parser/postgres_query_tree.h"

namespace orrery::sql {

namespace {
// An operator's own position is behind its left side.
int StartOf(const ParsedExpr& expr) {
  const bool has_left = expr.kind == ParsedExpr::Kind::kOperator && expr.args.size() == 2;
  return has_left ? StartOf(*expr.args[0]) : expr.position;
}
}  // namespace

ParsedTableName PostgresQueryTree::TableName(const ::RangeVar* node) {
  return {.catalog = Text(node->catalogname),
          .schema = Text(node->schemaname),
          .name = Text(node->relname),
          .position = node->location,
          .only = !node->inh};
}

ParsedAlias PostgresQueryTree::AliasOf(const ::Alias* node) {
  if (!node) return {};
  return {.name = Text(node->aliasname), .columns = Strings(node->colnames)};
}

ParsedSelectPtr PostgresQueryTree::Select(const ::Node* node) {
  if (!node || !state_.status().ok()) return nullptr;
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return nullptr;
  if (!IsA(node, SelectStmt)) return state_.Unsupported("this kind of query");
  return SelectOfKind(As<::SelectStmt>(node));
}

// A chain of set operations leans to the left, and may be as long as it likes: that is no nesting.
ParsedSelectPtr PostgresQueryTree::SelectOfKind(const ::SelectStmt* node) {
  std::vector<const ::SelectStmt*> chain = {node};
  while (chain.back()->op != SETOP_NONE) chain.push_back(chain.back()->larg);
  ParsedSelectPtr out;
  for (; !chain.empty(); chain.pop_back()) {
    const ::SelectStmt* const at = chain.back();
    if (at->intoClause && at->intoClause != into_)
      return state_.SyntaxError("SELECT ... INTO is not allowed here", at->intoClause->rel->location);
    auto select = std::make_unique<ParsedSelect>();
    select->ctes = With(at->withClause);
    if (at->op == SETOP_NONE) {
      SelectBlock(at, *select);
    } else {
      select->set_operation = at->op == SETOP_UNION       ? SetOperation::kUnion
                              : at->op == SETOP_INTERSECT ? SetOperation::kIntersect
                                                          : SetOperation::kExcept;
      select->set_all = at->all;
      select->left = std::move(out);
      select->right = Select(reinterpret_cast<const ::Node*>(at->rarg));
    }
    SelectTail(at, *select);
    out = std::move(select);
  }
  return out;
}

void PostgresQueryTree::SelectBlock(const ::SelectStmt* node, ParsedSelect& out) {
  for (int i = 0; i < list_length(node->valuesLists) && state_.status().ok(); ++i)
    Expressions(Element<::List>(node->valuesLists, i), out.values.emplace_back());
  if (node->distinctClause) {
    out.distinct = true;
    if (linitial(node->distinctClause)) Expressions(node->distinctClause, out.distinct_on);
  }
  out.targets = Targets(node->targetList);
  out.from = From(node->fromClause);
  out.where = Expression(node->whereClause);
  GroupBy(node, out);
  out.having = Expression(node->havingClause);
  for (int i = 0; i < list_length(node->windowClause) && state_.status().ok(); ++i)
    out.windows.push_back(Window(Element<::WindowDef>(node->windowClause, i)));
}

void PostgresQueryTree::SelectTail(const ::SelectStmt* node, ParsedSelect& out) {
  out.order_by = SortItems(node->sortClause);
  const bool limit_all =
      node->limitCount && IsA(node->limitCount, A_Const) && As<::A_Const>(node->limitCount)->isnull;
  if (!limit_all) out.limit = Expression(node->limitCount);
  out.offset = Expression(node->limitOffset);
  out.with_ties = node->limitCount && node->limitOption == LIMIT_OPTION_WITH_TIES;
  out.locking = Locking(node->lockingClause);
}

std::vector<ParsedCte> PostgresQueryTree::With(const ::WithClause* node) {
  std::vector<ParsedCte> out;
  if (!node) return out;
  for (int i = 0; i < list_length(node->ctes) && state_.status().ok(); ++i) {
    const auto* cte = Element<::CommonTableExpr>(node->ctes, i);
    ParsedCte& item = out.emplace_back();
    item.name = Text(cte->ctename);
    item.columns = Strings(cte->aliascolnames);
    item.position = cte->location;
    item.recursive = node->recursive;
    item.materialized = cte->ctematerialized == CTEMaterializeAlways  ? ParsedCte::Materialized::kAlways
                        : cte->ctematerialized == CTEMaterializeNever ? ParsedCte::Materialized::kNever
                                                                      : ParsedCte::Materialized::kDefault;
    SearchAndCycle(cte, item);
    if (IsA(cte->ctequery, SelectStmt)) {
      item.query = Select(cte->ctequery);
    } else {
      item.change = ChangeInWith(cte->ctequery);
    }
  }
  return out;
}

std::shared_ptr<const ParsedStatement> PostgresQueryTree::ChangeInWith(const ::Node* node) {
  auto out = std::make_shared<ParsedStatement>();
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return out;
  switch (nodeTag(node)) {
    case T_InsertStmt: out->node = Insert(As<::InsertStmt>(node)); break;
    case T_UpdateStmt: out->node = Update(As<::UpdateStmt>(node)); break;
    case T_DeleteStmt: out->node = Delete(As<::DeleteStmt>(node)); break;
    case T_MergeStmt: out->node = Merge(As<::MergeStmt>(node)); break;
    default: state_.Unsupported("this statement in WITH");
  }
  out->parameter_count = parameter_count_;
  return out;
}

std::vector<ParsedTarget> PostgresQueryTree::Targets(const ::List* list) {
  std::vector<ParsedTarget> out;
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i) {
    const auto* target = Element<::ResTarget>(list, i);
    ParsedTarget& item = out.emplace_back();
    item.alias = Text(target->name);
    item.position = target->location;
    item.expr = Expression(target->val);
  }
  return out;
}

std::vector<ParsedFromPtr> PostgresQueryTree::From(const ::List* list) {
  std::vector<ParsedFromPtr> out;
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i) out.push_back(FromItem(Element<::Node>(list, i)));
  return out;
}

ParsedFromPtr PostgresQueryTree::FromItem(const ::Node* node) {
  if (!node || !state_.status().ok()) return nullptr;
  const auto level = state_.EnterQuery();
  if (state_.TooDeep()) return nullptr;
  auto out = std::make_unique<ParsedFrom>();
  switch (nodeTag(node)) {
    case T_RangeVar: {
      const auto* range = As<::RangeVar>(node);
      out->table = TableName(range);
      out->position = range->location;
      out->alias = AliasOf(range->alias);
      // Views of what functions of the same names give.
      const bool is_of_zones = out->table.name == "pg_timezone_names" || out->table.name == "pg_timezone_abbrevs";
      if (is_of_zones && (out->table.schema.empty() || out->table.schema == "pg_catalog")) {
        out->kind = ParsedFrom::Kind::kFunction;
        out->functions.push_back(std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, range->location));
        out->functions[0]->names = {"pg_catalog", out->table.name};
      }
      return out;
    }
    case T_RangeSubselect: {
      const auto* range = As<::RangeSubselect>(node);
      out->kind = ParsedFrom::Kind::kSubquery;
      out->lateral = range->lateral;
      out->alias = AliasOf(range->alias);
      if (out->alias.name.empty()) out->alias.name = state_.NewSubqueryAlias();
      out->subquery = Select(range->subquery);
      return out;
    }
    case T_RangeFunction:
      if (ParsedFromPtr table = CatalogFunction(As<::RangeFunction>(node))) return table;
      return FromFunction(As<::RangeFunction>(node));
    case T_JoinExpr: return Join(As<::JoinExpr>(node));
    case T_RangeTableSample: return Sample(As<::RangeTableSample>(node));
    case T_JsonTable: {
      const auto* const table = As<::JsonTable>(node);
      return PostgresForms(state_, *this).JsonTable(table, AliasOf(table->alias));
    }
    case T_RangeTableFunc: {
      const auto* const table = As<::RangeTableFunc>(node);
      return PostgresForms(state_, *this).XmlTable(table, AliasOf(table->alias));
    }
    default: return state_.Unsupported("this kind of table expression");
  }
}

namespace {

ParsedExprPtr Call(std::string_view function, ParsedExprPtr first, ParsedExprPtr second) {
  auto call = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kFunction, -1);
  call->names = {"pg_catalog", std::string(function)};
  call->args.push_back(std::move(first));
  if (second) call->args.push_back(std::move(second));
  return call;
}

}  // namespace

// pg_options_to_table(options): "name=value" taken apart.
ParsedFromPtr PostgresQueryTree::OptionsTable(const ::RangeFunction* node, const ::FuncCall* call) {
  const auto option = [] {
    auto column = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kColumn, -1);
    column->names = {"option"};
    return column;
  };
  const auto text = [](std::string_view value) {
    auto literal = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kString, -1);
    literal->text = value;
    return literal;
  };
  auto array = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kCast, call->location);
  array->type.names = {"pg_catalog", "text"};
  array->type.array_dimensions = 1;
  array->args.push_back(Expression(static_cast<const ::Node*>(linitial(call->args))));
  auto options = std::make_unique<ParsedFrom>();
  options->kind = ParsedFrom::Kind::kFunction;
  options->alias.name = "option";
  options->functions.push_back(Call("unnest", std::move(array), nullptr));
  auto out = std::make_unique<ParsedFrom>();
  out->kind = ParsedFrom::Kind::kSubquery;
  out->lateral = true;
  out->position = call->location;
  out->alias = AliasOf(node->alias);
  if (out->alias.name.empty()) out->alias.name = "pg_options_to_table";
  out->subquery = std::make_unique<ParsedSelect>();
  out->subquery->from.push_back(std::move(options));
  for (const char* const pattern : {"^[^=]*", "^[^=]*=(.*)$"}) {
    ParsedTarget& target = out->subquery->targets.emplace_back();
    target.alias = out->subquery->targets.size() == 1 ? "option_name" : "option_value";
    target.expr = Call("substring", option(), text(pattern));
  }
  return out;
}

// Functions of pg_catalog that stand behind its views, and so are those; null for any other.
ParsedFromPtr PostgresQueryTree::CatalogFunction(const ::RangeFunction* node) {
  struct Name {
    std::string_view function;
    const char* table;
  };
  static constexpr Name kNames[] = {
      {"pg_show_all_settings", "pg_settings"},
      {"pg_get_keywords", "pg_get_keywords()"},
      {"pg_cursor", "pg_cursors"},
      {"pg_prepared_statement", "pg_prepared_statements"},
      {"pg_lock_status", "pg_locks"},
      {"pg_available_extensions", "pg_available_extensions()"},
  };
  const auto* const call = static_cast<const ::Node*>(linitial(static_cast<const ::List*>(linitial(node->functions))));
  if (list_length(node->functions) != 1 || node->ordinality || node->coldeflist || !IsA(call, FuncCall)) return nullptr;
  const std::vector<std::string> names = Strings(As<::FuncCall>(call)->funcname);
  if (names.size() > 1 && names[0] != "pg_catalog") return nullptr;
  const int arguments = list_length(As<::FuncCall>(call)->args);
  if (names.back() == "pg_options_to_table" && arguments == 1) return OptionsTable(node, As<::FuncCall>(call));
  if (arguments > 0) return nullptr;
  for (const Name& name : kNames) {
    if (name.function != names.back()) continue;
    auto out = std::make_unique<ParsedFrom>();
    out->kind = ParsedFrom::Kind::kTable;
    out->position = As<::FuncCall>(call)->location;
    out->alias = AliasOf(node->alias);
    if (out->alias.name.empty()) out->alias.name = names.back();
    out->table.schema = "pg_catalog";
    out->table.name = name.table;
    return out;
  }
  return nullptr;
}

std::vector<ParsedFrom::Definition> PostgresQueryTree::Definitions(const ::List* list) {
  std::vector<ParsedFrom::Definition> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* column = Element<::ColumnDef>(list, i);
    if (column->collClause) state_.Unsupported("COLLATE in a column definition list", column->location);
    out.push_back({Text(column->colname), TypeName(column->typeName)});
  }
  return out;
}

ParsedFromPtr PostgresQueryTree::FromFunction(const ::RangeFunction* node) {
  auto out = std::make_unique<ParsedFrom>();
  out->kind = ParsedFrom::Kind::kFunction;
  out->lateral = node->lateral;
  out->with_ordinality = node->ordinality;
  out->alias = AliasOf(node->alias);
  for (int i = 0; i < list_length(node->functions) && state_.status().ok(); ++i) {
    const auto* pair = Element<::List>(node->functions, i);
    if (list_length(pair) > 1 && lsecond(pair)) {
      out->definitions.resize(size_t(i) + 1);
      out->definitions.back() = Definitions(static_cast<const ::List*>(lsecond(pair)));
    }
    out->functions.push_back(Expression(static_cast<const ::Node*>(linitial(pair))));
  }
  if (node->coldeflist) {
    out->definitions = {Definitions(node->coldeflist)};
    out->defines_all = true;
  }
  if (state_.status().ok()) out->position = out->functions[0]->position;
  return out;
}

ParsedFromPtr PostgresQueryTree::Join(const ::JoinExpr* node) {
  auto out = std::make_unique<ParsedFrom>();
  out->kind = ParsedFrom::Kind::kJoin;
  switch (node->jointype) {
    case JOIN_INNER: out->join = JoinType::kInner; break;
    case JOIN_LEFT: out->join = JoinType::kLeft; break;
    case JOIN_RIGHT: out->join = JoinType::kRight; break;
    case JOIN_FULL: out->join = JoinType::kFull; break;
    default: return state_.Unsupported("this kind of join");
  }
  out->using_alias = AliasOf(node->join_using_alias).name;
  out->natural = node->isNatural;
  out->using_columns = Strings(node->usingClause);
  out->alias = AliasOf(node->alias);
  out->left = FromItem(node->larg);
  out->right = FromItem(node->rarg);
  out->on = Expression(node->quals);
  return out;
}

std::vector<ParsedLocking> PostgresQueryTree::Locking(const ::List* list) {
  std::vector<ParsedLocking> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* clause = Element<::LockingClause>(list, i);
    ParsedLocking& item = out.emplace_back();
    switch (clause->strength) {
      case LCS_FORKEYSHARE: item.strength = RowLock::kKeyShare; break;
      case LCS_FORSHARE: item.strength = RowLock::kShare; break;
      case LCS_FORNOKEYUPDATE: item.strength = RowLock::kNoKeyUpdate; break;
      default: item.strength = RowLock::kUpdate; break;
    }
    item.wait = clause->waitPolicy == LockWaitError  ? RowWait::kNowait
                : clause->waitPolicy == LockWaitSkip ? RowWait::kSkipLocked
                                                     : RowWait::kBlock;
    for (int j = 0; j < list_length(clause->lockedRels); ++j)
      item.of.push_back(TableName(Element<::RangeVar>(clause->lockedRels, j)));
  }
  return out;
}

std::vector<ParsedStep> PostgresQueryTree::Steps(const ::List* list, int location) {
  std::vector<ParsedStep> out;
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i) {
    const auto* step = static_cast<const ::Node*>(list_nth(list, i));
    ParsedStep& item = out.emplace_back();
    if (IsA(step, String)) {
      item.field = Text(strVal(step));
    } else if (IsA(step, A_Indices)) {
      const auto* indices = As<::A_Indices>(step);
      item.slice = indices->is_slice;
      item.lower = Expression(indices->lidx);
      item.upper = Expression(indices->uidx);
    } else {
      state_.SyntaxError("row expansion via \"*\" is not supported here", location);
    }
  }
  return out;
}

namespace {

// Whether ROW(…) has entries such as t.*.
bool HasStar(const ::List* row) {
  for (int i = 0; i < list_length(row); ++i) {
    const auto* entry = static_cast<const ::Node*>(list_nth(row, i));
    if (!IsA(entry, ColumnRef)) continue;
    const ::List* names = reinterpret_cast<const ::ColumnRef*>(entry)->fields;
    if (IsA(static_cast<const ::Node*>(list_nth(names, list_length(names) - 1)), A_Star)) return true;
  }
  return false;
}

// The row's entries as the columns of a query.
ParsedExprPtr SelectOf(ParsedExprPtr row) {
  if (!row) return row;
  auto out = std::make_unique<ParsedExpr>(ParsedExpr::Kind::kSubquery, row->position);
  out->subquery_kind = ParsedExpr::SubqueryKind::kScalar;
  out->names.emplace_back("=");
  out->subquery = std::make_unique<ParsedSelect>();
  for (ParsedExprPtr& entry : row->args) out->subquery->targets.push_back({.expr = std::move(entry), .alias = ""});
  return out;
}

}  // namespace

std::vector<ParsedAssignment> PostgresQueryTree::Assignments(const ::List* list) {
  std::vector<ParsedAssignment> out;
  for (int i = 0; i < list_length(list) && state_.status().ok(); ++i) {
    const auto* target = Element<::ResTarget>(list, i);
    ParsedAssignment& item = out.emplace_back();
    item.column = Text(target->name);
    item.position = target->location;
    item.steps = Steps(target->indirection, target->location);
    const ::Node* value = target->val;
    if (value && IsA(value, MultiAssignRef)) {
      const auto* multi = As<::MultiAssignRef>(value);
      if (IsA(multi->source, SubLink) && As<::SubLink>(multi->source)->subLinkType == EXPR_SUBLINK) {
        item.field = size_t(multi->colno - 1);
        item.fields = size_t(multi->ncolumns);
        if (item.field == 0) item.expr = Expression(multi->source);
        continue;
      }
      if (!IsA(multi->source, RowExpr)) {
        const ParsedExprPtr source = Expression(multi->source);
        if (!source) return out;
        state_.Fail(Status(Code::kUnimplemented, "0A000",
                           "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression")
                        .WithPosition(CharacterPosition(state_.query(), StartOf(*source))));
        return out;
      }
      const ::List* row = As<::RowExpr>(multi->source)->args;
      if (HasStar(row)) {  // how many values there are shows later, as of a subquery
        item.field = size_t(multi->colno - 1);
        item.fields = size_t(multi->ncolumns);
        if (item.field == 0) item.expr = SelectOf(Expression(multi->source));
        continue;
      }
      if (list_length(row) != multi->ncolumns) {
        state_.SyntaxError("number of columns does not match number of values", As<::RowExpr>(multi->source)->location);
        return out;
      }
      value = Element<::Node>(row, multi->colno - 1);
    }
    item.expr = Expression(value);
  }
  return out;
}

std::optional<ParsedOnConflict> PostgresQueryTree::OnConflict(const ::OnConflictClause* node) {
  if (!node) return std::nullopt;
  ParsedOnConflict out;
  out.position = node->location;
  out.action =
      node->action == ONCONFLICT_UPDATE ? ParsedOnConflict::Action::kUpdate : ParsedOnConflict::Action::kNothing;
  if (const ::InferClause* infer = node->infer) {
    out.has_target = true;
    out.constraint = Text(infer->conname);
    for (int i = 0; i < list_length(infer->indexElems); ++i) {
      const auto* element = Element<::IndexElem>(infer->indexElems, i);
      if (element->name && !element->collation && !element->opclass) {
        out.columns.push_back(element->name);
        continue;
      }
      ParsedExprPtr part =
          element->name ? std::make_unique<P>(P::Kind::kColumn, out.position) : Expression(element->expr);
      if (element->name) part->names = {element->name};
      if (element->collation) {
        auto collated = std::make_unique<P>(P::Kind::kCollate, out.position);
        collated->names = Strings(element->collation);
        collated->args.push_back(std::move(part));
        part = std::move(collated);
      }
      out.expressions.push_back(std::move(part));
      out.operator_classes.push_back(element->opclass ? Strings(element->opclass).back() : "");
    }
    out.target_where = Expression(infer->whereClause);
  }
  out.set = Assignments(node->targetList);
  out.where = Expression(node->whereClause);
  return out;
}

std::vector<ParsedInsert::Column> PostgresQueryTree::InsertedColumns(const ::List* list) {
  std::vector<ParsedInsert::Column> out;
  for (int i = 0; i < list_length(list); ++i) {
    const auto* column = Element<::ResTarget>(list, i);
    out.push_back({Text(column->name), column->location, Steps(column->indirection, column->location)});
  }
  return out;
}

ParsedNode PostgresQueryTree::Insert(const ::InsertStmt* node) {
  ParsedInsert out;
  out.ctes = With(node->withClause);
  out.table = TableName(node->relation);
  out.alias = AliasOf(node->relation->alias).name;
  out.columns = InsertedColumns(node->cols);
  out.source = Select(node->selectStmt);
  if (node->override == OVERRIDING_USER_VALUE) out.overriding = ParsedInsert::Overriding::kUser;
  if (node->override == OVERRIDING_SYSTEM_VALUE) out.overriding = ParsedInsert::Overriding::kSystem;
  out.on_conflict = OnConflict(node->onConflictClause);
  out.returning = Targets(node->returningList);
  return out;
}

ParsedNode PostgresQueryTree::Update(const ::UpdateStmt* node) {
  ParsedUpdate out;
  out.ctes = With(node->withClause);
  out.table = TableName(node->relation);
  out.alias = AliasOf(node->relation->alias).name;
  out.set = Assignments(node->targetList);
  out.from = From(node->fromClause);
  out.where = Expression(node->whereClause);
  out.returning = Targets(node->returningList);
  return out;
}

ParsedNode PostgresQueryTree::Delete(const ::DeleteStmt* node) {
  ParsedDelete out;
  out.ctes = With(node->withClause);
  out.table = TableName(node->relation);
  out.alias = AliasOf(node->relation->alias).name;
  out.from = From(node->usingClause);
  out.where = Expression(node->whereClause);
  out.returning = Targets(node->returningList);
  return out;
}

}  // namespace orrery::sql
