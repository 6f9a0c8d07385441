#include "sql/binder/query/with_order.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "orrery/sql/catalog/stored_statements.h"

namespace orrery::sql {
namespace {

// Where a query reads one of WITH; of several places around each other the outermost counts.
enum class Place : uint8_t { kPlain, kSubquery, kOuterJoin, kIntersect, kExcept };

std::string_view PlaceName(Place place) {
  constexpr std::string_view kNames[] = {"", "a subquery", "an outer join", "INTERSECT", "EXCEPT"};
  return kNames[size_t(place)];
}

struct Reference {
  std::string name;
  Place place = Place::kPlain;
  int position = -1;
};

// Finds all names of tables without a schema that no WITH further inside stands for, in PostgreSQL's order.
class References {
 public:
  static std::vector<Reference> Of(const ParsedSelect& query) {
    References found;
    found.Select(query, Place::kPlain);
    return std::move(found.found_);
  }
  static std::vector<Reference> Of(const ParsedCte& cte) {
    if (cte.query) return Of(*cte.query);
    References found;
    found.Change(ClausesOfChange(cte.change->node));
    return std::move(found.found_);
  }
  static std::vector<Reference> Of(const std::vector<ParsedCte>& ctes) {
    References found;
    found.With(ctes);
    return std::move(found.found_);
  }

 private:
  static Place Within(Place around, Place here) { return around == Place::kPlain ? here : around; }

  // A chain of set operations leans to the left; it is followed without recursion.
  void Select(const ParsedSelect& query, Place place) {
    const size_t names = inner_.size();
    std::vector<std::pair<const ParsedSelect*, Place>> chain = {{&query, place}};
    while (chain.back().first->set_operation != SetOperation::kNone) {
      With(chain.back().first->ctes);
      const ParsedSelect& select = *chain.back().first;
      const bool in_except = select.set_operation == SetOperation::kExcept && select.set_all;
      const bool in_intersect = select.set_operation == SetOperation::kIntersect && select.set_all;
      const Place here = in_except ? Place::kExcept : in_intersect ? Place::kIntersect : Place::kPlain;
      chain.emplace_back(select.left.get(), Within(chain.back().second, here));
    }
    With(chain.back().first->ctes);
    Block(*chain.back().first, chain.back().second);
    chain.pop_back();
    for (; !chain.empty(); chain.pop_back()) {
      const auto& [select, around] = chain.back();
      const bool in_except = select->set_operation == SetOperation::kExcept;
      const bool in_intersect = select->set_operation == SetOperation::kIntersect && select->set_all;
      const Place here = in_except ? Place::kExcept : in_intersect ? Place::kIntersect : Place::kPlain;
      Select(*select->right, Within(around, here));
      Tail(*select, around);
    }
    inner_.resize(names);
  }

  void With(const std::vector<ParsedCte>& ctes) {
    const bool is_recursive = !ctes.empty() && ctes[0].recursive;
    for (const ParsedCte& cte : ctes) {
      if (is_recursive) inner_.push_back(cte.name);
    }
    for (const ParsedCte& cte : ctes) {
      if (cte.query) Select(*cte.query, Place::kPlain);
      if (!is_recursive) inner_.push_back(cte.name);
    }
  }

  void Change(const ChangeClauses& change) {
    if (change.returning == nullptr) return;
    With(*change.ctes);
    for (const ParsedFromPtr& item : change.from) From(*item, Place::kPlain);
    if (change.condition != nullptr) Expression(*change.condition, Place::kPlain);
    for (const ParsedAssignment& assignment : change.set) Expression(assignment.expr, Place::kPlain);
    for (const ParsedTarget& target : *change.returning) Expression(target.expr, Place::kPlain);
    if (change.insert == nullptr) return;
    if (change.insert->source) Select(*change.insert->source, Place::kPlain);
    if (const auto& conflict = change.insert->on_conflict) {
      for (const ParsedAssignment& assignment : conflict->set) Expression(assignment.expr, Place::kPlain);
      Expression(conflict->where, Place::kPlain);
    }
  }

  void Block(const ParsedSelect& select, Place place) {
    All(select.distinct_on, place);
    for (const ParsedTarget& target : select.targets) Expression(target.expr, place);
    for (const ParsedFromPtr& item : select.from) From(*item, place);
    Expression(select.where, place);
    All(select.group_by, place);
    Expression(select.having, place);
    for (const ParsedWindow& window : select.windows) Window(window, place);
    for (const auto& row : select.values) All(row, place);
    Tail(select, place);
  }

  void Tail(const ParsedSelect& select, Place place) {
    for (const ParsedSortItem& item : select.order_by) Expression(item.expr, place);
    Expression(select.offset, place);
    Expression(select.limit, place);
  }

  void From(const ParsedFrom& item, Place place) {
    switch (item.kind) {
      case ParsedFrom::Kind::kTable:
        if (item.table.schema.empty() && std::find(inner_.begin(), inner_.end(), item.table.name) == inner_.end()) {
          found_.push_back({item.table.name, place, item.position});
        }
        return;
      case ParsedFrom::Kind::kSubquery: return Select(*item.subquery, place);
      case ParsedFrom::Kind::kFunction: return All(item.functions, place);
      case ParsedFrom::Kind::kJoin: break;
    }
    const bool adds_left = item.join == JoinType::kLeft || item.join == JoinType::kFull;  // rows that met none
    const bool adds_right = item.join == JoinType::kRight || item.join == JoinType::kFull;
    From(*item.left, adds_right ? Within(place, Place::kOuterJoin) : place);
    From(*item.right, adds_left ? Within(place, Place::kOuterJoin) : place);
    Expression(item.on, place);
  }

  void Window(const ParsedWindow& window, Place place) {
    All(window.partition_by, place);
    for (const ParsedSortItem& item : window.order_by) Expression(item.expr, place);
    Expression(window.start_offset, place);
    Expression(window.end_offset, place);
  }

  void All(const std::vector<ParsedExprPtr>& exprs, Place place) {
    for (const ParsedExprPtr& expr : exprs) Expression(expr, place);
  }

  void Expression(const ParsedExprPtr& expr, Place place) {
    if (!expr) return;
    if (expr->subquery) Select(*expr->subquery, Place::kSubquery);
    All(expr->args, place);
    for (const ParsedSortItem& item : expr->order_by) Expression(item.expr, place);
    Expression(expr->filter, place);
    if (expr->over) Window(*expr->over, place);
  }

  std::vector<std::string> inner_;
  std::vector<Reference> found_;
};

bool Reads(const std::vector<Reference>& references, const std::string& name) {
  return std::any_of(references.begin(), references.end(), [&](const Reference& r) { return r.name == name; });
}

void Fail(WithOrder& out, std::string message, int position) {
  out.sqlstate = "42P19";
  out.message = std::move(message);
  out.position = position;
}

// Of a query that reads itself.
void CheckForm(const ParsedCte& cte, WithOrder& out) {
  const ParsedSelect& query = *cte.query;
  if (query.set_operation != SetOperation::kUnion) {
    return Fail(
        out,
        "recursive query \"" + cte.name + "\" does not have the form non-recursive-term UNION [ALL] recursive-term",
        cte.position);
  }
  const std::string fault = "recursive reference to query \"" + cte.name + "\" must not appear ";
  for (const Reference& r : References::Of(query.ctes)) {
    if (r.name == cte.name) return Fail(out, fault + "within a subquery", r.position);
  }
  for (const Reference& r : References::Of(*query.left)) {
    if (r.name == cte.name) return Fail(out, fault + "within its non-recursive term", r.position);
  }
  bool is_read = false;
  for (const Reference& r : References::Of(*query.right)) {
    if (r.name != cte.name) continue;
    if (r.place != Place::kPlain) return Fail(out, fault + "within " + std::string(PlaceName(r.place)), r.position);
    if (is_read) return Fail(out, fault + "more than once", r.position);
    is_read = true;
  }
}

}  // namespace

bool ReadsItself(const ParsedCte& cte) {
  return cte.recursive && cte.query && Reads(References::Of(*cte.query), cte.name);
}

WithOrder OrderOf(const std::vector<ParsedCte>& ctes) {
  WithOrder out;
  std::map<std::string_view, size_t> by_name;
  for (size_t i = 0; i < ctes.size(); ++i) by_name.emplace(ctes[i].name, i);
  std::vector<size_t> waits(ctes.size());  // for how many references to queries that are not in `out` yet
  std::vector<std::vector<size_t>> readers(ctes.size());
  std::set<size_t> ready;
  for (size_t i = 0; i < ctes.size(); ++i) {
    for (const Reference& reference : ctes[i].recursive ? References::Of(ctes[i]) : std::vector<Reference>()) {
      const auto other = by_name.find(reference.name);
      if (other == by_name.end() || other->second == i) continue;
      readers[other->second].push_back(i);
      ++waits[i];
    }
    if (waits[i] == 0) ready.insert(i);
  }
  while (!ready.empty()) {
    const size_t next = ready.extract(ready.begin()).value();
    out.ctes.push_back(&ctes[next]);
    for (const size_t reader : readers[next])
      if (--waits[reader] == 0) ready.insert(reader);
  }
  for (size_t i = 0; i < ctes.size(); ++i) {
    if (waits[i] == 0) continue;
    out.sqlstate = "0A000";
    out.message = "mutual recursion between WITH items is not implemented";
    out.position = ctes[i].position;
    return out;
  }
  for (const ParsedCte& cte : ctes) {
    if (!ReadsItself(cte)) continue;
    CheckForm(cte, out);
    if (!out.message.empty()) return out;
  }
  return out;
}

}  // namespace orrery::sql
