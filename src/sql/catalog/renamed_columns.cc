// New names in the queries of views: of a column, of a table, and of what pg_get_viewdef() shows twice. Kept queries
// name each column by its table, so that a name is found by the scope it stands in.
#include <algorithm>
#include <set>
#include <utility>

#include "orrery/sql/catalog/query_text.h"
#include "orrery/sql/parser/parser.h"
#include "sql/catalog/sequences.h"

namespace orrery::sql {

namespace {

class Renamer {
 public:
  Renamer() = default;
  explicit Renamer(const TableDescriptor& relation)
      : relation_(&relation), id_(std::to_string(relation.id.value())), alias_(relation.name) {}

  void RenameColumn(ParsedSelect& query, uint32_t column, const std::string& new_name) {
    size_t place = 0;
    for (const ColumnDescriptor& c : relation_->columns) {
      if (c.id == column) {
        old_name_ = c.name;
        place_ = place;
      }
      if (!c.hidden) ++place;
    }
    new_name_ = new_name;
    Query(query);
  }

  bool has_met_column() const { return has_met_column_; }  // by RenameColumn, or a list of names that counts it

  // Where the table goes by its own name, it follows, unless the query calls something else so.
  void RenameRelation(ParsedSelect& query, const std::string& new_name) {
    Query(query);  // finds the names in use
    if (names_.contains(new_name) || merged_.contains(new_name) || merged_.contains(alias_)) return;
    alias_ = new_name;
    Query(query);
  }

  // As PostgreSQL shows queries: no name stands for two things, not even where one hides the other.
  void TellApart(ParsedSelect& query, const std::string& first) {
    first_ = first;
    tells_apart_ = true;
    Query(query);
  }

 private:
  struct Alias {
    std::string name;
    bool is_relation = false;  // its columns have the relation's names
    std::string becomes;
    int reads = 0;
  };
  static int Reads(const std::vector<Alias>& scope) {
    int out = 0;
    for (const Alias& alias : scope) out += alias.reads;
    return out;
  }

  void Query(ParsedSelect& query) {
    const size_t outer = scopes_.size();
    scopes_.emplace_back();
    shown_.emplace_back();
    for (ParsedFromPtr& item : query.from) Enter(*item);
    Beside(outer, [&] {
      for (ParsedCte& cte : query.ctes)
        if (cte.query) Query(*cte.query);
    });
    if (query.left) Query(*query.left);
    if (query.right) Query(*query.right);
    for (auto& row : query.values) List(row);
    for (ParsedFromPtr& item : query.from) FromItem(*item, outer);
    for (ParsedTarget& target : query.targets) {
      const bool was_column = target.expr->kind == ParsedExpr::Kind::kColumn;
      const std::string name = was_column ? target.expr->names.back() : "";
      Expression(target.expr.get());
      if (was_column && target.alias.empty() && target.expr->names.back() != name) target.alias = name;
    }
    Expression(query.where.get());
    List(query.group_by);
    List(query.distinct_on);
    Expression(query.having.get());
    for (ParsedWindow& window : query.windows) Window(window);
    Sort(query.order_by);
    Expression(query.limit.get());
    Expression(query.offset.get());
    for (ParsedLocking& locking : query.locking)
      for (ParsedTableName& name : locking.of)
        for (const Alias& alias : scopes_.back())
          if (alias.name == name.name) {
            name.name = alias.becomes;
            break;
          }
    shown_.pop_back();
    scopes_.pop_back();
  }

  // What does not see the names of FROM.
  template <class Then>
  void Beside(size_t outer, const Then& then) {
    std::vector<std::vector<Alias>> hidden(std::make_move_iterator(scopes_.begin() + ptrdiff_t(outer)),
                                           std::make_move_iterator(scopes_.end()));
    scopes_.resize(outer);
    then();
    for (auto& scope : hidden) scopes_.push_back(std::move(scope));
  }

  // The name, or one with a number where a query around this one, or this one, has it.
  std::string Unique(const std::string& name) const {
    const auto is_taken = [&](const std::string& candidate) {
      return std::any_of(shown_.begin(), shown_.end(), [&](const auto& names) { return names.contains(candidate); });
    };
    std::string out = name;
    for (int i = 1; is_taken(out); ++i) out = name + "_" + std::to_string(i);
    return out;
  }

  bool IsRelation(const ParsedFrom& item) const {
    return relation_ && item.kind == ParsedFrom::Kind::kTable && item.table.schema == kRelationsById &&
           item.table.name == id_;
  }

  // The names that FROM gives. Where USING has the old one, the table's columns keep their names by an alias.
  void Enter(ParsedFrom& item, bool is_used = false) {
    if (item.kind == ParsedFrom::Kind::kJoin) {
      const auto& names = item.using_columns;
      const bool uses = is_used || std::find(names.begin(), names.end(), old_name_) != names.end();
      merged_.insert(names.begin(), names.end());
      Enter(*item.left, uses);
      Enter(*item.right, uses);
    }
    if (IsRelation(item) && is_used && item.alias.columns.empty()) {
      for (const ColumnDescriptor& column : relation_->columns)
        if (!column.hidden) item.alias.columns.push_back(column.name);
    }
    if (IsRelation(item) && place_ < item.alias.columns.size()) has_met_column_ = true;
    if (item.alias.name.empty() && item.kind == ParsedFrom::Kind::kTable) item.alias.name = item.table.name;
    if (item.alias.name.empty()) return;
    names_.insert(item.alias.name);
    Alias alias{item.alias.name, IsRelation(item) && item.alias.columns.empty(), item.alias.name};
    if (IsRelation(item) && item.alias.name == relation_->name) alias.becomes = alias_;
    if (!first_.empty()) alias.becomes = std::exchange(first_, {});
    if (tells_apart_) shown_.back().insert(alias.becomes = Unique(alias.becomes));
    item.alias.name = alias.becomes;
    scopes_.back().push_back(std::move(alias));
  }

  void FromItem(ParsedFrom& item, size_t outer) {
    if (item.left) FromItem(*item.left, outer);
    if (item.right) FromItem(*item.right, outer);
    Expression(item.on.get());
    const int reads = Reads(scopes_[outer]);
    List(item.functions);
    if (tells_apart_ && Reads(scopes_[outer]) > reads) item.lateral = true;  // a function may leave out the word
    List(item.sample_arguments);
    Expression(item.sample_seed.get());
    if (!item.subquery) return;
    if (item.lateral) Query(*item.subquery);
    else Beside(outer, [&] { Query(*item.subquery); });
  }

  void Column(ParsedExpr& e) {
    if (e.names.empty() || e.names.size() > 2) return;
    if (e.names.size() == 1 && merged_.contains(e.names[0])) return;
    for (auto scope = scopes_.rbegin(); scope != scopes_.rend(); ++scope) {
      const auto found =
          std::find_if(scope->begin(), scope->end(), [&](const Alias& alias) { return alias.name == e.names[0]; });
      if (found == scope->end()) continue;
      if (found->is_relation && e.names.size() == 2 && e.names[1] == old_name_) {
        e.names[1] = new_name_;
        has_met_column_ = true;
      }
      e.names[0] = found->becomes;
      if (tells_apart_ && e.names.size() == 1) e.kind = ParsedExpr::Kind::kStar;  // a whole row
      ++found->reads;
      return;
    }
  }

  void Expression(ParsedExpr* e) {
    if (!e) return;
    if (e->kind == ParsedExpr::Kind::kColumn) return Column(*e);
    List(e->args);
    if (tells_apart_ && e->kind == ParsedExpr::Kind::kField && e->args[0]->kind == ParsedExpr::Kind::kStar) {
      e->kind = ParsedExpr::Kind::kColumn;  // (t).a
      e->names = {e->args[0]->names[0], e->text};
      e->args.clear();
    }
    Sort(e->order_by);
    Expression(e->filter.get());
    if (e->over) Window(*e->over);
    if (e->subquery) Query(*e->subquery);
  }
  void List(std::vector<ParsedExprPtr>& list) {
    for (ParsedExprPtr& e : list) Expression(e.get());
  }
  void Sort(std::vector<ParsedSortItem>& items) {
    for (ParsedSortItem& item : items) Expression(item.expr.get());
  }
  void Window(ParsedWindow& window) {
    List(window.partition_by);
    Sort(window.order_by);
    Expression(window.start_offset.get());
    Expression(window.end_offset.get());
  }

  const TableDescriptor* relation_ = nullptr;
  std::string id_;
  std::string old_name_, new_name_;         // of the column
  size_t place_ = SIZE_MAX;                 // of that among those that a list of names counts
  std::string alias_;                       // what the relation's own name becomes
  std::string first_;                       // what the next item of FROM becomes, if not empty
  bool tells_apart_ = false;
  bool has_met_column_ = false;
  std::set<std::string> names_, merged_;    // what FROM calls its items, and the columns of USING
  std::vector<std::set<std::string>> shown_;  // what TellApart calls them, by query; the innermost last
  std::vector<std::vector<Alias>> scopes_;  // the innermost last
};

}  // namespace

StatusOr<ParsedSelectPtr> ParseQuery(std::string_view sql) {
  ASSIGN_OR_RETURN(std::vector<ParsedStatement> statements, Parse(sql));
  auto* const query = statements.size() == 1 ? std::get_if<ParsedSelectPtr>(&statements[0].node) : nullptr;
  if (!query || !*query) return InternalError("the query of a view is none");
  return std::move(*query);
}

bool IsKeptQuery(std::string_view sql) { return sql.starts_with(" SELECT ") || sql.starts_with(" SELECT\n"); }

std::vector<DescriptorId> RelationsNamedBy(std::string_view sql) {
  std::vector<DescriptorId> out = RelationsIn(sql);
  if (!IsKeptQuery(sql)) return out;
  const auto query = ParseQuery(sql);
  QueryStyle style{.kept = true};
  style.relation = [&](DescriptorId id) -> std::optional<ParsedTableName> {
    out.push_back(id);
    return std::nullopt;
  };
  if (query.ok()) QueryText(**query, style);
  return out;
}

bool ReadsColumn(std::string_view sql, const TableDescriptor& relation, uint32_t column) {
  if (!IsKeptQuery(sql)) return false;
  const auto query = ParseQuery(sql);
  Renamer renamer(relation);
  if (query.ok()) renamer.RenameColumn(**query, column, "");
  return renamer.has_met_column();
}

StatusOr<std::string> WithColumnRenamed(std::string_view query_sql, const TableDescriptor& relation, uint32_t column,
                                        const std::string& new_name) {
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ParseQuery(query_sql));
  Renamer(relation).RenameColumn(*query, column, new_name);
  return QueryText(*query, {.kept = true});
}

StatusOr<std::string> WithRelationRenamed(std::string_view query_sql, const TableDescriptor& relation,
                                          const std::string& new_name) {
  ASSIGN_OR_RETURN(const ParsedSelectPtr query, ParseQuery(query_sql));
  Renamer(relation).RenameRelation(*query, new_name);
  return QueryText(*query, {.kept = true});
}

void TellNamesApart(ParsedSelect& query, const std::string& first) { Renamer().TellApart(query, first); }

}  // namespace orrery::sql
