// Clauses: get_query_def and what it calls.
#include "sql/catalog/deparse/query_writer.h"

#include <algorithm>
#include <charconv>

#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/special_form.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {

namespace {

constexpr int kJoinIndent = 4, kPartIndent = 4, kIndentMax = 40;

// Part of the tree of a set operation, and no query with clauses of its own.
bool IsTree(const ParsedSelect& query) {
  return query.set_operation != SetOperation::kNone && query.ctes.empty() && query.order_by.empty() && !query.limit &&
         !query.offset && query.locking.empty();
}

// What FOR UPDATE without names is about.
void LockedNames(const ParsedFrom& item, std::vector<std::string>& names) {
  if (item.left) LockedNames(*item.left, names);
  if (item.right) LockedNames(*item.right, names);
  const bool has_rows =
      item.kind == ParsedFrom::Kind::kSubquery || (item.kind == ParsedFrom::Kind::kTable && !item.table.schema.empty());
  if (has_rows) names.push_back(item.alias.name);
}

std::optional<DescriptorId> IdOf(const ParsedTableName& table) {
  uint64_t id = 0;
  const char* const end = table.name.data() + table.name.size();
  if (table.schema != kRelationsById || std::from_chars(table.name.data(), end, id).ptr != end) return std::nullopt;
  return DescriptorId(id);
}

}  // namespace

void QueryWriter::DropBlanks() {
  while (out_.ends_with(' ')) out_.pop_back();
}

void QueryWriter::Line(std::string_view word, int before, int after, int more) {
  if (style_.line_size < 0) {
    out_ += word;
    return;
  }
  indent_ += before;
  DropBlanks();
  int amount = std::max(indent_, 0) + more;
  if (indent_ >= kIndentMax) amount = (kIndentMax + (indent_ - kIndentMax) / (kStandardIndent / 2)) % kIndentMax + more;
  out_ += "\n" + std::string(size_t(amount), ' ');
  out_ += word;
  indent_ = std::max(indent_ + after, 0);
}

void QueryWriter::Query(const ParsedSelect& query, const std::vector<std::string>& columns, Names names) {
  const int saved = indent_;
  const bool is_nested = std::exchange(is_in_query_, true), outer_omits = std::exchange(omits_relation_, false);
  With(query.ctes);
  omits_relation_ = style_.omits_sole_relation && !is_nested && query.from.size() == 1 && !query.from[0]->left;
  if (query.set_operation != SetOperation::kNone) SetTree(query, columns, names);
  else Block(query, columns, names);
  Tail(query);
  is_in_query_ = is_nested;
  omits_relation_ = outer_omits;
  indent_ = saved;
}

void QueryWriter::With(const std::vector<ParsedCte>& ctes) {
  if (ctes.empty()) return;
  const bool lines = style_.line_size >= 0;
  if (lines) {
    indent_ += kStandardIndent;
    out_ += " ";
  }
  std::string_view separator = ctes[0].recursive ? "WITH RECURSIVE " : "WITH ";
  for (const ParsedCte& cte : ctes) {
    out_ += separator;
    out_ += QuoteIdentifier(cte.name);
    ColumnNames(cte.columns);
    out_ += " AS ";
    if (cte.materialized == ParsedCte::Materialized::kAlways) out_ += "MATERIALIZED ";
    if (cte.materialized == ParsedCte::Materialized::kNever) out_ += "NOT MATERIALIZED ";
    out_ += "(";
    if (lines) Line("", 0, 0, 0);
    if (cte.query) Query(*cte.query, {}, Names::kShown);
    else Change(ClausesOfChange(cte.change->node), Names::kShown);
    if (lines) Line("", 0, 0, 0);
    out_ += ")";
    SearchAndCycle(cte);
    separator = ", ";
  }
  if (lines) {
    indent_ -= kStandardIndent;
    Line("", 0, 0, 0);
  } else {
    out_ += " ";
  }
}

void QueryWriter::SearchAndCycle(const ParsedCte& cte) {
  const auto names = [&](const std::vector<std::string>& columns) {
    for (size_t i = 0; i < columns.size(); ++i) out_ += (i > 0 ? ", " : "") + QuoteIdentifier(columns[i]);
  };
  if (cte.search) {
    out_ += cte.search->depth_first ? " SEARCH DEPTH FIRST BY " : " SEARCH BREADTH FIRST BY ";
    names(cte.search->columns);
    out_ += " SET " + QuoteIdentifier(cte.search->sequence);
  }
  if (!cte.cycle) return;
  out_ += " CYCLE ";
  names(cte.cycle->columns);
  out_ += " SET " + QuoteIdentifier(cte.cycle->mark);
  const auto is_boolean = [](const P& e, bool value) {
    const P& constant = e.kind == P::Kind::kCast ? *e.args[0] : e;
    return constant.kind == P::Kind::kBoolean && (constant.integer != 0) == value;
  };
  const auto mark = [&](const P& e) {  // the grammar takes no 'x'::text here
    if (!style_.kept || e.kind != P::Kind::kCast) {
      Expression(e);
      if (!style_.kept && e.kind == P::Kind::kString) out_ += "::text";
      return;
    }
    if (e.args[0]->kind == P::Kind::kString) out_ += TypeText(e.type) + " ";
    Expression(*e.args[0]);
  };
  const P& value = *cte.cycle->value;
  if (!is_boolean(value, true) || !is_boolean(*cte.cycle->default_value, false)) {
    out_ += " TO ";
    mark(value);
    out_ += " DEFAULT ";
    mark(*cte.cycle->default_value);
  }
  out_ += " USING " + QuoteIdentifier(cte.cycle->path);
}

void QueryWriter::SetTree(const ParsedSelect& query, const std::vector<std::string>& columns, Names names) {
  const auto side = [&](const ParsedSelect& part, Names of) {
    if (IsTree(part)) return SetTree(part, columns, of);
    const bool enclosed =
        !part.ctes.empty() || !part.order_by.empty() || part.limit || part.offset || !part.locking.empty();
    if (enclosed) out_ += "(";
    Query(part, columns, of);
    if (enclosed) out_ += ")";
  };
  const ParsedSelect& left = *query.left;
  const ParsedSelect& right = *query.right;
  const bool left_enclosed =
      IsTree(left) && (left.set_operation != query.set_operation || left.set_all != query.set_all);
  const int inner = left_enclosed ? kStandardIndent : 0;
  if (left_enclosed) {
    out_ += "(";
    Line("", inner, 0, 0);
  }
  side(left, names);
  if (left_enclosed) Line(") ", -inner, 0, 0);
  else if (style_.line_size >= 0) Line("", 0, 0, 0);
  else out_ += " ";
  out_ += query.set_operation == SetOperation::kUnion       ? "UNION "
          : query.set_operation == SetOperation::kIntersect ? "INTERSECT "
                                                            : "EXCEPT ";
  if (query.set_all) out_ += "ALL ";
  const bool right_enclosed = IsTree(right);
  if (right_enclosed) out_ += "(";
  const int deeper = right_enclosed ? kStandardIndent : 0;
  Line("", deeper, 0, 0);
  side(right, Names::kHidden);
  if (style_.line_size >= 0) indent_ -= deeper;
  if (right_enclosed) Line(")", 0, 0, 0);
}

void QueryWriter::Values(const ParsedSelect& query) {
  out_ += "VALUES ";
  for (size_t i = 0; i < query.values.size(); ++i) {
    out_ += i > 0 ? ", (" : "(";
    for (size_t j = 0; j < query.values[i].size(); ++j) {
      if (j > 0) out_ += ",";
      Expression(*query.values[i][j]);
    }
    out_ += ")";
  }
}

void QueryWriter::Block(const ParsedSelect& query, const std::vector<std::string>& columns, Names names) {
  if (style_.line_size >= 0) {
    indent_ += kStandardIndent;
    out_ += " ";
  }
  if (!query.values.empty()) {
    bool renamed = false;
    for (size_t i = 0; i < columns.size(); ++i) renamed = renamed || columns[i] != "column" + std::to_string(i + 1);
    if (!renamed) return Values(query);
    out_ += "SELECT";
    for (size_t i = 0; i < columns.size(); ++i) {
      bool was_long = false;
      const std::string column = "column" + std::to_string(i + 1);
      const std::string as = columns[i] == column ? "" : " AS " + QuoteIdentifier(columns[i]);
      out_ += i == 0 ? " " : ", ";
      Part((style_.omits_sole_relation && &columns == &style_.columns ? "" : "\"*VALUES*\".") + column + as, was_long,
           i == 0);
    }
    Line(" FROM ", -kStandardIndent, kStandardIndent, 2);
    out_ += "(";
    Values(query);
    out_ += ") \"*VALUES*\"";
    return;
  }
  out_ += "SELECT";
  if (!query.distinct_on.empty()) {
    out_ += " DISTINCT ON (";
    for (size_t i = 0; i < query.distinct_on.size(); ++i) {
      if (i > 0) out_ += ", ";
      SortKey(query, *query.distinct_on[i]);
    }
    out_ += ")";
  } else if (query.distinct) {
    out_ += " DISTINCT";
  }
  Targets(query.targets, columns, names);
  From(query.from, " FROM ");
  if (query.where) {
    Line(" WHERE ", -kStandardIndent, kStandardIndent, 1);
    Expression(*query.where);
  }
  GroupBy(query);
  if (query.having) {
    Line(" HAVING ", -kStandardIndent, kStandardIndent, 0);
    Expression(*query.having);
  }
  Windows(query);
}

// A part of a list, on a line of its own where there is no room left.
void QueryWriter::Part(const std::string& text, bool& was_long, bool is_first) {
  if (style_.line_size >= 0) {
    if (text.starts_with('\n')) {
      DropBlanks();
    } else {
      const size_t line = out_.rfind('\n') == std::string::npos ? 0 : out_.rfind('\n') + 1;
      const bool is_full = out_.size() - line + text.size() > size_t(style_.line_size);
      if (!is_first && (is_full || was_long)) Line("", -kStandardIndent, kStandardIndent, kPartIndent);
    }
    was_long = text.find('\n', 1) != std::string::npos;
  }
  out_ += text;
}

void QueryWriter::Targets(const std::vector<ParsedTarget>& targets, const std::vector<std::string>& columns,
                          Names names) {
  bool was_long = false;
  for (size_t i = 0; i < targets.size(); ++i) {
    const ParsedTarget& target = targets[i];
    out_ += i == 0 ? " " : ", ";
    std::string line = std::exchange(out_, {});
    Expression(*target.expr);
    const bool is_column = target.expr->kind == P::Kind::kColumn;
    const std::string own = is_column ? target.expr->names.back() : names == Names::kShown ? "" : "?column?";
    std::string name = i < columns.size() ? columns[i] : target.alias;
    if (name.empty()) name = own;
    if (name != own) out_ += " AS " + QuoteIdentifier(name);
    const std::string text = std::exchange(out_, std::move(line));
    Part(text, was_long, i == 0);
  }
}

void QueryWriter::GroupBy(const ParsedSelect& query) {
  if (query.group_by.empty() && query.grouping_sets.empty()) return;
  Line(" GROUP BY ", -kStandardIndent, kStandardIndent, 1);
  if (query.group_distinct) out_ += "DISTINCT ";
  if (query.grouping_sets.empty()) {
    for (size_t i = 0; i < query.group_by.size(); ++i) {
      if (i > 0) out_ += ", ";
      ResultKey(query, *query.group_by[i]);
    }
    return;
  }
  out_ += "GROUPING SETS (";
  for (size_t i = 0; i < query.grouping_sets.size(); ++i) {
    out_ += i > 0 ? ", (" : "(";
    for (size_t j = 0; j < query.grouping_sets[i].size(); ++j) {
      if (j > 0) out_ += ", ";
      ResultKey(query, *query.group_by[query.grouping_sets[i][j]]);
    }
    out_ += ")";
  }
  out_ += ")";
}

void QueryWriter::Windows(const ParsedSelect& query) {
  for (size_t i = 0; i < query.windows.size(); ++i) {
    if (i == 0) Line(" WINDOW ", -kStandardIndent, kStandardIndent, 1);
    else out_ += ", ";
    out_ += QuoteIdentifier(query.windows[i].name) + " AS ";
    Window(query.windows[i]);
  }
}

void QueryWriter::Window(const ParsedWindow& window) {
  out_ += "(";
  std::string_view blank = "";
  if (!window.base.empty()) {
    out_ += QuoteIdentifier(window.base);
    blank = " ";
  }
  if (!window.partition_by.empty()) {
    out_.append(blank).append("PARTITION BY ");
    for (size_t i = 0; i < window.partition_by.size(); ++i) {
      if (i > 0) out_ += ", ";
      Key(*window.partition_by[i]);
    }
    blank = " ";
  }
  if (!window.order_by.empty()) {
    out_.append(blank).append("ORDER BY ");
    OrderBy(window.order_by, nullptr);
    blank = " ";
  }
  if (window.has_frame) {
    out_ += blank;
    Frame(window);
  }
  out_ += ")";
}

void QueryWriter::Frame(const ParsedWindow& window) {
  using Bound = ParsedWindow::Bound;
  using Exclude = ParsedWindow::Exclude;
  out_ += window.mode == ParsedWindow::Mode::kRange  ? "RANGE"
          : window.mode == ParsedWindow::Mode::kRows ? "ROWS"
                                                     : "GROUPS";
  const auto bound = [&](Bound kind, const ParsedExprPtr& offset) {
    if (kind == Bound::kUnboundedPreceding) out_ += "UNBOUNDED PRECEDING";
    if (kind == Bound::kUnboundedFollowing) out_ += "UNBOUNDED FOLLOWING";
    if (kind == Bound::kCurrentRow) out_ += "CURRENT ROW";
    if (kind != Bound::kPreceding && kind != Bound::kFollowing) return;
    Expression(*offset);
    out_ += kind == Bound::kPreceding ? " PRECEDING" : " FOLLOWING";
  };
  out_ += " BETWEEN ";
  bound(window.start, window.start_offset);
  out_ += " AND ";
  bound(window.end, window.end_offset);
  if (window.exclude == Exclude::kCurrentRow) out_ += " EXCLUDE CURRENT ROW";
  if (window.exclude == Exclude::kGroup) out_ += " EXCLUDE GROUP";
  if (window.exclude == Exclude::kTies) out_ += " EXCLUDE TIES";
}

// Numbers of results, which a kept query has where the result holds a query, are shown as what the result is.
void QueryWriter::ResultKey(const ParsedSelect& query, const P& key) {
  const size_t index = size_t(key.integer - 1);
  if (query.set_operation != SetOperation::kNone || !query.values.empty()) return Expression(key);
  if (style_.kept || key.kind != P::Kind::kInteger || index >= query.targets.size()) return Key(key);
  const P& result = *query.targets[index].expr;
  Key(result);
  // Or a constant would be a number of a result.
  if (result.kind == P::Kind::kInteger) out_ += "::integer";
  if (result.kind == P::Kind::kDecimal) out_ += "::numeric";
  if (result.kind == P::Kind::kBoolean) out_ += "::boolean";
}

// Here a bare name means a result, so a column keeps its relation if another result has its name.
void QueryWriter::SortKey(const ParsedSelect& query, const P& key) {
  const bool is_number = key.kind == P::Kind::kInteger && size_t(key.integer - 1) < query.targets.size();
  const P& column = is_number ? *query.targets[size_t(key.integer - 1)].expr : key;
  const bool omitted = omits_relation_;
  for (size_t i = 0; omitted && column.kind == P::Kind::kColumn && i < query.targets.size(); ++i) {
    const P& result = *query.targets[i].expr;
    const bool is_namesake = i < style_.columns.size() && style_.columns[i] == column.names.back();
    if (is_namesake && (result.kind != P::Kind::kColumn || result.names != column.names)) omits_relation_ = false;
  }
  ResultKey(query, key);
  omits_relation_ = omitted;
}

void QueryWriter::OrderBy(const std::vector<ParsedSortItem>& items, const ParsedSelect* of) {
  for (size_t i = 0; i < items.size(); ++i) {
    const ParsedSortItem& item = items[i];
    if (i > 0) out_ += ", ";
    if (of) SortKey(*of, *item.expr);
    else Key(*item.expr);
    const bool descending = item.direction == ParsedDirection::kDescending;
    if (descending) out_ += " DESC";
    if (!descending && item.nulls == ParsedNulls::kFirst) out_ += " NULLS FIRST";
    if (descending && item.nulls == ParsedNulls::kLast) out_ += " NULLS LAST";
  }
}

void QueryWriter::Tail(const ParsedSelect& query) {
  if (!query.order_by.empty()) {
    Line(" ORDER BY ", -kStandardIndent, kStandardIndent, 1);
    OrderBy(query.order_by, &query);
  }
  if (query.offset) {
    Line(" OFFSET ", -kStandardIndent, kStandardIndent, 0);
    Expression(*query.offset);
  }
  if (query.limit) {
    Line(query.with_ties ? " FETCH FIRST " : " LIMIT ", -kStandardIndent, kStandardIndent, 0);
    const bool enclosed = query.with_ties && FormOf(*query.limit) != Form::kWord;
    if (enclosed) out_ += "(";
    Expression(*query.limit);
    if (enclosed) out_ += ")";
    if (query.with_ties) out_ += " ROWS WITH TIES";
  }
  for (const ParsedLocking& lock : query.locking) {
    std::vector<std::string> names;  // PostgreSQL has a clause for each table
    for (const ParsedTableName& name : lock.of) names.push_back(name.name);
    if (names.empty() && !style_.kept)
      for (const ParsedFromPtr& item : query.from) LockedNames(*item, names);
    if (names.empty()) names.emplace_back();
    for (const std::string& name : names) {
      Line(" " + std::string(NameOf(lock.strength)), -kStandardIndent, kStandardIndent, 0);
      if (!name.empty()) out_ += " OF " + QuoteIdentifier(name);
      if (lock.wait == RowWait::kNowait) out_ += " NOWAIT";
      if (lock.wait == RowWait::kSkipLocked) out_ += " SKIP LOCKED";
    }
  }
}

// ---- FROM

void QueryWriter::ColumnNames(const std::vector<std::string>& names) {
  for (size_t i = 0; i < names.size(); ++i) out_ += (i == 0 ? "(" : ", ") + QuoteIdentifier(names[i]);
  if (!names.empty()) out_ += ")";
}

void QueryWriter::From(std::span<const ParsedFromPtr> items, std::string_view word) {
  for (size_t i = 0; i < items.size(); ++i) {
    if (i == 0) {
      Line(word, -kStandardIndent, kStandardIndent, 2);
      FromItem(*items[i]);
      continue;
    }
    out_ += ", ";
    std::string line = std::exchange(out_, {});
    FromItem(*items[i]);
    const std::string text = std::exchange(out_, std::move(line));
    bool was_long = false;
    Part(text, was_long, false);
  }
}

void QueryWriter::FromItem(const ParsedFrom& item) {
  switch (item.kind) {
    case ParsedFrom::Kind::kTable: return FromTable(item);
    case ParsedFrom::Kind::kFunction: return FromFunction(item);
    case ParsedFrom::Kind::kJoin: return Join(item);
    case ParsedFrom::Kind::kSubquery: break;
  }
  if (item.lateral) out_ += "LATERAL ";
  out_ += "(";
  Query(*item.subquery, {}, Names::kShown);
  out_ += ") " + QuoteIdentifier(item.alias.name);
  ColumnNames(item.alias.columns);
}

std::string QueryWriter::RelationName(ParsedTableName table) {
  if (table.only) out_ += "ONLY ";
  const std::optional<DescriptorId> id = IdOf(table);
  if (id && style_.relation) {
    if (const auto found = style_.relation(*id)) table = *found;
  }
  if (table.schema == "pg_catalog" && !style_.kept) table.schema.clear();
  if (!table.schema.empty()) out_ += QuoteIdentifier(table.schema) + ".";
  out_ += QuoteIdentifier(table.name);
  return table.name;
}

void QueryWriter::FromTable(const ParsedFrom& item) {
  const std::string name = RelationName(item.table);
  const bool has_alias = !item.alias.name.empty() && (item.alias.name != name || !item.alias.columns.empty());
  if (has_alias) out_ += " " + QuoteIdentifier(item.alias.name);
  ColumnNames(item.alias.columns);
  if (item.sample_method.empty()) return;
  const std::string mark =
      item.sample_method == "system_rows" ? QuoteIdentifier(ExtensionMarkOf(kSystemRowsFunction)) + "." : "";
  out_ += " TABLESAMPLE " + mark + item.sample_method + " (";
  List(item.sample_arguments);
  out_ += ")";
  if (!item.sample_seed) return;
  out_ += " REPEATABLE (";
  Expression(*item.sample_seed);
  out_ += ")";
}

void QueryWriter::FromFunction(const ParsedFrom& item) {
  if (const P& call = *item.functions[0];
      call.kind == P::Kind::kFunction && !call.text.empty() && SpecialForm::Decode(call.text).is_table())
    return FromTableForm(item);
  if (item.lateral) out_ += "LATERAL ";
  const bool defines_parts = !item.definitions.empty() && !item.defines_all;
  const bool is_list = item.functions.size() > 1 || defines_parts;
  if (is_list) out_ += "ROWS FROM(";
  for (size_t i = 0; i < item.functions.size(); ++i) {
    if (i > 0) out_ += ", ";
    Expression(*item.functions[i]);
    if (!defines_parts || i >= item.definitions.size() || item.definitions[i].empty()) continue;
    out_ += " AS ";
    Definitions(item.definitions[i]);
  }
  if (is_list) out_ += ")";
  if (item.with_ordinality) out_ += " WITH ORDINALITY";
  if (!item.alias.name.empty()) out_ += " " + QuoteIdentifier(item.alias.name);
  if (item.defines_all && !item.definitions.empty()) {
    if (item.alias.name.empty()) out_ += " AS ";
    Definitions(item.definitions[0]);
  } else {
    ColumnNames(item.alias.columns);
  }
}

void QueryWriter::Definitions(const std::vector<ParsedFrom::Definition>& columns) {
  for (size_t i = 0; i < columns.size(); ++i)
    out_ += (i == 0 ? "(" : ", ") + QuoteIdentifier(columns[i].name) + " " + TypeText(columns[i].type);
  out_ += ")";
}

void QueryWriter::Join(const ParsedFrom& item) {
  const bool enclosed = !pretty_ || !item.alias.name.empty();
  const bool right_enclosed = pretty_ && item.right->kind == ParsedFrom::Kind::kJoin && item.right->alias.name.empty();
  const bool is_cross = !item.on && item.using_columns.empty() && item.join == JoinType::kInner;
  if (enclosed) out_ += "(";
  FromItem(*item.left);
  Line(is_cross                        ? " CROSS JOIN "
       : item.join == JoinType::kLeft  ? " LEFT JOIN "
       : item.join == JoinType::kRight ? " RIGHT JOIN "
       : item.join == JoinType::kFull  ? " FULL JOIN "
                                       : " JOIN ",
       -kStandardIndent, kStandardIndent, kJoinIndent);
  if (right_enclosed) out_ += "(";
  FromItem(*item.right);
  if (right_enclosed) out_ += ")";
  if (!item.using_columns.empty()) {
    out_ += " USING ";
    ColumnNames(item.using_columns);
    if (!item.using_alias.empty()) out_ += " AS " + QuoteIdentifier(item.using_alias);
  } else if (item.on) {
    out_ += " ON ";
    Open();
    Expression(*item.on);
    Close();
  } else if (!is_cross) {
    out_ += " ON TRUE";
  }
  if (enclosed) out_ += ")";
  if (item.alias.name.empty()) return;
  out_ += " " + QuoteIdentifier(item.alias.name);
  ColumnNames(item.alias.columns);
}

std::string QueryText(const ParsedSelect& query, const QueryStyle& style) {
  QueryWriter writer(style);
  writer.Query(query, style.columns, QueryWriter::Names::kShown);
  return writer.Take();
}

std::string ExpressionText(const ParsedExpr& expression, const QueryStyle& style) {
  QueryWriter writer(style);
  writer.Expression(expression);
  return writer.Take();
}

}  // namespace orrery::sql
